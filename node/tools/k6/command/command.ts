// `loadswarm k6` takes k6's command line, with k6's meaning and exit codes.

import { flagSection, parseFlags, type PeerFlag } from "../../../cli/tool-command/flag-table.ts";
import { SWARM_FLAGS, takeSwarmFlags } from "../../../cli/tool-command/swarm-flags.ts";
import { EXIT } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { ownVersion } from "../../../common/version.ts";
import { RENEW_EVERY } from "../../../loader/options/source-options.ts";
import { nearest } from "../../../plan/syntax/suggest.ts";
import { FEATURES } from "../loader/options/combine.ts";
import { CommandLineError, withK6ExitCode } from "./errors.ts";
import {
  ARCHIVE_FLAGS,
  GLOBAL_FLAGS,
  INSPECT_FLAGS,
  JSON_FLAGS,
  K6_VERSION,
  NEW_FLAGS,
  RUN_FLAGS,
  UNAVAILABLE_COMMANDS,
} from "./flags.ts";
import { Settings } from "./settings.ts";

interface Subcommand {
  readonly summary: string;
  /** The positional argument as the help shows it. Square brackets mean that it is optional. */
  readonly argument?: string;
  readonly flags: readonly PeerFlag[];
}

const OUR_FLAGS = [...SWARM_FLAGS, RENEW_EVERY];

const SCRIPT = "SCRIPT|ARCHIVE|-";

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  run: { summary: "run a test on this machine, or with --to on a swarm", argument: SCRIPT, flags: RUN_FLAGS },
  inspect: { summary: "print the options of a test as JSON", argument: SCRIPT, flags: INSPECT_FLAGS },
  archive: { summary: "pack a script with its files and options", argument: SCRIPT, flags: ARCHIVE_FLAGS },
  new: { summary: "write a script to start from", argument: "[FILE]", flags: NEW_FLAGS },
  features: { summary: "list the features that --features turns on", flags: JSON_FLAGS },
  version: { summary: "print the release of k6 that loadswarm follows", flags: JSON_FLAGS },
};

export async function command(argv: readonly string[], io: Io): Promise<number> {
  try {
    const words = argv[0] === "help" ? [...argv.slice(1), "--help"] : argv[0] === "--version" ? ["version"] : argv;
    const at = subcommandAt(words);
    if (at >= 0) return await dispatch(words[at]!, words.toSpliced(at, 1), io);
    parseFlags("k6", GLOBAL_FLAGS, words, io);
    io.stdout.write(overallHelp());
    return EXIT.pass;
  } catch (error) {
    throw withK6ExitCode(error);
  }
}

/** Returns the index of the subcommand. As in k6, flags may come before it. */
function subcommandAt(words: readonly string[]): number {
  const takesValue = (word = ""): boolean =>
    [...GLOBAL_FLAGS, ...RUN_FLAGS, ...OUR_FLAGS].some(
      ({ name, short, value, bare }) => value && !bare && [`--${name}`, `-${short}`].includes(word),
    );
  return words.findIndex((word, i) => !word.startsWith("-") && !takesValue(words[i - 1]));
}

async function dispatch(name: string, argv: readonly string[], io: Io): Promise<number> {
  const subcommand = subcommandOf(name);
  const flags = [...subcommand.flags, ...GLOBAL_FLAGS];
  const ours =
    name === "run" ? await takeSwarmFlags(argv, new Set(flags.map((flag) => flag.name)), io, OUR_FLAGS) : null;
  const parsed = parseFlags(`k6 ${name}`, flags, ours?.rest ?? argv, io);
  const print = (text: string): number => {
    io.stdout.write(text);
    return EXIT.pass;
  };
  if (parsed.given.has("help")) return print(help(name, subcommand));
  const [source, extra] = subcommand.argument === undefined ? [undefined, ...parsed.positionals] : parsed.positionals;
  const seeHelp = `See: loadswarm k6 ${name} --help`;
  if (extra !== undefined) throw new CommandLineError(`unexpected argument ${extra} for k6 ${name}`, seeHelp);
  const isJson = parsed.given.get("json")?.at(-1) === "true";
  if (name === "version") return print(versionText(isJson));
  if (name === "features") return print(featuresText(isJson));
  if (name === "new") return print((await import("./new.ts")).newScript(source ?? "script.js", parsed.given));
  if (source === undefined)
    throw new CommandLineError(`k6 ${name} needs a script, an archive, or - for stdin`, seeHelp);
  const settings = new Settings(parsed, io);
  if (ours !== null) return (await import("./run.ts")).run(source, settings, ours.destination, io);
  if (name === "inspect") return print(await (await import("./inspect.ts")).inspect(source, settings, io));
  await (await import("./archive.ts")).archive(source, settings, io);
  return EXIT.pass;
}

function subcommandOf(name: string): Subcommand {
  if (Object.hasOwn(SUBCOMMANDS, name)) return SUBCOMMANDS[name]!;
  if (Object.hasOwn(UNAVAILABLE_COMMANDS, name))
    throw new CommandLineError(`k6 ${name} is not available: ${UNAVAILABLE_COMMANDS[name]}`);
  const near = /\.\w+$/.test(name) ? `run ${name}` : nearest(name, Object.keys(SUBCOMMANDS));
  const hint = near === null ? "See: loadswarm k6 --help" : `Did you mean: loadswarm k6 ${near}`;
  throw new CommandLineError(`unknown command k6 ${name}`, hint);
}

/** Returns the version line. It begins like k6's own, because other tools parse it to detect k6's version. */
function versionText(isJson: boolean): string {
  const [version, loadswarm] = [`v${K6_VERSION}`, ownVersion()];
  if (isJson) return `${JSON.stringify({ version, loadswarm })}\n`;
  return `k6 ${version} (as followed by loadswarm ${loadswarm}, ${process.platform}/${process.arch})\n`;
}

function featuresText(isJson: boolean): string {
  const features = Object.entries(FEATURES).map(([feature, description]) => ({ feature, description }));
  if (isJson) return `${JSON.stringify(features, null, 2)}\n`;
  return features.map(({ feature, description }) => `${feature.padEnd(22)}${description}\n`).join("");
}

function overallHelp(): string {
  const lines = Object.entries(SUBCOMMANDS).map(([name, { summary }]) => `  ${name.padEnd(8)}  ${summary}\n`);
  const head = "loadswarm k6: take k6's command line\n\nUsage: loadswarm k6 COMMAND [ARGUMENT] [FLAGS]\n\n";
  return `${head}${lines.join("")}\n${flagSection("Flags of every command", GLOBAL_FLAGS)}`;
}

function help(name: string, { summary, argument, flags }: Subcommand): string {
  return [
    `loadswarm k6 ${name}: ${summary}\n`,
    `Usage: loadswarm k6 ${name}${argument === undefined ? "" : ` ${argument}`} [FLAGS]\n`,
    flagSection("Flags", flags),
    flagSection("Flags of every command", GLOBAL_FLAGS),
    ...(name === "run" ? [flagSection("Flags that loadswarm adds", OUR_FLAGS)] : []),
  ].join("\n");
}
