// What all executors share within a worker: their interface, the scenario's time span and its iterations in flight.

import assert from "node:assert/strict";
import { MAX_IN_FLIGHT_PER_WORKER } from "../../budget/limits.ts";
import type { ThreadBudget } from "../../budget/thread-budget.ts";
import { Bag } from "../../common/bag.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import type { Lease } from "../../plan/schedule/lease.ts";
import type { ThreadMoves } from "../../plan/schedule/moving-vus.ts";
import type { Factor } from "../../plan/schedule/scaling.ts";
import type { Segment } from "../../plan/schedule/schedule.ts";
import type { Stripe } from "../../plan/schedule/stripe.ts";
import type { VuPlacement } from "../../plan/schedule/vu-placement.ts";
import type { Scenario } from "../../plan/types.ts";
import type { SharedClock } from "../../timing/clock.ts";
import type { UniqueRows } from "../data/unique-rows.ts";
import type { Arena } from "../recording/arena.ts";
import type { Gate } from "../session/gate.ts";
import type { Iteration, OnEnded, Runner } from "../session/runner.ts";
import type { Limiter } from "./limiter.ts";

/** Counts a worker's iterations over all runs: those in flight now, and those started since the worker began. */
export interface WorkerLoad {
  inFlight: number;
  starts: number;
  /** True while the thread has had no idle time for seconds. */
  isSaturated?: boolean;
  readonly budget?: Pick<ThreadBudget, "admitsIteration">;
}

/** Returns true if the thread may have one more iteration in flight. */
export function hasRoom({ inFlight, budget }: WorkerLoad): boolean {
  return inFlight < MAX_IN_FLIGHT_PER_WORKER && budget?.admitsIteration(inFlight) !== false;
}

/** The options that every executor receives, besides its own settings and this thread's part of the load. */
export interface ScenarioOptions {
  /** The index of the scenario in the plan. */
  readonly scenario: number;
  /** The start of the run in swarm time. */
  readonly runStartMs: number;
  readonly span: Span;
  readonly arena: Arena;
  readonly inFlight: InFlight;
  readonly worker: WorkerLoad;
  readonly gate: Gate;
  /** The limiter is null while the swarm has no ceiling on the rate or the VUs. */
  readonly ceilings?: { readonly limiter: Limiter | null };
  readonly clock: Pick<SharedClock, "monotonicMs" | "monotonicOf" | "swarmOf">;
  /** In a closed-model executor, the minimum time between the starts of one VU's iterations. */
  readonly pacingMs?: number | undefined;
  /** `keepsIdleVus` and `placement` are copied from the scenario's `Runner`. */
  readonly keepsIdleVus?: boolean | undefined;
  readonly placement?: VuPlacement | undefined;
  /** Tells which VUs may still be running elsewhere. Absent if the scenario's VUs need no such care. */
  readonly moves?: Pick<ThreadMoves, "mayStart" | "isHeld" | "awaitsReports" | "isRemoved"> | undefined;
  /** This is set if the scenario reads a table with `order: unique`. */
  readonly uniqueRows?: UniqueRows | null;
  /** Returns the index of the time series interval that contains an instant in swarm time. */
  intervalAt(swarmMs: number): number;
}

/** Runs one scenario in one worker. All times are in swarm time. */
export interface ScenarioLoad {
  /** If this is set, the VUs that have left the thread's stripe after this time may still start here. */
  readonly settledMs?: number;
  /** Starts at most `limit` due iterations, and none while `lease` has expired. Returns true if more are already due. */
  turn(nowMs: number, limit: number, lease: Lease): boolean;
  /** Returns when `turn` must be called next, assuming a valid lease, or Infinity if nothing is left to start. */
  nextAtMs(nowMs: number): number;
  /** Returns true if no more iterations will start, even if the load is redistributed. */
  isOver(nowMs: number): boolean;
  retarget(retarget: Retarget, nowMs: number, lease: Lease): void;
  /** Returns the VUs that this thread still runs although they are not in `stripe`, its present part of the load. */
  heldOutside(stripe: Stripe): number[];
  /** Tries the VUs again that `moves` has refused. */
  recheck(): void;
}

/** An update to a scenario's rate, its end, or this thread's part of its load. */
export interface Retarget {
  /** The factors scale the scenario's rate or VU count. Their times are relative to the scenario's start. */
  readonly factors: readonly Factor[];
  readonly segments: readonly Segment[];
  /** The part of the VUs that this thread owns at the start of the scenario. */
  readonly assigned: Stripe;
  readonly endAtMs: number;
  /** Iterations in flight are interrupted at this time. */
  readonly hardEndMs: number;
}

/** The period in which a scenario runs. If the run is stopped before it begins, `endMs` is before `startMs`. */
export interface Span {
  readonly startMs: number;
  readonly endMs: number;
  /** Iterations that are still in flight at this time are interrupted. */
  readonly hardEndMs: number;
}

/** Computes a scenario's span. `graceMs` limits how long iterations may continue after the run's end. */
export function spanOf(scenario: Scenario, runStartAtMs: number, runEndAtMs: number, graceMs = Infinity): Span {
  const startMs = runStartAtMs + scenario.startTimeMs;
  const cutMs = runStartAtMs + (scenario.cutAtMs ?? Number.POSITIVE_INFINITY);
  const endMs = Math.min(startMs + executorDurationMs(scenario.executor), runEndAtMs, cutMs);
  return { startMs, endMs, hardEndMs: Math.min(endMs + scenario.gracefulStopMs, runEndAtMs + graceMs, cutMs) };
}

/** Returns when this thread's part of the load next changes, which is the start of the next segment, or Infinity. */
export function nextChangeMs(segments: readonly Segment[], nowMs: number): number {
  return segments.find(({ fromMs }, i) => i > 0 && fromMs > nowMs)?.fromMs ?? Number.POSITIVE_INFINITY;
}

/** Starts and tracks the in-flight iterations of one scenario. */
export class InFlight {
  readonly #runner: Runner;
  readonly #worker: WorkerLoad;
  readonly #active = new Bag<Iteration>();
  readonly #ended = (iteration: Iteration, endMs: number): void => {
    const wasActive = this.#active.delete(iteration);
    assert(wasActive, "an iteration ends once");
    this.#worker.inFlight--;
    iteration.onEnded!(iteration, endMs);
  };

  constructor(runner: Runner, worker: WorkerLoad) {
    this.#runner = runner;
    this.#worker = worker;
  }

  get size(): number {
    return this.#active.size;
  }

  /** Starts an iteration at the monotonic time `startMs`. It may call `onEnded` before this method returns. */
  start(k: number, vu: number, intendedMs: number | null, onEnded: OnEnded, startMs: number, row = k): void {
    const iteration = this.#runner.iterationOf(k, vu, row, this.#ended);
    iteration.onEnded = onEnded;
    this.#active.add(iteration);
    this.#worker.inFlight++;
    this.#worker.starts++;
    iteration.begin(intendedMs, startMs);
  }

  /** Tells the runner that these idle VUs have left this worker, and whether they run elsewhere now. */
  release(vus: readonly number[], haveMoved: boolean): void {
    if (vus.length > 0) this.#runner.release(vus, haveMoved);
  }

  close(): void {
    this.#runner.close?.();
  }

  all(): readonly Iteration[] {
    return this.#active.all();
  }

  /** Returns the numbers of the VUs that have an iteration in flight. */
  vus(): number[] {
    return this.#active.all().map(({ vu }) => vu);
  }

  interrupt(which: (iteration: Iteration) => boolean): void {
    for (const iteration of this.#active.all()) if (which(iteration)) iteration.interrupt();
  }
}
