// Defines the endurance dashboard, which shows leaks, drift and instability in runs that last for hours.

import { dashboardOf, type Row } from "./frame.ts";
import { latest, line, number, plannedRate, STALE_AFTER } from "./panels.ts";
import { DURATION, F, REQUESTS } from "./run-queries.ts";
import { hiddenNumber, latencyVariable, unfilteredVariable } from "./variables.ts";

/** The p99 and the iteration rate are each computed over one step. The time range has 120 of them. */
const STEP = "${step_seconds}s";
const p99 = `histogram_quantile(0.99, sum(rate(${DURATION}{${F}}[${STEP}])))`;
const rate = `sum(rate(\${totals}_iterations_total{${F}}[${STEP}]))`;
const PLANNED = plannedRate(F, `[${STEP}]`);
/** Builds a query that has a value only if the run was active at the given offset. */
const wasRunning = (offset: string) =>
  `sum(last_over_time(\${totals}_target_rate{${F}}[${STALE_AFTER}] offset ${offset}))`;
/**
 * Restricts a query to steps that lie entirely within the run. The first and last steps are partial, so they would
 * always appear to fall short of the planned rate.
 */
const whole = (expr: string) => `(${expr}) and ${wasRunning(STEP)} and ${wasRunning(`-${STALE_AFTER}`)}`;

const TARGET: Row = {
  title: "The target",
  id: 1,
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
        id: 4,
        title: "Failed requests",
        width: 6,
        description: "Fraction of the requests in each step that failed.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      {
        expr: `(sum(rate(${REQUESTS}{${F},outcome="fail"}[${STEP}])) or vector(0)) / sum(rate(${REQUESTS}{${F}}[${STEP}]))`,
        legend: "failed",
      },
    ),
    line(
      {
        title: "Iterations in flight",
        width: 6,
        description:
          "Iterations that have started and not ended. A rising line means that the target is falling behind.",
        unit: "locale",
      },
      { expr: `sum(${latest(`loadswarm_iterations_in_flight{${F}}`)})`, legend: "in flight" },
    ),
  ],
};

const OFFERED: Row = {
  title: "The load",
  id: 6,
  panels: [
    line(
      {
        title: "Iterations per second",
        description: "Mean rate in each step, compared with the planned rate.",
        unit: "suffix:/s",
      },
      { expr: rate, legend: "started" },
      { expr: PLANNED, legend: "planned" },
    ),
    number(
      {
        title: "Steps below the plan",
        description:
          "Complete steps in the selected time range in which less than 98 % of the planned iterations started.",
        unit: "locale",
        width: 6,
        height: 8,
        limits: [
          [1, "orange"],
          [10, "red"],
        ],
      },
      `sum_over_time((${whole(`${PLANNED} > bool 1.02 * ${rate}`)})[$__range:${STEP}])`,
    ),
    number(
      {
        title: "Samples lost",
        description:
          "An estimate of the samples that the receiver rejected or that expired in the queue. They leave gaps on these dashboards.",
        unit: "locale",
        width: 6,
        height: 8,
        limits: [[1, "red"]],
      },
      `ceil(sum(increase(loadswarm_remote_write_samples_total{result=~"rejected|expired"}[$__range])))`,
    ),
  ],
};

const SWARM: Row = {
  title: "The swarm",
  id: 10,
  panels: [
    line(
      { id: 12, width: 8, title: "Memory", description: "Resident memory, summed over all agents.", unit: "bytes" },
      { expr: `sum(${latest(`process_resident_memory_bytes{job="loadswarm"}`)})`, legend: "resident" },
    ),
    line(
      {
        title: "Share changes",
        width: 8,
        decimals: 0,
        description:
          "Share changes per step at the agent that had the most. Shares change when agents join, leave or are overloaded.",
        unit: "locale",
      },
      { expr: `max(increase(loadswarm_swarm_resplits_total[${STEP}]))`, legend: "changes" },
    ),
    line(
      {
        width: 8,
        decimals: 0,
        title: "Agents",
        description: "Agents that pushed metrics within three intervals.",
        unit: "locale",
      },
      { expr: `count(${latest("loadswarm_agent_info")})`, legend: "agents" },
    ),
  ],
};

export const endurance = () =>
  dashboardOf({
    uid: "loadswarm-endurance",
    description: "A run of hours or days. Each value covers one step.",
    from: "now-12h",
    refresh: "5m",
    minStep: STEP,
    variables: [
      unfilteredVariable(),
      latencyVariable(),
      // A step holds at least four pushes.
      hiddenNumber("step_seconds", "ceil(clamp_min(vector(4 * ${push_seconds}), ${__range_s} / 120))", 360),
    ],
    rows: [TARGET, OFFERED, SWARM],
  });
