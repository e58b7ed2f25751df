// Defines the swarm health dashboard, which shows whether each agent sends its share, whether they agree on membership,
// and whether the generator is the bottleneck.

import { AGENT_SHARES, ofSwarm, swarmVariable } from "./agent-shares.ts";
import { dashboardOf, type Row } from "./frame.ts";
import { latest, line, number, stacked, topGauges, topRates, W } from "./panels.ts";

const rateBy = (label: string, window = W) => `sum by(${label}) (rate(loadswarm_agent_requests_total${window}))`;
const own = (gauge: string): string => ofSwarm(latest(gauge));
const HAS_QUORUM = own("loadswarm_quorum");

const MEMBERSHIP: Row = {
  title: "Membership at the end of the time range",
  id: 100,
  isCollapsed: true,
  panels: [
    number(
      {
        id: 3,
        title: "Views",
        description:
          "1 means that all agents agree on the members. A higher value for more than a few seconds indicates a network partition.",
        unit: "locale",
        limits: [[2, "red"]],
      },
      `count(count_values("view", ${own("loadswarm_swarm_view_id")}))`,
    ),
    number(
      {
        title: "Sum of shares",
        description:
          "At 100 % the swarm sends the planned rate. Less means that shares are moving, or that some agents have paused because they cannot reach a majority.",
        unit: "percentunit",
        decimals: 1,
      },
      `sum(${own("loadswarm_swarm_share_ratio")})`,
    ),
    number(
      {
        title: "Unmet rate",
        description:
          "Iterations per second that agents could not start in time. If this stays above 0, the swarm needs more agents.",
        unit: "reqps",
        limits: [[1, "red"]],
      },
      `sum(${own("loadswarm_unmet_rate")})`,
    ),
    number(
      {
        title: "Clock offset",
        description: "The largest difference between an agent's clock and swarm time.",
        unit: "s",
      },
      `max(abs(${own("loadswarm_clock_offset_seconds")}))`,
    ),
    number(
      {
        title: "Push lag",
        description: "How far the agent that lags most is behind, beyond the two intervals that pushes take anyway.",
        unit: "s",
        limits: [[5, "red"]],
      },
      `clamp_min(time() - min(${own("loadswarm_remote_write_highest_sent_timestamp_seconds")}) - 2 * \${push_seconds}, 0)`,
    ),
    number(
      {
        id: 104,
        title: "Second swarm",
        description:
          "These agents know of a run that belongs to another swarm. If that swarm has lost its quorum, stop the run and start it again.",
        unit: "locale",
        limits: [[1, "red"]],
      },
      `count(${own("loadswarm_other_swarm_runs")} > 0) or 0 * count(${HAS_QUORUM})`,
    ),
    line(
      {
        id: 8,
        decimals: 0,
        title: "Members as agents see them",
        description: "The two lines coincide while the agents agree.",
        unit: "locale",
      },
      { expr: `min(sum by(instance) (${own("loadswarm_swarm_members")}))`, legend: "fewest" },
      { expr: `max(sum by(instance) (${own("loadswarm_swarm_members")}))`, legend: "most" },
    ),
    stacked(
      {
        id: 102,
        decimals: 0,
        title: "Quorum by zone",
        description: "Agents with and without a quorum. A whole zone without one indicates a network partition.",
        unit: "locale",
      },
      { expr: `sum(${HAS_QUORUM})`, legend: "with quorum" },
      { expr: `sum by(zone) (1 - ${HAS_QUORUM})`, legend: "without {{zone}}" },
    ),
  ],
};

const SHARES: Row = {
  title: "Where the load comes from",
  id: 16,
  isCollapsed: true,
  panels: [
    line(
      {
        id: 18,
        width: 8,
        title: "Unmet rate by agent",
        description: "Agents that cannot start their iterations in time. Their shares move to other agents.",
        unit: "reqps",
      },
      { expr: topGauges("loadswarm_unmet_rate"), legend: "{{instance}}" },
    ),
    stacked(
      { width: 8, title: "Requests by zone", description: "Where the load comes from.", unit: "reqps" },
      { expr: rateBy("zone"), legend: "{{zone}}" },
    ),
    line(
      {
        width: 8,
        title: "Requests by machine",
        description: "The ten machines that send the most requests.",
        unit: "reqps",
      },
      { expr: topRates((window) => rateBy("node", window)), legend: "{{node}}" },
    ),
  ],
};

const GENERATOR: Row = {
  title: "The generator",
  id: 21,
  panels: [
    line(
      { title: "CPU", description: "Cores in use by each of the ten busiest agents.", unit: "locale" },
      {
        expr: topRates((window) => `rate(process_cpu_seconds_total{job="loadswarm"}${window})`),
        legend: "{{instance}}",
      },
    ),
    line(
      {
        title: "CPU throttling",
        description:
          "Fraction of time for which a container was throttled. Any value above 0 delays starts, so raise the CPU limit.",
        noValue: "No agent has a CPU limit",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      { expr: topRates((window) => `rate(loadswarm_cpu_throttled_seconds_total${window})`), legend: "{{instance}}" },
    ),
    line(
      {
        title: "Main thread busy",
        description: "The main thread handles results, links and metrics. Load runs on separate threads.",
        unit: "percentunit",
        max: 1,
        limits: [[0.8, "red"]],
      },
      { expr: topGauges("loadswarm_event_loop_utilization_ratio"), legend: "{{instance}}" },
    ),
    line(
      { id: 26, title: "Memory", description: "Resident memory of the ten largest agents.", unit: "bytes" },
      { expr: topGauges(`process_resident_memory_bytes{job="loadswarm"}`), legend: "{{instance}}" },
    ),
  ],
};

const MESH: Row = {
  title: "Links, gossip and delays",
  id: 200,
  isCollapsed: true,
  panels: [
    line(
      {
        id: 10,
        title: "Links",
        description: "Links to other agents. Each agent has about ten, or fewer in a small swarm.",
        unit: "locale",
      },
      { expr: `min(${latest("loadswarm_links")})`, legend: "fewest" },
      { expr: `max(${latest("loadswarm_links")})`, legend: "most" },
      { expr: `min(${latest(`loadswarm_gossip_peers{kind="mesh"}`)})`, legend: "gossip mesh, fewest" },
    ),
    line(
      {
        id: 11,
        title: "Traffic between agents",
        description: "Bytes per second before encryption: frames to neighbours, and run records by gossip.",
        unit: "Bps",
      },
      { expr: `sum by(topic, direction) (rate(loadswarm_gossip_bytes_total${W}))`, legend: "{{topic}} {{direction}}" },
    ),
    line(
      {
        id: 15,
        title: "Refused and dropped in the mesh",
        description:
          "Discarded frames, records and connections. A few are normal when members join or leave. Many indicate an overloaded agent or an unauthorised peer.",
        unit: "locale",
      },
      ...[
        "frames_dropped",
        "frames_refused",
        "frames_unheard",
        "members_refused",
        "runs_refused",
        "connections_refused",
        "peers_refused",
        "swarm_dropped",
      ].map((name) => ({
        expr: `sum(rate(loadswarm_${name}_total${W}))`,
        legend: name.replaceAll("_", " "),
      })),
    ),
    line(
      {
        id: 25,
        title: "Event loop delay (p99)",
        description:
          "Delay of timers on the main thread. Above one second, other agents suspect that this agent has crashed.",
        unit: "s",
        limits: [[1, "red"]],
      },
      {
        expr: topRates(
          (window) => `histogram_quantile(0.99, sum by(instance) (rate(loadswarm_event_loop_delay_seconds${window})))`,
        ),
        legend: "{{instance}}",
      },
    ),
  ],
};

const PUSH: Row = {
  title: "Remote write",
  id: 27,
  isCollapsed: true,
  panels: [
    line(
      {
        title: "Samples",
        width: 8,
        description: "Samples by result. Rejected, expired and skipped samples are missing from these dashboards.",
        unit: "suffix:/s",
      },
      { expr: `sum by(result) (rate(loadswarm_remote_write_samples_total${W}))`, legend: "{{result}}" },
    ),
    line(
      {
        title: "Receiver responses",
        width: 8,
        description:
          "Pushes per second by HTTP status. none means that no response arrived. 429 means that the receiver is over its quota, and agents then send less detail.",
        unit: "reqps",
      },
      { expr: `sum by(code) (rate(loadswarm_remote_write_requests_total${W}))`, legend: "{{code}}" },
    ),
    line(
      {
        title: "Queued samples and series over the limit",
        width: 8,
        description:
          "Samples are queued for twelve minutes while the receiver is down. An agent's series beyond 1,000 are counted together as __other__.",
        unit: "locale",
      },
      { expr: `sum(${latest("loadswarm_remote_write_queue_samples")})`, legend: "queued samples" },
      { expr: `sum(${latest("loadswarm_remote_write_series_refused")})`, legend: "series over the limit" },
      { expr: `sum(${latest("loadswarm_remote_write_throttled")})`, legend: "agents that send less detail" },
    ),
  ],
};

export const swarmHealth = () =>
  dashboardOf({
    uid: "loadswarm-swarm",
    description:
      "The health of the agents and their links. If all is well here, a run's results reflect the target and not the generator.",
    from: "now-15m",
    refresh: "30s",
    histogramPoints: 90,
    variables: [swarmVariable()],
    rows: [AGENT_SHARES, GENERATOR, MEMBERSHIP, PUSH, SHARES, MESH],
  });
