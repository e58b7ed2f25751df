// Moves work that a run does only once between the members, as they come and go. Other runs pass through unchanged.
//
// An arrival rate needs no handover, because the clock tells a new owner where to continue. With "1,000 iterations" only
// the agent that runs a VU knows how far it has come. A shared counter would cost a round trip for each iteration, and
// starting again would repeat work. So each agent counts alone, and sends what is left when a VU moves.
//
// A *pool* is a sequence of numbers that are used at most once each: fixed iterations, a script's `iterationInTest`, or the
// rows of a `unique` table. With V VUs, number n is *round* floor(n / V) of VU n mod V. For fixed
// iterations, round 7 is simply the VU's eighth iteration. A *range* is a run of consecutive rounds of one VU.
//
// For example, agent A runs VU 5, which has the range [0, 100) and starts 4 iterations a second.
//
//   At round 20, A reserves the next 2.5 s for itself, which is up to round 30, and tells its neighbour B of [30, 100). A is
//   the *primary* and B its *backup*. A starts round 30 only after B has acknowledged a newer list, such as [34, 100).
//
//   If A leaves at round 23, it first has B acknowledge a list without VU 5. It then transfers [23, 100) to the VU's new
//   owner C, the *recipient*, and repeats that until C acknowledges it. Nothing is lost.
//
//   If A crashes at round 23, B waits until a view has removed A and A's lease has ended, and transfers [30, 100) to C.
//   Rounds 23 to 29 are lost, because B cannot know whether A ran them.
//
// A fault can therefore lose rounds, but cannot repeat them. See also docs/internals/membership.md#handing-over-work.

import type { Snapshot } from "../../metrics/results.ts";
import { NUMBERS_READ } from "../../metrics/series/series.ts";
import { hasLastingVus, type Holds, NOTHING_HELD } from "../../plan/schedule/moving-vus.ts";
import { poolsOf, type RangeOrders, type WithRanges } from "../../plan/schedule/pools.ts";
import type { Segment, Waits } from "../../plan/schedule/schedule.ts";
import { EMPTY_STRIPE } from "../../plan/schedule/stripe.ts";
import type { Frame } from "../frame.ts";
import { startOf, windowOf } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Heard, Outbox } from "../outbox.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import { endAtMs, isActive } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { isRecipient, Owners } from "./owners.ts";
import { refusedRanges } from "./refused-share.ts";
import { RunHandover } from "./run-handover.ts";
import { VuClaims } from "./vu-claims.ts";

export interface Deps {
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  /** Returns when this agent stops sending load because it is leaving, or Infinity if it is not leaving. */
  leavesAtMs(): number;
  isReady(run: RunRecord): boolean;
  /** Returns the share of a run that this agent does not send because it refuses the run, or null if it does not. */
  refusedShareOf(run: RunRecord): Segment[] | null;
  /** Sends the load engine a new assignment for the run. */
  reassign(run: RunRecord): void;
}

export class Handovers {
  readonly #deps: Deps;
  readonly #runs = new Map<RunId, RunHandover>();
  readonly #claims = new Map<RunId, VuClaims>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Tells the engine which ranges of iterations to take or give up. Returns null if the run has nothing to hand over. */
  ordersOf(run: RunRecord): RangeOrders | null {
    if (!this.#hasRanges(run)) return null;
    const { membership, leavesAtMs } = this.#deps;
    const { view } = membership.agreement;
    const handsOver = leavesAtMs() < endAtMs(run) && this.#hasRecipient(run);
    const orders = this.#runs.get(run.spec.id)?.orders ?? [];
    // A joiner gets the run before it is in the view, and its engine must stay open for the iterations that follow.
    const isInSwarm = view.ids.some((id) => id !== membership.self);
    return { orders, handsOver, isInSwarm };
  }

  /** Tells the engine which VUs still run on other agents. Returns undefined if the run's VUs need no such care. */
  waitsOf(run: RunRecord, startAtMs: number, segments: readonly Segment[]): Waits | undefined {
    return this.#claimsOf(run)?.assign(startAtMs, segments);
  }

  /** Takes the engine's report of the VUs that it still runs outside this agent's stripe. */
  hold(run: RunRecord, holds: Holds): void {
    this.#claimsOf(run)?.report(holds);
  }

  /**
   * Takes the iteration ranges out of an engine's snapshot and returns the rest for the swarm. An idle engine is marked
   * as done. Returns null if the engine was already idle, because a later report would move the run's reported end.
   */
  report(run: RunRecord, { ranges, hasDied: _hasDied, ...snapshot }: Snapshot & WithRanges): Snapshot | null {
    if (snapshot.done) this.hold(run, NOTHING_HELD);
    if (!this.#hasRanges(run)) return snapshot;
    const handover = this.#of(run);
    handover.report(run, ranges, snapshot.done, snapshot.atMs);
    handover.readsNumbers ||= snapshot.totals.series?.some(({ metric }) => metric === NUMBERS_READ) === true;
    const wasIdle = handover.isIdle;
    handover.isIdle = ranges?.isIdle === true;
    const done = snapshot.done || handover.isIdle;
    return wasIdle && done && ranges !== undefined ? null : { ...snapshot, done };
  }

  /** Processes the handover message in a frame. Former members are accepted too, since they hand over as they leave. */
  hear({ handover, claim }: Frame, from: MemberId, nowMs: number): Heard {
    const message = handover ?? claim;
    if (message === undefined) return "routine";
    const { runs, membership } = this.#deps;
    const run = runs.get(message.run);
    if (run === undefined || !membership.agreement.chain.remembers(from)) return "needsWork";
    if (handover === undefined) this.#claimsOf(run)?.hear(from, claim!, nowMs);
    else if (this.#isUnderWay(run, nowMs)) this.#of(run).hear(from, handover, nowMs);
    return "needsWork";
  }

  turn(nowMs: number): void {
    const { runs, membership, leavesAtMs, isReady, reassign } = this.#deps;
    for (const [id, claims] of this.#claims) {
      const run = runs.get(id);
      claims.nextMs = Number.POSITIVE_INFINITY;
      if (run === undefined) this.#claims.delete(id);
      else if (runs.isOurs(run) && isActive(run, nowMs) && claims.turn(run, nowMs)) reassign(run);
    }
    this.#takeRefused(nowMs);
    for (const [id, handover] of this.#runs) {
      const run = runs.get(id);
      if (run === undefined) this.#runs.delete(id);
      if (run === undefined || !this.#isUnderWay(run, nowMs)) continue;
      const ownersAt = (atMs: number) => new Owners(membership, run, handover.isClosed || atMs >= leavesAtMs(), atMs);
      // A leaving agent needs no backup peer, as it hands over its work itself. With `hold`, a backup may be
      // unreachable.
      const keepsBackup = membership.own().state === "alive" && run.spec.plan.onMinority !== "hold";
      const stripe = this.#claims.get(id)?.stripeAt(nowMs) ?? EMPTY_STRIPE;
      handover.turn(run, ownersAt, { isReady: isReady(run), stripe, keepsBackup }, nowMs);
      if (handover.takeNewOrders()) reassign(run);
    }
  }

  /** The load is redivided only at the start of a time window, so `turn` needs to run once per window. */
  nextMs(nowMs: number): number {
    const windowMs = this.#underWay(nowMs).length > 0 ? startOf(windowOf(nowMs) + 1) : Number.POSITIVE_INFINITY;
    return Math.min(windowMs, ...this.#claims.values().map(({ nextMs }) => nextMs));
  }

  /** Returns true once this leaving agent has no iterations left that another member could take. */
  isHandedOver(nowMs: number): boolean {
    return this.#underWay(nowMs).every(({ run, handover }) => handover.isEmpty() || !this.#hasRecipient(run));
  }

  isMoving(run: RunRecord, scenario: number): boolean {
    return this.#runs.get(run.spec.id)?.isMoving(scenario) ?? false;
  }

  #takeRefused(nowMs: number): void {
    const { runs, membership, refusedShareOf } = this.#deps;
    for (const run of runs.all()) {
      const share = run.control.absences !== undefined && this.#isUnderWay(run, nowMs) ? refusedShareOf(run) : null;
      if (share === null) continue;
      const byPool = refusedRanges(run, share, membership, nowMs);
      if (byPool.size > 0) this.#of(run).takeRefused(byPool);
    }
  }

  #underWay(nowMs: number): { run: RunRecord; handover: RunHandover }[] {
    return [...this.#runs].flatMap(([id, handover]) => {
      const run = this.#deps.runs.get(id);
      return run !== undefined && this.#isUnderWay(run, nowMs) ? [{ run, handover }] : [];
    });
  }

  #isUnderWay(run: RunRecord, nowMs: number): boolean {
    return (
      this.#hasRanges(run) && this.#deps.runs.isOurs(run) && run.control.startAtMs !== null && isActive(run, nowMs)
    );
  }

  #hasRanges(run: RunRecord): boolean {
    return poolsOf(run.spec.plan).some((pool) => pool.isMovable);
  }

  #hasRecipient(run: RunRecord): boolean {
    const { membership } = this.#deps;
    return membership.agreement.view.ids.some((id) => id !== membership.self && isRecipient(membership, id, run));
  }

  #claimsOf({ spec }: RunRecord): VuClaims | undefined {
    if (!spec.plan.scenarios.some(hasLastingVus)) return undefined;
    return this.#claims.getOrInsertComputed(spec.id, () => new VuClaims(this.#deps.membership, this.#deps.out));
  }

  #of(run: RunRecord): RunHandover {
    const { membership, out } = this.#deps;
    return this.#runs.getOrInsertComputed(run.spec.id, () => new RunHandover(run, membership, out));
  }
}
