// Runs the iterations of a scenario that calls a function of a k6 script. Each VU has its own instance of the script.

import { getHeapStatistics, type HeapInfo } from "node:v8";
import { preloadFor } from "../../../engine/javascript/preloads.ts";
import { type SessionContext, scenarioKeyOf } from "../../../engine/session/context.ts";
import { reservedTags } from "../../../engine/session/keys.ts";
import type { Iteration, OnEnded, Runner } from "../../../engine/session/runner.ts";
import { collectGarbage } from "../../../engine/threads/garbage.ts";
import { MIN_CHECKED_BYTES, peakVus } from "../../../engine/threads/vu-limit.ts";
import { VUS_MOVED } from "../../../metrics/series/series.ts";
import { CIRCLE } from "../../../plan/schedule/stripe.ts";
import type { VuPlacement } from "../../../plan/schedule/vu-placement.ts";
import type { Plan } from "../../../plan/types.ts";
import { BUILTINS } from "./builtins.ts";
import { clientOf } from "./http/client.ts";
import { ScriptIteration, type Seat } from "./iteration.ts";
import { scriptOf } from "./load-script.ts";
import { PRELOADS } from "./preloads.ts";
import { VuPool } from "./vu-pool.ts";
import { Scope } from "./vu/scope.ts";
import { Vu } from "./vu/vu.ts";

/** With fewer VUs, measuring one would be a noticeable part of all their init code. */
const MIN_MEASURED_VUS = 10;
/** The measurement ends at the first of these limits. With lower ones, the code that V8 compiles would distort it. */
const MAX_MEASURED_VUS = 100;
const MEASURE_MS = 100;
const MEASURE_BYTES = 16 * 2 ** 20;

function usedBytes({ used_heap_size, external_memory } = getHeapStatistics()): number {
  return used_heap_size + external_memory;
}

function liveMemory(): HeapInfo {
  collectGarbage();
  return getHeapStatistics();
}

/** The requests of packages may outlast an iteration, also one of a scenario that has since passed its VU on. */
function closePackages({ scope, session, vu }: Seat): void {
  if (scope.script.packages !== null) session.abortCalls();
  vu?.connections?.close();
}

export class ScriptRunner implements Runner {
  readonly keepsIdleVus = true;
  readonly placement: VuPlacement;
  readonly #scope: Scope;
  readonly #pool: VuPool;
  readonly #seats = new Map<number, Seat>();
  #peakVus: number | undefined;

  /**
   * Runs the scenario `context.scenario` of a plan with a script. `context.resources` must have the plan's files. With
   * `skipsThinking`, `sleep` takes no time. The scenarios of a run share one `pool`.
   */
  constructor(plan: Plan, context: SessionContext, skipsThinking = false, pool = new VuPool(plan)) {
    const scenario = plan.scenarios[context.scenario]!;
    const script = scriptOf(plan, context.resources);
    this.#scope = new Scope(script, plan, context, scenario, scenario.exec ?? "default");
    this.#scope.skipsThinking = skipsThinking;
    this.#pool = pool;
    this.placement = pool.placements[context.scenario]!;
    clientOf(this.#scope);
    this.#prepare();
  }

  iterationOf(k: number, vu: number, _row: number, onEnd: OnEnded): Iteration {
    return new ScriptIteration(this.#seats.get(vu) ?? this.#seat(vu), k, onEnd);
  }

  release(vus: readonly number[], haveMoved: boolean): void {
    const { context, scenario, script } = this.#scope;
    const seats = vus.flatMap((vu) => this.#seats.get(vu) ?? []);
    const initialised = seats.filter(({ vu }) => vu !== null).length;
    for (const seat of seats) {
      closePackages(seat);
      this.#pool.release(seat);
    }
    for (const vu of vus) this.#seats.delete(vu);
    script.counts.vusInitialized -= initialised;
    if (haveMoved && initialised > 0) {
      const { series } = context.arena;
      const key = { metric: VUS_MOVED, tags: reservedTags({ scenario: scenario!.name }) };
      series.add(series.intern(key, "counter"), initialised);
    }
    context.protocols.forget(scenarioKeyOf(context), vus);
  }

  close(): void {
    for (const seat of this.#seats.values()) closePackages(seat);
    this.#scope.script.packages?.close();
  }

  /** Runs the init code for a few more VUs, unless a first estimate shows that even all VUs need little memory. */
  measureVu(): number {
    const vus = peakVus(this.#scope.plan, true);
    if (vus < MIN_MEASURED_VUS || this.#scope.script.packages !== null) return 0;
    const kept: Vu[] = [];
    const startBytes = usedBytes();
    kept.push(this.#mutedVu());
    // A collection in between makes the difference negative, and the estimate useless.
    const firstBytes = usedBytes() - startBytes;
    if (firstBytes >= 0 && firstBytes * vus <= MIN_CHECKED_BYTES) return firstBytes;
    const [beforeBytes, untilMs] = [usedBytes(liveMemory()), performance.now() + MEASURE_MS];
    do kept.push(this.#mutedVu());
    while (kept.length <= MAX_MEASURED_VUS && performance.now() < untilMs && usedBytes() < beforeBytes + MEASURE_BYTES);
    return Math.max(0, usedBytes(liveMemory()) - beforeBytes) / (kept.length - 1);
  }

  /**
   * Runs the init code once as VU 0 before the run starts, so that no iteration waits for a module or a SharedArray.
   * Logs and errors are ignored: the logs were shown when the script was loaded, and the real VUs report exceptions.
   * With packages, only those are loaded. A shared package may keep the first client that is made, and VU 0 never connects.
   */
  #prepare(): void {
    const { script } = this.#scope;
    if (script.isPrepared) return;
    script.isPrepared = true;
    preloadFor([script.source.bundle.code, JSON.stringify([script.source.env, script.source.options])], PRELOADS);
    if (script.packages === null) this.#mutedVu();
    else script.packages.preload(liveMemory);
  }

  #mutedVu(): Vu {
    const vu = new Vu(this.#scope.script, 0, BUILTINS);
    vu.isMuted = true;
    vu.init({ onOutcome() {} });
    return vu;
  }

  #seat(vu: number): Seat {
    const { script, plan, context } = this.#scope;
    if (script.packages !== null) {
      const share = (context.timing?.stripe?.().width ?? 0) / CIRCLE;
      script.packages.sharing.expectedVus = Math.ceil(share * (this.#peakVus ??= peakVus(plan, true)));
    }
    const seat = this.#pool.seat(this.#scope, vu);
    this.#seats.set(vu, seat);
    return seat;
  }
}
