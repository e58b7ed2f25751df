// Builds a panel for each metric that a run has recorded as scripts do. Grafana repeats a panel for each value of a
// hidden variable, which lists the run's metrics of one type.

import { VariableHide } from "@grafana/grafana-foundation-sdk/dashboard";
import type { Row } from "./frame.ts";
import { latest, line, number } from "./panels.ts";
import { F, lastInRange, percentiles, perSecond, SCENARIO, total } from "./run-queries.ts";
import { choice, queryVariable, type Variable } from "./variables.ts";

/** `names` is a regular expression for the names that the test gave its metrics. */
export function metricVariable(type: "counter" | "gauge" | "rate" | "trend", names = ".+"): Variable {
  const [ending, suffix] = {
    counter: ["_total"],
    rate: ["_total"],
    gauge: [""],
    trend: ["${trend_ending}", "(?:_bucket)?"],
  }[type];
  const series = `{__name__=~"loadswarm_${type}_(?:${names})${ending}",${F}}`;
  return repeatingVariable(type, `label_values(${series}, __name__)`).regex(
    `/^loadswarm_${type}_(.+?)${suffix ?? ending}$/`,
  );
}

export const repeatingVariable = (name: string, query: string) =>
  queryVariable(name, name, query)
    .hide(VariableHide.HideVariable)
    .multi(true)
    .includeAll(true)
    .current({ text: "All", value: "$__all" });

/** A classic histogram has three names. Only one is listed, because a native trend may end in _count or _sum itself. */
export const trendEndingVariable = (): Variable =>
  choice("trend_ending", "last_over_time(loadswarm_event_loop_delay_seconds_count[$__range])", "_bucket", ".*");

export const customVariables = (): Variable[] => [
  trendEndingVariable(),
  ...(["counter", "gauge", "rate", "trend"] as const).map((type) => metricVariable(type)),
];

export const COUNTER = "loadswarm_counter_${counter}_total";
export const TREND = "loadswarm_trend_${trend}";
const GAUGE = latest(`loadswarm_gauge_\${gauge}{${F}${SCENARIO}}`);
const RATE = "loadswarm_rate_${rate}_total";

const PASSED = `${SCENARIO},result="pass"`;

/** A type that the test does not use still has one panel, which says so. */
const ofType = (type: string) => ({ repeat: type, noValue: `no ${type}s`, unit: "locale" });

export const CUSTOM_METRICS: Row = {
  title: "Custom metrics",
  id: 400,
  isCollapsed: true,
  panels: [
    number(
      { ...ofType("counter"), title: "Counter $counter: count", description: "Sum over all agents in the time range." },
      total(COUNTER, SCENARIO),
    ),
    number(
      {
        ...ofType("gauge"),
        title: "Gauge $gauge (latest)",
        description: "The highest of the agents' last values in the time range.",
      },
      lastInRange(`max(${GAUGE})`),
    ),
    number(
      {
        ...ofType("rate"),
        title: "Rate $rate: overall",
        description: "Fraction of the added values that were true or not zero.",
        unit: "percentunit",
        decimals: 2,
      },
      `${total(RATE, PASSED)} / ${total(RATE, SCENARIO)}`,
    ),
    number(
      {
        ...ofType("trend"),
        title: "Trend $trend: p95",
        description: "The unit is that in which the script recorded the values.",
      },
      `histogram_quantile(0.95, sum(rate(${TREND}{${F}${SCENARIO}}[$__range])))`,
    ),
    line(
      {
        title: "Counter $counter per second",
        description: "After a negative amount, an agent's part stays at its highest value.",
        ...ofType("counter"),
      },
      { expr: perSecond(COUNTER, SCENARIO, "scenario"), legend: "{{scenario}}" },
    ),
    line(
      {
        title: "Gauge $gauge",
        description: "Each agent reports the latest value that it has set, so the lines show their range.",
        ...ofType("gauge"),
        isSigned: true,
      },
      ...["min", "avg", "max"].map((name) => ({ expr: `${name}(${GAUGE})`, legend: name })),
    ),
    line(
      {
        title: "Rate $rate",
        description: "Fraction of the added values that were true or not zero.",
        ...ofType("rate"),
        unit: "percentunit",
        max: 1,
      },
      {
        expr: `${perSecond(RATE, PASSED, "scenario")} / ${perSecond(RATE, SCENARIO, "scenario")}`,
        legend: "{{scenario}}",
      },
    ),
    line(
      {
        title: "Trend $trend",
        description: "Percentiles over all agents, in the unit in which the script recorded the values.",
        ...ofType("trend"),
        isSigned: true,
      },
      ...percentiles(TREND, SCENARIO),
    ),
  ],
};
