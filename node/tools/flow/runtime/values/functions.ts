// Implements the functions and filters of expressions. A function returns undefined for an invalid argument.

import { randomUUID } from "node:crypto";
import { LIMITS } from "../../../../plan/defaults.ts";
import { decodeBytes } from "../../../../plan/syntax/bytes.ts";
import { escapeComponent } from "../../../../plan/syntax/escape.ts";
import type { FunctionName } from "../../../../plan/syntax/functions.ts";
import { lengthOf, numberOf, parseJson, randomElement, textOf } from "./values.ts";

type Implementation = (...args: unknown[]) => unknown;

const LETTERS_AND_DIGITS = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"];

/** The functions that return a new value on every call. All other functions depend only on their arguments. */
export const GENERATORS: ReadonlySet<FunctionName> = new Set([
  "random",
  "randomInt",
  "randomString",
  "randomChoice",
  "uuid",
  "timestamp",
]);

function ofText(change: (text: string) => unknown): Implementation {
  return (value) => {
    const text = textOf(value);
    return text === null ? undefined : change(text);
  };
}

function joined(values: unknown, separator: unknown): string | undefined {
  const between = textOf(separator);
  const texts = Array.isArray(values) ? values.map(textOf) : [null];
  return between === null || texts.includes(null) ? undefined : texts.join(between);
}

export function finite(value: number): number | undefined {
  return Number.isFinite(value) ? value : undefined;
}

function randomInt(low: unknown, high: unknown): number | undefined {
  const [min, max] = [numberOf(low), numberOf(high)];
  if (!Number.isInteger(min) || !Number.isInteger(max) || min > max) return undefined;
  return min + Math.floor(Math.random() * (max - min + 1));
}

function randomString(size: unknown, alphabet: unknown = LETTERS_AND_DIGITS): string | undefined {
  const length = numberOf(size);
  const characters = alphabet === LETTERS_AND_DIGITS ? LETTERS_AND_DIGITS : [...(textOf(alphabet) ?? "")];
  if (!Number.isInteger(length) || length < 0 || length > LIMITS.randomStringLength || characters.length === 0)
    return undefined;
  let text = "";
  for (let i = 0; i < length; i++) text += randomElement(characters);
  return text;
}

function timestamp(format: unknown = "ms"): unknown {
  if (format === "iso") return new Date().toISOString();
  return format === "ms" ? Date.now() : format === "s" ? Math.floor(Date.now() / 1000) : undefined;
}

function number(value: unknown): unknown {
  // Keep all digits of an integer that is too long for a double, such as a 64-bit id.
  if (typeof value === "string" && /^-?[1-9]\d{15,}$/.test(value)) return parseJson(value);
  return JSON.isRawJSON(value) ? value : finite(numberOf(value));
}

export const IMPLEMENTATIONS: Readonly<Record<FunctionName, Implementation>> = {
  json: (value) => JSON.stringify(value),
  parseJson: ofText(parseJson),
  number,
  string: ofText((text) => text),
  base64: ofText((text) => Buffer.from(text).toString("base64")),
  base64url: ofText((text) => Buffer.from(text).toString("base64url")),
  fromBase64: ofText((text) => decodeBytes(text, "base64")?.toString()),
  urlencode: ofText(escapeComponent),
  raw: (value) => value,
  default: (value, fallback) => value ?? fallback,
  lower: ofText((text) => text.toLowerCase()),
  upper: ofText((text) => text.toUpperCase()),
  trim: ofText((text) => text.trim()),
  length: lengthOf,
  floor: (value) => finite(Math.floor(numberOf(value))),
  join: joined,
  concat: (...values) => joined(values, ""),
  startsWith: (value, start) => typeof value === "string" && textOf(start) !== null && value.startsWith(textOf(start)!),
  random: () => Math.random(),
  randomInt,
  randomString,
  randomChoice: (...values) =>
    randomElement(values.length > 1 ? values : Array.isArray(values[0]) ? values[0] : values),
  uuid: () => randomUUID(),
  timestamp,
};
