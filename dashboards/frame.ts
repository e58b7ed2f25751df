// Builds a dashboard around its panels: variables, annotations, rows and panel ids.

import type { Builder } from "@grafana/grafana-foundation-sdk/cog";
import {
  AnnotationQueryBuilder,
  type Dashboard,
  DashboardBuilder,
  DashboardCursorSync,
  DatasourceVariableBuilder,
  type Panel,
  QueryVariableBuilder,
  RowBuilder,
  TextBoxVariableBuilder,
  VariableRefresh,
  VariableSort,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { DataqueryBuilder } from "@grafana/grafana-foundation-sdk/prometheus";
import { DATASOURCE } from "./panels.ts";

export interface Row {
  readonly title: string;
  /**
   * A row that is added between released ones numbers itself and its panels from this id, so that links to the released
   * panels keep working.
   */
  readonly firstId?: number;
  readonly panels: readonly Builder<Panel>[];
}

export interface Description {
  /** The uid never changes, so that links to the dashboard survive an update. */
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly from: string;
  readonly variables: readonly Variable[];
  readonly rows: readonly Row[];
}

type Variable = QueryVariableBuilder | TextBoxVariableBuilder;

/** Returns a variable whose choices are the results of a query over the selected time range. */
export function queryVariable(name: string, label: string, query: string, refId = name): QueryVariableBuilder {
  return new QueryVariableBuilder(name)
    .label(label)
    .datasource(DATASOURCE)
    .query({ query, refId })
    .refresh(VariableRefresh.OnTimeRangeChanged)
    .sort(VariableSort.AlphabeticalAsc);
}

/** Returns a variable for choosing a run by id. */
export function runVariable(name: string, label: string): QueryVariableBuilder {
  return queryVariable(name, label, "label_values(loadswarm_run_info, run_id)", "runs").sort(
    VariableSort.AlphabeticalDesc,
  );
}

export function textVariable(name: string, label: string, value: string): TextBoxVariableBuilder {
  return new TextBoxVariableBuilder(name).label(label).defaultValue(value);
}

/** Each agent counts the membership events that it sees, so an event is marked if any agent saw it. */
const SEEN_BY_ANY = (event: string): string => `max by(event) (${event}) > 0`;
/**
 * A joining agent learns about existing runs late, so a run event is marked only if half of the agents see it at once.
 */
const SEEN_BY_HALF = (event: string): string => `quantile by(event) (0.5, ${event}) >= 1`;

/** These annotations mark swarm events on every graph. */
const ANNOTATIONS: readonly (readonly [
  name: string,
  colour: string,
  events: string,
  heard: (event: string) => string,
])[] = [
  ["Published", "blue", "run_scheduled", SEEN_BY_HALF],
  ["Started and ended", "purple", "run_running|run_finished", SEEN_BY_HALF],
  ["Stopped", "red", "run_stopped|run_aborted", SEEN_BY_HALF],
  ["Joined", "green", "joined", SEEN_BY_ANY],
  ["Left", "yellow", "left", SEEN_BY_ANY],
  ["Crashed", "dark-red", "lost", SEEN_BY_ANY],
  ["Shares changed", "semi-dark-blue", "resplit", SEEN_BY_ANY],
];

/** Builds a dashboard. It is read-only because edits made in Grafana would be lost when the JSON is regenerated. */
export function dashboardOf(description: Description): Dashboard {
  const { uid, title, from, variables, rows } = description;
  const builder = new DashboardBuilder(title)
    .uid(uid)
    .description(description.description)
    .tags(["loadswarm"])
    .readonly()
    .tooltip(DashboardCursorSync.Crosshair)
    .time({ from, to: "now" })
    .timezone("browser")
    .refresh("5s")
    .withVariable(new DatasourceVariableBuilder("datasource").label("Data source").type("prometheus"));
  for (const variable of variables) builder.withVariable(variable);
  for (const [name, colour, events, aggregate] of ANNOTATIONS) {
    const expr = aggregate(`increase(loadswarm_swarm_events_total{event=~"${events}"}[15s])`);
    const target = new DataqueryBuilder().expr(expr).refId("events").range();
    builder.annotation(
      new AnnotationQueryBuilder()
        .name(name)
        .datasource(DATASOURCE)
        .enable(true)
        .iconColor(colour)
        .target(target)
        .expr(expr)
        .step("5s")
        .titleFormat("{{event}}"),
    );
  }
  for (const { title, panels } of rows) {
    builder.withRow(new RowBuilder(title));
    for (const panel of panels) builder.withPanel(panel);
  }
  return numbered(builder.build(), rows);
}

/** Assigns panel ids, which the SDK omits but links and annotations need. */
function numbered(dashboard: Dashboard, rows: readonly Row[]): Dashboard {
  let next = 1;
  const ids = rows.flatMap(({ firstId, panels }) =>
    Array.from({ length: 1 + panels.length }, (_, i) => (firstId === undefined ? next++ : firstId + i)),
  );
  return { ...dashboard, panels: (dashboard.panels ?? []).map((panel, i) => ({ ...panel, id: ids[i]! })) };
}
