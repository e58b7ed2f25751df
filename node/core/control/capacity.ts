// Capacity: an agent that cannot send its share in time lowers its weight, and regains it slowly.
//
// Only arrivals that its own threads came to too late count. A slow target keeps virtual users and connections waiting,
// never the threads: that is what the test is about, and moving the share away would hide it.

import { DROP_REASONS, type Snapshot } from "../../metrics/results.ts";
import type { Plan } from "../../plan/types.ts";
import { CAPACITY } from "../limits.ts";
import type { MemberId, RunId } from "../records.ts";
import type { AgreedView } from "../view/view.ts";

const LATE = DROP_REASONS.indexOf("late");

interface Counted {
  readonly scheduled: number;
  readonly late: number;
}

/** Totals up to which all has been looked at. */
interface Seen extends Counted {
  readonly atMs: number;
  /** Reports in a row in which too much was late. */
  bad: number;
}

/** What there was before a step down. */
interface Before {
  readonly weight: number;
  readonly share: number;
  /** Not the view: it would keep all that came after it in memory. */
  readonly members: AgreedView["members"];
}

export class Capacity {
  readonly #self: MemberId;
  /** What the agent began with. */
  readonly #full: number;
  #weight: number;
  readonly #seen = new Map<RunId, Seen>();
  /** Since when nothing was late, in no run. */
  #goodSinceMs = Number.POSITIVE_INFINITY;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** The weight that was too much, and until when nobody tries it again. */
  #ceiling = Number.POSITIVE_INFINITY;
  #ceilingUntilMs = Number.NEGATIVE_INFINITY;
  /** The last step, if that was down. */
  #before: Before | null = null;

  constructor(self: MemberId, weight: number) {
    this.#self = self;
    this.#full = weight;
    this.#weight = weight;
  }

  /** A report of the own engine; `share` is what this agent carries now, by this view or one before. Returns the new weight if it changes, else null. */
  report(snapshot: Snapshot, plan: Plan, share: number, view: AgreedView, nowMs: number): number | null {
    const seen = this.#seen.get(snapshot.run) ?? { scheduled: 0, late: 0, atMs: nowMs, bad: 0 };
    this.#seen.set(snapshot.run, seen);
    const news = newsOf(snapshot, plan, seen, nowMs);
    if (news.scheduled < CAPACITY.leastArrivals) return null;
    const lateRate = news.late / news.scheduled;
    if (lateRate > CAPACITY.badRate) this.#goodSinceMs = Number.POSITIVE_INFINITY;
    else if (this.#goodSinceMs === Number.POSITIVE_INFINITY) this.#goodSinceMs = nowMs;
    seen.bad = lateRate > CAPACITY.badRate ? seen.bad + 1 : 0;
    if (nowMs < this.#notBeforeMs) return null;
    if (seen.bad >= CAPACITY.badReports) return this.#lower(lateRate, share, view, nowMs);
    return nowMs >= this.#goodSinceMs + CAPACITY.goodMs ? this.#raise(nowMs) : null;
  }

  forget(run: RunId): void {
    this.#seen.delete(run);
  }

  #lower(lateRate: number, share: number, view: AgreedView, nowMs: number): number | null {
    for (const seen of this.#seen.values()) seen.bad = 0;
    const wasFutile = this.#weight < this.#full && this.#movedNothing(share, view);
    this.#notBeforeMs = nowMs + (wasFutile ? CAPACITY.retryMs : CAPACITY.pauseMs);
    if (wasFutile) return null;
    this.#before = { weight: this.#weight, share, members: view.members };
    this.#ceiling = this.#weight;
    this.#ceilingUntilMs = nowMs + CAPACITY.retryMs;
    const kept = Math.min(1 - CAPACITY.step, (1 - lateRate) * CAPACITY.margin);
    return this.#become(Math.max(this.#full * CAPACITY.least, this.#weight * kept));
  }

  /**
   * The last step moved nothing away: the others have lowered their weights as well, and views would change for nothing. A share that
   * has grown since because others have left says nothing of the sort.
   */
  #movedNothing(share: number, view: AgreedView): boolean {
    const before = this.#before;
    if (before === null || share <= before.share * CAPACITY.futile) return false;
    let [then, now] = [0, 0];
    for (const { id, weight } of before.members) {
      const seat = id === this.#self ? undefined : view.memberOf(id);
      then += seat === undefined ? 0 : weight;
      now += seat?.weight ?? 0;
    }
    const isAlone = view.size === 1;
    return isAlone || this.#weight / before.weight > (now / then) * CAPACITY.futile;
  }

  #raise(nowMs: number): number | null {
    if (this.#weight >= this.#full) return null;
    const next = Math.min(this.#full, this.#weight * (1 + CAPACITY.step));
    // Nor what is hardly less.
    if (next > this.#ceiling * (1 - CAPACITY.step / 2) && nowMs < this.#ceilingUntilMs) return null;
    this.#before = null;
    this.#notBeforeMs = nowMs + CAPACITY.pauseMs;
    return this.#become(next);
  }

  #become(weight: number): number | null {
    if (weight === this.#weight) return null;
    this.#weight = weight;
    return weight;
  }
}

/** What has not been looked at yet, of scenarios with a schedule: in others nothing is ever late. */
function newsOf({ totals }: Snapshot, plan: Plan, seen: Seen, nowMs: number): Counted {
  let scheduled = 0;
  let late = 0;
  plan.scenarios.forEach(({ executor }, i) => {
    // Another plan under the same key may have taken the place of the one that was run here.
    const scenario = totals.scenarios[i];
    if (scenario === undefined || !("curve" in executor)) return;
    scheduled += scenario.scheduled;
    late += scenario.dropped[LATE] ?? 0;
  });
  const news = { scheduled: scheduled - seen.scheduled, late: late - seen.late };
  const isOver = news.scheduled >= CAPACITY.leastArrivals || nowMs >= seen.atMs + CAPACITY.addUpMs;
  if (isOver) Object.assign(seen, { scheduled, late, atMs: nowMs });
  return news;
}
