// Chooses the weight that an agent requests: its capacity (capacity.ts), or a fraction of that during ramp-in.
//
// An agent that joins in the middle of a run has cold code and no connections. If its share is large, it starts with a
// quarter and doubles that each time it has carried the share for a while, like TCP slow start (RFC 5681, 3.1).

import type { Snapshot } from "../../metrics/results.ts";
import { curveOf } from "../../plan/schedule/curve.ts";
import { CIRCLE } from "../../plan/schedule/stripe.ts";
import type { Plan } from "../../plan/types.ts";
import { RAMP_IN, WEIGHT_UNITS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import { weightOf } from "../membership/pending-changes.ts";
import type { RunId, RunRecord } from "../records.ts";
import type { Runs } from "../runs/runs.ts";
import { factorNow } from "../runs/scale-factors.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import { Capacity } from "./capacity.ts";

export class WeightController {
  readonly #membership: Membership;
  readonly #runs: Runs;
  readonly #capacity: Capacity;
  /** The load that the agent can carry, measured in threads. */
  #canCarry: number;
  /** The fraction of its capacity that the agent requests. It is 1 except while the agent ramps up after joining. */
  #fraction = 1;
  /** The time since which the agreed view has had the weight that this agent requested, or null while it has another. */
  #carriesSinceMs: number | null = null;

  constructor(threads: number, membership: Membership, runs: Runs) {
    this.#membership = membership;
    this.#runs = runs;
    this.#capacity = new Capacity(membership.self, threads);
    this.#canCarry = threads;
  }

  /** Updates the requested weight from a report of this agent's load engine. */
  report(snapshot: Snapshot, plan: Plan, nowMs: number): void {
    const { agreement } = this.#membership;
    const weight = this.#capacity.report(snapshot, plan, agreement.widthAt(nowMs) / CIRCLE, agreement.view, nowMs);
    if (weight === null) return;
    this.#canCarry = weight;
    this.#request(this.#fraction);
  }

  forget(run: RunId): void {
    this.#capacity.forget(run);
  }

  /** Starts at a reduced weight if the load per thread is high. Call this just before the agent asks to join or rejoin. */
  beforeJoinRequest(nowMs: number): void {
    const { agreement } = this.#membership;
    if (agreement.isMember()) return;
    const threads = agreement.view.members.reduce((sum, { weight }) => sum + weight / WEIGHT_UNITS, this.#canCarry);
    const perSecond = this.#runs.active(nowMs).reduce((sum, run) => sum + iterationsPerSecond(run, nowMs), 0);
    if (perSecond / threads >= RAMP_IN.fromPerSecond) this.#request(RAMP_IN.first);
  }

  beginWindow(nowMs: number): void {
    if (this.#fraction === 1) return;
    // Stop ramping up when no run is active, because all agents will start the next run equally cold.
    if (this.#runs.active(nowMs).length === 0) return this.#request(1);
    const member = this.#membership.agreement.followed(nowMs)?.memberOf(this.#membership.self);
    this.#carriesSinceMs = member?.weight === weightOf(this.#membership.own()) ? (this.#carriesSinceMs ?? nowMs) : null;
    if (nowMs >= (this.#carriesSinceMs ?? nowMs) + RAMP_IN.carryMs) this.#request(Math.min(1, 2 * this.#fraction));
  }

  #request(fraction: number): void {
    // An agent that is being kept out for joining and leaving too often (flap damping) rejoins with its previous
    // weight.
    if (this.#membership.own().state !== "alive") return;
    this.#fraction = fraction;
    this.#carriesSinceMs = null;
    this.#membership.reweigh(this.#canCarry * fraction);
  }
}

/**
 * Returns the whole swarm's iteration rate for a run at `nowMs`. VU scenarios count as 0, because they have no fixed
 * rate and warm up as they go.
 */
function iterationsPerSecond(run: RunRecord, nowMs: number): number {
  const elapsedMs = nowMs - (run.control.startAtMs ?? Number.POSITIVE_INFINITY);
  const rates = timedPlanOf(run).scenarios.map(({ executor, startTimeMs }) =>
    "curve" in executor ? curveOf(executor).rateAt(elapsedMs - startTimeMs) : 0,
  );
  return factorNow(run, nowMs) * rates.reduce((sum, rate) => sum + rate, 0);
}
