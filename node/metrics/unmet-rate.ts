// Computes the unmet rate: the iterations per second that were due but that an agent could not start in time.

import { DROP_REASONS, type ScenarioTotals, type Snapshot } from "./results.ts";

/** The drop reasons caused by the generator's limits. The others come from a slow target (max_vus), the plan or a stop. */
const OWN_LIMITS = (["late", "no_connection"] as const).map((reason) => DROP_REASONS.indexOf(reason));

/** Reports are about one second apart, and the first comes about one second after the start of a run. */
const REPORT_EVERY_MS = 1000;
/** A run no longer counts towards the unmet rate once its latest report is this old. */
const STALE_MS = 3000;

/** Returns the number of iterations that were due but not started because agents had reached their own limits. */
export function unmetOf(scenarios: readonly Pick<ScenarioTotals, "dropped">[]): number {
  let unmet = 0;
  for (const { dropped } of scenarios) for (const index of OWN_LIMITS) unmet += dropped[index] ?? 0;
  return unmet;
}

interface Counted {
  readonly unmet: number;
  readonly perSecond: number;
  readonly atMs: number;
  readonly done: boolean;
}

/**
 * Tracks one agent's unmet rate from its latest reports. If other agents have spare capacity, they take over the unmet
 * load within seconds. What remains, summed over all agents, is the rate that the swarm cannot send.
 */
export class Unmet {
  readonly #runs = new Map<string, Counted>();

  take({ run, atMs, done, totals }: Snapshot): void {
    const unmet = unmetOf(totals.scenarios);
    const before = this.#runs.get(run) ?? { unmet: 0, atMs: atMs - REPORT_EVERY_MS };
    if (atMs <= before.atMs) return;
    this.#runs.set(run, { unmet, perSecond: (1000 * (unmet - before.unmet)) / (atMs - before.atMs), atMs, done });
  }

  /** Returns the iterations per second that this agent is failing to start, at the swarm time `nowMs`. */
  perSecond(nowMs: number): number {
    let sum = 0;
    for (const [run, { perSecond, atMs, done }] of this.#runs) {
      if (nowMs < atMs + STALE_MS) sum += perSecond;
      else if (done) this.#runs.delete(run);
    }
    return sum;
  }
}
