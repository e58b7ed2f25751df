// Bad networks without a partition, swarms that meet, and plans published twice.

import type { PartitionStyle } from "../network/partitions.ts";
import { NO_FALSE_LOSSES, NO_FALSE_STOPS, SAME_SUMMARY, SEAMLESS, STOPS, takesOver } from "./bounds.ts";
import type { Scenario } from "./scenario.ts";

const UNMOVED = [SEAMLESS, NO_FALSE_STOPS, NO_FALSE_LOSSES] as const;

function loss(percent: number): Scenario {
  return {
    name: `loss-${percent}`,
    says: `${percent} % of all packets are lost, for 60 s`,
    least: 2,
    seconds: 85,
    timeline: [{ atS: 4, fault: { kind: "network", change: { lossRate: percent / 100 }, forS: 60 } }],
    guarantees: UNMOVED,
  };
}

function brokenPaths(style: PartitionStyle): Scenario {
  return {
    name: `paths-${style}`,
    says: `one agent is cut from three of its neighbours, from one at a time for 4 s: ${style === "reject" ? "links are reset" : "silently"}`,
    least: 3,
    seconds: 30,
    timeline: [{ atS: [3, 4], fault: { kind: "sever", style, peers: 3, eachS: 4 } }],
    guarantees: UNMOVED,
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
    says: "100 ± 50 ms and 5 % loss from the start",
    // Two cannot ask a third: of 150 pairs one stopped for 0.2 s, after three losses in a row.
    least: 3,
    seconds: 40,
    // A load begins when it does by the clock of whoever is given it, and that is known within a second or two.
    restS: 5,
    network: FAR,
    timeline: [{ atS: 6, fault: { kind: "join", who: { part: 0.25 } } }],
    // A clock can be told only as far as the network is even, so that of few agents one, with a third of the rate, may begin
    // or end 300 ms before the others: a tenth of one second, or 2 % of five. And of 250 some hear of a view only after it has taken
    // effect: until all have, the newcomers' fifth of the rate waits for the next half second.
    // Every lost frame keeps hundreds waiting behind it, until whoever asks thousands waits no longer and says whose results are missing.
    guarantees: [
      { promise: "seamless", within: 0.2 },
      NO_FALSE_STOPS,
      NO_FALSE_LOSSES,
      { promise: "answers", withinMs: 8000, without: 2, withoutPart: 0.1 },
    ],
  },
  {
    name: "duplicates",
    says: "2 % of the frames arrive twice and 5 % after later ones, which TCP never does",
    least: 2,
    seconds: 45,
    timeline: [{ atS: 4, fault: { kind: "network", change: { duplicateRate: 0.02, reorderRate: 0.05 }, forS: 20 } }],
    guarantees: UNMOVED,
  },
  {
    name: "stop",
    says: "the run is stopped, asked of any agent",
    least: 1,
    seconds: 25,
    timeline: [{ atS: [4, 6], fault: { kind: "stop" } }],
    guarantees: [STOPS, SAME_SUMMARY],
  },
  {
    name: "publish-twice",
    says: "the same plan is given to another agent just before the load begins",
    least: 2,
    seconds: 22,
    timeline: [{ atS: [-1.99, -1.9], fault: { kind: "republish" } }],
    guarantees: [{ promise: "one run" }, SEAMLESS],
  },
  {
    name: "idle-meets-busy",
    says: "an idle swarm finds one with a load on",
    least: 2,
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
    says: "two swarms with a load each find each other; one ends first",
    least: 2,
    seconds: 50,
    swarms: [
      { part: 0.5, loadS: 20 },
      { part: 0.5, loadS: 50 },
    ],
    timeline: [{ atS: 5, fault: { kind: "merge" } }],
    guarantees: [SEAMLESS, NO_FALSE_STOPS, SAME_SUMMARY, { promise: "one view", withinMs: 35_000 }],
  },
  {
    name: "twice-begun",
    says: "two swarms that have not met are given the same run, and find each other while it is on in both",
    least: 2,
    seconds: 50,
    swarms: [
      { part: 0.5, loadS: 30 },
      { part: 0.5, loadS: 30 },
    ],
    sameRun: true,
    timeline: [{ atS: 5, fault: { kind: "merge" } }],
    guarantees: [
      // Until they meet, nobody can know better.
      { promise: "never more", atMost: 2.1 },
      { promise: "once again", after: "merge", withinMs: 10_000 },
      takesOver("merge", 10_000),
      NO_FALSE_STOPS,
      SAME_SUMMARY,
      { promise: "one run" },
      { promise: "one view", withinMs: 35_000 },
    ],
  },
  {
    name: "cut-off-newcomer",
    says: "agents start behind a cut and are let in when it heals",
    least: 3,
    seconds: 40,
    timeline: [
      { atS: 4, fault: { kind: "cut", parts: [80, 20], style: "silent", forS: 10 } },
      { atS: 6, fault: { kind: "join", who: { part: 0.25 } } },
    ],
    guarantees: [takesOver("heal", 10_000), { promise: "newcomers", withinMs: 20_000 }],
  },
];
