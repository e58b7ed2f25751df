// Defines the row of the run overview that shows a script's custom metrics, and the variables that choose them.

import type { Row } from "./frame.ts";
import { latest, line, number } from "./panels.ts";
import { F, lastInRange, percentiles, perSecond, total } from "./run-queries.ts";
import { choice, queryVariable } from "./variables.ts";

/** Returns a variable that lists the run's metrics of one type, under the names that the script gave them. */
const metricVariable = (type: string, label: string, ending: string, suffix: string) =>
  queryVariable(type, label, `label_values({__name__=~"loadswarm_${type}_.*${ending}",${F}}, __name__)`).regex(
    `/^loadswarm_${type}_(.+?)${suffix}$/`,
  );

export const customVariables = () => [
  metricVariable("counter", "Counter", "_total", "_total"),
  metricVariable("gauge", "Gauge", ".", ""),
  metricVariable("rate", "Rate", "_total", "_total"),
  // A classic histogram has three names. Only one is listed, because a native trend may end in _count or _sum itself.
  choice("trend_ending", "last_over_time(loadswarm_event_loop_delay_seconds_count[$__range])", "_bucket", "."),
  metricVariable("trend", "Trend", "${trend_ending}", "(?:_bucket)?"),
];

const COUNTER = "loadswarm_counter_${counter}_total";
const GAUGE = latest(`loadswarm_gauge_\${gauge}{${F}}`);
const RATE = "loadswarm_rate_${rate}_total";
const TREND = "loadswarm_trend_${trend}";
const PASSED = `,result="pass"`;

export const CUSTOM_METRICS: Row = {
  title: "Custom metrics",
  id: 400,
  isCollapsed: true,
  panels: [
    number(
      {
        title: "Counter $counter: count",
        description: "Sum over all agents. After a negative amount, an agent's part stays at its highest value.",
        unit: "locale",
        width: 6,
      },
      total(COUNTER),
    ),
    number(
      {
        title: "Gauge $gauge (latest)",
        description: "The highest of the agents' last values in the time range.",
        unit: "locale",
        width: 6,
      },
      lastInRange(`max(${GAUGE})`),
    ),
    number(
      {
        title: "Rate $rate: overall",
        description: "Fraction of the added values that were true or not zero.",
        unit: "percentunit",
        decimals: 2,
        width: 6,
      },
      `${total(RATE, PASSED)} / ${total(RATE)}`,
    ),
    number(
      {
        title: "Trend $trend: p95",
        description: "The unit is that in which the script recorded the values.",
        unit: "locale",
        width: 6,
      },
      `histogram_quantile(0.95, sum(rate(${TREND}{${F}}[$__range])))`,
    ),
    line(
      {
        title: "Counter $counter per second",
        description: "Choose the counter at the top of the dashboard.",
        unit: "locale",
      },
      { expr: perSecond(COUNTER, "", "scenario"), legend: "{{scenario}}" },
    ),
    line(
      {
        title: "Gauge $gauge",
        description: "Each agent reports the latest value that it has set, so the lines show their range.",
        unit: "locale",
        isSigned: true,
      },
      ...["min", "avg", "max"].map((name) => ({ expr: `${name}(${GAUGE})`, legend: name })),
    ),
    line(
      {
        title: "Rate $rate",
        description: "Fraction of the added values that were true or not zero.",
        unit: "percentunit",
        max: 1,
      },
      { expr: `${perSecond(RATE, PASSED, "scenario")} / ${perSecond(RATE, "", "scenario")}`, legend: "{{scenario}}" },
    ),
    line(
      {
        title: "Trend $trend",
        description: "Percentiles over all agents, in the unit in which the script recorded the values.",
        unit: "locale",
        isSigned: true,
      },
      ...percentiles(TREND),
    ),
  ],
};
