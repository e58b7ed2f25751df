// Keeps one load thread's script VUs, and hands each VU from one scenario to the next scenario that uses its id.

import type { SessionContext } from "../../../engine/session/context.ts";
import { Session } from "../../../engine/session/session.ts";
import { latestEndMs } from "../../../plan/schedule/duration.ts";
import { VuPlacement } from "../../../plan/schedule/vu-placement.ts";
import { ownsVu, turnsOf } from "../../../plan/schedule/vu-turns.ts";
import type { Plan } from "../../../plan/types.ts";
import { BUILTINS } from "./builtins.ts";
import { IterationCounter } from "./iteration-counter.ts";
import type { Seat } from "./iteration.ts";
import { idsOf, type Use, type VuIds } from "./vu/ids.ts";
import type { Scope } from "./vu/scope.ts";
import { Vu } from "./vu/vu.ts";

export class VuPool {
  /** For each scenario, which thread runs each VU. A VU stays in its earlier thread, except with an arrival rate. */
  readonly placements: readonly VuPlacement[];
  readonly #plan: Plan;
  readonly #ids: VuIds;
  /** Maps each VU id to its `Seat`, the state that its most recent scenario keeps for it. */
  readonly #seats = new Map<number, Seat>();
  /** Maps the id of each VU that has left this thread to the index of the scenario during which it last left. */
  readonly #leftIn = new Map<number, number>();

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#ids = idsOf(plan);
    this.placements = plan.scenarios.map(({ executor, startTimeMs, firstPlace }, scenario) => {
      if ("curve" in executor || startTimeMs === 0) return new VuPlacement(firstPlace);
      const places = new Map<number, number[]>();
      const find = (vu: number): number[] =>
        this.#ids.usesBefore({ scenario, vu }).map((use) => use.vu + (plan.scenarios[use.scenario]!.firstPlace ?? 0));
      return new VuPlacement(firstPlace, (vu) => places.getOrInsertComputed(vu, find));
    });
  }

  /** Creates the state (`Seat`) of a VU in a scenario. A VU that ran in this thread before keeps its script's variables. */
  seat(scope: Scope, vu: number): Seat {
    const use = { scenario: scope.context.scenario, vu };
    const id = this.#ids.idOf(use);
    const earlier = this.#ids.usesBefore(use);
    const { executor, startTimeMs } = scope.scenario!;
    const before = this.#seats.get(id);
    const seat: Seat = {
      scope,
      session: new Session(scope.context, vu),
      minDurationMs: scope.skipsThinking ? 0 : scope.script.options.minIterationDurationMs,
      vu: before?.vu ?? null,
      data: before?.data,
      dataText: before?.dataText ?? null,
      inTest: before?.inTest ?? new IterationCounter(),
      inScenario: new IterationCounter(),
      roundSize: executor.kind === "per-vu-iterations" ? executor.vus : 0,
      isFirstScenario: earlier.length === 0,
      iteration: null,
      isVacated: before !== undefined && before.scope.scenario!.startTimeMs > startTimeMs,
      createVu: () => new Vu(scope.script, id, BUILTINS),
    };
    if (seat.isVacated) return seat;
    if (before !== undefined) vacate(before);
    seat.vu?.activate(scope, seat.session);
    this.#seats.set(id, seat);
    this.#skipUsedNumbers(seat, earlier, before);
    return seat;
  }

  /** Forgets a VU because it has moved to another thread. */
  release({ scope: { context }, session, isVacated }: Seat): void {
    if (isVacated) return;
    const id = this.#ids.idOf({ scenario: context.scenario, vu: session.vu });
    this.#seats.delete(id);
    this.#leftIn.set(id, context.scenario);
  }

  /** Skips iteration numbers that the VU may have used in other threads. `before` is its last state in this thread. */
  #skipUsedNumbers(seat: Seat, earlier: readonly Use[], before: Seat | undefined): void {
    const { scope, session, inTest, inScenario, roundSize, isFirstScenario } = seat;
    const { context, startAtMs } = scope;
    const use = { scenario: context.scenario, vu: session.vu };
    const leftIn = this.#leftIn.get(this.#ids.idOf(use));
    const elapsedMs = scope.swarmNowMs() - startAtMs;
    const hasMoved = leftIn === use.scenario || !this.#wasAlwaysHere(use, context);
    if (hasMoved && roundSize === 0)
      inScenario.skip(elapsedMs - scope.timedPlan().scenarios[use.scenario]!.startTimeMs);
    if (roundSize > 0 && isFirstScenario) return;
    // Check only the VU's last scenario in this thread and later ones. The earlier ones have been checked already.
    const last = earlier.findIndex((one) => one.scenario === before?.scope.context.scenario);
    const hasStayed = earlier.slice(Math.max(0, last)).every((one) => this.#wasAlwaysHere(one, context));
    if (hasMoved || !hasStayed || (before === undefined && leftIn !== undefined)) inTest.skip(elapsedMs);
  }

  /** Returns true if no other thread can have run the VU in that scenario so far. */
  #wasAlwaysHere({ scenario, vu }: Use, { timing }: SessionContext): boolean {
    if (timing?.stripesBetween === undefined) return true;
    const planned = (timing.plan?.() ?? this.#plan).scenarios[scenario]!;
    const toMs = Math.min(timing.clock.nowMs(), timing.startAtMs + latestEndMs(planned));
    const stripes = timing.stripesBetween(timing.startAtMs + planned.startTimeMs, toMs);
    const turns = turnsOf(this.#plan, scenario);
    return stripes.every((stripe) => (turns ? ownsVu(stripe, vu, turns) : this.placements[scenario]!.owns(stripe, vu)));
  }
}

/** Removes the VU from a scenario whose graceful stop is over, and interrupts its iteration if that still runs. */
function vacate(seat: Seat): void {
  seat.iteration?.interrupt();
  seat.isVacated = true;
  seat.vu = null;
}
