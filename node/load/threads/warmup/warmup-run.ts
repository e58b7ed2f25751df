// The rehearsal of a run: shortly before the start, a worker plays its beginning to itself, so that its code is fast by then.

import { stripeAt } from "../../../plan/schedule/schedule.ts";
import { CIRCLE } from "../../../plan/schedule/stripe.ts";
import type { SharedClock } from "../../base/clock.ts";
import { TargetGuard } from "../../base/guard.ts";
import { OpenCount } from "../../base/open-count.ts";
import { Protocols } from "../../protocols/protocols.ts";
import { allocateArena } from "../../recording/arena.ts";
import { shapeOf } from "../../recording/shape.ts";
import type { StartMessage } from "../messages.ts";
import { RunLoad } from "../run.ts";
import { type OwnTarget, ownTarget } from "./stub-server.ts";
import { ACTS, needsWarmup, WARMUP_LEAD_MS, warmupOf, REST_MS } from "./warmup-plan.ts";

/** Stands for the rehearsal among the runs of a worker; no run is called so. */
export const WARMUP = "";
/** Longest wait at a time, so that a timer far ahead cannot overflow. */
const MAX_WAIT_MS = 86_400_000;

/** The worker it takes place in. */
export interface Stage {
  readonly clock: SharedClock;
  /** Those it has, whether or not they have begun. An act is among them while it lasts, and gets its turns like any other. */
  readonly runs: Map<string, RunLoad>;
  wake(): void;
}

/**
 * At most one at a time, and none while a run is on. Nothing of it is counted anywhere, nothing of it reaches a target, and
 * it is over before any run starts.
 */
export class WarmupRun {
  readonly #stage: Stage;
  #isOn = false;
  /** Swarm time at which it has to be over. */
  #untilMs = Number.POSITIVE_INFINITY;
  #endAct: (() => void) | null = null;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** The worker has just been told of a run. */
  prepare(start: StartMessage): void {
    if (this.#isOn) this.#untilMs = Math.min(this.#untilMs, start.startAtMs - REST_MS);
    if (needsWarmup(start.plan, shareOf(start))) this.#await(start);
  }

  /** To be called before every turn: ends it when its time has come. */
  look(nowMs: number): void {
    if (nowMs >= this.#untilMs) this.endAct();
  }

  /** The act has nothing more to do, or no time. */
  endAct(): void {
    this.#endAct?.();
    this.#endAct = null;
  }

  #await(start: StartMessage): void {
    const waitMs = start.startAtMs - WARMUP_LEAD_MS - this.#stage.clock.nowMs();
    setTimeout(
      () => {
        if (waitMs > MAX_WAIT_MS) this.#await(start);
        // What goes wrong here will go wrong once more where it is told; all that is missing is warmth.
        else this.#play(start).catch(() => {});
      },
      Math.min(MAX_WAIT_MS, Math.max(0, waitMs)),
    );
  }

  async #play(start: StartMessage): Promise<void> {
    const { clock, runs } = this.#stage;
    const untilMs = Math.min(...Array.from(runs.values(), (run) => run.startAtMs)) - REST_MS;
    if (this.#isOn || !runs.has(start.run) || untilMs <= clock.nowMs()) return;
    this.#isOn = true;
    this.#untilMs = untilMs;
    try {
      for (let act = 0; act < ACTS; act++) {
        const target = await ownTarget();
        if (target === null) return;
        try {
          if (clock.nowMs() < this.#untilMs) await this.#act(start, target);
        } finally {
          target.close();
        }
      }
    } finally {
      this.#isOn = false;
      this.#untilMs = Number.POSITIVE_INFINITY;
    }
  }

  /** Resolves when nothing of it is left. */
  #act(start: StartMessage, target: OwnTarget): Promise<void> {
    const { clock, runs, wake } = this.#stage;
    const plan = warmupOf(start.plan, shareOf(start), target.origin);
    const shape = shapeOf(plan);
    const startAtMs = clock.nowMs();
    const own: StartMessage = {
      kind: "start",
      run: WARMUP,
      plan,
      startAtMs,
      endAtMs: this.#untilMs,
      segments: [{ fromMs: startAtMs, stripe: stripeAt(start.segments, start.startAtMs) }],
      dealt: [],
      fromMs: plan.scenarios.map(() => startAtMs),
      progress: [],
      ignoresLease: start.ignoresLease,
      shape,
      memory: allocateArena(shape),
    };
    const driver = new Protocols(new TargetGuard({ loopbackOnly: true }));
    const load = new RunLoad(own, { driver, counts: new OpenCount(), worker: { inFlight: 0, starts: 0 }, clock, wake });
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#endAct = () => {
      runs.delete(WARMUP);
      load.interrupt();
      driver.close();
      resolve();
    };
    runs.set(WARMUP, load);
    wake();
    return promise;
  }
}

/** Of the plan, at the start of the run. */
function shareOf({ segments, startAtMs }: StartMessage): number {
  return stripeAt(segments, startAtMs).width / CIRCLE;
}
