// Formats numbers for people to read, in k6's notation.

import { INFINITE_VALUE } from "../plan/syntax/observe.ts";

/** With this many decimals a percentage still shows one failure in a trillion requests. */
const MAX_DECIMALS = 11;

/** Formats milliseconds as `117.42ms`, `1.5s`, `2m3s` or `345.12µs`. */
export function duration(ms: number): string {
  if (ms === 0) return "0s";
  if (ms < 0.001) return `${trim(ms * 1e6)}ns`;
  if (ms < 1) return `${trim(ms * 1000)}µs`;
  if (ms < 1000) return `${trim(ms)}ms`;
  if (ms < 60_000) return `${trim(ms / 1000)}s`;
  const seconds = Math.round(ms / 1000);
  const hours = Math.floor(seconds / 3600);
  return `${hours > 0 ? `${hours}h` : ""}${Math.floor(seconds / 60) % 60}m${seconds % 60}s`;
}

/** Formats bytes in decimal units, such as `1.2 kB`, as k6 does. */
export function bytes(sizeBytes: number): string {
  let value = sizeBytes;
  for (const unit of ["B", "kB", "MB", "GB"]) {
    if (value < 1000) return `${unit === "B" ? Math.round(value) : trim(value)} ${unit}`;
    value /= 1000;
  }
  return `${trim(value)} TB`;
}

/**
 * Formats a fraction as `12.34%`. Use this for every percentage. As in k6 the value is rounded down, so that 99.999 %
 * is not shown as 100 %. A value below 0.1 % keeps two significant digits, so that it is not shown as zero.
 */
export function percent(share: number): string {
  const decimals = share > 0 && share < 0.001 ? Math.min(MAX_DECIMALS, -1 - Math.floor(Math.log10(share) + 1e-9)) : 2;
  return `${(Math.floor(share * 10 ** (decimals + 2) + 1e-9) / 10 ** decimals).toFixed(decimals)}%`;
}

export function perSecond(count: number, seconds: number): string {
  return `${seconds === 0 ? 0 : trim(count / seconds)}/s`;
}

/**
 * Formats a number with at most two decimals and no trailing zeros. A value below 0.1 keeps two significant digits, so
 * that a rate such as one per hour is not shown as zero.
 */
export function trim(value: number): string {
  // An average of a query's values is a part of the number that stands for infinity.
  if (Math.abs(value) > INFINITE_VALUE / 1e10) return value > 0 ? "+Inf" : "-Inf";
  return String(Math.abs(value) < 0.1 ? Number(value.toPrecision(2)) : Math.round(value * 100) / 100);
}

/** Formats a count with its noun, which is given in the singular. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Joins the first `max` names, and counts the others. */
export function firstNames(names: readonly string[], max: number): string {
  return `${names.slice(0, max).join(", ")}${names.length > max ? ` and ${names.length - max} more` : ""}`;
}
