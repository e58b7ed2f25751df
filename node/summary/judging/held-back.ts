// Finds the load that the ceilings of the agents have held back, and whether that is more than a run may miss.

import type { Summary } from "../../core/summary-type.ts";
import { ceilingText, flagText } from "../../plan/schedule/ceilings.ts";
import { counted, percent, trim } from "../format.ts";
import { MAX_MISSED_FRACTION } from "./missing-load.ts";
import type { Reason } from "./reason.ts";

const ADVICE = { rate: "set a rate or add pauses", vus: "ask for less", duration: "shorten the iterations" } as const;

function heldBack({ heldBack = [], iterations, scenarios, vuTime }: Summary): Reason[] {
  const busySeconds = Object.values(scenarios).reduce(
    (sum, one) => sum + (one.iterations.completed * one.iteration_duration.avg) / 1000,
    0,
  );
  return heldBack.map((one) => {
    const { kind, vuSeconds } = one;
    const ofTime = vuSeconds && vuSeconds / Math.max(vuTime?.plannedSeconds ?? 0, busySeconds + vuSeconds);
    const ofIterations = one.iterations && one.iterations / Math.max(iterations.scheduled, one.iterations);
    const fraction = Math.max(ofTime, ofIterations);
    const what =
      ofTime > ofIterations
        ? `VUs waited for ${trim(vuSeconds)} VU-seconds`
        : `${counted(one.iterations, "iteration")} ${kind === "duration" ? "did not end in time" : "found no VU"}`;
    const share = `held back ${percent(fraction)} of the load`;
    const text = `${ceilingText(one)} ${share}: ${what}; ${ADVICE[kind]}, or have the swarm's operator raise the ceiling`;
    return { text, brief: `${flagText(one)} ${share}`, fraction };
  });
}

const isMuch = (reasons: readonly Reason[]): boolean =>
  reasons.reduce((sum, { fraction }) => sum + fraction!, 0) > MAX_MISSED_FRACTION;

export function muchHeldBack(summary: Summary): Reason[] {
  const reasons = heldBack(summary);
  return isMuch(reasons) ? reasons : [];
}

export function littleHeldBack(summary: Summary): Reason[] {
  const reasons = heldBack(summary);
  return isMuch(reasons) ? [] : reasons;
}
