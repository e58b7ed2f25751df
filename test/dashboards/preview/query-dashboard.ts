// Runs a dashboard's queries against Prometheus with the steps, windows and variables that Grafana would use.

import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { DashboardView, interpolate } from "../../support/grafana.ts";
import type { Prometheus, Result } from "../../support/prometheus.ts";
import type { panelsOf } from "../queries.ts";

/** The preview run sends only HTTP, so the protocols dashboard would be empty and has no picture. */
export const PICTURED = ["run-overview", "swarm-health", "run-comparison", "endurance"];

/** The pictures have a point at every multiple of this time, which is the shortest step of a query. */
const STEP_S = 5;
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
  const view = await DashboardView.open(dashboard, prometheus, from, to, variables);
  const colours = new Map((dashboard.annotations.list ?? []).map(({ name, iconColor }) => [name, iconColor]));
  const marks: Mark[] = [];
  for (const one of view.annotations) {
    const { stepS } = view.prepare(one, one.targets[0]);
    const times = beginnings(await view.query(one, one.targets[0]), stepS);
    marks.push({ name: one.title, colour: colours.get(one.title) ?? "gray", times });
  }
  const panels: PanelData[] = [];
  for (const panel of foldedPanelsOf(dashboard)) {
    panels.push({
      panel: { ...panel, title: interpolate(panel.title, view.values) },
      lines: [],
      cells: [],
      number: null,
      rows: [],
      columns: [],
      ...(await queryPanel(panel, view, times)),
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

/** Returns the rows and the open panels. Those below a collapsed row move up, as they do in Grafana. */
function foldedPanelsOf({ panels }: Dashboard): PanelData["panel"][] {
  let hiddenRows = 0;
  return panels.map((panel) => {
    const { gridPos, title, panels: inside = [] } = panel;
    const y = gridPos.y - hiddenRows;
    if (inside.length === 0) return { ...panel, gridPos: { ...gridPos, y } };
    hiddenRows += Math.max(...inside.map(({ gridPos: { y, h } }) => y + h)) - gridPos.y - 1;
    return { ...panel, title: `› ${title} (${inside.length} panels)`, gridPos: { ...gridPos, y } };
  });
}

async function queryPanel(
  panel: PanelData["panel"],
  view: DashboardView,
  times: readonly number[],
): Promise<Partial<PanelData>> {
  const { type, targets = [] } = panel;
  const responses: (readonly [legend: string, results: readonly Result[]])[] = [];
  for (const target of targets) responses.push([target.legendFormat ?? "", await view.query(panel, target)]);
  const results = responses.flatMap(([, results]) => results);
  switch (type) {
    case "timeseries":
      return {
        lines: responses.flatMap(([legend, results]) =>
          results.map((one) => lineOf(one, legend, times, view.prepare(panel, targets[0]).stepS)).sort(byLegend),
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

function lineOf({ metric, values = [] }: Result, legendFormat: string, times: readonly number[], stepS: number): Line {
  const at = new Map(values.map(([time, text]) => [time, Number(text)]));
  const legend = legendFormat.replace(/\{\{(\w+)\}\}/g, (_, label: string) => metric[label] ?? "");
  // A query with a longer step has no value at some of the times, so its line goes straight through them.
  const valueAt = (time: number) => {
    const past = time % stepS;
    const before = at.get(time - past);
    return past === 0 ? before : before + ((at.get(time - past + stepS) - before) * past) / stepS;
  };
  return { legend, values: times.map((time) => finite(valueAt(time))) };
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
export function beginnings(results: readonly Result[], stepS = STEP_S): number[] {
  const times = new Set<number>();
  for (const { values = [] } of results) {
    values.forEach(([time], i) => {
      if (i === 0 || time - values[i - 1]![0] > stepS) times.add(time);
    });
  }
  return [...times].sort((a, b) => a - b);
}

const finite = (value: number | undefined): number | null =>
  value !== undefined && Number.isFinite(value) ? value : null;
