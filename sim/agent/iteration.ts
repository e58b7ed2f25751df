// An iteration in virtual time. It sends one request to the simulated target, may compute, and then waits.

import type { SessionContext } from "../../node/engine/session/context.ts";
import type { Iteration, OnEnded } from "../../node/engine/session/runner.ts";
import { EPOCH_MS } from "./clock.ts";
import type { Thread } from "./thread.ts";

/** A long iteration checks at this interval whether it could send another request. */
const STEP_MS = 100;

/** Without this, rounding would sometimes put eleven iterations of 100 ms into one second. */
const OVERHEAD_MS = 0.001;

export interface Behaviour {
  readonly thread: Thread;
  readonly context: SessionContext;
  durationMsOf(vu: number): number;
  cpuMs(): number;
  /** Sends the request. Returns false if it has to wait for a data row. */
  send(k: number, atMs: number): boolean;
  /** Receives the time that an iteration still had to go, if it is interrupted after its request. */
  onCutShort(leftMs: number): void;
  /** Receives the result of setup with which an iteration began, whenever it could send a request. */
  readonly onToken: ((data: string, atMs: number) => void) | null;
  /** Receives each period in which the VU could have sent requests. */
  readonly onRun: ((vu: number, fromMs: number, toMs: number) => void) | null;
}

export class SimulatedIteration implements Iteration {
  readonly vu: number;
  readonly isRefused = false;
  bagIndex = -1;
  onEnded: OnEnded | null = null;
  readonly #behaviour: Behaviour;
  readonly #k: number;
  #onEnd: OnEnded | null;
  #beganMs = 0;
  #setupData = "";
  #endsMs = Number.POSITIVE_INFINITY;
  /** The VU has been able to send since this virtual time. */
  #openSinceMs = 0;

  constructor(behaviour: Behaviour, k: number, vu: number, onEnd: OnEnded) {
    this.vu = vu;
    this.#behaviour = behaviour;
    this.#k = k;
    this.#onEnd = onEnd;
  }

  begin(intendedMs: number | null, startMs: number): void {
    const { context, thread } = this.#behaviour;
    const pacingMs = intendedMs === null ? null : startMs - intendedMs;
    context.arena.started(context.scenario, context.intervalOf(startMs), pacingMs);
    this.#beganMs = this.#openSinceMs = thread.nowMs;
    this.#setupData = context.resources?.setupData ?? "";
    this.#send();
    this.#wait();
  }

  interrupt(): void {
    if (this.#onEnd === null) return;
    const { thread, context, onCutShort } = this.#behaviour;
    this.#noteRun();
    if (Number.isFinite(this.#endsMs)) onCutShort(Math.max(0, this.#endsMs - thread.nowMs));
    context.arena.interrupted(context.scenario);
    this.#end();
  }

  #send(): void {
    const { thread, send, durationMsOf, cpuMs } = this.#behaviour;
    if (!send(this.#k, EPOCH_MS + thread.nowMs)) return;
    this.#behaviour.onToken?.(this.#setupData, EPOCH_MS + thread.nowMs);
    this.#endsMs = thread.nowMs + durationMsOf(this.vu);
    if (cpuMs() > 0) thread.compute(cpuMs());
  }

  #wait(): void {
    const { thread, onRun } = this.#behaviour;
    const leftMs = Math.max(0, this.#endsMs - thread.nowMs) + OVERHEAD_MS;
    thread.later(() => this.#step(), onRun === null && Number.isFinite(leftMs) ? leftMs : Math.min(STEP_MS, leftMs));
  }

  #step(): void {
    if (this.#onEnd === null) return;
    const { thread, context, onToken } = this.#behaviour;
    this.#noteRun();
    if (this.#endsMs === Number.POSITIVE_INFINITY && context.gate.isOpen()) this.#send();
    if (thread.nowMs < this.#endsMs) return this.#wait();
    // The iteration ends with another request, which waits for the lease like any other.
    if (onToken !== null && !context.gate.isOpen()) return thread.later(() => this.#step(), STEP_MS);
    onToken?.(this.#setupData, EPOCH_MS + thread.nowMs);
    context.arena.completed(context.scenario, thread.nowMs - this.#beganMs);
    this.#end();
  }

  #noteRun(): void {
    const { thread, context, onRun } = this.#behaviour;
    if (onRun === null) return;
    const isOpen = context.gate.isOpen();
    const fromMs = Math.max(this.#openSinceMs, thread.pausedUntilMs);
    if (isOpen && fromMs < thread.nowMs) onRun(this.vu, EPOCH_MS + fromMs, EPOCH_MS + thread.nowMs);
    this.#openSinceMs = isOpen ? thread.nowMs : Number.POSITIVE_INFINITY;
  }

  #end(): void {
    const onEnd = this.#onEnd!;
    this.#onEnd = null;
    onEnd(this, this.#behaviour.thread.clock.monotonicMs());
  }
}
