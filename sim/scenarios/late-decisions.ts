// Defines scenarios in which a change of the rate or an absence reaches some agents late or never. Like all scenarios,
// they check that nothing is sent twice.

import type { Fault, Planned, Scenario } from "./scenario.ts";

const SPLIT: Fault = { kind: "partition", parts: [70, 30], style: "silent", forS: [9, 11] };

function missed(name: string, description: string, timeline: readonly Planned[], withinMs = 10_000): Scenario {
  const guarantees = [{ name: "recovers", withinMs }] as const;
  return { name: `missed-${name}`, description, minAgents: 4, seconds: 32, timeline, guarantees };
}

export const LATE_DECISIONS: readonly Scenario[] = [
  // The rate is back up to 5 s after the partition heals. The minority may have used the numbers of the next 7 s.
  missed(
    "pause",
    "a minority is cut off just before the rate is set to zero, and agents join before it is restored",
    [
      { atS: 2, fault: SPLIT },
      { atS: [2, 2.2], fault: { kind: "scale", to: 0 } },
      { atS: 10, fault: { kind: "join", who: { part: 0.25 } } },
      { atS: 15, fault: { kind: "scale", to: 1 } },
    ],
    13_000,
  ),
  missed("raise", "a minority that has just been cut off raises the rate twentyfold, and the majority does so later", [
    { atS: 0, fault: { kind: "scale", to: 0.05 } },
    { atS: 2, fault: SPLIT },
    { atS: [2, 2.2], fault: { kind: "scale", to: 1, onMinority: true } },
    { atS: 10, fault: { kind: "scale", to: 1 } },
  ]),
  missed("raise-in-leave", "a minority is cut off and the rate is raised just before the shares of leavers move", [
    { atS: 0, fault: { kind: "scale", to: 0.25 } },
    { atS: 2, fault: { kind: "leave", who: { count: 1 } } },
    { atS: 2.7, fault: SPLIT },
    { atS: 2.71, fault: { kind: "scale", to: 1 } },
  ]),
  {
    ...missed("absence", "a minority of a slow swarm is cut off just as agents that refuse the run are admitted", [
      // Slow agents get the long lease, which outlasts the time until the new view applies.
      { atS: 0, fault: { kind: "slow", who: { part: 0.3 }, byMs: [200, 500], forS: 9 } },
      { atS: 2, fault: { kind: "join", who: { part: 0.25 } } },
      { atS: 2, afterAdmissionMs: [0, 900], fault: SPLIT },
    ]),
    phases: { filesS: 0, setupS: 0.1, teardownS: 0.1, joinersRefuse: true },
  },
];
