// `loadswarm artillery` takes Artillery's command line, with Artillery's meaning and exit codes.

import { flagSection, parseFlags, type PeerFlag } from "../../../cli/tool-command/flag-table.ts";
import { SWARM_FLAGS, takeSwarmFlags } from "../../../cli/tool-command/swarm-flags.ts";
import { EXIT, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { ownVersion } from "../../../common/version.ts";
import { RENEW_EVERY } from "../../../loader/options/source-options.ts";
import { didYouMean } from "../../../plan/syntax/suggest.ts";
import { ARTILLERY_VERSION } from "../plan/names.ts";
import { ARTILLERY_EXIT, withExitCode } from "./exit-codes.ts";
import { QUICK_FLAGS, REPORT_FLAGS, RUN_FLAGS } from "./flags.ts";

const OUR_FLAGS = [...SWARM_FLAGS, RENEW_EVERY];

const SUBCOMMANDS: Readonly<Record<string, { summary: string; argument: string; flags: readonly PeerFlag[] }>> = {
  run: { summary: "run a test on this machine, or with --to on a swarm", argument: "FILE…", flags: RUN_FLAGS },
  quick: { summary: "send requests or WebSocket messages to one URL", argument: "URL", flags: QUICK_FLAGS },
  report: { summary: "turn the JSON of --output into an HTML page", argument: "FILE", flags: REPORT_FLAGS },
};

export async function command([name = "help", ...argv]: readonly string[], io: Io): Promise<number> {
  const print = (text: string): number => {
    io.stdout.write(text);
    return EXIT.pass;
  };
  if (["help", "--help", "-h"].includes(name)) return print(helpOf(argv[0] ?? ""));
  if (["version", "--version", "-V", "-v"].includes(name))
    return print(`Artillery: ${ARTILLERY_VERSION} (loadswarm ${ownVersion()})\n`);
  const { destination, parsed } = await parse(name, argv, io).catch((error) => {
    throw withExitCode(error, ARTILLERY_EXIT.usage);
  });
  if (parsed.given.has("help")) return print(helpOf(name));
  try {
    if (destination === null) return await (await import("./page.ts")).writePage(parsed, io);
    if (name === "quick") return await (await import("./quick.ts")).quick(parsed, destination, io);
    return await (await import("./run.ts")).run(parsed, destination, io);
  } catch (error) {
    throw withExitCode(error, ARTILLERY_EXIT.failed);
  }
}

async function parse(name: string, argv: readonly string[], io: Io) {
  if (/^run[-:](?:lambda|fargate|aci|ecs)$/.test(name))
    throw usageError(`artillery ${name} is not available`, "Use: loadswarm artillery run FILE --to SWARM");
  if (!Object.hasOwn(SUBCOMMANDS, name)) {
    const message = `unknown command artillery ${name}${didYouMean(name, Object.keys(SUBCOMMANDS))}`;
    throw usageError(message, "See: loadswarm artillery --help");
  }
  const { flags, argument } = SUBCOMMANDS[name]!;
  const ours =
    name === "report" ? null : await takeSwarmFlags(argv, new Set(flags.map((flag) => flag.name)), io, OUR_FLAGS);
  const parsed = parseFlags(`artillery ${name}`, flags, ours?.rest ?? argv, io);
  const { length } = parsed.positionals;
  if (!parsed.given.has("help") && (length === 0 || (length > 1 && name !== "run"))) {
    const message = `artillery ${name} needs ${name === "run" ? "a file" : `one ${argument}`}`;
    throw usageError(message, `See: loadswarm artillery ${name} --help`);
  }
  return { destination: ours?.destination ?? null, parsed };
}

function helpOf(name: string): string {
  if (!Object.hasOwn(SUBCOMMANDS, name)) {
    const rows = Object.entries(SUBCOMMANDS).map(([each, { summary }]) => `  ${each.padEnd(6)}  ${summary}\n`);
    return `Usage: loadswarm artillery COMMAND [flags]\n\nTakes the command line of Artillery ${ARTILLERY_VERSION}.\n\nCommands:\n${rows.join("")}`;
  }
  const { summary, argument, flags } = SUBCOMMANDS[name]!;
  const sections = [
    `Usage: loadswarm artillery ${name} [flags] ${argument}\n\n${summary[0]!.toUpperCase()}${summary.slice(1)}.\n`,
    flagSection("Artillery's flags", flags),
    ...(name === "report" ? [] : [flagSection("Flags of loadswarm", OUR_FLAGS)]),
  ];
  return sections.join("\n");
}
