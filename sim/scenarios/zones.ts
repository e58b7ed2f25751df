// Defines scenarios in which the load is divided by zone.

import { CLOSED_MS, CONSERVES, NO_FALSE_LOSSES, NO_FALSE_STOPS, SAME_SUMMARY, SEAMLESS, takesOver } from "./bounds.ts";
import type { Guarantee, Planned, Scenario } from "./scenario.ts";

const ZONES = [
  { name: "asia", weight: 10 },
  { name: "eu", weight: 70 },
  { name: "office", weight: 0 },
  { name: "us", weight: 20 },
];

const JOINS: Planned = { atS: [1, 2], fault: { kind: "join", who: { part: 0.5 }, overS: 1 } };
const FIXED = { executor: "shared-iterations", seconds: 45, loadS: 24 } as const;

function oneOfEach(kind: "crash" | "leave", atS: number): Planned[] {
  return ZONES.map(({ name }) => ({ atS, fault: { kind, who: { count: 1 }, zone: name } }));
}

function allOfAsia(kind: "crash" | "leave"): Planned {
  return { atS: [3, 5], fault: { kind, who: "all", zone: "asia" } };
}

function zoned(
  name: string,
  what: string,
  timeline: readonly Planned[],
  guarantees: readonly Guarantee[],
  lost: readonly string[] = [],
): Scenario {
  return {
    name: `zones-${name}`,
    description: `zones share the load 70/20/10, and ${what}`,
    minAgents: 12,
    seconds: 24,
    zones: ZONES,
    timeline,
    guarantees: [{ name: "zone shares", lost }, ...guarantees],
  };
}

export const ZONE_SCENARIOS: readonly Scenario[] = [
  zoned("scaling", "agents join and leave", [JOINS, ...oneOfEach("leave", 9)], [SEAMLESS, CONSERVES, SAME_SUMMARY]),
  zoned("crash", "an agent of each is killed", oneOfEach("crash", 4), [takesOver("crash", CLOSED_MS), SAME_SUMMARY]),
  zoned("lost", "one loses all its agents", [allOfAsia("crash")], [SAME_SUMMARY], ["asia"]),
  zoned(
    "return",
    "one is empty for a while",
    [allOfAsia("leave"), { ...JOINS, atS: 9 }],
    [takesOver("join", 5000)],
    ["asia"],
  ),
  {
    ...zoned(
      "far",
      "packets take 150 ± 30 ms",
      [],
      [SEAMLESS, CONSERVES, NO_FALSE_LOSSES, NO_FALSE_STOPS, { name: "answers", withinMs: 8000 }],
    ),
    network: { extraMs: [120, 180] },
  },
  {
    ...zoned(
      "vus",
      "agents with VUs come and go",
      [JOINS, ...oneOfEach("crash", 9)],
      // A VU that moves is idle for a round trip, which does not count as lost.
      [{ name: "vu time", within: 0.01 }],
    ),
    executor: "constant-vus",
  },
  {
    ...zoned(
      "fixed",
      "agents with fixed iterations come and go",
      [JOINS, ...oneOfEach("leave", 9)],
      [{ name: "each once", missing: 0 }],
    ),
    ...FIXED,
  },
  {
    ...zoned(
      "fixed-lost",
      "one with fixed iterations is lost",
      [allOfAsia("crash")],
      [{ name: "each once", missing: 0.1 }],
      ["asia"],
    ),
    ...FIXED,
  },
];
