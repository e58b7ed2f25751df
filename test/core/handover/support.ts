// Builds runs, ranges and reports for the tests of the handover.

import { PROTOCOL_LEVEL } from "../../../node/core/view/levels.ts";
import { NOW, plan, runOf } from "../support.ts";

const FIXED = { kind: "per-vu-iterations", vus: 6, iterations: 100, maxDurationMs: 600_000 };

/** Returns a run in which each of six VUs has 100 iterations, unless `scenario` says otherwise. */
export function vuRun(more = {}, scenario = {}) {
  const scenarios = [{ ...plan(1, 1).scenarios[0], executor: FIXED, ...scenario }];
  return runOf(plan(1, 1, { scenarios, ...more }), NOW);
}

export const range = (vu, from = 0, to = 100) => ({ pool: 0, vu, from, to });
export const reportOf = (more) => ({ applied: 0, held: [], released: [], isLimited: [], isIdle: false, ...more });
export const message = (kind, ranges = [], more = {}) => ({
  run: "r",
  kind,
  sequence: 1,
  view: 1,
  untilMs: NOW + 15_000,
  ranges,
  ...more,
});

/** Returns a run of an arrival rate whose VUs take turns, so that it can pass arrivals on and spread. */
export function turnsRun(more = {}) {
  const { spec, control } = vuRun(more, {
    executor: { ...plan(10, 60).scenarios[0].executor, preAllocatedVUs: 2, maxVUs: 6 },
  });
  return { spec: { ...spec, level: PROTOCOL_LEVEL }, control };
}
