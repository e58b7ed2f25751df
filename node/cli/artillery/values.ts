// Values as Artillery's users write them.

import { isMap } from "../../plan/syntax/schema-kit.ts";

export type Values = Record<string, unknown>;

/** Where one may stand instead of a list. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : value === undefined ? [] : [value];
}

/** Null for what is none, such as a template. */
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

/** `10`, `"10"` and `10 mins` as a plan writes them, and in seconds; null if it is no duration. */
export function durationOf(value: unknown): { readonly text: string; readonly seconds: number } | null {
  const match = /^\s*(\d+(?:\.\d+)?)\s*([a-z]*)\s*$/i.exec(String(value));
  const unit = UNITS.find(([pattern]) => match !== null && pattern.test(match[2]!.toLowerCase()));
  return unit === undefined ? null : { text: `${Number(match![1])}${unit[1]}`, seconds: Number(match![1]) * unit[2] };
}

/** As Artillery puts an environment over the rest: map by map and item by item. */
export function merged(under: unknown, over: unknown): unknown {
  if (Array.isArray(under) && Array.isArray(over))
    return Array.from({ length: Math.max(under.length, over.length) }, (_, i) => merged(under[i], over[i]));
  if (!isMap(under) || !isMap(over)) return over === undefined ? under : over;
  const keys = new Set([...Object.keys(under), ...Object.keys(over)]);
  return Object.fromEntries(Array.from(keys, (key) => [key, merged(under[key], over[key])]));
}
