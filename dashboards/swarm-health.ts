// Defines the swarm health dashboard, which shows whether the agents agree on membership, whether each sends its share,
// and whether the generator is the bottleneck.

import { dashboardOf, type Row } from "./frame.ts";
import { latest, line, number, rows, stacked, W } from "./panels.ts";

const rateBy = (label: string) => `sum by(${label}) (rate(loadswarm_requests_total${W}))`;

const MEMBERSHIP: Row = {
  title: "Membership",
  panels: [
    number(
      { title: "Agents", description: "Agents that pushed metrics in the last 15 seconds.", unit: "short" },
      `count(${latest("loadswarm_agent_info")})`,
    ),
    number(
      {
        title: "Views",
        description:
          "1 means that all agents agree on the members. A higher value for more than a few seconds indicates a network partition.",
        unit: "short",
        limits: [[2, "red"]],
      },
      `count(count_values("view", ${latest("loadswarm_swarm_view_id")}))`,
    ),
    number(
      {
        title: "Sum of shares",
        description:
          "At 100 % the swarm sends the planned rate. Less means that shares are moving, or that some agents have paused because they cannot reach a majority.",
        unit: "percentunit",
        decimals: 1,
      },
      `sum(${latest("loadswarm_swarm_share_ratio")})`,
    ),
    number(
      {
        title: "Unmet rate",
        description:
          "Iterations per second that agents could not start in time. If this stays above 0, the swarm needs more agents.",
        unit: "reqps",
        limits: [[1, "red"]],
      },
      `sum(${latest("loadswarm_unmet_rate")})`,
    ),
    number(
      {
        title: "Clock offset",
        description: "The largest difference between an agent's clock and swarm time.",
        unit: "s",
      },
      `max(abs(${latest("loadswarm_clock_offset_seconds")}))`,
    ),
    number(
      {
        title: "Push lag",
        description: "Age of the newest sample from the agent that lags most. The dashboards may be this far behind.",
        unit: "s",
        limits: [[15, "red"]],
      },
      `time() - min(${latest("loadswarm_remote_write_highest_sent_timestamp_seconds")})`,
    ),
    line(
      {
        title: "Members as agents see them",
        description: "The two lines coincide while the agents agree.",
        unit: "short",
      },
      { expr: `min(sum by(instance) (${latest("loadswarm_swarm_members")}))`, legend: "fewest" },
      { expr: `max(sum by(instance) (${latest("loadswarm_swarm_members")}))`, legend: "most" },
    ),
    line(
      {
        title: "Swarm events",
        description: "Events per ten seconds, as counted by the agent that saw the most.",
        unit: "short",
      },
      { expr: `max by(event) (increase(loadswarm_swarm_events_total[10s]))`, legend: "{{event}}" },
      { expr: `max(increase(loadswarm_swarm_resplits_total[10s]))`, legend: "shares changed" },
    ),
    line(
      {
        title: "Links",
        description: "Links to other agents. Each agent has about ten, or fewer in a small swarm.",
        unit: "short",
      },
      { expr: `min(${latest("loadswarm_links")})`, legend: "fewest" },
      { expr: `max(${latest("loadswarm_links")})`, legend: "most" },
      { expr: `min(${latest(`loadswarm_gossip_peers{kind="mesh"}`)})`, legend: "gossip mesh, fewest" },
    ),
    line(
      {
        title: "Traffic between agents",
        description: "Bytes per second before encryption: frames to neighbours, and run records by gossip.",
        unit: "Bps",
      },
      { expr: `sum by(topic, direction) (rate(loadswarm_gossip_bytes_total${W}))`, legend: "{{topic}} {{direction}}" },
    ),
    line(
      {
        title: "Run gossip",
        description:
          "Gossip messages per second. Duplicates arrive over redundant paths, which is what makes gossip reliable.",
        unit: "mps",
      },
      { expr: `sum(rate(loadswarm_gossip_messages_total{topic="runs",direction="in"}${W}))`, legend: "new" },
      { expr: `sum(rate(loadswarm_gossip_duplicates_total${W}))`, legend: "duplicate" },
    ),
    line(
      {
        title: "Run gossip delivery time (p99)",
        description:
          "Time from the publication of a run until an agent received it, over the last five minutes. The graph is empty if no run was published.",
        unit: "s",
        limits: [[1, "red"]],
      },
      { expr: `histogram_quantile(0.99, sum(increase(loadswarm_gossip_delivery_seconds[5m])))`, legend: "p99" },
    ),
    line(
      {
        title: "Versions of a run in use",
        description:
          "1 means that all agents have the latest update to each run. A higher value for more than a second or two means that a start or stop has not reached every agent.",
        unit: "short",
        limits: [[2, "orange"]],
      },
      {
        expr: `max(count by(run_id) (count_values by(run_id) ("version", ${latest("loadswarm_plan_version")})))`,
        legend: "most",
      },
    ),
    line(
      {
        title: "Refused and dropped in the mesh",
        description:
          "Discarded frames, records and connections. A few are normal when members join or leave. Many indicate an overloaded agent or an unauthorised peer.",
        unit: "short",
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
  ],
};

const HAS_QUORUM = latest("loadswarm_quorum");

const QUORUM: Row = {
  title: "Quorum",
  firstId: 100,
  panels: [
    number(
      {
        title: "Agents without quorum",
        description:
          "These agents do not hear a quorum of their swarm. They refuse new runs and send no load, unless the plan has onMinority: hold.",
        unit: "short",
        height: 8,
        limits: [[1, "red"]],
      },
      `sum(1 - ${HAS_QUORUM})`,
    ),
    stacked(
      {
        title: "Quorum by zone",
        description: "Agents with and without a quorum. A whole zone without one indicates a network partition.",
        unit: "short",
        width: 10,
      },
      { expr: `sum(${HAS_QUORUM})`, legend: "with quorum" },
      { expr: `sum by(zone) (1 - ${HAS_QUORUM})`, legend: "without {{zone}}" },
    ),
    line(
      {
        title: "Members by state",
        description:
          "The highest count that any agent reports. Unreachable members are still in the agreed view, but have not been heard lately.",
        unit: "short",
        width: 10,
      },
      { expr: `max by(state) (${latest("loadswarm_swarm_members")})`, legend: "{{state}}" },
    ),
  ],
};

const SHARES: Row = {
  title: "Shares",
  panels: [
    line(
      {
        title: "Deviation from share",
        description: "The ten agents whose iteration rate deviates most from their share of the plan. 0 is ideal.",
        unit: "percentunit",
        limits: [[0.05, "orange"]],
      },
      {
        expr: `topk(10, abs(1 - sum by(instance) (rate(loadswarm_iterations_total${W})) / (sum by(instance) (avg_over_time(loadswarm_target_rate[15s])) > 0)))`,
        legend: "{{instance}}",
      },
    ),
    line(
      {
        title: "Unmet rate by agent",
        description: "Agents that cannot start their iterations in time. Their shares move to other agents.",
        unit: "reqps",
      },
      { expr: `topk(10, ${latest("loadswarm_unmet_rate")})`, legend: "{{instance}}" },
    ),
    stacked(
      { title: "Requests by zone", description: "Where the load comes from.", unit: "reqps" },
      { expr: rateBy("zone"), legend: "{{zone}}" },
    ),
    line(
      { title: "Requests by machine", description: "The ten machines that send the most requests.", unit: "reqps" },
      { expr: `topk(10, ${rateBy("node")})`, legend: "{{node}}" },
    ),
  ],
};

const GENERATOR: Row = {
  title: "The generator",
  panels: [
    line(
      { title: "CPU", description: "Cores in use by each of the ten busiest agents.", unit: "short" },
      { expr: `topk(10, rate(process_cpu_seconds_total{job="loadswarm"}${W}))`, legend: "{{instance}}" },
    ),
    line(
      {
        title: "CPU throttling",
        description:
          "Fraction of time for which a container was throttled. Any value above 0 delays starts, so raise the CPU limit. The graph is empty without a limit.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
      },
      { expr: `topk(10, rate(loadswarm_cpu_throttled_seconds_total${W}))`, legend: "{{instance}}" },
    ),
    line(
      {
        title: "Main thread busy",
        description: "The main thread handles results, links and metrics. Load runs on separate threads.",
        unit: "percentunit",
        max: 1,
        limits: [[0.8, "red"]],
      },
      { expr: `topk(10, ${latest("loadswarm_event_loop_utilization_ratio")})`, legend: "{{instance}}" },
    ),
    line(
      {
        title: "Event loop delay (p99)",
        description:
          "Delay of timers on the main thread. Above one second, other agents suspect that this agent has crashed.",
        unit: "s",
        limits: [[1, "red"]],
      },
      {
        expr: `topk(10, histogram_quantile(0.99, sum by(instance) (rate(loadswarm_event_loop_delay_seconds${W}))))`,
        legend: "{{instance}}",
      },
    ),
    line(
      { title: "Memory", description: "Resident memory of the ten largest agents.", unit: "bytes" },
      { expr: `topk(10, ${latest(`process_resident_memory_bytes{job="loadswarm"}`)})`, legend: "{{instance}}" },
    ),
  ],
};

const PUSH: Row = {
  title: "Remote write",
  panels: [
    line(
      {
        title: "Samples",
        description: "Samples by result. Rejected and expired samples are missing from these dashboards.",
        unit: "wps",
      },
      { expr: `sum by(result) (rate(loadswarm_remote_write_samples_total${W}))`, legend: "{{result}}" },
    ),
    line(
      {
        title: "Receiver responses",
        description: "Pushes per second by HTTP status. none means that no response arrived.",
        unit: "reqps",
      },
      { expr: `sum by(code) (rate(loadswarm_remote_write_requests_total${W}))`, legend: "{{code}}" },
    ),
    line(
      {
        title: "Queued samples and series over the limit",
        description:
          "Samples are queued for twelve minutes while the receiver is down. An agent's series beyond 1,000 are counted together as __other__.",
        unit: "short",
      },
      { expr: `sum(${latest("loadswarm_remote_write_queue_samples")})`, legend: "queued samples" },
      { expr: `sum(${latest("loadswarm_remote_write_series_refused")})`, legend: "series over the limit" },
    ),
    rows(
      { title: "Agents", description: "The running agents and their versions.", width: 12 },
      { name: "up", unit: "short", expr: `max by(instance, node, zone, version) (${latest("loadswarm_agent_info")})` },
    ),
  ],
};

export const swarmHealth = () =>
  dashboardOf({
    uid: "loadswarm-swarm",
    title: "Loadswarm / Swarm health",
    description:
      "The health of the agents and their links. If all is well here, a run's results reflect the target and not the generator.",
    from: "now-15m",
    variables: [],
    rows: [MEMBERSHIP, QUORUM, SHARES, GENERATOR, PUSH],
  });
