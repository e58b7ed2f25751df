// Generates a history from a seed. A history is plain data: a list of actions that publish and stop runs and inject
// faults.

import { Random } from "../base/random.ts";
import type { PartitionStyle } from "../network/partitions.ts";
import { type DrawnPlan, drawPlan } from "./plans.ts";
import { drawQueuedPlan } from "./queued-plans.ts";

/**
 * In `calm` histories agents only join and leave. `crash` adds crashes, `cut` adds partitions and stalls, and in
 * `apart` two swarms meet. In `restart` histories, most agents may be killed at once and keep their state directory.
 * In `queue` histories, most runs wait for their turn, clocks may be minutes off, and any fault may happen.
 * In `refuse` histories, some agents refuse some plans, and more stops are for all runs.
 */
export const KINDS = ["calm", "crash", "cut", "apart", "restart", "queue", "refuse"] as const;
export type Kind = (typeof KINDS)[number];

export type Action =
  /**
   * Publishes a plan with an optional idempotency `key`. `on` can select the newest agent, which may not know the
   * current runs yet, or an agent that is leaving.
   */
  | {
      readonly kind: "publish";
      readonly drawn: DrawnPlan;
      readonly key: string | null;
      readonly on: "any" | "newest" | "leaver";
    }
  /** Stops a run. `which` is a number from 0 to 1 that selects one of the runs published so far. */
  | { readonly kind: "stop"; readonly which: number | "all" }
  | { readonly kind: "query"; readonly which: number }
  | { readonly kind: "join" | "leave" | "crash" | "unplug" | "merge" }
  /** Kills this fraction of the agents, but never all, and starts each with its state directory within `forMs`. */
  | { readonly kind: "restart"; readonly part: number; readonly forMs: number; readonly seed: number }
  | { readonly kind: "pause"; readonly forMs: number; readonly clockToo: boolean }
  | { readonly kind: "slow"; readonly forMs: number }
  /** Partitions the network. `part` is the fraction of agents to isolate, and `seed` selects them. */
  | {
      readonly kind: "partition";
      readonly forMs: number;
      readonly part: number;
      readonly style: PartitionStyle;
      readonly seed: number;
    };

export interface TimedAction {
  /** Actions are numbered from 1 in order of time, and `--without` refers to these numbers. */
  readonly number: number;
  /** The time of the action, in milliseconds since the initial swarm settled. */
  readonly atMs: number;
  /**
   * A number from 0 to 1 that selects one of the running agents, oldest first. Omitting other actions barely changes
   * the choice.
   */
  readonly pick: number;
  readonly action: Action;
}

export interface History {
  readonly kind: Kind;
  readonly seed: number;
  readonly agents: number;
  /** The number of agents in a second swarm that starts separately, or 0 if there is none. */
  readonly apart: number;
  /** The maximum error of an agent's clock. */
  readonly skewMs: number;
  readonly actions: readonly TimedAction[];
}

/** All actions of a history are drawn within this period. */
export const HISTORY_MS = 40_000;

type Fault = "join" | "leave" | "crash" | "restart" | "resume" | "unplug" | "partition" | "pause" | "slow";

/** The faults of each kind of history. A fault that is listed more than once is drawn more often. */
const FAULTS: { readonly [K in Kind]: readonly Fault[] } = {
  calm: ["join", "join", "leave"],
  crash: ["join", "join", "leave", "crash", "restart", "unplug"],
  cut: ["join", "join", "leave", "crash", "restart", "partition", "partition", "pause", "slow"],
  apart: ["join", "join", "leave", "partition"],
  restart: ["join", "leave", "resume", "resume", "resume", "partition", "pause"],
  refuse: ["join", "join", "join", "join", "leave", "leave", "crash", "partition", "pause"],
  queue: ["join", "join", "join", "leave", "crash", "restart", "resume", "unplug", "partition", "partition", "pause"],
};

/** Generates the history of a seed. `without` holds the numbers of the actions to omit. */
export function drawHistory(kind: Kind, seed: number, without: ReadonlySet<number> = new Set()): History {
  const random = new Random(seed ^ 0x415706);
  const agents = 2 + random.below(7);
  const apart = kind === "apart" ? 1 + random.below(4) : 0;
  const skewMs = kind === "queue" ? random.pick([0, 200, 5000, 180_000, 180_000]) : random.next() < 0.4 ? 200 : 0;
  const actions = [...(kind === "queue" ? drawQueue(random) : drawRuns(random, kind)), ...drawStopsAndQueries(random)];
  for (let i = random.below(7); i > 0; i--) actions.push(...drawFault(random.pick(FAULTS[kind]), random));
  if (kind === "refuse") actions.push(timed({ kind: "stop", which: "all" }, random));
  if (kind === "apart") actions.push(timed({ kind: "merge" }, random));
  const inOrder = actions.sort((a, b) => a.atMs - b.atMs).map((one, index) => ({ ...one, number: index + 1 }));
  return { kind, seed, agents, apart, skewMs, actions: inOrder.filter(({ number }) => !without.has(number)) };
}

type Unnumbered = Omit<TimedAction, "number">;

function timed(action: Action, random: Random): Unnumbered {
  return { atMs: Math.round(random.between(0, HISTORY_MS)), pick: random.next(), action };
}

/** Draws up to seven publish actions. Some repeat an earlier plan, and some share an idempotency key. */
function drawRuns(random: Random, kind: Kind): Unnumbered[] {
  const plans: DrawnPlan[] = [];
  const draw = (name: string): DrawnPlan => {
    const drawn = drawPlan(name, random);
    // An agent refuses a plan with files in its preparation, which is another path.
    return kind === "refuse" && random.next() < 0.3 ? { ...drawn, plan: { ...drawn.plan, files: {} } } : drawn;
  };
  return Array.from({ length: 1 + random.below(7) }, (_, i) => {
    const drawn = plans.length > 0 && random.next() < 0.3 ? random.pick(plans) : draw(`plan-${i}`);
    plans.push(drawn);
    const key = random.next() < 0.35 ? `key${random.below(2)}` : null;
    const on = random.pick(["any", "any", "any", "any", "any", "any", "any", "newest", "newest", "leaver"] as const);
    return timed({ kind: "publish", drawn, key, on }, random);
  });
}

/** Draws two to seven publish actions. Some happen at the same moment, and some on an agent that has just started. */
function drawQueue(random: Random): Unnumbered[] {
  let atMs = 0;
  return Array.from({ length: 2 + random.below(6) }, (_, i): Unnumbered[] => {
    const on = random.pick(["any", "any", "any", "any", "any", "any", "any", "newest", "newest", "leaver"] as const);
    const publish = timed({ kind: "publish", drawn: drawQueuedPlan(`plan-${i}`, random), key: null, on }, random);
    if (i > 0 && on === "newest") atMs += Math.round(random.between(400, 4000));
    else if (i === 0 || random.next() < 0.6) atMs = publish.atMs;
    const join = on === "newest" ? [{ ...timed({ kind: "join" }, random), atMs }] : [];
    return [...join, { ...publish, atMs }];
  }).flat();
}

function drawStopsAndQueries(random: Random): Unnumbered[] {
  const stops = Array.from({ length: random.below(4) }, () => {
    return timed({ kind: "stop", which: random.next() < 0.15 ? "all" : random.next() }, random);
  });
  const asks = Array.from({ length: random.below(4) }, () => timed({ kind: "query", which: random.next() }, random));
  return [...stops, ...asks];
}

function drawFault(fault: Fault, random: Random): Unnumbered[] {
  switch (fault) {
    case "restart": {
      const crash = timed({ kind: "crash" }, random);
      return [crash, { ...crash, atMs: crash.atMs + Math.round(random.between(100, 6000)), action: { kind: "join" } }];
    }
    case "resume": {
      const forMs = Math.round(random.between(300, 15_000));
      return [timed({ kind: "restart", part: random.between(0.1, 0.9), forMs, seed: random.seed() }, random)];
    }
    case "partition": {
      const style = random.next() < 0.4 ? "reject" : "silent";
      const forMs = Math.round(random.between(500, 16_000));
      return [timed({ kind: "partition", forMs, part: random.between(0.1, 0.6), style, seed: random.seed() }, random)];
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
