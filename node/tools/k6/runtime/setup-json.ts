// Writes the result of `setup()` as JSON in the way that k6 does. k6 first converts it to values of Go, so the text differs
// from that of `JSON.stringify`: a Set becomes a list, for example, and `undefined` becomes null.

import { types } from "node:util";

/** This is bound before any script runs, because a script can replace `toString`. */
const sourceOf: (fn: unknown) => string = Function.prototype.call.bind(Function.prototype.toString);

export class SetupJson {
  readonly #code: string;
  readonly #isOwn = new Map<unknown, boolean>();
  /** The objects that are being written, and the keys that lead to the present value. */
  readonly #open = new Set<object>();
  readonly #path: (string | number)[] = [];

  /** `code` is the compiled script. */
  constructor(code: string) {
    this.#code = code;
  }

  /** Throws, as k6 does, for a function, a cycle, a number that is not finite and a year that has not four digits. */
  textOf(value: unknown): string {
    switch (typeof value) {
      case "string":
        return JSON.stringify(value.toWellFormed());
      case "symbol":
        return this.textOf(value.description ?? "");
      case "number":
        return Object.is(value, -0) ? "-0" : Number.isFinite(value) ? String(value) : this.#refuse(String(value));
      case "bigint":
      case "boolean":
        return String(value);
      case "function":
        return this.#refuse("a function");
      default:
        return value === undefined || value === null ? "null" : this.#objectText(value);
    }
  }

  #objectText(value: object): string {
    if (types.isDate(value)) return Number.isNaN(value.getTime()) ? "null" : `"${this.#timeText(value)}"`;
    if (types.isBoxedPrimitive(value)) return types.isStringObject(value) ? "{}" : this.textOf(value.valueOf());
    if (this.#open.has(value)) this.#refuse("an object that contains itself");
    this.#open.add(value);
    const text = this.#contentText(value);
    this.#open.delete(value);
    return text;
  }

  #contentText(value: object): string {
    // k6 never calls `toJSON`. But a response, a Buffer or an id of a package for Node has its content nowhere else.
    const { toJSON } = value as { toJSON?: unknown };
    if (this.#isForeign(toJSON) || JSON.isRawJSON(value)) return JSON.stringify(value) ?? "null";
    if (types.isUint8Array(value) || types.isUint8ClampedArray(value))
      return `"${Buffer.from(value).toString("base64")}"`;
    // Go writes the shortest digits that give the same 32 bits.
    const items = types.isFloat32Array(value) ? Array.from(value, shortestFloat32) : value;
    if (Array.isArray(items) || types.isTypedArray(items) || types.isSet(items) || types.isMap(items))
      return `[${Array.from(items as Iterable<unknown>, (item, i) => this.#memberText(i, item)).join()}]`;
    const members = Object.entries(value).filter(([, member]) => !this.#isForeign(member));
    return `{${members.map(([key, member]) => `${this.textOf(key)}:${this.#memberText(key, member)}`).join()}}`;
  }

  #memberText(key: string | number, member: unknown): string {
    this.#path.push(key);
    const text = this.textOf(member);
    this.#path.pop();
    return text;
  }

  /** Returns true for a function that is not in the script, such as a method of a response. */
  #isForeign(value: unknown): boolean {
    if (typeof value !== "function") return false;
    return !this.#isOwn.getOrInsertComputed(value, () => {
      const source = sourceOf(value);
      return !source.endsWith("[native code] }") && this.#code.includes(source);
    });
  }

  /** Go writes the local time with its offset, and no zeros at the end of a fraction. */
  #timeText(date: Date): string {
    const year = date.getFullYear();
    if (year < 0 || year > 9999) this.#refuse(`a date in the year ${year}`);
    const local = new Date(date);
    local.setUTCFullYear(year, date.getMonth(), date.getDate());
    local.setUTCHours(date.getHours(), date.getMinutes(), date.getSeconds());
    const offsetMs = local.getTime() - date.getTime();
    const offset = (offsetMs < 0 ? "-" : "+") + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
    return local.toISOString().replace(/\.?0{0,3}Z$/, offsetMs === 0 ? "Z" : offset);
  }

  #refuse(what: string): never {
    const path = this.#path.map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("");
    throw new TypeError(`data${path} is ${what}`);
  }
}

function shortestFloat32(value: number): number {
  if (value === 0) return value;
  for (let digits = 1; digits < 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return Number(value.toPrecision(9));
}
