// Runs a dashboard's queries against Prometheus with the steps, windows and variables that Grafana would use.

import { readFileSync } from "node:fs";
import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { fileOf } from "../../../dashboards/main.ts";
import { DashboardView, interpolate } from "../../support/grafana.ts";
import type { Bucket, Prometheus, Result } from "../../support/prometheus.ts";
import { linesOf, statOf, tableOf, theme } from "../grafana/display.ts";
import type { panelsOf } from "../queries.ts";
import { spansOf } from "./pictures.ts";
import { CRASH_AT, DEGRADE_AT, type PreviewScenario } from "./scenario.ts";

export interface Cell {
  readonly time: number;
  readonly low: number;
  readonly high: number;
  readonly count: number;
}

/** A panel has the one of the optional fields that suits its type. */
export interface PanelData {
  readonly panel: ReturnType<typeof panelsOf>[number];
  readonly lines?: Awaited<ReturnType<typeof linesOf>>;
  readonly cells?: readonly Cell[];
  readonly stat?: Awaited<ReturnType<typeof statOf>>;
  readonly columns?: Awaited<ReturnType<typeof tableOf>>;
}

export interface Mark {
  readonly name: string;
  readonly colour: string;
  readonly spans: [number, number][];
}

export interface DashboardData {
  readonly title: string;
  readonly links: readonly string[];
  readonly variables: readonly (readonly [string, string])[];
  readonly fromS: number;
  readonly toS: number;
  readonly marks: readonly Mark[];
  readonly panels: readonly PanelData[];
}

const BEFORE_S = 12;
const AFTER_S = 8;

/** Returns the data of each picture by its name. */
export async function queryDashboards({
  prometheus,
  base,
  run,
}: PreviewScenario): Promise<Record<string, DashboardData>> {
  const [from, to] = [run.startS - BEFORE_S, run.endS + AFTER_S];
  const open = (name: string, variables: Record<string, string>, fromS = from, toS = to) =>
    queryDashboard(JSON.parse(readFileSync(fileOf(name), "utf8")), prometheus, variables, fromS, toS);
  const ofRun = { run_id: run.run };
  const shift = String(Math.round(run.startS - base.startS));
  return {
    "run-overview": await open("run-overview", ofRun),
    "swarm-health": await open("swarm-health", {}),
    "run-comparison": await open("run-comparison", { ...ofRun, base: base.run, shift }, base.startS - BEFORE_S),
    // The preview run lasts minutes instead of hours, so the window and the step are scaled down.
    endurance: await open("endurance", { ...ofRun, window: "60s", step: "20s" }),
    healthy: await open("run-overview", { run_id: base.run }, base.startS - BEFORE_S, base.endS + AFTER_S),
    "lost-agent": await open("run-overview", ofRun, run.startS + CRASH_AT - 30, run.startS + CRASH_AT + 28),
    outage: await open("run-overview", ofRun, run.startS + DEGRADE_AT - 15, run.endS - 10),
  };
}

/** Runs all queries of a dashboard. `from` and `to` are in seconds since the epoch. */
async function queryDashboard(
  dashboard: Dashboard,
  prometheus: Prometheus,
  variables: Readonly<Record<string, string>>,
  from: number,
  to: number,
): Promise<DashboardData> {
  const view = await DashboardView.open(dashboard, prometheus, from, to, variables);
  const colours = new Map((dashboard.annotations.list ?? []).map(({ name, iconColor }) => [name, iconColor]));
  const marks: Mark[] = [];
  for (const one of view.annotations) {
    const { stepS } = view.prepare(one, one.targets[0]);
    const spans = spansOf(await view.query(one, one.targets[0]), stepS);
    marks.push({ name: one.title, colour: theme.visualization.getColorByName(colours.get(one.title)), spans });
  }
  const panels: PanelData[] = [];
  for (const panel of dashboard.panels) {
    const title = interpolate(panel.title, view.values);
    panels.push({ panel: { ...panel, title }, ...(await queryPanel(panel, view)) });
  }
  const shown = dashboard.templating.list.filter(({ hide }) => !hide);
  return {
    title: dashboard.title,
    variables: shown.map(({ name, label, current }) => [label, view.values[name] || (current?.text ?? "")]),
    links: dashboard.links.map(({ title }) => title),
    fromS: from,
    toS: to,
    marks,
    panels,
  };
}

async function queryPanel(panel: PanelData["panel"], view: DashboardView): Promise<Partial<PanelData>> {
  switch (panel.type) {
    case "timeseries":
      return { lines: await linesOf(view, panel) };
    case "heatmap":
      return { cells: (await view.query(panel, panel.targets[0])).flatMap(cellsOf) };
    case "table":
      return { columns: await tableOf(view, panel) };
    case "stat":
      return { stat: await statOf(view, panel) };
    default:
      return {};
  }
}

function cellsOf({ histograms = [] }: Result): Cell[] {
  return (histograms as readonly (readonly [number, { readonly buckets?: readonly Bucket[] }])[]).flatMap(
    ([time, { buckets = [] }]) =>
      buckets.map(([, low, high, count]) => ({ time, low: Number(low), high: Number(high), count: Number(count) })),
  );
}
