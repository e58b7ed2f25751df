// Records which view determines this agent's share of the load in the recent past, now and in the planned future.

import type { Segment } from "../../../plan/schedule/schedule.ts";
import { assert } from "../../assert.ts";
import { PAST_SHARES_MS, startOf, windowOf } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { AgreedView } from "../../view/view.ts";
import { type Holder, type Share, stripeOfShare, widens } from "./share.ts";

export interface Step extends Share {
  readonly fromMs: number;
}

/** Returns the stripes of older views that other members may still use in `window`, although `view` is in effect. */
type HoldersOf = (view: AgreedView, window: number) => readonly Holder[];

export class Timeline {
  readonly #self: MemberId;
  /** The steps are sorted by time. Future steps are only a plan, and `plan` recomputes them on every call. */
  #steps: Step[] = [{ fromMs: Number.NEGATIVE_INFINITY, view: null, followed: null, holders: [] }];
  #keptSinceMs = Number.NEGATIVE_INFINITY;

  constructor(self: MemberId) {
    this.#self = self;
  }

  /**
   * The steps are reliable from this time on. Earlier steps may be wrong, because this agent learnt of a view only
   * after it had taken effect, and other members may have taken over its load in the meantime.
   */
  get keptSinceMs(): number {
    return this.#keptSinceMs;
  }

  get steps(): readonly Step[] {
    return this.#steps;
  }

  /** The first step also covers all earlier times, because swarm time can jump back when an agent rejoins its swarm. */
  at(nowMs: number): Step {
    return this.#steps.findLast((step) => step.fromMs <= nowMs) ?? this.#steps[0]!;
  }

  /** Returns the time of the next planned step, or Infinity if there is none. */
  nextMs(nowMs: number): number {
    return this.#steps.find((step) => step.fromMs > nowMs)?.fromMs ?? Number.POSITIVE_INFINITY;
  }

  /** Recomputes the steps from now on, and returns true if they changed. */
  plan(views: readonly AgreedView[], nowMs: number, holdersOf: HoldersOf): boolean {
    const before = this.#steps;
    const first = before[0]!;
    if (before.length === 1 && first.fromMs <= nowMs && isWhole(first, views.at(-1)!)) return false;
    const steps = before.filter((step, i) => i === 0 || step.fromMs <= nowMs);
    for (const fromMs of instantsOf(views, nowMs)) {
      const current = steps.at(-1)!;
      const view = views.findLast(({ fromWindow }) => startOf(fromWindow) <= fromMs);
      if (view === undefined || view.number < (current.view?.number ?? 0) || isWhole(current, view)) continue;
      const holders = holdersOf(view, windowOf(fromMs));
      const followed = holders.length > 0 && widens(this.#self, current.followed, view) ? current.followed : view;
      const next = { fromMs, view, followed, holders };
      if (isSameShare(next, current)) continue;
      if (fromMs === nowMs && view !== current.view) this.#keptSinceMs = nowMs;
      assert(
        holders.every((holder) => holder.view.number < view.number),
        "a share waits only for older views",
      );
      steps.push(next);
    }
    this.#steps = steps.filter((_, i) => i + 1 >= steps.length || steps[i + 1]!.fromMs > nowMs - PAST_SHARES_MS);
    const isSame = (step: Step, i: number): boolean =>
      step.fromMs === before[i]!.fromMs && isSameShare(step, before[i]!);
    return this.#steps.length !== before.length || !this.#steps.every(isSame);
  }

  /** Returns this agent's part of the load over time, for the load engine. The first segment also covers earlier times. */
  segments(): Segment[] {
    return this.#steps.map((step) => ({ fromMs: step.fromMs, stripe: stripeOfShare(this.#self, step) }));
  }
}

/** Returns the times at which the share can change: now, the start of the next window, and the start of each future view. */
function instantsOf(views: readonly AgreedView[], nowMs: number): number[] {
  const starts = views.map((view) => startOf(view.fromWindow)).filter((ms) => ms > nowMs);
  return [...new Set([nowMs, startOf(windowOf(nowMs) + 1), ...starts])].sort((a, b) => a - b);
}

/** Returns true if `share` is this agent's full stripe in `view`. Once this is true for a view, it stays true. */
function isWhole(share: Share, view: AgreedView): boolean {
  return share.view === view && share.holders.length === 0;
}

function isSameShare(a: Share, b: Share): boolean {
  const isSameHolder = ({ id, view }: Holder, i: number): boolean =>
    id === b.holders[i]!.id && view === b.holders[i]!.view;
  if (a.view !== b.view || a.followed !== b.followed) return false;
  return a.holders.length === b.holders.length && a.holders.every(isSameHolder);
}
