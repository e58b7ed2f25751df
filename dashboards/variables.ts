// Defines the dashboards' variables: those that the user chooses, and hidden ones that adapt the queries to the agents.

import {
  DatasourceVariableBuilder,
  QueryVariableBuilder,
  TextBoxVariableBuilder,
  VariableHide,
  VariableRefresh,
  VariableSort,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { BEFORE_RANGE, lastBefore, lastIn } from "./counts.ts";
import { DATASOURCE, STALE_AFTER } from "./panels.ts";

export type Variable = QueryVariableBuilder | TextBoxVariableBuilder;

/** Without the value "default", Grafana would select the first data source in its list. */
export const datasourceVariable = (): DatasourceVariableBuilder =>
  new DatasourceVariableBuilder("datasource")
    .label("Data source")
    .type("prometheus")
    .current({ text: "default", value: "default" });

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

/**
 * Returns a variable that lists the runs of the time range, newest first, because Grafana preselects the first. Runs
 * of agents that push no start time come last. `label_values` would also list runs that ended before the range.
 */
export function runVariable(name: string, label: string, matchers = ""): QueryVariableBuilder {
  const byRun = (metric: string): string => `max by(run_id) (${lastIn(selectorOf(metric, matchers))})`;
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

/** This query has a result if a hidden variable has the given value. */
export function equals(variable: string, value: string): string {
  const tagged = (text: string): string => `label_replace(vector(1), "value", "${text}", "", "")`;
  return `(${tagged(`\${${variable}}`)} and ${tagged(value)})`;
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
  const pushes = (metric: string): string => `count_over_time(${selectorOf(metric, runs)}[$__range])`;
  // The label `plan` keeps the two kinds of series apart until they are added up.
  const withoutTotals = `sum by(run_id, instance) (${pushes("loadswarm_run_info")} or -${pushes("loadswarm_run_start_time_seconds")})`;
  return choice("totals", `${withoutTotals} > 1`, "loadswarm", "loadswarm_agent");
}

/** This query has a result unless the swarm has merged all selected runs. A reporter of 0.4 merges no durations. */
function unmerged(runs: string): string {
  const isSmall = `${lastIn(`loadswarm_run_info{${runs}}`)} unless on(run_id) ${lastIn(`loadswarm_swarm_requests_total{${runs}}`)}`;
  return `(${isSmall}) or ${equals("totals", "loadswarm")}`;
}

/** Above this many agents, one of them merges the series by request (node/agent/metrics/swarm-metrics.ts). */
const MERGED_ABOVE_AGENTS = 10;

/**
 * Returns the prefix of the series that each agent pushes by request, or one that no metric has if merged ones exist.
 * Those cannot be used if the swarm was still small when the range began, because they lack the counts at that time.
 */
export function namedVariable(runs: string): QueryVariableBuilder {
  const agents = `count by(run_id) (last_over_time(loadswarm_run_info{${runs}}[${STALE_AFTER}] offset $__range))`;
  const wasSmall = `${agents} <= ${MERGED_ABOVE_AGENTS} unless on(run_id) ${lastBefore(`loadswarm_swarm_requests_total{${runs}}`)}`;
  return choice("named", `${unmerged(runs)} or (${wasSmall})`, "loadswarm", "none");
}

/** Returns a word for titles, because the merged series have only percentiles since the start of the run. */
export const namedP95Variable = (): QueryVariableBuilder =>
  choice("named_p95", equals("named", "none"), "p95 since start", "p95");

/** Returns the prefix of the time of publication (latest-repeat.ts), or one that no metric has if there is no repeat. */
export function repeatsVariable(runs: string): QueryVariableBuilder {
  const published = `loadswarm_run_publish_time_seconds{${runs}}`;
  const times = `count_values by(run_id) ("time", ${lastBefore(published)}) or count_values by(run_id) ("time", ${lastIn(published)})`;
  return choice("repeats", `count by(run_id) (${times}) > 1`, "loadswarm", "none");
}

/** These characters mean nothing special in a string or a regular expression. */
const PLAIN = "\\w\\u0080-\\uffff-";
const NO_RESTART = "no-agent-has-restarted";

/**
 * Returns the variables that counts.ts needs. `restarted` lists the agents at which one of `counters` went back to 0.
 * A name can be any text, and Grafana does not escape quotes, so the list has only each name's last run of plain
 * characters. It does no harm if those match further agents.
 */
export function countVariables(runs: string, ...counters: readonly string[]): Variable[] {
  // A series may begin again long after the restart, so restarts shortly before the range count too.
  const wentBack = (counter: string): string =>
    `resets(${counter}[$__range]) > 0 or resets(${counter}${BEFORE_RANGE}) > 0 or min_over_time(${counter}[$__range]) < ${lastBefore(counter)}`;
  const agents = `count by(instance) (${counters.map(wentBack).join(" or ")}) or on() label_replace(vector(0), "instance", "${NO_RESTART}", "", "")`;
  return [
    repeatsVariable(runs),
    hidden("restarted", agents, `/([${PLAIN}]+)[^${PLAIN}]*"\\} \\S+ \\S+$/`, "$__all").multi(true).includeAll(true),
    choice("restart_step", equals("restarted", NO_RESTART), "1h", "1s"),
  ];
}

/**
 * Returns the prefix of the histogram of all requests. A large swarm's is the merged one, because Prometheus takes
 * seconds to add up even one native histogram for each of 200 agents. It is a push behind, so small swarms do without.
 */
export const latencyVariable = (runs: string): QueryVariableBuilder =>
  choice("latency", unmerged(runs), "${totals}", "loadswarm_merged");
