// An iteration runs the steps of a flow in order, and holds the variables of their templates.

import type { ThinkStep } from "../../plan/types.ts";
import { monotonicMs } from "../base/clock.ts";
import type { Caller } from "../session/call.ts";
import type { Iteration, OnEnded } from "../session/runner.ts";
import type { Session } from "../session/session.ts";
import type { BoundRequest } from "./bound-request.ts";
import type { Variables } from "./variables.ts";

const NO_CAPTURES: (string | null)[] = [];

/** This is a flow whose requests are bound to the drivers and the arena of one thread. */
export interface BoundFlow {
  readonly steps: readonly (BoundRequest | ThinkStep)[];
  readonly captureCount: number;
  readonly skipsThinking: boolean;
}

/**
 * A failed request does not end an iteration, but a template that needs a failed capture does, because the later steps
 * would fail as well. That request counts as failed with an error of kind "capture", and the iteration as completed.
 */
export class FlowIteration implements Iteration, Caller, Variables {
  bagIndex = -1;
  onEnded: OnEnded | null = null;
  isRefused = false;
  readonly k: number;
  readonly row: number;
  readonly vu: number;
  readonly captures: (string | null)[];
  readonly #flow: BoundFlow;
  readonly #session: Session;
  readonly #onEnd: OnEnded;
  #next = 0;
  /** This is the request whose end the iteration waits for. */
  #awaited: BoundRequest | null = null;
  /** This is true while `#proceed` is on the stack, which then takes the next step itself. */
  #isProceeding = false;
  #timer: NodeJS.Timeout | null = null;
  #isEnded = false;

  constructor(flow: BoundFlow, session: Session, k: number, row: number, onEnd: OnEnded) {
    const { captureCount } = flow;
    this.k = k;
    this.row = row;
    this.vu = session.vu;
    this.captures = captureCount === 0 ? NO_CAPTURES : new Array<string | null>(captureCount).fill(null);
    this.#flow = flow;
    this.#session = session;
    this.#onEnd = onEnd;
  }

  get run(): string {
    return this.#session.context.run;
  }

  begin(intendedMs: number | null, startMs: number): void {
    this.#session.begin(intendedMs, startMs);
    this.#proceed(startMs);
  }

  interrupt(): void {
    if (this.#isEnded) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#session.interrupt();
    this.#end(monotonicMs());
  }

  /** Continues the flow after a think step. */
  resume(): void {
    this.#timer = null;
    this.#proceed(monotonicMs());
  }

  onCapture(index: number, value: string | null): void {
    this.captures[this.#awaited!.compiled.captureSlots[index]!] = value;
  }

  onDone(endMs: number): void {
    this.#awaited = null;
    if (this.#isProceeding) return;
    if (this.#next === this.#flow.steps.length) this.#complete(endMs);
    else this.#proceed(monotonicMs());
  }

  onCutShort(endMs: number, isRefused: boolean): void {
    this.isRefused = isRefused;
    this.#end(endMs);
  }

  /** Runs steps until one has to be waited for. This is a loop, because thousands of steps may end synchronously. */
  #proceed(nowMs: number): void {
    for (; this.#next < this.#flow.steps.length; nowMs = monotonicMs()) {
      const step = this.#flow.steps[this.#next++]!;
      if (step.kind === "think") return this.#think(step);
      this.#isProceeding = true;
      this.#send(step, nowMs);
      this.#isProceeding = false;
      if (this.#awaited !== null || this.#isEnded) return;
    }
    this.#complete(nowMs);
  }

  #send(step: BoundRequest, nowMs: number): void {
    const session = this.#session;
    const operation = step.operationOf(this);
    const { compiled } = step;
    const request = compiled.constant ?? compiled.prepare(this, compiled.usesCookies ? session.cookies : undefined);
    if ("reason" in request) {
      session.refuse(operation, request, nowMs);
      if (request.kind === "capture") this.#complete(nowMs);
      return;
    }
    this.#awaited = step;
    session.send(operation, request, this, nowMs);
  }

  #think({ minMs, maxMs }: ThinkStep): void {
    const durationMs = minMs + Math.random() * (maxMs - minMs);
    this.#session.think(durationMs);
    this.#timer = setTimeout(resume, this.#flow.skipsThinking ? 0 : durationMs, this);
  }

  #complete(endMs: number): void {
    this.#session.complete(endMs);
    this.#end(endMs);
  }

  #end(endMs: number): void {
    this.#isEnded = true;
    this.#onEnd(this, endMs);
  }
}

function resume(iteration: FlowIteration): void {
  iteration.resume();
}
