// Derives the current figures and the charts of the console and the HTML report from a run's time series.

import type { Period, SeriesPoint, Summary } from "../../core/summary-type.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import { type Band, type ChartProps, type Colour, intervalS, type Line, type Mark } from "../chart.ts";
import { clipped } from "../columns.ts";
import { mean } from "../comparing/statistics.ts";
import { bytes, duration, firstNames, trim } from "../format.ts";
import { isResume } from "../judging/warnings.ts";
import { nounOf } from "../metrics.ts";
import { periodLabel, periodsOf } from "../periods.ts";
import { queriedAt, queryNamesIn } from "../queried.ts";
import { hasEnded } from "../state.ts";
import { clock, counted, number } from "../words.ts";
import { SIDES } from "./happened.ts";
import { hasOnlyPages, vitalCharts } from "./vitals.ts";

/** While a run is in progress, the agents' reports are up to one second old. */
const REPORT_AGE_S = 1;
/** Current rates are averaged over this time. A lower value would make low rates jump around. */
const CURRENT_S = 3;
/** The charts mark every event, such as a lost agent, but their legend lists only this many of each kind. */
const MAX_LISTED = 3;
/** A longer label would cover its neighbours. The legend has it whole. */
const MAX_LABEL_COLUMNS = 32;
/** A low rate is averaged over about this many requests. With fewer, one more or less would look like a change. */
const REQUESTS_PER_WINDOW = 5;
/** So many of the first charts show requests. */
const REQUEST_CHARTS = 2;

type Field = Exclude<keyof SeriesPoint, "generator" | "queried">;

/**
 * Returns the points without the incomplete last ones, which would look like a drop in the rate. While a long run is
 * active, its last minutes have a point for each second.
 */
export function completePoints(summary: Summary): SeriesPoint[] {
  const { series, durationSeconds, current, recent = [] } = summary;
  if (current !== undefined) {
    const before = series.filter(({ t }) => (recent.length > 0 ? t < recent[0]!.t : t <= current.t));
    // The target's values exist only in `series`, so copy them to the per-second points.
    const observed = (t: number): Partial<SeriesPoint> => {
      const { targetCpu, targetMemory, queried } = series.findLast((point) => point.t <= t) ?? {};
      return {
        ...(targetCpu !== undefined && { targetCpu }),
        ...(targetMemory !== undefined && { targetMemory }),
        ...(queried && { queried }),
      };
    };
    return [...before, ...recent.map((point) => ({ ...point, ...observed(point.t) }))];
  }
  const untilS = durationSeconds - (hasEnded(summary) ? 0 : REPORT_AGE_S) - intervalS(series.map(({ t }) => t));
  const whole = series.filter(({ t }) => t - untilS < 0.001);
  return whole.length === 0 && hasEnded(summary) ? series : whole;
}

/** Returns the current mean of a field, or null if there is no point yet or the points lack the field. */
export function currentOf(summary: Summary, field: "requests" | "failed" | "started" | "target"): number | null {
  const points = completePoints(summary);
  const recent = points.filter(({ t }) => t > points.at(-1)!.t - CURRENT_S).flatMap((point) => point[field] ?? []);
  return recent.length === 0 ? null : recent.reduce((sum, value) => sum + value) / recent.length;
}

/** Gives the marks of one kind a single entry in the legend, so that it stays short in a run with many events. */
function withOneText(marks: readonly Mark[]): Mark[] {
  const text = firstNames(
    marks.map((mark) => mark.text),
    MAX_LISTED,
  );
  return marks.map((mark) => ({ ...mark, text }));
}

function changeMarks({ changes = [] }: Summary): Mark[] {
  const marks = changes.map(({ atSeconds: atS, factor, vus }, i): Mark => {
    const mark = (label: string, text: string): Mark => ({
      atS,
      label,
      text: `${text} at ${clock(atS)}`,
      colour: "purple",
    });
    if (isResume(changes, i)) return mark("resumed", "resumed");
    if (vus !== undefined) return mark(counted(vus, "user"), `set to ${counted(vus, "user")}`);
    return factor === 0 ? mark("paused", "paused") : mark(`×${trim(factor)}`, `scaled to ${trim(factor)} × the plan`);
  });
  return withOneText(marks);
}

/** A lost agent needs a mark only if the timeline has no period for it. */
function memberMarks(summary: Summary): Mark[] {
  const isShaded = periodsOf(summary).some(({ kind }) => kind === "agent_lost");
  const kinds = [
    ["lost", "−", "red"],
    ["left", "−", "faint"],
    ["joined", "+", "green"],
  ] as const;
  return kinds.slice(isShaded ? 1 : 0).flatMap(([verb, sign, colour]) => {
    const marks = summary.series.flatMap(({ t, [verb]: count = 0 }): Mark[] => {
      const agents = counted(count, "agent");
      return count === 0 ? [] : [{ atS: t, label: sign + agents, text: `${agents} ${verb} at ${clock(t)}`, colour }];
    });
    return withOneText(marks);
  });
}

/** Each period is shaded and labelled at its start. Those of one kind share an entry in the legend, which names their side. */
function periodBands(summary: Summary): (Band & Mark)[] {
  const nameOf = (period: Period): string => `${SIDES[period.side].name}: ${periodLabel(period, summary)}`;
  return [...Map.groupBy(periodsOf(summary), nameOf)].flatMap(([name, periods]) => {
    const starts = periods.map(({ atSeconds }) => clock(Math.round(atSeconds)));
    return periods.map((period) => ({
      atS: period.atSeconds,
      fromS: period.atSeconds,
      toS: period.atSeconds + period.seconds,
      label: clipped(periodLabel(period, summary), MAX_LABEL_COLUMNS),
      text: `${name} from ${firstNames(starts, MAX_LISTED)}`,
      colour: SIDES[period.side].colour,
    }));
  });
}

/** The band is grey, because the areas below the lines are blue and green. */
function warmUpBands({ warmUp }: Summary): Band[] {
  const text = "the warm-up, which the results leave out";
  return warmUp === undefined ? [] : [{ fromS: 0, toS: warmUp.seconds, text, colour: "faint" }];
}

/** A point is drawn at the end of its interval, as in Grafana. At its start, a line would move before the cause's mark. */
export function endsOf({ series, recent = [] }: Summary, points: readonly SeriesPoint[]): number[] {
  const widthS = intervalS(series.map(({ t }) => t));
  const isRecent = (t: number): boolean => recent.length > 0 && t >= recent[0]!.t;
  return points.map(({ t }, i) => Math.min(t + (isRecent(t) ? 1 : widthS), points[i + 1]?.t ?? Infinity));
}

/** Returns a run's charts over time, which all have the same marks and bands. */
export function timelineOf(summary: Summary): ChartProps[] {
  const points = completePoints(summary);
  if (points.length === 0) return [];
  const atS = endsOf(summary, points);
  const periods = periodBands(summary);
  const axis = {
    marks: [...periods, ...changeMarks(summary), ...memberMarks(summary)].sort((a, b) => a.atS - b.atS),
    bands: [...warmUpBands(summary), ...periods],
  };
  const charts = chartsOf(points, nounOf(summary), windowOf(summary, points)).map((chart) => ({ ...chart, atS }));
  const vitals = vitalCharts(summary, atS.at(-1)!);
  const all = [
    ...charts.slice(0, hasOnlyPages(summary) ? 0 : REQUEST_CHARTS),
    ...vitals,
    ...charts.slice(REQUEST_CHARTS),
  ];
  return all.map((chart) => ({ ...chart, ...axis }));
}

/** Returns over how many points rates are averaged. With under one request in each, a rate would jump between 0 and 1. */
function windowOf({ requests, iterations, durationSeconds }: Summary, points: readonly SeriesPoint[]): number {
  const perSecond = Math.max(requests.total, iterations.scheduled) / durationSeconds;
  const pointsPerRequest = 1 / (perSecond * intervalS(points.map(({ t }) => t)));
  return requests.total > 0 && pointsPerRequest > 1.1
    ? Math.min(points.length, Math.round(REQUESTS_PER_WINDOW * pointsPerRequest))
    : 1;
}

function valuesOf(points: readonly SeriesPoint[], field: Field, window: number): number[] {
  const values = points.map((point) => point[field] ?? 0);
  if (!["requests", "failed", "started", "target"].includes(field)) return values;
  return values.map((_, i) => mean(values.slice(Math.max(0, i + 1 - window), Math.max(window, i + 1))));
}

function chartsOf(points: readonly SeriesPoint[], noun: string, window: number): Omit<ChartProps, "atS">[] {
  const has = (field: Field) => points.some((point) => (point[field] ?? 0) > 0);
  const line = (name: string, field: Field, colour: Colour, more: Partial<Line> = {}): Line[] => [
    { name, colour, values: valuesOf(points, field, window), ...more },
  ];
  const ifAny: typeof line = (name, field, ...rest) => (has(field) ? line(name, field, ...rest) : []);
  // An interval without responses has no duration, which the series reports as 0.
  const quantile = (field: "p50" | "p95" | "p99", colour: Colour) =>
    line(field, field, colour, {
      isSparse: window > 1,
      values: points.map((point) => (point.p99 === 0 ? null : point[field])),
    });
  const observed = (name: string, field: Field) =>
    ifAny(name, field, "purple", { values: scraped(points, (point) => point[field]) });
  const averaged = window > 1 ? `, averaged over ${duration(1000 * window * intervalS(points.map(({ t }) => t)))}` : "";
  const isFilled = true;
  const isDashed = true;
  const charts = [
    {
      title: `${noun === "message" ? "Messages" : "Requests"} per second${averaged}`,
      lines: [...ifAny(`${noun}s`, "requests", "green", { isFilled }), ...line("failures", "failed", "red")],
      format: number,
    },
    {
      title: "Response times",
      lines: [...quantile("p50", "blue"), ...quantile("p95", "amber"), ...quantile("p99", "purple")],
      format: duration,
    },
    {
      title: `Iterations per second${averaged}`,
      lines: [
        ...line("achieved", "started", "blue", { isFilled }),
        ...ifAny("planned", "target", "faint", { isDashed }),
      ],
      format: number,
    },
    {
      title: has("vus") || has("plannedVUs") || has("lostVUs") ? "Users (VUs) and agents" : "Agents",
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
  return [...charts.filter(({ lines }) => lines.length > 0), ...queryCharts(points)];
}

function queryCharts(points: readonly SeriesPoint[]): Omit<ChartProps, "atS">[] {
  return queryNamesIn(points).map((name) => ({
    title: TARGET_PREFIX + name,
    lines: [{ name: "from Prometheus", colour: "purple", values: scraped(points, (point) => queriedAt(point, name)) }],
    format: number,
  }));
}

/** Repeats each scraped value until the next scrape, but for at most two scrape intervals, as the target may be down. */
function scraped(
  points: readonly SeriesPoint[],
  valueOf: (point: SeriesPoint) => number | undefined,
): (number | null)[] {
  const maxGapS = 2 * intervalS(points.flatMap((point) => (valueOf(point) === undefined ? [] : [point.t])));
  let last: SeriesPoint | undefined;
  return points.map((point) => {
    if (valueOf(point) !== undefined) last = point;
    return last !== undefined && point.t - last.t < maxGapS ? valueOf(last)! : null;
  });
}
