// Measures the cost of finding a thread's next arrival, for the stripe walk alone and with the arrival's time on a
// ramp.

import { RateCurve } from "../node/plan/schedule/curve.ts";
import { OwnArrivals } from "../node/plan/schedule/schedule.ts";
import { cut, StripeWalk } from "../node/plan/schedule/stripe.ts";
import { sized } from "./options.ts";

const STEPS = sized(5_000_000, 1000);
const ROUNDS = sized(5, 1);

export interface SplitCost {
  /** The costs are per owned arrival, as medians of interleaved rounds. */
  readonly walkNs: number;
  readonly scheduleNs: number;
}

/** Measures one load thread in a swarm of 200 equal members with 16 threads each. */
export function measureSplit(): SplitCost {
  const stripe = cut(new Array<number>(3200).fill(1))[1234]!;
  const walks: number[] = [];
  const schedules: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    walks.push(nsPerStep(walkSteps(stripe)));
    schedules.push(nsPerStep(scheduleSteps(stripe)));
  }
  return { walkNs: median(walks), scheduleNs: median(schedules) };
}

function walkSteps(stripe: { low: number; width: number }): () => void {
  const walk = new StripeWalk(stripe);
  walk.seek(0);
  return () => void walk.next();
}

function scheduleSteps(stripe: { low: number; width: number }): () => void {
  const curve = new RateCurve({
    startPerSecond: 0,
    stages: [{ durationMs: 3_600_000_000, targetPerSecond: 10_000_000 }],
  });
  const arrivals = new OwnArrivals(curve, 0, [{ fromMs: 0, stripe }], 0);
  return () => {
    arrivals.peek();
    arrivals.advance();
  };
}

function nsPerStep(step: () => void): number {
  for (let i = 0; i < 100_000; i++) step();
  const from = process.hrtime.bigint();
  for (let i = 0; i < STEPS; i++) step();
  return Number(process.hrtime.bigint() - from) / STEPS;
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1]!;
}
