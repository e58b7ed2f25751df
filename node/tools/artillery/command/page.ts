// `loadswarm artillery report` turns a JSON report, written by Artillery or loadswarm, into loadswarm's HTML page.

import { basename, extname } from "node:path";
import * as v from "valibot";
import { emptySummary } from "../../../cli/follow/last-known.ts";
import { checkFiles, writeFiles } from "../../../cli/output/output-files.ts";
import type { PeerArguments } from "../../../cli/tool-command/flag-table.ts";
import { EXIT, LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import type { SeriesPoint, StoredSummary, Summary, Trend } from "../../../core/summary-type.ts";
import { readText } from "../../../loader/files/plan-file.ts";
import { summaryPage } from "../../../summary/rendering/page.ts";
import { upgraded } from "../../../summary/upgrade.ts";
import { PERIOD_MS } from "../runtime/period.ts";
import { ARTILLERY_EXIT } from "./exit-codes.ts";

/** The report of a 24-hour run with a hundred endpoints stays below this size. */
const MAX_REPORT_BYTES = 500 * 2 ** 20;
const HINT = "Use a file that `artillery run --output` has written, with Artillery 2 or with loadswarm.";

// Artillery writes null for a statistic that is not a number.
const numbers = v.record(
  v.string(),
  v.pipe(
    v.nullable(v.number()),
    v.transform((value) => value ?? 0),
  ),
);
const time = v.nullish(v.pipe(v.number(), v.minValue(0), v.maxValue(8e15)), 0);
const PERIOD = v.object({
  counters: numbers,
  summaries: v.optional(v.record(v.string(), numbers), {}),
  firstMetricAt: time,
  lastMetricAt: time,
});
const REPORT = v.object({
  aggregate: v.object({ ...PERIOD.entries, rates: v.optional(numbers, {}) }),
  intermediate: v.optional(v.array(PERIOD), []),
});

type Period = v.InferOutput<typeof PERIOD>;

export async function writePage({ given, positionals }: PeerArguments, io: Io): Promise<number> {
  const [file] = positionals as [string];
  const output = { flag: "--output", file: given.get("output")?.at(-1) ?? `${file}.html` };
  checkFiles([output], [file], io);
  const summary = summaryOf(readReport(file), basename(file, extname(file)));
  const say = (): void => void io.stderr.write(`Report generated: ${printable(output.file)}\n`);
  await writeFiles([{ ...output, render: () => summaryPage(summary, null, true) }], say, io);
  return EXIT.pass;
}

function readReport(file: string): v.InferOutput<typeof REPORT> {
  const read = v.safeParse(v.pipe(v.string(), v.parseJson(), REPORT), readText(file, MAX_REPORT_BYTES, HINT), {
    abortEarly: true,
  });
  if (read.success) return read.output;
  const [issue] = read.issues;
  const field = v.getDotPath(issue) ?? "the top-level object";
  const why = issue.type === "parse_json" ? "it is not JSON" : `${field} is missing or invalid`;
  throw new LoadswarmError("SUMMARY_INVALID", `${file} is not a report of Artillery: ${why}`, HINT);
}

function summaryOf({ aggregate, intermediate }: v.InferOutput<typeof REPORT>, name: string): Summary {
  const { counters, summaries, firstMetricAt, lastMetricAt } = aggregate;
  const seconds = Math.max(1, (lastMetricAt - firstMetricAt) / 1000);
  const count = (counter: string): number => counters[counter] ?? 0;
  const [started, total, skipped] = [count("vusers.created"), count("http.requests"), count("vusers.skipped")];
  const empty = emptySummary(name, name);
  const checks = matching(counters, /^plugins\.expect\.(?:ok|failed)\.(.+)/).map(([type]) => [
    type,
    { passes: count(`plugins.expect.ok.${type}`), fails: count(`plugins.expect.failed.${type}`) },
  ]);
  const metrics = [
    ...Object.entries(counters).map(([each, sum]) => [each, { type: "counter", count: sum, rate: sum / seconds }]),
    ...Object.entries(aggregate.rates).map(([each, value]) => [each, { type: "gauge", value, min: value, max: value }]),
    ...Object.entries(summaries).map(([each, all]) => [each, trendOf(all)]),
  ];
  return upgraded({
    ...empty,
    state: "finished",
    outcome: outcomeOf(count("plugins.expect.failed")),
    startedAt: new Date(firstMetricAt).toISOString(),
    endedAt: new Date(lastMetricAt).toISOString(),
    durationSeconds: seconds,
    agents: { planned: 1, reported: 1, lost: 0, coverage: 1 },
    iterations: {
      scheduled: started + skipped,
      started,
      completed: count("vusers.completed") + count("vusers.failed"),
      dropped: { max_vus: skipped },
      lost: 0,
    },
    ...(count("vusers.failed") > 0 && {
      failedIterations: { exception: 0, failed: count("vusers.failed"), dataExhausted: 0 },
    }),
    requests: {
      ...empty.requests,
      total,
      failed: failedOf(aggregate),
      rate: total / seconds,
      bytesReceived: count("http.downloaded_bytes"),
    },
    metrics: { http_req_duration: trendOf(summaries["http.response_time"]), ...Object.fromEntries(metrics) },
    steps: stepsOf(aggregate),
    checks: Object.fromEntries(checks),
    status: Object.fromEntries(matching(counters, /^http\.codes\.(\d+)$/)),
    failures: matching(counters, /^errors\.(.+)/s).map(([reason, sum]) => ({
      name: "user",
      status: 0,
      kind: "iteration_failed",
      reason,
      count: sum,
    })),
    series: intermediate
      .toSorted((a, b) => a.firstMetricAt - b.firstMetricAt)
      .map((period, _, [first]) => pointOf(period, first!)),
    timeline: [],
  });
}

/** A report has no `ensure` conditions and no exit code, so it can show that a run failed but not that it passed. */
function outcomeOf(unexpected: number): NonNullable<StoredSummary["outcome"]> {
  if (unexpected === 0)
    return {
      result: "incomplete",
      exitCode: EXIT.pass,
      reasons: ["Artillery's report does not say whether ensure held"],
    };
  const reasons = [`${unexpected} of the expectations failed`];
  return { result: "failed", exitCode: ARTILLERY_EXIT.expectationFailed, reasons };
}

/** Returns the entries whose names match `pattern`, with each name replaced by the first capture group. */
function matching<T>(all: Readonly<Record<string, T>>, pattern: RegExp): [string, T][] {
  return Object.entries(all).flatMap(([name, value]) => (pattern.test(name) ? [[pattern.exec(name)![1]!, value]] : []));
}

function sumOf(counters: Period["counters"], pattern: RegExp): number {
  return matching(counters, pattern).reduce((sum, [, count]) => sum + count, 0);
}

/** Counts failed requests: those with a 4xx or 5xx status, and those with a network error such as ECONNRESET. */
function failedOf({ counters }: Period): number {
  return sumOf(counters, /^(http\.codes\.[45]\d\d|errors\.E[A-Z_]+)$/);
}

function trendOf(all: Readonly<Record<string, number>> = {}): Trend {
  const { count = 0, min = 0, max = 0, median = 0, mean = median, p90 = 0, p95 = 0, p99 = 0, p999 = 0 } = all;
  return { count, avg: mean, min, med: median, max, "p(90)": p90, "p(95)": p95, "p(99)": p99, "p(99.9)": p999 };
}

function stepsOf({ counters, summaries }: Period): Summary["steps"] {
  const errorsOf = sumsByEndpoint(counters, /^plugins\.metrics-by-endpoint\.(.+)\.errors\./s);
  const refusalsOf = sumsByEndpoint(counters, /^plugins\.metrics-by-endpoint\.(.+)\.codes\.[45]\d*$/s);
  const steps = matching(summaries, /^plugins\.metrics-by-endpoint\.response_time\.(.+)/s).map(([name, all]) => {
    const [errors, refusals] = [errorsOf.get(name) ?? 0, refusalsOf.get(name) ?? 0];
    const trend = trendOf(all);
    return [
      name,
      { requests: trend.count + errors, failed: errors + refusals, duration: trend, latency: trend, waiting: trend },
    ];
  });
  return Object.fromEntries(steps);
}

/** Sums the matching counters by endpoint, which is the first capture group of `pattern`. */
function sumsByEndpoint(counters: Period["counters"], pattern: RegExp): Map<string, number> {
  const sums = new Map<string, number>();
  for (const [name, count] of matching(counters, pattern)) sums.set(name, (sums.get(name) ?? 0) + count);
  return sums;
}

function pointOf(period: Period, first: Period): SeriesPoint {
  const { counters, summaries, firstMetricAt, lastMetricAt } = period;
  const seconds = Math.max(1, Math.round((lastMetricAt - firstMetricAt) / 1000));
  const { med, "p(95)": p95, "p(99)": p99 } = trendOf(summaries["http.response_time"]);
  return {
    t: ((Math.floor(firstMetricAt / PERIOD_MS) - Math.floor(first.firstMetricAt / PERIOD_MS)) * PERIOD_MS) / 1000,
    target: 0,
    started: (counters["vusers.created"] ?? 0) / seconds,
    requests: (counters["http.requests"] ?? 0) / seconds,
    failed: failedOf(period) / seconds,
    p50: med,
    p95,
    p99,
    agents: 1,
  };
}
