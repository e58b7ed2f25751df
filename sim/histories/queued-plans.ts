// Generates the plans of a `queue` history. Most wait for their turn, and some have what delays the end of a run: long
// iterations or a teardown.

import type { Plan } from "../../node/plan/types.ts";
import type { Random } from "../base/random.ts";
import { type DrawnPlan, drawPlan } from "./plans.ts";

/** The plans are short and light, so that a queue of seven ends soon. */
const SIZE = { maxSeconds: 8, maxRate: 60 };
/** With more, a plan might wait for agents for good, and so would every plan behind it. */
const MAX_MIN_AGENTS = 2;

export function drawQueuedPlan(name: string, random: Random): DrawnPlan {
  const drawn = drawPlan(name, random, SIZE);
  const [scenario] = drawn.plan.scenarios;
  const isQueued = random.next() < 0.75;
  const isLong = "curve" in scenario!.executor && random.next() < 0.5;
  const plan: Plan = {
    ...drawn.plan,
    start: {
      ...drawn.plan.start,
      minAgents: Math.min(MAX_MIN_AGENTS, drawn.plan.start.minAgents),
      ...(isQueued && { queue: true }),
    },
    scenarios: [{ ...scenario!, gracefulStopMs: random.pick([0, 1000, 30_000, 30_000]) }],
    ...(random.next() < 0.3 && { setup: scenario!.flow }),
    ...(random.next() < 0.3 && { teardown: scenario!.flow }),
  };
  return {
    ...drawn,
    plan,
    ...(isLong && { iterationMs: Math.round(random.between(2000, 9000)) }),
    ...(isQueued && random.next() < 0.1 && { lacksFiles: true }),
  };
}
