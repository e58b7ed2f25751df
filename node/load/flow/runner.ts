// Runs the iterations of a scenario that is a flow. All that a VU keeps between them is its session.

import { MAX_SERIES, type SeriesKey, VUS_MOVED } from "../../metrics/series/series.ts";
import { type SessionContext, scenarioKeyOf } from "../session/context.ts";
import type { Iteration, OnEnded, Runner } from "../session/runner.ts";
import { Session } from "../session/session.ts";
import { BoundRequest } from "./bound-request.ts";
import type { Flow } from "./flow.ts";
import { type BoundFlow, FlowIteration } from "./iteration.ts";

/** VUs with a lower number are kept in an array, because a lookup in a Map is measurable for each iteration. */
const INDEXED_VUS = 16_384;

export class FlowRunner implements Runner {
  readonly #flow: BoundFlow;
  readonly #context: SessionContext;
  readonly #movedKey: SeriesKey;
  readonly #sessions = new Map<number, Session>();
  readonly #indexed: (Session | null)[] = [];

  /** This loads the flow's drivers, so that the first arrival does not have to wait for them. */
  constructor(flow: Flow, context: SessionContext, skipsThinking = false) {
    // Values beyond this many are folded in the arena, so remembering them would only let memory grow.
    const budget = { left: MAX_SERIES };
    const steps = flow.steps.map((step) =>
      step.kind === "think" ? step : new BoundRequest(step, flow, context, budget),
    );
    this.#flow = { steps, captureCount: flow.captureCount, skipsThinking };
    this.#context = context;
    this.#movedKey = { metric: VUS_MOVED, tags: [{ name: "scenario", value: flow.scenario.name, isReserved: true }] };
  }

  iterationOf(k: number, vu: number, row: number, onEnd: OnEnded): Iteration {
    return new FlowIteration(this.#flow, this.#sessionOf(vu) ?? this.#open(vu), k, row, onEnd);
  }

  release(vus: readonly number[], haveMoved: boolean): void {
    const open = vus.filter((vu) => this.#sessionOf(vu) !== null);
    for (const vu of open) {
      if (vu < this.#indexed.length) this.#indexed[vu] = null;
      else this.#sessions.delete(vu);
    }
    if (haveMoved && open.length > 0) {
      const { series } = this.#context.arena;
      series.add(series.intern(this.#movedKey, "counter"), open.length);
    }
    this.#context.protocols.forget(scenarioKeyOf(this.#context), vus);
  }

  #sessionOf(vu: number): Session | null {
    return (vu < this.#indexed.length ? this.#indexed[vu] : this.#sessions.get(vu)) ?? null;
  }

  #open(vu: number): Session {
    const session = new Session(this.#context, vu);
    if (vu >= INDEXED_VUS) this.#sessions.set(vu, session);
    else {
      while (this.#indexed.length < vu) this.#indexed.push(null);
      this.#indexed[vu] = session;
    }
    return session;
  }
}
