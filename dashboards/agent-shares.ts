// Defines the first screen of the swarm health dashboard, which shows whether every agent is doing its share.

import { MappingType, type ValueMapping } from "@grafana/grafana-foundation-sdk/dashboard";
import { lastIn } from "./counts.ts";
import { repeatingVariable } from "./custom-metrics.ts";
import type { Row } from "./frame.ts";
import { line, number, STALE_AFTER, states, W, WHOLE_RANGE } from "./panels.ts";
import { withLabel } from "./promql.ts";
import { F } from "./run-queries.ts";
import { generatorTile } from "./run-verdict.ts";
import { labelColumns, rows } from "./tables.ts";
import type { Variable } from "./variables.ts";

/** An agent's states, from the least to the most serious. A load thread's verdict counts on from `sending`. */
const STATES = {
  idle: "#8e8e8e",
  sending: "green",
  strained: "yellow",
  overloaded: "orange",
  "no quorum": "purple",
  silent: "red",
};
const codeOf = (state: keyof typeof STATES): number => Object.keys(STATES).indexOf(state);
/** Only the table has this state, because the timeline shows it as the end of a bar. */
const LEFT = codeOf("sending") + 0.5;
const NAMED: ValueMapping[] = [
  {
    type: MappingType.ValueToText,
    options: {
      ...Object.fromEntries(Object.entries(STATES).map(([text, color], code) => [code, { text, color }])),
      [LEFT]: { text: "left", color: "blue" },
    },
  },
];
const MAX_BARS = 10;

const byAgent = (expr: string): string => `max by(instance) (${expr})`;
const INFO = "loadswarm_agent_info";
const VIEWS = "loadswarm_swarm_view_id";

/** Lists the swarms of the run's agents, or all if the run lies outside the time range. Others may share the Prometheus. */
export function swarmVariable(): Variable {
  const all = `max by(instance, swarm) (${lastIn(VIEWS)})`;
  const own = `count by(swarm) (${all} and on(instance) ${lastIn(`loadswarm_run_info{${F}}`)})`;
  return repeatingVariable("swarm", `query_result(${own} or on() count by(swarm) (${all}))`).regex('/swarm="(\\w+)"/');
}

/** Agents before 0.11 do not name their swarm. */
const SEEN = `group by(instance) (last_over_time(${VIEWS}{swarm=~"\${swarm:regex}|"}${WHOLE_RANGE}))`;
export const ofSwarm = (series: string): string => `(${series} and on(instance) ${SEEN})`;

/** Queries the agents that are pushing. `at` is empty, or a modifier such as ` @ end()`. */
const pushing = (at: string): string => byAgent(`last_over_time(${INFO}[${STALE_AFTER}]${at})`);

/**
 * An agent that leaves marks its series as stale. Without that mark, Prometheus returns the last value for five
 * minutes. Nobody counts as silent while no agent pushes, because the time may lie in the future.
 */
const silent = (at = ""): string => `(${byAgent(INFO + at)} unless ${pushing(at)} and on() count(${pushing(at)}))`;
const WAS_SILENT = `(max_over_time(${silent()}[$__range:1m] @ end()) or ${silent(" @ end()")})`;

const withoutQuorum = (window: string): string =>
  `(min by(instance) (min_over_time(loadswarm_quorum${window})) == bool 0 > 0)`;
const verdict = (window: string): string => byAgent(`max_over_time(loadswarm_agent_generator_verdict${window})`);

const increaseOf = (series: string): string => `sum by(instance) (increase(${series}${WHOLE_RANGE}))`;
const STARTED = increaseOf("loadswarm_agent_iterations_total");
/** The other reasons are limits of the test, which no agent could have done better with. */
const MISSED = increaseOf(`loadswarm_agent_iterations_dropped_total{reason=~"late|no_connection|refused_target"}`);
const MIN_SENT = 0.99;
/** Only agents that have missed iterations have a value. */
const SENT = `(1 / (1 + ${MISSED} / ${STARTED}))`;
const BEHIND = `(${SENT} < bool ${MIN_SENT} > 0)`;

const GONE = `(${SEEN} unless ${pushing(" @ end()")} and on() count(${pushing(" @ end()")}))`;

const stateOf = (isSilent: string, window: string): string =>
  `${codeOf("silent")} * ${isSilent} or ${codeOf("no quorum")} * ${withoutQuorum(window)} or ${codeOf("sending")} + ${verdict(window)}`;
const STATE = `(${stateOf(silent(), `[${STALE_AFTER}]`)} or 0 * ${pushing("")})`;

/** A thread's verdict covers only the second before each push, so an agent that has missed iterations counts as overloaded too. */
const WORST = ofSwarm(
  byAgent(
    [stateOf(WAS_SILENT, WHOLE_RANGE), `${codeOf("overloaded")} * ${BEHIND}`, `${LEFT} * ${GONE}`, `0 * ${SEEN}`]
      .map((states, i) => withLabel(states, "source", String(i)))
      .join(" or "),
  ),
);
/** Among agents with the same state, those that have joined come first. */
const RANK = `${WORST} - (${pushing(" @ start()")} / 4 or 0 * ${SEEN})`;

/** Each point of these graphs reads series of all agents. */
const POINTS = 60;

const agentCount = (id: number, title: string, description: string, agents: string) =>
  number(
    { id, title, description, unit: "locale", limits: [[1, "red"]] },
    `count(${ofSwarm(agents)}) or 0 * count(${SEEN})`,
  );

const RATES = ofSwarm(`sum by(instance) (rate(loadswarm_agent_iterations_total${W}))`);

export const AGENT_SHARES: Row = {
  id: 1,
  panels: [
    number(
      { title: "Agents", description: "Agents of the run's swarm that pushed in the time range.", unit: "locale" },
      `count(${SEEN})`,
    ),
    agentCount(
      40,
      "Went silent",
      "Agents that stopped pushing without leaving. Most often they have crashed.",
      WAS_SILENT,
    ),
    agentCount(
      101,
      "Lost quorum",
      "Agents that could not reach a majority at some time. They then send no load, unless the plan has onMinority: hold.",
      withoutQuorum(WHOLE_RANGE),
    ),
    agentCount(
      41,
      "Fell behind",
      "Agents that could not start over 1 % of their iterations. The swarm needs more agents or workers.",
      BEHIND,
    ),
    number(
      {
        id: 42,
        title: "Sent nothing",
        description:
          "Agents that started no iteration while others did. They may have refused the run, or it has few VUs.",
        unit: "locale",
        limits: [[1, "orange"]],
      },
      `count(${SEEN} unless ${STARTED} > 0 and on() sum(${ofSwarm(STARTED)}) > 0) or 0 * count(${SEEN})`,
    ),
    generatorTile(43),
    states(
      {
        id: 44,
        title: "Agents over time",
        description: `The ${MAX_BARS} agents with the worst states, and then those that left or joined. A bar begins when an agent joins, and ends when it leaves.`,
        mappings: NAMED,
      },
      {
        expr: `${STATE} and topk(${MAX_BARS}, ${RANK})`,
        legend: "{{instance}}",
      },
    ).maxDataPoints(POINTS),
    line(
      {
        id: 45,
        title: "Iterations per second of one agent",
        description: "The lines coincide while agents with equally many workers share the load evenly.",
        unit: "suffix:/s",
      },
      { expr: `max(${RATES})`, legend: "busiest" },
      { expr: `quantile(0.5, ${RATES})`, legend: "median" },
      { expr: `min(${RATES})`, legend: "least busy" },
    ).maxDataPoints(POINTS),
    rows(
      {
        id: 31,
        title: "Each agent",
        description: "One row for each agent of the time range, the worst first.",
        height: 10,
        sortBy: "worst state",
      },
      { name: "agent", label: "instance" },
      ...labelColumns("node"),
      { name: "zone", label: "zone", widthPx: 125 },
      { name: "version", label: "version", widthPx: 75 },
      {
        name: "worst state",
        expr: `${WORST} * on(instance) group_left(node, zone, version) topk by(instance) (1, last_over_time(${INFO}[$__range]))`,
        unit: "none",
        mappings: NAMED,
      },
      {
        name: "part of the load",
        expr: `${ofSwarm(STARTED)} / scalar(sum(${ofSwarm(STARTED)}))`,
        unit: "percentunit",
        widthPx: 135,
      },
      {
        name: "sent of its share",
        // An agent that has crashed or paused does not count what it did not send.
        expr: `${ofSwarm(`(${SENT} or ${STARTED} > bool 0 > 0)`)} unless ${GONE} unless ${withoutQuorum(WHOLE_RANGE)}`,
        unit: "percentunit",
        colour: "red",
        limits: [[MIN_SENT, "text"]],
        widthPx: 140,
      },
      {
        name: "peak busy",
        expr: ofSwarm(byAgent("max_over_time(loadswarm_agent_load_thread_utilization_ratio[$__range])")),
        unit: "percentunit",
        decimals: 0,
      },
    ),
  ],
};
