// Adds up an agent's readings of a run over its scenarios, requests and threads. A query for the whole swarm then reads
// one series of each agent, however large the plan is.

import type { Meter } from "./meter.ts";
import { RUN_METERS as M, TOTAL_METERS as T } from "./meters.ts";
import { addUp, type Reading } from "./reading.ts";

const SUMS = new Map<Meter, Meter>([
  [M.targetRate, T.targetRate],
  [M.iterations, T.iterations],
  [M.iterationsDropped, T.iterationsDropped],
  [M.requests, T.requests],
  [M.requestDuration, T.requestDuration],
  [M.errors, T.errors],
]);
const MAXIMA = new Map<Meter, Meter>([
  [M.generatorVerdict, T.generatorVerdict],
  [M.threadUtilization, T.threadUtilization],
]);
/** The meters with a series per scenario, request, check, phase or thread. Graphs of totals do not need them. */
export const DETAILED_METERS: ReadonlySet<Meter> = new Set([
  ...SUMS.keys(),
  ...MAXIMA.keys(),
  M.requestPhase,
  M.startDelay,
  M.checks,
]);

export function totalsOf(readings: readonly Reading[]): Reading[] {
  const starts = readings
    .filter(({ meter }) => meter === M.runInfo)
    .map((one) => ({ ...asPartOf(T.runStart, one), value: one.startMs / 1000 }));
  const partsOf = (totals: ReadonlyMap<Meter, Meter>): Reading[] =>
    readings.flatMap((one) => (totals.has(one.meter) ? asPartOf(totals.get(one.meter)!, one) : []));
  return [...starts, ...addUp(partsOf(SUMS)), ...addUp(partsOf(MAXIMA), (a, b) => Math.max(Number(a), Number(b)))];
}

function asPartOf(total: Meter, { meter, labels, value, startMs, exemplars }: Reading): Reading {
  const own = total.labels.map((name) => labels[meter.labels.indexOf(name)]!);
  return { meter: total, labels: own, value, startMs, ...(exemplars && { exemplars }) };
}
