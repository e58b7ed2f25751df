// Newcomers whose share is so large that they take it in steps: weights are unequal, and change, while other things happen.

import { AFTER_HEAL, NEWCOMERS, NO_FALSE_STOPS, SAME_SUMMARY, SEAMLESS } from "./bounds.ts";
import type { Planned, Scenario } from "./scenario.ts";

const RATE_PER_AGENT = 10_000;
const JOIN: Planned = { atS: [4, 5], fault: { kind: "join", who: { part: 0.25 }, overS: 0.2 } };

export const RAMP_INS: readonly Scenario[] = [
  {
    name: "ramp-in",
    says: "a quarter more starts while each carries 10,000 a second, and takes its share in three steps",
    least: 1,
    seconds: 24,
    ratePerAgent: RATE_PER_AGENT,
    timeline: [JOIN],
    guarantees: [SEAMLESS, NEWCOMERS, NO_FALSE_STOPS, SAME_SUMMARY],
  },
  {
    name: "ramp-in-and-reject",
    says: "the same, and 60 | 40 are reset at any of the steps",
    least: 2,
    seconds: 45,
    ratePerAgent: RATE_PER_AGENT,
    timeline: [JOIN, { atS: [6, 14], fault: { kind: "cut", parts: [60, 40], style: "reject", forS: [8, 12] } }],
    guarantees: [AFTER_HEAL],
  },
];
