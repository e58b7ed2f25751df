// Defines every metric that an agent pushes and serves. docs/metrics.md is generated from this catalogue.

import { counter, gauge, histogram, type Meter, meter } from "./meter.ts";
import { REPORT_METERS } from "./report-meters.ts";

/** Every pushed series has these labels, unless their value is empty. /metrics omits them: the scraper adds its own. */
export const COMMON_LABELS = ["job", "instance", "node", "zone"] as const;

const RUN = ["run_id"] as const;
const SCENARIO = ["run_id", "scenario"] as const;
const REQUEST = ["run_id", "scenario", "request"] as const;

/** These metrics describe a run. Their counters start at 0, so whole-run totals do not need increase(). */
export const RUN_METERS = {
  runInfo: gauge("run_info", [...RUN, "plan"], "Always 1, for every run that this agent takes part in"),
  planVersion: gauge(
    "plan_version",
    RUN,
    "Version of the latest update to a run (published, started, scaled, stopped) that this agent has received; agents differ while an update is still spreading",
  ),
  targetRate: gauge("target_rate", SCENARIO, "Iterations per second that the plan currently requires of this agent"),
  iterations: counter("iterations", SCENARIO, "Iterations started"),
  iterationsCompleted: counter("iterations_completed", SCENARIO, "Iterations that ran to completion"),
  iterationsDropped: counter(
    "iterations_dropped",
    [...SCENARIO, "reason"],
    "Iterations that were due and did not start",
  ),
  iterationsInFlight: gauge("iterations_in_flight", SCENARIO, "Iterations that have started and not yet ended"),
  vus: gauge("vus", RUN, "VUs that are in an iteration at this agent, over all scenarios"),
  plannedVus: gauge(
    "planned_vus",
    SCENARIO,
    "VUs that a constant-vus or ramping-vus scenario currently requires of the whole swarm; aggregate with max, not sum",
  ),
  setupAge: gauge(
    "setup_age_seconds",
    RUN,
    "With renewEvery, the age of the setup's or renewal's result that this agent's VUs get; aggregate with max",
  ),
  generatorVerdict: gauge(
    "generator_verdict",
    [...RUN, "thread"],
    "Self-diagnosis of a load thread for the last second: 0 ok, 1 strained, 2 bottleneck (it limits the test)",
  ),
  threadUtilization: gauge(
    "load_thread_utilization_ratio",
    [...RUN, "thread"],
    "Fraction of the last second in which a load thread was busy",
  ),
  requests: counter(
    "requests",
    [...REQUEST, "status_class", "outcome", "status"],
    "Requests that ended; outcome is ok or fail, and status is the code of HTTP or gRPC",
  ),
  requestDuration: histogram(
    "request_duration_seconds",
    [...REQUEST, "outcome"],
    "Time from the actual start of a request to the last byte of its response",
  ),
  requestPhase: histogram(
    "request_phase_duration_seconds",
    [...SCENARIO, "phase"],
    "Duration of each request phase: blocked, connecting, tls_handshaking, sending, waiting (last byte written to first byte read), receiving",
  ),
  operations: counter(
    "operations",
    [...RUN, "protocol", "method", "outcome"],
    "Requests of every protocol other than HTTP, such as calls, messages and commands; requests_total counts them too",
  ),
  operationDuration: histogram(
    "operation_duration_seconds",
    [...RUN, "protocol", "method"],
    "Duration of the requests of every protocol other than HTTP",
  ),
  startDelay: histogram(
    "request_start_delay_seconds",
    SCENARIO,
    "Time from the intended start of an iteration to its actual start",
  ),
  errors: counter("errors", [...REQUEST, "kind"], "Requests that did not get a complete response"),
  iterationsFailed: counter(
    "iterations_failed",
    [...SCENARIO, "kind"],
    "Iterations that ended early; kind is exception, iteration_failed or data_exhausted",
  ),
  sentBytes: counter("sent_bytes", SCENARIO, "Bytes sent, headers and framing included"),
  receivedBytes: counter("received_bytes", SCENARIO, "Bytes received, headers and framing included"),
  thresholdOk: gauge(
    "threshold_ok",
    [...RUN, "threshold"],
    "1 while a threshold of the plan passes, otherwise 0; one agent reports it for the whole swarm",
  ),
  thresholdWarning: gauge(
    "threshold_warning",
    [...RUN, "threshold"],
    "1 while a threshold with the level warn is crossed, otherwise 0; such a threshold is not in threshold_ok",
  ),
  baselineOk: gauge(
    "baseline_ok",
    RUN,
    "1 if the run passed `--baseline` with `--max-worse`, otherwise 0; one agent reports it for a minute after the verdict",
  ),
  checks: counter("checks", [...SCENARIO, "check", "result"], "Checks evaluated on responses; result is pass or fail"),
  observedCpu: gauge(
    "observed_cpu_ratio",
    RUN,
    "CPU use of the target, where 1 is one core; reported by the agent that scrapes it for a plan with observe",
  ),
  observedMemory: gauge(
    "observed_memory_bytes",
    RUN,
    "Resident memory of the target; reported by the agent that scrapes it for a plan with observe",
  ),
  observedQuery: gauge(
    "observed_value",
    [...RUN, "query"],
    "Latest value of a query to Prometheus; reported by the agent that asks for it",
  ),
  delivery: gauge(
    "delivery_messages",
    [...RUN, "request", "result"],
    "Messages of a subscribe step so far, as in the summary: received, missing, duplicated, unobserved, or foreign (sent by another run); one agent reports it for the whole swarm",
  ),
  deliveryError: gauge(
    "delivery_clock_error_seconds",
    RUN,
    "Bound of the error that the agents' clocks add to end-to-end latency; one agent reports it for the whole swarm",
  ),
  swarmRequests: counter(
    "swarm_requests",
    [...RUN, "request", "outcome"],
    "Requests of the whole swarm, reported by one agent in lean detail or above ten agents; aggregate with max, not sum",
  ),
  swarmRequestDuration: gauge(
    "swarm_request_duration_seconds",
    [...RUN, "request", "quantile"],
    "Quantiles of request duration for the whole swarm since the start of the run, reported by one agent at its end, and before in lean detail or above ten agents; aggregate with max",
  ),
  mergedRequestDuration: histogram(
    "merged_request_duration_seconds",
    RUN,
    "Duration of the requests of the whole swarm, reported by one agent for as long as it is the run's reporter; aggregate with sum",
  ),
  finalLoad: gauge(
    "swarm_final_load_ratio",
    RUN,
    "Fraction of its planned iterations or VU time that an ended run has sent, reported by one agent; aggregate with min",
  ),
  finalRequests: gauge(
    "swarm_final_requests",
    [...RUN, "outcome"],
    "Requests in the summary of a run that has ended, with its warm-up, reported by one agent; aggregate with max",
  ),
} as const satisfies Readonly<Record<string, Meter>>;

/**
 * An agent's totals for a run. Each is named like the detailed metric that it sums, but with the prefix
 * `loadswarm_agent`, so that dashboards can switch between totals and details by changing the prefix.
 */
export const TOTAL_METERS = {
  runPublish: gauge("run_publish_time_seconds", RUN, "Time of a run's publication, which tells runs with one id apart"),
  runStart: gauge("run_start_time_seconds", RUN, "Start time of a run since the Unix epoch"),
  targetRate: gauge("agent_target_rate", RUN, "Iterations per second that all scenarios require of this agent"),
  iterations: counter("agent_iterations", RUN, "Iterations started in all scenarios"),
  iterationsDropped: counter("agent_iterations_dropped", [...RUN, "reason"], "Iterations dropped in all scenarios"),
  requests: counter(
    "agent_requests",
    [...RUN, "status_class", "outcome", "status"],
    "Requests of all names that ended",
  ),
  requestDuration: histogram("agent_request_duration_seconds", RUN, "Duration of the requests of all names"),
  errors: counter("agent_errors", [...RUN, "kind"], "Requests of all names that did not get a complete response"),
  generatorVerdict: gauge("agent_generator_verdict", RUN, "The worst verdict of a load thread"),
  threadUtilization: gauge("agent_load_thread_utilization_ratio", RUN, "Utilisation of the busiest load thread"),
} as const satisfies Readonly<Record<string, Meter>>;

/** These metrics describe the swarm as this agent sees it. */
export const SWARM_METERS = {
  agentInfo: gauge("agent_info", ["version"], "Always 1, for every agent that is up"),
  members: gauge(
    "swarm_members",
    ["state"],
    "Members of the agreed view by state: alive, left (leaving), or unreachable (this agent has not heard them lately)",
  ),
  quorum: gauge(
    "quorum",
    [],
    "1 while this agent hears a quorum of its swarm; at 0 it refuses new runs and sends no load, unless the plan has onMinority: hold",
  ),
  otherSwarmRuns: gauge(
    "other_swarm_runs",
    [],
    "Active runs of another swarm that this agent knows of; above 0 the agents form two swarms, so stop the run if it is stuck",
  ),
  share: gauge("swarm_share_ratio", [], "Fraction of the swarm's rate that this agent sends, 0 to 1"),
  view: gauge(
    "swarm_view_id",
    ["swarm"],
    "Number of the agreed view, in the swarm that the label names; agents differ during a view change or a network partition",
  ),
  resplits: counter("swarm_resplits", [], "Times that this agent's share changed"),
  events: counter(
    "swarm_events",
    ["event"],
    "Swarm events: joined, left and lost (members), resplit (shares changed), apart (met another swarm that also has active runs), and run_ followed by the new state of a run",
  ),
  clockOffset: gauge("clock_offset_seconds", [], "Swarm time minus this agent's own clock"),
  unmetRate: gauge(
    "unmet_rate",
    [],
    "Arrivals per second that were due at this agent but not sent in time; either its share is moving or no agent has spare capacity",
  ),
  connectionsOpen: gauge("connections_open", [], "Open connections to targets"),
  connectionsOpened: counter(
    "connections_opened",
    [],
    "Connection attempts to targets; far fewer than requests when connections are kept alive",
  ),
  requestsInFlight: gauge(
    "requests_in_flight",
    [],
    "Requests of all runs that are waiting for a response or for a connection",
  ),
  gossipMessages: counter(
    "gossip_messages",
    ["topic", "direction"],
    "Messages to and from other agents: frames on links, and run records by gossip",
  ),
  gossipBytes: counter(
    "gossip_bytes",
    ["topic", "direction"],
    "Bytes of the messages to and from other agents, before encryption",
  ),
  gossipDuplicates: counter(
    "gossip_duplicates",
    [],
    "Gossip messages that had already arrived through another agent; about one for each redundant path",
  ),
  gossipPeers: gauge(
    "gossip_peers",
    ["kind"],
    "Peers on the gossip topic; kind is topic (all of them) or mesh (those that forward every message to this agent)",
  ),
  gossipDelivery: histogram(
    "gossip_delivery_seconds",
    [],
    "Time from the publication of a run at another agent until this agent received it, in swarm time",
  ),
  links: gauge("links", [], "Links to other agents that are up"),
  framesDropped: counter(
    "frames_dropped",
    [],
    "Frames that could not be delivered, and gossip messages that exceeded the rate limit of their source",
  ),
  framesRefused: counter("frames_refused", [], "Frames and gossip messages that were refused as invalid"),
  membersRefused: counter(
    "members_refused",
    [],
    "Member records that were refused because the member had not signed them",
  ),
  framesUnheard: counter(
    "frames_unheard",
    [],
    "Frames in which a non-member sent data on behalf of members; joining agents do this briefly",
  ),
  runsRefused: counter(
    "runs_refused",
    [],
    "Run records that were refused: impossible times, too many runs, no operator's permit, or a newer format version",
  ),
  connectionsRefused: counter(
    "connections_refused",
    [],
    "Connections that exceeded the limit per address or the limit for non-members",
  ),
  peersRefused: counter("peers_refused", [], "Times that a peer was blocked for a minute for sending invalid data"),
  dropped: counter(
    "swarm_dropped",
    ["what"],
    "Items that this agent discarded at one of its own limits: ballots, roll_calls (heartbeats with differing sets of excluded members), members (long gone), runs (long ended), reports (other agents' results, including implausible ones), gathers (result queries that got only this agent's own results)",
  ),
} as const satisfies Readonly<Record<string, Meter>>;

/** These metrics describe the health of the process and of the metrics export. */
export const HEALTH_METERS = {
  eventLoopDelay: histogram(
    "event_loop_delay_seconds",
    [],
    "Delay of timers on the main thread; load runs on separate threads",
  ),
  eventLoopUtilization: gauge(
    "event_loop_utilization_ratio",
    [],
    "Fraction of the time in which the main thread was busy",
  ),
  cpuThrottled: counter(
    "cpu_throttled_seconds",
    [],
    "Time for which the container was throttled by its CPU quota; absent without a cgroup quota",
  ),
  remoteWritePushes: counter(
    "remote_write_pushes",
    [],
    "Pushes made, including this one; a skipped number means a lost push",
  ),
  remoteWriteSamples: counter(
    "remote_write_samples",
    ["result"],
    "Samples by result: sent, rejected by the receiver, expired in the queue, or skipped for newer ones because of its quota or speed",
  ),
  remoteWriteRequests: counter(
    "remote_write_requests",
    ["code"],
    "Push requests by HTTP status; code is none if no response arrived",
  ),
  remoteWriteQueue: gauge("remote_write_queue_samples", [], "Samples waiting to be pushed"),
  remoteWriteHighest: gauge(
    "remote_write_highest_sent_timestamp_seconds",
    [],
    "Timestamp of the newest sample that the receiver has accepted",
  ),
  remoteWriteInterval: gauge("remote_write_interval_seconds", [], "Current time between two pushes"),
  remoteWriteThrottled: gauge(
    "remote_write_throttled",
    [],
    "1 while this agent sends less detail, because the receiver keeps responding with 429",
  ),
  remoteWriteRefused: gauge(
    "remote_write_series_refused",
    [],
    "Series over the limit: names that are counted together as __other__, and omitted gauges of runs",
  ),
  nextPush: gauge("next_push_seconds", [], "Time until the next push or OTLP export; 0 in the last one"),
  otlpExports: counter(
    "otlp_exports",
    ["result"],
    "OTLP exports by result: taken (accepted by the collector) or failed; absent unless OTLP is configured",
  ),
  cpu: meter("process_cpu_seconds_total", "counter", [], "User and system CPU time"),
  residentMemory: meter("process_resident_memory_bytes", "gauge", [], "Resident memory"),
  startTime: meter("process_start_time_seconds", "gauge", [], "Start time of the process since the Unix epoch"),
  heapUsed: meter("nodejs_heap_size_used_bytes", "gauge", [], "Used heap size of the main thread"),
  heapTotal: meter("nodejs_heap_size_total_bytes", "gauge", [], "Total heap size of the main thread"),
  external: meter("nodejs_external_memory_bytes", "gauge", [], "Memory outside the heaps: buffers and result arenas"),
} as const satisfies Readonly<Record<string, Meter>>;

/** Lists all meters in the order in which the documentation shows them. */
export const METERS: readonly Meter[] = [RUN_METERS, REPORT_METERS, TOTAL_METERS, SWARM_METERS, HEALTH_METERS].flatMap(
  (group) => Object.values<Meter>(group),
);
