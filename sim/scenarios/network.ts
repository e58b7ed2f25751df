// Defines scenarios with bad but unpartitioned networks, swarms that meet, and plans that are published twice.

import type { PartitionStyle } from "../network/partitions.ts";
import { CONSERVES, NO_FALSE_LOSSES, NO_FALSE_STOPS, SAME_SUMMARY, SEAMLESS, STOPS, takesOver } from "./bounds.ts";
import type { Scenario } from "./scenario.ts";

const UNAFFECTED = [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES] as const;

function loss(percent: number): Scenario {
  return {
    name: `loss-${percent}`,
    description: `${percent} % packet loss for 60 s`,
    minAgents: 2,
    seconds: 85,
    timeline: [{ atS: 4, fault: { kind: "network", change: { lossRate: percent / 100 }, forS: 60 } }],
    guarantees: UNAFFECTED,
  };
}

function brokenPaths(style: PartitionStyle): Scenario {
  return {
    name: `paths-${style}`,
    description: `the paths from one agent to three neighbours fail in turn, for 4 s each: ${style === "reject" ? "links are reset" : "silently"}`,
    minAgents: 3,
    seconds: 30,
    timeline: [{ atS: [3, 4], fault: { kind: "sever", style, peers: 3, eachS: 4 } }],
    guarantees: UNAFFECTED,
  };
}

const FAR = { baseMs: 50, tailMs: 50, lossRate: 0.05 };

export const NETWORK: readonly Scenario[] = [
  loss(5),
  loss(10),
  loss(20),
  brokenPaths("silent"),
  brokenPaths("reject"),
  {
    name: "far-and-lossy",
    description: "100 ± 50 ms latency and 5 % packet loss from the start",
    // Two agents have no third to relay for them. In 1 of 150 runs with two, an agent stopped for 0.2 s after three
    // losses in a row.
    minAgents: 3,
    seconds: 40,
    // The start of a load follows the clock of the agent that receives the plan, and the others need a second or two to
    // learn that clock.
    idleS: 5,
    network: FAR,
    timeline: [{ atS: 6, fault: { kind: "join", who: { part: 0.25 } } }],
    // The bounds are wider here for three reasons. Jitter limits clock synchronisation, so in a small swarm an agent
    // with a third of the rate may start or end 300 ms early, which is a tenth of one second. With 250 agents, some
    // learn of a view only after it takes effect, and the new agents' fifth of the rate waits for the next window until
    // all have. Each lost frame also blocks hundreds behind it, so a query over thousands of agents times out and
    // reports whose results are missing.
    guarantees: [
      { name: "seamless", within: 0.2 },
      NO_FALSE_STOPS,
      NO_FALSE_LOSSES,
      { name: "answers", withinMs: 8000, without: 2, withoutPart: 0.1 },
    ],
  },
  {
    name: "duplicates",
    description: "2 % of frames are duplicated and 5 % are reordered, which TCP never does",
    minAgents: 2,
    seconds: 45,
    timeline: [{ atS: 4, fault: { kind: "network", change: { duplicateRate: 0.02, reorderRate: 0.05 }, forS: 20 } }],
    guarantees: UNAFFECTED,
  },
  {
    name: "stop",
    description: "a random agent is asked to stop the run",
    minAgents: 1,
    seconds: 25,
    timeline: [{ atS: [4, 6], fault: { kind: "stop" } }],
    guarantees: [STOPS, SAME_SUMMARY],
  },
  {
    name: "publish-twice",
    description: "the same plan is published to a second agent just before the load begins",
    minAgents: 2,
    seconds: 22,
    timeline: [{ atS: [-1.99, -1.9], fault: { kind: "republish" } }],
    guarantees: [{ name: "one run" }, SEAMLESS],
  },
  {
    name: "publish-repeated",
    description: "a command gets no response, and repeats its request to other agents before and after the load",
    minAgents: 1,
    seconds: 22,
    loadS: 4,
    needsQuorum: true,
    isOneCommand: true,
    timeline: [-2, 2, 6, 8].map((atS) => ({ atS, fault: { kind: "republish" } })),
    guarantees: [{ name: "one run" }, CONSERVES],
  },
  {
    name: "idle-meets-busy",
    description: "an idle swarm discovers a swarm that is running a load",
    minAgents: 2,
    seconds: 30,
    swarms: [
      { part: 0.5, loadS: 30 },
      { part: 0.5, loadS: null },
    ],
    timeline: [{ atS: 5, fault: { kind: "merge" } }],
    guarantees: [SEAMLESS, NO_FALSE_STOPS],
  },
  {
    name: "busy-meets-busy",
    description: "two swarms, each with a load, discover each other; one load ends first",
    minAgents: 2,
    seconds: 50,
    swarms: [
      { part: 0.5, loadS: 20 },
      { part: 0.5, loadS: 50 },
    ],
    timeline: [{ atS: 5, fault: { kind: "merge" } }],
    guarantees: [SEAMLESS, NO_FALSE_STOPS, SAME_SUMMARY, { name: "one view", withinMs: 35_000 }],
  },
  {
    name: "twice-begun",
    description: "two separate swarms receive the same run, and discover each other while both are running it",
    minAgents: 2,
    seconds: 50,
    swarms: [
      { part: 0.5, loadS: 30 },
      { part: 0.5, loadS: 30 },
    ],
    sameRun: true,
    timeline: [{ atS: 5, fault: { kind: "merge" } }],
    guarantees: [
      // Until the swarms meet, neither can know that the other offers the same load.
      { name: "never more", atMost: 2.1 },
      { name: "never twice", isExcepted: true },
      { name: "once again", after: "merge", withinMs: 10_000 },
      takesOver("merge", 10_000),
      NO_FALSE_STOPS,
      SAME_SUMMARY,
      { name: "one run" },
      { name: "one view", withinMs: 35_000 },
    ],
  },
  {
    name: "cut-off-newcomer",
    description: "agents start during a partition and are admitted when it heals",
    minAgents: 3,
    seconds: 40,
    timeline: [
      { atS: 4, fault: { kind: "partition", parts: [80, 20], style: "silent", forS: 10 } },
      { atS: 6, fault: { kind: "join", who: { part: 0.25 } } },
    ],
    guarantees: [takesOver("heal", 10_000), { name: "newcomers", withinMs: 20_000 }],
  },
];
