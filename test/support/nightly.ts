// Lets a system test hold more seeds, rows or tests than .ci/run has time for. The nightly suite runs every test file
// that imports this module, so a helper must leave the import to its test files.

import { describe, it } from "node:test";

/** The runner sets this variable for the nightly suite. */
export const IS_NIGHTLY = process.env["NIGHTLY"] === "1";

// The other suites do not list these as skipped, so that a skip always means a missing program.
export const itNightly = IS_NIGHTLY ? it : () => {};
export const describeNightly = IS_NIGHTLY ? describe : () => {};

/** Returns the seeds of this suite, or those of the variable `SEEDS`. All three have the form `1-20,31`. */
export function seedsOf(usual: string, nightly = usual): number[] {
  const chosen = process.env["SEEDS"] || (IS_NIGHTLY ? nightly : usual);
  return chosen.split(",").flatMap((part) => {
    const [first, last = first] = part.split("-").map(Number);
    if (!/^\d+(-\d+)?$/.test(part) || last < first) throw new Error(`SEEDS must look like 1-20,31, not "${chosen}".`);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
}
