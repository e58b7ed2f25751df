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
  TimePickerBuilder,
  VariableHide,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { DataqueryBuilder } from "@grafana/grafana-foundation-sdk/prometheus";
import { DATASOURCE, PUSH_INTERVAL } from "./panels.ts";
import { KEY, REPORT } from "./reports.ts";
import { runVariables } from "./run-variables.ts";
import { datasourceVariable, intervalVariables, type Variable } from "./variables.ts";

export interface Row {
  /** The first row has no title, which leaves more of the first screen to its panels. */
  readonly title?: string;
  /**
   * The row has this id, and its panels count on from it, unless they have their own. Links refer to panels by id, so
   * a released panel keeps its id when it moves.
   */
  readonly id: number;
  /** Grafana runs the queries of a collapsed row only when the user opens it. */
  readonly isCollapsed?: boolean;
  /** Grafana shows the row once for each value of this variable. */
  readonly repeat?: string;
  readonly panels: readonly Builder<Panel>[];
}

/** These are the dashboards' titles by their uids. A uid never changes, so that links survive an update. */
const TITLES = {
  "loadswarm-runs": "Runs",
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
  /** Unless this is false, the user chooses a run. */
  readonly isOfOneRun?: boolean;
  /** If this is false, the queries name their own times. */
  readonly hasTimeRange?: boolean;
  readonly variables: readonly Variable[];
  readonly rows: readonly Row[];
}

/** Grafana joins the steps that lie in a period into one mark. Half a step more on each side keeps a short period visible. */
function periodMarks(name: string, colour: string, sides: string): AnnotationQueryBuilder {
  const edge = (which: string): string => REPORT.figure("period_time_seconds", `edge="${which}"`, "period");
  const halfStep = "$__interval_ms / 2000";
  const isNow = `${edge("start")} <= time() + ${halfStep} and ${edge("end")} > time() - ${halfStep}`;
  const expr = `max by(period, side, text) (${REPORT.rows("period", sides)} and on(${KEY}, period) (${isNow}))`;
  return new AnnotationQueryBuilder()
    .name(name)
    .datasource(DATASOURCE)
    .enable(true)
    .hide(true)
    .iconColor(colour)
    .target(new DataqueryBuilder().expr(expr).refId("periods").interval("1s").range())
    .expr(expr)
    .step("1s")
    .titleFormat("{{side}}")
    // Grafana renders the text of a mark as HTML, and its tags as they are. A period can quote the user's names.
    .tagKeys("text");
}

/** Builds a dashboard. It is read-only because edits made in Grafana would be lost when the JSON is regenerated. */
export function dashboardOf(description: Description): Dashboard {
  const { uid, from, refresh, isOfOneRun = true, hasTimeRange = true } = description;
  const isGraphed = isOfOneRun && hasTimeRange;
  const builder = new DashboardBuilder(`Loadswarm / ${TITLES[uid]}`)
    .uid(uid)
    .description(description.description)
    .tags(isOfOneRun ? ["loadswarm", OF_ONE_RUN] : ["loadswarm"])
    .readonly()
    .tooltip(DashboardCursorSync.Crosshair)
    .time({ from, to: "now" })
    .timepicker(new TimePickerBuilder().hidden(!hasTimeRange))
    .timezone("browser")
    .refresh(refresh)
    .links(isOfOneRun ? linksFrom(uid, hasTimeRange) : [])
    .withVariable(datasourceVariable());
  const variables = [...(isOfOneRun ? runVariables() : []), ...(isGraphed ? intervalVariables() : [])];
  for (const variable of [...variables, ...description.variables]) builder.withVariable(variable);
  if (isGraphed)
    builder
      .annotation(periodMarks("Trouble of the target", "purple", `side="target"`))
      .annotation(periodMarks("Other trouble", "orange", `side!="target"`));
  for (const row of description.rows)
    addRow(builder, row, { minStep: isGraphed ? PUSH_INTERVAL : "5s", ...description });
  const dashboard = builder.build();
  for (const variable of dashboard.templating.list ?? []) {
    // A link must not fix a hidden variable, whose value depends on the data.
    if (variable.hide === VariableHide.HideVariable) variable.skipUrlSync = true;
    // The builder gives these keys of interval variables to all, but Grafana's schema does not.
    for (const key of ["auto", "auto_min", "auto_count"] as const) delete variable[key];
  }
  // The builders would put these into a menu, where nobody sees them.
  for (const one of [...(dashboard.links ?? []), ...(dashboard.annotations.list ?? [])]) delete one.placement;
  return dashboard;
}

function addRow(builder: DashboardBuilder, row: Row, steps: Description & { readonly minStep: string }): void {
  const { title, id, isCollapsed, repeat, panels } = row;
  let lastId = id;
  const finished = panels.map((one): Builder<Panel> => {
    const panel = one.build();
    lastId = panel.id ?? lastId + 1;
    const built = withSteps({ ...panel, id: lastId }, steps.minStep, steps.histogramPoints);
    return { build: () => built };
  });
  if (title !== undefined) {
    const header = new RowBuilder(title).id(id);
    if (repeat !== undefined) header.repeat(repeat);
    if (isCollapsed) for (const panel of finished) header.withPanel(panel);
    builder.withRow(header);
  }
  if (!isCollapsed) for (const panel of finished) builder.withPanel(panel);
}

/** The dashboards with this tag link to each other, with the run and the time range. */
const OF_ONE_RUN = "loadswarm-run";

function linksFrom(uid: string, hasTimeRange: boolean): DashboardLinkBuilder[] {
  const link = (title: string, url: string) => new DashboardLinkBuilder(title).type(DashboardLinkType.Link).url(url);
  const wholeRun = link(
    hasTimeRange ? "Whole run" : "Overview",
    `/d/${hasTimeRange ? uid : "loadswarm-run"}?from=\${run_from}&to=\${run_to}`,
  );
  const others = new DashboardLinkBuilder("More").type(DashboardLinkType.Dashboards).tags([OF_ONE_RUN]);
  return [
    link("Runs", "/d/loadswarm-runs?${datasource:queryparam}"),
    wholeRun.tooltip("Show the time range of this run").includeVars(true),
    others.asDropdown(true).keepTime(true).includeVars(true),
  ];
}

/** Grafana takes `$__rate_interval` from the interval of each query, and ignores that of the panel for it. */
function withSteps(panel: Panel, interval: string, histogramPoints: number | undefined): Panel {
  const targets = (panel.targets ?? []).map((target) => ({ ...target, interval }));
  const isHistogram = targets.some((target) => "expr" in target && /_bucket\b/.test(String(target.expr)));
  return { ...panel, targets, ...(isHistogram && histogramPoints !== undefined && { maxDataPoints: histogramPoints }) };
}
