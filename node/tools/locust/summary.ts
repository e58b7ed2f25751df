// Builds the `locust` section of a summary. Locust's own code produces its tables and report files from it.

import type { Merged } from "../../core/aggregation/merge-reports.ts";
import { round } from "../../core/aggregation/metrics.ts";
import { countOf, sketchOf } from "../../core/aggregation/readings.ts";
import { compareText, tagOf } from "../../core/aggregation/series-table.ts";
import { sum } from "../../core/aggregation/sums.ts";
import type { LocustResults, Summary } from "../../core/summary-type.ts";
import { INTERNAL_PREFIX, PROCESS_CRASH } from "../../metrics/series/series.ts";
import { BOUNDS, type SketchData } from "../../metrics/sketch.ts";
import type { LocustPlan } from "./plan/types.ts";

/** Multiplying a histogram bucket's upper bound by this gives the middle of the bucket. */
const TO_MIDDLE = 2 ** (-1 / 128);

const SKIPPED = "the exit code that the locustfile sets, which only a command that follows the run can judge";

export function locustOf(
  { wholeReadings }: Merged,
  plan: LocustPlan,
): Pick<Summary, "locust" | "exitCodeOfTest" | "skipped"> {
  if (plan.locust === undefined) return {};
  const readings = wholeReadings();
  const entries = groups(readings.requests.all, ["name", "method"]).map(([[name, method], series]) => {
    const sketch = sketchOf(series, "duration");
    const counts = { requests: countOf(series, "count"), failures: countOf(series, "failed") };
    const times = { totalMs: round(sketch.sum), minMs: round(sketch.min), maxMs: round(sketch.max) };
    return { name, method, ...counts, ...times, bytes: countOf(series, "bytesReceived"), times: timesOf(sketch) };
  });
  const failures = readings.failures.all.filter(({ value }) => value.count > 0);
  const thrown = failures.filter((series) => tagOf(series, "kind") === "exception");
  const failed = failures.filter((series) => !["exception", PROCESS_CRASH].includes(tagOf(series, "kind")));
  const errors = groups(failed, ["name", "method", "reason"]).map(([[name, method, error], series]) => {
    return { name, method, error, count: sum(series.map(({ value }) => value.count)) };
  });
  const exceptions = groups(thrown, ["reason", "traceback"]).map(([[reason, sample], series]) => {
    return { reason, sample, count: sum(series.map(({ value }) => value.count)) };
  });
  const exitCode = readings.read(`${INTERNAL_PREFIX}locust_exit_code`);
  const failing = readings.read(`${INTERNAL_PREFIX}locust_failing_code`);
  const ending = {
    ...(exitCode?.type === "gauge" && { exitCode: exitCode.value }),
    ...(failing?.type === "gauge" && { exitCode: failing.max }),
    ...(readings.read(`${INTERNAL_PREFIX}locust_unhandled`) !== null && { hasUnhandled: true }),
  };
  // A shell sees only the lowest byte of an exit code.
  const exitCodeOfTest = (ending.exitCode ?? 0) & 0xff;
  return {
    locust: { entries: entries.filter(({ requests }) => requests > 0), errors, exceptions, ...ending },
    ...(plan.locust.skipsExitCode && exitCodeOfTest === 0 && { skipped: [SKIPPED] }),
    ...(exitCodeOfTest !== 0 && { exitCodeOfTest }),
  };
}

/** Groups series by the values of some tags, in the order of those values. */
function groups<S extends Parameters<typeof tagOf>[0], const T extends readonly string[]>(
  all: readonly S[],
  tags: T,
): [values: { [K in keyof T]: string }, series: S[]][] {
  const byKey = Map.groupBy(all, (series) => JSON.stringify(tags.map((tag) => tagOf(series, tag))));
  return [...byKey].sort(([a], [b]) => compareText(a, b)).map(([key, series]) => [JSON.parse(key), series]);
}

/** Rounds times as Locust does for percentiles: to a whole millisecond, and from 100 ms on to two significant digits. */
function timesOf({ index, count, min, max }: SketchData): LocustResults["entries"][number]["times"] {
  const counts = new Map<number, number>();
  for (const [i, bucket] of index.entries()) {
    const ms = Math.min(max, Math.max(min, BOUNDS[bucket]! * TO_MIDDLE));
    const unit = ms < 100 ? 1 : ms < 1000 ? 10 : ms < 10_000 ? 100 : 1000;
    const rounded = Math.round(ms / unit) * unit;
    counts.set(rounded, (counts.get(rounded) ?? 0) + count[i]!);
  }
  return [...counts];
}
