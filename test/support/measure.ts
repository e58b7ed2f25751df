// Repeats a measurement that a stall of the machine has spoilt.
//
// A test that judges a time or a rate fails if the machine stops for long enough, whatever the product does. The product
// reports such stalls, but a product that is late by its own fault would report the same. So a measurement is void only
// if the tests' own detector saw a stall, and only if the check that failed is one that depends on time. A void
// measurement never counts as a pass: it is made again, and the last attempt stands.

import { detectStalls, longestStallMs } from "./stall-detector.ts";

/** A shorter stall cannot make an arrival late, which takes 50 ms, even if the agent then waits a little for a core. */
const MIN_STALL_MS = 30;
const MAX_ATTEMPTS = 3;

/** The runner counts the lines that begin with this. */
export const VOID_MARK = "# void: ";

/** Runs assertions that a stall within the period can break. By default, that is the attempt so far. */
export type Timed = (check: () => unknown, period?: { fromMs: number; toMs: number }) => void;

export function reportVoid(stallMs: number, what: string): void {
  console.log(`${VOID_MARK}the machine stalled for ${stallMs} ms: ${what.replace(/\s+/g, " ").slice(0, 200)}`);
}

/** An attempt must leave nothing behind for the next, and should make its other assertions before the timed ones. */
export async function measure<T>(attempt: (timed: Timed) => Promise<T>): Promise<T> {
  await detectStalls();
  for (let attempts = 1; ; attempts++) {
    const startMs = Date.now();
    let stallMs = 0;
    const timed: Timed = (check, { fromMs, toMs } = { fromMs: startMs, toMs: Date.now() }) => {
      try {
        check();
      } catch (error) {
        stallMs = longestStallMs(fromMs, toMs);
        throw error;
      }
    };
    try {
      return await attempt(timed);
    } catch (error) {
      if (stallMs <= MIN_STALL_MS || attempts === MAX_ATTEMPTS) throw error;
      reportVoid(stallMs, error.message);
    }
  }
}
