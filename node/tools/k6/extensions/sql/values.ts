// The values that a script reads from a database. Each remembers what it stands for, so that it means the same when the
// script passes it to the next statement.

import { Buffer, isUtf8 } from "node:buffer";

/** The arrays that were read, and whether they are text. Any other array is a list of values. */
const isTextByArray = new WeakMap<object, boolean>();

/** k6 gives a script the bytes of each value that Go's driver does not convert, and scripts decode them by themselves. */
export function bytesOf(value: string | Uint8Array): number[] {
  const isText = typeof value === "string";
  const bytes = Array.from(isText ? Buffer.from(value) : value);
  isTextByArray.set(bytes, isText);
  return bytes;
}

/** Turns an argument that stands for text into a string, and one that stands for other bytes into a Buffer. */
export function unwrapped(argument: unknown): unknown {
  if (typeof argument !== "object" || argument === null) return argument ?? null;
  if (argument instanceof ArrayBuffer) return Buffer.from(argument);
  if (ArrayBuffer.isView(argument)) return Buffer.from(argument.buffer, argument.byteOffset, argument.byteLength);
  const isText = isTextByArray.get(argument);
  if (isText === undefined) return argument;
  const bytes = Buffer.from(argument as number[]);
  return isText && isUtf8(bytes) ? bytes.toString() : bytes;
}

/** k6 gives a script Go's time, which has microseconds and a zone. This adds its methods for the epoch to a date. */
export class Time extends Date {
  readonly #text: string;
  readonly #dialect: string;
  readonly #readMs: number;

  /** `text` is the time as a database wrote it. It means the same to each connection that has the same `dialect`. */
  constructor(epochMs: number, text = "", dialect = "") {
    super(epochMs);
    this.#text = text;
    this.#dialect = dialect;
    this.#readMs = this.getTime();
  }

  /** Returns null unless the date was read in this dialect and has not been changed. */
  static textOf(date: Date, dialect: string): string | null {
    return #text in date && date.#dialect === dialect && date.#readMs === date.getTime() ? date.#text : null;
  }

  /** Returns the six digits that follow the seconds. */
  static fractionOf(date: Date): string {
    const micros = #text in date ? (/\.\d{3}(\d{1,3})/.exec(date.#text)?.[1] ?? "") : "";
    return String(date.getUTCMilliseconds()).padStart(3, "0") + micros.padEnd(3, "0");
  }

  unix(): number {
    return Math.floor(this.getTime() / 1000);
  }

  unixMilli(): number {
    return this.getTime();
  }
}

/** Returns the date and the time that a clock shows which is `offsetMs` ahead of UTC, such as `2024-01-02 03:04:05.000000`. */
export function clockTextOf(date: Date, offsetMs: number): string {
  const iso = new Date(date.getTime() + offsetMs).toISOString();
  return `${iso.slice(0, -5).replace("T", " ").replace(/^\+0?/, "")}.${Time.fractionOf(date)}`;
}
