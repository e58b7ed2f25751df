// Limits a script's HTTP requests to the option `rps`, which is a total for the whole swarm. Each thread's share of the
// rate equals its share of the VUs, so the shares add up without coordination between agents.

import { lastStartMs } from "../../../../plan/schedule/duration.ts";
import { CIRCLE, ownedBelow, type Stripe } from "../../../../plan/schedule/stripe.ts";
import { plannedVus } from "../../../../plan/schedule/vu-ids.ts";
import { hasVuTime, vusAt } from "../../../../plan/schedule/vu-time.ts";
import { turnsOf, vusIn } from "../../../../plan/schedule/vu-turns.ts";
import type { Plan } from "../../../../plan/types.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { Delay } from "../vu/event-loop.ts";
import type { Scope } from "../vu/scope.ts";
import type { Script } from "../vu/script.ts";
import type { Staged } from "../vu/stages.ts";

/** How often a thread's share of `rps` is recomputed. A shorter interval follows ramps better but costs more CPU. */
const SHARE_REFRESH_MS = 100;
/** After a timer fires late, requests may catch up on at most this much time. The limit keeps bursts small. */
const MAX_CATCH_UP_MS = 50;

class RateLimit {
  readonly #perSecond: number;
  readonly #scope: Scope;
  readonly #waiting = new Set<Staged>();
  #delay: Delay | null = null;
  #lastMs = Number.NEGATIVE_INFINITY;
  #share = 1;
  #refreshAtMs = 0;

  constructor(perSecond: number, scope: Scope) {
    this.#perSecond = perSecond;
    this.#scope = scope;
  }

  add(waiter: Staged): void {
    this.#waiting.add(waiter);
    if (this.#delay === null) this.#delay = new Delay(0, this.#release);
  }

  readonly #release = (): void => {
    for (const waiter of this.#waiting) {
      const nowMs = monotonicMs();
      const dueMs = this.#lastMs + 1000 / (this.#perSecond * this.#shareAt(nowMs));
      if (!waiter.isStale && dueMs > nowMs) {
        this.#delay = new Delay(Math.min(dueMs - nowMs, SHARE_REFRESH_MS), this.#release);
        return;
      }
      this.#waiting.delete(waiter);
      if (waiter.isStale) continue;
      this.#lastMs = nowMs - dueMs <= MAX_CATCH_UP_MS ? dueMs : nowMs;
      waiter.start();
    }
    this.#delay = null;
  };

  /** Returns this thread's fraction of `rps`. A fraction of 0 is ignored, so that running iterations can finish. */
  #shareAt(nowMs: number): number {
    const { context, startAtMs } = this.#scope;
    const stripe = nowMs < this.#refreshAtMs ? undefined : context.timing?.stripe?.();
    if (stripe === undefined) return this.#share;
    this.#refreshAtMs = nowMs + SHARE_REFRESH_MS;
    const elapsedMs = this.#scope.swarmNowMs() - startAtMs;
    return (this.#share = shareOf(this.#scope.timedPlan(), stripe, elapsedMs) || this.#share);
  }
}

/** Returns the fraction of the run's planned VUs that belong to `stripe`, one thread's part of the load. */
export function shareOf(plan: Plan, stripe: Stripe, elapsedMs: number): number {
  let [own, all] = [0, 0];
  for (const [scenario, planned] of plan.scenarios.entries()) {
    const { executor, startTimeMs, firstPlace } = planned;
    const sinceMs = Math.max(0, elapsedMs) - startTimeMs;
    if (sinceMs < 0 || elapsedMs >= lastStartMs(planned)) continue;
    const vus = hasVuTime(executor) ? vusAt(executor, sinceMs) : plannedVus(executor);
    all += vus;
    const turns = turnsOf(plan, scenario);
    if (turns !== null) own += vusIn(stripe, turns).length;
    // Otherwise every thread has arrivals even if there are few VUs, so use its fraction of the load.
    else own += "curve" in executor ? (vus * stripe.width) / CIRCLE : ownedBelow(stripe, vus, firstPlace);
  }
  return all === 0 ? 0 : own / all;
}

const limits = new WeakMap<Script, RateLimit>();

/** Queues a request until the `rps` limit lets it start. All scenarios of a thread share one queue. */
export function startInTurn(waiter: Staged, scope: Scope, perSecond: number): void {
  if (!limits.has(scope.script)) limits.set(scope.script, new RateLimit(perSecond, scope));
  limits.get(scope.script)!.add(waiter);
}
