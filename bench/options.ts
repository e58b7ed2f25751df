// Reads a benchmark's options, and chooses between its usual size and the smallest one.

import { parseArgs } from "node:util";

/** Every benchmark takes this flag. Its figures then mean nothing, and only show that it still works. */
export const SMALL_FLAG = "--small";
export const IS_SMALL = process.argv.includes(SMALL_FLAG);

export function sized<T>(usual: T, small: T): T {
  return IS_SMALL ? small : usual;
}

/** Turns the text of an option into its value. The text is undefined if the option was not given. */
type Option<T> = (text: string | undefined, flag: string) => T;

/** Refuses other options than these, and more arguments without a flag than `maxPositionals`. */
export function readOptions<T extends object>(
  args: string[],
  readers: { readonly [Name in keyof T]: Option<T[Name]> },
  maxPositionals = 0,
): T & { readonly positionals: readonly string[] } {
  const entries = Object.entries<Option<unknown>>(readers);
  const options = Object.fromEntries(entries.map(([name]) => [name, { type: "string" } as const]));
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  if (positionals.length > maxPositionals) throw new Error(`The argument ${positionals.at(-1)} is one too many.`);
  const read = entries.map(([name, reader]) => [name, reader(values[name], `--${name}`)]);
  return { ...(Object.fromEntries(read) as T), positionals };
}

export const anyText: Option<string | undefined> = (text) => text;

export function count(usual: number, small = 1): Option<number> {
  return (text, flag) => {
    const value = Number(text ?? sized(usual, small));
    if (Number.isInteger(value) && value >= 1) return value;
    throw new Error(`${flag} must be a whole number of at least 1, but is ${text}`);
  };
}

/** Reads a list of names with commas between them. */
export function someOf<T extends string>(known: readonly T[], usual = known): Option<readonly T[]> {
  return (text, flag) => (text === undefined ? usual : among(text, known, flag));
}

export function among<T extends string>(list: string, known: readonly T[], flag: string): T[] {
  return list.split(",").map((word) => {
    const found = known.find((each) => each.toLowerCase() === word.toLowerCase());
    if (found === undefined) throw new Error(`${flag}: ${word} is not one of ${known.join(", ")}`);
    return found;
  });
}
