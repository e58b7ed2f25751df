// Generates random plans with a constant rate, a rising rate or a fixed number of iterations.

import { iterationsDue } from "../../node/plan/schedule/iteration-shares.ts";
import type { Executor, Plan, Threshold } from "../../node/plan/types.ts";
import type { Random } from "../base/random.ts";
import { constantRate } from "../world/plan.ts";

/** A generated plan, with the load that the target should receive from it. */
export interface DrawnPlan {
  readonly plan: Plan;
  /** The total number of iterations in the plan. */
  readonly planned: number;
  /** The maximum number of iterations that the plan starts in any second. */
  readonly perSecond: number;
  /** Some iterations take this long. */
  readonly iterationMs?: number;
  /** This is set if no agent can prepare the run. */
  readonly lacksFiles?: true;
}

/** A simulated VU starts this many iterations per second. */
const ITERATIONS_PER_VU_SECOND = 4;
/** Without faults, a plan with fixed iterations needs at most this fraction of its maximum duration. */
const MAX_DURATION_FRACTION = 0.6;

const USUAL_SIZE = { maxSeconds: 26, maxRate: 200 };

export function drawPlan(name: string, random: Random, { maxSeconds, maxRate } = USUAL_SIZE): DrawnPlan {
  const seconds = 2 + random.below(maxSeconds - 1);
  const drawn = random.next() < 0.7 ? drawRate(seconds, maxRate, random) : drawIterations(seconds, random);
  const base = constantRate(name, 1, seconds);
  const plan: Plan = {
    ...base,
    start: {
      minAgents: random.next() < 0.25 ? 1 + random.below(6) : 1,
      delayMs: random.next() < 0.25 ? Math.round(random.between(0, 8000)) : 0,
    },
    onMinority: random.next() < 0.1 ? "hold" : "stop",
    scenarios: [{ ...base.scenarios[0]!, executor: drawn.executor, gracefulStopMs: random.next() < 0.3 ? 1000 : 0 }],
    thresholds: drawThresholds(Math.ceil(drawn.planned), random),
  };
  return { plan, planned: drawn.planned, perSecond: drawn.perSecond };
}

interface Load {
  readonly executor: Executor;
  readonly planned: number;
  readonly perSecond: number;
}

function drawRate(seconds: number, maxRate: number, random: Random): Load {
  const rate = Math.round(random.between(40, maxRate));
  const isRising = random.next() < 0.2;
  const stages = [{ durationMs: seconds * 1000, targetPerSecond: rate }];
  return {
    executor: {
      kind: isRising ? "ramping-arrival-rate" : "constant-arrival-rate",
      curve: { startPerSecond: isRising ? 0 : rate, stages },
      maxVUs: null,
    },
    planned: rate * seconds * (isRising ? 0.5 : 1),
    perSecond: rate,
  };
}

function drawIterations(seconds: number, random: Random): Load {
  const vus = 1 + random.below(40);
  const each = Math.max(1, Math.floor(random.next() * MAX_DURATION_FRACTION * ITERATIONS_PER_VU_SECOND * seconds));
  const isShared = random.next() < 0.5;
  const executor = {
    kind: isShared ? "shared-iterations" : "per-vu-iterations",
    vus,
    iterations: isShared ? vus * each - random.below(vus) : each,
    maxDurationMs: seconds * 1000,
  } as const;
  return { executor, planned: iterationsDue(executor), perSecond: ITERATIONS_PER_VU_SECOND * vus };
}

/** Draws thresholds that pass unless something is counted twice, so a run that they abort reveals a defect. */
function drawThresholds(planned: number, random: Random): Threshold[] {
  const common = { tags: {}, abortOnFail: true, delayAbortEvalMs: 0 } as const;
  const failed = {
    ...common,
    metric: "http_req_failed",
    expression: "rate<0.1",
    aggregator: "rate",
    comparison: "<",
    bound: 0.1,
  } as const;
  const expression = `count<=${planned}`;
  const counted = {
    ...common,
    metric: "http_reqs",
    expression,
    aggregator: "count",
    comparison: "<=",
    bound: planned,
  } as const;
  return [failed, counted].filter(() => random.next() < 0.3);
}
