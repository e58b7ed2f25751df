// Defines the run comparison dashboard, which overlays two runs from their starts and compares each request.
// Its queries name the times of the runs themselves, so it needs no time range.

import { dashboardOf } from "./frame.ts";
import { FAILURE_LIMITS, overElapsedTime } from "./panels.ts";
import { equals, withLabel } from "./promql.ts";
import { ofChosenRepeat } from "./repeats.ts";
import { REPORT, Reports } from "./reports.ts";
import { FAILED } from "./run-queries.ts";
import { endsOf, lastUpTo, runMenu, startsOf, WITH_CHOSEN_ID } from "./run-variables.ts";
import { type Column, labelColumns, rows } from "./tables.ts";
import { choice, hiddenLabel, hiddenNumber, pushIntervalsOf, type Variable } from "./variables.ts";
import { STATES, VERDICTS } from "./verdict-colours.ts";

/** The names of a side's hidden variables begin with its name. */
type Side = "base" | "run";
const SIDES: readonly Side[] = ["base", "run"];
const RUN_IDS = { base: `run_id="\${base_id}"`, run: `run_id="$run_id"` };
const REPORTS = { base: new Reports(`${RUN_IDS.base},start="\${base_start}"`), run: REPORT };

const PREVIOUS = "previous";
/** A graph has at most this many points, because each point of a histogram costs as much as dozens of a counter's. */
const MAX_POINTS = 90;

/** Covers everything that the agents have pushed of a run. */
const whole = (side: Side): string => `[\${${side}_seconds}s] @ \${${side}_ended}`;

function baseVariables(): Variable[] {
  const ofChosenRun = `${startsOf(WITH_CHOSEN_ID)} < \${run_began} + 1 >= \${run_began}`;
  const earlier = `${startsOf(new Reports())} < \${run_began} and on(test) ${ofChosenRun} and on() ${equals("base", PREVIOUS)}`;
  const base = lastUpTo(`(${startsOf(new Reports(`run_id="$base"`))} or ${earlier})`, "${run_began} - 1");
  const first = withLabel(withLabel("vector(+Inf)", "run_id", PREVIOUS), "text", "previous run of this test");
  return [
    runMenu("base", "Base", first),
    hiddenLabel("base_id", "run_id", base),
    hiddenLabel("base_start", "start", base),
  ];
}

/** A run that does not exist or has not started gets a second at the end of the time range. */
function timeVariables(side: Side): Variable[] {
  const withId = new Reports(RUN_IDS[side]);
  const own = (times: string): string =>
    `max(${times} and on(start) ${withLabel("vector(0)", "start", `\${${side === "run" ? "start" : "base_start"}}`)})`;
  const began = `\${${side}_began}`;
  const isMerged = `last_over_time(loadswarm_swarm_requests_total{${RUN_IDS[side]}}${whole(side)})`;
  return [
    // Every dashboard has the variable run_began.
    ...(side === "run" ? [] : [hiddenNumber("base_began", `floor(${own(startsOf(withId))} or vector(time()))`, 0)]),
    hiddenNumber(`${side}_ended`, `ceil(${own(endsOf(withId))} or vector(${began} + 1))`, 1),
    hiddenNumber(`${side}_seconds`, `clamp_min(vector(\${${side}_ended} - ${began} + 1), 1)`, 1),
    choice(`${side}_named`, isMerged, "none", "loadswarm"),
    choice(`${side}_latency`, isMerged, "loadswarm_merged", "loadswarm_agent"),
  ];
}

const pushSeconds = SIDES.map((side) => pushIntervalsOf(REPORTS[side], RUN_IDS[side], whole(side)));
const REPEATED = SIDES.map((side) => `count(${new Reports(RUN_IDS[side]).time("start")}) > 1`).join(" or ");
const GRID: readonly Variable[] = [
  choice("repeats", REPEATED, "loadswarm", "none"),
  hiddenNumber("seconds", "clamp_min(vector(${run_seconds}), ${base_seconds})", 1),
  hiddenNumber("until", "vector(${run_began} + ${seconds})", 1),
  hiddenNumber("shift", "vector(${run_began} - ${base_began})", 0),
  hiddenNumber(
    "grid",
    `ceil(clamp_min(max(${pushSeconds.join(" or ")}) or vector(5), \${seconds} / ${MAX_POINTS}))`,
    5,
  ),
  hiddenNumber("window", "vector(4 * ${grid})", 20),
];

/** The offset has a millisecond more, because Prometheus 2 refuses an offset of 0. */
const rate = (side: Side, name: string, more = ""): string =>
  `sum(rate(${name}{${RUN_IDS[side]}${more}}[\${window}s]${side === "base" ? " offset ${shift}s1ms" : ""}))`;
const overGrid = (expr: string): string => `(${expr})[\${seconds}s:\${grid}s] @ \${until}`;

/** The rate of a run that goes on would seem to fall after its last push. */
const untilEnd = (side: Side, expr: string): string =>
  `(${expr}) and on() vector(time() - \${run_began}) < \${${side}_seconds}`;

const overlay = (id: number, title: string, description: string, unit: string, of: (side: Side) => string) =>
  overElapsedTime(
    { id, title, description, unit, width: 8 },
    overGrid("vector(time() - ${run_began})"),
    ...SIDES.map((side) => ({ expr: overGrid(untilEnd(side, of(side))), legend: side })),
  );

const p95Line = (side: Side): string =>
  `histogram_quantile(0.95, ${rate(side, `\${${side}_latency}_request_duration_seconds`)})`;
const requestRate = (side: Side, more = ""): string => rate(side, "loadswarm_agent_requests_total", more);

function count(side: Side, more = ""): string {
  const series = (name: string): string => {
    const counts = `max_over_time(${name}{${RUN_IDS[side]},request!=""${more}}${whole(side)})`;
    return ofChosenRepeat(counts, RUN_IDS[side], whole(side), whole(side), `\${${side}_began}`);
  };
  const merged = `sum by(request) (max by(request, outcome) (${series("loadswarm_swarm_requests_total")}))`;
  return `(sum by(request) (${series(`\${${side}_named}_requests_total`)}) or ${merged})`;
}

/** The summary's value comes first. A small swarm pushes it only at the end of a run, and before 0.11 never. */
function p95(side: Side): string {
  const gauge = `loadswarm_swarm_request_duration_seconds{${RUN_IDS[side]},quantile="0.95"}`;
  const last = `max by(request) (last_over_time(${gauge}[1m]))`;
  const ofSummary = `last_over_time(${last}${whole(side).replace("]", ":${grid}s]")})`;
  const durations = `\${${side}_named}_request_duration_seconds{${RUN_IDS[side]},request!=""}${whole(side)}`;
  return `(${ofSummary} or histogram_quantile(0.95, sum by(request) (rate(${durations}))))`;
}

/** The p95 of a few hundred requests often differs by a fifth between equal runs. Only a larger change has a colour. */
const CHANGE = {
  unit: "percentunit",
  decimals: 0,
  colour: "green",
  limits: [
    [-0.25, "text"],
    [0.25, "red"],
  ],
} as const;
const FAILURES = { unit: "percentunit", limits: FAILURE_LIMITS };

const BY_REQUEST: readonly Column[] = [
  ...labelColumns("request"),
  ...SIDES.map((side) => ({ name: `${side} p95`, expr: p95(side), unit: "s" })),
  { name: "change", expr: `${p95("run")} / ${p95("base")} - 1`, ...CHANGE },
  ...SIDES.map((side) => ({ name: `${side} requests`, expr: count(side), widthPx: 125 })),
  ...SIDES.map((side) => {
    const expr = `(${count(side, FAILED)} or 0 * ${count(side)}) / ${count(side)}`;
    return { name: `${side} failed`, expr, ...FAILURES };
  }),
];

const ofBoth = (of: (side: Side) => string): string =>
  SIDES.map(
    (side) => `max by(side, run_id, label, state, result, headline) (${withLabel(of(side), "side", side)})`,
  ).join(" or ");
const started = (side: Side): string =>
  `1000 * \${${side}_began} + 0 * max by(run_id) ${startsOf(new Reports(RUN_IDS[side]))}`;
const NO_BASE = withLabel(
  withLabel("vector(0)", "side", "base"),
  "headline",
  "no earlier run was found; choose a base above",
);

const BOTH: readonly Column[] = [
  { name: "side", label: "side", widthPx: 70 },
  { name: "label", label: "label", widthPx: 130 },
  { name: "id", label: "run_id", widthPx: 240 },
  { name: "started", expr: ofBoth(started), unit: "dateTimeAsIso", widthPx: 160 },
  { name: "state", label: "state", mappings: STATES, widthPx: 150 },
  { name: "verdict", label: "result", mappings: VERDICTS, widthPx: 110 },
  { name: "p95", expr: ofBoth((side) => REPORTS[side].p95), unit: "s", widthPx: 80 },
  { name: "why", label: "headline" },
  {
    name: "revision",
    expr: `${ofBoth((side) => `${REPORTS[side].described} or on(run_id) ${started(side)}`)} or on(side) ${NO_BASE}`,
    isHidden: true,
  },
];

export const runComparison = () =>
  dashboardOf({
    uid: "loadswarm-compare",
    description: "A run beside its base, which is the previous run of the same test unless you choose another.",
    from: "now-15m",
    refresh: "5m",
    hasTimeRange: false,
    variables: [...timeVariables("run"), ...baseVariables(), ...timeVariables("base"), ...GRID],
    rows: [
      {
        id: 1,
        panels: [
          rows(
            {
              id: 8,
              title: "The two runs",
              description: "What the summary of each run says.",
              height: 5,
              sortBy: "side",
              isAscending: true,
            },
            ...BOTH,
          ),
          overlay(3, "p95", "95 of 100 requests were faster.", "s", p95Line),
          overlay(4, "Requests per second", "If the lines differ, compare the times with care.", "reqps", requestRate),
          overlay(5, "Failed requests", "Fraction of the requests that failed.", "percentunit", (side) => {
            return `(${requestRate(side, FAILED)} or vector(0)) / (${requestRate(side)} > 0)`;
          }),
          rows(
            {
              id: 7,
              title: "By request",
              description:
                "Each request over both whole runs, the largest rise of the p95 first. The counts include a warm-up.",
              height: 9,
              sortBy: "change",
            },
            ...BY_REQUEST,
          ),
        ],
      },
    ],
  });
