// Computes the stripe (the part of the load) that a member may send while a new view replaces older ones.
//
// A new view moves nearly all stripes, and the members learn of it at different times. A member therefore leaves out of
// its new stripe whatever another member may still send under an older view. So no iteration is started twice.

import { EMPTY_STRIPE, overlaps, type Stripe, widestGap } from "../../../plan/schedule/stripe.ts";
import { assert } from "../../assert.ts";
import type { MemberId } from "../../records.ts";
import type { AgreedView } from "../../view/view.ts";

/** Rounding can make equal stripes differ in width by 1. Such a difference does not count as growth. */
const ROUNDING = 1;

/** A member that may still be sending the load that an older view gave it. */
export interface Holder {
  readonly id: MemberId;
  readonly view: AgreedView;
}

export interface Share {
  /** The newest view in effect, or null if this agent knows none. */
  readonly view: AgreedView | null;
  /** Equals `view`, except that it stays at the previous view while this agent waits for `holders` to release load. */
  readonly followed: AgreedView | null;
  readonly holders: readonly Holder[];
}

/** Returns a member's stripe in a view. A run that some members do not take part in divides the load differently. */
export type StripeIn = (view: AgreedView, id: MemberId) => Stripe;

const plainStripe: StripeIn = (view, id) => view.stripeOf(id);

export function stripeOfShare(self: MemberId, { view, holders }: Share, stripeIn = plainStripe): Stripe {
  if (view === null) return EMPTY_STRIPE;
  const wanted = stripeIn(view, self);
  if (holders.length === 0) return wanted;
  const taken = holders.map((holder) => stripeIn(holder.view, holder.id));
  const free = widestGap(wanted, taken);
  const isApart = (stripe: Stripe): boolean => !overlaps(stripe, free);
  assert(taken.every(isApart), "a share leaves out the stripes that other members may still use");
  return free;
}

/** Returns true if a member's stripe is wider in the view `to` than in the view `from`. */
export function widens(id: MemberId, from: AgreedView | null, to: AgreedView): boolean {
  return to.stripeOf(id).width > (from === null ? 0 : from.stripeOf(id).width + ROUNDING);
}
