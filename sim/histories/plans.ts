// Plans as people publish them, drawn by the seed: steady, rising, or with a fixed number of iterations.

import { iterationsDue } from "../../node/plan/schedule/iteration-shares.ts";
import type { Executor, Plan, Threshold } from "../../node/plan/types.ts";
import type { Random } from "../base/random.ts";
import { constantRate } from "../world/plan.ts";

/** A plan, and what the target is to get of it. */
export interface Drawn {
  readonly plan: Plan;
  /** Iterations in all. */
  readonly planned: number;
  /** The most in any second. */
  readonly perSecond: number;
}

/** A simulated virtual user starts one every quarter of a second. */
const PER_USER = 4;
/** Part of the time that a fixed number of iterations takes at most, if nothing is amiss. */
const IN_TIME = 0.6;

export function drawPlan(name: string, random: Random): Drawn {
  const seconds = 2 + random.below(25);
  const drawn = random.next() < 0.7 ? drawRate(seconds, random) : drawIterations(seconds, random);
  const base = constantRate(name, 1, seconds);
  const plan: Plan = {
    ...base,
    start: {
      minAgents: random.next() < 0.25 ? 1 + random.below(6) : 1,
      delayMs: random.next() < 0.25 ? Math.round(random.between(0, 8000)) : 0,
    },
    onMinority: random.next() < 0.1 ? "hold" : "stop",
    scenarios: [{ ...base.scenarios[0]!, executor: drawn.executor, gracefulStopMs: random.next() < 0.3 ? 1000 : 0 }],
    thresholds: drawThresholds(drawn.planned, random),
  };
  return { plan, planned: drawn.planned, perSecond: drawn.perSecond };
}

interface Load {
  readonly executor: Executor;
  readonly planned: number;
  readonly perSecond: number;
}

function drawRate(seconds: number, random: Random): Load {
  const rate = Math.round(random.between(40, 200));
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
  const each = Math.max(1, Math.floor(random.next() * IN_TIME * PER_USER * seconds));
  const isShared = random.next() < 0.5;
  const executor = {
    kind: isShared ? "shared-iterations" : "per-vu-iterations",
    vus,
    iterations: isShared ? vus * each - random.below(vus) : each,
    maxDurationMs: seconds * 1000,
  } as const;
  return { executor, planned: iterationsDue(executor), perSecond: PER_USER * vus };
}

/** Some that hold if nothing is counted twice: a run that they end was judged wrongly. */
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
