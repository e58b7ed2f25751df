// Defines scenarios with paused or slow processes, slow frames and wrong clocks.

import {
  AFTER_HEAL,
  AFTER_RESUME,
  CONSERVES,
  NO_FALSE_LOSSES,
  NO_FALSE_STOPS,
  SEAMLESS,
  SILENT_AT_WORST_MS,
  SILENT_MS,
  takesOver,
} from "./bounds.ts";
import type { Scenario } from "./scenario.ts";

function sigstop(seconds: number, guarantees: Scenario["guarantees"]): Scenario {
  return {
    name: `sigstop-${seconds}`,
    description: `up to 40 % are paused for ${seconds} s and then resume`,
    minAgents: 3,
    seconds: seconds + 26,
    timeline: [{ atS: [4, 5], fault: { kind: "pause", who: { part: 0.4 }, forS: seconds } }],
    guarantees: [AFTER_RESUME, ...guarantees],
  };
}

function briefStalls(name: string, description: string, timeline: Scenario["timeline"]): Scenario {
  return {
    name,
    description,
    minAgents: 1,
    seconds: 30,
    loadS: 16,
    gracefulStopS: 6,
    timeline,
    guarantees: [CONSERVES],
  };
}

const SLOW_FLUSH = { baseMs: 1, tailMs: 3, extraMs: [1000, 2000] } as const;

export const STALLS: readonly Scenario[] = [
  briefStalls(
    "brief-stalls",
    "all agents are paused for 0.2 s, five times, the last time just before the end",
    [2, 5, 8, 11, 15.5].map((atS) => ({ atS, fault: { kind: "pause", who: "all", forS: 0.2 } })),
  ),
  briefStalls("brief-stalls-mixed", "agents are paused for 30-400 ms again and again, while the swarm grows", [
    { atS: [3, 6], fault: { kind: "join", who: { part: 0.25 } } },
    ...Array.from({ length: 12 }, (_, i) => ({
      atS: [2 + i, 2.5 + i] as const,
      fault: {
        kind: "pause",
        who: { part: 0.5 },
        forS: i % 3 === 0 ? ([0.1, 0.4] as const) : ([0.03, 0.05] as const),
      } as const,
    })),
  ]),
  {
    ...briefStalls("brief-stalls-leave", "all agents are paused for 0.3 s, twice, and half of them leave at once", [
      ...[2, 3.5].map((atS) => ({ atS, fault: { kind: "pause", who: "all", forS: 0.3 } as const })),
      { atS: [3.9, 5], fault: { kind: "leave", who: { part: 0.4 } } },
      { atS: [5, 9], fault: { kind: "leave", who: { part: 0.1 } } },
    ]),
    minAgents: 3,
  },
  {
    ...briefStalls("brief-stalls-last-leave", "all agents are paused for 0.3 s, and some leave around the end", [
      ...[11, 12.5].map((atS) => ({ atS, fault: { kind: "pause", who: "all", forS: 0.3 } as const })),
      { atS: [13, 16.5], fault: { kind: "leave", who: { part: 0.4 } } },
    ]),
    minAgents: 2,
    seconds: 31,
  },
  sigstop(3, []),
  sigstop(6, []),
  sigstop(20, [takesOver("pause", SILENT_MS)]),
  sigstop(60, [takesOver("pause", SILENT_MS)]),
  {
    name: "leave-while-paused",
    description: "one of two agents leaves while the other is paused for 4-15 s",
    minAgents: 2,
    startCount: 2,
    seconds: 36,
    timeline: [
      { atS: 4, fault: { kind: "pause", who: { count: 1 }, forS: [4, 15] } },
      { atS: [4.01, 4.3], fault: { kind: "leave", who: { count: 1 } } },
    ],
    guarantees: [takesOver("resume", SILENT_AT_WORST_MS)],
  },
  {
    name: "leave-while-paused-long",
    description:
      "one of two agents leaves while the other is paused for 22-40 s, which is longer than the leaver waits",
    minAgents: 2,
    startCount: 2,
    seconds: 62,
    timeline: [
      { atS: 4, fault: { kind: "pause", who: { count: 1 }, forS: [22, 40] } },
      { atS: [4.01, 4.3], fault: { kind: "leave", who: { count: 1 } } },
    ],
    guarantees: [takesOver("resume", SILENT_AT_WORST_MS)],
  },
  {
    name: "machines-paused",
    description: "up to 20 % are paused together with their clocks for 0.6-6 s, as in a VM migration",
    minAgents: 3,
    seconds: 32,
    timeline: [{ atS: [4, 5], fault: { kind: "pause", who: { part: 0.2 }, forS: [0.6, 6], clockToo: true } }],
    guarantees: [AFTER_RESUME],
  },
  {
    name: "sigstop-in-joins",
    description: "a fifth is paused for 6 s while the swarm grows by a quarter",
    minAgents: 5,
    seconds: 34,
    timeline: [
      { atS: [4, 5], fault: { kind: "pause", who: { part: 0.2 }, forS: 6 } },
      { atS: [4, 6], fault: { kind: "join", who: { part: 0.25 }, overS: 1 } },
    ],
    guarantees: [AFTER_RESUME],
  },
  {
    name: "slow-agents",
    description: "a tenth handles its inputs 200-2000 ms late for 20 s",
    minAgents: 3,
    seconds: 45,
    timeline: [{ atS: 4, fault: { kind: "slow", who: { part: 0.1 }, byMs: [200, 2000], forS: 20 } }],
    // The slow agents may have been removed from the view just before they recover.
    guarantees: [takesOver("resume", SILENT_MS)],
  },
  {
    name: "saturated",
    description: "a fifth can send only half of its share for 15 s",
    minAgents: 3,
    seconds: 40,
    timeline: [{ atS: 5, fault: { kind: "saturate", who: { part: 0.2 }, to: 0.5, forS: 15 } }],
    // Shares move to the other agents and return only slowly, so the view keeps changing long after the fault.
    guarantees: [
      NO_FALSE_STOPS,
      NO_FALSE_LOSSES,
      takesOver("saturate", 10_000),
      { name: "one view", withinMs: 40_000 },
    ],
  },
  {
    name: "clocks-25ms",
    description: "clocks differ by up to 25 ms and 200 ppm",
    minAgents: 2,
    seconds: 30,
    clocks: { skewMs: 25, driftPpm: 200 },
    timeline: [],
    guarantees: [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES],
  },
  {
    name: "clocks-25ms-split",
    description: "a 60 | 40 partition while clocks differ by up to 25 ms and 200 ppm",
    minAgents: 3,
    seconds: 45,
    clocks: { skewMs: 25, driftPpm: 200 },
    timeline: [{ atS: 5, fault: { kind: "partition", parts: [60, 40], style: "silent", forS: [14, 18] } }],
    guarantees: [takesOver("partition", SILENT_MS), AFTER_HEAL],
  },
  {
    name: "clocks-5min",
    description: "wall clocks are wrong by up to 5 minutes when agents start",
    minAgents: 2,
    seconds: 30,
    clocks: { skewMs: 300_000, driftPpm: 50 },
    timeline: [{ atS: 6, fault: { kind: "join", who: { part: 0.25 } } }],
    guarantees: [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES],
  },
  {
    name: "slow-frames",
    description: "every frame takes 1-2 s for 10 s",
    minAgents: 3,
    seconds: 40,
    timeline: [{ atS: 5, fault: { kind: "network", change: SLOW_FLUSH, forS: 10 } }],
    guarantees: [takesOver("network", 15_000)],
  },
  {
    name: "slow-frames-split",
    description: "a 60 | 40 partition while frames take 1-2 s",
    minAgents: 3,
    seconds: 55,
    timeline: [
      { atS: 4, fault: { kind: "network", change: SLOW_FLUSH, forS: 20 } },
      { atS: 6, fault: { kind: "partition", parts: [60, 40], style: "silent", forS: 14 } },
    ],
    guarantees: [takesOver("network", 15_000)],
  },
  {
    name: "slow-frames-joins",
    description: "the swarm grows by a quarter while frames take 1-2 s",
    minAgents: 3,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "network", change: SLOW_FLUSH, forS: 15 } },
      { atS: 6, fault: { kind: "join", who: { part: 0.25 }, overS: 3 } },
    ],
    guarantees: [takesOver("network", 15_000)],
  },
];
