// Finds the runs that agents before 0.11 have pushed, which have no report.
//
// These queries read series of every agent over weeks. So their metrics' names begin with the hidden variable
// `unreported`, which is a prefix that no metric has unless there are such runs.

import { withJoined } from "./promql.ts";
import type { Reports } from "./reports.ts";
import { choice, type Variable } from "./variables.ts";

const reported = (runs: Reports): string => `count_over_time(${runs.select("loadswarm_report_info")})`;

export function unreportedVariable(runs: Reports): Variable {
  const ended = `count_over_time(${runs.select("loadswarm_swarm_final_load_ratio")})`;
  const condition = `(${ended} unless on(run_id) ${reported(runs)}) or absent(${reported(runs)})`;
  return choice("unreported", condition, "loadswarm", "none");
}

function lastOf(runs: Reports, name: string, labels = "run_id", more = ""): string {
  const series = `last_over_time(${runs.select(`\${unreported}_${name}`, more)})`;
  return `(max by(${labels}) (${series}) unless on(run_id) ${reported(runs)})`;
}

export const unreportedStarts = (runs: Reports): string => lastOf(runs, "run_start_time_seconds");

/** Has the label `test`, and the value 1. */
export const unreportedTests = (runs: Reports): string =>
  `topk by(run_id) (1, ${withJoined(lastOf(runs, "run_info", "run_id, plan"), "test", "", "plan")})`;

export const unreportedRequests = (runs: Reports, more = ""): string =>
  `sum by(run_id) ${lastOf(runs, "swarm_final_requests", "run_id, outcome", more)}`;

/**
 * The end is up to three minutes late, because VictoriaMetrics refuses a subquery with more steps. A run that has not
 * pushed its final load ends with the time range.
 */
export function unreportedEnds(runs: Reports): string {
  const final = `\${unreported}_swarm_final_load_ratio${runs.matchers && `{${runs.matchers}}`}`;
  const seen = `max_over_time(timestamp(last_over_time(${final}[2m]))${runs.window.replace("]", ":2m]")})`;
  const starts = unreportedStarts(runs);
  return `(max by(run_id) (${seen}) > ${starts} or 0 * ${starts} + time())`;
}
