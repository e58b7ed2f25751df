// Defines scenarios whose faults strike while a new view is committed, when some agents have adopted it and others have
// only voted.

import { AFTER_HEAL, CLOSED_IN_CHURN_MS, takesOver } from "./bounds.ts";
import type { Drawn, Scenario } from "./scenario.ts";

const MOMENT: Drawn = [0, 300];
/**
 * If no member of the old view survives to announce its end, the view ends 12 s after the ballot (`LOCKED_WINDOWS`),
 * and its last lease ends 5 s later.
 */
const ORPHANED_VIEW_MS = 20_000;

export const ADMISSIONS: readonly Scenario[] = [
  {
    name: "admission-founders-crash",
    description: "the swarm quadruples, and all original agents are killed as the first new one is admitted",
    minAgents: 3,
    seconds: 45,
    startWith: 0.25,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 0.75 } } },
      { atS: 4, fault: { kind: "crash", who: { part: 0.25 }, oldestFirst: true }, afterAdmissionMs: MOMENT },
    ],
    guarantees: [takesOver("crash", ORPHANED_VIEW_MS)],
  },
  {
    name: "admission-crash",
    description: "the swarm doubles, and a quarter is killed as the first new agent is admitted",
    minAgents: 4,
    seconds: 40,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 1 } } },
      { atS: 4, fault: { kind: "crash", who: { part: 0.25 } }, afterAdmissionMs: MOMENT },
    ],
    guarantees: [takesOver("crash", CLOSED_IN_CHURN_MS)],
  },
  {
    name: "admission-split",
    description: "the swarm doubles, and is partitioned 60 | 40 as the first new agent is admitted",
    minAgents: 3,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 1 } } },
      {
        atS: 4,
        fault: { kind: "partition", parts: [60, 40], style: "silent", forS: [2, 14] },
        afterAdmissionMs: MOMENT,
      },
    ],
    guarantees: [AFTER_HEAL],
  },
];
