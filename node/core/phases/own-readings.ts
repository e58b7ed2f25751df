// Makes the series that say when this agent has read the gauges of the target, and with what success.

import { MENDED_READINGS, QUERIES_ENDED, READINGS } from "../../metrics/series/observed.ts";
import { QUERIED_AT, SCRAPES, type Series } from "../../metrics/series/series.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import { reservedTags } from "../aggregation/series-table.ts";
import type { Observation } from "../events.ts";
import type { RunRecord } from "../records.ts";
import { endAtMs } from "../runs/run-record.ts";

/** `error` is the text under which the reading's failure is counted, or null if it has none. */
export function seriesOfReading(
  run: RunRecord,
  { atMs, isQueried, values, notANumber = [], role }: Observation,
  error: string | null,
  nowMs: number,
): Series[] {
  const counter = (metric: string, tags = {}, sum = 1): Series => ({
    metric,
    tags: reservedTags(tags),
    value: { type: "counter", sum },
  });
  const gauge = (metric: string, tags: Record<string, string>, value: number): Series => ({
    metric,
    tags: reservedTags(tags),
    value: { type: "gauge", value, atMs, min: value, max: value },
  });
  if (role === "last") return [counter(QUERIES_ENDED)];
  const { observe, warmUpMs = 0 } = run.spec.plan;
  const runMs = atMs - (run.control.startAtMs ?? atMs);
  const isLate = atMs >= endAtMs(run);
  const isMeasured = runMs >= warmUpMs;
  const tookMs = isQueried ? 0 : nowMs - atMs;
  const spanned = isMeasured ? tookMs / (observe?.intervalMs ?? Infinity) - 1 : 0;
  const series: Series[] = [];
  if (role !== "repeated") series.push(counter(SCRAPES, error === null ? {} : { error }));
  else if (error === null) series.push(counter(MENDED_READINGS));
  if (isQueried && !isLate) series.push(gauge(QUERIED_AT, {}, runMs / 1000));
  for (const name of Object.keys(values)) {
    const tags = { gauge: TARGET_PREFIX + name };
    series.push(gauge(READINGS.at, tags, runMs));
    if (spanned > 0) series.push(counter(READINGS.spanned, tags, spanned));
    if (isLate && isMeasured) series.push(counter(READINGS.late, tags));
    if (role === "end") series.push(counter(READINGS.ofEnd, tags));
  }
  if (isMeasured && !isLate)
    for (const name of notANumber) series.push(counter(READINGS.notANumber, { gauge: TARGET_PREFIX + name }));
  return series;
}
