// Defines the panels that repeat a run's summary. They cover the whole run, whatever the time range and the filters.

import { number, word } from "./panels.ts";
import { withJoined, withLabel, withMatch } from "./promql.ts";
import { KEY, REPORT } from "./reports.ts";
import { F } from "./run-queries.ts";
import { rows } from "./tables.ts";
import { GENERATOR_VERDICTS, STATES, THRESHOLD_RESULTS, VERDICTS } from "./verdict-colours.ts";

/** The thresholds stand beside the verdict and the periods, and are as high as both. */
const [VERDICT_HEIGHT, PERIODS_HEIGHT, LEFT_WIDTH] = [4, 6, 13];

/** A run that has not ended has no verdict, so its state is shown. */
const STATUS = withMatch(withJoined(REPORT.described, "status", "", "state"), "status", "$1", "result", "([A-Z].*)");
const NO_REPORT = "no agent has pushed a verdict of this run; agents before 0.11 push none";

const periodTime = (edge: string): string =>
  `max by(period) (${REPORT.figure("period_time_seconds", `edge="${edge}"`, "period")} and on(period) ${REPORT.rows("period")})`;

/** Agents before 0.11 push only whether each threshold has held. */
const unreportedThresholds = (isOk: number, result: string): string =>
  withLabel(
    `min by(threshold) (last_over_time(\${unreported}_threshold_ok{${F}}[$__range])) == ${isOk} unless on() ${REPORT.current}`,
    "result",
    result,
  );
/** Grafana wraps a text only at spaces, so a selector gets one before it. */
function thresholds(results: string, rank: number): string {
  const spaced = withMatch(
    REPORT.rows("threshold", `result=~"${results}"`),
    "threshold",
    "$1 $2",
    "threshold",
    "([^{]+)([{].*)",
  );
  return `${rank} + 0 * max by(threshold, value, result) (${spaced})`;
}

/** A figure of a run that is no longer reported would look like its result. */
const whileKnown = (figure: string, by = ""): string =>
  `max${by && ` by(${by}) `}(${figure} and on(${KEY}) (${REPORT.ended} or ${REPORT.live}))`;

export const generatorTile = (id: number) =>
  word(
    {
      id,
      title: "Generator",
      description:
        "What the run's summary says of the agents. strained: times may be too long. bottleneck: the results show their speed, not the target's.",
      mappings: GENERATOR_VERDICTS,
    },
    whileKnown(REPORT.current, "generator"),
    "generator",
  );

export const VERDICT_PANELS = [
  word(
    {
      id: 40,
      title: "Verdict",
      description: "The first word of the run's summary, or its state until then. PASSED is orange if it has warnings.",
      mappings: [...VERDICTS, ...STATES],
      height: VERDICT_HEIGHT,
    },
    STATUS,
    "status",
  ),
  rows(
    {
      title: "Why",
      description: "The first line of the run's summary. During the run, this names what is going wrong.",
      width: LEFT_WIDTH - 4,
      height: VERDICT_HEIGHT,
    },
    { name: "headline", label: "headline" },
    {
      name: "revision",
      expr: [
        withMatch(REPORT.described, "headline", "nothing to report now", "headline", ""),
        withLabel("vector(0)", "headline", NO_REPORT),
      ].join(" or on() "),
      isHidden: true,
    },
  ).showHeader(false),
  rows(
    {
      title: "Thresholds",
      description: "Each threshold with its value since the start of the run. The crossed ones come first.",
      noValue: "No threshold was reported",
      width: 24 - LEFT_WIDTH,
      height: VERDICT_HEIGHT + PERIODS_HEIGHT,
      sortBy: "rank",
      isAscending: true,
    },
    { name: "threshold", label: "threshold" },
    { name: "value", label: "value", widthPx: 110 },
    { name: "result", label: "result", mappings: THRESHOLD_RESULTS, widthPx: 110 },
    {
      name: "rank",
      expr: [
        thresholds("crossed.*", 0),
        thresholds("warning.*|no data.*", 1),
        thresholds("held.*", 2),
        unreportedThresholds(0, "crossed"),
        unreportedThresholds(1, "not crossed"),
      ].join(" or "),
      isHidden: true,
    },
  ),
  number(
    {
      id: 30,
      title: "Load sent",
      description: "Fraction of the planned iterations or VU time since the start that was neither dropped nor lost.",
      unit: "percentunit",
      decimals: 2,
      colour: "red",
      limits: [[0.99, "text"]],
    },
    `${whileKnown(REPORT.figure("load_ratio"))} or min(max_over_time(\${unreported}_swarm_final_load_ratio{${F}}[$__range])) unless on() ${REPORT.current}`,
  ),
  number(
    {
      id: 33,
      title: "Lost agents",
      description: "Agents of this run that crashed or were cut off. The others take over their shares.",
      unit: "locale",
      limits: [[1, "red"]],
    },
    whileKnown(REPORT.figure("lost_agents")),
  ),
  generatorTile(44),
];

/** It must come last in its row, because the builder places each panel after the one before. */
export const WHAT_HAPPENED = rows(
  {
    id: 45,
    title: "What happened",
    description: "The twenty most serious periods of the summary's timeline. The graphs mark them too.",
    noValue: "No period of trouble was reported",
    sortBy: "from",
    isAscending: true,
  },
  { name: "from", expr: `1000 * ${periodTime("start")}`, unit: "time:HH:mm:ss", widthPx: 85 },
  { name: "to", expr: `1000 * ${periodTime("end")}`, unit: "time:HH:mm:ss", widthPx: 85 },
  { name: "side", label: "side", widthPx: 90 },
  { name: "what", label: "text" },
  { name: "revision", expr: `max by(period, side, text) ${REPORT.rows("period")}`, isHidden: true },
).gridPos({ x: 0, y: VERDICT_HEIGHT, w: LEFT_WIDTH, h: PERIODS_HEIGHT });
