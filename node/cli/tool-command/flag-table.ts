// Parses another tool's command line, using a table of that tool's flags. Also generates help from the table.

import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { truthOf } from "../../common/truth.ts";
import { nearest } from "../../plan/syntax/suggest.ts";
import { missingValue, seeHelp, type Spelling, splitArguments, unknownFlag } from "../args/split.ts";
import { TOPICS } from "../args/topics.ts";
import { warn } from "../warnings.ts";
import { SWARM_FLAGS } from "./swarm-flags.ts";

interface PeerSpelling extends Spelling {
  /** The value if the flag is given without `=`. Such a flag never consumes the next argument. */
  readonly bare?: string;
}

/** Another tool's flag. It is supported (`help`), ignored with a warning (`noEffect`) or an error (`refused`). */
export type PeerFlag = PeerSpelling &
  ({ readonly help: string } | { readonly noEffect: string } | { readonly refused: string });

export interface PeerArguments {
  /** The values of each supported flag, in the order given. A switch has the value "true" or "false". */
  readonly given: ReadonlyMap<string, readonly string[]>;
  readonly positionals: readonly string[];
}

/**
 * Warns about the flags that have no effect. `command` is what follows `loadswarm`, such as `k6 run`.
 * @throws LoadswarmError USAGE for a flag that is unknown, refused or without its value
 */
export function parseFlags(
  command: string,
  flags: readonly PeerFlag[],
  argv: readonly string[],
  io: Pick<Io, "stderr">,
): PeerArguments {
  // Rewrite `-u=5` to its long form, because Node's parser would keep the `=` as part of the value.
  const args = argv.map((word) => {
    const flag = /^-\w=/.test(word) ? flags.find(({ short }) => short === word[1]) : undefined;
    return flag === undefined ? word : `--${flag.name}${word.slice(2)}`;
  });
  const split = splitArguments(args, flags, ({ value, bare }) => value !== undefined && bare === undefined);
  const given = new Map<string, string[]>();
  for (const { flag, ...token } of split.given) {
    if (flag === undefined) {
      const names = [...flags, ...SWARM_FLAGS].map(({ name }) => name);
      const near = token.name.length > 1 ? nearest(token.name, names) : null;
      throw unknownFlag(command, token.rawName, near === token.name ? null : near);
    }
    const value = valueOf(command, flag, token.value);
    if (flag.value === undefined && value === "false" && !("help" in flag)) continue;
    if ("refused" in flag) throw usageError(`${token.rawName} cannot be used: ${flag.refused}`, "");
    if ("noEffect" in flag) warn(`${token.rawName} has no effect: ${flag.noEffect}`, io);
    else given.set(flag.name, [...(given.get(flag.name) ?? []), value]);
  }
  return { given, positionals: split.positionals };
}

function valueOf(command: string, flag: PeerFlag, written: string | undefined): string {
  if (flag.value === undefined) {
    const truth = truthOf(written ?? "true");
    if (truth !== null) return String(truth);
    throw usageError(`--${flag.name}: ${JSON.stringify(written)} is not true or false`, seeHelp(command));
  }
  const text = written ?? flag.bare;
  if (text === undefined) throw missingValue(command, flag);
  return text;
}

/** Formats flags as a section of a help text. `flags` may also be loadswarm's own options, such as `SWARM_FLAGS`. */
export function flagSection(title: string, flags: readonly PeerFlag[]): string {
  const listed = flags.filter(({ name }) => !TOPICS["metrics"]!.flags.includes(name));
  const more = listed.length < flags.length ? "  To push metrics, see: loadswarm help metrics\n" : "";
  const rows = listed.map((flag) => {
    const value = flag.value === undefined ? "" : flag.bare === undefined ? ` ${flag.value}` : `[=${flag.value}]`;
    const written = `${flag.short === undefined ? "" : `-${flag.short}, `}--${flag.name}${value}`;
    if ("help" in flag) return [written, flag.help] as const;
    return [written, "refused" in flag ? `refused: ${flag.refused}` : `no effect: ${flag.noEffect}`] as const;
  });
  const width = Math.max(...rows.map(([written]) => written.length));
  return `${title}:\n${rows.map(([written, text]) => `  ${written.padEnd(width)}  ${text}\n`).join("")}${more}`;
}
