// Renders the results of the compact text summary. Each good result takes at most a line, and problems get details.

import type { Metric, Summary, Trend } from "../../core/summary-type.ts";
import { packed, padded, widthOf } from "../columns.ts";
import { failedIterationCounts } from "../failures.ts";
import { bytes, counted, perSecond } from "../format.ts";
import { lostVuSpans } from "../judging/missing-load.ts";
import { generatorText } from "../judging/own-delay.ts";
import {
  baseName,
  figuresOf,
  isCustom,
  isOfCalls,
  isTrend,
  nounOf,
  phasesOf,
  phaseText,
  SUCCESSFUL,
  trendOf,
  trendValue,
  sendsNoOwnHttp,
  withoutCalls,
} from "../metrics.ts";
import { select } from "../selection.ts";
import { withEachCauseOnce } from "../shared-causes.ts";
import { measuredSeconds, measuredIterations } from "../warm-up.ts";
import { checkLines, markedThresholds } from "./text-lists.ts";
import { leftOutLines, shareOf, type Style } from "./text-parts.ts";

/** Metric names are padded with dots to this width. It leaves room for the statistics of a trend on one line. */
const NAME_WIDTH = 18;
const STATISTICS = ["avg", "med", "p(95)", "max"] as const;
/** Latency is shown only if its p(95) exceeds the p(95) of the request duration by both of these margins. */
const MIN_LATENCY_FACTOR = 1.2;
const MIN_LATENCY_EXCESS_MS = 10;

export function compactThresholds(summary: Summary, style: Style): string[] {
  const selection = markedThresholds(summary, style);
  const widest = Math.max(0, ...selection.shown.map(({ metric }) => widthOf(metric)));
  const lines = selection.shown.map(({ mark, metric, text }) => {
    return `  ${mark} ${padded(style.name(metric), Math.min(widest, style.columns / 2))} ${text}`;
  });
  return [...lines, ...leftOutLines(selection, "passed threshold", style)];
}

export function compactResults(summary: Summary, style: Style): string[] {
  const { requests, iterations, generator } = summary;
  const line = (name: string, figures: readonly string[], gap?: string): string[] => {
    if (widthOf(name) <= NAME_WIDTH) return packed(`  ${padded(name, NAME_WIDTH, ".")}: `, figures, gap, style.columns);
    return packed(`  ${style.name(name)}: `, figures, gap, style.columns);
  };
  const cells = (name: string, trend: Trend): string[] =>
    style.trendCells?.(name, trend) ?? STATISTICS.map((each) => `${each}=${trendValue(name, trend, each)}`);
  const metric = ([name, one]: [string, Metric]): string[] => {
    if (!isTrend(one)) return line(name, figuresOf(name, one));
    const successful = trendOf(summary, name + SUCCESSFUL);
    const isApart = requests.failed > 0 && successful !== null && successful.count > 0;
    return [
      ...line(name, cells(name, one), " "),
      ...(isApart ? line("  successful only", cells(name, successful), " ") : []),
    ];
  };
  const lineIf = (name: string, figures: readonly string[]): string[] =>
    figures.length === 0 ? [] : line(name, figures.map(style.bad));
  const { main, ofCalls, others } = metricsShown(summary);
  const selection = select(others, style.limit);
  const http = withoutCalls(summary);
  const failed = shareOf(http.failed, http.total);
  const data = line("data", [`${bytes(requests.bytesReceived)} received`, `${bytes(requests.bytesSent)} sent`]);
  const ofHttp = (lines: string[]): string[] => (sendsNoOwnHttp(summary) ? [] : lines);
  const interrupted = iterations.started - iterations.completed;
  return [
    ...main.flatMap(metric),
    ...ofHttp(line("http_req_failed", [http.failed > 0 ? style.bad(failed) : failed])),
    ...ofHttp(
      line("http_reqs", [
        counted(http.total, nounOf(summary)),
        perSecond(http.total, measuredSeconds(summary)),
        ...(requests.unanswered > 0 && !summary.packages ? [`and ${requests.unanswered} unanswered`] : []),
      ]),
    ),
    ...ofCalls.flatMap(metric),
    ...(requests.unanswered > 0 && summary.packages ? line("unanswered", [String(requests.unanswered)]) : []),
    ...line("iterations", [
      String(measuredIterations(summary)),
      perSecond(measuredIterations(summary), measuredSeconds(summary)),
      ...(interrupted > 0 ? [`and ${interrupted} interrupted`] : []),
    ]),
    ...lineIf(
      "ended early",
      failedIterationCounts(summary.failedIterations).map(([why, count]) => `${count} by ${why}`),
    ),
    ...(iterations.madeUp
      ? line("behind schedule", [`${iterations.madeUp} started late, after a stall of the generator`])
      : []),
    ...(requests.bytesSent > 0 ? data : ofHttp(data)),
    ...selection.shown.flatMap(metric),
    ...leftOutLines(selection, "metric", style),
    ...phasesOf(summary)
      .filter(([, { outcome, attempts }]) => outcome !== "passed" || attempts > 1)
      .flatMap(([name, phase]) => lineIf(name, [phaseText(phase)])),
    ...lineIf("vus_lost", lostVuSpans(summary)),
    ...(generator.verdict === "ok" ? [] : line("generator", [style.warn(generatorText(summary))])),
    ...checks(summary, style, (share) => line("checks_succeeded", [share])),
  ];
}

/** Returns the timings of the requests, and the metrics that the test's author or its protocols have added. */
function metricsShown(summary: Summary): Record<"main" | "ofCalls" | "others", [string, Metric][]> {
  const p95 = (name: string): number => trendOf(summary, name)?.["p(95)"] ?? 0;
  const [tookMs, latencyMs] = [p95("http_req_duration"), p95("http_req_latency")];
  const isLate = latencyMs > MIN_LATENCY_FACTOR * tookMs && latencyMs > tookMs + MIN_LATENCY_EXCESS_MS;
  const all = Object.entries<Metric>(summary.metrics).filter(
    ([name, metric]) => name === baseName(name) && (!isTrend(metric) || metric.count > 0),
  );
  return {
    main: all.filter(([name]) => name === "http_req_duration" || (isLate && name === "http_req_latency")),
    ofCalls: all.filter(([name]) => isOfCalls(summary, name)).sort(([a], [b]) => (a < b ? -1 : 1)),
    others: all.filter(
      ([name]) => (isCustom(name) && !isOfCalls(summary, name)) || /^(?:target|ws|sse|llm|grpc)_/.test(name),
    ),
  };
}

function checks(summary: Summary, style: Style, lineOf: (share: string) => string[]): string[] {
  const all = Object.entries(summary.checks);
  if (all.length === 0) return [];
  const passes = all.reduce((sum, [, check]) => sum + check.passes, 0);
  const count = all.reduce((sum, [, check]) => sum + check.passes + check.fails, 0);
  const { isExplained } = withEachCauseOnce(summary);
  const listed = Number.isFinite(style.limit) ? all.filter(([name]) => !isExplained(name)) : all;
  const doubtful = Object.fromEntries(listed.filter(([, check]) => check.fails > 0 || check.passes === 0));
  const share = shareOf(passes, count);
  return [...lineOf(passes < count ? style.bad(share) : share), ...checkLines({ ...summary, checks: doubtful }, style)];
}
