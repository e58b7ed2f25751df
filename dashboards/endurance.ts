// Defines the endurance dashboard, which shows leaks, drift and instability in runs that last for hours.

import { dashboardOf, type Row, runVariable, textVariable } from "./frame.ts";
import { latest, line, number, plannedRate } from "./panels.ts";

const F = `run_id="$run_id"`;
/** The p99 and the iteration rate are each computed over one `$step` of the dashboard. */
const p99 = `histogram_quantile(0.99, sum(rate(loadswarm_request_duration_seconds{${F}}[$step])))`;
const rate = `sum(rate(loadswarm_iterations_total{${F}}[$step]))`;
/** Builds a query that has a value only if the run was active at the given offset. */
const wasRunning = (offset: string) => `sum(last_over_time(loadswarm_target_rate{${F}}[15s] offset ${offset}))`;
/**
 * Restricts a query to steps that lie entirely within the run. The first and last steps are partial, so they would
 * always appear to fall short of the planned rate.
 */
const whole = (expr: string) => `(${expr}) and ${wasRunning("$step")} and ${wasRunning("-15s")}`;
const over = (fn: string, expr: string) => `${fn}((${expr})[$window:$step])`;

const TARGET: Row = {
  title: "The target",
  panels: [
    line(
      {
        title: "p99",
        description: "A line that rises over hours at a constant request rate means that the target is degrading.",
        unit: "s",
      },
      { expr: p99, legend: "p99" },
    ),
    line(
      {
        title: "Variability of the p99",
        description:
          "Standard deviation of the p99 over the window. Peaks suggest garbage collection, backups or noisy neighbours.",
        unit: "s",
      },
      { expr: over("stddev_over_time", p99), legend: "deviation" },
    ),
    line(
      {
        title: "Failed requests",
        description: "Fraction of the requests in each step that failed.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      {
        expr: `(sum(rate(loadswarm_requests_total{${F},outcome="fail"}[$step])) or vector(0)) / sum(rate(loadswarm_requests_total{${F}}[$step]))`,
        legend: "failed",
      },
    ),
    line(
      {
        title: "Iterations in flight",
        description:
          "Iterations that have started and not ended. A rising line means that the target is falling behind.",
        unit: "short",
      },
      { expr: `sum(${latest(`loadswarm_iterations_in_flight{${F}}`)})`, legend: "in flight" },
    ),
  ],
};

const OFFERED: Row = {
  title: "The load",
  panels: [
    line(
      {
        title: "Iterations per second",
        description: "Mean rate over the window, compared with the planned rate.",
        unit: "reqps",
      },
      { expr: over("avg_over_time", rate), legend: "started" },
      { expr: plannedRate(F), legend: "planned" },
    ),
    number(
      {
        title: "Steps below the planned rate",
        description:
          "Complete steps in the selected time range in which less than 98 % of the planned iterations started.",
        unit: "short",
        width: 6,
        height: 8,
        limits: [
          [1, "orange"],
          [10, "red"],
        ],
      },
      `sum_over_time((${whole(`avg_over_time((${plannedRate(F)})[$step:5s]) > bool 1.02 * ${rate}`)})[$__range:$step])`,
    ),
    number(
      {
        title: "Samples lost",
        description:
          "Samples that the receiver rejected or that expired in the queue. They leave gaps on these dashboards.",
        unit: "short",
        width: 6,
        height: 8,
        limits: [[1, "red"]],
      },
      `sum(max_over_time(loadswarm_remote_write_samples_total{result=~"rejected|expired"}[$__range]))`,
    ),
  ],
};

const SWARM: Row = {
  title: "The swarm",
  panels: [
    line(
      {
        title: "Heap growth",
        description:
          "Bytes per second over the window, summed over all agents. Hours above 0 indicate a leak in the generator.",
        unit: "Bps",
        isSigned: true,
      },
      { expr: over("deriv", `sum(${latest(`nodejs_heap_size_used_bytes{job="loadswarm"}`)})`), legend: "heaps" },
    ),
    line(
      { title: "Memory", description: "Resident memory, summed over all agents.", unit: "bytes" },
      { expr: `sum(${latest(`process_resident_memory_bytes{job="loadswarm"}`)})`, legend: "resident" },
    ),
    line(
      {
        title: "Share changes",
        description:
          "Share changes per step at the agent that had the most. Shares change when agents join, leave or are overloaded.",
        unit: "short",
      },
      { expr: `max(increase(loadswarm_swarm_resplits_total[$step]))`, legend: "changes" },
    ),
    line(
      { title: "Agents", description: "Agents that pushed metrics in the last 15 seconds.", unit: "short" },
      { expr: `count(${latest("loadswarm_agent_info")})`, legend: "agents" },
    ),
  ],
};

export const endurance = () =>
  dashboardOf({
    uid: "loadswarm-endurance",
    title: "Loadswarm / Endurance",
    description: "A run of hours or days. Each value covers one step, and trends cover the preceding window.",
    from: "now-12h",
    variables: [
      runVariable("run_id", "Run"),
      textVariable("window", "Window", "1h"),
      textVariable("step", "Step", "1m"),
    ],
    rows: [TARGET, OFFERED, SWARM],
  });
