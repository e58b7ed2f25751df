// Finds the runs at which a test's figures changed lastingly. Each run is tried as the start of a
// change, and the search is repeated on both sides of the clearest change (binary segmentation).

import type { Change, Summary } from "../../core/summary-type.ts";
import { changeText, isClear } from "../change-view.ts";
import type { ChartProps, Line } from "../chart.ts";
import { duration, percent } from "../format.ts";
import { outcomeOf } from "../judging/outcome.ts";
import { durationsOfRun } from "../metrics.ts";
import { requestOf, runName, testName } from "../run-name.ts";
import { endpointsOf } from "../selection.ts";
import { heading, number } from "../words.ts";
import { changeOf } from "./comparison.ts";
import { noiseOf } from "./noise.ts";
import {
  FALSE_ALARMS,
  type Figure,
  figuresByKey,
  hasEnoughSamples,
  hasMeasuredNothing,
  whySpoiled,
  whyUnlike,
} from "./run-figures.ts";
import { isSameTest } from "./same-test.ts";
import { type Quantile, quantilesAt } from "./statistics.ts";

export interface TrendRun {
  /** The oldest run has the number 1. */
  readonly number: number;
  readonly run: string;
  readonly name: string;
  readonly startedAt: string | null;
  readonly outcome: string;
  readonly rate: number;
  readonly failed: number;
  readonly med: number | null;
  readonly p95: number | null;
  readonly p99: number | null;
  /** The reason why this run was left out of the search for changes, or null if it was included. */
  readonly leftOut: string | null;
}

export interface LastingChange extends Change {
  /** This is the number of the first run with the new level. */
  readonly number: number;
  readonly run: string;
}

export interface RunTrend {
  /** The name of the test. The runs of any other are left out. */
  readonly test: string;
  readonly plans: readonly string[];
  readonly runs: readonly TrendRun[];
  readonly changes: readonly LastingChange[];
}

/** A change counts only with `MIN_RUNS_BEFORE` runs before it, and once it has lasted for `MIN_RUNS_AFTER` runs. */
const [MIN_RUNS_BEFORE, MIN_RUNS_AFTER] = [3, 2];
/** This many runs are compared on each side. The narrow window avoids outliers. The wide one finds small changes. */
const WIDTHS = [4, 12];

/** `summaries` begins with the oldest run. */
export function runTrend(summaries: readonly Summary[]): RunTrend {
  const reference = summaries.findLast((one) => whySpoiled(one) === null) ?? summaries.at(-1)!;
  const runs = summaries.map((summary, i): TrendRun => {
    const { run, startedAt, requests } = summary;
    const times = durationsOfRun(summary);
    return {
      number: i + 1,
      run,
      name: runName(summary),
      startedAt,
      outcome: outcomeOf(summary).text,
      rate: requests.rate,
      failed: requests.failed / (requests.total || 1),
      med: times?.med || null,
      p95: times?.["p(95)"] || null,
      p99: times?.["p(99)"] || null,
      leftOut: isOfTest(summary, reference) ? whyUnlike(summary, reference) : "is of another test",
    };
  });
  const points = runs.flatMap(({ number, run, leftOut }, i) =>
    leftOut === null ? [...figuresByKey(summaries[i]!)].map(([key, figure]) => ({ ...figure, key, number, run })) : [],
  );
  const series = [...Map.groupBy(points.filter(hasEnoughSamples), ({ key }) => key).values()].filter((all) =>
    all.some(({ value }) => value),
  );
  const tests = series.reduce((sum, { length }) => sum + Math.max(0, length - MIN_RUNS_BEFORE - MIN_RUNS_AFTER + 1), 0);
  const quantile = quantilesAt(FALSE_ALARMS / (2 * WIDTHS.length * Math.max(1, tests)));
  const changes = series.flatMap((all) => changesIn(all, quantile)).sort((a, b) => a.number - b.number);
  return { test: testName(reference), plans: [...new Set(summaries.map(({ plan }) => plan))], runs, changes };
}

/** The name of a URL's test changes with its host, and a run that has sent nothing shows only its name. */
function isOfTest(one: Summary, reference: Summary): boolean {
  if (requestOf(reference) !== null) return requestOf(one) === requestOf(reference);
  return hasMeasuredNothing(one) ? one.plan === reference.plan : isSameTest(one, reference);
}

type Point = Figure & Pick<TrendRun, "number" | "run">;

function changesIn(points: readonly Point[], quantile: Quantile): LastingChange[] {
  let best: { at: number; score: number; change: LastingChange } | null = null;
  for (let at = MIN_RUNS_BEFORE; at <= points.length - MIN_RUNS_AFTER; at++)
    for (const width of WIDTHS) {
      const before = points.slice(Math.max(0, at - width), at);
      const after = points.slice(at, at + width);
      const { change, rise, margin } = changeOf(before, after, noiseOf([before, after]), quantile);
      const score = Math.abs(rise) / margin;
      if (!isClear(change) || score <= (best?.score ?? 0)) continue;
      const { number, run } = points[at]!;
      best = { at, score, change: { number, run, ...change } };
    }
  if (best === null) return [];
  return [...changesIn(points.slice(0, best.at), quantile), best.change, ...changesIn(points.slice(best.at), quantile)];
}

export function lastingText(change: LastingChange): string {
  return `${change.isWorse ? "worse" : "better"} from run ${change.number} (${change.run}) on: ${changeText(change)}`;
}

/** Returns what a reader must know besides the changes. */
export function trendNotes({ runs, changes }: RunTrend): string[] {
  const needed = MIN_RUNS_BEFORE + MIN_RUNS_AFTER;
  const isShort = runs.filter(({ leftOut }) => leftOut === null).length < needed;
  return [
    ...(isShort ? [`it takes ${needed} comparable runs to find a lasting change`] : []),
    ...(!isShort && changes.length === 0 ? ["no lasting change exceeds the noise"] : []),
  ];
}

/** Returns the text in a run's "trend" column, which is empty for most runs. */
export function markOf({ number, leftOut }: TrendRun, { changes }: RunTrend): string {
  if (leftOut !== null) return `left out: ${leftOut}`;
  const own = changes.filter((change) => change.number === number);
  return own.length === 0 ? "" : `${own.some(({ isWorse }) => isWorse) ? "worse" : "better"} from here on`;
}

/** The maximum number of per-step charts on a page. Steps that changed come first. */
const MAX_STEP_CHARTS = 10;

const COLOURS = { med: "blue", "p(95)": "amber", "p(99)": "purple", rate: "green" } as const;

const changedFirst = (a: ChartProps, b: ChartProps): number => Math.sign(b.marks!.length) - Math.sign(a.marks!.length);

/** Returns the charts of the HTML page and the console. A run that was left out is a gap in them. */
export function trendCharts(summaries: readonly Summary[], { runs, changes }: RunTrend): ChartProps[] {
  const figures = summaries.map((summary, i) => (runs[i]!.leftOut === null ? figuresByKey(summary) : null));
  const chart = (title: string, metric: string, format: ChartProps["format"]): ChartProps => ({
    title,
    format,
    isOverRuns: true,
    atS: runs.map((run) => run.number),
    lines: (["med", "p(95)", "p(99)", "rate"] as const)
      .map((name): Line => ({
        name: heading(name).toLowerCase(),
        colour: metric === "http_req_failed" ? "red" : COLOURS[name],
        values: figures.map((all) => all?.get(`${metric} ${name}`)?.value ?? null),
      }))
      .filter(({ values }) => values.some((value) => value !== null)),
    marks: changes
      .filter((change) => change.metric === metric)
      .map((change) => ({
        atS: change.number,
        label: change.isWorse ? "worse" : "better",
        text: lastingText(change),
        colour: change.isWorse ? "red" : "green",
      })),
  });
  const names = new Set(summaries.flatMap((summary) => Object.keys(endpointsOf(summary))));
  const steps = [...(names.size > 1 ? names : [])]
    .map((name) => chart(`Duration of ${name}`, `http_req_duration{name:${name}}`, duration))
    .sort(changedFirst);
  return [
    chart("Request duration", "http_req_duration", duration),
    chart("Requests per second", "http_reqs", number),
    chart("Failed requests", "http_req_failed", percent),
    ...steps.slice(0, MAX_STEP_CHARTS),
  ]
    .filter(({ lines }) => lines.length > 0)
    .sort(changedFirst);
}
