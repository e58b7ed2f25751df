// Computes how many Locust users the whole swarm should run at each instant, and of which classes.

import { executorDurationMs } from "../../../plan/schedule/duration.ts";
import { type Factor, factorAt } from "../../../plan/schedule/scaling.ts";
import { scaledVus, vusAt, vusWith } from "../../../plan/schedule/vu-time.ts";
import type { RampingVusExecutor, Scenario } from "../../../plan/types.ts";
import { executorOf } from "../plan/ramp.ts";
import type { LocustPlan, UsersChange } from "../plan/types.ts";
import type { Layer, SwarmUsers, Target } from "./messages.ts";

/** With this spawn rate, any number of users starts in one step. */
const AT_ONCE = 1e9;

export class UserSchedule {
  /** The scenario used to count planned VU time. Its executor is replaced when a LoadTestShape sets a new user count. */
  readonly metered: { -readonly [K in keyof Scenario]: Scenario[K] };
  readonly #isLive: boolean;
  #scenario: Scenario;
  /** The future changes in reverse order, so that `pop` returns the next one. */
  #coming: UsersChange[];
  #current: UsersChange | null = null;
  #layers: readonly Layer[] = [[0, null]];

  constructor({ scenarios, locust }: LocustPlan) {
    this.#scenario = scenarios[0]!;
    this.metered = { ...this.#scenario };
    this.#isLive = locust!.shape === "live";
    this.#coming = locust!.changes.toReversed();
  }

  /** Replaces the remaining schedule with a ramp to `target`. An agent that joined late skips its first ramp. */
  retarget({ kind: _kind, ...target }: Target, elapsedMs: number, isLate: boolean): void {
    const executor = this.#scenario.executor as RampingVusExecutor;
    const before = { atMs: 0, users: vusAt(executor, elapsedMs), spawnRate: AT_ONCE };
    const change = { ...target, atMs: elapsedMs, ...(isLate && this.#current === null && { spawnRate: AT_ONCE }) };
    const next = executorOf([before, change], executorDurationMs(executor), executor.gracefulRampDownMs);
    this.#scenario = { ...this.#scenario, executor: next };
    if (this.#isLive) this.metered.executor = next;
    this.#coming = [change];
  }

  /** Returns the swarm's users at `elapsedMs`, which must not decrease from one call to the next. */
  at(elapsedMs: number, factors: readonly Factor[]): SwarmUsers {
    const executor = this.#scenario.executor as RampingVusExecutor;
    while ((this.#coming.at(-1)?.atMs ?? Number.POSITIVE_INFINITY) <= elapsedMs) {
      const { atMs, classes } = (this.#current = this.#coming.pop()!);
      // As in Locust, the users that were started last are stopped first, and new ones get the latest classes.
      const first = atMs === 0 ? 0 : vusAt(executor, atMs - 0.001);
      const top = this.#layers.at(-1)!;
      const wanted = classes ?? top[1];
      if (first < top[0] || String(wanted) !== String(top[1]))
        this.#layers = [...this.#layers.filter(([from]) => from < first), [first, wanted]];
    }
    const { users = 0, atMs = null } = this.#current ?? {};
    const factor = factorAt(factors, elapsedMs);
    const planned = vusAt(executor, elapsedMs);
    const { ramp, fromMs = 0 } = factors.findLast((one) => one.fromMs <= elapsedMs) ?? {};
    if (ramp !== undefined) {
      const total = vusWith(executor, factors, elapsedMs);
      return { total, target: ramp.to[0]!, spawned: total === ramp.to[0] ? fromMs : null, layers: this.#layers };
    }
    return {
      total: scaledVus(planned, factor),
      target: scaledVus(users, factor),
      spawned: planned === users ? atMs : null,
      layers: this.#layers,
    };
  }
}

/** Returns the last ramp that reaches its user count, or null. Locust's final statistics reset follows that ramp. */
export function lastRampOf({ scenarios, locust }: LocustPlan): UsersChange | null {
  const executor = scenarios[0]!.executor as RampingVusExecutor;
  const endMs = executorDurationMs(executor);
  const isCompleted = ({ atMs, users }: UsersChange, i: number, all: readonly UsersChange[]): boolean =>
    atMs < endMs && vusAt(executor, Math.min(endMs, all[i + 1]?.atMs ?? endMs) - 0.001) === users;
  return locust!.changes.findLast(isCompleted) ?? null;
}
