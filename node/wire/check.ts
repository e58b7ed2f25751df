// Helpers for reading untrusted decoded messages. Every field is checked against a bound before the core sees it. List
// lengths have already been checked in bounds.ts.

import { LoadswarmError } from "../common/errors.ts";

/** The maximum length of an identifier, name, address or URL. */
const MAX_TEXT_LENGTH = 512;

/** The upper bound for timestamps on the wire, which is around the year 2200. */
export const MAX_TIME_MS = 7.3e12;

/** The upper bound for a sum of latencies. It allows for 2^53 samples of one minute each. */
export const MAX_SUM_MS = 1e21;

/** A decoded message whose values are not validated yet. Fields that were not sent have their proto3 defaults. */
export type Loose = Readonly<Record<string, unknown>>;

export function invalid(what: string, cause?: unknown): LoadswarmError {
  const hint = "the frame was refused; check that all agents run the same or neighbouring versions";
  return new LoadswarmError("WIRE_INVALID", what, hint, cause);
}

export function text(from: Loose, field: string, maxLength = MAX_TEXT_LENGTH): string {
  return textOf(from[field], field, maxLength);
}

/** Reads a string field like `text`, and throws if it is empty. */
export function identifier(from: Loose, field: string): string {
  const value = text(from, field);
  if (value.length === 0) throw invalid(`${field} is empty`);
  return value;
}

/** Reads a numeric field, and throws unless it is between `min` and `max` inclusive. */
export function number(from: Loose, field: string, min: number, max: number): number {
  return numberOf(from[field], field, min, max);
}

/** Reads an integer field, and throws unless it is between 0 and `max` (by default 2^53 - 1). */
export function count(from: Loose, field: string, max = Number.MAX_SAFE_INTEGER): number {
  return countOf(from[field], field, max);
}

export function counts(from: Loose, field: string): number[] {
  const values = list(from, field).slice() as number[];
  // A report has thousands of these, so only an invalid one takes the calls that explain it.
  for (let i = 0; i < values.length; i++)
    if (!Number.isSafeInteger(values[i]) || values[i]! < 0) countOf(values[i], field, Number.MAX_SAFE_INTEGER);
  return values;
}

/** Reads a timestamp or a duration. */
export function timeMs(from: Loose, field: string): number {
  return number(from, field, 0, MAX_TIME_MS);
}

/** Reads a timestamp field. An unknown time is 0 on the wire and Infinity in the core. */
export function instant(from: Loose, field: string): number {
  return timeMs(from, field) || Number.POSITIVE_INFINITY;
}

export function texts(from: Loose, field: string, maxLength = MAX_TEXT_LENGTH): string[] {
  return list(from, field).map((value) => textOf(value, field, maxLength));
}

const NO_BYTES = new Uint8Array();

export function bytes(from: Loose, field: string): Uint8Array {
  const value = from[field];
  // protobufjs represents an absent bytes field as an empty array rather than a Uint8Array.
  return value instanceof Uint8Array ? value : NO_BYTES;
}

export function list(from: Loose, field: string): readonly unknown[] {
  return from[field] as readonly unknown[];
}

export function messages(from: Loose, field: string): readonly Loose[] {
  return from[field] as readonly Loose[];
}

/** Reads a sub-message, or returns null if it is absent. */
export function message(from: Loose, field: string): Loose | null {
  return from[field] as Loose | null;
}

/** Reads a sub-message, and throws if it is absent. */
export function required(from: Loose, field: string): Loose {
  const value = message(from, field);
  if (value === null) throw invalid(`${field} is missing`);
  return value;
}

/** Reads an enumerated field, whose wire value is an index into `choices`. */
export function choice<T>(from: Loose, field: string, choices: readonly T[]): T {
  const index = count(from, field);
  if (index >= choices.length) throw invalid(`${field} has the unknown value ${index}`);
  return choices[index]!;
}

function textOf(value: unknown, field: string, maxLength: number): string {
  if (typeof value === "string" && value.length <= maxLength) return value;
  throw invalid(`${field} is not text of at most ${maxLength} characters`);
}

function numberOf(raw: unknown, field: string, min: number, max: number): number {
  const value = raw as number;
  if (!(value >= min && value <= max)) throw invalid(`${field} is not within ${min}..${max}`);
  return value;
}

function countOf(raw: unknown, field: string, max: number): number {
  const value = numberOf(raw, field, 0, max);
  if (!Number.isInteger(value)) throw invalid(`${field} is not a whole number`);
  return value;
}
