// The weight that an agent asks for: what it can carry (capacity.ts), and a part of that while it ramps in.
//
// Who comes in the middle of a run has cold code and no connections. Where its share is large it begins with a quarter, and doubles
// that whenever it has carried it for a while, as TCP's slow start does (RFC 5681, 3.1).

import type { Snapshot } from "../../metrics/results.ts";
import { curveOf } from "../../plan/schedule/curve.ts";
import { CIRCLE } from "../../plan/schedule/stripe.ts";
import type { Plan } from "../../plan/types.ts";
import { RAMP_IN, WEIGHT_UNITS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import { weightOf } from "../membership/pending-changes.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import type { Runs } from "../runs/runs.ts";
import { factorNow } from "../runs/scale-factors.ts";
import { Capacity } from "./capacity.ts";

export class WeightController {
  readonly #self: MemberId;
  readonly #membership: Membership;
  readonly #runs: Runs;
  readonly #capacity: Capacity;
  /** In threads. */
  #canCarry: number;
  /** Of that; 1 unless it ramps in. */
  #part = 1;
  /** Since when its share is by that part; null while it is not. */
  #carriesSinceMs: number | null = null;

  constructor(self: MemberId, threads: number, membership: Membership, runs: Runs) {
    this.#self = self;
    this.#membership = membership;
    this.#runs = runs;
    this.#capacity = new Capacity(self, threads);
    this.#canCarry = threads;
  }

  /** A report of the own engine. */
  report(snapshot: Snapshot, plan: Plan, nowMs: number): void {
    const { agreement } = this.#membership;
    const weight = this.#capacity.report(snapshot, plan, agreement.widthAt(nowMs) / CIRCLE, agreement.view, nowMs);
    if (weight === null) return;
    this.#canCarry = weight;
    this.#ask(this.#part);
  }

  forget(run: RunId): void {
    this.#capacity.forget(run);
  }

  /** The agent is about to ask to be let in, or to show that it is back. */
  beforeKnocking(nowMs: number): void {
    const { agreement } = this.#membership;
    if (agreement.isMember()) return;
    const threads = agreement.view.members.reduce((sum, { weight }) => sum + weight / WEIGHT_UNITS, this.#canCarry);
    const perSecond = this.#runs.active(nowMs).reduce((sum, run) => sum + iterationsPerSecond(run, nowMs), 0);
    if (perSecond / threads >= RAMP_IN.fromPerSecond) this.#ask(RAMP_IN.first);
  }

  beginWindow(nowMs: number): void {
    if (this.#part === 1) return;
    // The next run finds all alike.
    if (this.#runs.active(nowMs).length === 0) return this.#ask(1);
    const seat = this.#membership.agreement.followed(nowMs)?.memberOf(this.#self);
    this.#carriesSinceMs = seat?.weight === weightOf(this.#membership.own()) ? (this.#carriesSinceMs ?? nowMs) : null;
    if (nowMs >= (this.#carriesSinceMs ?? nowMs) + RAMP_IN.carryMs) this.#ask(Math.min(1, 2 * this.#part));
  }

  #ask(part: number): void {
    // Who keeps away for a while comes back with the weight that it had.
    if (this.#membership.own().state !== "alive") return;
    this.#part = part;
    this.#carriesSinceMs = null;
    this.#membership.reweigh(this.#canCarry * part);
  }
}

/** Of the whole swarm, at an instant. Scenarios of virtual users have no rate: they warm up as they go. */
function iterationsPerSecond(run: RunRecord, nowMs: number): number {
  const elapsedMs = nowMs - (run.control.startAtMs ?? Number.POSITIVE_INFINITY);
  const rates = run.spec.plan.scenarios.map(({ executor, startTimeMs }) =>
    "curve" in executor ? curveOf(executor).rateAt(elapsedMs - startTimeMs) : 0,
  );
  return factorNow(run, nowMs) * rates.reduce((sum, rate) => sum + rate, 0);
}
