// Provides the panel builders that all dashboards share, so that intervals, legends, thresholds and line styles match.

import type { Builder, Dataquery } from "@grafana/grafana-foundation-sdk/cog";
import * as common from "@grafana/grafana-foundation-sdk/common";
import { type Panel, ThresholdsConfigBuilder, ThresholdsMode } from "@grafana/grafana-foundation-sdk/dashboard";
import * as heatmap from "@grafana/grafana-foundation-sdk/heatmap";
import * as prometheus from "@grafana/grafana-foundation-sdk/prometheus";
import * as stat from "@grafana/grafana-foundation-sdk/stat";
import * as table from "@grafana/grafana-foundation-sdk/table";
import * as timeseries from "@grafana/grafana-foundation-sdk/timeseries";
import { withClassicQuantiles } from "./classic-histograms.ts";
import { ofLatestRepeat } from "./latest-repeat.ts";

/** Refers to the Prometheus data source that the user selects at the top of the dashboard. */
export const DATASOURCE = { type: "prometheus", uid: "${datasource}" };

/** Hidden variables follow the agents' push interval (variables.ts). With Grafana's default, rates would span a minute. */
export const PUSH_INTERVAL = "${push_seconds}s";
export const STALE_AFTER = "${stale_seconds}s";

/** This rate window spans four pushes, and Grafana widens it to suit the zoom level. */
export const W = "[$__rate_interval]";
/** This window covers the selected time range, and is the same at every step of a graph. */
export const WHOLE_RANGE = "[$__range] @ end()";

/** Queries a gauge so that a crashed agent's value disappears after three pushes instead of five minutes. */
export const latest = (selector: string): string => `last_over_time(${selector}[${STALE_AFTER}])`;

/** Queries the ten lines of `expr` that rank highest over the time range. `topk` alone would choose anew at each step. */
export const topTen = (expr: string, rank: string): string => `(${expr}) and topk(10, ${rank})`;

/** Queries the ten lines whose rate is highest over the time range. `of` builds the query for a window. */
export const topRates = (of: (window: string) => string): string => topTen(of(W), of(WHOLE_RANGE));

/** Queries a gauge of the ten agents at which it has had the highest peaks. */
export const topGauges = (selector: string): string =>
  topTen(`max by(instance) (${latest(selector)})`, `max by(instance) (max_over_time(${selector}${WHOLE_RANGE}))`);

/**
 * Queries the planned rate of a run, summed over its agents. A crashed agent's part stays visible for three pushes after other
 * agents have taken it over, and dividing by the sum of all shares cancels that double count. An agent that has left
 * reports a share of zero, so its last rate is left out.
 */
export function plannedRate(run: string): string {
  const share = latest("loadswarm_swarm_share_ratio");
  const rates = `${latest(`\${totals}_target_rate{${run}}`)} unless on(instance) (${share} == 0)`;
  return `sum(${rates}) / (sum(${share} and on(instance) ${latest(`loadswarm_run_info{${run}}`)}) > 0)`;
}

export interface Query {
  readonly expr: string;
  /** The name of the line in the legend. `{{label}}` is replaced by the value of that label. */
  readonly legend: string;
  /** If true, the graph shows the sampled requests of a run with `trace` as dots. */
  readonly hasExemplars?: boolean;
}

export interface PanelOptions {
  /** A panel that has moved to another row keeps its id with this. */
  readonly id?: number;
  readonly title: string;
  /** The description tells a new user what the panel shows and what a bad value means. */
  readonly description: string;
  /** Grafana's id for the unit, such as "s", "reqps" or "percentunit". */
  readonly unit: string;
  /** The width in grid columns, out of 24. */
  readonly width?: number;
  readonly height?: number;
  /**
   * Each limit is a value and the colour that applies from it upwards. Graphs draw limits as dashed lines, and stat
   * panels colour their number.
   */
  readonly limits?: readonly (readonly [number, string])[];
  readonly decimals?: number;
  readonly max?: number;
  /** If true, the axis may extend below 0. */
  readonly isSigned?: boolean;
}

/** Builds a time series panel with one line per series. */
export function line(options: PanelOptions, ...queries: readonly Query[]): timeseries.PanelBuilder {
  const panel = setUp(new timeseries.PanelBuilder(), options, queries, false)
    .drawStyle(common.GraphDrawStyle.Line)
    .lineWidth(1)
    .fillOpacity(8)
    .legend(
      new common.VizLegendOptionsBuilder()
        .displayMode(common.LegendDisplayMode.Table)
        .placement(common.LegendPlacement.Bottom)
        .showLegend(true)
        .calcs(["mean", "max"]),
    )
    .tooltip(new common.VizTooltipOptionsBuilder().mode(common.TooltipDisplayMode.Multi));
  if (options.isSigned !== true) panel.min(0);
  if (options.limits === undefined) return panel;
  return panel.thresholdsStyle(
    new common.GraphThresholdsStyleConfigBuilder().mode(common.GraphThresholdsStyleMode.Dashed),
  );
}

/** Builds a time series panel in which the series are stacked to show parts of a whole. */
export function stacked(options: PanelOptions, ...queries: readonly Query[]): timeseries.PanelBuilder {
  return line(options, ...queries)
    .stacking(new common.StackingConfigBuilder().mode(common.StackingMode.Normal))
    .fillOpacity(40);
}

/** Builds a stat panel that shows a single number from an instant query. */
export function number(options: PanelOptions, expr: string, legend = ""): stat.PanelBuilder {
  const panel = setUp(new stat.PanelBuilder(), { width: 4, height: 4, ...options }, [{ expr, legend }], true);
  return panel
    .reduceOptions(new common.ReduceDataOptionsBuilder().calcs(["lastNotNull"]).values(false))
    .graphMode(common.BigValueGraphMode.None);
}

/** Builds a heatmap panel that shows a histogram over time. */
export function heat(options: PanelOptions, expr: string): heatmap.PanelBuilder {
  return setUp(new heatmap.PanelBuilder(), options, [{ expr, legend: "{{le}}" }], false)
    .calculate(false)
    .color(new heatmap.HeatmapColorOptionsBuilder().mode(heatmap.HeatmapColorMode.Scheme).scheme("Oranges").steps(64))
    .yAxis(new heatmap.YAxisConfigBuilder().unit(options.unit));
}

export interface Column {
  readonly name: string;
  readonly unit: string;
  readonly expr: string;
}

/** Builds a table panel with a row for each combination of labels and a column for each query. */
export function rows(options: Omit<PanelOptions, "unit">, ...columns: readonly Column[]): table.PanelBuilder {
  const queries = columns.map(({ expr, name }) => ({ expr, legend: name }));
  // Grafana adds the query's letter to the name of a column only if the panel has several queries.
  const renameByName = Object.fromEntries(
    columns.map(({ name }, i) => [columns.length === 1 ? "Value" : `Value #${refId(i)}`, name]),
  );
  const panel = setUp(new table.PanelBuilder(), { width: 24, unit: "short", ...options }, queries, true)
    .withTransformation({ id: "merge", options: {} })
    .withTransformation({ id: "organize", options: { excludeByName: { Time: true }, renameByName } });
  for (const { name, unit } of columns) panel.overrideByName(name, [{ id: "unit", value: unit }]);
  return panel;
}

/** Lists the methods that the builders of all panel types have in common. */
interface AnyPanelBuilder extends Builder<Panel> {
  title(title: string): this;
  description(description: string): this;
  unit(unit: string): this;
  span(width: number): this;
  height(height: number): this;
  datasource(datasource: common.DataSourceRef): this;
  id(id: number): this;
  interval(interval: string): this;
  decimals(decimals: number): this;
  max(max: number): this;
  thresholds(thresholds: ThresholdsConfigBuilder): this;
  withTarget(target: Builder<Dataquery>): this;
}

function setUp<P extends AnyPanelBuilder>(
  panel: P,
  options: PanelOptions,
  queries: readonly Query[],
  isInstant: boolean,
): P {
  const { id, title, description, unit, width = 12, height = 8, limits = [], decimals, max } = options;
  panel
    .title(title)
    .description(description)
    .unit(unit)
    .span(width)
    .height(height)
    .datasource(DATASOURCE)
    .interval("5s");
  if (id !== undefined) panel.id(id);
  if (decimals !== undefined) panel.decimals(decimals);
  if (max !== undefined) panel.max(max);
  // A panel without thresholds would get Grafana's default, which is red from 80 upwards.
  const steps = [{ value: null, color: "green" }, ...limits.map(([value, color]) => ({ value, color }))];
  panel.thresholds(new ThresholdsConfigBuilder().mode(ThresholdsMode.Absolute).steps(steps));
  queries.forEach(({ expr, legend, hasExemplars }, i) => {
    const target = new prometheus.DataqueryBuilder()
      .expr(ofLatestRepeat(withClassicQuantiles(expr)))
      .legendFormat(legend)
      .refId(refId(i))
      .datasource(DATASOURCE);
    if (hasExemplars === true) target.exemplar(true);
    // In this format Grafana subtracts the cumulative buckets of a classic histogram from each other.
    if (panel instanceof heatmap.PanelBuilder) target.format(prometheus.PromQueryFormat.Heatmap);
    panel.withTarget(isInstant ? target.instant().format(prometheus.PromQueryFormat.Table) : target.range());
  });
  return panel;
}

const refId = (index: number): string => String.fromCharCode(65 + index);
