// Defines the protocols dashboard, which shows one run's messages, streams and calls in protocols other than HTTP.
// Its rows and panels are repeated for the protocols and metrics that the run has, so the others take no room.

import { LEDGER_METRICS } from "../node/plan/syntax/ledger.ts";
import { GRPC_METRICS, LLM_METRICS, SSE_METRICS, WS_METRICS } from "../node/plan/syntax/thresholds.ts";
import { COUNTER, EACH_METRIC, metricVariables, repeatingVariable, TREND } from "./custom-metrics.ts";
import { dashboardOf, type Row } from "./frame.ts";
import { FAILURE_LIMITS, latest, line } from "./panels.ts";
import { F, FAILED, lastInRange, percentiles, perSecond, total } from "./run-queries.ts";
import { labelColumns, rows } from "./tables.ts";
import { countVariables } from "./variables.ts";
import { WEB_VITALS } from "./web-vitals.ts";

const OPERATIONS = "loadswarm_operations_total";
const PROTOCOL = `,protocol="\${protocol}"`;
const NO_OPERATIONS = "No calls or messages were timed in this range";

/** Drivers record their metrics as scripts do, so these are exported like custom metrics, with trends in milliseconds. */
const OF_DRIVERS = [
  ...Object.entries({ ...LEDGER_METRICS, ...WS_METRICS, ...SSE_METRICS, ...GRPC_METRICS }),
  ...LLM_METRICS,
];

const operations = (more = ""): string => total(OPERATIONS, PROTOCOL + more, "method");

const EACH_PROTOCOL: Row = {
  title: "Protocol ${protocol:raw}",
  id: 1,
  repeat: "protocol",
  panels: [
    line(
      {
        title: "Operations per second",
        description:
          "Calls, messages and commands that ended. socket stands for TCP, TLS and UDP, and call for what a script has measured.",
        noValue: NO_OPERATIONS,
        unit: "ops",
        width: 8,
      },
      { expr: perSecond(OPERATIONS, PROTOCOL, "method"), legend: "{{method}}" },
      { expr: perSecond(OPERATIONS, PROTOCOL + FAILED), legend: "failed" },
    ),
    line(
      {
        id: 4,
        title: "Operation duration (p95)",
        description:
          "Time until the reply or acknowledgement that the step waits for. A step that waits for none ends when its bytes are written.",
        noValue: NO_OPERATIONS,
        unit: "s",
        width: 8,
      },
      {
        expr: `histogram_quantile(0.95, ${perSecond("loadswarm_operation_duration_seconds", PROTOCOL, "method")})`,
        legend: "{{method}}",
      },
    ),
    rows(
      {
        title: "Operations",
        description: "Operations that ended in the time range.",
        noValue: NO_OPERATIONS,
        width: 8,
      },
      ...labelColumns("method"),
      { name: "count", expr: operations(), widthPx: 90 },
      {
        name: "failed",
        expr: `(${operations(FAILED)} or 0 * ${operations()}) / ${operations()}`,
        unit: "percentunit",
        limits: FAILURE_LIMITS,
        widthPx: 80,
      },
    ),
  ],
};

const STREAMS: Row = {
  title: "Sessions, streams and messages",
  id: 11,
  panels: [
    line(
      {
        ...EACH_METRIC,
        description: "A metric of the run's summary, over all agents. Sessions and tokens are counted when they end.",
        noValue: "The run has no sessions, streams or subscribers",
        unit: "ms",
      },
      { expr: perSecond(COUNTER), legend: "per second" },
      ...percentiles(TREND),
    ).overrideByQuery("A", [{ id: "unit", value: "suffix:/s" }]),
  ],
};

/** One agent reports the delivery for all, and that agent can change, so the query takes the maximum. */
const delivery = (result: string) =>
  `max by(request) (${latest(`loadswarm_delivery_messages{${F},result="${result}"}`)})`;
const UNDELIVERED = ["missing", "duplicated", "unobserved"];
const NO_SUBSCRIBERS = "The run has no subscribers";

const DELIVERY: Row = {
  title: "Delivery to subscribers",
  id: 6,
  isCollapsed: true,
  panels: [
    line(
      {
        id: 9,
        title: "Missing and duplicated messages (since start)",
        description:
          "Unobserved messages are in flight, or were published while a subscriber was not listening. A loss at the end of a stream shows when the run has ended.",
        noValue: NO_SUBSCRIBERS,
        unit: "locale",
        decimals: 0,
      },
      ...UNDELIVERED.map((result) => ({ expr: `sum(${delivery(result)})`, legend: result })),
    ),
    rows(
      {
        title: "Delivery by subscription (since start)",
        description: "The latest counts of each subscribe step. After the run they equal those of the summary.",
        noValue: NO_SUBSCRIBERS,
        width: 12,
      },
      ...labelColumns("request"),
      ...["received", ...UNDELIVERED].map((name) => ({ name, expr: lastInRange(delivery(name)) })),
    ),
    line(
      {
        id: 20,
        title: "Clock error",
        description: "The agents' clocks may add this much to message_e2e_latency, or take it off.",
        noValue: NO_SUBSCRIBERS,
        unit: "s",
      },
      { expr: `max(${latest(`loadswarm_delivery_clock_error_seconds{${F}}`)})`, legend: "at most" },
    ),
  ],
};

export const protocols = () =>
  dashboardOf({
    uid: "loadswarm-protocols",
    description: "One run: its messages, streams and calls in protocols other than HTTP, and its Web Vitals.",
    from: "now-15m",
    refresh: "30s",
    histogramPoints: 90,
    variables: [
      ...countVariables(F, `${OPERATIONS}{${F}}`),
      repeatingVariable("protocol", `label_values(${OPERATIONS}{${F}}, protocol)`),
      ...metricVariables(OF_DRIVERS.map(([name]) => name).join("|")),
    ],
    rows: [EACH_PROTOCOL, STREAMS, DELIVERY, WEB_VITALS],
  });
