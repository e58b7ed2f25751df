// One iteration of a script: it runs the VU's init code if the VU is new, calls the scenario's function, and counts the
// outcome.

import { Actor } from "../../../common/actor.ts";
import type { Iteration, OnEnded } from "../../../engine/session/runner.ts";
import type { Session } from "../../../engine/session/session.ts";
import { INTERNAL_PREFIX } from "../../../metrics/series/series.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { FIRST_IN_SCENARIO, FIRST_ITER } from "./contract.ts";
import type { IterationCounter } from "./iteration-counter.ts";
import { Delay } from "./vu/event-loop.ts";
import type { Scope } from "./vu/scope.ts";
import type { Listener, Outcome, Vu } from "./vu/vu.ts";

const TAGGED_ITERATIONS = `${INTERNAL_PREFIX}iterations`;
const TAGGED_DURATION = `${INTERNAL_PREFIX}iteration_duration`;

/** The state that a scenario keeps for one of its VUs. */
export interface Seat {
  readonly scope: Scope;
  readonly session: Session;
  readonly minDurationMs: number;
  /** Null until the VU's init code has succeeded. */
  vu: Vu | null;
  /** The VU's own copy of what setup returned, and the text from which it was made. */
  data: unknown;
  dataText: string | null;
  /** `inTest` counts `__ITER`, which continues in later scenarios. `inScenario` counts `iterationInScenario`. */
  readonly inTest: IterationCounter;
  readonly inScenario: IterationCounter;
  /** The number of VUs for `per-vu-iterations`, else 0. `floor(k / roundSize)` is the VU's own iteration number. */
  readonly roundSize: number;
  /** True if no earlier scenario has a VU with the same id. */
  readonly isFirstScenario: boolean;
  /** The VU's latest iteration, which may have ended. */
  iteration: Iteration | null;
  /** True if a later scenario has taken over this VU. */
  isVacated: boolean;
  createVu(): Vu;
}

function takeSetupData(seat: Seat): void {
  const { script } = seat.scope;
  seat.data = script.setupData();
  seat.dataText = script.source.resources.setupData;
}

export class ScriptIteration implements Iteration, Listener {
  bagIndex = -1;
  onEnded: OnEnded | null = null;
  isRefused = false;
  readonly vu: number;
  readonly #seat: Seat;
  readonly #k: number;
  readonly #onEnd: OnEnded;
  #running: Vu | null = null;
  #startMs = 0;
  /** "counted" means that the result is recorded but the VU is still busy, e.g. waiting for `minIterationDuration`. */
  #state: "running" | "counted" | "ended" = "running";
  #delay: Delay | null = null;

  constructor(seat: Seat, k: number, onEnd: OnEnded) {
    this.vu = seat.session.vu;
    this.#seat = seat;
    this.#k = k;
    this.#onEnd = onEnd;
  }

  begin(intendedMs: number | null, startMs: number): void {
    const seat = this.#seat;
    this.#startMs = startMs;
    seat.session.begin(intendedMs, startMs, new Actor());
    seat.scope.script.counts.vusActive++;
    seat.iteration = this;
    // An iteration can start late, after its scenario has stopped and another scenario has taken over the VU.
    if (seat.isVacated) this.interrupt();
    else if (seat.vu !== null) this.#run(seat.vu);
    else (this.#running = seat.createVu()).init(this);
    // If the iteration ended synchronously, wake the executor, or the VU could stay idle until the next timer fires.
    if (this.#state === "ended") seat.scope.context.gate.wake();
  }

  interrupt(): void {
    if (this.#state === "running") {
      this.#running?.interrupt();
      this.#countInterrupted();
    }
    this.#delay?.cancel();
    this.#end(monotonicMs());
  }

  onOutcome(outcome: Outcome): void {
    const { scope, session, minDurationMs } = this.#seat;
    const vu = this.#running!;
    if (outcome.kind === "returned" && vu.isInit) return this.#activate(vu);
    const endMs = monotonicMs();
    this.#state = "counted";
    if (outcome.kind === "refused") this.isRefused = true;
    else if (outcome.kind === "threw" && vu.isInit) {
      // As in k6, an exception in any VU's init code aborts the run.
      scope.script.source.resources.abort(`the init code of VU ${vu.id} threw ${outcome.text}`, "exception");
      this.#countInterrupted();
    } else if (outcome.kind === "aborted") {
      scope.script.source.resources.abort(outcome.text, "deliberate");
      if (vu.isInit) this.#countInterrupted();
      else this.#countAborted(endMs);
    } else {
      if (outcome.kind === "threw") {
        session.abortCalls("exception");
        scope.recordException(outcome.text, session.actor);
      }
      // As in k6, an iteration that threw still counts as completed.
      this.#complete(endMs);
      scope.script.counts.iterationsCompleted++;
    }
    const leftMs = this.#startMs + minDurationMs - endMs;
    if (leftMs > 0) this.#delay = new Delay(leftMs, () => this.#end(monotonicMs()));
    else if (outcome.kind === "returned") this.#end(endMs);
    // An exception may still be unwinding the script's stack, so delay the start of the VU's next iteration.
    else setImmediate(() => this.#end(monotonicMs()));
  }

  #activate(vu: Vu): void {
    const seat = this.#seat;
    const { script } = seat.scope;
    vu.activate(seat.scope, seat.session);
    seat.vu = vu;
    takeSetupData(seat);
    script.counts.vusInitialized++;
    this.#startMs = seat.session.excludeUntilNow();
    this.#run(vu);
  }

  #run(vu: Vu): void {
    const seat = this.#seat;
    this.#running = vu;
    if (seat.dataText !== seat.scope.script.source.resources.setupData) takeSetupData(seat);
    vu.iterationInTest = this.#k;
    const { inTest, inScenario, roundSize } = seat;
    const isFirst = inScenario.first < 0;
    const round = roundSize > 0 ? Math.floor(this.#k / roundSize) : undefined;
    vu.iterationInScenario = inScenario.take(round);
    vu.globals.__ITER = vu.iteration = inTest.take(seat.isFirstScenario ? round : undefined);
    const actor = seat.session.actor!;
    actor.vu = vu.id;
    actor.iteration = vu.iteration;
    if (isFirst) {
      noteFirst(vu, FIRST_ITER, inTest.first);
      noteFirst(vu, FIRST_IN_SCENARIO, inScenario.first);
    }
    vu.run(seat.scope.scenario!.exec ?? "default", seat.data, "", this);
  }

  /** As in k6, the iteration that aborts the run counts in `iterations`, although the script sees it as interrupted. */
  #countAborted(endMs: number): void {
    const { session, scope } = this.#seat;
    session.abortCalls();
    this.#complete(endMs);
    scope.script.counts.iterationsInterrupted++;
  }

  #complete(endMs: number): void {
    const { session, scope } = this.#seat;
    session.complete(endMs);
    if (!scope.tagsIterations) return;
    const tags = this.#running!.tags!;
    tags.table.recorder.add(tags.slotOf(TAGGED_ITERATIONS, "counter"), 1);
    tags.table.recorder.observe(tags.slotOf(TAGGED_DURATION, "trend"), endMs - this.#startMs);
  }

  #countInterrupted(): void {
    this.#seat.session.interrupt();
    this.#seat.scope.script.counts.iterationsInterrupted++;
  }

  #end(endMs: number): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#seat.scope.script.counts.vusActive--;
    this.#onEnd(this, endMs);
  }
}

/** Stores a VU's first iteration number in a non-enumerable global. The usual value, 0, is skipped to save memory. */
function noteFirst({ globals }: Vu, name: string, value: number): void {
  if (value !== (globals[name] ?? 0)) Object.defineProperty(globals, name, { value, configurable: true });
}
