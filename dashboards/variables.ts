// Defines the dashboards' variables: those that the user chooses, and hidden ones that adapt the queries to the agents.

import {
  QueryVariableBuilder,
  TextBoxVariableBuilder,
  VariableHide,
  VariableRefresh,
  VariableSort,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { DATASOURCE } from "./panels.ts";

export type Variable = QueryVariableBuilder | TextBoxVariableBuilder;

/** Returns a variable whose choices are the results of a query over the selected time range. */
export function queryVariable(name: string, label: string, query: string): QueryVariableBuilder {
  return new QueryVariableBuilder(name)
    .label(label)
    .datasource(DATASOURCE)
    .query({ query, refId: name })
    .refresh(VariableRefresh.OnTimeRangeChanged)
    .sort(VariableSort.AlphabeticalAsc);
}

export function textVariable(name: string, label: string, value: string): TextBoxVariableBuilder {
  return new TextBoxVariableBuilder(name).label(label).defaultValue(value);
}

const selectorOf = (metric: string, matchers: string): string => (matchers === "" ? metric : `${metric}{${matchers}}`);
const inRange = (selector: string): string => `last_over_time(${selector}[$__range])`;

/**
 * Returns a variable that lists the runs of the time range, newest first, because Grafana preselects the first. Runs
 * of agents that push no start time come last. `label_values` would also list runs that ended before the range.
 */
export function runVariable(name: string, label: string, matchers = ""): QueryVariableBuilder {
  const byRun = (metric: string): string => `max by(run_id) (${inRange(selectorOf(metric, matchers))})`;
  const runs = `sort_desc(${byRun("loadswarm_run_start_time_seconds")} or ${byRun("loadswarm_run_info")})`;
  return queryVariable(name, label, `query_result(${runs})`).regex('/run_id="([^"]+)"/').sort(VariableSort.Disabled);
}

/** `usual` is the value until the query has run. */
function hidden(name: string, expr: string, regex: string, usual: string): QueryVariableBuilder {
  return queryVariable(name, name, `query_result(${expr})`)
    .regex(regex)
    .hide(VariableHide.HideVariable)
    .current({ text: usual, value: usual });
}

const hiddenNumber = (name: string, expr: string, usual: number) => hidden(name, expr, "/\\} (\\d+) /", String(usual));

/** Returns a hidden variable that is `present` if the query `condition` has a result, and otherwise `absent`. */
export function choice(name: string, condition: string, present: string, absent: string): QueryVariableBuilder {
  const named = (expr: string, value: string): string => `label_replace(${expr}, "choice", "${value}", "", "")`;
  const expr = `${named(`count(${condition})`, present)} or on() ${named("vector(0)", absent)}`;
  return hidden(name, expr, '/choice="([^"]+)"/', absent);
}

/** This is the agents' default. With a shorter step, long ranges would cost more and show no more. */
const MIN_PUSH_SECONDS = 5;
/** A gauge counts for this many intervals, so that one late push leaves no gap. */
const STALE_PUSHES = 3;

/** Returns the longest push interval in the time range, and the time after which an agent's gauges no longer count. */
export const intervalVariables = (): Variable[] => [
  hiddenNumber(
    "push_seconds",
    `clamp_min(ceil(max(max_over_time(loadswarm_remote_write_interval_seconds[$__range]))) or vector(0), ${MIN_PUSH_SECONDS})`,
    MIN_PUSH_SECONDS,
  ),
  hiddenNumber("stale_seconds", `vector(${STALE_PUSHES} * \${push_seconds})`, STALE_PUSHES * MIN_PUSH_SECONDS),
];

/**
 * Returns the prefix of the metrics from which totals are read. Agents of 0.4 push no totals of their own, and no start
 * time. If one of them took part in the selected runs, even before it was upgraded under the same name, the dashboards
 * add up the series by request instead, which is slower. One sample is tolerated, because a push may be half stored.
 */
export function totalsVariable(runs: string): QueryVariableBuilder {
  const pushes = (metric: string): string =>
    `sum by(run_id, instance) (count_over_time(${selectorOf(metric, runs)}[$__range]))`;
  const [all, withTotals] = [pushes("loadswarm_run_info"), pushes("loadswarm_run_start_time_seconds")];
  return choice("totals", `${all} unless (${withTotals} + 1 >= ${all})`, "loadswarm", "loadswarm_agent");
}

/** This query has a result unless the swarm has merged all selected runs. A reporter of 0.4 merges no durations. */
function unmerged(runs: string): string {
  const tagged = (value: string): string => `label_replace(vector(1), "totals", "${value}", "", "")`;
  const isSmall = `${inRange(`loadswarm_run_info{${runs}}`)} unless on(run_id) ${inRange(`loadswarm_swarm_requests_total{${runs}}`)}`;
  return `(${isSmall}) or (${tagged("${totals}")} and ${tagged("loadswarm")})`;
}

/** Returns the prefix of the series that each agent pushes by request, or one that no metric has if merged ones exist. */
export const namedVariable = (runs: string): QueryVariableBuilder =>
  choice("named", unmerged(runs), "loadswarm", "none");

/**
 * Returns the prefix of the histogram of all requests. A large swarm's is the merged one, because Prometheus takes
 * seconds to add up even one native histogram for each of 200 agents. It is a push behind, so small swarms do without.
 */
export const latencyVariable = (runs: string): QueryVariableBuilder =>
  choice("latency", unmerged(runs), "${totals}", "loadswarm_merged");
