// Defines scenarios whose faults strike a swarm in idle mode, when heartbeats are rare, shortly before a load is
// published.

import {
  AFTER_HEAL,
  AFTER_RESUME,
  CLOSED_MS,
  NO_FALSE_LOSSES,
  NO_FALSE_STOPS,
  SAME_SUMMARY,
  SEAMLESS,
  SILENT_MS,
  takesOver,
} from "./bounds.ts";
import type { Fault, HowMany, Planned, Scenario } from "./scenario.ts";

/** This many seconds are enough for a swarm to enter idle mode and stay in it for a while. */
const IDLE_S = 24;
/**
 * The load starts this long after it is published. For a fault in idle mode, the takeover bound counts from publishing.
 */
const LEAD_MS = 2000;
/**
 * This range, in seconds relative to the start of the load, covers the moment of publishing and the time just before
 * it.
 */
const JUST_BEFORE = [-3.5, -1.9] as const;
const QUARTER: HowMany = { part: 0.25 };

function whileIdle(
  name: string,
  description: string,
  minAgents: number,
  seconds: number,
  timeline: readonly Planned[],
  guarantees: Scenario["guarantees"],
): Scenario {
  return {
    name: `rest-${name}`,
    description: `idle swarm, then a load: ${description}`,
    minAgents,
    seconds,
    idleS: IDLE_S,
    timeline,
    guarantees,
  };
}

const aroundPublishing = (fault: Fault): Planned => ({ atS: JUST_BEFORE, fault });
const PARTITION = { kind: "partition", style: "silent" } as const;

export const IDLE: readonly Scenario[] = [
  whileIdle("calm", "no faults", 1, 12, [], [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES, SAME_SUMMARY]),
  whileIdle(
    "crash",
    "a quarter is killed",
    3,
    20,
    [aroundPublishing({ kind: "crash", who: QUARTER })],
    [takesOver("crash", CLOSED_MS)],
  ),
  whileIdle(
    "silent",
    "a quarter loses power",
    3,
    24,
    [aroundPublishing({ kind: "unplug", who: QUARTER })],
    [takesOver("unplug", SILENT_MS - LEAD_MS)],
  ),
  whileIdle(
    "join",
    "the swarm grows by a quarter",
    1,
    20,
    [aroundPublishing({ kind: "join", who: QUARTER })],
    [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES],
  ),
  whileIdle(
    "leave",
    "a quarter leaves",
    4,
    20,
    [aroundPublishing({ kind: "leave", who: QUARTER })],
    [SEAMLESS, NO_FALSE_STOPS],
  ),
  whileIdle(
    "split",
    "a 60 | 40 partition, and both sides may receive the plan",
    3,
    45,
    [
      aroundPublishing({ ...PARTITION, parts: [60, 40], forS: [14, 20] }),
      { atS: [-1.9, -1.5], fault: { kind: "republish" } },
    ],
    [AFTER_HEAL],
  ),
  whileIdle(
    "split-long-ago",
    "a 60 | 40 partition begins well before the load and lasts into it",
    3,
    40,
    [{ atS: [-12, -6], fault: { ...PARTITION, parts: [60, 40], forS: 18 } }],
    [AFTER_HEAL],
  ),
  whileIdle(
    "one-way",
    "60 % become inaudible to the rest around publishing, and the rest found new swarms",
    3,
    45,
    [aroundPublishing({ ...PARTITION, parts: [60, 40], oneWay: true, forS: [14, 20] })],
    [AFTER_HEAL],
  ),
  whileIdle(
    "three-ways",
    "a 40 | 30 | 30 partition, in which the sides that lack the plan found new swarms",
    3,
    45,
    [aroundPublishing({ ...PARTITION, parts: [40, 30, 30], forS: [14, 20] })],
    [AFTER_HEAL],
  ),
  {
    ...whileIdle(
      "majority-restarts",
      "most agents were killed and restarted earlier, so no majority was left to admit them",
      2,
      12,
      [{ atS: [-38, -36], fault: { kind: "restart", who: { part: 0.6 }, afterS: [0.2, 4] } }],
      [SEAMLESS, NO_FALSE_STOPS, { name: "one view", withinMs: 30_000 }],
    ),
    idleS: 44,
  },
  {
    ...whileIdle(
      "mixture",
      "two to five random faults happened earlier, some of them to most agents",
      2,
      12,
      [],
      [SEAMLESS, NO_FALSE_STOPS, { name: "one view", withinMs: 45_000 }],
    ),
    idleS: 112,
    mixture: {
      of: [
        { kind: "restart", who: { part: 0.6 }, afterS: [0.2, 4] },
        { kind: "restart", who: "all", afterS: [0.2, 12] },
        { kind: "restart", who: { part: 0.6 }, afterS: [10, 20] },
        { kind: "join", who: { part: 0.5 }, overS: 3 },
        { kind: "leave", who: { part: 0.6 } },
        { kind: "pause", who: { part: 0.6 }, forS: [2, 20] },
        { ...PARTITION, parts: [50, 50], forS: [5, 25] },
        { ...PARTITION, parts: [40, 30, 30], forS: [5, 25] },
        { kind: "partition", style: "reject", parts: [60, 40], forS: [5, 25] },
      ],
      count: [2, 5],
      atS: [-108, -75],
    },
  },
  whileIdle(
    "sigstop",
    "up to 40 % are paused for 6 s",
    3,
    30,
    [aroundPublishing({ kind: "pause", who: { part: 0.4 }, forS: 6 })],
    [AFTER_RESUME],
  ),
  {
    // Each loss delays TCP by 0.2 s on any of ten hops, and a dial by 1 s. In large swarms a few agents therefore reply
    // too late (9 of 1,500).
    ...whileIdle(
      "loss-10",
      "10 % packet loss throughout",
      2,
      20,
      [],
      [NO_FALSE_STOPS, NO_FALSE_LOSSES, { name: "answers", withinMs: 2000, withoutPart: 0.01 }],
    ),
    network: { lossRate: 0.1 },
  },
  {
    ...whileIdle(
      "clocks-5min",
      "wall clocks are wrong by up to 5 minutes",
      2,
      12,
      [],
      [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES],
    ),
    clocks: { skewMs: 300_000, driftPpm: 200 },
  },
];
