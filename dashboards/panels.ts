// Provides the panel builders that all dashboards share, so that intervals, legends, thresholds and line styles match.

import type { Builder, Dataquery } from "@grafana/grafana-foundation-sdk/cog";
import * as common from "@grafana/grafana-foundation-sdk/common";
import {
  FieldColorBuilder,
  FieldColorModeId,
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
import * as statetimeline from "@grafana/grafana-foundation-sdk/statetimeline";
import * as table from "@grafana/grafana-foundation-sdk/table";
import * as timeseries from "@grafana/grafana-foundation-sdk/timeseries";
import * as trend from "@grafana/grafana-foundation-sdk/trend";
import { withClassicQuantiles } from "./classic-histograms.ts";
import { withRatesOfChosenRepeat } from "./repeats.ts";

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
export function plannedRate(run: string, window: string, more = ""): string {
  const shares = `sum_over_time(loadswarm_swarm_share_ratio${window}) and on(instance) count_over_time(loadswarm_run_info{${run}}${window})`;
  return `sum(sum_over_time(\${totals}_target_rate{${run}${more}}${window})) / (sum(${shares}) > 0)`;
}

export type Limits = readonly (readonly [value: number, colour: string])[];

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
  "p95 of successful": "text",
  "planned VUs": "text",
  "active VUs": "purple",
  base: "text",
  run: "blue",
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
  /** The colour below the first limit. The default is that of plain text, because green is for a verdict. */
  readonly colour?: string;
  /** Grafana shows this in place of "No data". */
  readonly noValue?: string;
  /** Shows words in place of numbers. */
  readonly mappings?: ValueMapping[];
  readonly decimals?: number;
  readonly max?: number;
  /** If true, the axis may extend below 0. */
  readonly isSigned?: boolean;
  /** Grafana shows the panel once for each value of this variable. */
  readonly repeat?: string;
}

const DASHED = [
  { id: "custom.lineStyle", value: { fill: "dash", dash: [10, 10] } },
  { id: "custom.fillOpacity", value: 0 },
];

/** A percentile or a fraction of no requests is NaN. */
export const NAN_AS_DASH: ValueMapping = {
  type: MappingType.SpecialValue,
  options: { match: SpecialValueMatch.NullAndNan, result: { text: "–", color: "text" } },
};

const IS_DASHED = /^(planned.*|base|p95 of successful)$/;

/** Builds a time series panel with one line per series. */
export function line(options: PanelOptions, ...queries: readonly Query[]): timeseries.PanelBuilder {
  return asGraph(setUp(new timeseries.PanelBuilder(), options, queries, false), options, queries);
}

/**
 * Builds a graph whose x-axis has the seconds that the query `elapsed` returns. Each query is a subquery with its own
 * times, so the time range plays no part.
 */
export function overElapsedTime(
  options: PanelOptions,
  elapsed: string,
  ...lines: readonly Query[]
): trend.PanelBuilder {
  const x = "since the start";
  const panel = setUp(new trend.PanelBuilder(), options, [{ expr: elapsed, legend: x }, ...lines], true);
  return asGraph(panel, options, lines)
    .withTransformation({ id: "joinByField", options: { byField: "Time", mode: "outer" } })
    .withTransformation({ id: "organize", options: { excludeByName: { Time: true } } })
    .xField(x)
    .overrideByName(x, [{ id: "unit", value: "suffix:s" }]);
}

function asGraph<P extends timeseries.PanelBuilder | trend.PanelBuilder>(
  panel: P,
  options: PanelOptions,
  queries: readonly Query[],
): P {
  // A table beside the graph holds ten names, while a list below it leaves most room for the lines.
  const isTopTen = queries.some(({ expr }) => expr.includes("topk(10"));
  const legend = new common.VizLegendOptionsBuilder()
    .displayMode(isTopTen ? common.LegendDisplayMode.Table : common.LegendDisplayMode.List)
    .placement(isTopTen ? common.LegendPlacement.Right : common.LegendPlacement.Bottom)
    .showLegend(true)
    // A mean of percentiles would be no percentile.
    .calcs(isTopTen ? ["max"] : []);
  panel.drawStyle(common.GraphDrawStyle.Line);
  panel.pointSize(2);
  panel.lineWidth(1);
  panel.fillOpacity(isTopTen ? 0 : 8);
  panel.legend(legend);
  panel.tooltip(new common.VizTooltipOptionsBuilder().mode(common.TooltipDisplayMode.Multi));
  for (const { legend: name } of queries.filter((query) => query.legend in COLOURS)) {
    const colour = { id: "color", value: { mode: "fixed", fixedColor: COLOURS[name] } };
    panel.overrideByName(name, [colour, ...(IS_DASHED.test(name) ? DASHED : [])]);
  }
  if (options.isSigned !== true) panel.min(0);
  // Grafana would draw a line that stays 0 on an axis up to 100, which for a fraction is 10,000 %.
  const softMax = { percentunit: 0.02, s: 0.001 }[options.unit] ?? (options.decimals === 0 ? 5 : 1);
  panel.axisSoftMax(options.max ?? softMax);
  if (options.limits !== undefined)
    panel.thresholdsStyle(new common.GraphThresholdsStyleConfigBuilder().mode(common.GraphThresholdsStyleMode.Dashed));
  return panel;
}

/** Builds a time series panel in which the series are stacked to show parts of a whole. */
export function stacked(options: PanelOptions, ...queries: readonly Query[]): timeseries.PanelBuilder {
  return line(options, ...queries)
    .stacking(new common.StackingConfigBuilder().mode(common.StackingMode.Normal))
    // The top of a stack would outline all that lies below it in its own colour.
    .lineWidth(0)
    .fillOpacity(70);
}

/** Builds a stat panel that shows a single number from an instant query. */
export function number(options: PanelOptions, expr: string, legend = ""): stat.PanelBuilder {
  const panel = setUp(
    new stat.PanelBuilder(),
    { width: 4, height: 3, noValue: "–", ...options },
    [{ expr, legend }],
    true,
  );
  return panel
    .mappings([...(options.mappings ?? []), NAN_AS_DASH])
    .reduceOptions(new common.ReduceDataOptionsBuilder().calcs(["lastNotNull"]).values(false))
    .graphMode(common.BigValueGraphMode.None);
}

/** Builds a stat panel that shows a label of an instant query's series. */
export function word(options: Omit<PanelOptions, "unit">, expr: string, label: string): stat.PanelBuilder {
  const field = new common.ReduceDataOptionsBuilder().calcs(["lastNotNull"]).values(false).fields(`/^${label}$/`);
  return number({ ...options, unit: "string" }, expr).reduceOptions(field);
}

/** Builds a panel with a bar for each series, whose colour shows the state that `mappings` give each value. */
export function states(options: Omit<PanelOptions, "unit">, query: Query): statetimeline.PanelBuilder {
  const panel = setUp(new statetimeline.PanelBuilder(), { ...options, unit: "none" }, [query], false)
    .mappings(options.mappings ?? [])
    .colorScheme(new FieldColorBuilder().mode(FieldColorModeId.Fixed))
    .showValue(common.VisibilityMode.Never)
    .mergeValues(true)
    .legend(
      new common.VizLegendOptionsBuilder()
        .showLegend(true)
        .displayMode(common.LegendDisplayMode.List)
        .placement(common.LegendPlacement.Bottom),
    );
  // The builder asks for pages, whose buttons would take the room of two bars.
  delete panel.build().options?.perPage;
  return panel;
}

/** Builds a heatmap panel that shows a histogram over time. `ofRanges` queries the buckets of VictoriaMetrics, which are not cumulative. */
export function heat(options: PanelOptions, expr: string, ofRanges: string): heatmap.PanelBuilder {
  const queries = [expr, ofRanges].map((one) => ({ expr: one, legend: "{{le}}" }));
  return setUp(new heatmap.PanelBuilder(), options, queries, false)
    .calculate(false)
    .cellValues(new heatmap.CellValuesBuilder().unit("reqps"))
    .color(new heatmap.HeatmapColorOptionsBuilder().mode(heatmap.HeatmapColorMode.Scheme).scheme("Oranges").steps(64))
    .yAxis(new heatmap.YAxisConfigBuilder().unit(options.unit));
}

export function thresholdsOf(limits: Limits = [], colour = "text"): ThresholdsConfigBuilder {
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
  repeat(variable: string): this;
  maxPerRow(count: number): this;
  thresholds(thresholds: ThresholdsConfigBuilder): this;
  withTarget(target: Builder<Dataquery>): this;
}

export function setUp<P extends AnyPanelBuilder>(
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
  if (options.repeat !== undefined) panel.repeat(options.repeat).maxPerRow(3).span(24);
  // A panel without thresholds would get Grafana's default, which is red from 80 upwards.
  panel.thresholds(thresholdsOf(limits, colour));
  queries.forEach(({ expr, legend, hasExemplars }, i) => {
    const target = new prometheus.DataqueryBuilder()
      .expr(withRatesOfChosenRepeat(withClassicQuantiles(expr)))
      .legendFormat(legend)
      .refId(refId(i))
      .datasource(DATASOURCE);
    if (hasExemplars === true) target.exemplar(true);
    // In this format Grafana subtracts the cumulative buckets of a classic histogram from each other.
    if (panel instanceof heatmap.PanelBuilder && i === 0) target.format(prometheus.PromQueryFormat.Heatmap);
    // A legend names a series, while a table has the labels as its columns.
    if (isInstant && (legend === "" || panel instanceof table.PanelBuilder))
      target.format(prometheus.PromQueryFormat.Table);
    panel.withTarget(isInstant ? target.instant() : target.range());
  });
  return panel;
}

export const refId = (index: number): string => String.fromCharCode(65 + index);
