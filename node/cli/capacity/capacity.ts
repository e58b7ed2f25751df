// Estimates how many agents a plan needs, which resources they will use, and which limit is reached first.

import { MAX_IN_FLIGHT_PER_WORKER } from "../../budget/limits.ts";
import {
  AGENT_MIB,
  BROWSER_VUS_PER_CORE,
  browserMemoryMiB,
  defaultMemoryMiB,
  MIB,
  minLimitsFor,
} from "../../budget/sizes.ts";
import type { Cost } from "./cost.ts";
import type { Demand } from "./demand.ts";
import { type Pushes, pushesOf, type PushSettings } from "./pushes.ts";

/** The facts about a test from which its capacity needs are estimated. */
export interface Workload {
  readonly demand: Demand;
  readonly cost: Cost;
  /** What TLS adds to the memory of each connection. */
  readonly tlsKiB: number;
  /** The most VUs that have a browser at the same time. */
  readonly browserVus?: number;
  /** The number of request steps in the plan. */
  readonly steps: number;
  readonly scenarios: number;
  /** The most workers per agent that the test allows, or null if the agent decides. */
  readonly maxWorkers: number | null;
}

export interface Machines {
  readonly nodeCores: number;
  /** The number of available nodes. Null means as many as the plan needs. */
  readonly nodes: number | null;
  /** The requests per second that one core can send. If null, the default for the test's tool applies. */
  readonly requestsPerCore: number | null;
  /** The number of distinct address and port pairs of the target. */
  readonly targetAddresses: number;
  /** The size of one request plus its response, including headers. */
  readonly exchangeBytes: number;
  readonly nodeGbps: number;
  readonly ports: number;
  readonly conntrack: number;
  /** The ports that an outbound NAT gives each node per target address. Null if the load passes through no NAT. */
  readonly snatPorts?: number | null;
}

/** One resource that can run out. */
export interface Limit {
  readonly name: string;
  readonly need: number;
  readonly limit: number;
  /** The utilisation is `need / limit`. */
  readonly used: number;
  /** Where the figures come from: "assumed", "measured", "set", "computed" or "simulated". */
  readonly origin: string;
}

export interface Capacity {
  readonly agents: number;
  readonly workers: number;
  readonly fits: boolean;
  readonly perAgent: {
    readonly requestsPerSecond: number;
    readonly connections: number;
    readonly usedMemoryMiB: number;
    /** The agent's memory limit should be at least this high. */
    readonly minMemoryMiB: number;
    /** The limit that `up --for` gives such an agent: its usual one, unless the test needs more. */
    readonly memoryMiB: number;
    readonly megabitsPerSecond: number;
  };
  readonly metrics: Pushes;
  /** The limits are sorted by utilisation, highest first. */
  readonly limits: readonly Limit[];
}

/** This many cores per node are reserved for the kubelet, the system and the agent's main thread. */
const RESERVED_CORES = 1;
/** The estimate uses at most this fraction of any limit, because load is uneven while agents join and leave. */
const HEADROOM = 0.7;
/** A swarm of fewer agents cannot distinguish a crashed agent from a network partition. */
const MIN_AGENTS = 3;
/** The estimate says that a plan does not fit if it needs more agents. The simulator has run swarms of this size. */
const MAX_RECOMMENDED_AGENTS = 3000;
/** Linux reserves the port of a closed connection for 60 s and keeps its conntrack entry for 120 s. */
const TIME_WAIT_S = 60;
const CONNTRACK_TIME_WAIT_S = 120;
/** Google's Cloud NAT keeps the port of a closed connection for up to this long. */
const SNAT_REST_S = 120;
/** This is containerd's default limit on open files per container. */
const FILES = 1_048_576;
/** An agent needs this many file descriptors besides target connections, for libp2p links, threads and logs. */
const OWN_FILES = 300;
/**
 * Each request step of a plan takes `AGENT_STEP_KIB` of memory in the agent and `WORKER_STEP_KIB` in each load thread.
 * Both were measured with 5,000 steps that had checks. A thread needed 13 kB, which is rounded up because histograms
 * grow when response times vary.
 */
const AGENT_STEP_KIB = 42;
const WORKER_STEP_KIB = 20;

export function capacityFor(workload: Workload, machines: Machines, push: PushSettings = {}): Capacity {
  const { demand, cost, tlsKiB, steps, maxWorkers, browserVus = 0 } = workload;
  const cores = Math.max(1, machines.nodeCores - RESERVED_CORES);
  const workers = Math.min(cores, maxWorkers ?? Infinity);
  const agents = machines.nodes ?? minAgentsFor(workload, machines, workers);
  const limits = limitsOf(workload, machines, workers, agents).sort((a, b) => b.used - a.used);
  const stepsKiB = steps * (AGENT_STEP_KIB + WORKER_STEP_KIB * workers);
  const iterationsKiB = (cost.vuKiB * demand.vus + tlsKiB * demand.connections) / agents;
  const runMiB = cost.runMiB + browserMemoryMiB(browserVus / agents);
  const memoryMiB = AGENT_MIB + runMiB + cost.workerMiB * workers + (stepsKiB + iterationsKiB) / 1024;
  const minMemoryMiB = Math.ceil(Math.max(memoryMiB / HEADROOM, minLimitsFor(workers).memoryBytes / MIB) / 128) * 128;
  return {
    agents,
    workers,
    fits: limits.every(({ used }) => used <= 1),
    perAgent: {
      requestsPerSecond: demand.requestsPerSecond / agents,
      connections: demand.connections / agents,
      usedMemoryMiB: Math.ceil(memoryMiB),
      minMemoryMiB,
      memoryMiB: Math.max(
        minMemoryMiB,
        defaultMemoryMiB(cores) + browserMemoryMiB(browserVus && BROWSER_VUS_PER_CORE * cores),
      ),
      megabitsPerSecond: megabits(demand, machines) / agents,
    },
    metrics: pushesOf({ ...push, agents, workers, test: workload }),
    limits,
  };
}

/** Returns the smallest number of agents with which no resource is used beyond `HEADROOM` of its limit. */
function minAgentsFor(workload: Workload, machines: Machines, workers: number): number {
  const alone = limitsOf(workload, machines, workers, 1).filter(({ name }) => name !== MEMBERS);
  // Each resource's usage divides evenly among the agents, except for the fixed `OWN_FILES` of each agent.
  const needed = alone.map(({ used }) => Math.ceil(used / HEADROOM - 1e-9));
  return Math.max(MIN_AGENTS, ...needed);
}

const MEMBERS = "members of the swarm";

function megabits({ requestsPerSecond }: Demand, { exchangeBytes }: Machines): number {
  return (requestsPerSecond * exchangeBytes * 8) / 1e6;
}

/** Returns the ports that one node needs at an outbound NAT for each target address. */
export function snatPortsOf({ connections, closedPerSecond }: Demand, machines: Machines, agents: number): number {
  return (connections + closedPerSecond * SNAT_REST_S) / agents / machines.targetAddresses;
}

function limitsOf(
  { demand, cost, browserVus }: Workload,
  machines: Machines,
  workers: number,
  agents: number,
): Limit[] {
  const { requestsPerCore, targetAddresses, nodeGbps, ports, conntrack, snatPorts } = machines;
  const share = (whole: number): number => whole / agents;
  const connections = share(demand.connections);
  const closed = share(demand.closedPerSecond);
  const limit = (name: string, need: number, limit: number, origin: string): Limit => ({
    name,
    need,
    limit,
    used: need / limit,
    origin,
  });
  return [
    limit(
      "requests per second of the load threads",
      share(demand.requestsPerSecond),
      workers * (requestsPerCore ?? cost.requestsPerCore),
      requestsPerCore === null && cost.isMeasured
        ? "measured: --measured"
        : `${requestsPerCore === null ? "assumed" : "set"}: --requests-per-core`,
    ),
    limit(
      "iterations in flight of the load threads",
      share(demand.iterationsInFlight),
      workers * (cost.processes?.maxVus ?? MAX_IN_FLIGHT_PER_WORKER),
      cost.processes === undefined ? "set: node/budget/limits.ts" : "assumed: docs/sizing.md",
    ),
    ...(browserVus
      ? [
          limit(
            "browser VUs of an agent",
            share(browserVus),
            BROWSER_VUS_PER_CORE * workers,
            "assumed: one for each core",
          ),
        ]
      : []),
    limit(
      "local ports per target address",
      (connections + closed * TIME_WAIT_S) / targetAddresses,
      ports,
      "computed: 60 s of TIME_WAIT",
    ),
    limit(
      "conntrack entries of a node",
      connections + closed * CONNTRACK_TIME_WAIT_S,
      conntrack,
      "computed: 120 s of TIME_WAIT",
    ),
    ...(snatPorts
      ? [limit("SNAT ports per target address", snatPortsOf(demand, machines, agents), snatPorts, "set: --snat-ports")]
      : []),
    limit("open files of an agent", connections + OWN_FILES, FILES, "computed: containerd's default"),
    limit(
      "megabits per second of a node",
      share(megabits(demand, machines)),
      nodeGbps * 1000,
      "computed: --exchange-bytes",
    ),
    limit(MEMBERS, agents, MAX_RECOMMENDED_AGENTS, "simulated"),
  ];
}
