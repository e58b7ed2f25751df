// Defines the closed rows of the run overview that show what fails in a run.

import type { Row } from "./frame.ts";
import { latest, line, number, rows, stacked, topRates, topTen, WHOLE_RANGE } from "./panels.ts";
import { F, FAILED, lastInRange, mergedRate, NAMED_REQUESTS, perSecond, total } from "./run-queries.ts";

const NAMED_FAILED = `${FAILED},request!=""`;
const MOST_FAILED = `sum by(request) (rate(${NAMED_REQUESTS}{${F}${NAMED_FAILED}}${WHOLE_RANGE})) or ${mergedRate(FAILED, "$__range", " @ end()")}`;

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
        expr: topTen(`${perSecond(NAMED_REQUESTS, NAMED_FAILED, "request")} or ${mergedRate(FAILED)} > 0`, MOST_FAILED),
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
      { expr: perSecond("loadswarm_iterations_failed_total", "", "kind"), legend: "{{kind}}" },
    ),
    rows(
      {
        title: "Failures by step and status",
        description:
          "none means no response, or a status that is not HTTP's. In lean detail the steps are counted together.",
        width: 12,
        sortBy: "failed",
      },
      {
        name: "failed",
        unit: "locale",
        expr: `${total("loadswarm_requests_total", FAILED, "request, status_class")} > 0`,
      },
    ),
    rows(
      {
        title: "Errors by step and kind",
        description: "Why requests got no complete response. In lean detail the steps are counted together.",
        width: 12,
        sortBy: "errors",
      },
      { name: "errors", unit: "locale", expr: `${total("loadswarm_errors_total", "", "request, kind")} > 0` },
    ),
    stacked(
      {
        id: 13,
        title: "Errors",
        description:
          "The ten most frequent reasons for a missing or incomplete response. generator means that an agent ran out of ports, file descriptors or memory.",
        noValue: "No errors",
        unit: "reqps",
        width: 24,
      },
      { expr: topRates((window) => `sum by(kind) (rate(\${totals}_errors_total{${F}}${window}))`), legend: "{{kind}}" },
    ),
  ],
};

const checks = (result: string): string => total("loadswarm_checks_total", `,result="${result}"`, "scenario, check");

export const CHECKS_AND_THRESHOLDS: Row = {
  title: "Checks and thresholds",
  id: 700,
  isCollapsed: true,
  panels: [
    rows(
      { id: 29, title: "Checks", description: "How often each check of the plan passed and failed.", sortBy: "failed" },
      { name: "passed", unit: "locale", expr: `${checks("pass")} or 0 * ${checks("fail")}` },
      { name: "failed", unit: "locale", expr: `${checks("fail")} or 0 * ${checks("pass")}`, limits: [[1, "orange"]] },
    ),
    line(
      {
        id: 26,
        title: "Each threshold (since start)",
        description: "1 while a threshold of the plan passes, and 0 while it is crossed, even if it only warns.",
        noValue: "The plan has no thresholds",
        unit: "locale",
        max: 1,
        width: 18,
      },
      { expr: `min by(threshold) (${latest(`loadswarm_threshold_ok{${F}}`)})`, legend: "{{threshold}}" },
      {
        expr: `1 - max by(threshold) (${latest(`loadswarm_threshold_warning{${F}}`)})`,
        legend: "{{threshold}} (warn)",
      },
    ),
    number(
      {
        id: 102,
        title: "Warnings (since start)",
        description: "Crossed thresholds with the level warn, as last evaluated. They do not fail the run.",
        noValue: "None",
        unit: "locale",
        width: 6,
        height: 8,
        limits: [[1, "orange"]],
      },
      `sum(${lastInRange(`max by(threshold) (${latest(`loadswarm_threshold_warning{${F}}`)})`)})`,
    ),
  ],
};
