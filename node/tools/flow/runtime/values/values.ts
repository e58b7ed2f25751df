// Defines how the values of variables convert and compare. A value is JSON, and undefined stands for no value.

import { LIMITS } from "../../../../plan/defaults.ts";

declare global {
  /** TypeScript does not yet have types for https://tc39.es/proposal-json-parse-with-source/ */
  interface JSON {
    parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown;
    rawJSON(text: string): { readonly rawJSON: string };
    isRawJSON(value: unknown): value is { readonly rawJSON: string };
  }
}

/**
 * Matches an integer with so many digits that a double may not hold it exactly. Fractional digits and strings that
 * start with digits do not match.
 */
const MANY_DIGITS = /(?<![\d."])\d{16}/;
const NUMERIC = /^\s*[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?\s*$/;

/** Returns undefined for text that is not JSON. An integer that is too large for a double becomes raw JSON. */
export function parseJson(text: string): unknown {
  try {
    return MANY_DIGITS.test(text) ? JSON.parse(text, withAllDigits) : JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** This reviver keeps 64-bit ids as they are written, because converting them to doubles would change their values. */
function withAllDigits(_: string, value: unknown, { source }: { source: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && MANY_DIGITS.test(source)
    ? JSON.rawJSON(source)
    : value;
}

/** Returns the value as JSON, or null if that is too long for a variable or is nested too deeply for V8. */
export function boundedJson(value: unknown): string | null {
  let length = 0;
  try {
    // Use a replacer, which makes V8 limit the nesting depth. Without it, deep nesting takes quadratic time.
    const text = JSON.stringify(value, (_, each: unknown) => {
      length += typeof each === "string" ? each.length + 1 : 1;
      if (length > LIMITS.valueLength) throw new RangeError("too long for a variable");
      return each;
    });
    return text.length > LIMITS.valueLength ? null : text;
  } catch {
    return null;
  }
}

/** Returns the text of a value that may be stored in a variable, or null if it is absent, null or too long. */
export function boundedText(value: unknown): string | null {
  if (typeof value === "string") return value.length > LIMITS.valueLength ? null : value;
  if (value === undefined || value === null) return null;
  return typeof value === "object" ? boundedJson(value) : String(value);
}

/** Returns a string unchanged and any other value as JSON. Returns null if the value is absent or null. */
export function textOf(value: unknown): string | null {
  if (typeof value === "string") return value;
  if (value === undefined || value === null) return null;
  if (typeof value !== "object") return String(value);
  try {
    return JSON.stringify(value);
  } catch {
    return null;
  }
}

/** Converts to a number, or NaN. Numeric strings count, as table cells, headers and environment variables are text. */
export function numberOf(value: unknown): number {
  if (typeof value === "number") return value;
  if (JSON.isRawJSON(value)) return Number(value.rawJSON);
  return typeof value === "string" && NUMERIC.test(value) ? Number(value) : Number.NaN;
}

/** The strings "false" and "0" are false, because CSV cells, headers and environment variables are always text. */
export function isTruthy(value: unknown): boolean {
  if (typeof value === "string") return value !== "" && value !== "false" && value !== "0";
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}

/** Compares loosely: 1 equals "1", true equals "true", and undefined equals null. */
export function areEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a === "number" || typeof b === "number") return numberOf(a) === numberOf(b);
  return textOf(a) === textOf(b);
}

/** Returns a number with the sign of `a - b`, or NaN unless both are numbers or both are text. */
export function compare(a: unknown, b: unknown): number {
  const difference = numberOf(a) - numberOf(b);
  if (!Number.isNaN(difference) || typeof a !== "string" || typeof b !== "string") return difference;
  return a < b ? -1 : a > b ? 1 : 0;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !JSON.isRawJSON(value);
}

export function lengthOf(value: unknown): number | undefined {
  if (typeof value === "string" || Array.isArray(value)) return value.length;
  return isObject(value) ? Object.keys(value).length : undefined;
}

/** Returns an own property of `value`. Arrays and strings have a `length`. A negative index counts from the end. */
export function memberOf(value: unknown, key: unknown): unknown {
  if (key === "length" && (typeof value === "string" || Array.isArray(value))) return value.length;
  if (Array.isArray(value)) return Number.isInteger(numberOf(key)) ? value.at(numberOf(key)) : undefined;
  const name = textOf(key);
  return name !== null && isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Returns true if `part` is an element of the array, a key of the object, or a substring of the string `whole`. */
export function contains(whole: unknown, part: unknown, equals = areEqual): boolean {
  if (Array.isArray(whole)) return whole.some((element) => equals(element, part));
  const text = textOf(part);
  if (text === null) return false;
  return typeof whole === "string" ? whole.includes(text) : isObject(whole) && Object.hasOwn(whole, text);
}

export function randomElement<T>(list: ArrayLike<T>): T | undefined {
  return list[Math.floor(Math.random() * list.length)];
}
