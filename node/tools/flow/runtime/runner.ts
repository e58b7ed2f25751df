// Runs the iterations of a scenario that is a list of steps, and holds each VU's state between iterations.

import { NO_ROWS } from "../../../common/actor.ts";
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

/** A variable that the VU has set itself, for example to a token of its own, keeps that value. */
function renew(state: VuState, initialSlots: readonly unknown[]): void {
  for (const [slot, value] of initialSlots.entries())
    if (state.slots[slot] === state.initialSlots[slot]) state.slots[slot] = value;
  state.initialSlots = initialSlots;
}

export class FlowRunner implements Runner {
  readonly #flow: BoundFlow;
  readonly #context: SessionContext;
  readonly #movedKey: SeriesKey;
  readonly #states = new Map<number, VuState>();
  readonly #indexed: (VuState | null)[] = [];
  /** A renewal replaces the result of setup, and with it the initial values of the variables. */
  readonly #slotsFor: Flow["slotsFor"];
  #setupData: string | null;
  #initialSlots: readonly unknown[];

  constructor(flow: Flow, context: SessionContext, skipsThinking = false) {
    this.#flow = new BoundFlow(flow, context, { skipsThinking });
    this.#context = context;
    this.#slotsFor = flow.slotsFor;
    this.#setupData = flow.setupData;
    this.#initialSlots = flow.initialSlots;
    this.#movedKey = { metric: VUS_MOVED, tags: [{ name: "scenario", value: flow.scenario.name, isReserved: true }] };
  }

  iterationOf(k: number, vu: number, row: number, onEnd: OnEnded): Iteration {
    const { resources } = this.#context;
    if (resources !== undefined && resources.setupData !== this.#setupData) {
      this.#setupData = resources.setupData;
      this.#initialSlots = this.#slotsFor(resources);
    }
    const state = this.#stateOf(vu) ?? this.#open(vu);
    if (state.initialSlots !== this.#initialSlots) renew(state, this.#initialSlots);
    return new FlowIteration(this.#flow, state, k, row, onEnd);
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
    const { start } = this.#flow;
    const initialSlots = this.#initialSlots;
    const session = new Session(this.#context, vu);
    const state = {
      session,
      slots: initialSlots.length === 0 ? NO_SLOTS : [...initialSlots],
      initialSlots,
      isReady: start === 0,
      setupFailures: 0,
      retryAtMs: 0,
      jar: undefined,
      rows: NO_ROWS,
    };
    if (vu >= INDEXED_VUS) this.#states.set(vu, state);
    else {
      while (this.#indexed.length < vu) this.#indexed.push(null);
      this.#indexed[vu] = state;
    }
    return state;
  }
}
