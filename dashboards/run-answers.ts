// Defines the first two rows of the run overview, which fit on one screen. They show whether the planned load went out,
// how fast the target answered, what failed, and how many agents carried the load.

import { LineInterpolation } from "@grafana/grafana-foundation-sdk/common";
import { MappingType } from "@grafana/grafana-foundation-sdk/dashboard";
import { BEFORE_RANGE, growth, lastBefore } from "./counts.ts";
import type { Row } from "./frame.ts";
import { ofLatestRepeat } from "./latest-repeat.ts";
import { FAILURE_LIMITS, latest, line, number, plannedRate, stacked, W } from "./panels.ts";
import {
  DROPPED,
  DURATION,
  F,
  FAILED,
  ITERATIONS,
  lastInRange,
  percentiles,
  perSecond,
  REQUESTS,
  total,
} from "./run-queries.ts";

const GRAPH_HEIGHT = 7;
const RUN_INFO = `loadswarm_run_info{${F}}`;

/** Selects a total from the run's summary. */
const final = (name: string, more = ""): string => ofLatestRepeat(`max_over_time(${name}{${F}${more}}[$__range])`, F);
/** Has a result if the run began before the range, so that the totals of its summary do not apply. */
const BEGAN_EARLIER = ofLatestRepeat(`${lastBefore(`${REQUESTS}{${F}}`)} > 0`, F, "[$__range]", BEFORE_RANGE);

/** The summary's count comes first, because the agents' sum lacks a killed agent's last seconds. */
function requests(more = ""): string {
  const ofSummary = `sum(max by(outcome) ${final("loadswarm_swarm_final_requests", more)})`;
  return `(${ofSummary} unless on() ${BEGAN_EARLIER} or ${total(REQUESTS, more)})`;
}

const CRASHES = `max(${growth("loadswarm_swarm_events_total", `event="lost"`)} and on(instance) max_over_time(${RUN_INFO}[$__range]))`;

const percentile = (id: number, percent: number) =>
  number(
    { id, title: `p${percent}`, description: `${percent} % of the requests were faster than this.`, unit: "s" },
    `histogram_quantile(${percent / 100}, sum(rate(${DURATION}{${F}}[$__range])))`,
  );

const dropped = `(${total(DROPPED)} or vector(0))`;

/** No agent counts what a crashed one did not send, so only the summary knows it. Until then the tile shows no number. */
const UNKNOWN = -1;
const LOAD_SENT = [
  `min${final("loadswarm_swarm_final_load_ratio")} unless on() ${BEGAN_EARLIER}`,
  `vector(${UNKNOWN}) and on() ${CRASHES} > 0`,
  // The comparison drops the NaN of a time range without iterations.
  `1 / (1 + ${dropped} / ${total(ITERATIONS)}) >= 0`,
].join(" or ");

/**
 * A crashed agent's VUs stay visible for three pushes after others have taken them over. The shares then add up to more than 1,
 * and dividing by their sum cancels the double count.
 */
const SHARES = `clamp_min(sum(${latest("loadswarm_swarm_share_ratio")} and on(instance) ${latest(`loadswarm_run_info{${F}}`)}), 1)`;

export const LOAD_AND_LATENCY: Row = {
  title: "Load and response time",
  id: 1,
  panels: [
    number(
      {
        id: 30,
        title: "Planned load sent",
        description:
          "Fraction of the planned load that was neither dropped nor lost. After a crash, it is known only when the run has ended and the range covers all of it.",
        mappings: [
          {
            type: MappingType.RangeToText,
            options: { from: UNKNOWN, to: UNKNOWN, result: { text: "Agent lost", color: "orange" } },
          },
        ],
        unit: "percentunit",
        decimals: 2,
        colour: "red",
        limits: [
          [0.99, "orange"],
          [0.999, "green"],
        ],
      },
      LOAD_SENT,
    ),
    number(
      {
        id: 5,
        title: "Dropped",
        description:
          "Iterations that were due and did not start. The row Dropped iterations and the generator says why.",
        unit: "locale",
        limits: [[1, "orange"]],
      },
      dropped,
    ),
    number(
      {
        id: 2,
        title: "Requests",
        description:
          "Requests that ended. If the time range covers the whole run, this is the count of its summary, plus any warm-up.",
        unit: "locale",
      },
      requests(),
    ),
    percentile(31, 50),
    percentile(4, 95),
    percentile(32, 99),
    line(
      {
        id: 9,
        title: "Iterations per second: planned and started",
        description:
          "The lines should coincide. Only arrival rates are planned in iterations, so for other executors see VUs. A crash leaves a dip, because the agent could not push its last seconds.",
        unit: "suffix:/s",
        width: 8,
        height: GRAPH_HEIGHT,
      },
      { expr: plannedRate(F, W), legend: "planned" },
      { expr: perSecond(ITERATIONS), legend: "started" },
      { expr: perSecond(DROPPED), legend: "dropped" },
    ),
    line(
      {
        id: 301,
        title: "VUs",
        description:
          "Active VUs are in an iteration, in any scenario. Planned VUs are those of constant-vus and ramping-vus. A VU that waits for its pacing is planned but not active.",
        unit: "locale",
        width: 4,
        height: GRAPH_HEIGHT,
      },
      { expr: `sum(${latest(`loadswarm_vus{${F}}`)}) / ${SHARES}`, legend: "active" },
      // The median ignores the last value of a crashed agent while the number changes.
      { expr: `sum(quantile by(scenario) (0.5, ${latest(`loadswarm_planned_vus{${F}}`)}))`, legend: "planned" },
    ),
    line(
      {
        id: 19,
        title: "Request duration",
        description:
          "Time from the actual start to the last byte. Percentiles come from the merged histograms of all agents and are never averaged. In a run with trace, dots are slow sampled requests with their trace_id.",
        unit: "s",
        height: GRAPH_HEIGHT,
      },
      ...percentiles(DURATION),
      { expr: `histogram_quantile(0.999, ${perSecond(DURATION)})`, legend: "p99.9", hasExemplars: true },
    ),
  ],
};

const fraction = (failures: string): string => `${failures} / on() group_left() (${perSecond(REQUESTS)} > 0)`;

export const FAILURES_AND_AGENTS: Row = {
  title: "Failures and agents",
  id: 100,
  panels: [
    number(
      {
        id: 3,
        title: "Failed",
        description: "Fraction of the requests that got no response, or a status that the plan did not expect.",
        unit: "percentunit",
        decimals: 2,
        limits: FAILURE_LIMITS,
      },
      `(${requests(FAILED)} or vector(0)) / (${requests()} > 0)`,
    ),
    number(
      {
        id: 104,
        title: "Failed checks",
        description: "The table Checks names the checks that failed.",
        unit: "locale",
        limits: [[1, "orange"]],
      },
      `${total("loadswarm_checks_total", `,result="fail"`)} or vector(0)`,
    ),
    number(
      {
        id: 103,
        title: "Failed iterations",
        description: "Iterations that ended early, because of an exception, a failed step or a lack of data.",
        unit: "locale",
        limits: [[1, "orange"]],
      },
      `${total("loadswarm_iterations_failed_total")} or vector(0)`,
    ),
    number(
      {
        id: 101,
        title: "Thresholds (since start)",
        description: "The last verdict in the time range. Thresholds judge the run from its start, whatever the range.",
        unit: "locale",
        noValue: "None",
        colour: "text",
        mappings: [
          { type: MappingType.RangeToText, options: { from: 0, to: 0, result: { text: "Passed", color: "green" } } },
          { type: MappingType.RangeToText, options: { from: 1, to: null, result: { text: "Failed", color: "red" } } },
        ],
      },
      `sum(1 - ${lastInRange(`min by(threshold) (${latest(`loadswarm_threshold_ok{${F}}`)})`)})`,
    ),
    number(
      { id: 6, title: "Agents", description: "Agents that started iterations of the run.", unit: "locale" },
      `count(${total(ITERATIONS, "", "instance")} > 0) or vector(0)`,
    ),
    number(
      {
        id: 33,
        title: "Crashed agents",
        description:
          "Agents that the swarm lost without notice, as counted by the agent of this run that saw the most.",
        unit: "locale",
        limits: [[1, "red"]],
      },
      `${CRASHES} or vector(0)`,
    ),
    line(
      {
        id: 12,
        title: "Failed requests",
        description:
          "Fraction of the requests that failed, and the parts of it by status and by the reason for a missing response.",
        unit: "percentunit",
        width: 8,
        height: GRAPH_HEIGHT,
      },
      { expr: fraction(`(${perSecond(REQUESTS, FAILED)} or vector(0))`), legend: "failed" },
      {
        expr: fraction(perSecond(REQUESTS, `${FAILED},status_class!="none"`, "status_class")),
        legend: "{{status_class}}",
      },
      { expr: fraction(perSecond("${totals}_errors_total", "", "kind")), legend: "{{kind}}" },
    ),
    stacked(
      {
        id: 11,
        title: "Responses by status",
        description: "Requests per second by status class. none means that no response arrived.",
        unit: "reqps",
        width: 8,
        height: GRAPH_HEIGHT,
      },
      { expr: perSecond(REQUESTS, "", "status_class"), legend: "{{status_class}}" },
    ),
    line(
      {
        id: 34,
        title: "Agents in the run",
        description:
          "A crashed agent disappears after three pushes, and all disappear a minute after the run. Swarm health has more.",
        unit: "locale",
        decimals: 0,
        width: 8,
        height: GRAPH_HEIGHT,
      },
      { expr: `count(${latest(RUN_INFO)})`, legend: "agents" },
    ).lineInterpolation(LineInterpolation.StepAfter),
  ],
};
