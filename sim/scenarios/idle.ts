// What befalls a swarm at rest just before a load is published, when nobody has been listening closely.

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

/** Long enough to come to rest, and to stay so for a while. */
const REST_S = 24;
/** From publishing to the load: what is promised from a moment at rest on is promised from the publishing on. */
const LEAD_MS = 2000;
/** Around the publishing. */
const JUST_BEFORE = [-3.5, -1.9] as const;
const QUARTER: HowMany = { part: 0.25 };

function atRest(
  name: string,
  says: string,
  least: number,
  seconds: number,
  timeline: readonly Planned[],
  guarantees: Scenario["guarantees"],
): Scenario {
  return {
    name: `rest-${name}`,
    says: `at rest, then a load: ${says}`,
    least,
    seconds,
    restS: REST_S,
    timeline,
    guarantees,
  };
}

const just = (fault: Fault): Planned => ({ atS: JUST_BEFORE, fault });
const CUT = { kind: "cut", style: "silent" } as const;

export const REST: readonly Scenario[] = [
  atRest("calm", "nothing else happens", 1, 12, [], [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES, SAME_SUMMARY]),
  atRest(
    "crash",
    "a quarter is killed",
    3,
    20,
    [just({ kind: "crash", who: QUARTER })],
    [takesOver("crash", CLOSED_MS)],
  ),
  atRest(
    "silent",
    "a quarter loses power",
    3,
    24,
    [just({ kind: "unplug", who: QUARTER })],
    [takesOver("unplug", SILENT_MS - LEAD_MS)],
  ),
  atRest(
    "join",
    "a quarter more starts",
    1,
    20,
    [just({ kind: "join", who: QUARTER })],
    [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES],
  ),
  atRest("leave", "a quarter leaves", 4, 20, [just({ kind: "leave", who: QUARTER })], [SEAMLESS, NO_FALSE_STOPS]),
  atRest(
    "split",
    "60 | 40 are cut, and both sides may be given it",
    3,
    45,
    [just({ ...CUT, parts: [60, 40], forS: [14, 20] }), { atS: [-1.9, -1.5], fault: { kind: "republish" } }],
    [AFTER_HEAL],
  ),
  atRest(
    "split-long-ago",
    "60 | 40 are cut for a while before and after",
    3,
    40,
    [{ atS: [-12, -6], fault: { ...CUT, parts: [60, 40], forS: 18 } }],
    [AFTER_HEAL],
  ),
  atRest(
    "one-way",
    "60 % are not heard by the others around its publishing, who begin anew alone",
    3,
    45,
    [just({ ...CUT, parts: [60, 40], oneWay: true, forS: [14, 20] })],
    [AFTER_HEAL],
  ),
  atRest(
    "three-ways",
    "40 | 30 | 30 are cut, so that those who do not know of it begin anew",
    3,
    45,
    [just({ ...CUT, parts: [40, 30, 30], forS: [14, 20] })],
    [AFTER_HEAL],
  ),
  {
    ...atRest(
      "majority-restarts",
      "most are killed and started again a while before, so that nobody is left who could let them in",
      2,
      12,
      [{ atS: [-38, -36], fault: { kind: "restart", who: { part: 0.6 }, afterS: [0.2, 4] } }],
      [SEAMLESS, NO_FALSE_STOPS, { promise: "one view", withinMs: 30_000 }],
    ),
    restS: 44,
  },
  {
    ...atRest(
      "mixture",
      "two to five faults drawn by the seed a while before, also of most agents",
      2,
      12,
      [],
      [SEAMLESS, NO_FALSE_STOPS, { promise: "one view", withinMs: 45_000 }],
    ),
    restS: 112,
    mixture: {
      of: [
        { kind: "restart", who: { part: 0.6 }, afterS: [0.2, 4] },
        { kind: "restart", who: "all", afterS: [0.2, 12] },
        { kind: "restart", who: { part: 0.6 }, afterS: [10, 20] },
        { kind: "join", who: { part: 0.5 }, overS: 3 },
        { kind: "leave", who: { part: 0.6 } },
        { kind: "pause", who: { part: 0.6 }, forS: [2, 20] },
        { ...CUT, parts: [50, 50], forS: [5, 25] },
        { ...CUT, parts: [40, 30, 30], forS: [5, 25] },
        { kind: "cut", style: "reject", parts: [60, 40], forS: [5, 25] },
      ],
      count: [2, 5],
      atS: [-108, -75],
    },
  },
  atRest(
    "sigstop",
    "up to 40 % stand still for 6 s",
    3,
    30,
    [just({ kind: "pause", who: { part: 0.4 }, forS: 6 })],
    [AFTER_RESUME],
  ),
  {
    // Each loss costs TCP 0.2 s, at any of ten hops, and a dial a second: of thousands of agents some answer too late, 9 of 1,500.
    ...atRest(
      "loss-10",
      "10 % of all packets are lost all the time",
      2,
      20,
      [],
      [NO_FALSE_STOPS, NO_FALSE_LOSSES, { promise: "answers", withinMs: 2000, withoutPart: 0.01 }],
    ),
    network: { lossRate: 0.1 },
  },
  {
    ...atRest(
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
