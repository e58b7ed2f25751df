// Runs the iterations of a scenario that is a list of steps, and holds each VU's state between iterations.

import { type SessionContext, scenarioKeyOf } from "../../../engine/session/context.ts";
import type { Iteration, OnEnded, Runner } from "../../../engine/session/runner.ts";
import { Session } from "../../../engine/session/session.ts";
import { type SeriesKey, VUS_MOVED } from "../../../metrics/series/series.ts";
import { BoundFlow } from "./bound-flow.ts";
import type { Flow } from "./flow.ts";
import { FlowIteration, type VuState } from "./iteration.ts";

/** VUs numbered below this are stored in an array, because a Map lookup per iteration has a measurable cost. */
const INDEXED_VUS = 16_384;

const NO_SLOTS: unknown[] = [];

export class FlowRunner implements Runner {
  readonly #flow: BoundFlow;
  readonly #context: SessionContext;
  readonly #movedKey: SeriesKey;
  readonly #states = new Map<number, VuState>();
  readonly #indexed: (VuState | null)[] = [];

  constructor(flow: Flow, context: SessionContext, skipsThinking = false) {
    this.#flow = new BoundFlow(flow, context, { skipsThinking });
    this.#context = context;
    this.#movedKey = { metric: VUS_MOVED, tags: [{ name: "scenario", value: flow.scenario.name, isReserved: true }] };
  }

  iterationOf(k: number, vu: number, row: number, onEnd: OnEnded): Iteration {
    return new FlowIteration(this.#flow, this.#stateOf(vu) ?? this.#open(vu), k, row, onEnd);
  }

  release(vus: readonly number[], haveMoved: boolean): void {
    const open = vus.filter((vu) => this.#stateOf(vu) !== null);
    for (const vu of open) {
      if (vu < this.#indexed.length) this.#indexed[vu] = null;
      else this.#states.delete(vu);
    }
    if (haveMoved && open.length > 0) {
      const { series } = this.#context.arena;
      series.add(series.intern(this.#movedKey, "counter"), open.length);
    }
    this.#context.protocols.forget(scenarioKeyOf(this.#context), vus);
  }

  #stateOf(vu: number): VuState | null {
    return (vu < this.#indexed.length ? this.#indexed[vu] : this.#states.get(vu)) ?? null;
  }

  #open(vu: number): VuState {
    const { initialSlots, start } = this.#flow;
    const session = new Session(this.#context, vu, this.#flow.trustsLoopback);
    const state = {
      session,
      slots: initialSlots.length === 0 ? NO_SLOTS : [...initialSlots],
      isReady: start === 0,
      cookies: null,
    };
    if (vu >= INDEXED_VUS) this.#states.set(vu, state);
    else {
      while (this.#indexed.length < vu) this.#indexed.push(null);
      this.#indexed[vu] = state;
    }
    return state;
  }
}
