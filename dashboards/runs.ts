// Defines the home dashboard, which lists the runs and links to each one's time range.

import { MappingType, type ValueMapping } from "@grafana/grafana-foundation-sdk/dashboard";
import { dashboardOf } from "./frame.ts";
import { FAILURE_LIMITS } from "./panels.ts";
import { withLabel } from "./promql.ts";
import { KEY, Reports } from "./reports.ts";
import { type Column, rows } from "./tables.ts";
import {
  unreportedEnds,
  unreportedRequests,
  unreportedStarts,
  unreportedTests,
  unreportedVariable,
} from "./unreported-runs.ts";
import { STATES, VERDICTS } from "./verdict-colours.ts";

const RUNS = new Reports("", "[$__range]");

/** Without the restriction, what a run has reported before its start would make a row of its own. */
const ofEach = (reported: string, unreported = ""): string =>
  `(${reported}) and on(${KEY}) ${RUNS.listed}${unreported && ` or ${unreported}`}`;

const requests = (more = ""): string => `sum by(${KEY}) (${RUNS.figure("requests", more, "outcome")})`;

const shownAs = (value: number, text: string): ValueMapping[] => [
  { type: MappingType.ValueToText, options: { [value]: { text } } },
];

const linkTo = (uid: string, title: string): Column["link"] & {} => ({
  title,
  url: `/d/${uid}?var-run_id=\${__data.fields.run:percentencode}&from=\${__data.fields.from}&to=\${__data.fields.to}&\${datasource:queryparam}`,
});

const WITHOUT_REPORT = withLabel(unreportedTests(RUNS), "state", "not reported");
const DESCRIBED = `max by(${KEY}, test, label, owner, state, result) (${RUNS.described} or ${WITHOUT_REPORT})`;
const TIME = { unit: "none", decimals: 0, isHidden: true };

const COLUMNS: readonly Column[] = [
  { name: "test", label: "test", link: linkTo("loadswarm-run", "Open this run") },
  { name: "label", label: "label" },
  { name: "run", label: "run_id", widthPx: 240, link: linkTo("loadswarm-run", "Open this run") },
  { name: "owner", label: "owner" },
  { name: "revision", expr: DESCRIBED, isHidden: true },
  {
    name: "started",
    expr: `1000 * (${ofEach(RUNS.time("start"), unreportedStarts(RUNS))})`,
    unit: "dateTimeAsIso",
    widthPx: 160,
  },
  { name: "state", label: "state", mappings: STATES, widthPx: 150 },
  { name: "verdict", label: "result", mappings: VERDICTS, widthPx: 110 },
  { name: "p95", expr: ofEach(RUNS.p95), unit: "s", widthPx: 80 },
  {
    name: "failed",
    expr: ofEach(
      `${requests(`outcome="fail"`)} / ${requests()}`,
      `${unreportedRequests(RUNS, `outcome="fail"`)} / ${unreportedRequests(RUNS)}`,
    ),
    unit: "percentunit",
    limits: FAILURE_LIMITS,
    widthPx: 80,
  },
  {
    name: "base",
    expr: `0 * (${ofEach(RUNS.time("start"), unreportedStarts(RUNS))})`,
    mappings: shownAs(0, "compare"),
    link: linkTo("loadswarm-compare", "Compare with the previous run of this test"),
    widthPx: 80,
  },
  { name: "from", expr: `round(1000 * (${ofEach(RUNS.time("from"), `${unreportedStarts(RUNS)} - 5`)}))`, ...TIME },
  {
    name: "to",
    expr: `round(1000 * (${ofEach(`0 * max by(${KEY}) ${RUNS.live} or ${RUNS.time("to")}`, unreportedEnds(RUNS))}))`,
    mappings: shownAs(0, "now"),
    ...TIME,
  },
];

export const runs = () =>
  dashboardOf({
    uid: "loadswarm-runs",
    description: "Every run with its verdict. Start here.",
    from: "now-7d",
    refresh: "30s",
    isOfOneRun: false,
    variables: [unreportedVariable(RUNS)],
    rows: [
      {
        id: 1,
        panels: [
          rows(
            {
              title: "Runs",
              description: "The runs of the time range, newest first, with the figures of their summaries.",
              noValue: "No agent has pushed a run in this time range",
              height: 22,
              sortBy: "from",
            },
            ...COLUMNS,
          ),
        ],
      },
    ],
  });
