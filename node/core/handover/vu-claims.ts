// Tells the new owner of a VU when the VU's iteration on another agent has ended (plan/schedule/moving-vus.ts).
//
// An agent whose stripe changes *asks* the earlier owners of its new stripe which of those VUs they still run. It starts
// no VU that it has gained until all have answered, and none that an answer *claims*. An iteration can outlast several
// changes, so an agent also sends its claims unasked to the present and the next owner of those VUs.

import {
  hasAny,
  type Holds,
  isSameLists,
  joinLists,
  NO_WAITS,
  NOTHING_HELD,
  StripeChanges,
  type VuLists,
} from "../../plan/schedule/moving-vus.ts";
import type { Segment, Waits } from "../../plan/schedule/schedule.ts";
import { EMPTY_STRIPE, owns, type Stripe } from "../../plan/schedule/stripe.ts";
import { placeOf, turnsOf, VU_LEVEL } from "../../plan/schedule/vu-turns.ts";
import type { Claim } from "../frame.ts";
import { CLAIMS, DRAIN_MS, NEVER, startOf } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, MemberRecord, RunRecord } from "../records.ts";
import { canRun } from "../view/levels.ts";
import { Owners } from "./owners.ts";

/** What this agent has exchanged with one member. */
interface Peer {
  heard: Claim | null;
  heardAtMs: number;
  /** The member's latest question. `isReplyDue` is true from its arrival until the next message to that member. */
  question: Pick<Claim, "askedMs" | "stripe">;
  isReplyDue: boolean;
  sent: Claim | null;
  sentAtMs: number;
}

const NO_QUESTION = { askedMs: 0, stripe: EMPTY_STRIPE };

export class VuClaims {
  readonly #membership: Membership;
  readonly #out: Outbox;
  #changes: StripeChanges | null = null;
  /** The engine's latest report. */
  #holds: Holds = NOTHING_HELD;
  /** The earlier owners have answered for all changes of this agent's stripe up to this time. */
  #answeredMs = Number.NEGATIVE_INFINITY;
  #isRemoved = false;
  #assigned: Waits = NO_WAITS;
  #sequence = 0;
  readonly #peers = new Map<MemberId, Peer>();
  /** The swarm time at which `turn` must be called next. */
  nextMs = NEVER;

  constructor(membership: Membership, out: Outbox) {
    this.#membership = membership;
    this.#out = out;
  }

  /** Notes the segments of a new assignment, and returns what the engine must wait for. */
  assign(startAtMs: number, segments: readonly Segment[]): Waits {
    if (this.#changes?.startAtMs !== startAtMs) {
      this.#changes = new StripeChanges(startAtMs);
      this.#holds = { sinceMs: startAtMs, vus: [] };
    }
    this.#changes.follow(segments);
    return (this.#assigned = this.#waits());
  }

  report(holds: Holds): void {
    this.#holds = holds;
  }

  hear(from: MemberId, claim: Claim, nowMs: number): void {
    const peer = this.#peerOf(from);
    if (claim.sequence <= (peer.heard?.sequence ?? 0)) return;
    peer.heard = claim;
    peer.heardAtMs = nowMs;
    if (claim.askedMs === 0) return;
    peer.question = claim;
    peer.isReplyDue = true;
  }

  /** Sends the questions and claims that are due. Returns true if the engine needs a new assignment. */
  turn(run: RunRecord, nowMs: number): boolean {
    const { agreement } = this.#membership;
    const isMember = agreement.isMember() && agreement.chain.inEffectAt(nowMs).has(this.#membership.self);
    this.#isRemoved = !isMember && this.#membership.own().state !== "left" && hasAny(this.#holds.vus);
    for (const [id, { heard, heardAtMs }] of this.#peers) {
      const isSilent = heard !== null && nowMs >= heardAtMs + CLAIMS.maxSilenceMs && hasAny(heard.vus);
      if (isSilent || this.#isGone(id, nowMs)) this.#peers.delete(id);
    }
    this.nextMs = NEVER;
    this.#send(run, this.#awaited(run, nowMs), nowMs);
    const [before, { fromMs, vus, isRemoved }] = [this.#assigned, this.#waits()];
    return fromMs !== before.fromMs || isRemoved !== before.isRemoved || !isSameLists(vus, before.vus);
  }

  #waits(): Waits {
    const vus = joinLists([...this.#peers.values()].map(({ heard }) => heard?.vus ?? []));
    const fromMs = this.#changes?.nextMs(this.#answeredMs) ?? NEVER;
    return { fromMs, vus, ...(this.#isRemoved && { isRemoved: true }) };
  }

  /** Advances `#answeredMs`, and returns the members whose answer for the next change is missing. */
  #awaited(run: RunRecord, nowMs: number): Set<MemberId> {
    for (;;) {
      const changeMs = this.#changes?.nextMs(this.#answeredMs) ?? NEVER;
      if (changeMs === NEVER) return new Set();
      const { chain } = this.#membership.agreement;
      // A stripe may be gained seconds after the view that grants it, so the owners in earlier views count too.
      const viewsMs = chain.all().map(({ fromWindow }) => startOf(fromWindow));
      const instants = new Set([changeMs, ...viewsMs.filter((ms) => ms < changeMs && ms > changeMs - CLAIMS.pastMs)]);
      const stripe = this.#changes!.stripeAt(changeMs);
      const earlier = [...instants].flatMap((ms) => new Owners(this.#membership, run, false, ms - 1).ownersOf(stripe));
      // A member that left at an earlier change may have exited. If it has not, it sends its claims unasked.
      const hasLeft = (record?: MemberRecord): boolean => record?.state === "left" && record.untilMs < changeMs;
      const isAwaited = (id: MemberId): boolean =>
        this.#takesPart(id, nowMs) &&
        !hasLeft(this.#membership.members.get(id)) &&
        (this.#peers.get(id)?.heard?.atMs ?? 0) < changeMs;
      const awaited = new Set(nowMs < changeMs + CLAIMS.maxSilenceMs ? earlier.filter(isAwaited) : []);
      if (nowMs < changeMs) this.nextMs = changeMs;
      if (nowMs < changeMs || awaited.size > 0) return awaited;
      this.#answeredMs = changeMs;
    }
  }

  #send(run: RunRecord, awaited: ReadonlySet<MemberId>, nowMs: number): void {
    const { sinceMs, vus } = this.#holds;
    const atMs = Math.min(nowMs, (this.#changes?.nextMs(sinceMs) ?? NEVER) - 1);
    const turns = run.spec.plan.scenarios.map((_, scenario) => turnsOf(run.spec.plan, scenario, run.spec.level));
    // The last owner of a VU still gets the claim for a moment, because its clock or its threads may be behind.
    const instants = hasAny(vus) ? [nowMs - CLAIMS.repeatMs, nowMs, nowMs + CLAIMS.pastMs] : [];
    const owners = instants.map((ms) => new Owners(this.#membership, run, false, ms));
    const ids = owners.flatMap((at) =>
      vus.flatMap((list, i) => list.flatMap((vu) => at.ownerOf(placeOf(vu, turns[i])) ?? [])),
    );
    for (const id of new Set([...awaited, ...ids])) if (this.#takesPart(id, nowMs)) this.#peerOf(id);
    const changeMs = this.#changes?.nextMs(this.#answeredMs) ?? NEVER;
    for (const [id, peer] of this.#peers) {
      const { question, heard, sent } = peer;
      const stripes: Stripe[] = [question.stripe, ...owners.map((at) => at.stripeOf(id))];
      const claimed: VuLists = vus.map((list, scenario) =>
        list
          .filter((vu) => stripes.some((stripe) => owns(stripe, placeOf(vu, turns[scenario]))))
          .slice(0, CLAIMS.maxVus),
      );
      // Ask a member with claims again if it falls silent, because the message that ended them may have been lost.
      const isStale = heard !== null && hasAny(heard.vus) && nowMs >= peer.heardAtMs + 2 * CLAIMS.repeatMs;
      const askedMs = awaited.has(id) ? changeMs : isStale ? nowMs : 0;
      const isAnswer = question.askedMs <= atMs && (peer.isReplyDue || (sent?.atMs ?? 0) < question.askedMs);
      const isNew = !isSameLists(claimed, sent?.vus ?? []) || (awaited.has(id) && sent?.askedMs !== askedMs);
      const isOpen = askedMs > 0 || hasAny(claimed);
      if (isAnswer || isNew || (isOpen && nowMs >= peer.sentAtMs + CLAIMS.repeatMs)) {
        const stripe = askedMs > 0 ? (this.#changes?.stripeAt(askedMs) ?? EMPTY_STRIPE) : EMPTY_STRIPE;
        // The time keeps the numbers rising when this agent restarts as the same member.
        this.#sequence = Math.max(this.#sequence + 1, Math.floor(nowMs));
        peer.sent = { run: run.spec.id, sequence: this.#sequence, atMs, vus: claimed, askedMs, stripe };
        peer.sentAtMs = nowMs;
        peer.isReplyDue = false;
        this.#out.send(id, { claim: peer.sent });
      }
      if (question.askedMs > nowMs) this.nextMs = Math.min(this.nextMs, question.askedMs);
      if (isOpen || hasAny(heard?.vus ?? [])) this.nextMs = Math.min(this.nextMs, nowMs + CLAIMS.repeatMs);
    }
  }

  /** Agents of the previous release neither answer nor wait. */
  #takesPart(id: MemberId, nowMs: number): boolean {
    const { agreement, self } = this.#membership;
    const member = agreement.chain.newestWith(id)?.memberOf(id);
    return id !== self && member !== undefined && canRun(member, { level: VU_LEVEL }) && !this.#isGone(id, nowMs);
  }

  /** Returns true once a former member can send nothing more: it has exited, or has lost its lease. */
  #isGone(id: MemberId, nowMs: number): boolean {
    const { agreement, members } = this.#membership;
    if (agreement.view.has(id) || agreement.chain.inEffectAt(nowMs).has(id)) return false;
    const record = members.get(id);
    return record?.state === "left" ? nowMs >= record.untilMs + DRAIN_MS : !agreement.isHolder(id, nowMs);
  }

  #peerOf(id: MemberId): Peer {
    const known = { heard: null, heardAtMs: 0, question: NO_QUESTION, isReplyDue: false, sent: null, sentAtMs: 0 };
    return this.#peers.getOrInsert(id, known);
  }
}
