// Defines scenarios in which agents join and leave on purpose while a load is running.

import {
  CLOSED_IN_CHURN_MS,
  CONSERVES,
  NEWCOMERS,
  NO_FALSE_STOPS,
  SAME_SUMMARY,
  SEAMLESS,
  takesOver,
} from "./bounds.ts";
import type { HowMany, Planned, Scenario } from "./scenario.ts";

const GRACEFUL = [SEAMLESS, NEWCOMERS, CONSERVES, NO_FALSE_STOPS] as const;

function joins(name: string, what: string, who: HowMany): Scenario {
  const timeline: Planned[] = [{ atS: [4, 5], fault: { kind: "join", who, overS: 0.2 } }];
  return {
    name,
    description: `${what} while the load is running`,
    minAgents: 1,
    seconds: 24,
    timeline,
    guarantees: GRACEFUL,
  };
}

function leaves(name: string, what: string, who: HowMany, minAgents: number): Scenario {
  const timeline: Planned[] = [{ atS: [4, 5], fault: { kind: "leave", who } }];
  return {
    name,
    description: `SIGTERM to ${what}`,
    minAgents,
    seconds: 26,
    timeline,
    guarantees: [...GRACEFUL, SAME_SUMMARY],
  };
}

/** Builds a rolling restart, in which each batch of new agents starts before an equal batch of old agents leaves. */
function rolling(batches: number, everyS: number): Planned[] {
  const who = { part: 1 / batches };
  return Array.from({ length: batches }, (_, i) => 4 + i * everyS).flatMap((atS) => [
    { atS, fault: { kind: "join", who } as const },
    { atS: atS + everyS / 2, fault: { kind: "leave", who, oldestFirst: true } as const },
  ]);
}

export const SCALING: readonly Scenario[] = [
  {
    name: "calm",
    description: "no faults: all agents start within 0.2 s",
    minAgents: 1,
    seconds: 15,
    timeline: [],
    guarantees: [...GRACEFUL, SAME_SUMMARY],
  },
  joins("join-one", "one agent starts", { count: 1 }),
  joins("join-quarter", "the swarm grows by a quarter", { part: 0.25 }),
  joins("join-double", "the swarm doubles", { part: 1 }),
  { ...joins("join-200", "200 agents start at once", { count: 200 }), maxAgents: 200 },
  // This scenario takes minutes at any initial size, so it is limited to large swarms, for which soaks use few seeds.
  { ...joins("join-3000", "3,000 agents start at once", { count: 3000 }), minAgents: 1000 },
  {
    name: "join-stream",
    description: "100 agents start every second, for 5 s",
    minAgents: 100,
    maxAgents: 200,
    seconds: 30,
    timeline: [{ atS: [4, 5], fault: { kind: "join", who: { count: 500 }, overS: 5 } }],
    guarantees: GRACEFUL,
  },
  leaves("leave-one", "one agent", { count: 1 }, 2),
  leaves("leave-half", "half of the agents", { part: 0.5 }, 2),
  leaves("leave-most", "three quarters", { part: 0.75 }, 4),
  {
    name: "churn",
    description: "a fifth starts, a fifth leaves and a tenth is killed within 2.5 s",
    minAgents: 5,
    seconds: 32,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 0.2 }, overS: 2 } },
      { atS: [4, 6.5], fault: { kind: "leave", who: { part: 0.2 } } },
      { atS: [4, 6.5], fault: { kind: "crash", who: { part: 0.1 } } },
    ],
    // An agent that joins while another is killed must also wait for the killed agent's lease to end.
    guarantees: [takesOver(["crash", "leave", "join"], CLOSED_IN_CHURN_MS), { name: "newcomers", withinMs: 8000 }],
  },
  {
    name: "rolling-restart",
    description: "agents are replaced a tenth at a time, and new ones start before old ones leave",
    minAgents: 3,
    seconds: 52,
    timeline: rolling(10, 3),
    guarantees: GRACEFUL,
  },
  {
    name: "scale-up-and-down",
    description: "the swarm scales from a quarter to full size and back, as with kubectl scale",
    minAgents: 4,
    seconds: 40,
    startWith: 0.25,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 0.75 }, overS: 1 } },
      { atS: 18, fault: { kind: "leave", who: { part: 0.75 } } },
    ],
    guarantees: GRACEFUL,
  },
  {
    name: "rate-changed",
    description: "the rate is halved, doubled, set to zero and restored while agents join and leave",
    minAgents: 1,
    seconds: 32,
    timeline: [
      { atS: 4, fault: { kind: "scale", to: 0.5 } },
      { atS: [5, 9], fault: { kind: "join", who: { part: 0.25 } } },
      { atS: [6, 9], fault: { kind: "scale", to: 2 } },
      { atS: [10, 16], fault: { kind: "leave", who: { part: 0.25 } } },
      { atS: [10, 16], fault: { kind: "scale", to: 0 } },
      { atS: 18, fault: { kind: "scale", to: 1 } },
    ],
    guarantees: [...GRACEFUL, SAME_SUMMARY],
  },
];
