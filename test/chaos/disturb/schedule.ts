// Draws a workload and its disturbances from a seed.

import { Random } from "../../support/random.ts";

export const AGENTS = 4;
const SECONDS = 8;
/** Every fifth seed has a restart. Its run is longer, so that the agents have time to come back on a busy machine. */
const RESTART = { everySeeds: 5, seconds: 24 };

export const WORKLOADS = [
  "plan arrivals",
  "script arrivals",
  "plan arrivals unique",
  "plan shared-iterations",
  "script per-vu-iterations",
  "plan per-vu-iterations unique",
  "plan vus unique",
] as const;
export type Workload = (typeof WORKLOADS)[number];

/** `agent` is an index into the first agents. Agent 0 is never disturbed, because the command talks to it. */
export type Disturbance = { readonly atMs: number } & (
  | { readonly kind: "stall"; readonly agent: number; readonly forMs: number }
  | { readonly kind: "leave" | "kill"; readonly agent: number }
  /** These agents are killed, and start again with their address and state directory. */
  | { readonly kind: "restart"; readonly agents: readonly number[]; readonly afterMs: number }
  | { readonly kind: "join" }
  | { readonly kind: "scale"; readonly factor: number }
);

export interface Schedule {
  readonly seed: number;
  readonly workload: Workload;
  readonly workers: number;
  readonly seconds: number;
  /** The times count from the first request. */
  readonly disturbances: readonly Disturbance[];
}

export function scheduleOf(seed: number): Schedule {
  const random = new Random(seed);
  const workload = random.pick([...WORKLOADS, ...WORKLOADS.slice(0, 3)]);
  const workers = random.integer(1, 2);
  const disturbances: Disturbance[] = [];
  for (let count = random.integer(1, 3); count > 0; count--) {
    const first = draw(random, workload, disturbances, random.integer(200, 1000 * SECONDS - 2000), null);
    disturbances.push(first);
    if (random.next() < 0.4) continue;
    // The second of a pair is close to the first, or to the end of its stall, and often hits the same agent.
    const nearMs = first.atMs + (first.kind === "stall" && random.next() < 0.5 ? first.forMs : 0);
    const same = "agent" in first && random.next() < 0.5 ? first.agent : null;
    disturbances.push(draw(random, workload, disturbances, nearMs + random.integer(-200, 200), same));
  }
  const hasRestart = seed % RESTART.everySeeds === 0;
  const all = hasRestart ? withRestart(random, disturbances) : disturbances;
  const seconds = hasRestart ? RESTART.seconds : SECONDS;
  return { seed, workload, workers, seconds, disturbances: all.sort((a, b) => a.atMs - b.atMs) };
}

/** No agent goes for good, so the run must resume. The kill is often close to another disturbance. */
function withRestart(random: Random, others: readonly Disturbance[]): Disturbance[] {
  const agents = random.pick([
    [1, 2, 3],
    [1, 2, 3],
    [1, 2],
    [2, 3],
  ]);
  const atMs = Math.max(200, random.pick(others).atMs + random.integer(-200, 600));
  const kept = others.filter(({ kind }) => kind !== "leave" && kind !== "kill");
  return [...kept, { atMs, kind: "restart", agents, afterMs: random.integer(0, 3000) }];
}

/** At most two agents go and at most one is killed, so that most runs keep a quorum. */
function draw(
  random: Random,
  workload: Workload,
  before: Disturbance[],
  atMs: number,
  same: number | null,
): Disturbance {
  const gone = before.filter((one) => one.kind === "leave" || one.kind === "kill");
  for (;;) {
    const agent = same ?? random.integer(1, AGENTS - 1);
    const kind = random.pick(["stall", "stall", "stall", "leave", "leave", "leave", "join", "scale", "kill"] as const);
    if (kind === "stall") {
      const maxMs = random.next() < 0.7 ? 600 : 10_000;
      return { atMs, kind, agent, forMs: Math.round(20 * (maxMs / 20) ** Math.sqrt(random.next())) };
    }
    if (kind === "join") return { atMs, kind };
    if (kind === "scale") {
      if (workload.includes("arrivals")) return { atMs, kind, factor: random.pick([0.25, 0.5, 1.5, 2]) };
    } else if (gone.length < 2 && !gone.some((one) => one.agent === agent || (one.kind === "kill" && kind === "kill")))
      return { atMs, kind, agent };
  }
}

export function describeSchedule({ seed, workload, workers, disturbances }: Schedule): string {
  const events = disturbances.map((one) => {
    if (one.kind === "restart") return `${one.atMs} ms restart agents ${one.agents.join(" ")} after ${one.afterMs} ms`;
    const size = one.kind === "stall" ? ` for ${one.forMs} ms` : one.kind === "scale" ? ` to ${one.factor}` : "";
    return `${one.atMs} ms ${one.kind}${"agent" in one ? ` agent ${one.agent}` : ""}${size}`;
  });
  return `seed ${seed}: ${workload}, workers ${workers}; ${events.join(", ")}`;
}
