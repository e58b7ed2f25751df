// Parses lists, numbers and durations in the forms that Artillery scripts allow.

import { isMap } from "../../plan/syntax/schema-kit.ts";

export type Values = Record<string, unknown>;

/** Returns a value as a list. Artillery accepts a single item wherever it accepts a list. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : value === undefined ? [] : [value];
}

/** Returns a value as a number, or null if it is not numeric, as with a template. */
export function numberOf(value: unknown): number | null {
  const number = value === null || value === "" ? Number.NaN : Number(value);
  return Number.isFinite(number) ? number : null;
}

const UNITS: readonly (readonly [pattern: RegExp, unit: string, seconds: number])[] = [
  [/^ms|^milli/, "ms", 0.001],
  [/^$|^s/, "s", 1],
  [/^m/, "m", 60],
  [/^h/, "h", 3600],
  [/^d/, "d", 86_400],
];

/** Converts `10`, `"10"` or `10 mins` to a plan's duration syntax and to seconds. Returns null for anything else. */
export function durationOf(value: unknown): { readonly text: string; readonly seconds: number } | null {
  const match = /^\s*(\d+(?:\.\d+)?)\s*([a-z]*)\s*$/i.exec(String(value));
  const unit = UNITS.find(([pattern]) => match !== null && pattern.test(match[2]!.toLowerCase()));
  return unit === undefined ? null : { text: `${Number(match![1])}${unit[1]}`, seconds: Number(match![1]) * unit[2] };
}

/** Merges an environment over the base config as Artillery does: maps by key and lists by index. */
export function merged(under: unknown, over: unknown): unknown {
  if (Array.isArray(under) && Array.isArray(over))
    return Array.from({ length: Math.max(under.length, over.length) }, (_, i) => merged(under[i], over[i]));
  if (!isMap(under) || !isMap(over)) return over === undefined ? under : over;
  const keys = new Set([...Object.keys(under), ...Object.keys(over)]);
  return Object.fromEntries(Array.from(keys, (key) => [key, merged(under[key], over[key])]));
}
