// Shrinks a failing history to as few actions as still violate the same guarantee.

import { drawHistory } from "./history.ts";
import { type Trial, runTrial } from "./trial.ts";

/** Shrinking executes at most this many histories, because each costs as much as the original one. */
const MAX_TRIALS = 100;

/** Omits one action at a time, keeps each omission that preserves the violation, and repeats until none is possible. */
export function shrink(failed: Trial, guarantee: string): Trial {
  let best = failed;
  let trials = 0;
  for (let again = true; again;) {
    again = false;
    for (const { number } of drawHistory(best.kind, best.seed, new Set(best.without)).actions) {
      if (trials++ >= MAX_TRIALS) return best;
      const fewer = { ...best, without: [...best.without, number].sort((a, b) => a - b) };
      if (!runTrial(fewer).findings.some((finding) => finding.guarantee === guarantee)) continue;
      best = fewer;
      again = true;
    }
  }
  return best;
}
