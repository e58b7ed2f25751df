// The timeline records which view determines this agent's share at each time: recent past, present and planned future.

import type { Segment } from "../../../plan/schedule/schedule.ts";
import { PAST_SHARES_MS, startOf } from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { AgreedView } from "../../view/view.ts";

const EMPTY_STRIPE = { low: 0, width: 0 } as const;
/**
 * Equal shares can differ by one unit of the circle because of rounding. Such a gain does not count as growth, so the
 * member switches views together with the other members.
 */
const ROUNDING = 1;

interface Step {
  readonly fromMs: number;
  /** Null means that this agent has no share. */
  readonly view: AgreedView | null;
}

export class Timeline {
  readonly #self: MemberId;
  /** The steps are sorted by time. Future steps are only a plan, and `plan` recomputes them on every call. */
  #steps: Step[];

  constructor(self: MemberId) {
    this.#self = self;
    this.#steps = [{ fromMs: Number.NEGATIVE_INFINITY, view: null }];
  }

  /**
   * Returns the view that this agent follows at the given time. The first step also covers all earlier times, because
   * swarm time can jump back when an agent rejoins its lineage.
   */
  at(nowMs: number): AgreedView | null {
    return this.stepAt(nowMs).view;
  }

  stepAt(nowMs: number): Step {
    return this.#steps.findLast((step) => step.fromMs <= nowMs) ?? this.#steps[0]!;
  }

  /** Returns the time of the next planned step, or Infinity if there is none. */
  nextMs(nowMs: number): number {
    return this.#steps.find((step) => step.fromMs > nowMs)?.fromMs ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Recomputes the future steps and returns true if they changed. A share shrinks as soon as its view takes effect. A
   * share grows only at the start of a window, to the newest view in effect that `mayGrow` allows.
   */
  plan(views: readonly AgreedView[], nowMs: number, mayGrow: (view: AgreedView, window: number) => boolean): boolean {
    const before = this.#steps;
    const last = before.at(-1)!;
    // This agent already follows the newest view, so there is nothing to plan.
    if (before.length === 1 && last.fromMs <= nowMs && last.view === views.at(-1)) return false;
    const steps = before.filter((step, i) => i === 0 || step.fromMs <= nowMs);
    let current = steps.at(-1)!.view;
    const nextWindow = Math.floor(nowMs / startOf(1)) + 1;
    for (const atMs of this.#instants(views, nowMs, nextWindow)) {
      const next = this.#follow(views, current, atMs, nowMs, mayGrow);
      if (next === current) continue;
      current = next;
      steps.push({ fromMs: atMs, view: current });
    }
    this.#steps = steps.filter((_, i) => i + 1 >= steps.length || steps[i + 1]!.fromMs > nowMs - PAST_SHARES_MS);
    return this.#steps.length !== before.length || this.#steps.some((step, i) => !isSame(step, before[i]!));
  }

  /** Returns the steps as stripe segments for the load engine. The first segment also covers all earlier times. */
  segments(): Segment[] {
    return this.#steps.map(({ fromMs, view }) => ({ fromMs, stripe: view?.stripeOf(this.#self) ?? EMPTY_STRIPE }));
  }

  /**
   * Returns the times at which the share can change: now, the start of the next window, and the start of each future
   * view.
   */
  #instants(views: readonly AgreedView[], nowMs: number, nextWindow: number): number[] {
    const starts = views.map((view) => startOf(view.fromWindow)).filter((ms) => ms > nowMs);
    return [...new Set([nowMs, startOf(nextWindow), ...starts])].sort((a, b) => a - b);
  }

  #follow(
    views: readonly AgreedView[],
    current: AgreedView | null,
    atMs: number,
    nowMs: number,
    mayGrow: (view: AgreedView, window: number) => boolean,
  ): AgreedView | null {
    let followed = current;
    for (const view of views) {
      if (startOf(view.fromWindow) > atMs || view.number <= (followed?.number ?? 0)) continue;
      if (this.#width(view) <= this.#width(followed) + (followed === null ? 0 : ROUNDING)) followed = view;
    }
    const newer = views.filter((view) => startOf(view.fromWindow) <= atMs && view.number > (followed?.number ?? 0));
    // Members grow their shares only at the start of a window, so that no arrival has two owners. The only member of a
    // view may grow at once.
    if (newer.length === 0 || (atMs === nowMs && newer.at(-1)!.size > 1)) return followed;
    // If the newest view is not allowed yet, an older one is used. Members that missed the newest view follow that one
    // too, so the stripes do not overlap. The share must not exceed what this agent acknowledged in any newer view.
    let acknowledgedWidth = Number.POSITIVE_INFINITY;
    for (const view of newer.reverse()) {
      const width = this.#width(view);
      if (width <= acknowledgedWidth + ROUNDING && mayGrow(view, Math.floor(atMs / startOf(1)))) return view;
      acknowledgedWidth = Math.min(acknowledgedWidth, width);
    }
    return followed;
  }

  #width(view: AgreedView | null): number {
    return view?.stripeOf(this.#self).width ?? 0;
  }
}

function isSame(a: Step, b: Step): boolean {
  return a.fromMs === b.fromMs && a.view === b.view;
}
