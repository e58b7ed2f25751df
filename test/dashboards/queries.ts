// Extracts a dashboard's queries, substitutes its variables as Grafana does, and parses the PromQL.

import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { parser } from "@prometheus-io/lezer-promql";
import { interpolate } from "../support/dashboard-queries.ts";

export interface PanelQuery {
  readonly panel: string;
  readonly type: string;
  readonly expr: string;
}

/** Describes the fields of a panel that the tests inspect. */
export interface PanelJson {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly description?: string;
  readonly interval?: string;
  readonly datasource?: { readonly uid: string };
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly fieldConfig?: { readonly defaults: { readonly unit?: string } };
  readonly targets?: readonly {
    readonly expr: string;
    readonly legendFormat?: string;
    readonly refId: string;
    readonly datasource: { readonly uid: string };
  }[];
}

/** Returns all rows and panels, including those in collapsed rows. */
export const panelsOf = (dashboard: Dashboard): PanelJson[] =>
  (dashboard.panels ?? []).flatMap((panel) => [panel, ...(panel.panels ?? [])]);

/** Matches the query that has results only on VictoriaMetrics. */
export const OF_RANGES = /sum by\(vmrange\)/;

export function queriesOf(dashboard: Dashboard): PanelQuery[] {
  return panelsOf(dashboard).flatMap(({ title, type, targets = [] }) =>
    targets.map(({ expr }) => ({ panel: title, type, expr })),
  );
}

/** Returns the annotation queries. Unlike panel queries, they return nothing if no event happened. */
export function annotationsOf(dashboard: Dashboard): PanelQuery[] {
  return (dashboard.annotations.list ?? []).flatMap(({ name, expr }) =>
    expr === undefined ? [] : [{ panel: name, type: "annotation", expr }],
  );
}

/** Matches the metrics that a plain HTTP plan does not have. test/integration/console/dashboards.nightly.test.ts queries them. */
export const OF_FEATURES =
  /loadswarm_(counter_|gauge_|rate_|trend_|operation|delivery_|observed_|planned_vus|threshold_warning|iterations_failed)/;

/** The hidden variables have these values for a small swarm of today's agents that push every five seconds. */
export const HIDDEN = {
  push_seconds: "5",
  stale_seconds: "15",
  totals: "loadswarm_agent",
  named: "loadswarm",
  latency: "loadswarm_agent",
  repeats: "loadswarm",
  restarted: "no-agent-has-restarted",
  restart_step: "1h",
  short_seconds: "12",
  sharp_rate: "irate",
  run_began: "9999999999",
  covers: "part",
  swarm: ".*",
  scenario: ".*",
  request: ".*",
  unreported: "loadswarm",
  __interval: "5s",
  __interval_ms: "5000",
};

export function resolve(expr: string, variables: Readonly<Record<string, string>>): string {
  return interpolate(expr, { ...HIDDEN, ...variables });
}

export interface Selector {
  readonly metric: string;
  readonly labels: readonly string[];
  /** The range of the selector, such as "15s", or "" for an instant selector. */
  readonly window: string;
}

export interface Parsed {
  /** The positions of syntax errors in the query. */
  readonly errors: readonly number[];
  /** The vector selectors of the query, with the labels that they match on. */
  readonly selectors: readonly Selector[];
  /** The labels that the query's by(…) clauses name. */
  readonly grouping: readonly string[];
}

export function parse(expr: string): Parsed {
  const errors: number[] = [];
  const selectors: { metric: string; labels: string[]; window: string }[] = [];
  const grouping: string[] = [];
  let isGrouping = false;
  parser.parse(expr).iterate({
    enter({ name, from, to, type }) {
      const text = expr.slice(from, to);
      if (type.isError) errors.push(from);
      else if (name === "VectorSelector") selectors.push({ metric: "", labels: [], window: "" });
      else if (name === "GroupingLabels") isGrouping = true;
      else if (name === "Identifier" && selectors.at(-1)?.metric === "") selectors.at(-1)!.metric = text;
      else if (name === "LabelName" && isGrouping) grouping.push(text);
      else if (name === "LabelName") selectors.at(-1)?.labels.push(text);
    },
    leave({ name, from, to }) {
      if (name === "GroupingLabels") isGrouping = false;
      if (name === "MatrixSelector") selectors.at(-1)!.window = /\[([^\]]*)\]$/.exec(expr.slice(from, to))?.[1] ?? "";
    },
  });
  return { errors, selectors, grouping };
}
