// Shows the charts of a run, and explains their marks.

import type { VNode } from "preact";
import type { SeriesPoint, Summary } from "../../core/summary-type.ts";
import { intervalS } from "../../summary/chart.ts";
import { hasEnded } from "../../summary/exit-code.ts";
import { bytes, duration } from "../../summary/format.ts";
import { Chart, type ChartProps, type Colour, type Line } from "../base/chart.tsx";
import { Empty } from "../base/parts.tsx";
import { clock, number } from "../base/words.ts";
import { bandsOf, completePoints, marksOf } from "./series.ts";

/** The charts have all marks, but the list below them names only the latest. */
const MAX_LISTED_MARKS = 12;

type Field = Exclude<keyof SeriesPoint, "generator">;

export function Charts({ summary }: { summary: Summary }): VNode {
  const points = completePoints(summary);
  if (points.length === 0)
    return <Empty>{hasEnded(summary) ? "This run sent no load." : "The charts begin with the first results."}</Empty>;
  const [atS, marks, bands] = [points.map(({ t }) => t), marksOf(summary), bandsOf(points)];
  const has = (colour: Colour) => bands.some((band) => band.colour === colour);
  return (
    <>
      <div class="charts">
        {chartsOf(points).map((chart) => (
          <Chart key={chart.title} {...chart} atS={atS} marks={marks} bands={bands} />
        ))}
      </div>
      <ul class="key" aria-label="Events">
        {marks.length > MAX_LISTED_MARKS && <li>{marks.length - MAX_LISTED_MARKS} earlier events</li>}
        {marks.slice(-MAX_LISTED_MARKS).map(({ atS, text, colour }) => (
          <li key={`${atS} ${text}`}>
            <span class={`swatch mark ${colour}`} /> {clock(atS)} {text}
          </li>
        ))}
        {has("red") && (
          <li>
            <span class="swatch band red" /> the load generator was the limit
          </li>
        )}
        {has("amber") && (
          <li>
            <span class="swatch band amber" /> the load generator was strained
          </li>
        )}
        <li class="aside">Drag in a chart to zoom, and double-click to go back.</li>
      </ul>
    </>
  );
}

function chartsOf(points: readonly SeriesPoint[]): Omit<ChartProps, "atS">[] {
  const has = (field: Field) => points.some((point) => (point[field] ?? 0) > 0);
  const line = (name: string, field: Field, colour: Colour, more: Partial<Line> = {}): Line[] => [
    { name, colour, values: points.map((point) => point[field] ?? 0), ...more },
  ];
  const ifAny: typeof line = (name, field, ...rest) => (has(field) ? line(name, field, ...rest) : []);
  // An interval without responses has no duration, which the series reports as 0.
  const quantile = (field: "p50" | "p95" | "p99", colour: Colour) =>
    line(field, field, colour, { values: points.map((point) => (point.p99 === 0 ? null : point[field])) });
  const observed = (name: string, field: Field) => ifAny(name, field, "purple", { values: scraped(points, field) });
  const [isFilled, isDashed] = [true, true];
  const charts = [
    {
      title: "Requests per second",
      lines: [...ifAny("requests", "requests", "green", { isFilled }), ...line("failures", "failed", "red")],
      format: number,
    },
    {
      title: "Response times",
      lines: [...quantile("p50", "blue"), ...quantile("p95", "amber"), ...quantile("p99", "purple")],
      format: duration,
    },
    {
      title: "Iterations per second",
      lines: [
        ...line("achieved", "started", "blue", { isFilled }),
        ...ifAny("planned", "target", "faint", { isDashed }),
      ],
      format: number,
    },
    {
      title: "Users (VUs) and agents",
      lines: [
        ...ifAny("users", "vus", "blue", { isFilled }),
        ...ifAny("planned", "plannedVUs", "faint", { isDashed }),
        ...ifAny("planned but not run", "lostVUs", "red"),
        ...line("agents", "agents", "purple"),
      ],
      format: number,
      isInteger: true,
    },
    {
      title: "Target CPU",
      lines: observed("of one core", "targetCpu"),
      format: (value: number) => `${number(value)}%`,
    },
    { title: "Target memory", lines: observed("resident", "targetMemory"), format: bytes },
  ];
  return charts.filter(({ lines }) => lines.length > 0);
}

/** A scraped value lasts until the next scrape. A longer gap than two scrapes stays empty: the target may be down. */
function scraped(points: readonly SeriesPoint[], field: Field): (number | null)[] {
  const maxGapS = 2 * intervalS(points.flatMap((point) => (point[field] === undefined ? [] : [point.t])));
  let last: SeriesPoint | undefined;
  return points.map((point) => {
    if (point[field] !== undefined) last = point;
    return last !== undefined && point.t - last.t < maxGapS ? last[field]! : null;
  });
}
