// Draws a test, a swarm and what happens to it from a seed.

import { Random } from "../base/random.ts";

export type Event = { readonly atMs: number } & (
  | { readonly kind: "join" | "leave" | "crash" }
  | { readonly kind: "pause"; readonly of: "thread" | "agent" | "swarm"; readonly forMs: number }
  | { readonly kind: "scale"; readonly factor: number }
  /** From now on, the target takes this many times as long. */
  | { readonly kind: "slow"; readonly factor: number }
  /** The target answers the requests of this period only at its end. */
  | { readonly kind: "hang"; readonly forMs: number }
);

export interface Trial {
  readonly seed: number;
  /** The first three are arrival rates: with preallocated VUs, with `maxVUs` alone, and with `connections`. */
  readonly kind: "script" | "plan" | "connections" | "constant-vus";
  readonly agents: number;
  readonly threads: number;
  readonly seconds: number;
  readonly rate: number;
  readonly vus: number;
  readonly preAllocatedVUs: number;
  /** An iteration takes this long, give or take the fraction `jitter`. */
  readonly iterationMs: number;
  readonly jitter: number;
  readonly lateLimitMs?: number;
  readonly events: readonly Event[];
}

/** A longer iteration, made slower, would be interrupted when its agent leaves. */
const MAX_ITERATION_MS = 1900;

export function trialOf(seed: number): Trial {
  const random = new Random(seed ^ 0x6b36);
  const scaleFree = (low: number, high: number): number => low * (high / low) ** random.next();
  const kind = random.pick(["script", "script", "script", "plan", "connections", "constant-vus"] as const);
  const agents = random.pick([1, 1, 3, 4, 5]);
  const seconds = random.pick([10, 15, 20]);
  const rate = Math.round(scaleFree(5, 300));
  const vus = Math.round(scaleFree(1, 80));
  // The VUs are between a fifth and five times as many as the rate needs.
  const iterationMs = Math.min(MAX_ITERATION_MS, Math.max(20, (scaleFree(0.2, 5) * 1000 * vus) / rate));
  const some = (counts: readonly number[], make: (atMs: number) => Event): Event[] =>
    Array.from({ length: random.pick(counts) }, () => make(Math.round(random.between(0, 1000 * seconds))));
  const pauses = some([0, 0, 0, 1, 1, 2, 8], (atMs) => {
    const of = random.pick(["thread", "agent", "swarm"] as const);
    return { atMs, kind: "pause", of, forMs: Math.round(scaleFree(30, 2500)) };
  });
  const events = [
    ...pauses,
    ...some([0, 0, 1, 2], (atMs) => ({ atMs, kind: "join" })),
    ...some(agents > 1 ? [0, 1] : [0], (atMs) => ({ atMs, kind: random.pick(["leave", "leave", "crash"] as const) })),
    ...some(kind === "constant-vus" ? [0] : [0, 0, 1], (atMs) => ({
      atMs,
      kind: "scale",
      factor: random.pick([0.25, 0.5, 2]),
    })),
    // Nobody can know how fast a target was while nothing was sent to it, so its speed changes only in runs without pauses.
    ...some(pauses.length > 0 ? [0] : [0, 1], (atMs) => ({ atMs, kind: "slow", factor: random.pick([0.3, 2]) })),
  ];
  return {
    seed,
    kind,
    agents,
    threads: random.pick([1, 2, 4]),
    seconds,
    rate,
    vus,
    preAllocatedVUs: random.pick([vus, vus, Math.ceil(vus / 4)]),
    iterationMs,
    jitter: random.pick([0, 0.1]),
    events: events.sort((a, b) => a.atMs - b.atMs),
  };
}

/** Draws a test with VUs to spare, and one pause of at most 0.7 s. Agents join and leave, and the rate changes, often near it. */
export function shortPauseOf(seed: number): Trial {
  const random = new Random(Math.imul(seed, 7919));
  const seconds = 8;
  const anyMs = (): number => Math.round(random.between(0, 1000 * seconds));
  const pausedAtMs = anyMs();
  const of = random.pick(["thread", "agent", "agent", "swarm"] as const);
  const pause: Event = { atMs: pausedAtMs, kind: "pause", of, forMs: Math.round(random.between(60, 700)) };
  const nearMs = (): number => Math.max(0, Math.round(pausedAtMs + random.between(-2500, 1000)));
  const some = (counts: readonly number[], make: (atMs: number) => Event): Event[] =>
    Array.from({ length: random.pick(counts) }, () => make(random.next() < 0.5 ? anyMs() : nearMs()));
  const events = [
    pause,
    ...some([0, 1, 2], (atMs) => ({ atMs, kind: "leave" })),
    ...some([0, 0, 1], (atMs) => ({ atMs, kind: "join" })),
    ...some([0, 1], (atMs) => ({ atMs, kind: "scale", factor: random.pick([0.25, 0.5, 1.5, 2]) })),
  ];
  return {
    seed,
    kind: random.pick(["script", "plan", "connections"] as const),
    agents: 4,
    threads: random.pick([1, 2]),
    seconds,
    rate: 120,
    vus: random.pick([40, 400]),
    preAllocatedVUs: 8,
    iterationMs: 20,
    jitter: 0,
    events: events.sort((a, b) => a.atMs - b.atMs),
  };
}

/** Draws pauses of the generator beside a target that is fast, slow or hangs, with few or many VUs, joins and leaves. */
export function pausesAndTargetOf(seed: number): Trial {
  const random = new Random(Math.imul(seed, 104_729));
  const seconds = 14;
  const rate = random.pick([10, 40, 120]);
  const target = random.pick(["fast", "slow", "hangs", "hangs"] as const);
  const iterationMs = target === "slow" ? random.pick([430, 1230]) : 20;
  // Few VUs are half as many as a slow target needs, and last for a quarter of a second when one hangs.
  const vus = Math.ceil(rate * random.pick([Math.max(0.25, iterationMs / 2000), 3]));
  const agents = random.pick([1, 3, 4]);
  const some = (counts: readonly number[], make: (atMs: number) => Event): Event[] =>
    Array.from({ length: random.pick(counts) }, () => make(Math.round(random.between(0, 1000 * seconds))));
  const pauseAt = (atMs: number): Event => {
    const forMs = Math.round(random.next() < 0.75 ? random.between(60, 700) : random.between(700, 2500));
    return { atMs, kind: "pause", of: random.pick(["thread", "agent", "swarm"] as const), forMs };
  };
  const hangAt = (atMs: number): Event => ({ atMs: atMs / 2, kind: "hang", forMs: random.pick([2000, 5000, 9000]) });
  const events = [
    ...some([1, 1, 2, 3], pauseAt),
    ...some([target === "hangs" ? 1 : 0], hangAt),
    ...some([0, 0, 1], (atMs) => ({ atMs, kind: "join" })),
    ...some(agents > 1 ? [0, 0, 1] : [0], (atMs) => ({ atMs, kind: "leave" })),
  ];
  return {
    seed,
    kind: random.pick(["script", "script", "plan", "connections"] as const),
    agents,
    threads: random.pick([1, 2]),
    seconds,
    rate,
    vus,
    preAllocatedVUs: random.pick([vus, Math.ceil(vus / 4)]),
    iterationMs,
    jitter: random.pick([0, 0.1]),
    events: events.sort((a, b) => a.atMs - b.atMs),
  };
}
