// Draws two runs over each other, for the page of a comparison and the console.

import type { SeriesPoint, Summary } from "../../core/summary-type.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import type { ChartProps } from "../chart.ts";
import { COLOURS, legendOf, type Pair } from "../comparing/answer.ts";
import { duration } from "../format.ts";
import { queriedAt, queryNamesIn } from "../queried.ts";
import { runName } from "../run-name.ts";
import { number } from "../words.ts";
import { completePoints, endsOf } from "./timeline.ts";

export function overlaysOf(runs: Pair<Summary>): ChartProps[] {
  const names = legendOf([runName(runs[0]), runName(runs[1])]);
  const points = runs.map(completePoints);
  const ends = runs.map((run, i) => endsOf(run, points[i]!));
  const atS = [...new Set(ends.flat())].sort((a, b) => a - b);
  // Runs of different lengths have intervals of different widths, so a point stands for all times in its interval.
  const aligned = points.map((all, i) => atS.map((at) => all.find(({ t }, k) => t < at && at <= ends[i]![k]!)));
  const chart = (title: string, format: ChartProps["format"], valueOf: (point: SeriesPoint) => number | null) => {
    const lines = aligned.map((all, i) => ({
      name: names[i]!,
      colour: COLOURS[i]!,
      values: all.map((point) => (point === undefined ? null : valueOf(point))),
    }));
    return { title, atS, lines, format };
  };
  const charts = [
    chart("Response time, p95", duration, ({ p95 }) => p95 || null),
    chart("Failures per second", number, ({ failed }) => failed),
    chart("Response time, median", duration, ({ p50 }) => p50 || null),
    chart("Requests per second", number, ({ requests }) => requests ?? null),
    ...queryNamesIn(points.flat()).map((name) =>
      chart(TARGET_PREFIX + name, number, (point) => queriedAt(point, name) ?? null),
    ),
  ];
  return charts.filter(({ lines }) => lines.some(({ values }) => values.some(Boolean)));
}
