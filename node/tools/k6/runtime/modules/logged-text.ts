// Turns the values that a script gives to `console` into text, in k6's format.

import { types } from "node:util";
import { MAX_LOG_LINE_LENGTH } from "../../../../budget/limits.ts";
import { Checkable } from "../checkable.ts";
import { listed } from "../program/listing.ts";

/**
 * The log masks a line before it cuts it, so the text goes on for longer than is shown. The limit keeps a huge or deep
 * object from taking the thread's memory or stack.
 */
const MAX_LENGTH = 2 * MAX_LOG_LINE_LENGTH;
/** Deeper levels are shown as an ellipsis. Many more would overflow the stack. */
const MAX_DEPTH = 1000;

/** As in k6, a getter that throws makes this throw. */
export function loggedTextOf(value: unknown): string {
  if (typeof value === "symbol") return value.description ?? "";
  if (typeof value !== "object" && typeof value !== "function") return String(value);
  const writer = new Writer();
  writer.write(value);
  return writer.text;
}

class Writer {
  text = "";
  readonly #outer = new Set<object>();

  write(value: unknown): void {
    const whole = wholeTextOf(value) ?? (this.#outer.has(value as object) ? "[Circular]" : null);
    if (whole !== null || this.#outer.size >= MAX_DEPTH) return void (this.text += whole ?? "…");
    // The response of a gRPC call keeps some of its fields in getters.
    const shown = value instanceof Checkable && "toJSON" in value ? (value.toJSON as () => object)() : value;
    const object = shown as Record<string | number, unknown>;
    this.#outer.add(value as object);
    if (Array.isArray(object)) this.#writeMembers("[", object.keys(), (index) => this.write(object[index]), "]");
    else {
      const writeEntry = (key: string): void => {
        this.text += `${key}: `;
        this.write(object[key]);
      };
      this.#writeMembers("{", Object.keys(listed(object)), writeEntry, "}");
    }
    this.#outer.delete(value as object);
  }

  #writeMembers<Key>(open: string, keys: Iterable<Key>, write: (key: Key) => void, close: string): void {
    let separator = " ";
    this.text += open;
    for (const key of keys) {
      if (this.text.length > MAX_LENGTH) break;
      this.text += separator;
      separator = ", ";
      write(key);
    }
    this.text += separator === " " ? close : ` ${close}`;
  }
}

/** Returns null for an array or an object whose members must be listed. */
function wholeTextOf(value: unknown): string | null {
  if (value === null || value === undefined) return "null";
  if (typeof value === "function") return "[object Function]";
  if (typeof value === "string") return `"${value}"`;
  if (typeof value === "symbol") return `"${value.description ?? ""}"`;
  if (typeof value !== "object" || value instanceof Error || types.isNumberObject(value)) return String(value);
  if (types.isDate(value)) return Number.isNaN(value.getTime()) ? "{}" : `"${value.toISOString()}"`;
  if (types.isArrayBuffer(value)) {
    const bytes = Buffer.from(value)
      .toString("hex", 0, MAX_LENGTH)
      .replace(/..(?!$)/g, "$& ");
    return `ArrayBuffer { [Uint8Contents]: <${bytes}>, byteLength: ${value.byteLength} }`;
  }
  if (!types.isTypedArray(value)) return null;
  const items = value.length === 0 ? "[]" : `[ ${value.subarray(0, MAX_LENGTH).join(", ")} ]`;
  return `${value[Symbol.toStringTag]!.replace("Clamped", "")}(${value.length}) ${items}`;
}
