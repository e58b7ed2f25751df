// Reads the values of k6's options. Unlike in a plan, numbers may be strings, and names are case-insensitive.

import { truthOf } from "../../../../common/truth.ts";
import { type Path, pathText } from "../../../../plan/syntax/diagnostics.ts";
import { shown } from "../../../../plan/syntax/read-result.ts";
import { formatDuration, readDuration } from "../../../../plan/syntax/units.ts";

export type Entries = Record<string, unknown>;

/** The message begins with the name of the option, variable or flag. */
export class OptionError extends Error {
  readonly path: Path;
  readonly problem: string;

  constructor(path: Path, problem: string) {
    super(`${pathText(path)} ${problem}`);
    this.path = path;
    this.problem = problem;
  }
}

/** Returns the value in its canonical form. @throws OptionError */
export type Reader = (value: unknown, path: Path) => unknown;

export function refuse(value: unknown, path: Path, wanted: string): never {
  throw new OptionError(path, `must be ${wanted}, but is ${shown(value)}`);
}

export const anything: Reader = (value) => value;

export const integer: Reader = (value, path) => {
  const number = typeof value === "string" && /^\d+$/.test(value) ? Number(value) : value;
  return Number.isSafeInteger(number) && Number(number) >= 0 ? number : refuse(value, path, "a whole number from 0");
};

export const boolean: Reader = (value, path) =>
  typeof value === "boolean"
    ? value
    : (truthOf(typeof value === "string" ? value : "") ?? refuse(value, path, "true or false"));

export const text: Reader = (value, path) => (typeof value === "object" ? refuse(value, path, "text") : String(value));

/** A number or a numeric string without a unit is in milliseconds. */
export const duration: Reader = (value, path) => {
  const read = readDuration(typeof value === "string" ? inPlanNotation(value) : value);
  if (!read.ok) throw new OptionError(path, read.message);
  return formatDuration(read.value);
};

function inPlanNotation(written: string): string | number {
  if (/^\d+(\.\d+)?$/.test(written)) return Number(written);
  return written
    .replace(/(?<!\d)\./g, "0.")
    .replace(/([\d.]+)(ns|[uµμ]s)/g, (_, amount, unit) => `${(amount / (unit === "ns" ? 1e6 : 1e3)).toFixed(6)}ms`);
}

export function matching(pattern: RegExp, wanted: string): Reader {
  return (value, path) => (typeof value === "string" && pattern.test(value) ? value : refuse(value, path, wanted));
}

export function listOf(item: Reader): Reader {
  return (value, path) =>
    Array.isArray(value) ? value.map((one, i) => item(one, [...path, i])) : refuse(value, path, "an array");
}

/** As in k6, an entry that is null counts as absent. */
export function entriesOf(value: unknown, path: Path): [string, unknown][] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) refuse(value, path, "an object");
  return Object.entries(value).filter(([, one]) => one !== null);
}

export function mapOf(item: Reader): Reader {
  return (value, path) =>
    Object.fromEntries(entriesOf(value, path).map(([key, one]) => [key, item(one, [...path, key])]));
}

/** Matches keys case-insensitively. Unknown keys are kept, so that the caller or the plan's schema can report them. */
export function objectOf(fields: Readonly<Record<string, Reader>>): Reader {
  const names = new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
  return (value, path) =>
    Object.fromEntries(
      entriesOf(value, path).map(([key, one]) => {
        const name = names.get(key.toLowerCase());
        return name === undefined ? [key, one] : [name, fields[name]!(one, [...path, key])];
      }),
    );
}
