// Runs a scenario's steps once. An iteration holds the variables that templates read, and tracks how it has ended.

import { Actor, type RowSource } from "../../../common/actor.ts";
import type { Table } from "../../../engine/data/tables.ts";
import type { Iteration, OnEnded } from "../../../engine/session/runner.ts";
import type { Session } from "../../../engine/session/session.ts";
import type { Cookies } from "../../../protocols/contract/driver.ts";
import { CookieJar } from "../../../protocols/http/cookies.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import type { BoundFlow, FailedRequest, Failure } from "./bound-flow.ts";
import { delayMsAfter } from "./setup-backoff.ts";
import { type Shared, Strand } from "./strand.ts";

/** What a VU keeps from one iteration to the next. */
export interface VuState {
  readonly session: Session;
  readonly slots: unknown[];
  /** True once the VU has completed `vuSetup`, or if the scenario has no `vuSetup`. */
  isReady: boolean;
  /** How often `vuSetup` has failed, and the monotonic time before which it is not tried again. */
  setupFailures: number;
  retryAtMs: number;
  /** What `slots` began with, or got from the latest renewal of the setup. */
  initialSlots: readonly unknown[];
  /** The rows that `vuSetup` has read. A login with one of them affects every later request. */
  rows?: Actor["rows"];
  /** The VU's cookie jar, used only if the scenario has `vuSetup`. Otherwise each iteration has its own jar. */
  jar: Cookies | undefined;
}

const NOT_TRIED: Failure = {
  kind: "iteration_failed",
  step: "vuSetup",
  reason: "not tried this time, because it keeps failing",
};

/**
 * One run through a scenario's steps. A failed request ends the iteration only if the step says so, as with `failOn`.
 * Using a variable whose capture failed always ends the iteration, because later steps would fail too. An iteration
 * that ends early first waits for its parallel requests. It counts as completed, and if `failure` is set, it also
 * counts as failed.
 */
export class FlowIteration implements Iteration, Shared {
  bagIndex = -1;
  onEnded: OnEnded | null = null;
  isRefused = false;
  isStopping = false;
  /** The iteration's first failure, or null. */
  failure: Failure | null = null;
  jar: Cookies | undefined;
  readonly k: number;
  readonly row: number;
  readonly vu: number;
  readonly slots: unknown[];
  readonly session: Session;
  readonly #actor: Actor;
  readonly #flow: BoundFlow;
  readonly #state: VuState;
  readonly #onEnd: OnEnded;
  readonly #strand: Strand;
  #isEnded = false;

  constructor(flow: BoundFlow, state: VuState, k: number, row: number, onEnd: OnEnded) {
    this.k = k;
    this.row = row;
    this.vu = state.session.vu;
    this.slots = state.slots;
    this.session = state.session;
    this.jar = state.jar;
    this.#actor = new Actor(this.vu, k, state.rows);
    this.#flow = flow;
    this.#state = state;
    this.#onEnd = onEnd;
    this.#strand = new Strand(this, this, state.isReady ? flow.start : 0, flow.instructions.length);
  }

  get run(): string {
    return this.session.context.run;
  }

  get instructions(): BoundFlow["instructions"] {
    return this.#flow.instructions;
  }

  get skipsThinking(): boolean {
    return this.#flow.options.skipsThinking === true;
  }

  get isJarOfVu(): boolean {
    return this.#flow.start > 0;
  }

  openJar(): Cookies {
    this.jar ??= new CookieJar(this.#flow.trustsLoopback);
    if (this.isJarOfVu) this.#state.jar = this.jar;
    return this.jar;
  }

  begin(intendedMs: number | null, startMs: number): void {
    this.session.begin(intendedMs, startMs, this.#actor);
    const { isReady, retryAtMs } = this.#state;
    if (!isReady && this.#flow.setupAttempts?.take(startMs) === false) this.#stop(NOT_TRIED);
    else if (startMs < retryAtMs) return this.#strand.pause(retryAtMs - startMs);
    this.#strand.proceed(startMs);
  }

  interrupt(): void {
    if (this.#isEnded) return;
    this.session.interrupt();
    this.onCutShort(monotonicMs(), false);
  }

  rowOf(table: Table, name: string): number {
    const row = table.rowOf(this.session.context, this.row, this.vu);
    if (row < 0) this.#stop({ kind: "data_exhausted", step: name, reason: "the table has no unused row left" });
    return row;
  }

  useRow(source: RowSource, row: number): void {
    this.#actor.use(source, row);
  }

  /** Stores a captured value. A failed capture (null) does not erase a value that setup or `vuSetup` has stored. */
  store(slot: number, value: unknown): void {
    const { lastingCount, options } = this.#flow;
    const isOfSetup = options.phase === "setup" || options.phase === "renew";
    if (value !== null || slot >= lastingCount || !this.#state.isReady || isOfSetup) this.slots[slot] = value;
  }

  markReady(): void {
    this.#state.isReady = true;
    this.#state.rows = this.#actor.rows;
    this.#flow.setupAttempts?.pass();
  }

  recordGroup(name: string, durationMs: number): void {
    this.#flow.recordGroup(name, durationMs);
  }

  fail(step: string, reason: string): void {
    this.#stop({ kind: "iteration_failed", step, reason });
  }

  /** Teardown goes on after a failed request, because its later steps may still have something to clean up. */
  onFailure(step: string, reason: string, cause?: FailedRequest): void {
    if (this.#flow.options.phase === "teardown") this.failure ??= { kind: "iteration_failed", step, reason };
    else this.#stop({ kind: "iteration_failed", step, reason, ...(cause && this.#flow.kept(step, cause)) });
  }

  onMissingVariable(): void {
    if (this.#flow.options.phase === undefined) this.isStopping = true;
  }

  onJoined(endMs: number): void {
    if (this.failure !== null) this.#flow.recordFailure(this.failure, this.#actor);
    if (!this.#state.isReady && this.failure !== NOT_TRIED && this.failure?.kind !== "data_exhausted") {
      this.#state.retryAtMs = endMs + delayMsAfter(++this.#state.setupFailures);
      this.#flow.setupAttempts?.fail();
    }
    this.#flow.recordEnd(this.isStopping);
    this.session.complete(endMs);
    this.#end(endMs);
  }

  onCutShort(endMs: number, isRefused: boolean): void {
    this.isRefused = isRefused;
    this.isStopping = true;
    this.#strand.cancel();
    this.#end(endMs);
  }

  #stop(failure: Failure): void {
    this.failure ??= failure;
    this.isStopping = true;
  }

  #end(endMs: number): void {
    const { slots } = this;
    const { lastingCount } = this.#flow;
    const { isReady, initialSlots } = this.#state;
    // A VU that did not complete `vuSetup` starts from scratch in its next iteration.
    if (!isReady) this.#state.jar = undefined;
    for (let slot = isReady ? lastingCount : 0; slot < slots.length; slot++) slots[slot] = initialSlots[slot];
    this.#isEnded = true;
    this.#onEnd(this, endMs);
  }
}
