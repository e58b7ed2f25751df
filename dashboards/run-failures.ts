// Defines the closed rows of the run overview that show what fails in a run.

import type { Row } from "./frame.ts";
import { line, stacked, topTen, WHOLE_RANGE } from "./panels.ts";
import { F, FAILED, mergedRate, NAMED, NAMED_REQUESTS, perSecond, REQUEST, SCENARIO, total } from "./run-queries.ts";
import { labelColumns, rows } from "./tables.ts";

const NAMED_FAILED = NAMED + FAILED;
const MOST_FAILED = `sum by(request) (rate(${NAMED_REQUESTS}{${F}${NAMED_FAILED}}${WHOLE_RANGE})) or ${mergedRate(REQUEST + FAILED, "$__range", " @ end()")}`;

export const FAILURES: Row = {
  title: "Failures by step and cause",
  id: 200,
  isCollapsed: true,
  panels: [
    line(
      {
        title: "Failed requests by step",
        description: "The ten steps with the most failures.",
        noValue: "No request failed",
        unit: "reqps",
      },
      {
        expr: topTen(
          `${perSecond(NAMED_REQUESTS, NAMED_FAILED, "request")} or ${mergedRate(REQUEST + FAILED)} > 0`,
          MOST_FAILED,
        ),
        legend: "{{request}}",
      },
    ),
    stacked(
      {
        title: "Failed iterations by cause",
        description:
          "exception: the script threw. iteration_failed: a check or capture ended the iteration. data_exhausted: a unique table ran out of rows.",
        noValue: "No iteration failed",
        unit: "ops",
      },
      { expr: perSecond("loadswarm_iterations_failed_total", SCENARIO, "kind"), legend: "{{kind}}" },
    ),
    rows(
      {
        title: "Failures by step and status",
        description:
          "none means no response, or a status that is not HTTP's. In lean detail the steps are counted together.",
        width: 12,
        sortBy: "failed",
        noValue: "No request failed",
      },
      ...labelColumns("request"),
      { name: "class", label: "status_class", widthPx: 70 },
      { name: "status", label: "status", widthPx: 80 },
      {
        name: "failed",
        expr: `${total("loadswarm_requests_total", REQUEST + FAILED, "request, status_class, status")} > 0`,
      },
    ),
    rows(
      {
        title: "Errors by step and kind",
        description: "Why requests got no complete response. In lean detail the steps are counted together.",
        width: 12,
        sortBy: "errors",
        noValue: "No errors",
      },
      ...labelColumns("request", "kind"),
      { name: "errors", expr: `${total("loadswarm_errors_total", REQUEST, "request, kind")} > 0` },
    ),
  ],
};

const checks = (result: string): string =>
  total("loadswarm_checks_total", `${SCENARIO},result="${result}"`, "scenario, check");

export const CHECKS: Row = {
  title: "Checks",
  id: 700,
  isCollapsed: true,
  panels: [
    rows(
      {
        id: 29,
        title: "Checks",
        description: "How often each check of the plan passed and failed.",
        sortBy: "failed",
        noValue: "The test has no checks",
      },
      ...labelColumns("check", "scenario"),
      { name: "passed", unit: "locale", expr: `${checks("pass")} or 0 * ${checks("fail")}` },
      {
        name: "failed",
        unit: "locale",
        expr: `${checks("fail")} or 0 * ${checks("pass")}`,
        limits: [[1, "orange"]],
      },
    ),
  ],
};
