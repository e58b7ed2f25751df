// Defines scenarios in which agents are killed, lose power or are restarted.

import {
  CLOSED_IN_CHURN_MS,
  CLOSED_MS,
  NEWCOMERS,
  SAME_SUMMARY,
  SILENT_MS,
  takesOver,
  TOO_MANY_USERS,
} from "./bounds.ts";
import type { HowMany, Scenario } from "./scenario.ts";

const QUARTER: HowMany = { part: 0.25 };

function crash(name: string, what: string, who: HowMany): Scenario {
  return {
    name,
    description: `kill -9 of ${what}: their connections close`,
    minAgents: 3,
    seconds: 25,
    timeline: [{ atS: [4, 6], fault: { kind: "crash", who } }],
    guarantees: [takesOver("crash", CLOSED_MS), SAME_SUMMARY],
  };
}

function unplug(name: string, what: string, who: HowMany): Scenario {
  return {
    name,
    description: `power loss at ${what}: connections stay open but silent`,
    minAgents: 3,
    seconds: 28,
    timeline: [{ atS: [4, 6], fault: { kind: "unplug", who } }],
    guarantees: [takesOver("unplug", SILENT_MS), SAME_SUMMARY],
  };
}

export const LOSSES: readonly Scenario[] = [
  crash("crash-one", "one agent", { count: 1 }),
  crash("crash-quarter", "a quarter", QUARTER),
  crash("crash-minority", "all but a bare majority", "minority"),
  {
    ...crash("crash-overflow", "a quarter, in a run with too many series", QUARTER),
    seconds: 20,
    users: TOO_MANY_USERS,
  },
  unplug("silent-one", "one agent", { count: 1 }),
  unplug("silent-quarter", "a quarter", QUARTER),
  unplug("silent-minority", "all but a bare majority", "minority"),
  {
    name: "crash-in-sequence",
    description: "three agents are killed, two seconds apart",
    minAgents: 7,
    seconds: 32,
    timeline: [4, 6, 8].map((atS) => ({ atS, fault: { kind: "crash", who: { count: 1 } } as const })),
    guarantees: [takesOver("crash", CLOSED_IN_CHURN_MS)],
  },
  {
    name: "restart-quarter",
    description: "a quarter is killed and restarts with new ids within 2 s",
    minAgents: 3,
    seconds: 28,
    timeline: [{ atS: [4, 6], fault: { kind: "restart", who: QUARTER, afterS: [0.5, 2] } }],
    guarantees: [takesOver(["crash", "join"], CLOSED_IN_CHURN_MS), NEWCOMERS],
  },
  {
    name: "restart-storm",
    description: "a quarter is killed and restarted, three times within 6 s",
    minAgents: 5,
    seconds: 34,
    timeline: [4, 7, 10].map((atS) => ({
      atS,
      fault: { kind: "restart", who: QUARTER, afterS: [0.2, 1] } as const,
    })),
    guarantees: [takesOver("join", CLOSED_IN_CHURN_MS), { name: "newcomers", withinMs: 8000 }],
  },
  {
    name: "restart-generations",
    description: "all but a bare majority are killed and restarted four times, so few original agents remain",
    minAgents: 20,
    seconds: 44,
    timeline: [4, 9, 14, 19].map((atS) => ({
      atS,
      fault: { kind: "restart", who: "minority", afterS: [0.2, 1] } as const,
    })),
    guarantees: [takesOver("join", CLOSED_IN_CHURN_MS), { name: "newcomers", withinMs: 8000 }],
  },
];
