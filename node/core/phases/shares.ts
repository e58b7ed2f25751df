// Computes this agent's share of a run, which depends on its zones and leaves out unready members. All members know the
// same views, zones and unready members, so every iteration still has exactly one owner.

import type { Segment } from "../../plan/schedule/schedule.ts";
import { EMPTY_STRIPE, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Agreement } from "../agreement/agreement.ts";
import { type StripeIn, stripeOfShare, type Share } from "../agreement/lease/share.ts";
import { assert } from "../assert.ts";
import { NEVER } from "../limits.ts";
import { groupsIn, knowsZones, stripesIn, type Zoning } from "../membership/run-stripes.ts";
import type { Absence, MemberId } from "../records.ts";
import { absentAt } from "../runs/phase-record.ts";
import type { AgreedView } from "../view/view.ts";

/**
 * Returns the part of the load of member `self` from `sinceMs` on. It is empty before `readyFromMs` and during `absences`.
 * The first segment begins later if the agreement has forgotten the earlier shares.
 */
export function segmentsWithout(
  absences: readonly Absence[],
  self: MemberId,
  readyFromMs: number,
  agreement: Pick<Agreement, "segments" | "steps">,
  sinceMs: number,
  zoning: Zoning,
): Segment[] {
  const plain = agreement.segments();
  const firstMs = Math.max(plain[0]!.fromMs, sinceMs);
  const steps = agreement.steps();
  const segments: Segment[] = [];
  for (const fromMs of instantsFrom(firstMs, [{ fromMs: readyFromMs }, ...plain, ...absences])) {
    const step = steps.findLast((one) => one.fromMs <= fromMs) ?? steps[0]!;
    const absent = absentAt(absences, fromMs);
    const hasShare = fromMs >= readyFromMs && isComputable(step, zoning);
    const stripe = hasShare ? stripeOfShare(self, step, stripesWithout(absent, zoning)) : EMPTY_STRIPE;
    assert(stripe.width === 0 || !absent.has(self), "a member that is absent from a run has no share of it");
    const last = segments.at(-1)?.stripe;
    if (stripe.low !== last?.low || stripe.width !== last.width) segments.push({ fromMs, stripe });
  }
  return segments;
}

/** Returns `firstMs` and all later instants at which one of the periods begins or ends, in order. */
export function instantsFrom(firstMs: number, periods: readonly { fromMs: number; untilMs?: number }[]): number[] {
  const all = new Set(periods.flatMap(({ fromMs, untilMs = NEVER }) => [fromMs, untilMs]));
  return [firstMs, ...[...all].filter((atMs) => atMs > firstMs && atMs < NEVER).sort((a, b) => a - b)];
}

/** Returns false while the zone of any member is unknown, because a guess could give an iteration two owners. */
export function isComputable({ view, followed, holders }: Share, zoning: Zoning): boolean {
  const views = new Set([view, followed, ...holders.map((holder) => holder.view)]);
  return views.values().every((one) => one === null || knowsZones(one, zoning));
}

export function stripesWithout(absent: ReadonlySet<MemberId>, zoning: Zoning): StripeIn {
  const byView = new Map<AgreedView, readonly Stripe[]>();
  return (view, member) => {
    const stripes = byView.getOrInsertComputed(view, () => stripesIn(view, groupsIn(view, absent, zoning)));
    return stripes[view.positionOf(member)] ?? EMPTY_STRIPE;
  };
}
