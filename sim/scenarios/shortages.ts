// Defines scenarios in which agents are short of CPU (sim/world/shared-cpu.ts). A calm agent needs about 1.3 % of a core.

import { AFTER_HEAL, CLOSED_MS, NO_FALSE_LOSSES, takesOver } from "./bounds.ts";
import type { Fault, HowMany, Scenario } from "./scenario.ts";

/** The swarm offers the whole rate again this long after the CPU is back. */
const AFTER_SHORTAGE = takesOver("resume", 10_000);
/** The takeover bound for a crash while the swarm is short of CPU, when the whole lease must be waited for. */
const SLOWED_TAKEOVER_MS = 15_000;

function starve(percent: number, forS: number, who: HowMany = "all"): Fault {
  return { kind: "starve", who, coresEach: percent / 100, forS };
}

export const SHORTAGES: readonly Scenario[] = [
  {
    name: "cpu-short",
    description: "each agent has 0.9 % of a core for 30 s",
    minAgents: 2,
    seconds: 50,
    timeline: [{ atS: 4, fault: starve(0.9, 30) }],
    guarantees: [NO_FALSE_LOSSES, AFTER_SHORTAGE],
  },
  {
    name: "cpu-starved",
    description: "each agent has 0.4 % of a core for 30 s",
    minAgents: 2,
    seconds: 50,
    timeline: [{ atS: 4, fault: starve(0.4, 30) }],
    guarantees: [NO_FALSE_LOSSES, AFTER_SHORTAGE],
  },
  {
    name: "cpu-some-short",
    description: "a fifth of the agents has 1.2 % of a core each for 30 s",
    minAgents: 3,
    seconds: 50,
    timeline: [{ atS: 4, fault: starve(1.2, 30, { part: 0.2 }) }],
    // A new link may stall the first of them beyond the timeout before any has been late, which looks like a crash.
    guarantees: [{ name: "no false losses", except: 1 }, AFTER_SHORTAGE],
  },
  {
    name: "cpu-short-crash",
    description: "a tenth crashes while each agent has 1.2 % of a core",
    minAgents: 3,
    seconds: 55,
    timeline: [
      { atS: 4, fault: starve(1.2, 35) },
      { atS: [12, 14], fault: { kind: "crash", who: { part: 0.1 } } },
    ],
    guarantees: [NO_FALSE_LOSSES, takesOver("crash", SLOWED_TAKEOVER_MS), AFTER_SHORTAGE],
  },
  {
    name: "cpu-short-joins",
    description: "the swarm grows by a quarter while each agent has 1 % of a core",
    minAgents: 3,
    seconds: 55,
    timeline: [
      { atS: 4, fault: starve(1, 30) },
      { atS: [8, 12], fault: { kind: "join", who: { part: 0.25 } } },
    ],
    guarantees: [NO_FALSE_LOSSES, AFTER_SHORTAGE],
  },
  {
    name: "cpu-short-reject",
    description: "a firewall resets the links of a 60 | 40 partition just as a shortage of CPU ends",
    minAgents: 3,
    seconds: 55,
    timeline: [
      { atS: 4, fault: starve(0.9, 10) },
      { atS: [14, 20], fault: { kind: "partition", parts: [60, 40], style: "reject", forS: 14 } },
    ],
    guarantees: [takesOver("partition", SLOWED_TAKEOVER_MS), AFTER_HEAL],
  },
  {
    name: "cpu-back-crash",
    description: "an agent crashes 32 s after a shortage of CPU",
    minAgents: 3,
    seconds: 62,
    timeline: [
      { atS: 4, fault: starve(0.9, 10) },
      { atS: [46, 47], fault: { kind: "crash", who: { count: 1 } } },
    ],
    guarantees: [NO_FALSE_LOSSES, takesOver("crash", CLOSED_MS)],
  },
];
