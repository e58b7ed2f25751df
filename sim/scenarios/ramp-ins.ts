// Defines scenarios in which new agents ramp in to a large share in steps, so that weights are unequal and keep
// changing.

import { AFTER_HEAL, NEWCOMERS, NO_FALSE_STOPS, SAME_SUMMARY, SEAMLESS } from "./bounds.ts";
import type { Planned, Scenario } from "./scenario.ts";

const RATE_PER_AGENT = 10_000;
const JOIN: Planned = { atS: [4, 5], fault: { kind: "join", who: { part: 0.25 }, overS: 0.2 } };

export const RAMP_INS: readonly Scenario[] = [
  {
    name: "ramp-in",
    description: "the swarm grows by a quarter at 10,000 iterations/s per agent, and new agents ramp in in three steps",
    minAgents: 1,
    seconds: 24,
    ratePerAgent: RATE_PER_AGENT,
    timeline: [JOIN],
    guarantees: [SEAMLESS, NEWCOMERS, NO_FALSE_STOPS, SAME_SUMMARY],
  },
  {
    name: "ramp-in-and-reject",
    description: "a rejecting 60 | 40 partition begins while new agents ramp in",
    minAgents: 2,
    seconds: 45,
    ratePerAgent: RATE_PER_AGENT,
    timeline: [JOIN, { atS: [6, 14], fault: { kind: "partition", parts: [60, 40], style: "reject", forS: [8, 12] } }],
    guarantees: [AFTER_HEAL],
  },
];
