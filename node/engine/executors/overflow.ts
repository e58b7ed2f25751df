// Handles the arrivals that find all VUs of a load thread busy. Each goes to another thread of this agent, or else to the
// next agent (plan/schedule/vu-passing.ts), or else is dropped for the right reason.

import { ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { type Passed, Passing } from "../../plan/schedule/vu-passing.ts";
import { type Turns, vusIn } from "../../plan/schedule/vu-turns.ts";
import type { ArrivalRateExecutor } from "../../plan/types.ts";
import type { FreeVus } from "./free-vus.ts";
import type { VuDemand } from "./vu-demand.ts";

/** With fewer VUs than this, one slow iteration cannot be told from a target that has stopped responding. */
const MIN_VUS_FOR_STALL = 4;

export interface OverflowOptions {
  readonly executor: ArrivalRateExecutor;
  readonly turns?: Turns | null;
  /** This is set if the threads of this process may use each other's VUs. */
  readonly free?: FreeVus | undefined;
  /** Receives due iterations for which `thread` has free VUs, and this thread has none. */
  onPassedToThread(thread: number, arrivals: readonly Passed[]): void;
  /** Receives due iterations for which this agent has no free VU. They are for the owner of `place`. */
  onPassedToAgent(place: number, arrivals: readonly Passed[]): void;
}

/** `elapsedMs` is counted from the scenario's start. */
export class Overflow {
  readonly #options: OverflowOptions;
  /** The number of VUs that all threads of this agent own together. It is kept only for scripts. */
  #agentVus = 0;
  #passing: Passing | null = null;
  /** The arrivals for the next call of `flush`, by thread and by place. */
  readonly #toThreads = new Map<number, Passed[]>();
  readonly #toAgents = new Map<number, Passed[]>();

  constructor(options: OverflowOptions) {
    this.#options = options;
  }

  follow(stripe: Stripe, maxVUs: number, turns: Turns | null | undefined): void {
    const { executor } = this.#options;
    const agent = stripe.within ?? stripe;
    if (executor.preAllocatedVUs !== undefined && executor.maxVUs !== null)
      this.#agentVus = turns ? vusIn(agent, turns).length : ownedBelow(agent, maxVUs);
    this.#passing = turns ? new Passing(stripe, turns) : null;
  }

  /** Returns false if no other thread has a free VU. */
  passToThread(arrival: Passed): boolean {
    const thread = this.#options.free?.claim() ?? -1;
    if (thread >= 0) this.#toThreads.getOrInsert(thread, []).push(arrival);
    return thread >= 0;
  }

  /** Returns false if the arrival may go no further. */
  passToAgent(arrival: Passed, elapsedMs: number): boolean {
    const onward = this.#passing?.onward(arrival, elapsedMs) ?? null;
    if (onward !== null) this.#toAgents.getOrInsert(this.#passing!.nextPlace, []).push(onward);
    return onward !== null;
  }

  flush(): void {
    if (this.#toThreads.size + this.#toAgents.size === 0) return;
    for (const [thread, arrivals] of this.#toThreads) this.#options.onPassedToThread(thread, arrivals);
    for (const [place, arrivals] of this.#toAgents) this.#options.onPassedToAgent(place, arrivals);
    this.#toThreads.clear();
    this.#toAgents.clear();
  }

  /** Returns why an arrival is dropped. That is an estimate unless it has tried all VUs. */
  reasonOf(arrival: Passed, elapsedMs: number, roundMs: number, demand: VuDemand): "max_vus" | "vus_elsewhere" {
    const { executor, free } = this.#options;
    if (executor.preAllocatedVUs === undefined || this.#agentVus === executor.maxVUs) return "max_vus";
    if (this.#passing?.hasTriedAll(arrival) === true) return "max_vus";
    // If none of the latest arrivals has ended here, the target has stalled, and the other agents' VUs are busy too.
    const hasStalled = elapsedMs - (free?.latestEndedMs() ?? 0) > roundMs;
    if (hasStalled && this.#agentVus >= MIN_VUS_FOR_STALL) return "max_vus";
    return demand.wasFreeElsewhere(elapsedMs, roundMs) ? "vus_elsewhere" : "max_vus";
  }
}
