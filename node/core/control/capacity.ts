// Estimates an agent's capacity. An agent that cannot send its share on time lowers its weight, then regains it slowly.
//
// Only arrivals that the agent's own threads reached too late count. A slow target blocks virtual users and connections
// but never the threads. That slowness is what the test measures, and moving the share away would hide it.
//
// An agent that has 10 % too little CPU drops nothing for ten seconds. It only falls behind, by 100 ms each second, until its
// arrivals reach `lateLimit`. So the time by which it falls behind counts like the arrivals of that time.

import { DROP_REASONS, type ScenarioTotals, type Snapshot } from "../../metrics/results.ts";
import { GENERATOR_VERDICTS } from "../../metrics/self-diagnosis.ts";
import type { Plan } from "../../plan/types.ts";
import { CAPACITY } from "../limits.ts";
import type { MemberId, RunId } from "../records.ts";
import type { AgreedView } from "../view/view.ts";

const LATE = DROP_REASONS.indexOf("late");
const BOTTLENECK = GENERATOR_VERDICTS.indexOf("bottleneck");

interface Counted {
  readonly scheduled: number;
  readonly late: number;
}

/** A run's totals in one report. `delayMs` is the sum of the delays of the `started` iterations. */
interface Totals extends Counted, Record<"atMs" | "started" | "madeUp" | "delayMs", number> {}

interface Reported extends Counted {
  readonly atMs: number;
}

interface Seen {
  /** The reports of the last `CAPACITY.accumulateMs`, and the one before them, oldest first. */
  readonly reports: Reported[];
  /** Counts the reports that brought new late arrivals while the late rate has stayed above `CAPACITY.badRate`. */
  bad: number;
  totals: Totals;
  /** The mean delay of the starts between the last two reports. */
  behindMs: number;
  /** True if a thread was the bottleneck in the last report. */
  wasBusy: boolean;
}

/** This agent's weight, its fraction of the load and the swarm's members just before the weight was lowered. */
interface Before {
  readonly weight: number;
  readonly share: number;
  /** Only the members are kept, because a reference to the view would keep all later views in memory. */
  readonly members: AgreedView["members"];
}

export class Capacity {
  readonly #self: MemberId;
  /** The agent's initial weight, which is also its maximum. */
  readonly #fullWeight: number;
  #weight: number;
  readonly #seen = new Map<RunId, Seen>();
  /** Since this time, no run has had too many late arrivals. */
  #goodSinceMs = Number.POSITIVE_INFINITY;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** `#ceiling` is the last weight that overloaded the agent. That weight is not tried again before `#ceilingUntilMs`. */
  #ceiling = Number.POSITIVE_INFINITY;
  #ceilingUntilMs = Number.NEGATIVE_INFINITY;
  /** The state before the last weight change. It is null unless that change lowered the weight. */
  #before: Before | null = null;

  constructor(self: MemberId, weight: number) {
    this.#self = self;
    this.#fullWeight = weight;
    this.#weight = weight;
  }

  /**
   * Evaluates a report from this agent's load engine. `share` is the share that the agent carries now, which may come
   * from an earlier view. Returns the new weight, or null if it does not change.
   */
  report(snapshot: Snapshot, plan: Plan, share: number, view: AgreedView, nowMs: number): number | null {
    const none = { scheduled: 0, late: 0, started: 0, madeUp: 0, delayMs: 0, atMs: snapshot.atMs - 1000 };
    const first = { reports: [{ ...none, atMs: nowMs }], bad: 0, totals: none, behindMs: 0, wasBusy: false };
    const seen = this.#seen.getOrInsert(snapshot.run, first);
    const { reports } = seen;
    const newLate = takeLate(seen, snapshot, plan);
    const hasNewLate = newLate > 0;
    reports.push({ scheduled: seen.totals.scheduled, late: reports.at(-1)!.late + newLate, atMs: nowMs });
    while (reports[1]!.atMs <= nowMs - CAPACITY.accumulateMs) reports.shift();
    const lateRate = lateRateOf(reports, CAPACITY.minArrivals);
    if (lateRate === null) return null;
    if (lateRate > CAPACITY.badRate) this.#goodSinceMs = Number.POSITIVE_INFINITY;
    else if (this.#goodSinceMs === Number.POSITIVE_INFINITY) this.#goodSinceMs = nowMs;
    // At a low rate the periods overlap, and one stall must not count in each of them.
    seen.bad = lateRate > CAPACITY.badRate ? seen.bad + Number(hasNewLate) : 0;
    if (nowMs < this.#notBeforeMs) return null;
    // The first bad report understates an overload, so the size of the decrease comes from the newer half.
    const newerRate = lateRateOf(reports, CAPACITY.minArrivals / 2)!;
    if (seen.bad >= CAPACITY.badReports) return this.#lower(newerRate, share, view, nowMs);
    return nowMs >= this.#goodSinceMs + CAPACITY.goodMs ? this.#raise(nowMs) : null;
  }

  forget(run: RunId): void {
    this.#seen.delete(run);
  }

  #lower(lateRate: number, share: number, view: AgreedView, nowMs: number): number | null {
    for (const seen of this.#seen.values()) seen.bad = 0;
    const wasFutile = this.#weight < this.#fullWeight && this.#movedNothing(share, view);
    this.#notBeforeMs = nowMs + (wasFutile ? CAPACITY.retryMs : CAPACITY.pauseMs);
    if (wasFutile) return null;
    this.#before = { weight: this.#weight, share, members: view.members };
    this.#ceiling = this.#weight;
    this.#ceilingUntilMs = nowMs + CAPACITY.retryMs;
    const kept = (1 - lateRate) * CAPACITY.margin;
    return this.#setWeight(Math.max(this.#fullWeight * CAPACITY.minFraction, this.#weight * weightFactor(kept, share)));
  }

  /**
   * Returns true if the last weight decrease moved no load away, because the other members lowered their weights too.
   * Further decreases would then change the view for nothing. Members that have left since are not compared.
   */
  #movedNothing(share: number, view: AgreedView): boolean {
    const before = this.#before;
    if (before === null || share <= before.share * CAPACITY.futile) return false;
    let [then, now] = [0, 0];
    for (const { id, weight } of before.members) {
      const member = id === this.#self ? undefined : view.memberOf(id);
      then += member === undefined ? 0 : weight;
      now += member?.weight ?? 0;
    }
    const isAlone = view.size === 1;
    return isAlone || this.#weight / before.weight > (now / then) * CAPACITY.futile;
  }

  #raise(nowMs: number): number | null {
    if (this.#weight >= this.#fullWeight) return null;
    const next = Math.min(this.#fullWeight, this.#weight * (1 + CAPACITY.step));
    // Also avoid weights just below `#ceiling`, the last weight that overloaded this agent.
    if (next > this.#ceiling * (1 - CAPACITY.step / 2) && nowMs < this.#ceilingUntilMs) return null;
    this.#before = null;
    this.#notBeforeMs = nowMs + CAPACITY.pauseMs;
    return this.#setWeight(next);
  }

  #setWeight(weight: number): number | null {
    if (weight === this.#weight) return null;
    this.#weight = weight;
    return weight;
  }
}

/**
 * Returns the weight factor that shrinks this agent's `share` of the load to about `kept` times its size. Lowering a
 * weight also lowers the total, so an agent with over a fifth of the load needs a factor below `kept`. An agent with a
 * smaller share simply uses `kept`, whose margin covers the difference.
 */
function weightFactor(kept: number, share: number): number {
  return share <= 0.2 || share >= 1 ? kept : (kept * (1 - share)) / (1 - share * kept);
}

/** Returns the late fraction in the newest reports that cover `minArrivals`, or null if all together have fewer. */
function lateRateOf(reports: readonly Counted[], minArrivals: number): number | null {
  const { scheduled, late } = reports.at(-1)!;
  const since = reports.findLast((earlier) => scheduled - earlier.scheduled >= minArrivals);
  return since === undefined ? null : (late - since.late) / (scheduled - since.scheduled);
}

/** Returns the arrivals that the agent has dropped as late since the last report, or those by which it has fallen behind. */
function takeLate(seen: Seen, snapshot: Snapshot, plan: Plan): number {
  const { totals: before, behindMs, wasBusy } = seen;
  const now = (seen.totals = totalsOf(snapshot, plan));
  const [started, dropped] = [now.started - before.started, now.late - before.late];
  if (started > 0) seen.behindMs = (now.delayMs - before.delayMs) / started;
  // A stall or a cold start delays iterations too, but does not keep a thread busy for two reports.
  const isBusy = snapshot.totals.loads?.some(({ verdict }) => verdict === BOTTLENECK) === true;
  seen.wasBusy = isBusy;
  if (!wasBusy || !isBusy || now.atMs <= before.atMs) return dropped;
  const growth = (seen.behindMs - behindMs) / (now.atMs - before.atMs);
  if (growth < -CAPACITY.badRate) return dropped;
  // An agent that stays late without falling further behind needs only the smallest decrease.
  const fraction = Math.min(1, Math.max(growth, 2 * CAPACITY.badRate));
  return Math.max(dropped, Math.min(now.madeUp - before.madeUp, fraction * (now.scheduled - before.scheduled)));
}

/** Only arrival-rate scenarios count, because other scenarios have no schedule and are never late. */
function totalsOf({ totals, atMs }: Snapshot, plan: Plan): Totals {
  // A different plan under the same idempotency key may have replaced the plan that this agent ran.
  const paced = totals.scenarios.filter((_, i) => "curve" in (plan.scenarios[i]?.executor ?? {}));
  const sum = (of: (scenario: ScenarioTotals) => number): number => paced.reduce((all, one) => all + of(one), 0);
  return {
    atMs,
    scheduled: sum(({ scheduled }) => scheduled),
    late: sum(({ dropped }) => dropped[LATE] ?? 0),
    started: sum(({ started }) => started),
    madeUp: sum(({ madeUp = 0 }) => madeUp),
    delayMs: sum(({ pacing }) => pacing.sum),
  };
}
