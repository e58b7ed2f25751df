// Converts the values of PostgreSQL in both directions, as Go's lib/pq does.

import { Buffer, isUtf8 } from "node:buffer";
import { type CustomTypesConfig, types as pgTypes } from "pg";
import { decimalOf } from "../decimal.ts";
import { bytesOf, clockTextOf, Time, unwrapped } from "./values.ts";

const { builtins: TYPES, getTypeParser } = pgTypes;
/** The types from this number on are a database's own, such as a domain over `bytea`. */
const FIRST_OWN_TYPE = 16_384;
const DIALECT = "postgres";

const asText = (text: string): string => text;

/** Go takes a time without a zone for UTC, and keeps what is no date, such as "infinity", as bytes. */
function timeOf(text: string, day = ""): unknown {
  const withTime = text.includes(":") ? text : `${text} 00:00:00`;
  const withZone = /:[\d.]+[+-]/.test(withTime) ? withTime : `${withTime}+00`;
  const epochMs = Date.parse((day + withZone).replace(" ", "T").replace(/[+-]\d\d$/, "$&:00"));
  return Number.isNaN(epochMs) ? bytesOf(text) : new Time(epochMs, withZone, DIALECT);
}

const PARSERS = new Map<number, (text: string) => unknown>([
  ...[TYPES.INT2, TYPES.INT4, TYPES.INT8, TYPES.FLOAT4, TYPES.FLOAT8].map((type) => [type, Number] as const),
  ...[TYPES.CHAR, TYPES.BPCHAR, TYPES.VARCHAR, TYPES.TEXT].map((type) => [type, asText] as const),
  ...[TYPES.DATE, TYPES.TIMESTAMP, TYPES.TIMESTAMPTZ].map((type) => [type, (text: string) => timeOf(text)] as const),
  ...[TYPES.TIME, TYPES.TIMETZ].map((type) => [type, (text: string) => timeOf(text, "0000-01-01 ")] as const),
  [TYPES.BOOL, (text) => text === "t"],
  [TYPES.BYTEA, (text) => bytesOf(getTypeParser(TYPES.BYTEA)(text))],
]);

export const types = { getTypeParser: (type: number) => PARSERS.get(type) ?? bytesOf } as CustomTypesConfig;

/** Returns what the npm client is to send. It writes the items of an array, and any other object as JSON. */
export function parameterOf(argument: unknown): unknown {
  const value = unwrapped(argument);
  if (typeof value === "number") return decimalOf(value);
  if (Array.isArray(value)) return value.map(parameterOf);
  if (!(value instanceof Time)) return value;
  return Time.textOf(value, DIALECT) ?? `${clockTextOf(value, 0)}+00`;
}

/** Returns true for a value that must be written differently for `bytea` than for another type. */
export function dependsOnType(value: unknown): boolean {
  return value instanceof Buffer || (typeof value === "string" && (value.includes("\\") || value.includes("\0")));
}

/** The client sends a Buffer in the binary format, which for `bytea` is the bytes themselves. */
export function asType(value: unknown, type = 0): unknown {
  if (typeof value === "string") return type === TYPES.BYTEA ? Buffer.from(value) : value;
  const isText = value instanceof Buffer && type !== TYPES.BYTEA && type < FIRST_OWN_TYPE && isUtf8(value);
  return isText ? value.toString() : value;
}
