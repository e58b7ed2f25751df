// Builds the queries on the selected run that the run overview and the protocols dashboard share.

import { type Query, W } from "./panels.ts";

/** Selects the run that the user has chosen. Further matchers follow it with a leading comma. */
export const F = `run_id="$run_id"`;
export const FAILED = `,outcome="fail"`;

const by = (labels: string): string => (labels === "" ? "sum" : `sum by(${labels}) `);

/** Queries a counter's total. A run's counters start at 0, so this is exact where increase() would estimate. */
export const total = (name: string, more = "", labels = ""): string =>
  `${by(labels)}(max_over_time(${name}{${F}${more}}[$__range]))`;

export const perSecond = (name: string, more = "", labels = ""): string =>
  `${by(labels)}(rate(${name}{${F}${more}}${W}))`;

/** Returns lines for the median, p95 and p99 of a histogram, merged over all agents. */
export const percentiles = (name: string, more = ""): Query[] =>
  [0.5, 0.95, 0.99].map((q) => ({ expr: `histogram_quantile(${q}, ${perSecond(name, more)})`, legend: `p${q * 100}` }));

/** Queries the last value that an expression had in the time range, so that a run's result stays after its end. */
export const lastInRange = (expr: string): string => `last_over_time((${expr})[$__range:5s])`;
