// Defines the rows of the run overview that show whether a run passes and what fails in it.

import type { Row } from "./frame.ts";
import { latest, line, number, PUSH_INTERVAL, rows, stacked, topTen, WHOLE_RANGE } from "./panels.ts";
import { F, FAILED, lastInRange, NAMED_REQUESTS, perSecond, total } from "./run-queries.ts";

export const VERDICT: Row = {
  title: "Verdict",
  id: 100,
  panels: [
    number(
      {
        title: "Failed thresholds",
        description: "Thresholds that fail the run, as last evaluated. There is no value if the plan has none.",
        unit: "short",
        width: 6,
        limits: [[1, "red"]],
      },
      `sum(1 - ${lastInRange(`min by(threshold) (${latest(`loadswarm_threshold_ok{${F}}`)})`)})`,
    ),
    number(
      {
        title: "Warnings",
        description: "Crossed thresholds with the level warn, as last evaluated. They do not fail the run.",
        unit: "short",
        width: 6,
        limits: [[1, "orange"]],
      },
      `sum(${lastInRange(`max by(threshold) (${latest(`loadswarm_threshold_warning{${F}}`)})`)})`,
    ),
    number(
      {
        title: "Failed iterations",
        description: "Iterations that ended early, because of an exception, a failed step or a lack of data.",
        unit: "short",
        width: 6,
        limits: [[1, "orange"]],
      },
      `${total("loadswarm_iterations_failed_total")} or vector(0)`,
    ),
    number(
      {
        title: "Failed checks",
        description: "Checks that failed so far. The table Checks names them.",
        unit: "short",
        width: 6,
        limits: [[1, "orange"]],
      },
      `${total("loadswarm_checks_total", `,result="fail"`)} or vector(0)`,
    ),
  ],
};

const NAMED_FAILED = `${FAILED},request!=""`;
const MERGED_FAILED = `loadswarm_swarm_requests_total{${F}${FAILED}}`;
/**
 * In a large swarm, one agent reports the counts by step for all. The maximum is taken before the rate, because a new
 * reporter's series begins with the whole count, which would look like a burst.
 */
const FAILED_FOR_ALL = `rate((max by(request) (${MERGED_FAILED}))[$__rate_interval:${PUSH_INTERVAL}]) > 0`;
const MOST_FAILED = `sum by(request) (max_over_time(${NAMED_REQUESTS}{${F}${NAMED_FAILED}}${WHOLE_RANGE})) or max by(request) (max_over_time(${MERGED_FAILED}${WHOLE_RANGE}))`;

export const FAILURES: Row = {
  title: "Failures",
  id: 200,
  panels: [
    line(
      {
        title: "Failed requests by step",
        description: "The ten steps with the most failures. The graph is empty while no request fails.",
        unit: "reqps",
      },
      {
        expr: topTen(`${perSecond(NAMED_REQUESTS, NAMED_FAILED, "request")} or ${FAILED_FOR_ALL}`, MOST_FAILED),
        legend: "{{request}}",
      },
    ),
    stacked(
      {
        title: "Failed iterations by cause",
        description:
          "exception: the script threw. iteration_failed: a check or capture ended the iteration. data_exhausted: a unique table ran out of rows.",
        unit: "ops",
      },
      { expr: perSecond("loadswarm_iterations_failed_total", "", "kind"), legend: "{{kind}}" },
    ),
    rows(
      {
        title: "Failures by step and status",
        description:
          "Failed requests in the run. none means no response, or a status that is not HTTP's. In lean detail the steps are counted together.",
        width: 12,
      },
      { name: "failed", unit: "short", expr: total("loadswarm_requests_total", FAILED, "request, status_class") },
    ),
    rows(
      {
        title: "Errors by step and kind",
        description: "Why requests got no complete response. In lean detail the steps are counted together.",
        width: 12,
      },
      { name: "errors", unit: "short", expr: total("loadswarm_errors_total", "", "request, kind") },
    ),
  ],
};
