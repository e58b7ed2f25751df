// Defines scenarios in which a firewall partitions the swarm by resetting links, although all processes are alive.

import { AFTER_HEAL, SILENT_AT_WORST_MS, SILENT_MS, takesOver } from "./bounds.ts";
import type { Fault, Scenario } from "./scenario.ts";

function reject(parts: readonly number[], more: Partial<Extract<Fault, { readonly kind: "partition" }>> = {}): Fault {
  return { kind: "partition", parts, style: "reject", forS: [12, 18], ...more };
}

export const REJECTS: readonly Scenario[] = [
  {
    name: "reject",
    description: "60 | 40: a firewall resets links and refuses dials on both sides",
    minAgents: 3,
    seconds: 42,
    timeline: [{ atS: [4, 5], fault: reject([60, 40]) }],
    guarantees: [takesOver("partition", SILENT_MS), AFTER_HEAL],
  },
  {
    name: "reject-half",
    description: "50 | 50: a firewall resets links and refuses dials on both sides",
    minAgents: 2,
    seconds: 42,
    timeline: [{ atS: [4, 5], fault: reject([50, 50]) }],
    guarantees: [takesOver("partition", SILENT_MS), AFTER_HEAL],
  },
  {
    name: "reject-one-side",
    description: "60 | 40: the 60 % see resets and refusals, the rest see silence",
    minAgents: 2,
    seconds: 42,
    timeline: [{ atS: [4, 5], fault: reject([60, 40], { oneWay: true }) }],
    guarantees: [takesOver("partition", SILENT_AT_WORST_MS), AFTER_HEAL],
  },
  {
    name: "reject-other-side",
    description: "40 | 60: the 40 % see resets and refusals, the rest see silence",
    minAgents: 2,
    seconds: 42,
    timeline: [{ atS: [4, 5], fault: reject([40, 60], { oneWay: true }) }],
    guarantees: [takesOver("partition", SILENT_AT_WORST_MS), AFTER_HEAL],
  },
  {
    name: "reject-flapping",
    description: "60 | 40, reset and healed in turns of 2-10 s for 40 s",
    minAgents: 3,
    seconds: 65,
    timeline: [{ atS: [4, 5], fault: reject([60, 40], { forS: 40, flappingS: [2, 10] }) }],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "reject-in-joins",
    description: "a rejecting 60 | 40 partition begins while the swarm doubles",
    minAgents: 1,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 1 }, overS: 0.2 } },
      { atS: [4.3, 6.5], fault: reject([60, 40]) },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "reject-and-sigstop",
    description: "a fifth is paused just before a rejecting partition and resumes during it",
    minAgents: 5,
    seconds: 48,
    timeline: [
      { atS: 4, fault: { kind: "pause", who: { part: 0.2 }, forS: [3, 8] } },
      { atS: [4, 6], fault: reject([60, 40]) },
    ],
    guarantees: [AFTER_HEAL],
  },
];
