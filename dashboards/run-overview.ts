// Defines the run overview dashboard, which shows whether one run sent the planned load and how the target responded.

import { CUSTOM_METRICS, customVariables } from "./custom-metrics.ts";
import { dashboardOf, type Row } from "./frame.ts";
import { heat, latest, line, number, rows, plannedRate, stacked, topGauges, topRates, W } from "./panels.ts";
import { FAILURES, VERDICT } from "./run-failures.ts";
import {
  DURATION,
  F,
  FAILED,
  mergedCount,
  mergedQuantile,
  NAMED_DURATION,
  NAMED_REQUESTS,
  perSecond,
  REQUESTS,
  total,
} from "./run-queries.ts";
import { BY_ZONE } from "./run-zones.ts";
import { latencyVariable, namedVariable, runVariable, totalsVariable } from "./variables.ts";

const duration = (name = DURATION) => `rate(${name}{${F}}${W})`;
const buckets = (more = "") => `rate(${DURATION}_bucket{${F}${more}}${W})`;
const quantile = (q: number) => ({ expr: `histogram_quantile(${q}, sum(${duration()}))`, legend: `p${q * 100}` });

const ITERATIONS = "${totals}_iterations_total";
const DROPPED = "${totals}_iterations_dropped_total";
/** Once the run has ended, its summary's count replaces the agents' sum, which lacks a killed agent's last seconds. */
const requests = (more = "") =>
  `(sum(max by(outcome) (max_over_time(loadswarm_swarm_final_requests{${F}${more}}[$__range]))) or ${total(REQUESTS, more)})`;

const SUMMARY: Row = {
  title: "Summary",
  id: 1,
  panels: [
    number(
      {
        title: "Requests",
        description: "Requests that have ended so far. After the run, this is the count of its summary.",
        unit: "short",
      },
      requests(),
    ),
    number(
      {
        title: "Failed",
        description: "Fraction of requests that got no response, or a status that the plan did not expect.",
        unit: "percentunit",
        decimals: 2,
        limits: [
          [0.001, "orange"],
          [0.01, "red"],
        ],
      },
      `(${requests(FAILED)} or vector(0)) / ${requests()}`,
    ),
    number(
      {
        title: "p95",
        description: "95 % of the requests in the selected time range were faster than this.",
        unit: "s",
      },
      `histogram_quantile(0.95, sum(rate(${DURATION}{${F}}[$__range])))`,
    ),
    number(
      {
        title: "Dropped",
        description:
          "Fraction of due iterations that did not start. If the reason is late, the generator was too slow and the target got less load than planned.",
        unit: "percentunit",
        decimals: 2,
        limits: [
          [0.001, "orange"],
          [0.01, "red"],
        ],
      },
      `(${total(DROPPED)} or vector(0)) / (${total(ITERATIONS)} + (${total(DROPPED)} or vector(0)))`,
    ),
    number(
      { title: "Agents", description: "Agents that take part in the run now.", unit: "short" },
      `count(${latest(`loadswarm_run_info{${F}}`)}) or vector(0)`,
    ),
    number(
      { title: "Bytes received", description: "Sum over all agents, headers included.", unit: "bytes" },
      total("loadswarm_received_bytes_total"),
    ),
  ],
};

const LOAD: Row = {
  title: "Load",
  id: 8,
  panels: [
    line(
      {
        title: "Iterations per second: planned and started",
        description:
          "The two lines should coincide. If fewer iterations started than planned, see Dropped iterations and Swarm health.",
        unit: "reqps",
      },
      { expr: plannedRate(F), legend: "planned" },
      { expr: perSecond(ITERATIONS), legend: "started" },
    ),
    stacked(
      {
        title: "Dropped iterations",
        description:
          "late: the generator was too slow. max_vus: the target was so slow that all VUs were busy. stopped: the run ended.",
        unit: "reqps",
      },
      { expr: perSecond(DROPPED, "", "reason"), legend: "{{reason}}" },
    ),
    stacked(
      {
        title: "Responses by status",
        description: "Requests per second by status class. none means that no response arrived.",
        unit: "reqps",
      },
      { expr: perSecond(REQUESTS, "", "status_class"), legend: "{{status_class}}" },
    ),
    line(
      {
        title: "Failed requests",
        description: "Fraction of the requests that failed.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      {
        expr: `(${perSecond(REQUESTS, FAILED)} or vector(0)) / ${perSecond(REQUESTS)}`,
        legend: "failed",
      },
    ),
    stacked(
      {
        title: "Errors",
        description:
          "The ten most frequent reasons for a missing or incomplete response. generator means that an agent ran out of ports, file descriptors or memory.",
        unit: "reqps",
      },
      { expr: topRates((window) => `sum by(kind) (rate(\${totals}_errors_total{${F}}${window}))`), legend: "{{kind}}" },
    ),
    line(
      {
        title: "Generator verdict",
        description:
          "The ten worst agents. 0: ok. 1: strained. 2: the generator is the bottleneck, so the results show its speed, not the target's.",
        unit: "short",
        max: 2,
        limits: [
          [1, "orange"],
          [2, "red"],
        ],
      },
      { expr: topGauges(`\${totals}_generator_verdict{${F}}`), legend: "{{instance}}" },
    ),
    line(
      {
        title: "Load threads busy",
        description:
          "Utilisation in the last second for the ten busiest agents. Values near 1 call for more agents or workers.",
        unit: "percentunit",
        max: 1,
        limits: [[0.9, "red"]],
      },
      {
        expr: topGauges(`\${totals}_load_thread_utilization_ratio{${F}}`),
        legend: "{{instance}}",
      },
    ),
    line(
      {
        title: "Connections",
        description:
          "Open connections, requests in flight, and new connections per second. One new connection per request means that the target closes each after one response.",
        unit: "short",
      },
      { expr: `sum(${latest("loadswarm_connections_open")})`, legend: "open" },
      { expr: `sum(${latest("loadswarm_requests_in_flight")})`, legend: "requests in flight" },
      { expr: `sum(rate(loadswarm_connections_opened_total${W}))`, legend: "opened per second" },
    ),
    line(
      {
        title: "Iterations in flight",
        description:
          "Iterations that have started and not ended. A rising line means that the target is falling behind.",
        unit: "short",
      },
      { expr: `sum by(scenario) (${latest(`loadswarm_iterations_in_flight{${F}}`)})`, legend: "{{scenario}}" },
    ),
  ],
};

/**
 * A crashed agent's VUs stay visible for three pushes after others have taken them over. The shares then add up to more than 1,
 * and dividing by their sum cancels the double count.
 */
const SHARES = `clamp_min(sum(${latest("loadswarm_swarm_share_ratio")} and on(instance) ${latest(`loadswarm_run_info{${F}}`)}), 1)`;

const VUS_AND_TARGET: Row = {
  title: "VUs and the target's resources",
  id: 300,
  panels: [
    line(
      {
        title: "VUs",
        description:
          "Active VUs are in an iteration, in any scenario. Planned VUs are those of constant-vus and ramping-vus. A VU that waits for its pacing is planned but not active.",
        unit: "short",
        width: 8,
      },
      { expr: `sum(${latest(`loadswarm_vus{${F}}`)}) / ${SHARES}`, legend: "active" },
      // The median ignores the last value of a crashed agent while the number changes.
      { expr: `sum(quantile by(scenario) (0.5, ${latest(`loadswarm_planned_vus{${F}}`)}))`, legend: "planned" },
    ),
    line(
      {
        title: "Target CPU",
        description: "100 % is one core. The graph is empty unless the plan has observe, and has gaps if scrapes fail.",
        unit: "percentunit",
        width: 8,
      },
      { expr: `max(${latest(`loadswarm_observed_cpu_ratio{${F}}`)})`, legend: "CPU" },
    ),
    line(
      {
        title: "Target memory",
        description: "Resident memory. The graph is empty unless the plan has observe, and has gaps if scrapes fail.",
        unit: "bytes",
        width: 8,
      },
      { expr: `max(${latest(`loadswarm_observed_memory_bytes{${F}}`)})`, legend: "resident" },
    ),
  ],
};

const LATENCY: Row = {
  title: "Latency",
  id: 18,
  panels: [
    line(
      {
        title: "Request duration",
        description:
          "Time from the actual start to the last byte. Percentiles come from the merged histograms of all agents and are never averaged. In a run with trace, dots are slow sampled requests with their trace_id.",
        unit: "s",
      },
      ...[0.5, 0.95, 0.99].map(quantile),
      { ...quantile(0.999), hasExemplars: true },
    ),
    heat(
      {
        title: "Request duration heatmap",
        description:
          "A cell's colour shows how many requests took that long. Two bands indicate two kinds of response, such as cached and uncached.",
        unit: "s",
      },
      `sum(${duration()}) or sum by(le) (${buckets()})`,
    ),
    line(
      { id: 25, title: "Throughput", description: "Bits per second over all agents.", unit: "bps" },
      { expr: `8 * sum(rate(loadswarm_received_bytes_total{${F}}${W}))`, legend: "received" },
      { expr: `8 * sum(rate(loadswarm_sent_bytes_total{${F}}${W}))`, legend: "sent" },
    ),
    line(
      {
        title: "Thresholds",
        description: "1 while a threshold of the plan passes, and 0 while it is crossed, even if it only warns.",
        unit: "short",
        max: 1,
      },
      { expr: `min by(threshold) (${latest(`loadswarm_threshold_ok{${F}}`)})`, legend: "{{threshold}}" },
      {
        expr: `1 - max by(threshold) (${latest(`loadswarm_threshold_warning{${F}}`)})`,
        legend: "{{threshold}} (warn)",
      },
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
        expr: `histogram_quantile(0.95, sum by(phase) (rate(loadswarm_request_phase_duration_seconds{${F}}${W})))`,
        legend: "{{phase}}",
      },
    ),
    line(
      {
        title: "Late starts (p99)",
        description:
          "Delay from the intended to the actual start of an iteration. Above 2 ms the generator is strained, and an iteration is dropped once it is 1 s late, unless the plan sets lateLimit.",
        unit: "s",
        limits: [
          [0.002, "orange"],
          [0.05, "red"],
        ],
      },
      { expr: `histogram_quantile(0.99, sum(rate(loadswarm_request_start_delay_seconds{${F}}${W})))`, legend: "p99" },
    ),
    line(
      {
        title: "Slower than half a second",
        description: "Fraction of requests that miss a service level of 500 ms.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      {
        expr: `1 - (histogram_fraction(0, 0.5, sum(${duration()})) or sum(${buckets(',le="0.5"')}) / sum(${buckets(',le="+Inf"')}))`,
        legend: "above 500 ms",
      },
    ),
  ],
};

const counted = (more: string) =>
  `(${total(NAMED_REQUESTS, more, "scenario, request")} or on(request) ${mergedCount(F + more, "request")})`;

const BY_REQUEST: Row = {
  title: "By request",
  id: 27,
  panels: [
    rows(
      {
        title: "Requests",
        description:
          "Covers the selected time range. In swarms of more than ten agents, one agent reports the figures per request, and they cover the whole run.",
      },
      {
        name: "requests",
        unit: "short",
        expr: counted(""),
      },
      {
        name: "failed",
        unit: "short",
        expr: `${counted(FAILED)} or 0 * ${counted("")}`,
      },
      ...[0.5, 0.95, 0.99].map((q) => ({
        name: `p${q * 100}`,
        unit: "s",
        expr: `histogram_quantile(${q}, sum by(scenario, request) (rate(${NAMED_DURATION}{${F}}[$__range]))) or on(request) ${mergedQuantile(F, "request", q)}`,
      })),
    ),
    rows(
      { title: "Checks", description: "How often each check of the plan passed and failed." },
      {
        name: "passed",
        unit: "short",
        expr: `sum by(scenario, check) (max_over_time(loadswarm_checks_total{${F},result="pass"}[$__range]))`,
      },
      {
        name: "failed",
        unit: "short",
        expr: `sum by(scenario, check) (max_over_time(loadswarm_checks_total{${F},result="fail"}[$__range]))`,
      },
    ),
  ],
};

export const runOverview = () =>
  dashboardOf({
    uid: "loadswarm-run",
    title: "Loadswarm / Run overview",
    description: "One run: the planned load, the load that was sent, and how the target responded.",
    from: "now-15m",
    refresh: "30s",
    histogramPoints: 90,
    variables: [
      runVariable("run_id", "Run"),
      totalsVariable(F),
      namedVariable(F),
      latencyVariable(F),
      ...customVariables(),
    ],
    rows: [
      SUMMARY,
      VERDICT,
      LOAD,
      VUS_AND_TARGET,
      FAILURES,
      LATENCY,
      LATENCY_DETAILS,
      BY_REQUEST,
      CUSTOM_METRICS,
      BY_ZONE,
    ],
  });
