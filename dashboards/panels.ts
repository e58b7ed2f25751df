// Provides the panel builders that all dashboards share, so that intervals, legends, thresholds and line styles match.

import type { Builder, Dataquery } from "@grafana/grafana-foundation-sdk/cog";
import * as common from "@grafana/grafana-foundation-sdk/common";
import {
  type DynamicConfigValue,
  MappingType,
  type Panel,
  SpecialValueMatch,
  ThresholdsConfigBuilder,
  ThresholdsMode,
  type ValueMapping,
} from "@grafana/grafana-foundation-sdk/dashboard";
import * as heatmap from "@grafana/grafana-foundation-sdk/heatmap";
import * as prometheus from "@grafana/grafana-foundation-sdk/prometheus";
import * as stat from "@grafana/grafana-foundation-sdk/stat";
import * as table from "@grafana/grafana-foundation-sdk/table";
import * as timeseries from "@grafana/grafana-foundation-sdk/timeseries";
import { withClassicQuantiles } from "./classic-histograms.ts";
import { withRatesOfLatestRepeat } from "./latest-repeat.ts";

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
 * Queries the planned rate of a run as a mean over a window, so that it lags on a ramp as much as a measured rate does.
 * The agents' rates and shares are added up over the same pushes, so a crashed agent's part is not counted twice.
 */
export function plannedRate(run: string, window: string): string {
  const shares = `sum_over_time(loadswarm_swarm_share_ratio${window}) and on(instance) count_over_time(loadswarm_run_info{${run}}${window})`;
  return `sum(sum_over_time(\${totals}_target_rate{${run}}${window})) / (sum(${shares}) > 0)`;
}

type Limits = readonly (readonly [value: number, colour: string])[];

/** These limits colour a fraction of failures. */
export const FAILURE_LIMITS: Limits = [
  [0.001, "orange"],
  [0.01, "red"],
];

/** A line with one of these names has the same colour in every graph. */
const COLOURS: Readonly<Record<string, string>> = {
  planned: "text",
  started: "blue",
  active: "blue",
  agents: "blue",
  dropped: "orange",
  failed: "red",
  p50: "green",
  p95: "blue",
  p99: "orange",
  "p99.9": "purple",
  "2xx": "green",
  "3xx": "blue",
  "4xx": "yellow",
  "5xx": "dark-red",
  none: "purple",
};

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
  /** Grafana's id for the unit, such as "s" or "percentunit". Counts have "locale", which shows every digit. */
  readonly unit: string;
  /** The width in grid columns, out of 24. */
  readonly width?: number;
  readonly height?: number;
  /**
   * Each limit is a value and the colour that applies from it upwards. Graphs draw limits as dashed lines, and stat
   * panels colour their number.
   */
  readonly limits?: Limits;
  /** The colour below the first limit. The default is green, or that of plain text if there are no limits. */
  readonly colour?: string;
  /** Grafana shows this in place of "No data". */
  readonly noValue?: string;
  /** Shows words in place of numbers. */
  readonly mappings?: ValueMapping[];
  readonly decimals?: number;
  readonly max?: number;
  /** If true, the axis may extend below 0. */
  readonly isSigned?: boolean;
}

const DASHED = [
  { id: "custom.lineStyle", value: { fill: "dash", dash: [10, 10] } },
  { id: "custom.fillOpacity", value: 0 },
];

/** A percentile or a fraction of no requests is NaN. */
const NAN_AS_DASH: ValueMapping = {
  type: MappingType.SpecialValue,
  options: { match: SpecialValueMatch.NotANumber, result: { text: "–", color: "text" } },
};

/** Builds a time series panel with one line per series. */
export function line(options: PanelOptions, ...queries: readonly Query[]): timeseries.PanelBuilder {
  // A table beside the graph holds ten names, while a list below it leaves most room for the lines.
  const isTopTen = queries.some(({ expr }) => expr.includes("topk("));
  const panel = setUp(new timeseries.PanelBuilder(), options, queries, false)
    .drawStyle(common.GraphDrawStyle.Line)
    .lineWidth(1)
    .fillOpacity(isTopTen ? 0 : 8)
    .legend(
      new common.VizLegendOptionsBuilder()
        .displayMode(isTopTen ? common.LegendDisplayMode.Table : common.LegendDisplayMode.List)
        .placement(isTopTen ? common.LegendPlacement.Right : common.LegendPlacement.Bottom)
        .showLegend(true)
        .calcs(isTopTen ? ["mean", "max"] : ["max"]),
    )
    .tooltip(new common.VizTooltipOptionsBuilder().mode(common.TooltipDisplayMode.Multi));
  for (const [name, fixedColor] of Object.entries(COLOURS)) {
    const isDrawn = ({ legend }: Query): boolean =>
      legend === name || (legend === "{{status_class}}" && /^(\dxx|none)$/.test(name));
    if (!queries.some(isDrawn)) continue;
    const style = name === "planned" ? DASHED : [];
    panel.overrideByName(name, [{ id: "color", value: { mode: "fixed", fixedColor } }, ...style]);
  }
  if (options.isSigned !== true) panel.min(0);
  // Grafana would draw a fraction that stays 0 on an axis up to 10,000 %.
  if (options.unit === "percentunit") panel.axisSoftMax(0.02);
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
  const panel = setUp(new stat.PanelBuilder(), { width: 4, height: 3, ...options }, [{ expr, legend }], true);
  return panel
    .mappings([...(options.mappings ?? []), NAN_AS_DASH])
    .reduceOptions(new common.ReduceDataOptionsBuilder().calcs(["lastNotNull"]).values(false))
    .graphMode(common.BigValueGraphMode.None);
}

/** Builds a heatmap panel that shows a histogram over time. `ofRanges` queries the buckets of VictoriaMetrics, which are not cumulative. */
export function heat(options: PanelOptions, expr: string, ofRanges: string): heatmap.PanelBuilder {
  const queries = [expr, ofRanges].map((one) => ({ expr: one, legend: "{{le}}" }));
  return setUp(new heatmap.PanelBuilder(), options, queries, false)
    .calculate(false)
    .color(new heatmap.HeatmapColorOptionsBuilder().mode(heatmap.HeatmapColorMode.Scheme).scheme("Oranges").steps(64))
    .yAxis(new heatmap.YAxisConfigBuilder().unit(options.unit));
}

/** A column has a query, or is the ratio of two other columns, which Grafana computes. */
export type Column = { readonly name: string; readonly unit: string; readonly limits?: Limits } & (
  | { readonly expr: string }
  | { readonly ratio: readonly [dividend: string, divisor: string] }
);

interface TableOptions extends Omit<PanelOptions, "unit"> {
  /** The rows are sorted by this column, a label in ascending and a number in descending order. */
  readonly sortBy?: string;
}

/** Builds a table panel with a row for each combination of the labels by which the first column is grouped. */
export function rows(options: TableOptions, ...columns: readonly Column[]): table.PanelBuilder {
  const queries = columns.flatMap((column) => ("expr" in column ? { expr: column.expr, legend: column.name } : []));
  // Grafana adds the query's letter to the name of a column only if the panel has several queries.
  const fieldOf = (name: string): string => {
    const index = queries.findIndex(({ legend }) => legend === name);
    if (index < 0) return name;
    return queries.length === 1 ? "Value" : `Value #${refId(index)}`;
  };
  const panel = setUp(new table.PanelBuilder(), { width: 24, unit: "locale", ...options }, queries, true)
    .mappings([NAN_AS_DASH])
    .withTransformation({ id: "merge", options: {} });
  for (const column of columns) {
    panel.overrideByName(column.name, propertiesOf(column));
    if (!("ratio" in column)) continue;
    const [left, right] = column.ratio.map(fieldOf);
    const binary = { left, operator: "/", right };
    panel.withTransformation({ id: "calculateField", options: { mode: "binary", binary, alias: column.name } });
  }
  const labels = / by\(([^)]*)\)/.exec(queries[0]!.expr)![1]!.split(", ");
  if (options.sortBy !== undefined)
    panel.sortBy([
      new common.TableSortByFieldStateBuilder().displayName(options.sortBy).desc(!labels.includes(options.sortBy)),
    ]);
  // The builder adds an empty footer to the options, which Grafana 13 no longer has.
  delete panel.build().options?.footer;
  const fields = [...labels, ...columns.map(({ name }) => fieldOf(name))];
  const indexByName = Object.fromEntries(fields.map((field, i) => [field, i]));
  const renameByName = Object.fromEntries(queries.map(({ legend }) => [fieldOf(legend), legend]));
  return panel.withTransformation({
    id: "organize",
    options: { excludeByName: { Time: true }, indexByName, renameByName },
  });
}

function propertiesOf({ unit, limits }: Column): DynamicConfigValue[] {
  const properties: DynamicConfigValue[] = [{ id: "unit", value: unit }];
  if (unit === "percentunit") properties.push({ id: "decimals", value: 2 });
  if (limits === undefined) return properties;
  return [
    ...properties,
    { id: "thresholds", value: thresholdsOf(limits).build() },
    { id: "custom.cellOptions", value: { type: "color-text" } },
  ];
}

function thresholdsOf(limits: Limits = [], colour = limits.length === 0 ? "text" : "green"): ThresholdsConfigBuilder {
  const steps = [{ value: null, color: colour }, ...limits.map(([value, color]) => ({ value, color }))];
  return new ThresholdsConfigBuilder().mode(ThresholdsMode.Absolute).steps(steps);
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
  noValue(text: string): this;
  thresholds(thresholds: ThresholdsConfigBuilder): this;
  withTarget(target: Builder<Dataquery>): this;
}

function setUp<P extends AnyPanelBuilder>(
  panel: P,
  options: PanelOptions,
  queries: readonly Query[],
  isInstant: boolean,
): P {
  const { id, title, description, unit, width = 12, height = 8, limits, colour, decimals, max, noValue } = options;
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
  if (noValue !== undefined) panel.noValue(noValue);
  // A panel without thresholds would get Grafana's default, which is red from 80 upwards.
  panel.thresholds(thresholdsOf(limits, colour));
  queries.forEach(({ expr, legend, hasExemplars }, i) => {
    const target = new prometheus.DataqueryBuilder()
      .expr(withRatesOfLatestRepeat(withClassicQuantiles(expr)))
      .legendFormat(legend)
      .refId(refId(i))
      .datasource(DATASOURCE);
    if (hasExemplars === true) target.exemplar(true);
    // In this format Grafana subtracts the cumulative buckets of a classic histogram from each other.
    if (panel instanceof heatmap.PanelBuilder && i === 0) target.format(prometheus.PromQueryFormat.Heatmap);
    panel.withTarget(isInstant ? target.instant().format(prometheus.PromQueryFormat.Table) : target.range());
  });
  return panel;
}

const refId = (index: number): string => String.fromCharCode(65 + index);
