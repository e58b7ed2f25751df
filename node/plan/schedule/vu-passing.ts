// Decides where an arrival goes that finds all VUs of an agent busy. This is step 4 of vu-ownership.ts.

import { CIRCLE, owns, position, type Stripe, WHOLE_CIRCLE } from "./stripe.ts";
import { placeOf, type Turns, turnsIn, vusIn } from "./vu-turns.ts";

/** An arrival is passed no further once it has found this many VUs busy. So many drop almost as little as all VUs would. */
const MAX_BUSY_VUS = 100;
/** An arrival is passed at most this often. A higher value would cost more messages while the target is too slow for all. */
export const MAX_PASSES = 32;
/** No arrival is passed this close to an end, because the other thread may have finished when it gets there. */
export const LAST_PASS_MS = 100;
/** An agent passes at most this many arrivals a second, and a tenth of that at once, to spare its main thread. */
const MAX_PASSES_PER_SECOND = 1000;

/** An arrival on its way. It has been passed between agents `passes` times, and has found `busyVus` VUs busy on them. */
export interface Passed {
  readonly k: number;
  readonly passes: number;
  readonly busyVus: number;
}

/** Arrivals of one scenario, for the agent that owns `place`. */
export interface Pass {
  readonly run: string;
  readonly scenario: number;
  readonly place: number;
  readonly arrivals: readonly Passed[];
}

/** What a load thread tells the core when its VUs or its CPU are not enough, or when scenarios have ended. */
export type VuEvent =
  | { readonly kind: "pass"; readonly pass: Pass }
  | { readonly kind: "overloaded"; readonly run: string }
  /** Lists all scenarios that others start after, and that have no iteration left on this agent. */
  | { readonly kind: "scenariosEnded"; readonly run: string; readonly scenarios: readonly number[] };

/** Passes the arrivals of one thread for as long as its stripe stays the same. */
export class Passing {
  readonly #turns: Turns;
  readonly #agent: Stripe;
  readonly #agentVus: number;
  readonly #perSecond: number;
  #route: { readonly place: number; readonly zoneVus: number } | null = null;
  /** The passes so far have used up this thread's part of `MAX_PASSES_PER_SECOND` until this time. */
  #usedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(stripe: Stripe, turns: Turns) {
    this.#turns = turnsIn(stripe, turns);
    this.#agent = stripe.within ?? stripe;
    this.#agentVus = vusIn(this.#agent, turns).length;
    this.#perSecond = (MAX_PASSES_PER_SECOND * vusIn(stripe, turns).length) / Math.max(1, this.#agentVus);
  }

  /** The first place after this agent's stripe, in the same zone. An arrival thus goes round the agents that have VUs. */
  get nextPlace(): number {
    return this.#routeOf().place;
  }

  /** Returns true if the arrival has found all VUs of the swarm busy, or so many that one k6 would have dropped it too. */
  hasTriedEnough({ busyVus }: Pick<Passed, "busyVus">): boolean {
    return busyVus + this.#agentVus >= Math.min(this.#turns.vus, this.#agentVus + MAX_PASSES);
  }

  /** Returns the arrival as the owner of `nextPlace` should get it, or null if it goes no further. */
  onward(arrival: Passed, nowMs: number): Passed | null {
    const passes = arrival.passes + 1;
    const busyVus = arrival.busyVus + this.#agentVus;
    if (passes > MAX_PASSES || busyVus >= MAX_BUSY_VUS) return null;
    if (busyVus >= this.#routeOf().zoneVus) return null;
    if (this.#perSecond === 0 || this.#usedUntilMs > nowMs + 100) return null;
    this.#usedUntilMs = Math.max(this.#usedUntilMs, nowMs) + 1000 / this.#perSecond;
    return { k: arrival.k, passes, busyVus };
  }

  /** This looks at every group, so it waits until an arrival needs it. */
  #routeOf(): { readonly place: number; readonly zoneVus: number } {
    if (this.#route !== null) return this.#route;
    const { low, width } = this.#agent;
    const zone = this.#turns.zones?.findLast((one) => one.low <= low) ?? WHOLE_CIRCLE;
    let nearest = { place: 0, distance: Number.POSITIVE_INFINITY };
    for (let group = 0; group < this.#turns.groups; group++) {
      const place = placeOf(group, this.#turns);
      const distance = (position(place) - (low + width) + CIRCLE) % CIRCLE;
      if (distance < nearest.distance && owns(zone, place)) nearest = { place, distance };
    }
    return (this.#route = { place: nearest.place, zoneVus: vusIn(zone, this.#turns).length });
  }
}
