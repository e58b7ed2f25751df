// Builds the queries on the selected run that the run overview and the protocols dashboard share.

import { latest, PUSH_INTERVAL, type Query, W } from "./panels.ts";

/** Selects the run that the user has chosen. Further matchers follow it with a leading comma. */
export const F = `run_id="$run_id"`;
export const FAILED = `,outcome="fail"`;

/** Hidden variables complete these names (variables.ts). The first two are totals, and the others have `request`. */
export const REQUESTS = "${totals}_requests_total";
export const DURATION = "${latency}_request_duration_seconds";
export const NAMED_REQUESTS = "${named}_requests_total";
export const NAMED_DURATION = "${named}_request_duration_seconds";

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
export const lastInRange = (expr: string): string => `last_over_time((${expr})[$__range:${PUSH_INTERVAL}])`;

/** Queries the counts by request that one agent has merged for all. That agent can change, so the maximum counts. */
export const mergedCount = (matchers: string, labels: string): string =>
  `sum by(${labels}) (max by(${labels}, outcome) (max_over_time(loadswarm_swarm_requests_total{${matchers}}[$__range])))`;

export const mergedQuantile = (matchers: string, labels: string, q: number): string =>
  lastInRange(`max by(${labels}) (${latest(`loadswarm_swarm_request_duration_seconds{${matchers},quantile="${q}"}`)})`);
