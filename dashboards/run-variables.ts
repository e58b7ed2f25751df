// Defines the variables with which the user chooses a run and filters its requests, and those that say when it ran.

import { VariableRefresh, VariableSort } from "@grafana/grafana-foundation-sdk/dashboard";
import { withJoined, withLabel, withMatch } from "./promql.ts";
import { KEY, REPORT, Reports } from "./reports.ts";
import { F } from "./run-queries.ts";
import { unreportedEnds, unreportedStarts, unreportedTests, unreportedVariable } from "./unreported-runs.ts";
import { hiddenLabel, hiddenNumber, queryVariable, type Variable } from "./variables.ts";

const ALL = new Reports();
export const WITH_CHOSEN_ID = new Reports(F);

/** Of the series of `times`, takes the last one up to `limit`, or else the first. */
export const lastUpTo = (times: string, limit: string): string =>
  `(topk(1, ${times} <= ${limit}) or on() bottomk(1, ${times}))`;

/** Queries when each run started, with the label `test`. */
export function startsOf(runs: Reports): string {
  const reported = `${runs.time("start")} + on(${KEY}) group_left(test) 0 * ${runs.current}`;
  return `(${reported} or ${unreportedStarts(runs)} * on(run_id) group_left(test) ${unreportedTests(runs)})`;
}

/** A run that has not ended is known up to its last report, whose time is its revision. */
export const endsOf = (runs: Reports): string =>
  `(max by(${KEY}) (${runs.current} unless ${runs.ended}) or ${runs.time("to")} or ${unreportedEnds(runs)})`;

/** Has a series for each id of a run, whose label `text` says when it started and how it went. */
function menuOfRuns(): string {
  const times = `${ALL.time("from")} + on(${KEY}) group_left(test, label, verdict) 0 * ${ALL.listed}`;
  const latest = `topk by(run_id) (1, ${times} <= time()) or on(run_id) bottomk by(run_id) (1, ${times})`;
  const dated = withMatch(latest, "when", "$1 $2 UTC", "start", "....-(.....)T(........).*");
  const labelled = withMatch(dated, "test", "$1", "label", "(.+)");
  // A run that has not started has no time, so its id tells it from the others.
  const named = withJoined(withMatch(labelled, "test", "", "start", ""), "text", " ", "test", "when", "verdict");
  // Such runs also come last, so that a queue does not displace the run that is going on.
  const ranked = `${named} and on(${KEY}) ${ALL.time("start")} or 0 * ${named}`;
  return `max by(run_id, text) (${ranked}) or on(run_id) ${unreportedStarts(ALL)}`;
}

/**
 * Returns a menu of runs, newest first, because Grafana preselects the first. It is filled only when the page loads.
 * Grafana would otherwise replace the chosen run whenever a new time range did not have it.
 */
export function runMenu(name: string, label: string, first = ""): Variable {
  const runs = `sort_desc(${first && `${first} or `}${menuOfRuns()})`;
  return queryVariable(name, label, `query_result(${runs})`)
    .regex('/run_id="(?<value>[^"]+)"(?:, ?text="(?<text>[^" ].*|".+)"\\} )?/')
    .sort(VariableSort.Disabled)
    .refresh(VariableRefresh.OnDashboardLoad);
}

/** `agent --publish` gives its test the same id in every new swarm. The time range says which of those runs is meant. */
export function runVariables(): Variable[] {
  const froms = `(${WITH_CHOSEN_ID.time("from")} and on(${KEY}) ${WITH_CHOSEN_ID.listed})`;
  const inMs = (seconds: string): string => `round(1000 * max(${seconds}))`;
  const now = withLabel(`count(${REPORT.live})`, "to", "now");
  const ended = `count_values("to", ${inMs(`${REPORT.time("to")} or ${unreportedEnds(WITH_CHOSEN_ID)}`)})`;
  const from = inMs(`${REPORT.time("from")} or ${unreportedStarts(WITH_CHOSEN_ID)} - 5`);
  return [
    unreportedVariable(ALL),
    runMenu("run_id", "Run"),
    // The range of a link may reach into the next repeat, so the run whose own range begins there comes first.
    hiddenLabel(
      "start",
      "start",
      `topk(1, abs(${froms} - \${__from} / 1000) < 1) or on() ${lastUpTo(froms, "time()")}`,
    ),
    hiddenNumber(
      "run_began",
      `floor(max(${REPORT.time("start")} or ${unreportedStarts(WITH_CHOSEN_ID)}) or vector(time()))`,
      0,
    ),
    hiddenNumber("run_from", `${from} or vector(\${__from})`, 0),
    hiddenLabel("run_to", "to", `${now} or on() ${ended} or on() ${withLabel("vector(0)", "to", "now")}`),
  ];
}

/** A choice's value ends before the name's first backtick, because queries put it between backticks (run-queries.ts). */
const filter = (name: string, label: string, series: string): Variable =>
  queryVariable(name, label, `label_values(${series}, ${name})`)
    .regex("/^(?<text>(?<value>[^`]*)[^]*)$/")
    .multi(true)
    .includeAll(true)
    .allValue(".*")
    .current({ text: "All", value: "$__all" });

export const filterVariables = (): Variable[] => [
  filter("scenario", "Scenario", `loadswarm_iterations_total{${F}}`),
  filter("request", "Request", `loadswarm_requests_total{${F}}`),
];
