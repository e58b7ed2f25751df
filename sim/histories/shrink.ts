// A history with as few deeds as still break the promise that was broken.

import { drawHistory } from "./history.ts";
import { type Trial, tryHistory } from "./trial.ts";

/** Histories it may take: each costs as much as the one that failed. */
const MAX_TRIALS = 100;

/** Leaves out one deed after another for good, and begins anew until none can be left out. */
export function shrink(failed: Trial, promise: string): Trial {
  let best = failed;
  let trials = 0;
  for (let again = true; again;) {
    again = false;
    for (const { number } of drawHistory(best.kind, best.seed, new Set(best.without)).deeds) {
      if (trials++ >= MAX_TRIALS) return best;
      const fewer = { ...best, without: [...best.without, number].sort((a, b) => a - b) };
      if (!tryHistory(fewer).findings.some((finding) => finding.promise === promise)) continue;
      best = fewer;
      again = true;
    }
  }
  return best;
}
