// Builds a dashboard around its panels: variables, annotations, rows and panel ids.

import type { Builder } from "@grafana/grafana-foundation-sdk/cog";
import {
  AnnotationQueryBuilder,
  type Dashboard,
  DashboardBuilder,
  DashboardCursorSync,
  DashboardLinkBuilder,
  DashboardLinkType,
  type Panel,
  RowBuilder,
  VariableHide,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { DataqueryBuilder } from "@grafana/grafana-foundation-sdk/prometheus";
import { DATASOURCE, PUSH_INTERVAL, W } from "./panels.ts";
import { datasourceVariable, intervalVariables, type Variable } from "./variables.ts";

export interface Row {
  readonly title: string;
  /**
   * The row has this id, and its panels count on from it, unless they have their own. Links refer to panels by id, so
   * a released panel keeps its id when it moves.
   */
  readonly id: number;
  /** Grafana runs the queries of a collapsed row only when the user opens it. */
  readonly isCollapsed?: boolean;
  readonly panels: readonly Builder<Panel>[];
}

/** These are the dashboards' titles by their uids. A uid never changes, so that links survive an update. */
const TITLES = {
  "loadswarm-run": "Run overview",
  "loadswarm-swarm": "Swarm health",
  "loadswarm-compare": "Run comparison",
  "loadswarm-protocols": "Protocols",
  "loadswarm-endurance": "Endurance",
};

export interface Description {
  readonly uid: keyof typeof TITLES;
  readonly description: string;
  readonly from: string;
  /** Grafana cancels the running queries at each refresh, so this must be well above the time that they take. */
  readonly refresh: string;
  /** The step of graphs and marks is at least this long. The default is the push interval. */
  readonly minStep?: string;
  /** A graph of a histogram has about this many points, because each costs as much as dozens of a counter's. */
  readonly histogramPoints?: number;
  readonly variables: readonly Variable[];
  readonly rows: readonly Row[];
}

/** Each agent counts the membership events that it sees, so a step is marked if the count of any agent has risen in it. */
const SEEN_BY_ANY = (events: string): string =>
  `max by(event) (last_over_time(${events}${W}) - last_over_time(${events}${W} offset $__interval)) > 0`;
/**
 * A joining agent learns about existing runs late, so a run event is marked only if half of the agents see it within a window.
 * Grafana would join the points of that window into a band, so only the first is kept.
 */
const SEEN_BY_HALF = (events: string): string =>
  ["", " offset $__interval"]
    .map((offset) => `quantile by(event) (0.5, increase(${events}${W}${offset})) >= 1`)
    .join(" unless ");

/** These annotations mark swarm events on every graph. Of two marks at one time, the later in this list is on top. */
const ANNOTATIONS: readonly (readonly [
  name: string,
  colour: string,
  events: string,
  heard: (event: string) => string,
])[] = [
  ["Shares changed", "gray", "resplit", SEEN_BY_ANY],
  ["Published", "blue", "run_scheduled", SEEN_BY_HALF],
  ["Started and ended", "purple", "run_running|run_finished", SEEN_BY_HALF],
  ["Stopped", "orange", "run_stopped|run_aborted", SEEN_BY_HALF],
  ["Joined", "green", "joined", SEEN_BY_ANY],
  ["Left", "yellow", "left", SEEN_BY_ANY],
  ["Crashed", "red", "lost", SEEN_BY_ANY],
];

/** Builds a dashboard. It is read-only because edits made in Grafana would be lost when the JSON is regenerated. */
export function dashboardOf(description: Description): Dashboard {
  const { uid, from, refresh, minStep = PUSH_INTERVAL, variables, rows } = description;
  const builder = new DashboardBuilder(`Loadswarm / ${TITLES[uid]}`)
    .uid(uid)
    .description(description.description)
    .tags(["loadswarm"])
    .readonly()
    .tooltip(DashboardCursorSync.Crosshair)
    .time({ from, to: "now" })
    .timezone("browser")
    .refresh(refresh)
    .links(linksFrom(uid))
    .withVariable(datasourceVariable());
  for (const variable of [...intervalVariables(), ...variables]) builder.withVariable(variable);
  for (const [name, colour, events, aggregate] of ANNOTATIONS) {
    const expr = aggregate(`loadswarm_swarm_events_total{event=~"${events}"}`);
    const target = new DataqueryBuilder().expr(expr).refId("events").interval(minStep).range();
    builder.annotation(
      new AnnotationQueryBuilder()
        // Grafana shows no colour beside a switch, so its name is the key.
        .name(`${name} (${colour})`)
        .datasource(DATASOURCE)
        .enable(true)
        .hide(false)
        .iconColor(colour)
        .target(target)
        .expr(expr)
        .step(minStep)
        .titleFormat("{{event}}"),
    );
  }
  for (const { title, id, isCollapsed, panels } of rows) {
    const row = new RowBuilder(title).id(id);
    let lastId = id;
    const finished = panels.map((one): Builder<Panel> => {
      const panel = one.build();
      lastId = panel.id ?? lastId + 1;
      const built = withSteps({ ...panel, id: lastId }, minStep, description.histogramPoints);
      return { build: () => built };
    });
    if (isCollapsed) for (const panel of finished) row.withPanel(panel);
    builder.withRow(row);
    if (!isCollapsed) for (const panel of finished) builder.withPanel(panel);
  }
  const dashboard = builder.build();
  for (const variable of dashboard.templating.list ?? []) {
    // A link must not fix a hidden variable, whose value depends on the data. The run is the user's choice.
    if (variable.hide === VariableHide.HideVariable && variable.name !== "run_id") variable.skipUrlSync = true;
    // The builder gives these keys of interval variables to all, but Grafana's schema does not.
    for (const key of ["auto", "auto_min", "auto_count"] as const) delete variable[key];
  }
  // The builders would put these into a menu, where nobody sees them.
  for (const one of [...(dashboard.links ?? []), ...(dashboard.annotations.list ?? [])]) delete one.placement;
  return dashboard;
}

/** Grafana adds the time range and the variables to each link, and encodes their values. */
const linksFrom = (uid: string): DashboardLinkBuilder[] =>
  Object.entries(TITLES)
    .filter(([other]) => other !== uid)
    .map(([other, title]) =>
      new DashboardLinkBuilder(title)
        .type(DashboardLinkType.Link)
        .icon("dashboard")
        .url(`/d/${other}`)
        .keepTime(true)
        .includeVars(true),
    );

/** Grafana takes `$__rate_interval` from the interval of each query, and ignores that of the panel for it. */
function withSteps(panel: Panel, interval: string, histogramPoints: number | undefined): Panel {
  const targets = (panel.targets ?? []).map((target) => ({ ...target, interval }));
  const isHistogram = targets.some((target) => "expr" in target && /_bucket\b/.test(String(target.expr)));
  return { ...panel, targets, ...(isHistogram && histogramPoints !== undefined && { maxDataPoints: histogramPoints }) };
}
