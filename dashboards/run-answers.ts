// Defines the top of the run overview. Its first screen has the summary's answers, and graphs of the load, the response
// time and the failures. The details of those follow.

import { LineInterpolation } from "@grafana/grafana-foundation-sdk/common";
import type { Row } from "./frame.ts";
import { FAILURE_LIMITS, latest, line, number, plannedRate, stacked, W } from "./panels.ts";
import { equals, withMatch } from "./promql.ts";
import { KEY, REPORT } from "./reports.ts";
import {
  DROPPED,
  DURATION,
  F,
  FAILED,
  ITERATIONS,
  NAMED_DURATION,
  percentiles,
  perSecond,
  REQUEST,
  REQUESTS,
  SCENARIO,
  sharpRate,
  total,
} from "./run-queries.ts";
import { VERDICT_PANELS, WHAT_HAPPENED } from "./run-verdict.ts";
import { choice, type Variable } from "./variables.ts";

const GRAPH = { width: 8, height: 7, noValue: "The run has nothing in this time range. Click Whole run." };
const RUN_INFO = `loadswarm_run_info{${F}}`;

/** The summary's figures are exact, and have a killed agent's last seconds. No filter matches their series. */
const ofSummary = (name: string, more: string, labels: string): string =>
  `sum(${REPORT.figure(name, [REQUEST.slice(1), more].filter(Boolean).join(","), labels)}) and on() ${equals("covers", "run")}`;

/** Says whether the time range covers the whole of a run that has ended. */
export const coversVariable = (): Variable =>
  choice(
    "covers",
    `${REPORT.time("start")} >= \${__from} / 1000 and ${REPORT.time("to")} <= time() + \${stale_seconds} and on(${KEY}) ${REPORT.ended}`,
    "run",
    "part",
  );

const requests = (more = ""): string =>
  `(${ofSummary("requests", more.slice(1), "outcome")} or ${total(REQUESTS, REQUEST + more)})`;

const percentile = (id: number, percent: number) =>
  number(
    {
      id,
      title: `p${percent}`,
      description: `${percent} % of the requests in the time range were faster than this. For a whole run, it is the figure of the summary.`,
      unit: "s",
    },
    `${ofSummary("duration_seconds", `quantile="${percent / 100}"`, "")} or histogram_quantile(${percent / 100}, sum(rate(${DURATION}{${F}${REQUEST}}[$__range])))`,
  );

/** Shows 0 only if an agent has pushed the run in the time range. */
const troubleCount = (id: number, title: string, description: string, count: string) =>
  number(
    { id, title, description, unit: "locale", limits: [[1, "orange"]] },
    `${count} or 0 * count(count_over_time(${RUN_INFO}[$__range]))`,
  );

/**
 * A crashed agent's VUs stay visible for three pushes after others have taken them over. The shares then add up to more than 1,
 * and dividing by their sum cancels the double count.
 */
const SHARES = `clamp_min(sum(${latest("loadswarm_swarm_share_ratio")} and on(instance) ${latest(RUN_INFO)}), 1)`;
const ACTIVE_VUS = `sum(${latest(`loadswarm_vus{${F}}`)}) / ${SHARES}`;
/** The median ignores the last value of a crashed agent while the number changes. The plain selector ends with the run. */
const PLANNED_VUS = `sum(quantile by(scenario) (0.5, ${latest(`loadswarm_planned_vus{${F}}`)} and loadswarm_planned_vus{${F}}))`;

/** A request without a status is named by its outcome. Agents before 0.11 push only the class of a status. */
function responses(outcome: string, withoutStatus: string): string {
  const rates = sharpRate(REQUESTS, `${REQUEST},outcome="${outcome}"`, "status, status_class");
  const classes = withMatch(rates, "code", "$1", "status_class", "(.*)");
  return withMatch(withMatch(classes, "code", withoutStatus, "code", "none"), "code", "$1", "status", "(.+)");
}

const shades = (fixedColor: string) => [{ id: "color", value: { mode: "shades", fixedColor } }];

export const FIRST_SCREEN: Row = {
  id: 1,
  panels: [
    ...VERDICT_PANELS,
    number(
      {
        id: 2,
        title: "Requests",
        description:
          "Requests that ended in the time range. If that covers the whole run, this is the count of its summary.",
        unit: "locale",
      },
      requests(),
    ),
    number(
      {
        id: 3,
        title: "Failed",
        description:
          "Fraction of the requests in the time range that got no response, or a status that the plan did not expect.",
        unit: "percentunit",
        decimals: 2,
        limits: FAILURE_LIMITS,
      },
      `(${requests(FAILED)} or vector(0)) / (${requests()} > 0)`,
    ),
    percentile(4, 95),
    line(
      {
        id: 9,
        title: "Load: iterations per second",
        description:
          "Planned and started should coincide if all scenarios have a rate. Planned VUs are on the right axis, and their iterations add to started. In a test with both, choose a scenario. A crash leaves a dip, because the agent could not push its last seconds.",
        unit: "suffix:/s",
        ...GRAPH,
      },
      { expr: plannedRate(F, W, SCENARIO), legend: "planned" },
      { expr: perSecond(ITERATIONS, SCENARIO), legend: "started" },
      { expr: perSecond(DROPPED, SCENARIO), legend: "dropped" },
      { expr: PLANNED_VUS, legend: "planned VUs" },
      { expr: `${ACTIVE_VUS} and on() ${PLANNED_VUS}`, legend: "active VUs" },
    ).overrideByRegexp("/VUs$/", [
      { id: "unit", value: "suffix:VUs" },
      { id: "decimals", value: 0 },
      { id: "custom.axisPlacement", value: "right" },
      { id: "custom.fillOpacity", value: 0 },
    ]),
    line(
      {
        id: 19,
        title: "Request duration",
        description:
          "Time from the actual start to the last byte, from the merged histograms of all agents. Failed requests are often fast, so swarms of up to ten agents also get a line for the successful ones. In a run with trace, dots are slow sampled requests.",
        unit: "s",
        ...GRAPH,
      },
      ...percentiles(DURATION, REQUEST).map((query) => ({ ...query, hasExemplars: query.legend === "p99" })),
      {
        expr: `histogram_quantile(0.95, ${perSecond(NAMED_DURATION, `${REQUEST},outcome="ok"`)}) and on() sum(max_over_time(${REQUESTS}{${F}${REQUEST}${FAILED}}[$__range] @ end()))`,
        legend: "p95 of successful",
      },
    ),
    stacked(
      {
        id: 11,
        title: "Responses by status",
        description: "Requests per second. error means that no response arrived, or that the protocol has no status.",
        unit: "reqps",
        ...GRAPH,
      },
      { expr: responses("ok", "ok"), legend: "{{code}}" },
      { expr: responses("fail", "error"), legend: "failed: {{code}}" },
    )
      .overrideByQuery("A", shades("green"))
      .overrideByQuery("B", shades("red")),
    WHAT_HAPPENED,
  ],
};

const failedFraction = (name: string, more: string, labels = ""): string =>
  `${sharpRate(name, REQUEST + more, labels)} / on() group_left() (${sharpRate(REQUESTS, REQUEST)} > 0)`;

export const FAILURES_AND_AGENTS: Row = {
  title: "Failures and agents",
  id: 100,
  panels: [
    troubleCount(
      5,
      "Dropped",
      "Iterations that were due and did not start. The row Dropped iterations and the generator says why.",
      total(DROPPED, SCENARIO),
    ),
    troubleCount(
      104,
      "Failed checks",
      "The row Checks names the checks that failed.",
      total("loadswarm_checks_total", `${SCENARIO},result="fail"`),
    ),
    troubleCount(
      103,
      "Failed iterations",
      "Iterations that ended early, because of an exception, a failed step or a lack of data.",
      total("loadswarm_iterations_failed_total", SCENARIO),
    ),
    percentile(31, 50),
    percentile(32, 99),
    number(
      { id: 6, title: "Agents", description: "Agents that started iterations of the run.", unit: "locale" },
      `count(${total(ITERATIONS, SCENARIO, "instance")} > 0)`,
    ),
    line(
      {
        id: 12,
        title: "Failed requests",
        description: "Fraction of the requests that failed, and the parts of it by the reason for a missing response.",
        unit: "percentunit",
        ...GRAPH,
      },
      {
        expr: `${failedFraction(REQUESTS, FAILED)} or 0 * (${sharpRate(REQUESTS, REQUEST)} > 0)`,
        legend: "failed",
      },
      { expr: failedFraction("${totals}_errors_total", "", "kind"), legend: "{{kind}}" },
    ),
    line(
      {
        id: 301,
        title: "VUs",
        description: "Active VUs are in an iteration, in any scenario. A VU that waits for its pacing is not active.",
        unit: "locale",
        decimals: 0,
        ...GRAPH,
      },
      { expr: ACTIVE_VUS, legend: "active" },
    ),
    line(
      {
        id: 34,
        title: "Agents in the run",
        description:
          "A crashed agent disappears after three pushes, and all disappear a minute after the run. Swarm health has more.",
        unit: "locale",
        decimals: 0,
        ...GRAPH,
      },
      { expr: `count(${latest(RUN_INFO)})`, legend: "agents" },
    ).lineInterpolation(LineInterpolation.StepAfter),
  ],
};
