// Defines scenarios that overlay random faults, to find combinations that no hand-written scenario covers.

import { HEALED_MS } from "./bounds.ts";
import type { Fault, HowMany, Scenario } from "./scenario.ts";

const QUARTER: HowMany = { part: 0.25 };
const SOME: HowMany = { part: 0.4 };
const ONE: HowMany = { count: 1 };

function partition(
  parts: readonly number[],
  more: Partial<Extract<Fault, { readonly kind: "partition" }>> = {},
): Fault {
  return { kind: "partition", parts, style: "silent", forS: [1, 16], ...more };
}

/** These faults are transient. Once they have ended, every agent is running and can reach all other agents. */
const TRANSIENT: readonly Fault[] = [
  partition([60, 40]),
  partition([50, 50]),
  partition([90, 10]),
  partition([40, 30, 30]),
  partition([60, 40], { oneWay: true }),
  partition([40, 60], { oneWay: true, bothWaysAfterS: [0.5, 4] }),
  partition([70, 20, 10], { flappingS: [0.5, 5] }),
  partition([60, 40], { style: "reject" }),
  partition([30, 70], { style: "reject", oneWay: true }),
  partition([90, 10], { style: "reject", flappingS: [0.5, 5] }),
  { kind: "pause", who: QUARTER, forS: [0.5, 18] },
  { kind: "pause", who: ONE, forS: [0.5, 10] },
  { kind: "slow", who: SOME, byMs: [20, 400], forS: [2, 10] },
  { kind: "network", change: { lossRate: 0.2 }, forS: 8 },
  { kind: "network", change: { duplicateRate: 0.05, reorderRate: 0.1 }, forS: 8 },
  { kind: "network", change: { baseMs: 40, tailMs: 20 }, forS: 8 },
  { kind: "join", who: QUARTER, overS: 2 },
  { kind: "join", who: ONE },
];

/**
 * These faults remove agents permanently. With 16 agents or more they cannot remove a majority, even of a view that
 * partitions have shrunk.
 */
const PERMANENT: readonly Fault[] = [
  { kind: "crash", who: ONE },
  { kind: "restart", who: ONE, afterS: [0.2, 6] },
  { kind: "leave", who: ONE },
];

function mixture(name: string, description: string, minAgents: number, of: readonly Fault[]): Scenario {
  return {
    name,
    description,
    minAgents,
    // The last partition ends at most 40 s after the load began.
    seconds: 60,
    timeline: [],
    mixture: { of, count: [2, 7], atS: [1, 22] },
    guarantees: [{ name: "recovers", withinMs: HEALED_MS }],
  };
}

const MEETING: Scenario = {
  ...mixture(
    "mixture-and-meeting",
    "random transient faults while two swarms, each with a load, discover each other",
    8,
    TRANSIENT,
  ),
  swarms: [
    { part: 0.6, loadS: 60 },
    { part: 0.4, loadS: 25 },
  ],
  timeline: [{ atS: [1, 20], fault: { kind: "merge" } }],
  // The swarms stay separate until one load ends, which may be too soon after the last fault to check recovery.
  guarantees: [{ name: "one view", withinMs: 35_000 }],
};

export const MIXTURES: readonly Scenario[] = [
  mixture("mixture", "two to seven random transient faults, which may overlap", 2, TRANSIENT),
  mixture("mixture-with-losses", "two to seven random faults, including the permanent loss of agents", 16, [
    ...TRANSIENT,
    ...PERMANENT,
  ]),
  MEETING,
];
