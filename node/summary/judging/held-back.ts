// Finds the load that the ceilings of the agents have held back, and whether that is more than a run may miss.

import type { Summary } from "../../core/summary-type.ts";
import { MAX_MISSED_FRACTION } from "../../metrics/self-diagnosis.ts";
import { ceilingText, flagText } from "../../plan/schedule/ceilings.ts";
import { counted, percent, trim } from "../format.ts";
import type { Reason } from "./reason.ts";

const ADVICE = { rate: "set a rate or add pauses", vus: "ask for less", duration: "shorten the iterations" } as const;

function heldBack({ heldBack = [], iterations, scenarios, agents }: Summary): Reason[] {
  const missed = heldBack.reduce((sum, one) => sum + one.missedIterations, 0);
  return heldBack.map((one) => {
    const { kind, vuSeconds, missedIterations } = one;
    const lost = missedIterations + one.iterations;
    const fraction = lost && lost / Math.max(iterations.scheduled + missed, lost);
    const what =
      one.iterations > missedIterations
        ? `${counted(one.iterations, "iteration")} ${kind === "duration" ? "did not end in time" : "found no VU"}`
        : `VUs waited for ${trim(vuSeconds)} VU-seconds, which cost about ${counted(missedIterations, "iteration")}`;
    const share = `held back ${percent(fraction)} of the load`;
    const mayOverlap = kind === "vus" && Object.keys(scenarios).length > 1;
    const advice = `${ADVICE[kind]}${mayOverlap ? ", shorten the gracefulStop of scenarios that overlap" : ""}`;
    // The swarm may stay below the ceiling while the agent with the fastest VUs is at its part.
    const parts = kind === "rate" && agents.reported > 1 ? "; each agent has as much of the ceiling as of the VUs" : "";
    const text = `${ceilingText(one)} ${share}: ${what}${parts}; ${advice}, or have the swarm's operator raise the ceiling`;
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
