// Defines scenarios in which no majority remains. The load stops, so they check that the loss cannot go unnoticed.

import { DISSOLVE_MS } from "../../node/core/limits.ts";
import { AFTER_HEAL, CLOSED_MS, CONSERVES, SAME_SUMMARY, takesOver } from "./bounds.ts";
import type { Guarantee, HowMany, Scenario } from "./scenario.ts";

const MOST: HowMany = { part: 0.7 };
const VU_TIME: Guarantee = { name: "vu time", within: 0.005 };
/** This is the usual bound for agreeing on a view, which here counts from the founding of new swarms. */
const ONE_VIEW_MS = 15_000;
/** Only the simulation of single arrivals has VUs and a target that counts them. */
const SIZES = { minAgents: 3, maxAgents: 60 };

function withVus(prefix: string, executor: NonNullable<Scenario["executor"]>): Scenario[] {
  const lose = (kind: "crash" | "unplug", name: string, what: string): Scenario => ({
    ...SIZES,
    name: `${prefix}-${name}`,
    description: `${executor}: ${what}, and the rest stop`,
    executor,
    seconds: 28,
    loadS: 16,
    timeline: [{ atS: [4, 6], fault: { kind, who: MOST } }],
    guarantees: [
      // A last report counts whole iterations, but VU time only up to the meter's last tick. That is up to 0.2 s of 16 s.
      { name: "vu time", within: 0.0125 },
      // The survivors form a new swarm only when the run has ended, up to 12 s after the fault.
      { name: "one view", withinMs: 12_000 + ONE_VIEW_MS },
    ],
  });
  return [
    {
      ...SIZES,
      name: `${prefix}-calm`,
      description: `${executor}: no faults, so no VU time is lost`,
      minAgents: 1,
      executor,
      seconds: 10,
      timeline: [],
      guarantees: [VU_TIME, CONSERVES, SAME_SUMMARY],
    },
    {
      ...SIZES,
      name: `${prefix}-crash-minority`,
      description: `${executor}: kill -9 of all but a bare majority, which takes over their VUs`,
      executor,
      seconds: 20,
      timeline: [{ atS: [4, 6], fault: { kind: "crash", who: "minority" } }],
      guarantees: [VU_TIME, takesOver("crash", CLOSED_MS), SAME_SUMMARY],
    },
    lose("crash", "crash-majority", "kill -9 of 70 %"),
    lose("unplug", "silent-majority", "power loss at 70 %"),
    {
      ...SIZES,
      name: `${prefix}-split-three-ways`,
      description: `${executor}: 40 | 30 | 30, silently: no side has a majority`,
      executor,
      seconds: 35,
      timeline: [{ atS: [4, 5], fault: { kind: "partition", parts: [40, 30, 30], style: "silent", forS: [8, 12] } }],
      guarantees: [VU_TIME, AFTER_HEAL, SAME_SUMMARY],
    },
  ];
}

function publishToSurvivor(kind: "crash" | "unplug", name: string, what: string): Scenario {
  return {
    ...SIZES,
    name,
    description: `${what}, and a survivor is given the plan within 1 s, and again whenever it refuses`,
    idleS: 15,
    seconds: 26,
    loadS: 5,
    needsQuorum: true,
    // The plan is first published 2 s before the time from which faults are counted.
    timeline: [{ atS: [-3, -2.001], fault: { kind, who: MOST } }],
    guarantees: [
      { name: "runs or refuses", withinMs: 2500 },
      { name: "one view", withinMs: DISSOLVE_MS + ONE_VIEW_MS },
    ],
  };
}

export const MAJORITY_LOSSES: readonly Scenario[] = [
  ...withVus("vus", "constant-vus"),
  ...withVus("ramping-vus", "ramping-vus"),
  publishToSurvivor("crash", "rest-crash-majority-publish", "kill -9 of 70 %"),
  publishToSurvivor("unplug", "rest-silent-majority-publish", "power loss at 70 %"),
];
