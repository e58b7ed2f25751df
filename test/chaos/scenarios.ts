// Defines the chaos scenarios as data, with their faults and the bounds that must hold (see docs/guarantees.md).

import type { PartitionOptions } from "../support/nftables.ts";

/** Computes a number of agents from the size of the swarm. */
type AgentCount = (agents: number) => number;

export type Fault =
  | { readonly kind: "nothing" }
  /** Sends SIGKILL to `count` agents. */
  | { readonly kind: "kill"; readonly count: AgentCount }
  /** Sends SIGSTOP to `count` agents, and SIGCONT after `forS` seconds. */
  | { readonly kind: "pause"; readonly count: AgentCount; readonly forS: number }
  /**
   * Partitions the swarm into the fractions `parts`. With `flapS`, the partition toggles at that interval in seconds.
   */
  | (PartitionOptions & {
      readonly kind: "partition";
      readonly parts: readonly number[];
      readonly forS: number;
      readonly flapS?: number;
      /** An agent of the first part stops the run this many seconds after the partition begins. */
      readonly stopAfterS?: number;
    })
  | { readonly kind: "loss"; readonly percent: number; readonly forS: number }
  | { readonly kind: "grow"; readonly to: AgentCount }
  /** Sends SIGTERM to all surplus agents at once. */
  | { readonly kind: "shrink"; readonly to: AgentCount }
  /** Sends SIGTERM to each agent in turn and starts a replacement. */
  | { readonly kind: "restartEach" };

/** The bounds of a phase, in seconds. A value without a bound is only measured. "Never more" is always checked. */
export interface Bounds {
  /** The bound on the time from the start of the fault until every second has the full rate again. */
  readonly fullS?: number;
  /** The bound on the time from the end of a temporary fault until every second has the full rate again. */
  readonly fullAgainS?: number;
  /**
   * The bound on the time from the end of a temporary fault, or from a permanent one, until all agents list the same
   * members.
   */
  readonly oneViewS?: number;
  /** The bound on the time from an agent's start until it offers load. */
  readonly usefulS?: number;
  /** The bound on the time from the stop until the last request of any agent. */
  readonly stopS?: number;
}

export interface Phase {
  readonly name: string;
  readonly fault: Fault;
  /** The swarm is left alone for this many seconds after the fault. */
  readonly settleS: number;
  readonly bounds: Bounds;
}

export interface Scenario {
  readonly name: string;
  /** Computes the initial number of agents from the maximum that the testbed allows. */
  readonly agents: AgentCount;
  readonly phases: readonly Phase[];
}

const all: AgentCount = (agents) => agents;
const one: AgentCount = () => 1;
const quarter: AgentCount = (agents) => Math.floor(agents / 4);
const lessThanHalf: AgentCount = (agents) => Math.ceil(agents / 2) - 1;

/** Seamless scaling allows no second below the full rate, and a new agent must carry load within 5 s. */
const SEAMLESS = 0;
const USEFUL_S = 5;
/** The following bounds apply to takeover, and to recovery after a partition heals. */
const CRASH_S = 3;
const SILENT_S = 8;
/**
 * In an asymmetric partition the silence begins late. Most links still deliver the other way for 0.8 s, and a few for
 * 2.6 s.
 */
const ASYMMETRIC_S = SILENT_S + 2;
const HEALED_S = 10;
const ONE_VIEW_S = 15;
const seamless: Bounds = { fullS: SEAMLESS, oneViewS: USEFUL_S };
const grown: Bounds = { ...seamless, usefulS: USEFUL_S };
const healed: Bounds = { fullAgainS: HEALED_S, oneViewS: ONE_VIEW_S };
const takenOver: Bounds = { ...healed, fullS: SILENT_S };

const steady: Phase = { name: "nothing", fault: { kind: "nothing" }, settleS: 5, bounds: seamless };

function kill(name: string, count: AgentCount, settleS = 15): Phase {
  return { name, fault: { kind: "kill", count }, settleS, bounds: { fullS: CRASH_S, oneViewS: ONE_VIEW_S } };
}

function pause(forS: number, count: AgentCount, settleS = 15): Phase {
  const bounds = forS > SILENT_S ? takenOver : healed;
  return { name: `SIGSTOP ${forS} s`, fault: { kind: "pause", count, forS }, settleS, bounds };
}

function partition(
  name: string,
  options: Omit<Extract<Fault, { kind: "partition" }>, "kind">,
  bounds = takenOver,
): Phase {
  return { name, fault: { kind: "partition", ...options }, settleS: 15, bounds };
}

/** The scenarios of `npm run chaos`, which use as many agents as the testbed has hosts. */
export const FULL: readonly Scenario[] = [
  { name: "steady", agents: all, phases: [{ ...steady, settleS: 20 }] },
  { name: "crash", agents: all, phases: [kill("kill -9 of 1", one)] },
  { name: "crash", agents: all, phases: [kill("kill -9 of a quarter", quarter)] },
  { name: "crash", agents: all, phases: [kill("kill -9 of all but a bare majority", lessThanHalf)] },
  { name: "pause", agents: all, phases: [pause(5, quarter), pause(17, quarter), pause(60, quarter)] },
  {
    name: "partition",
    agents: all,
    phases: [
      partition("90/10", { parts: [0.9, 0.1], forS: 20 }),
      partition("60/40", { parts: [0.6, 0.4], forS: 20 }),
      partition("60/40, connections reset", { parts: [0.6, 0.4], style: "reject", forS: 20 }),
    ],
  },
  { name: "partition", agents: all, phases: [partition("50/50", { parts: [0.5, 0.5], forS: 20 })] },
  { name: "partition", agents: all, phases: [partition("40/30/30", { parts: [0.4, 0.3, 0.3], forS: 20 }, healed)] },
  {
    name: "partition",
    agents: all,
    phases: [
      partition("60/40, asymmetric", { parts: [0.6, 0.4], oneWay: true, forS: 20 }, { ...healed, fullS: ASYMMETRIC_S }),
      partition("50/50, flapping every 3 s", { parts: [0.5, 0.5], forS: 30, flapS: 3 }, healed),
    ],
  },
  {
    name: "loss",
    agents: all,
    phases: [{ name: "20 %", fault: { kind: "loss", percent: 20, forS: 30 }, settleS: 10, bounds: healed }],
  },
  {
    name: "scale",
    agents: quarter,
    phases: [
      { name: "from a quarter to full size", fault: { kind: "grow", to: all }, settleS: 10, bounds: grown },
      { name: "back to a quarter", fault: { kind: "shrink", to: quarter }, settleS: 10, bounds: seamless },
    ],
  },
  {
    name: "stop",
    agents: all,
    phases: [
      partition(
        "during a 60/40 partition",
        { parts: [0.6, 0.4], forS: 20, stopAfterS: 2 },
        { stopS: 10, oneViewS: ONE_VIEW_S },
      ),
    ],
  },
  {
    name: "restart",
    agents: all,
    phases: [{ name: "each agent in turn", fault: { kind: "restartEach" }, settleS: 10, bounds: grown }],
  },
];

/** The scenario of short.system.test.ts. It injects several faults in turn into one run and takes about a minute. */
export const SHORT: Scenario = {
  name: "short",
  agents: all,
  phases: [
    kill("kill -9 of a quarter", quarter, 6),
    { ...partition("60/40", { parts: [0.6, 0.4], forS: 11 }), settleS: 7 },
    pause(11, quarter, 6),
    { ...partition("60/40, with a stop", { parts: [0.6, 0.4], forS: 11, stopAfterS: 0 }, { stopS: 10 }), settleS: 0 },
  ],
};
