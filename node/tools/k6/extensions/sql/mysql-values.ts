// Converts the values of MySQL in both directions, as Go's driver does.

import { Buffer } from "node:buffer";
import mysql2 from "mysql2";
import { bytesOf, clockTextOf, Time, unwrapped } from "./values.ts";

const { FLOAT, DATE, DATETIME, TIMESTAMP } = mysql2.Types;
/** Go gives MySQL's date 0000-00-00 its zero time. */
const ZERO_TIME_MS = Date.parse("0001-01-01T00:00:00Z");

/** A script has no `Temporal`, but a date still leads to it. */
type DateWithZones = Date & {
  toTemporalInstant(): { toZonedDateTimeISO(zone: string): { offsetNanoseconds: number } };
};

export interface ValueSettings {
  /** True if the client writes the arguments into the statement. */
  readonly interpolates: boolean;
  /** False if a script gets the bytes of a time. */
  readonly parsesTime: boolean;
  /** The zone in which the server's times are meant: `UTC`, `Local` or a name such as `Asia/Tokyo`. */
  readonly zone: string;
  /** A time is sent as a multiple of this, unless it is 0. */
  readonly truncateMs: number;
}

/** @throws RangeError if there is no such zone */
export function offsetMsOf(zone: string, epochMs: number): number {
  if (zone === "UTC") return 0;
  const date = new Date(epochMs) as DateWithZones;
  if (zone === "Local") return Math.round(-60_000 * date.getTimezoneOffset());
  return date.toTemporalInstant().toZonedDateTimeISO(zone).offsetNanoseconds / 1e6;
}

function timeOf(text: string, zone: string): unknown {
  if (text.startsWith("0000-00-00")) return new Time(ZERO_TIME_MS, text, zone);
  const clockMs = Date.parse(text.includes(" ") ? `${text.replace(" ", "T")}Z` : text);
  // A server may allow a date whose day is 0.
  if (Number.isNaN(clockMs)) return bytesOf(text);
  return new Time(clockMs - offsetMsOf(zone, clockMs - offsetMsOf(zone, clockMs)), text, zone);
}

/** The client would turn these types into objects, which cannot be passed back. */
export const typeCast: mysql2.TypeCast = (field, next) =>
  field.type === "GEOMETRY" || field.type === "VECTOR" ? field.buffer() : next();

export function valueOf(value: unknown, type: number | undefined, { parsesTime, zone }: ValueSettings): unknown {
  // Only the number of single precision equals what the column holds.
  if (typeof value === "number") return type === FLOAT ? Math.fround(value) : value;
  if (value === null) return null;
  const isTime = parsesTime && (type === DATE || type === DATETIME || type === TIMESTAMP);
  return isTime ? timeOf(value as string, zone) : bytesOf(value as string | Uint8Array);
}

function textOf(date: Date, { zone, truncateMs }: ValueSettings): string {
  if (truncateMs < 1) return Time.textOf(date, zone) ?? clockTextOf(date, offsetMsOf(zone, date.getTime()));
  const epochMs = ZERO_TIME_MS + Math.floor((date.getTime() - ZERO_TIME_MS) / truncateMs) * truncateMs;
  return clockTextOf(new Date(epochMs), offsetMsOf(zone, epochMs));
}

/** Go leaves out the zeros at the end of a fraction, and the time at midnight, which shows in a column for text. */
const shortened = (text: string): string => text.replace(/(\.\d*[1-9])0+$|\.0+$/, "$1").replace(/ 00:00:00$/, "");

const isByte = (item: unknown): boolean => typeof item === "number" && item === (item & 0xff);

function converted(argument: unknown, settings: ValueSettings): unknown {
  const value = unwrapped(argument);
  if (value instanceof Date) return shortened(textOf(value, settings));
  if (typeof value !== "object" || value === null || value instanceof Buffer) return value;
  if (!settings.interpolates) return JSON.stringify(value);
  // The client makes a list of these, as for `IN (?)` and `SET ?`.
  if (Array.isArray(value)) return value.map((item) => converted(item, settings));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, converted(item, settings)]));
}

/** Go refuses every array, but the manual allows them. One that may be a copy of bytes would be stored as numbers. */
export function parameterOf(argument: unknown, index: number, settings: ValueSettings): unknown {
  if (Array.isArray(argument) && unwrapped(argument) === argument && argument.every(isByte))
    throw new Error(
      `sql: converting argument $${index + 1} type: unsupported type []interface {}, a slice of interface`,
    );
  return converted(argument, settings);
}

/** The client would send every number as a double, which MySQL refuses for LIMIT. */
export function typed(value: unknown): unknown {
  return Number.isSafeInteger(value) ? mysql2.TypedParameter.BIGINT(value as number) : value;
}
