// Builds the columns of a table of requests, for the run overview and the run comparison.

import { countOf, lastIn, mergedCountOf, sumBy } from "./counts.ts";
import { type Column, FAILURE_LIMITS, latest } from "./panels.ts";
import { FAILED, lastInRange, NAMED_DURATION, NAMED_REQUESTS } from "./run-queries.ts";

const QUANTILES = [0.5, 0.95, 0.99];
/** In lean detail, an agent's own series have no names. */
const HAS_NAME = `,request!=""`;

/**
 * `labels` tell the rows apart. The series that one agent merges for a large swarm have only `mergedLabels`, and only
 * percentiles since the start of the run. Grafana omits the columns whose queries have no result.
 */
export function requestColumns(run: string, labels: string, mergedLabels: string): Column[] {
  const orMerged = (own: string, merged: string): string => `(${own} or on(${mergedLabels}) ${merged})`;
  const count = (more: string): string =>
    orMerged(countOf(run, NAMED_REQUESTS, HAS_NAME + more, labels), mergedCountOf(run, more, mergedLabels));
  const named = lastIn(`${NAMED_REQUESTS}{${run}${HAS_NAME}}`);
  const merged = lastIn(`loadswarm_swarm_requests_total{${run}}`);
  const zeros = `0 * ${orMerged(`${sumBy(labels)}(${named})`, `${sumBy(mergedLabels)}(${merged})`)}`;
  const sinceStart = (q: number): string =>
    `max by(${mergedLabels}) (${latest(`loadswarm_swarm_request_duration_seconds{${run},quantile="${q}"}`)})`;
  return [
    { name: "requests", unit: "locale", expr: count("") },
    { name: "failed", unit: "locale", expr: `${count(FAILED)} or ${zeros}` },
    { name: "failure rate", unit: "percentunit", ratio: ["failed", "requests"], limits: FAILURE_LIMITS },
    ...QUANTILES.map((q) => ({
      name: `p${q * 100}`,
      unit: "s",
      expr: `histogram_quantile(${q}, ${sumBy(labels)}(rate(${NAMED_DURATION}{${run}}[$__range])))`,
    })),
    ...QUANTILES.map((q) => ({
      name: `p${q * 100} (since start)`,
      unit: "s",
      expr: `${lastInRange(sinceStart(q))} unless on(${mergedLabels}) ${named}`,
    })),
  ];
}
