// Defines the protocols dashboard, which shows one run's messages, streams and calls in protocols other than HTTP.

import { dashboardOf, type Row } from "./frame.ts";
import { latest, line, rows } from "./panels.ts";
import { F, FAILED, lastInRange, percentiles, perSecond, total } from "./run-queries.ts";
import { countVariables, runVariable } from "./variables.ts";

const OPERATIONS = "loadswarm_operations_total";
const DURATION = "loadswarm_operation_duration_seconds";
const BY_METHOD = "protocol, method";
const PUBLISH = `,method="PUBLISH"`;
const GRPC = `,protocol="grpc"`;

/** Drivers record their metrics as scripts do, so these are exported like custom metrics, with trends in milliseconds. */
const counter = (metric: string) => perSecond(`loadswarm_counter_${metric}_total`);
const trend = (metric: string) => percentiles(`loadswarm_trend_${metric}`);

const ALL: Row = {
  title: "All protocols other than HTTP",
  id: 1,
  panels: [
    line(
      {
        title: "Operations per second",
        description:
          "Calls, messages and commands that ended, failed ones included. socket stands for TCP, TLS and UDP, and call for what a script has measured, by its name.",
        unit: "ops",
      },
      { expr: perSecond(OPERATIONS, "", BY_METHOD), legend: "{{protocol}} {{method}}" },
    ),
    line(
      {
        title: "Failed operations",
        description: "Fraction of the operations that failed. The run overview shows the steps and the causes.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      {
        expr: `(${perSecond(OPERATIONS, FAILED, "protocol")} or 0 * ${perSecond(OPERATIONS, "", "protocol")}) / ${perSecond(OPERATIONS, "", "protocol")}`,
        legend: "{{protocol}}",
      },
    ),
    line(
      {
        title: "Operation duration (p95)",
        description:
          "Time until the reply or acknowledgement that the step waits for. A step that waits for none ends when its bytes are written.",
        unit: "s",
      },
      { expr: `histogram_quantile(0.95, ${perSecond(DURATION, "", BY_METHOD)})`, legend: "{{protocol}} {{method}}" },
    ),
    rows(
      { title: "Operations", description: "Operations that ended, by protocol and method.", width: 12 },
      { name: "operations", unit: "locale", expr: total(OPERATIONS, "", BY_METHOD) },
      {
        name: "failed",
        unit: "locale",
        expr: `${total(OPERATIONS, FAILED, BY_METHOD)} or 0 * ${total(OPERATIONS, "", BY_METHOD)}`,
      },
    ),
  ],
};

/** One agent reports the delivery for all, and that agent can change, so the query takes the maximum. */
const delivery = (result: string) =>
  `max by(request) (${latest(`loadswarm_delivery_messages{${F},result="${result}"}`)})`;
const UNDELIVERED = ["missing", "duplicated", "unobserved"];

const BROKERS: Row = {
  title: "Brokers: MQTT, NATS, AMQP and Kafka",
  id: 6,
  panels: [
    line(
      {
        title: "Messages published and received",
        description:
          "A message counts as published when its step succeeds, at the acknowledgement level of that step. It counts as received once for each subscriber that gets it.",
        unit: "mps",
      },
      { expr: perSecond(OPERATIONS, `${PUBLISH},outcome="ok"`, "protocol"), legend: "published, {{protocol}}" },
      { expr: counter("messages_received"), legend: "received" },
    ),
    line(
      {
        title: "End-to-end latency",
        description:
          "Time from publishing a message until a subscriber in the swarm received it. The agents' clocks may add or remove up to the clock error.",
        unit: "ms",
      },
      ...trend("message_e2e_latency"),
      { expr: `1000 * max(${latest(`loadswarm_delivery_clock_error_seconds{${F}}`)})`, legend: "clock error" },
    ),
    line(
      {
        title: "Missing and duplicated messages (since start)",
        description:
          "Unobserved messages are in flight, or were published while a subscriber was not listening. A loss at the end of a stream shows when the run has ended.",
        unit: "locale",
      },
      ...UNDELIVERED.map((result) => ({ expr: `sum(${delivery(result)})`, legend: result })),
    ),
    rows(
      {
        title: "Delivery by subscription (since start)",
        description: "The latest counts of each subscribe step. After the run they equal those of the summary.",
        width: 12,
      },
      ...["received", ...UNDELIVERED].map((name) => ({ name, unit: "locale", expr: lastInRange(delivery(name)) })),
    ),
  ],
};

const WEBSOCKET: Row = {
  title: "WebSocket",
  id: 11,
  panels: [
    line(
      { title: "WebSocket messages", description: "k6's ws_msgs_sent and ws_msgs_received per second.", unit: "mps" },
      { expr: counter("ws_msgs_sent"), legend: "sent" },
      { expr: counter("ws_msgs_received"), legend: "received" },
    ),
    line(
      { title: "WebSocket sessions", description: "New sessions per second (ws_sessions).", unit: "ops" },
      { expr: counter("ws_sessions"), legend: "started" },
    ),
    line(
      {
        title: "WebSocket connection time",
        description: "Time until the opening handshake has ended (ws_connecting).",
        unit: "ms",
      },
      ...trend("ws_connecting"),
    ),
    line(
      {
        title: "WebSocket session duration",
        description: "How long sessions lasted, counted when they end (ws_session_duration).",
        unit: "ms",
      },
      ...trend("ws_session_duration"),
    ),
  ],
};

const SSE: Row = {
  title: "Server-sent events",
  id: 16,
  panels: [
    line(
      { title: "Events", description: "Events received per second (sse_events).", unit: "mps", width: 8 },
      { expr: counter("sse_events"), legend: "received" },
    ),
    line(
      {
        title: "Time to first event",
        description: "Time from the start of a request to its first event (sse_time_to_first_event).",
        unit: "ms",
        width: 8,
      },
      ...trend("sse_time_to_first_event"),
    ),
    line(
      {
        title: "Time between events",
        description: "Time from one event of a stream to the next (sse_time_between_events).",
        unit: "ms",
        width: 8,
      },
      ...trend("sse_time_between_events"),
    ),
  ],
};

const GRPC_CALLS: Row = {
  title: "gRPC",
  id: 20,
  panels: [
    line(
      {
        title: "gRPC call duration",
        description: "Time from the start of a call to its status. A stream counts as one call.",
        unit: "s",
        width: 8,
      },
      ...percentiles(DURATION, GRPC),
    ),
    line(
      { title: "gRPC streams", description: "New streams per second (grpc_streams).", unit: "ops", width: 8 },
      { expr: counter("grpc_streams"), legend: "started" },
    ),
    line(
      {
        title: "gRPC stream messages",
        description: "k6's grpc_streams_msgs_sent and grpc_streams_msgs_received per second.",
        unit: "mps",
        width: 8,
      },
      { expr: counter("grpc_streams_msgs_sent"), legend: "sent" },
      { expr: counter("grpc_streams_msgs_received"), legend: "received" },
    ),
  ],
};

const TOKENS: Row = {
  title: "Model servers",
  id: 24,
  panels: [
    line(
      {
        title: "Tokens per second",
        description: "The server's own counts, added when a stream ends (llm_input_tokens and llm_output_tokens).",
        unit: "locale",
        width: 8,
      },
      { expr: counter("llm_input_tokens"), legend: "input" },
      { expr: counter("llm_output_tokens"), legend: "output" },
    ),
    line(
      {
        title: "Time to first token",
        description: "Time from the start of a request to its first event with content (llm_time_to_first_token).",
        unit: "ms",
        width: 8,
      },
      ...trend("llm_time_to_first_token"),
    ),
    line(
      {
        title: "Time per output token",
        description: "Mean time of each stream for a token after its first (llm_time_per_output_token).",
        unit: "ms",
        width: 8,
      },
      ...trend("llm_time_per_output_token"),
    ),
  ],
};

export const protocols = () =>
  dashboardOf({
    uid: "loadswarm-protocols",
    description: "One run: messages, streams and calls. The row of a protocol that the run does not use stays empty.",
    from: "now-15m",
    refresh: "30s",
    histogramPoints: 90,
    variables: [runVariable("run_id", "Run"), ...countVariables(F, `${OPERATIONS}{${F}}`)],
    rows: [ALL, BROKERS, WEBSOCKET, SSE, GRPC_CALLS, TOKENS],
  });
