// Defines the run overview dashboard, which shows whether one run sent the planned load and how the target responded.

import { CUSTOM_METRICS, metricVariables } from "./custom-metrics.ts";
import { dashboardOf, type Row } from "./frame.ts";
import { heat, latest, line, stacked, topGauges, topTen, W, WHOLE_RANGE } from "./panels.ts";
import { equals, withMatch } from "./promql.ts";
import { REQUEST_COLUMNS } from "./request-columns.ts";
import { coversVariable, FAILURES_AND_AGENTS, FIRST_SCREEN } from "./run-answers.ts";
import { CHECKS, FAILURES } from "./run-failures.ts";
import { DROPPED, DURATION, F, NAMED_DURATION, perSecond, REQUEST, SCENARIO } from "./run-queries.ts";
import { filterVariables } from "./run-variables.ts";
import { BY_ZONE } from "./run-zones.ts";
import { rows } from "./tables.ts";
import {
  countVariables,
  latencyVariable,
  namedVariable,
  percentileScopeVariable,
  sharpRateVariable,
  totalsVariable,
} from "./variables.ts";

const duration = (name = DURATION) => `rate(${name}{${F}${REQUEST}}${W})`;
const buckets = (more = "") => `rate(${DURATION}_bucket{${F}${REQUEST}${more}}${W})`;

const namedP95 = (window: string): string =>
  `histogram_quantile(0.95, sum by(request) (rate(${NAMED_DURATION}{${F}${REQUEST}}${window})))`;
const MERGED_P95 = `loadswarm_swarm_request_duration_seconds{${F}${REQUEST},quantile="0.95"}`;
/** Each agent's own series are preferred, because their percentiles follow the time range. */
const p95Or = (window: string, merged: string): string =>
  `${namedP95(window)} or (max by(request) (${merged}) unless on() ${equals("named", "loadswarm")})`;

const ENDPOINTS: Row = {
  title: "Endpoints",
  id: 27,
  panels: [
    rows(
      {
        id: 28,
        title: "Requests (percentiles ${scope})",
        description:
          "Covers the selected time range. Above ten agents or with classic histograms, the percentiles are those of the summary.",
        sortBy: "failed",
      },
      ...REQUEST_COLUMNS,
    ),
    line(
      {
        id: 35,
        title: "Duration by request (p95)",
        description:
          "The ten slowest requests. Above ten agents, each point covers the run since its start. With classic histograms, one line stands for all of them.",
        unit: "s",
      },
      {
        expr: topTen(p95Or(W, latest(MERGED_P95)), p95Or(WHOLE_RANGE, `max_over_time(${MERGED_P95}${WHOLE_RANGE})`)),
        legend: "{{request}}",
      },
    ),
    heat(
      {
        id: 20,
        title: "Request duration heatmap",
        description:
          "A cell's colour shows how many requests a second took that long. Two bands indicate two kinds of response, such as cached and uncached.",
        unit: "s",
      },
      `sum(${duration()}) or sum by(le) (${buckets(',le!=""')})`,
      withMatch(`sum by(vmrange) (${buckets(',vmrange!=""')})`, "le", "$1", "vmrange", ".*[.]{3}(.*)"),
    ),
  ],
};

const LATENCY_DETAILS: Row = {
  title: "Latency by scenario and phase, and late starts",
  id: 600,
  isCollapsed: true,
  panels: [
    line(
      {
        id: 21,
        title: "Duration by scenario (p95)",
        description:
          "Shows which part of the plan is slow. This graph reads every request of every agent, so it is slow in a large swarm.",
        unit: "s",
      },
      {
        expr: `histogram_quantile(0.95, sum by(scenario) (${duration("loadswarm_request_duration_seconds")}))`,
        legend: "{{scenario}}",
      },
    ),
    line(
      {
        title: "Duration by phase (p95)",
        description:
          "waiting: the target's processing time. blocked, connecting, tls_handshaking: connection setup, 0 on a reused connection. sending, receiving: the network.",
        unit: "s",
      },
      {
        expr: `histogram_quantile(0.95, sum by(phase) (rate(loadswarm_request_phase_duration_seconds{${F}${SCENARIO}}${W})))`,
        legend: "{{phase}}",
      },
    ),
    line(
      {
        title: "Late starts (p99)",
        description:
          "Delay from the intended to the actual start of an iteration. Above 50 ms the generator is strained, and an iteration is dropped once it is 1 s late, unless the plan sets lateLimit.",
        unit: "s",
        noValue: "The test has no arrival rate",
        width: 24,
        limits: [[0.05, "orange"]],
      },
      {
        expr: `histogram_quantile(0.99, sum(rate(loadswarm_request_start_delay_seconds{${F}${SCENARIO}}${W})))`,
        legend: "p99",
      },
    ),
  ],
};

const GENERATOR: Row = {
  title: "Dropped iterations and the generator",
  id: 8,
  isCollapsed: true,
  panels: [
    stacked(
      {
        id: 10,
        title: "Dropped iterations",
        description:
          "late: the generator was too slow. max_vus: the target was so slow that all VUs were busy. stopped: the run ended.",
        noValue: "No iteration was dropped",
        unit: "suffix:/s",
      },
      { expr: perSecond(DROPPED, SCENARIO, "reason"), legend: "{{reason}}" },
    ),
    line(
      {
        id: 17,
        title: "Iterations in flight",
        description:
          "Iterations that have started and not ended. A rising line means that the target is falling behind.",
        unit: "locale",
      },
      {
        expr: `sum by(scenario) (${latest(`loadswarm_iterations_in_flight{${F}${SCENARIO}}`)})`,
        legend: "{{scenario}}",
      },
    ),
    line(
      {
        id: 14,
        title: "Generator verdict",
        description:
          "The ten worst agents in the second before each push. The summary also judges the whole run. 0: ok. 1: strained. 2: the generator is the bottleneck, so the results show its speed, not the target's.",
        unit: "locale",
        max: 2,
        limits: [
          [1, "orange"],
          [2, "red"],
        ],
      },
      { expr: topGauges(`loadswarm_agent_generator_verdict{${F}}`), legend: "{{instance}}" },
    ),
    line(
      {
        id: 15,
        title: "Load threads busy",
        description:
          "Utilisation in the last second for the ten busiest agents. Values near 1 call for more agents or workers.",
        unit: "percentunit",
        max: 1,
        limits: [[0.9, "red"]],
      },
      {
        expr: topGauges(`loadswarm_agent_load_thread_utilization_ratio{${F}}`),
        legend: "{{instance}}",
      },
    ),
  ],
};

const NETWORK: Row = {
  title: "Network",
  id: 18,
  isCollapsed: true,
  panels: [
    line(
      { id: 25, title: "Throughput", description: "Bits per second over all agents.", unit: "bps" },
      { expr: `8 * sum(rate(loadswarm_received_bytes_total{${F}}${W}))`, legend: "received" },
      { expr: `8 * sum(rate(loadswarm_sent_bytes_total{${F}}${W}))`, legend: "sent" },
    ),
    line(
      {
        id: 16,
        title: "Connections",
        description:
          "Open connections, requests in flight, and new connections per second. One new connection per request means that the target closes each after one response.",
        unit: "locale",
      },
      { expr: `sum(${latest("loadswarm_connections_open")})`, legend: "open" },
      { expr: `sum(${latest("loadswarm_requests_in_flight")})`, legend: "requests in flight" },
      { expr: `sum(rate(loadswarm_connections_opened_total${W}))`, legend: "opened per second" },
    ),
  ],
};

const TARGET: Row = {
  title: "The target's CPU and memory",
  id: 300,
  isCollapsed: true,
  panels: [
    line(
      {
        id: 302,
        title: "Target CPU",
        description: "100 % is one core. The graph has gaps if scrapes fail.",
        noValue: "The plan has no observe",
        unit: "percentunit",
      },
      { expr: `max(${latest(`loadswarm_observed_cpu_ratio{${F}}`)})`, legend: "CPU" },
    ),
    line(
      {
        id: 303,
        title: "Target memory",
        description: "Resident memory. The graph has gaps if scrapes fail.",
        noValue: "The plan has no observe",
        unit: "bytes",
      },
      { expr: `max(${latest(`loadswarm_observed_memory_bytes{${F}}`)})`, legend: "resident" },
    ),
    line(
      {
        id: 304,
        title: "Queries",
        description:
          "The values of the run's queries to Prometheus, each in its own unit. Click a name to see only that one.",
        noValue: "The test has no queries",
        unit: "none",
        width: 24,
      },
      { expr: `max by(query) (${latest(`loadswarm_observed_value{${F}}`)})`, legend: "{{query}}" },
    ),
  ],
};

export const runOverview = () =>
  dashboardOf({
    uid: "loadswarm-run",
    description: "One run: its verdict, the load that was sent, and how the target responded.",
    from: "now-15m",
    refresh: "30s",
    histogramPoints: 90,
    variables: [
      ...filterVariables(),
      coversVariable(),
      sharpRateVariable(),
      totalsVariable(),
      namedVariable(),
      percentileScopeVariable(),
      latencyVariable(),
      ...countVariables(F, `loadswarm_agent_iterations_total{${F}}`),
      ...metricVariables(),
    ],
    rows: [
      FIRST_SCREEN,
      FAILURES_AND_AGENTS,
      ENDPOINTS,
      FAILURES,
      CHECKS,
      LATENCY_DETAILS,
      GENERATOR,
      NETWORK,
      TARGET,
      CUSTOM_METRICS,
      BY_ZONE,
    ],
  });
