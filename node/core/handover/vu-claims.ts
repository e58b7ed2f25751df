// Tells the new owner of a VU when the VU's iteration on another agent has ended. This is step 5 of
// plan/schedule/vu-ownership.ts.
//
// An agent whose stripe changes *asks* the earlier owners of its new stripe which of those VUs they still run. It starts
// no VU that it has gained until all have answered, and none that an answer *claims*. An iteration can outlast several
// changes, so an agent also sends its claims unasked to the present and the next owner of those VUs.
//
// For example, VU 4 moves from A to B at 10.0 s, in an iteration that lasts until 12.3 s.
//
//    8.2  B learns of the change, and asks A what it will run of that stripe at 10.0.
//   10.0  A's threads have followed the change and report VU 4. A answers with a claim of it. B starts its other VUs.
//   10.5  A repeats the claim, as it does every half second. If A crashed, its claim would end with its lease.
//   12.3  A's thread reports that it holds nothing. A sends an empty claim, and B starts VU 4.

import {
  hasAny,
  HeldVus,
  type Holds,
  isSameLists,
  joinLists,
  NO_WAITS,
  NOTHING_HELD,
  StripeChanges,
} from "../../plan/schedule/moving-vus.ts";
import type { Segment, Waits } from "../../plan/schedule/schedule.ts";
import { EMPTY_STRIPE, isSpread, owns, type Stripe } from "../../plan/schedule/stripe.ts";
import { placeOf, turnsOf, vusIn } from "../../plan/schedule/vu-turns.ts";
import { assert } from "../assert.ts";
import type { Claim } from "../frame.ts";
import { CLAIMS, DRAIN_MS, NEVER, startOf } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { spreadOf } from "../runs/decision-record.ts";
import { Owners } from "./owners.ts";

/** What this agent has exchanged with one member. */
interface Peer {
  heard: Claim | null;
  heardAtMs: number;
  readonly held: HeldVus;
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

  /** Returns the stripe that the engine has been assigned for an instant. */
  stripeAt(atMs: number): Stripe {
    return this.#changes?.stripeAt(atMs) ?? EMPTY_STRIPE;
  }

  report(holds: Holds): void {
    this.#holds = holds;
  }

  hear(from: MemberId, claim: Claim, nowMs: number): void {
    const peer = this.#peerOf(from);
    if (claim.sequence <= (peer.heard?.sequence ?? 0)) return;
    peer.heard = claim;
    peer.heardAtMs = nowMs;
    peer.held.take(claim.atMs, claim.vus);
    if (claim.askedMs === 0) return;
    peer.question = claim;
    peer.isReplyDue = true;
  }

  /** Sends the questions and claims that are due. Returns true if the engine needs a new assignment. */
  turn(run: RunRecord, nowMs: number): boolean {
    const { agreement } = this.#membership;
    const isMember = agreement.isMember() && agreement.chain.inEffectAt(nowMs).has(this.#membership.self);
    const mayHoldVus = hasAny(this.#holds.vus) || this.#unreportedMs() <= nowMs;
    this.#isRemoved = !isMember && this.#membership.own().state !== "left" && mayHoldVus;
    for (const [id, { heard, heardAtMs }] of this.#peers) {
      const isSilent = heard !== null && nowMs >= heardAtMs + CLAIMS.maxSilenceMs && hasAny(heard.vus);
      if (isSilent || this.#isGone(id, nowMs)) this.#peers.delete(id);
    }
    this.nextMs = NEVER;
    this.#send(run, this.#awaited(run, nowMs), nowMs);
    const before = this.#assigned;
    const { fromMs, vus, isRemoved } = this.#waits();
    return fromMs !== before.fromMs || isRemoved !== before.isRemoved || !isSameLists(vus, before.vus);
  }

  #waits(): Waits {
    const untilMs = this.#unreportedMs();
    const vus = joinLists([...this.#peers.values()].map(({ held }) => held.releaseBefore(untilMs)));
    const fromMs = this.#changes?.nextMs(this.#answeredMs) ?? NEVER;
    return { fromMs, vus, ...(this.#isRemoved && { isRemoved: true }) };
  }

  /** Advances `#answeredMs`, and returns the members whose answer for the next change is missing. */
  #awaited(run: RunRecord, nowMs: number): Set<MemberId> {
    for (;;) {
      const changeMs = this.#unansweredMs();
      if (changeMs === NEVER) return new Set();
      const hasGivenUp = nowMs >= changeMs + CLAIMS.maxSilenceMs;
      const earlier = hasGivenUp ? [] : this.#earlierOwners(run, changeMs);
      const awaited = new Set(earlier.filter((id) => this.#owesAnswer(id, changeMs, nowMs)));
      if (nowMs < changeMs) this.nextMs = changeMs;
      if (nowMs < changeMs || awaited.size > 0) return awaited;
      assert(changeMs > this.#answeredMs, "changes of the stripe are answered in order");
      this.#answeredMs = changeMs;
    }
  }

  /** Returns the time of the first change of this agent's stripe for which answers are missing. */
  #unansweredMs(): number {
    return this.#changes?.nextMs(this.#answeredMs) ?? NEVER;
  }

  /** Returns the time of the first change of this agent's stripe after the engine's report, which is valid until then. */
  #unreportedMs(): number {
    return this.#changes?.nextMs(this.#holds.sinceMs) ?? NEVER;
  }

  /** Returns the latest time for which the engine's report holds. It lies in the past while arrivals are overdue. */
  #reportedMs(nowMs: number): number {
    return Math.min(nowMs, this.#unreportedMs() - 1);
  }

  /** Returns the members that may have run the VUs which this agent owns from `changeMs` on. */
  #earlierOwners(run: RunRecord, changeMs: number): MemberId[] {
    const stripe = this.stripeAt(changeMs);
    // A stripe may be gained seconds after the view that grants it, so the owners in earlier views count too.
    const viewsMs = this.#membership.agreement.chain.all().map(({ fromWindow }) => startOf(fromWindow));
    const recentMs = viewsMs.filter((ms) => ms < changeMs && ms > changeMs - CLAIMS.pastMs);
    const spreadMs = spreadOf(run.control.decisions)?.fromMs ?? NEVER;
    const hasJustSpread = isSpread(stripe) && changeMs < spreadMs + CLAIMS.pastMs;
    const groups = hasJustSpread ? groupPlacesOf(run, stripe) : [];
    return [...new Set([changeMs, ...recentMs])].flatMap((ms) => {
      const owners = new Owners(this.#membership, run, false, ms - 1);
      const ids = [...owners.ownersOf(stripe), ...groups.flatMap((place) => owners.ownerOf(place) ?? [])];
      // An owner from before the run's start has run those VUs only if it missed a view. It is cheap to ask, but waiting
      // for one that has crashed would keep the VUs of living members idle.
      return ms > this.#changes!.startAtMs ? ids : ids.filter((id) => this.#membership.agreement.view.has(id));
    });
  }

  #owesAnswer(id: MemberId, changeMs: number, nowMs: number): boolean {
    if (!this.#takesPart(id, nowMs)) return false;
    // A member that left at an earlier change may have exited. If it has not, it sends its claims unasked.
    const record = this.#membership.members.get(id);
    if (record?.state === "left" && record.untilMs < changeMs) return false;
    return (this.#peers.get(id)?.heard?.atMs ?? 0) < changeMs;
  }

  #send(run: RunRecord, awaited: ReadonlySet<MemberId>, nowMs: number): void {
    const held = this.#holds.vus.map((vus, scenario) => vus.map((vu) => ({ vu, places: placesOf(run, scenario, vu) })));
    // The last owner of a VU still gets the claim for a moment, because its clock or its threads may be behind.
    // So does its owner at the time that the claim names, because that one takes a missing VU to be free.
    const instants = hasAny(this.#holds.vus)
      ? [this.#reportedMs(nowMs), nowMs - CLAIMS.repeatMs, nowMs, nowMs + CLAIMS.pastMs]
      : [];
    const owners = instants.map((ms) => new Owners(this.#membership, run, false, ms));
    const heldPlaces = held.flat().flatMap(({ places }) => places);
    const recipients = owners.flatMap((at) => heldPlaces.flatMap((place) => at.ownerOf(place) ?? []));
    for (const id of new Set([...awaited, ...recipients])) if (this.#takesPart(id, nowMs)) this.#peerOf(id);
    for (const [id, peer] of this.#peers) {
      const stripes = [peer.question.stripe, ...owners.map((at) => at.stripeOf(id))];
      const claimed = held.map((vus) => vusWithin(stripes, vus));
      this.#sendTo(id, { run: run.spec.id, vus: claimed }, awaited.has(id), nowMs);
    }
  }

  /** Sends a member its claim, and a question if `isAwaited`, unless there is nothing to answer, to add or to repeat. */
  #sendTo(id: MemberId, { run, vus }: Pick<Claim, "run" | "vus">, isAwaited: boolean, nowMs: number): void {
    const peer = this.#peerOf(id);
    const { question, heard, sent } = peer;
    const atMs = this.#reportedMs(nowMs);
    const hasClaims = hasAny(heard?.vus ?? []);
    // Ask a member with claims again if it falls silent, because the message that ended them may have been lost.
    const isStale = hasClaims && nowMs >= peer.heardAtMs + 2 * CLAIMS.repeatMs;
    let askedMs = isStale ? nowMs : 0;
    if (isAwaited) askedMs = this.#unansweredMs();
    const isUnanswered = peer.isReplyDue || (sent?.atMs ?? 0) < question.askedMs;
    const isAnswer = isUnanswered && question.askedMs <= atMs;
    const isNewClaim = !isSameLists(vus, sent?.vus ?? []);
    const isNewQuestion = isAwaited && sent?.askedMs !== askedMs;
    const isOpen = askedMs > 0 || hasAny(vus);
    const isRepeat = isOpen && nowMs >= peer.sentAtMs + CLAIMS.repeatMs;
    if (question.askedMs > nowMs) this.nextMs = Math.min(this.nextMs, question.askedMs);
    if (isOpen || hasClaims) this.nextMs = Math.min(this.nextMs, nowMs + CLAIMS.repeatMs);
    if (!isAnswer && !isNewClaim && !isNewQuestion && !isRepeat) return;
    const stripe = askedMs > 0 ? this.stripeAt(askedMs) : EMPTY_STRIPE;
    // The time keeps the numbers rising if this agent forgets the run, and its id is then used again.
    this.#sequence = Math.max(this.#sequence + 1, Math.floor(nowMs));
    assert(this.#sequence > (sent?.sequence ?? 0), "a newer claim has a higher number");
    peer.sent = { run, sequence: this.#sequence, atMs, vus, askedMs, stripe };
    peer.sentAtMs = nowMs;
    peer.isReplyDue = false;
    this.#out.send(id, { claim: peer.sent });
  }

  #takesPart(id: MemberId, nowMs: number): boolean {
    const { agreement, self } = this.#membership;
    return id !== self && agreement.chain.newestWith(id) !== undefined && !this.#isGone(id, nowMs);
  }

  /** Returns true once a former member can send nothing more: it has exited, or has lost its lease. */
  #isGone(id: MemberId, nowMs: number): boolean {
    const { agreement, members } = this.#membership;
    if (agreement.view.has(id) || agreement.chain.inEffectAt(nowMs).has(id)) return false;
    const record = members.get(id);
    return record?.state === "left" ? nowMs >= record.untilMs + DRAIN_MS : !agreement.isHolder(id, nowMs);
  }

  #peerOf(id: MemberId): Peer {
    return this.#peers.getOrInsertComputed(id, () => ({
      heard: null,
      heardAtMs: 0,
      held: new HeldVus(),
      question: NO_QUESTION,
      isReplyDue: false,
      sent: null,
      sentAtMs: 0,
    }));
  }
}

/** Returns a VU's place, and its new one if the run spreads. A claim goes to the owners of both, which does no harm. */
function placesOf({ spec, control }: RunRecord, scenario: number, vu: number): number[] {
  const turns = turnsOf(spec.plan, scenario);
  if (turns === null) return [(spec.plan.scenarios[scenario]!.firstPlace ?? 0) + vu];
  const spread = spreadOf(control.decisions) && turns.spread;
  return spread === undefined ? [placeOf(vu, turns)] : [placeOf(vu, turns), placeOf(vu, spread)];
}

/** Returns the places that the VUs of `stripe` had before the run spread. */
function groupPlacesOf({ spec: { plan } }: RunRecord, stripe: Stripe): number[] {
  const places = plan.scenarios.flatMap((_, scenario) => {
    const turns = turnsOf(plan, scenario);
    return turns?.spread === undefined ? [] : vusIn(stripe, turns).map((vu) => placeOf(vu, turns));
  });
  return [...new Set(places)];
}

function vusWithin(stripes: readonly Stripe[], vus: readonly { vu: number; places: readonly number[] }[]): number[] {
  const isWithin = (place: number): boolean => stripes.some((stripe) => owns(stripe, place));
  const within = vus.filter(({ places }) => places.some(isWithin));
  return within.slice(0, CLAIMS.maxVus).map(({ vu }) => vu);
}
