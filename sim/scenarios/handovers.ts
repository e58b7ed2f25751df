// Defines scenarios with work that is done once, and that must follow its VUs when agents come and go.

import { takesOver } from "./bounds.ts";
import type { Guarantee, Planned, Scenario } from "./scenario.ts";

const JOINS: Planned = { atS: [2, 3], fault: { kind: "join", who: { part: 0.5 }, overS: 1 } };
const CRASH: Planned = { atS: [4, 6], fault: { kind: "crash", who: { part: 0.2 } } };
const SMALL_NUMBERS: readonly Guarantee[] = [{ name: "small numbers" }];

/** Every agent is replaced, a quarter at a time. */
const ROLLING: readonly Planned[] = [2, 6, 10, 14].flatMap((atS) => [
  { atS, fault: { kind: "join", who: { part: 0.25 } } as const },
  { atS: [atS + 1, atS + 3], fault: { kind: "leave", who: { part: 0.25 }, oldestFirst: true } as const },
]);

/** The VUs have 24 s of work. */
function fixed(name: string, what: string, timeline: readonly Planned[], missing: number): Scenario {
  return {
    name: `fixed-${name}`,
    description: `during fixed iterations, ${what}`,
    minAgents: 3,
    seconds: 45,
    loadS: 24,
    executor: "shared-iterations",
    timeline,
    guarantees: [{ name: "each once", missing }],
  };
}

export const HANDOVERS: readonly Scenario[] = [
  {
    name: "stall-then-leave",
    description: "all agents are paused for 0.7 s and one leaves before, during or after that, twice",
    minAgents: 4,
    seconds: 30,
    loadS: 16,
    gracefulStopS: 10,
    timeline: [3, 9.3].flatMap((atS): Planned[] => [
      { atS: [atS, atS + 0.5], fault: { kind: "pause", who: "all", forS: 0.7 } },
      { atS: [atS - 2, atS + 1.4], fault: { kind: "leave", who: { count: 1 } } },
    ]),
    guarantees: [{ name: "conserves" }],
  },
  {
    name: "stalled-leavers",
    description: "three agents in turn are paused for up to 0.8 s, and get SIGTERM around the end of that",
    minAgents: 4,
    seconds: 28,
    loadS: 14,
    gracefulStopS: 10,
    timeline: [2, 5, 8].map((atS) => ({
      atS: [atS, atS + 1],
      fault: { kind: "pause", who: { count: 1 }, forS: [0.1, 0.8], leavesAfterS: [-0.3, 0.3] },
    })),
    guarantees: [{ name: "conserves" }],
  },
  {
    name: "leave-and-stall",
    description: "an agent leaves, and another is paused for 1-3 s before it learns of that",
    minAgents: 4,
    seconds: 32,
    gracefulStopS: 2,
    timeline: [2, 10].flatMap((atS): Planned[] => [
      { atS, fault: { kind: "leave", who: { count: 1 } } },
      { atS: [atS, atS + 0.6], fault: { kind: "pause", who: { count: 1 }, forS: [1, 3] } },
    ]),
    guarantees: [],
  },
  fixed("leave", "half of the agents leave", [{ atS: [2, 5], fault: { kind: "leave", who: { part: 0.5 } } }], 0),
  {
    ...fixed("rolling-restart", "every agent is replaced, and each VU has its own", ROLLING, 0),
    executor: "per-vu-iterations",
    minAgents: 4,
  },
  {
    ...fixed("join", "the swarm grows by half", [JOINS], 0),
    minAgents: 1,
    guarantees: [
      { name: "each once", missing: 0 },
      { name: "newcomers", withinMs: 5000 },
    ],
  },
  // The crashed agents had a sixth of all iterations left. What they had reserved is lost, and so is the rest of an agent
  // that crashes together with its backup.
  fixed("crash", "a fifth is killed", [CRASH], 0.15),
  fixed("crash-one", "one agent loses power", [{ atS: [4, 6], fault: { kind: "unplug", who: { count: 1 } } }], 0.05),
  {
    ...fixed("mixture", "agents are paused, cut off, killed and replaced at random", [], 1),
    executor: "per-vu-iterations",
    minAgents: 5,
    seconds: 70,
    mixture: {
      of: [
        { kind: "pause", who: { part: 0.2 }, forS: [0.5, 8] },
        { kind: "partition", parts: [70, 30], style: "silent", forS: [2, 10] },
        { kind: "partition", parts: [70, 30], style: "reject", forS: [2, 10] },
        { kind: "join", who: { part: 0.25 } },
        { kind: "leave", who: { part: 0.1 } },
        { kind: "restart", who: { count: 1 }, afterS: [1, 3] },
      ],
      count: [2, 5],
      atS: [2, 16],
    },
  },
  {
    name: "rows-crash",
    description: "an agent is killed, and later the swarm grows, while paced VUs of child processes fetch rows",
    minAgents: 3,
    seconds: 30,
    executor: "child-vus",
    timeline: [
      { atS: [4, 6], fault: { kind: "crash", who: { count: 1 } } },
      { ...JOINS, atS: [15, 16] },
    ],
    guarantees: [takesOver("crash", 5000), ...SMALL_NUMBERS],
  },
  {
    name: "numbers-rolling-restart",
    description: "every agent is replaced while a script's VUs number their iterations",
    minAgents: 4,
    seconds: 32,
    executor: "script-vus",
    timeline: ROLLING,
    guarantees: SMALL_NUMBERS,
  },
  {
    name: "numbers-join-and-crash",
    description: "the swarm grows by half and loses an agent while a script's VUs number their iterations",
    minAgents: 3,
    seconds: 26,
    executor: "script-vus",
    timeline: [JOINS, { atS: [9, 11], fault: { kind: "crash", who: { count: 1 } } }],
    guarantees: SMALL_NUMBERS,
  },
];
