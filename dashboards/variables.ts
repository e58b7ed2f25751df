// Defines the dashboards' variables: the kinds that there are, and the hidden ones that adapt the queries to the agents.

import {
  DatasourceVariableBuilder,
  QueryVariableBuilder,
  VariableHide,
  VariableRefresh,
  VariableSort,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { BEFORE_RANGE, lastBefore, lastIn } from "./counts.ts";
import { DATASOURCE, STALE_AFTER } from "./panels.ts";
import { equals, withLabel } from "./promql.ts";
import { REPORT, type Reports } from "./reports.ts";
import { F, NAMED_DURATION } from "./run-queries.ts";

export type Variable = QueryVariableBuilder;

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

/** `usual` is the value until the query has run. */
function hidden(name: string, expr: string, regex: string, usual: string): QueryVariableBuilder {
  return queryVariable(name, name, `query_result(${expr})`)
    .regex(regex)
    .hide(VariableHide.HideVariable)
    .current({ text: usual, value: usual });
}

/** The query must have a whole number as its result. */
export const hiddenNumber = (name: string, expr: string, usual: number): Variable =>
  hidden(name, expr, "/\\} (-?\\d+) /", String(usual));

/** The variable is empty if the query has no result with that label. */
export const hiddenLabel = (name: string, label: string, expr: string): Variable =>
  hidden(name, `max by(${label}) (${expr})`, `/${label}="([^"]+)"/`, "");

/** Returns a hidden variable that is `present` if the query `condition` has a result, and otherwise `absent`. */
export function choice(name: string, condition: string, present: string, absent: string): QueryVariableBuilder {
  const expr = `${withLabel(`count(${condition})`, "choice", present)} or on() ${withLabel("vector(0)", "choice", absent)}`;
  return hidden(name, expr, '/choice="([^"]+)"/', absent);
}

/** This is the agents' default. With a shorter step, long ranges would cost more and show no more. */
const MIN_PUSH_SECONDS = 5;
/** A gauge counts for this many intervals, so that one late push leaves no gap. */
const STALE_PUSHES = 3;

/** The short window is at least this many pushes long, and longer than the step of a graph with this many points. */
const SHORT_PUSHES = 2.4;
const SHORT_POINTS = 120;

/** Where a step spans several pushes, `irate` would show only the last of them. */
export const sharpRateVariable = (): Variable =>
  choice("sharp_rate", `vector(\${short_seconds}) <= ${Math.ceil(SHORT_PUSHES)} * \${push_seconds}`, "irate", "rate");

/** Other agents that push to the same Prometheus do not count. A throttled agent's interval is longer than the report's. */
export const pushIntervalsOf = (report: Reports, run: string, window: string): string =>
  `(max_over_time(loadswarm_remote_write_interval_seconds${window}) and on(instance) last_over_time(loadswarm_run_info{${run}}${window}) or ${report.figure("push_interval_seconds")})`;

/** Returns the longest push interval of the run's agents, and the windows that follow from it. */
export const intervalVariables = (): Variable[] => [
  hiddenNumber(
    "push_seconds",
    `clamp_min(ceil(max(${pushIntervalsOf(REPORT, F, "[$__range]")})) or vector(0), ${MIN_PUSH_SECONDS})`,
    MIN_PUSH_SECONDS,
  ),
  hiddenNumber("stale_seconds", `vector(${STALE_PUSHES} * \${push_seconds})`, STALE_PUSHES * MIN_PUSH_SECONDS),
  hiddenNumber(
    "short_seconds",
    `ceil(clamp_min(vector(${SHORT_PUSHES} * \${push_seconds}), \${__range_s} / ${SHORT_POINTS}))`,
    SHORT_PUSHES * MIN_PUSH_SECONDS,
  ),
];

/** Only the choice of all matches an empty text, so this query has a result if the user has chosen some. */
const FILTERED = ["scenario", "request"]
  .map((name) => `(label_replace(vector(1), "all", "1", "", \`\${${name}:regex}\`) and vector(1))`)
  .join(" or ");

/** Returns the prefix of the metrics from which totals are read. An agent's own totals are cheap, but have no names. */
export const totalsVariable = (): Variable => choice("totals", FILTERED, "loadswarm", "loadswarm_agent");

/** This query has a result unless one agent has merged the run's requests for a large swarm. */
const UNMERGED = `(${lastIn(`loadswarm_run_info{${F}}`)} unless on(run_id) ${lastIn(`loadswarm_swarm_requests_total{${F}}`)})`;

/** Above this many agents, one of them merges the series by request (node/agent/metrics/swarm-metrics.ts). */
const MERGED_ABOVE_AGENTS = 10;

/**
 * Returns the prefix of the series that each agent pushes by request, or one that no metric has if merged ones exist.
 * Those cannot be used if the swarm was still small when the range began, because they lack the counts at that time.
 */
export function namedVariable(): QueryVariableBuilder {
  const agents = `count by(run_id) (last_over_time(loadswarm_run_info{${F}}[${STALE_AFTER}] offset $__range))`;
  const wasSmall = `${agents} <= ${MERGED_ABOVE_AGENTS} unless on(run_id) ${lastBefore(`loadswarm_swarm_requests_total{${F}}`)}`;
  return choice("named", `${UNMERGED} or (${wasSmall}) or ${equals("totals", "loadswarm")}`, "loadswarm", "none");
}

/** Returns words for titles. Without a histogram for each request, there are only the percentiles of the summary. */
export const percentileScopeVariable = (): Variable =>
  choice("scope", `count_over_time(${NAMED_DURATION}{${F},request!=""}[$__range])`, "in the time range", "since start");

/** Returns the prefix of the time of publication (repeats.ts), or one that no metric has if there is no repeat. */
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
export const latencyVariable = (): Variable =>
  choice("latency", `${UNMERGED} or ${equals("totals", "loadswarm")}`, "${totals}", "loadswarm_merged");

/** Takes the place of `totalsVariable` on a dashboard without filters. */
export const unfilteredVariable = (): Variable => choice("totals", "vector(1)", "loadswarm_agent", "loadswarm_agent");
