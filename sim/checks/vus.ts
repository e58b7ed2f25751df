// Checks by the target's records that no VU ran in two places at once, and that none stayed idle for long.

import type { Target } from "../agent/target.ts";

/** An agent corrects its clock by up to this much, after which a period seems to overlap the one that it continues. */
const CLOCK_STEP_MS = 2;

export interface VuFindings {
  /** The number of VUs that ran twice at some time. */
  readonly twice: number;
  /** The longest time in which one of the VUs did not run. */
  readonly idleMs: number;
}

export function vuFindings({ periods }: Target, vus: number, fromMs: number, untilMs: number): VuFindings {
  let [twice, idleMs] = [0, 0];
  for (let vu = 0; vu < vus; vu++) {
    let endMs = fromMs;
    let isTwice = false;
    for (const [i, period] of (periods.get(vu) ?? []).toSorted((a, b) => a.fromMs - b.fromMs).entries()) {
      isTwice ||= i > 0 && period.fromMs < endMs - CLOCK_STEP_MS;
      // A late arrival may start a VU after the run's end, and the time since that end is not idle.
      idleMs = Math.max(idleMs, Math.min(period.fromMs, untilMs) - endMs);
      endMs = i === 0 ? period.toMs : Math.max(endMs, period.toMs);
    }
    idleMs = Math.max(idleMs, untilMs - endMs);
    if (isTwice) twice++;
  }
  return { twice, idleMs };
}
