// Runs a dashboard's queries against Prometheus with the steps, windows and variables that Grafana would use.

import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import type { Prometheus, Result } from "../../support/prometheus.ts";
import { annotationsOf, panelsOf, resolve } from "../queries.ts";

/** The preview run sends only HTTP, so the protocols dashboard would be empty and has no picture. */
export const PICTURED = ["run-overview", "swarm-health", "run-comparison", "endurance"];

/** The query step matches the five-second interval of the panels. */
const STEP_S = 5;
/** Grafana's `$__rate_interval` is four times the panel's interval when the panel is zoomed in. */
const RATE_INTERVAL = "20s";
/** Lines are sorted by legend, so that the pictures do not depend on the order of Prometheus' results. */
const byLegend = (a: { legend: string }, b: { legend: string }): number => (a.legend < b.legend ? -1 : 1);

export interface Line {
  readonly legend: string;
  /** Holds one value for each of the dashboard's `times`, or null where there is no data. */
  readonly values: readonly (number | null)[];
}

export interface Cell {
  readonly time: number;
  readonly low: number;
  readonly high: number;
  readonly count: number;
}

export interface PanelData {
  readonly panel: ReturnType<typeof panelsOf>[number];
  readonly lines: readonly Line[];
  readonly cells: readonly Cell[];
  readonly number: number | null;
  readonly rows: readonly (readonly (string | number | null)[])[];
  readonly columns: readonly string[];
}

export interface Mark {
  readonly name: string;
  readonly colour: string;
  readonly times: readonly number[];
}

export interface DashboardData {
  readonly title: string;
  readonly description: string;
  readonly variables: readonly (readonly [string, string])[];
  readonly times: readonly number[];
  readonly marks: readonly Mark[];
  readonly panels: readonly PanelData[];
}

/** Runs all queries of a dashboard. `from` and `to` are in seconds since the epoch. */
export async function queryDashboard(
  dashboard: Dashboard,
  prometheus: Prometheus,
  variables: Readonly<Record<string, string>>,
  from: number,
  to: number,
): Promise<DashboardData> {
  const start = Math.ceil(from / STEP_S) * STEP_S;
  const times = Array.from({ length: Math.floor((to - start) / STEP_S) + 1 }, (_, i) => start + i * STEP_S);
  const values = { ...variables, __rate_interval: RATE_INTERVAL, __range: `${Math.ceil(to - from)}s` };
  const range = (expr: string) => prometheus.range(resolve(expr, values), times[0]!, times.at(-1)!, STEP_S);
  const colours = new Map((dashboard.annotations.list ?? []).map(({ name, iconColor }) => [name, iconColor]));
  const marks: Mark[] = [];
  for (const { panel: name, expr } of annotationsOf(dashboard)) {
    marks.push({ name, colour: colours.get(name) ?? "gray", times: beginnings(await range(expr)) });
  }
  const panels: PanelData[] = [];
  for (const panel of panelsOf(dashboard)) {
    const now = (expr: string) => prometheus.query(resolve(expr, values), to);
    panels.push({
      panel: { ...panel, title: resolve(panel.title, values) },
      lines: [],
      cells: [],
      number: null,
      rows: [],
      columns: [],
      ...(await queryPanel(panel, range, now, times)),
    });
  }
  const shown = Object.entries(variables).map(([name, value]) => [name, value] as const);
  return {
    title: dashboard.title ?? "",
    description: dashboard.description ?? "",
    variables: shown,
    times,
    marks,
    panels,
  };
}

type RunQuery = (expr: string) => Promise<Result[]>;

async function queryPanel(
  { type, targets = [] }: PanelData["panel"],
  range: RunQuery,
  now: RunQuery,
  times: readonly number[],
): Promise<Partial<PanelData>> {
  const responses: (readonly [legend: string, results: readonly Result[]])[] = [];
  const runQuery = type === "stat" || type === "table" ? now : range;
  for (const { expr, legendFormat = "" } of targets) responses.push([legendFormat, await runQuery(expr)]);
  const results = responses.flatMap(([, results]) => results);
  switch (type) {
    case "timeseries":
      return {
        lines: responses.flatMap(([legend, results]) =>
          results.map((one) => lineOf(one, legend, times)).sort(byLegend),
        ),
      };
    case "heatmap":
      return { cells: results.flatMap(cellsOf) };
    case "table":
      return tableOf(responses);
    default:
      return { number: finite(Number(results[0]?.value?.[1])) };
  }
}

function lineOf({ metric, values = [] }: Result, legendFormat: string, times: readonly number[]): Line {
  const at = new Map(values.map(([time, text]) => [time, Number(text)]));
  const legend = legendFormat.replace(/\{\{(\w+)\}\}/g, (_, label: string) => metric[label] ?? "");
  return { legend, values: times.map((time) => finite(at.get(time))) };
}

function cellsOf({ histograms = [] }: Result): Cell[] {
  type Bucket = readonly [rule: number, low: string, high: string, count: string];
  return (histograms as readonly (readonly [number, { readonly buckets?: readonly Bucket[] }])[]).flatMap(
    ([time, { buckets = [] }]) =>
      buckets.map(([, low, high, count]) => ({ time, low: Number(low), high: Number(high), count: Number(count) })),
  );
}

/**
 * Imitates Grafana's "merge" transformation, with a row for each set of labels and a column for each label and query.
 */
function tableOf(responses: readonly (readonly [string, readonly Result[]])[]): Pick<PanelData, "rows" | "columns"> {
  const labels = [
    ...new Set(responses.flatMap(([, results]) => results.flatMap(({ metric }) => Object.keys(metric)))),
  ].sort();
  const byLabels = new Map<string, (string | number | null)[]>();
  responses.forEach(([, results], column) => {
    for (const { metric, value } of results) {
      const key = JSON.stringify(labels.map((label) => metric[label] ?? ""));
      const row = byLabels.get(key) ?? [...labels.map((label) => metric[label] ?? ""), ...responses.map(() => null)];
      row[labels.length + column] = finite(Number(value![1]));
      byLabels.set(key, row);
    }
  });
  const rows = [...byLabels].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
  return { rows, columns: [...labels, ...responses.map(([name]) => name)] };
}

/** Returns the times of annotation marks. Consecutive points become a single mark at the first of them. */
export function beginnings(results: readonly Result[]): number[] {
  const times = new Set<number>();
  for (const { values = [] } of results) {
    values.forEach(([time], i) => {
      if (i === 0 || time - values[i - 1]![0] > STEP_S) times.add(time);
    });
  }
  return [...times].sort((a, b) => a - b);
}

const finite = (value: number | undefined): number | null =>
  value !== undefined && Number.isFinite(value) ? value : null;
