// Shortly before a run starts, a worker runs its steps against a stub server, so that V8 has optimized the code in
// time.

import { TargetGuard } from "../../../net/guard.ts";
import { stripeAt } from "../../../plan/schedule/schedule.ts";
import { CIRCLE } from "../../../plan/schedule/stripe.ts";
import { Protocols } from "../../../protocols/protocols.ts";
import type { SharedClock } from "../../../timing/clock.ts";
import { allocateArena } from "../../recording/arena.ts";
import { shapeOf } from "../../recording/shape.ts";
import { NODE_LOOP } from "../event-loop.ts";
import type { StartMessage } from "../messages.ts";
import { RunLoad } from "../run.ts";
import type { Runners } from "../runners.ts";
import { PASSES, needsPrecompiling, PRECOMPILE_LEAD_MS, precompilePlanOf, SETTLE_MS } from "./precompile-plan.ts";
import { type StubServer, startStubServer } from "./stub-server.ts";

/** The key of the precompilation in a worker's map of runs. No real run has this id. */
export const PRECOMPILE_RUN = "";
/** A single wait is capped at this value, so that a start far in the future cannot overflow the timer. */
const MAX_WAIT_MS = 86_400_000;

/** The parts of a worker that the precompilation uses. */
export interface PrecompileHost {
  readonly clock: SharedClock;
  /** The worker's runs, started or not. An active precompilation pass is added here and is executed like any other run. */
  readonly runs: Map<string, RunLoad>;
  readonly runners: Runners;
  wake(): void;
}

/**
 * Schedules and runs precompilations. At most one is active at a time, and none while a run is running. A precompilation is not
 * counted in any results, never reaches a target, and ends before any run starts.
 */
export class PrecompileRun {
  readonly #host: PrecompileHost;
  #isRunning = false;
  /** The swarm time by which the active precompilation must end. */
  #untilMs = Number.POSITIVE_INFINITY;
  #endPass: (() => void) | null = null;

  constructor(host: PrecompileHost) {
    this.#host = host;
  }

  /** Schedules a precompilation for a run that the worker has just received, and shortens an active precompilation if necessary. */
  prepare(start: StartMessage): void {
    if (this.#isRunning) this.#untilMs = Math.min(this.#untilMs, start.startAtMs - SETTLE_MS);
    if (needsPrecompiling(start.plan, shareOf(start))) this.#schedule(start);
  }

  /** Ends the current pass if the precompilation's time is up. The worker must call this each time before it starts iterations. */
  checkDeadline(nowMs: number): void {
    if (nowMs >= this.#untilMs) this.endPass();
  }

  /** Ends the current pass, because it has finished or run out of time. */
  endPass(): void {
    this.#endPass?.();
    this.#endPass = null;
  }

  #schedule(start: StartMessage): void {
    const waitMs = start.startAtMs - PRECOMPILE_LEAD_MS - this.#host.clock.nowMs();
    setTimeout(
      () => {
        if (waitMs > MAX_WAIT_MS) this.#schedule(start);
        // Errors are ignored. The same error will be reported in the real run, and only the precompilation is lost.
        else this.#run(start).catch(() => {});
      },
      Math.min(MAX_WAIT_MS, Math.max(0, waitMs)),
    );
  }

  async #run(start: StartMessage): Promise<void> {
    const { clock, runs } = this.#host;
    const untilMs = Math.min(...Array.from(runs.values(), (run) => run.startAtMs)) - SETTLE_MS;
    if (this.#isRunning || !runs.has(start.run) || untilMs <= clock.nowMs()) return;
    this.#isRunning = true;
    this.#untilMs = untilMs;
    try {
      for (let pass = 0; pass < PASSES; pass++) {
        const target = await startStubServer();
        if (target === null) return;
        try {
          if (clock.nowMs() < this.#untilMs) await this.#runPass(start, target);
        } finally {
          target.close();
        }
      }
    } finally {
      this.#isRunning = false;
      this.#untilMs = Number.POSITIVE_INFINITY;
    }
  }

  /** Runs one pass, and resolves when the pass has ended and its connections are closed. */
  #runPass(start: StartMessage, target: StubServer): Promise<void> {
    const { clock, runs, runners, wake } = this.#host;
    const plan = precompilePlanOf(start.plan, shareOf(start), target.origin);
    const shape = shapeOf(plan);
    const startAtMs = clock.nowMs();
    const own: StartMessage = {
      kind: "start",
      run: PRECOMPILE_RUN,
      plan,
      startAtMs,
      endAtMs: this.#untilMs,
      segments: [{ fromMs: startAtMs, stripe: stripeAt(start.segments, start.startAtMs) }],
      assigned: [],
      fromMs: plan.scenarios.map(() => startAtMs),
      thread: 0,
      ranges: [],
      ignoresLease: start.ignoresLease,
      inputs: start.inputs && { ...start.inputs, secrets: standInsFor(start.inputs.secrets) },
      shape,
      memory: allocateArena(shape),
    };
    const protocols = new Protocols(new TargetGuard({ loopbackOnly: true }));
    const load = new RunLoad(own, {
      protocols,
      worker: { inFlight: 0, starts: 0 },
      clock,
      loop: NODE_LOOP,
      wake,
      notify: () => {},
      runners,
    });
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#endPass = () => {
      runs.delete(PRECOMPILE_RUN);
      load.interrupt();
      protocols.close();
      resolve();
    };
    runs.set(PRECOMPILE_RUN, load);
    wake();
    return promise;
  }
}

/** Replaces each secret with a placeholder, because the stub server needs no real secret. */
function standInsFor(secrets: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.keys(secrets).map((name) => [name, "precompile"]));
}

/** Returns the worker's share of the plan (0 to 1) at the start of the run. */
function shareOf({ segments, startAtMs }: StartMessage): number {
  return stripeAt(segments, startAtMs).width / CIRCLE;
}
