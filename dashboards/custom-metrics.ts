// Builds panels for the metrics that a run has recorded as scripts do. Grafana repeats a panel for each value of the
// hidden variable `metric`. Each panel has the queries of all four types, of which one has a result.

import { BigValueTextMode } from "@grafana/grafana-foundation-sdk/common";
import { VariableHide } from "@grafana/grafana-foundation-sdk/dashboard";
import type { Row } from "./frame.ts";
import { latest, line, number } from "./panels.ts";
import { withLabel } from "./promql.ts";
import { F, lastInRange, percentiles, perSecond, SCENARIO, total } from "./run-queries.ts";
import { choice, queryVariable, type Variable } from "./variables.ts";

export const repeatingVariable = (name: string, query: string) =>
  queryVariable(name, name, query)
    .hide(VariableHide.HideVariable)
    .multi(true)
    .includeAll(true)
    .current({ text: "All", value: "$__all" });

/** `names` is a regular expression for the names that the test gave its metrics. */
export function metricVariables(names = ".+"): Variable[] {
  const series = `loadswarm_((counter|rate)_(${names})_total|gauge_(${names})|trend_(${names})\${trend_ending})`;
  const suffix = "(?<!^loadswarm_(?:gauge|trend)_.*)_total|(?<=^loadswarm_trend_.*)_bucket";
  return [
    // A classic histogram has three names. Only one is listed, because a native trend may end in _count or _sum itself.
    choice("trend_ending", "last_over_time(loadswarm_event_loop_delay_seconds_count[$__range])", "_bucket", ".{0}"),
    repeatingVariable("metric", `label_values({__name__=~"${series}",${F}}, __name__)`).regex(
      `/^loadswarm_[a-z]+_(.+?)(?:${suffix})?$/`,
    ),
  ];
}

/** Without the format, a panel of a run that has no metrics would have the title "All". */
export const EACH_METRIC = { title: "${metric:raw}", repeat: "metric" };
export const COUNTER = "loadswarm_counter_${metric}_total";
export const TREND = "loadswarm_trend_${metric}";
const GAUGE = latest(`loadswarm_gauge_\${metric}{${F}${SCENARIO}}`);
const RATE = "loadswarm_rate_${metric}_total";
const PASSED = `${SCENARIO},result="pass"`;

const FIGURES = {
  count: total(COUNTER, SCENARIO),
  latest: lastInRange(`max(${GAUGE})`),
  "% true": `100 * ${total(RATE, PASSED)} / ${total(RATE, SCENARIO)}`,
  p95: `histogram_quantile(0.95, sum(rate(${TREND}{${F}${SCENARIO}}[$__range])))`,
};
const COMMON = { ...EACH_METRIC, noValue: "The test has no custom metrics", unit: "locale" };

export const CUSTOM_METRICS: Row = {
  title: "Custom metrics",
  id: 400,
  isCollapsed: true,
  panels: [
    number(
      {
        ...COMMON,
        description: "Covers all agents and the time range. A gauge shows the highest of the agents' last values.",
      },
      Object.entries(FIGURES)
        .map(([figure, expr]) => withLabel(expr, "figure", figure))
        .join(" or "),
      "{{figure}}",
    ).textMode(BigValueTextMode.ValueAndName),
    line(
      {
        ...COMMON,
        description:
          "A gauge shows the range of the agents' latest values, and a trend has the unit in which the script recorded it. After a negative amount, an agent's part of a counter stays at its highest value.",
        isSigned: true,
      },
      { expr: perSecond(COUNTER, SCENARIO), legend: "per second" },
      ...["min", "avg", "max"].map((name) => ({ expr: `${name}(${GAUGE})`, legend: name })),
      { expr: `100 * ${perSecond(RATE, PASSED)} / ${perSecond(RATE, SCENARIO)}`, legend: "% true" },
      ...percentiles(TREND, SCENARIO),
    ),
  ],
};
