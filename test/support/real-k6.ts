// Runs real k6, whose path is in the variable K6, and keeps what it has shown, because CI cannot install k6 2.4.
// With K6 and RECORD=1, a test writes its values to the file that ends in `.k6.json` beside it.
// Needs: k6

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";

export const K6 = process.env.K6 || null;
export const k6Missing = K6 === null && "the variable K6 does not have the path of k6 2.4";

export function runK6(args: string[], options = {}, program = K6) {
  return promisify(execFile)(program, ["run", "--no-usage-report", "--quiet", "--address=", ...args], options);
}

/** Stands for a value that is too long to keep. The order of an object's keys does not count. */
export function digestOf(value): string {
  const sorted = (_, each) =>
    each?.constructor === Object ? Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)) : each;
  return hash("sha256", JSON.stringify(value, sorted)).slice(0, 12);
}

/** Holds what k6 has shown in the cases of one test file. */
export class Recorded {
  readonly #file: string;
  readonly #values;
  readonly #program: string | null;

  constructor(testFile: string, program = K6) {
    this.#file = testFile.replace(/(\.\w+\.test)?\.ts$/, ".k6.json");
    this.#values = existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, "utf8")) : {};
    this.#program = program;
  }

  /** Returns the reason to skip a case that has neither a recorded value nor k6. */
  skipOf(key) {
    return this.#program === null && !Object.hasOwn(this.#values, key) && "it is not recorded, and K6 names no k6";
  }

  /** Returns the recorded value, or with k6 what `measure` gives. That must be the same, unless it depends on time. */
  async valueOf(key, measure: () => Promise<unknown>, { isTimed = false } = {}) {
    if (this.#program === null) return this.#values[key];
    const value = JSON.parse(JSON.stringify(await measure()));
    if (process.env.RECORD) {
      this.#values[key] = value;
      const lines = Object.entries(this.#values).map((entry) => entry.map((each) => JSON.stringify(each)).join(": "));
      writeFileSync(this.#file, `{\n  ${lines.join(",\n  ")}\n}\n`);
    } else if (!isTimed && Object.hasOwn(this.#values, key))
      assert.deepEqual(value, this.#values[key], "k6 does not do what is recorded");
    return value;
  }
}
