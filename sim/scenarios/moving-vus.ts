// Defines scenarios whose VUs have iterations that take time, on agents with several load threads.

import { STOPS } from "./bounds.ts";
import type { Planned, Scenario } from "./scenario.ts";

/** The iterations of some VUs outlast many changes of the view, and others end within one. */
const MIXED_MS = [120_000, 100, 45_000, 1500, 7000, 180_000, 20_000];

const JOINS: Planned = { atS: [2, 4], fault: { kind: "join", who: { part: 0.25 }, overS: 1 } };

function long(name: string, what: string, timeline: readonly Planned[], idleMs: number, seconds = 50): Scenario {
  return {
    name: `long-vus-${name}`,
    description: `while VUs run iterations of up to three minutes, ${what}`,
    minAgents: 5,
    maxAgents: 60,
    seconds,
    executor: "constant-vus",
    threading: { threads: 3, iterationMs: MIXED_MS },
    timeline,
    guarantees: [{ name: "one at a time", idleMs }],
  };
}

/** Some VUs of a group still run when the run spreads, which is about 2 s after its start. */
function spreading(name: string, what: string, timeline: readonly Planned[], atLeast: number): Scenario {
  return {
    name: `spread-${name}`,
    description: `while the overloaded threads of a script spread its VUs, ${what}`,
    minAgents: 10,
    maxAgents: 60,
    seconds: 22,
    gracefulStopS: 10,
    executor: "script-arrivals",
    script: { rate: 200, preAllocatedVUs: 1, maxVUs: 200 },
    threading: { threads: 3, iterationMs: [30, 30, 30, 30, 30, 30, 4000], cpuMs: 25 },
    timeline,
    guarantees: [
      { name: "sends", atLeast },
      { name: "one at a time", idleMs: 22_000 },
    ],
  };
}

function computing(preAllocatedVUs: number): Scenario {
  return {
    name: `computing-${preAllocatedVUs}`,
    description: `a script computes for 50 cores, and ${preAllocatedVUs} of its 1,000 VUs are preallocated`,
    minAgents: 20,
    maxAgents: 200,
    seconds: 10,
    gracefulStopS: 10,
    executor: "script-arrivals",
    script: { rate: 2000, preAllocatedVUs, maxVUs: 1000 },
    threading: { threads: 15, iterationMs: [30], cpuMs: 25 },
    timeline: [],
    guarantees: [
      // A thread with 2.5 cores of work is a second behind shortly before the run spreads, and drops some arrivals.
      { name: "sends", atLeast: preAllocatedVUs < 50 ? 0.98 : 0.99 },
      { name: "one at a time", idleMs: 10_000 },
    ],
  };
}

/** An iteration lasts until the 109th next arrival is due, so one k6 sends 100 of every 109. */
const BUSY: Scenario = {
  name: "busy-vus",
  description: "100 VUs are too few for a script's arrivals, on agents with 2 threads",
  minAgents: 1,
  maxAgents: 200,
  seconds: 15,
  executor: "script-arrivals",
  script: { rate: 50, preAllocatedVUs: 100, maxVUs: 100 },
  threading: { threads: 2, iterationMs: [2170] },
  network: { baseMs: 0.5, tailMs: 0.5, duplicateRate: 0.05 },
  timeline: [],
  guarantees: [
    { name: "sends", atLeast: (0.95 * 100) / 109 },
    { name: "one at a time", idleMs: 2500 },
  ],
};

export const MOVING_VUS: readonly Scenario[] = [
  long(
    "scaling",
    "agents join and leave, three times",
    [0, 10, 30].flatMap((atS): Planned[] => [
      { atS: [atS + 2, atS + 4], fault: { kind: "join", who: { part: 0.25 }, overS: 1 } },
      { atS: [atS + 3, atS + 9], fault: { kind: "leave", who: { part: 0.25 } } },
    ]),
    1000,
    60,
  ),
  long(
    "crash",
    "agents join and others crash",
    [JOINS, { atS: [4, 20], fault: { kind: "crash", who: { part: 0.2 } } }],
    8000,
  ),
  long(
    "pause",
    "agents join, and others are paused until they are removed",
    [JOINS, { atS: [4, 20], fault: { kind: "pause", who: { part: 0.2 }, forS: [1, 9] } }],
    12_000,
  ),
  long(
    "split",
    "agents join, and a minority is cut off",
    [JOINS, { atS: [9, 20], fault: { kind: "partition", parts: [0.7, 0.3], style: "silent", forS: [3, 9] } }],
    15_000,
  ),
  {
    ...long("stop", "agents join, and the run is stopped", [JOINS, { atS: [5, 8], fault: { kind: "stop" } }], 0, 22),
    gracefulStopS: 30,
    guarantees: [STOPS],
  },
  {
    name: "few-vus",
    description: "100 VUs are 85 % busy with a script's arrivals, on agents with 15 threads",
    minAgents: 1,
    maxAgents: 200,
    seconds: 8,
    executor: "script-arrivals",
    threading: { threads: 15, iterationMs: [212.5] },
    timeline: [],
    guarantees: [{ name: "conserves" }, { name: "one at a time", idleMs: 300 }],
  },
  BUSY,
  {
    ...BUSY,
    name: "busy-vus-scaling",
    description: "100 VUs are too few for a script's arrivals, while agents join and leave",
    minAgents: 5,
    maxAgents: 60,
    seconds: 20,
    timeline: [JOINS, { atS: [3, 6], fault: { kind: "leave", who: { part: 0.25 } } }],
    guarantees: [
      { name: "sends", atLeast: 0.8 },
      { name: "one at a time", idleMs: 5000 },
    ],
  },
  ...[1, 10, 500].map(computing),
  spreading(
    "scaling",
    "agents join and leave",
    [
      { atS: [0, 2], fault: { kind: "join", who: { part: 0.25 }, overS: 1 } },
      { atS: [0, 2], fault: { kind: "leave", who: { part: 0.25 } } },
    ],
    0.9,
  ),
  spreading("crash", "agents crash", [{ atS: [0.5, 2.5], fault: { kind: "crash", who: { part: 0.2 } } }], 0.7),
  spreading(
    "pause",
    "agents are paused",
    [{ atS: [0.5, 2], fault: { kind: "pause", who: { part: 0.2 }, forS: [0.5, 6] } }],
    0.6,
  ),
  spreading(
    "split",
    "a minority is cut off",
    [{ atS: [0.5, 2], fault: { kind: "partition", parts: [0.7, 0.3], style: "silent", forS: [2, 6] } }],
    0.5,
  ),
];
