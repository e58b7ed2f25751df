// Shrinks a failing simulation to as few faults as still make it fail.

import { type Outcome, type RunOptions, runScenario } from "./run.ts";

/** Shrinking runs at most this many simulations, because each costs as much as the original one. */
const MAX_RUNS = 40;

export interface Shrunk {
  /** The numbers of the faults that are not needed for the failure. */
  readonly without: readonly number[];
  readonly outcome: Outcome;
}

/** Omits one fault at a time, and keeps each omission after which one of the violated guarantees is still violated. */
export function shrink(options: RunOptions, failed: Outcome): Shrunk {
  const violated = new Set(failed.findings.filter((finding) => !finding.held).map((finding) => finding.promise));
  let best: Shrunk = { without: [...(options.without ?? [])], outcome: failed };
  let runs = 0;
  for (let again = true; again;) {
    again = false;
    for (const { number } of best.outcome.faults) {
      if (runs++ >= MAX_RUNS) return best;
      const without = [...best.without, number];
      const outcome = runScenario({ ...options, without: new Set(without) });
      if (!outcome.findings.some((finding) => !finding.held && violated.has(finding.promise))) continue;
      best = { without, outcome };
      again = true;
      break;
    }
  }
  return best;
}
