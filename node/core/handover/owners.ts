// Finds the member that should now hold a VU's ranges, which are the iterations or table rows that the VU has left.

import { EMPTY_STRIPE, overlaps, owns, position, type Stripe } from "../../plan/schedule/stripe.ts";
import { assert } from "../assert.ts";
import type { Membership } from "../membership/membership.ts";
import { type Group, groupsIn, stripesIn, zoningOf } from "../membership/run-stripes.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { absentAt } from "../runs/phase-record.ts";
import { canRead } from "../view/levels.ts";

/** Returns true if the agent may take over iterations of a run: it is a member, is not leaving, and can run the plan. */
export function isRecipient({ agreement, members }: Membership, id: MemberId, run: RunRecord): boolean {
  const member = agreement.view.memberOf(id);
  if (member === undefined || !canRead(member, run) || agreement.isExcluded(id)) return false;
  return members.get(id)?.state === "alive";
}

type Zone = Group & { readonly recipients: readonly MemberId[]; readonly isOwn: boolean };

export class Owners {
  /** The other members that may take over iterations of this run. */
  readonly recipients: readonly MemberId[];
  readonly #self: MemberId;
  readonly #ids: readonly MemberId[];
  readonly #isRecipient: readonly boolean[];
  readonly #stripes: readonly Stripe[];
  /** The members of each zone, and those of them that may take over iterations. A VU never leaves its zone. */
  readonly #groups: readonly Zone[];
  /** True if this agent can still run iterations itself. */
  readonly staysHere: boolean;

  /** `isClosed` is true if this agent will start no more iterations of the run. */
  constructor(membership: Membership, run: RunRecord, isClosed: boolean, nowMs: number) {
    const { control, spec } = run;
    const { chain, view: newest } = membership.agreement;
    const view = chain.inEffectAt(nowMs);
    const absent = absentAt(control.absences ?? [], nowMs);
    this.#self = membership.self;
    this.#ids = view.ids;
    this.#isRecipient = view.ids.map((id) => id !== this.#self && !absent.has(id) && isRecipient(membership, id, run));
    const zoning = zoningOf(spec, membership.members);
    this.#groups = groupsIn(view, absent, zoning).map((group, i) => ({
      ...group,
      recipients: group.positions.filter((at) => this.#isRecipient[at]).map((at) => view.ids[at]!),
      isOwn: spec.plan.zones === undefined || spec.plan.zones[i]!.name === membership.own().zone,
    }));
    this.recipients = this.#groups.flatMap(({ recipients }) => recipients);
    this.#stripes = stripesIn(view, this.#groups);
    // Check the newest view too, because a newcomer whose clock is slightly behind may already be receiving iterations.
    const isMember = view.has(this.#self) || newest.has(this.#self);
    this.staysHere = !isClosed && isMember && !absent.has(this.#self);
  }

  /**
   * Returns the member that should get a VU's remaining iterations, or null if this agent keeps them. Normally that is
   * the VU's owner. If the owner cannot take them, this agent keeps them if it can run them, or else picks another
   * member.
   */
  destinationOf(place: number): MemberId | null {
    const { positions, recipients, isOwn } = this.#groupOf(place);
    const owner = this.#ownerAmong(positions, place);
    if (owner !== undefined && this.#isRecipient[owner]) return this.#ids[owner]!;
    return this.staysHere && isOwn ? null : (recipients[place % recipients.length] ?? null);
  }

  ownerOf(place: number): MemberId | undefined {
    return this.#ids[this.#ownerAmong(this.#groupOf(place).positions, place) ?? -1];
  }

  /** Returns the members that own a part of `stripe`. */
  ownersOf(stripe: Stripe): MemberId[] {
    return this.#ids.filter((_, at) => overlaps(this.#stripes[at]!, stripe));
  }

  stripeOf(id: MemberId): Stripe {
    return this.#stripes[this.#ids.indexOf(id)] ?? EMPTY_STRIPE;
  }

  #groupOf(place: number): Zone {
    const group = this.#groups.find(({ stripe }) => owns(stripe, place));
    assert(group !== undefined, "the zones of a run cover the whole circle");
    return group;
  }

  #ownerAmong(positions: readonly number[], place: number): number | undefined {
    const at = position(place);
    let [low, high] = [0, positions.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      const stripe = this.#stripes[positions[middle]!]!;
      if (stripe.low + stripe.width > at) high = middle;
      else low = middle + 1;
    }
    return positions[low];
  }

  /** Returns false for a VU of another zone. This agent may back up that VU's iterations but must not run them. */
  isInOwnZone(place: number): boolean {
    return this.#groups.some(({ stripe, isOwn }) => isOwn && owns(stripe, place));
  }
}
