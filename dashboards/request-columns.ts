// Builds the columns of the run overview's table of requests.

import { lastIn, mergedCountOf } from "./counts.ts";
import { FAILURE_LIMITS, latest } from "./panels.ts";
import { F, FAILED, lastInRange, NAMED, NAMED_DURATION, NAMED_REQUESTS, REQUEST, total } from "./run-queries.ts";
import { type Column, labelColumns } from "./tables.ts";

const count = (more: string): string =>
  `(${total(NAMED_REQUESTS, NAMED + more, "request")} or ${mergedCountOf(F, REQUEST + more, "request")})`;

const ZEROS = `0 * sum by(request) (${lastIn(`${NAMED_REQUESTS}{${F}${NAMED}}`)} or ${lastIn(`loadswarm_swarm_requests_total{${F}${REQUEST}}`)})`;

/** Large swarms and classic histograms have only the percentiles of the summary, which cover the run since its start. */
function percentile(q: number): string {
  const ofSummary = `max by(request) (${latest(`loadswarm_swarm_request_duration_seconds{${F}${REQUEST},quantile="${q}"}`)})`;
  return `histogram_quantile(${q}, sum by(request) (rate(${NAMED_DURATION}{${F}${NAMED}}[$__range]))) or ${lastInRange(ofSummary)}`;
}

export const REQUEST_COLUMNS: readonly Column[] = [
  ...labelColumns("request"),
  { name: "requests", expr: count("") },
  { name: "failed", expr: `${count(FAILED)} or ${ZEROS}` },
  { name: "failure rate", unit: "percentunit", ratio: ["failed", "requests"], limits: FAILURE_LIMITS },
  ...[0.5, 0.95, 0.99].map((q) => ({ name: `p${q * 100}`, unit: "s", expr: percentile(q) })),
];
