// Defines the run comparison dashboard, which overlays two runs of the same plan.

import { dashboardOf } from "./frame.ts";
import { line, rows, W } from "./panels.ts";
import { requestColumns } from "./request-columns.ts";
import { DURATION, FAILED, NAMED_REQUESTS, REQUESTS } from "./run-queries.ts";
import {
  countVariables,
  latencyVariable,
  namedVariable,
  runVariable,
  textVariable,
  totalsVariable,
} from "./variables.ts";

const NOW = `run_id="$run_id"`;
const THEN = `run_id="$base"`;
const BOTH = `run_id=~"$base|$run_id"`;
/**
 * This offset draws the base run as if it had started at the same time as the selected run. It has a millisecond more,
 * because Prometheus 2 refuses an offset of 0.
 */
const SHIFT = "offset ${shift}s1ms";

/** Returns a query twice: once for the selected run, and once for the time-shifted base run. */
const pair = (of: (selector: string, offset: string) => string) => [
  { expr: of(NOW, ""), legend: "run" },
  { expr: of(THEN, SHIFT), legend: "base" },
];

const quantile = (q: number) =>
  pair((selector, offset) => `histogram_quantile(${q}, sum(rate(${DURATION}{${selector}}${W} ${offset})))`);
const rate =
  (name: string, more = "") =>
  (selector: string, offset: string) =>
    `sum(rate(${name}{${selector}${more}}${W} ${offset}))`;

export const runComparison = () =>
  dashboardOf({
    uid: "loadswarm-compare",
    description:
      "Overlays two runs. Select a time range that covers both, and set the shift to the seconds between their starts.",
    from: "now-6h",
    refresh: "5m",
    variables: [
      runVariable("run_id", "Run"),
      runVariable("base", "Base", `run_id!="$run_id"`),
      totalsVariable(BOTH),
      namedVariable(BOTH),
      latencyVariable(BOTH),
      ...countVariables(BOTH, `${NAMED_REQUESTS}{${BOTH}}`),
      textVariable("shift", "Shift (seconds)", "0"),
    ],
    rows: [
      {
        title: "Overlay",
        id: 1,
        panels: [
          line({ title: "Median", description: "Half of the requests were faster.", unit: "s" }, ...quantile(0.5)),
          line({ title: "p99", description: "99 of 100 requests were faster.", unit: "s" }, ...quantile(0.99)),
          line(
            {
              title: "Requests per second",
              description: "If the two lines differ, compare the latencies with care.",
              unit: "reqps",
            },
            ...pair(rate(REQUESTS)),
          ),
          line(
            {
              title: "Failed requests per second",
              description: "No line is drawn for a run without failures.",
              noValue: "No request failed",
              unit: "reqps",
            },
            ...pair(rate(REQUESTS, FAILED)),
          ),
        ],
      },
      {
        title: "By request",
        id: 6,
        panels: [
          rows(
            {
              title: "Both runs",
              description:
                "One row for each run and request, over the selected time range. Above ten agents, the percentiles are those since the start of the run, as their titles say.",
              height: 12,
              sortBy: "request",
            },
            ...requestColumns(BOTH, "request, run_id", "request, run_id"),
          ),
        ],
      },
    ],
  });
