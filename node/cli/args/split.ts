// Splits a command line into flags and positional arguments, for loadswarm's own commands and for those of other tools.

import { parseArgs } from "node:util";
import { FlagError } from "../../common/errors.ts";

export interface Spelling {
  readonly name: string;
  readonly short?: string;
  /** The placeholder for the flag's value. A flag without one is a switch. */
  readonly value?: string;
}

/** Each given flag comes with its entry of `flags`. That is undefined if it is unknown, so that callers can suggest one. */
export function splitArguments<T extends Spelling>(
  argv: readonly string[],
  flags: readonly T[],
  takesNextArgument: (flag: T) => boolean,
) {
  const byName = new Map(flags.map((flag) => [flag.name, flag]));
  const options = Object.fromEntries(
    flags.map((flag) => {
      const type = takesNextArgument(flag) ? "string" : "boolean";
      return [flag.name, { type, ...(flag.short !== undefined && { short: flag.short }) }] as const;
    }),
  );
  const { tokens, positionals } = parseArgs({ args: [...argv], options, strict: false, tokens: true });
  const given = tokens.flatMap((token) => (token.kind === "option" ? { ...token, flag: byName.get(token.name) } : []));
  return { given, positionals };
}

/** `command` is what follows `loadswarm`, such as `k6 run`. */
export function seeHelp(command: string): string {
  return `See: loadswarm ${command} --help`;
}

export function unknownFlag(command: string, typed: string, meant: string | null, hint?: string): FlagError {
  const usual = meant === null ? seeHelp(command) : `Did you mean --${meant}? ${seeHelp(command)}`;
  return new FlagError(typed, `unknown option ${typed} for ${command}`, hint ?? usual, { isUnknown: true });
}

export function missingValue(command: string, { name, value = "VALUE" }: Spelling): FlagError {
  return new FlagError(`--${name}`, `--${name} needs a value`, `Write --${name} ${value}. ${seeHelp(command)}`);
}
