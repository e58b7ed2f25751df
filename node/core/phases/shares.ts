// Computes this agent's share of a run from which some members are absent. The other members divide the whole circle
// by their weights. All of them know the same views and the same absences, so every arrival still has one owner.

import type { Segment } from "../../plan/schedule/schedule.ts";
import { cut, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Agreement } from "../agreement/agreement.ts";
import { type StripeIn, stripeOfShare } from "../agreement/lease/share.ts";
import { PAST_SHARES_MS } from "../limits.ts";
import type { Absence, MemberId } from "../records.ts";
import type { AgreedView } from "../view/view.ts";

const EMPTY_STRIPE: Stripe = { low: 0, width: 0 };

/** Returns the segments of `self`, which has no share before `readyFromMs`. */
export function segmentsWithout(
  absences: readonly Absence[],
  self: MemberId,
  readyFromMs: number,
  agreement: Pick<Agreement, "segments" | "steps">,
  nowMs: number,
): Segment[] {
  const plain = agreement.segments();
  const firstMs = Math.max(plain[0]!.fromMs, nowMs - PAST_SHARES_MS);
  if (absences.length === 0 && readyFromMs <= firstMs) return plain;
  const steps = agreement.steps();
  const instants = [
    readyFromMs,
    ...plain.map(({ fromMs }) => fromMs),
    ...absences.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]),
  ].filter((atMs) => atMs > firstMs && atMs < Number.POSITIVE_INFINITY);
  const segments: Segment[] = [];
  for (const fromMs of [firstMs, ...new Set(instants.sort((a, b) => a - b))]) {
    const step = steps.findLast((one) => one.fromMs <= fromMs) ?? steps[0]!;
    const absent = new Set(
      absences.filter((one) => one.fromMs <= fromMs && fromMs < one.untilMs).map((one) => one.member),
    );
    const stripe = fromMs < readyFromMs ? EMPTY_STRIPE : stripeOfShare(self, step, stripesWithout(absent));
    const last = segments.at(-1)?.stripe;
    if (stripe.low !== last?.low || stripe.width !== last.width) segments.push({ fromMs, stripe });
  }
  return segments;
}

function stripesWithout(absent: ReadonlySet<MemberId>): StripeIn {
  const byView = new Map<AgreedView, readonly Stripe[]>();
  return (view, member) => {
    if (!byView.has(view)) byView.set(view, cut(view.members.map(({ id, weight }) => (absent.has(id) ? 0 : weight))));
    return byView.get(view)![view.positionOf(member)] ?? EMPTY_STRIPE;
  };
}
