// What a history is: runs that are published and stopped, and what befalls the agents meanwhile. Plain data, drawn by the seed.

import { Random } from "../base/random.ts";
import type { PartitionStyle } from "../network/partitions.ts";
import { type Drawn, drawPlan } from "./plans.ts";

/** `calm`: agents come and go; `crash`, `cut`: they also do that; `apart`: two swarms meet. */
export const KINDS = ["calm", "crash", "cut", "apart"] as const;
export type Kind = (typeof KINDS)[number];

export type Deed =
  /** `key`: of idempotency, or null. On the newest agent: it may not know yet what is on. On a leaver: it has other things to do. */
  | {
      readonly kind: "publish";
      readonly drawn: Drawn;
      readonly key: string | null;
      readonly on: "any" | "newest" | "leaver";
    }
  /** `which`: a number as `pick`, for one of the runs there have been by then. */
  | { readonly kind: "stop"; readonly which: number | "all" }
  | { readonly kind: "ask"; readonly which: number }
  | { readonly kind: "join" | "leave" | "crash" | "unplug" | "merge" }
  | { readonly kind: "pause"; readonly forMs: number; readonly clockToo: boolean }
  | { readonly kind: "slow"; readonly forMs: number }
  /** `part`: of all agents, which are cut off from the others; `seed`: chooses them. */
  | {
      readonly kind: "cut";
      readonly forMs: number;
      readonly part: number;
      readonly style: PartitionStyle;
      readonly seed: number;
    };

export interface Timed {
  /** From 1, in order of time: how it is left out. */
  readonly number: number;
  /** Milliseconds since the agents had settled. */
  readonly atMs: number;
  /** From 0 to 1: which of those agents that run then, the oldest first. Leaving out another deed changes little about it. */
  readonly pick: number;
  readonly deed: Deed;
}

export interface History {
  readonly kind: Kind;
  readonly seed: number;
  readonly agents: number;
  /** Agents of a second swarm. */
  readonly apart: number;
  /** Clocks are wrong by up to this. */
  readonly skewMs: number;
  readonly deeds: readonly Timed[];
}

/** Everything begins within this. */
export const HISTORY_MS = 40_000;

type Fault = "join" | "leave" | "crash" | "restart" | "unplug" | "cut" | "pause" | "slow";

/** One that stands more than once comes more often. */
const FAULTS: { readonly [K in Kind]: readonly Fault[] } = {
  calm: ["join", "join", "leave"],
  crash: ["join", "join", "leave", "crash", "restart", "unplug"],
  cut: ["join", "join", "leave", "crash", "restart", "cut", "cut", "pause", "slow"],
  apart: ["join", "join", "leave", "cut"],
};

/** `without`: numbers of the deeds to leave out. */
export function drawHistory(kind: Kind, seed: number, without: ReadonlySet<number> = new Set()): History {
  const random = new Random(seed ^ 0x415706);
  const agents = 2 + random.below(7);
  const apart = kind === "apart" ? 1 + random.below(4) : 0;
  const skewMs = random.next() < 0.4 ? 200 : 0;
  const deeds = [...drawRuns(random), ...drawQuestions(random)];
  for (let i = random.below(7); i > 0; i--) deeds.push(...drawFault(random.pick(FAULTS[kind]), random));
  if (kind === "apart") deeds.push(timed({ kind: "merge" }, random));
  const inOrder = deeds.sort((a, b) => a.atMs - b.atMs).map((one, index) => ({ ...one, number: index + 1 }));
  return { kind, seed, agents, apart, skewMs, deeds: inOrder.filter(({ number }) => !without.has(number)) };
}

type Unnumbered = Omit<Timed, "number">;

function timed(deed: Deed, random: Random): Unnumbered {
  return { atMs: Math.round(random.between(0, HISTORY_MS)), pick: random.next(), deed };
}

/** Up to seven, some of the same plan as one before, some under a key that another one may have as well. */
function drawRuns(random: Random): Unnumbered[] {
  const plans: Drawn[] = [];
  return Array.from({ length: 1 + random.below(7) }, (_, i) => {
    const drawn = plans.length > 0 && random.next() < 0.3 ? random.pick(plans) : drawPlan(`plan-${i}`, random);
    plans.push(drawn);
    const key = random.next() < 0.35 ? `key${random.below(2)}` : null;
    const on = random.pick(["any", "any", "any", "any", "any", "any", "any", "newest", "newest", "leaver"] as const);
    return timed({ kind: "publish", drawn, key, on }, random);
  });
}

function drawQuestions(random: Random): Unnumbered[] {
  const stops = Array.from({ length: random.below(4) }, () => {
    return timed({ kind: "stop", which: random.next() < 0.15 ? "all" : random.next() }, random);
  });
  const asks = Array.from({ length: random.below(4) }, () => timed({ kind: "ask", which: random.next() }, random));
  return [...stops, ...asks];
}

function drawFault(fault: Fault, random: Random): Unnumbered[] {
  switch (fault) {
    case "restart": {
      const crash = timed({ kind: "crash" }, random);
      return [crash, { ...crash, atMs: crash.atMs + Math.round(random.between(100, 6000)), deed: { kind: "join" } }];
    }
    case "cut": {
      const style = random.next() < 0.4 ? "reject" : "silent";
      const forMs = Math.round(random.between(500, 16_000));
      return [timed({ kind: "cut", forMs, part: random.between(0.1, 0.6), style, seed: random.seed() }, random)];
    }
    case "pause":
      return [
        timed({ kind: "pause", forMs: Math.round(random.between(300, 14_000)), clockToo: random.next() < 0.2 }, random),
      ];
    case "slow":
      return [timed({ kind: "slow", forMs: Math.round(random.between(1000, 8000)) }, random)];
    default:
      return [timed({ kind: fault }, random)];
  }
}
