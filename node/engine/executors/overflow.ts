// Handles the arrivals that find all VUs of a load thread busy. Each goes to another thread of this agent, or else to the
// next agent (plan/schedule/vu-passing.ts), or else is dropped.

import { ownedBelow, type Stripe } from "../../plan/schedule/stripe.ts";
import { type Passed, Passing } from "../../plan/schedule/vu-passing.ts";
import { type Turns, vusIn } from "../../plan/schedule/vu-turns.ts";
import type { ArrivalRateExecutor } from "../../plan/types.ts";
import type { FreeVus } from "./free-vus.ts";

/** A scenario without a limit has no turns, so these lead its arrivals round the agents. With fewer, small agents would have none. */
const ROUND: Turns = { vus: 96, groups: 96 };

export interface OverflowOptions {
  /** True if no zone and no data row ties an arrival to the agent that owns it. */
  readonly mayRunAnywhere?: boolean;
  readonly executor: ArrivalRateExecutor;
  readonly turns?: Turns | null;
  /** This is set if the threads of this process may use each other's VUs. */
  readonly free?: FreeVus | undefined;
  /** Receives due iterations for which `thread` has free VUs, and this thread has none. */
  onPassedToThread(thread: number, arrivals: readonly Passed[]): void;
  /** Receives due iterations for which this agent has no free VU. They are for the owner of `place`. */
  onPassedToAgent(place: number, arrivals: readonly Passed[]): void;
}

export class Overflow {
  readonly #options: OverflowOptions;
  /** True if the scenario is a script's, and this agent has only a part of its VUs. */
  #lacksVus = false;
  #passing: Passing | null = null;
  #passingAtCeiling: Passing | null = null;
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
      this.#lacksVus = (turns ? vusIn(agent, turns).length : ownedBelow(agent, maxVUs)) < executor.maxVUs;
    this.#passing = turns ? new Passing(stripe, turns) : null;
    const isUnlimited = maxVUs === Infinity && executor.connections === undefined && this.#options.mayRunAnywhere;
    this.#passingAtCeiling = this.#passing ?? (isUnlimited ? new Passing(stripe, ROUND) : null);
  }

  /** Returns false if the arrival may go no further. It moves only once within an agent, so that it cannot circle. */
  pass(arrival: Passed, isFromThread: boolean, elapsedMs: number): boolean {
    const thread = isFromThread ? -1 : (this.#options.free?.claim() ?? -1);
    if (thread < 0) return this.#passToAgent(this.#passing, arrival, elapsedMs);
    this.#toThreads.getOrInsert(thread, []).push(arrival);
    return true;
  }

  /** Passes an arrival that the ceiling on the VUs holds back. All threads of this agent share its part of that. */
  passAtCeiling(arrival: Passed, elapsedMs: number): boolean {
    return this.#passToAgent(this.#passingAtCeiling, arrival, elapsedMs);
  }

  #passToAgent(passing: Passing | null, arrival: Passed, elapsedMs: number): boolean {
    const onward = passing?.onward(arrival, elapsedMs);
    if (onward) this.#toAgents.getOrInsert(passing!.nextPlace, []).push(onward);
    return Boolean(onward);
  }

  flush(): void {
    if (this.#toThreads.size + this.#toAgents.size === 0) return;
    for (const [thread, arrivals] of this.#toThreads) this.#options.onPassedToThread(thread, arrivals);
    for (const [place, arrivals] of this.#toAgents) this.#options.onPassedToAgent(place, arrivals);
    this.#toThreads.clear();
    this.#toAgents.clear();
  }

  /** Returns true if other agents have VUs of a script that an arrival has not tried, which has found `busyVus` busy. */
  hasMissedVus(busyVus: number): boolean {
    return this.#lacksVus && this.#passing?.hasTriedEnough({ busyVus }) !== true;
  }
}
