// Defines scenarios with silent partitions, which drop packets without notifying the sender.

import {
  AFTER_HEAL,
  CANNOT_RECEIVE_MS,
  SAME_SUMMARY,
  SILENT_AT_WORST_MS,
  SILENT_MS,
  STOPS,
  takesOver,
} from "./bounds.ts";
import type { Fault, Scenario } from "./scenario.ts";

type Partition = Extract<Fault, { readonly kind: "partition" }>;

function silent(parts: readonly number[], forS: Partition["forS"], more: Partial<Partition> = {}): Partition {
  return { kind: "partition", parts, style: "silent", forS, ...more };
}

function partitionScenario(
  name: string,
  description: string,
  parts: readonly number[],
  guarantees: Scenario["guarantees"],
): Scenario {
  const minAgents = Math.max(2, parts.length);
  return {
    name,
    description,
    minAgents,
    seconds: 45,
    timeline: [{ atS: [4, 5], fault: silent(parts, [14, 20]) }],
    guarantees,
  };
}

const MAJORITY_CONTINUES = [takesOver("partition", SILENT_MS), AFTER_HEAL] as const;
const ONE_SIDE_CONTINUES = [takesOver("partition", SILENT_AT_WORST_MS), AFTER_HEAL] as const;

export const PARTITIONS: readonly Scenario[] = [
  { ...partitionScenario("split-60-40", "60 | 40, silently, for 14-20 s", [60, 40], MAJORITY_CONTINUES), minAgents: 3 },
  { ...partitionScenario("split-90-10", "90 | 10, silently, for 14-20 s", [90, 10], MAJORITY_CONTINUES), minAgents: 3 },
  partitionScenario(
    "split-50-50",
    "50 | 50, silently: the half with the lowest id continues",
    [50, 50],
    ONE_SIDE_CONTINUES,
  ),
  partitionScenario("split-three-ways", "40 | 30 | 30, silently: no side has a majority", [40, 30, 30], [AFTER_HEAL]),
  {
    ...partitionScenario(
      "split-series",
      "60 | 40, silently, and all summaries agree afterwards",
      [60, 40],
      [...MAJORITY_CONTINUES, SAME_SUMMARY],
    ),
    minAgents: 3,
  },
  {
    name: "split-one-way",
    description: "asymmetric partition: 60 % receive from the rest but cannot send to them",
    minAgents: 3,
    seconds: 45,
    timeline: [{ atS: [4, 5], fault: silent([60, 40], [15, 20], { oneWay: true }) }],
    guarantees: [takesOver("partition", CANNOT_RECEIVE_MS), AFTER_HEAL],
  },
  {
    name: "split-one-way-tcp",
    description:
      "60 % cannot send to the rest, and within 1.2 s TCP stalls the other direction for lack of acknowledgements",
    minAgents: 3,
    seconds: 45,
    timeline: [{ atS: [4, 5], fault: silent([60, 40], [14, 20], { oneWay: true, bothWaysAfterS: [0.2, 1.2] }) }],
    guarantees: ONE_SIDE_CONTINUES,
  },
  {
    name: "split-unheard",
    description: "40 % cannot send to the rest, but see a majority until the other direction fails 1-4 s later",
    minAgents: 3,
    seconds: 45,
    timeline: [{ atS: [4, 5], fault: silent([40, 60], [14, 20], { oneWay: true, bothWaysAfterS: [1, 4] }) }],
    guarantees: [takesOver("partition", SILENT_MS), AFTER_HEAL],
  },
  {
    name: "split-flapping",
    description: "60 | 40, partitioned and healed in turns of 2-10 s for 40 s",
    minAgents: 3,
    seconds: 65,
    timeline: [{ atS: [4, 5], fault: silent([60, 40], 40, { flappingS: [2, 10] }) }],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-in-commit",
    description: "a partition begins while the removal of a killed agent is being agreed",
    minAgents: 5,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "crash", who: { count: 1 } } },
      { atS: [4.1, 6.5], fault: silent([60, 40], [8, 15]) },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-in-join-storm",
    description: "a partition begins while the swarm grows by half",
    minAgents: 4,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 0.5 }, overS: 1 } },
      { atS: [4.2, 7], fault: silent([60, 40], [8, 15]) },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-nested",
    description: "a second, different partition begins during the first",
    minAgents: 5,
    seconds: 50,
    timeline: [
      { atS: 4, fault: silent([60, 40], 18) },
      { atS: [5, 12], fault: silent([50, 50], [4, 14]) },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-consecutive",
    description: "three different partitions follow each other about a second apart",
    minAgents: 3,
    seconds: 55,
    timeline: [
      { atS: 4, fault: silent([60, 40], [5, 7]) },
      { atS: [11.5, 12.5], fault: silent([55, 45], [5, 7]) },
      { atS: [19.5, 21], fault: silent([70, 30], [5, 7]) },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-and-crash",
    description: "a tenth is killed during a 70 | 30 partition",
    minAgents: 5,
    seconds: 45,
    timeline: [
      { atS: 4, fault: silent([70, 30], [12, 18]) },
      { atS: [5, 10], fault: { kind: "crash", who: { part: 0.1 } } },
    ],
    guarantees: [AFTER_HEAL],
  },
  {
    name: "split-and-stop",
    description: "the run is stopped during a 60 | 40 partition",
    minAgents: 3,
    seconds: 45,
    timeline: [
      { atS: 4, fault: silent([60, 40], [14, 18]) },
      { atS: [5, 12], fault: { kind: "stop" } },
    ],
    guarantees: [STOPS],
  },
  {
    name: "split-and-scale",
    description: "the rate is halved and restored during a 60 | 40 partition",
    minAgents: 3,
    seconds: 45,
    timeline: [
      { atS: 4, fault: silent([60, 40], [14, 18]) },
      { atS: [4, 12], fault: { kind: "scale", to: 0.5 } },
      { atS: 13, fault: { kind: "scale", to: 1 } },
    ],
    guarantees: [AFTER_HEAL, SAME_SUMMARY],
  },
];
