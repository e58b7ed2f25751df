// Computes this agent's share of a run from which some members are absent. The other members divide the whole circle
// by their weights. All of them know the same views and the same absences, so every arrival still has one owner.

import type { Segment } from "../../plan/schedule/schedule.ts";
import { cut, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Agreement } from "../agreement/agreement.ts";
import { EXCESS, PAST_SHARES_MS, RETURN_LEAD_MS, startOf } from "../limits.ts";
import type { Absence, MemberId } from "../records.ts";
import type { AgreedView } from "../view/view.ts";

const EMPTY_STRIPE: Stripe = { low: 0, width: 0 };

/** Returns the segments of `self`, which has no share before `readyFromMs`. */
export function segmentsWithout(
  absences: readonly Absence[],
  self: MemberId,
  readyFromMs: number,
  agreement: Pick<Agreement, "segments" | "followed" | "chain">,
  nowMs: number,
): Segment[] {
  const plain = agreement.segments();
  const firstMs = Math.max(plain[0]!.fromMs, nowMs - PAST_SHARES_MS);
  if (absences.length === 0 && readyFromMs <= firstMs) return plain;
  const views = agreement.chain.all();
  const instants = [
    readyFromMs,
    ...plain.map(({ fromMs }) => fromMs),
    ...absences.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]),
    ...views.flatMap(({ fromWindow }) => [startOf(fromWindow), startOf(fromWindow) + RETURN_LEAD_MS]),
  ].filter((atMs) => atMs > firstMs && atMs < Number.POSITIVE_INFINITY);
  const segments: Segment[] = [];
  for (const fromMs of [firstMs, ...new Set(instants.sort((a, b) => a - b))]) {
    const followed = fromMs < readyFromMs ? null : agreement.followed(fromMs);
    const absent = new Set(
      absences.filter((one) => one.fromMs <= fromMs && fromMs < one.untilMs).map((one) => one.member),
    );
    const stripe = followed === null ? EMPTY_STRIPE : safeStripe(self, followed, views, absent, fromMs);
    const last = segments.at(-1)?.stripe;
    if (stripe.low !== last?.low || stripe.width !== last.width) segments.push({ fromMs, stripe });
  }
  return segments;
}

/**
 * Returns the stripe under the followed view, or a narrower one while that could overlap another member's. The
 * agreement orders the shrinking and growing of plain shares, and a view that also changes the absent members' weight
 * may move a share of the run the other way. Such a share shrinks as soon as the view is in effect, and grows only after
 * a whole lease.
 */
function safeStripe(
  self: MemberId,
  followed: AgreedView,
  views: readonly AgreedView[],
  absent: ReadonlySet<MemberId>,
  atMs: number,
): Stripe {
  if (absent.size === 0) return followed.stripeOf(self);
  const stripeIn = (view: AgreedView): Stripe =>
    cut(view.members.map(({ id, weight }) => (absent.has(id) ? 0 : weight)))[view.positionOf(self)] ?? EMPTY_STRIPE;
  const grows = (from: Stripe, to: Stripe): boolean => to.width > from.width * (1 + EXCESS);
  const candidates = [stripeIn(followed)];
  views.forEach((view, i) => {
    const [sinceMs, before] = [atMs - startOf(view.fromWindow), views[i - 1]];
    if (sinceMs < 0) return;
    if (view.number > followed.number) candidates.push(stripeIn(view));
    else if (before !== undefined && sinceMs < RETURN_LEAD_MS && !grows(before.stripeOf(self), view.stripeOf(self))) {
      const old = stripeIn(before);
      if (grows(old, stripeIn(view))) candidates.push(old);
    }
  });
  return candidates.reduce((narrowest, one) => (one.width < narrowest.width ? one : narrowest));
}
