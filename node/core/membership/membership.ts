// Founds, joins and leaves swarms, and applies the agreed views to the member records.
//
// A lineage is one swarm's sequence of views. Each agent starts by founding its own, and switches when it meets one
// that is older or has a run. The agent's record then asks to join, and the agent is a member once a view lists it.

import { Agreement } from "../agreement/agreement.ts";
import { showsMajority } from "../agreement/lease/heartbeats.ts";
import { assert } from "../assert.ts";
import type { Chain as ChainData, Frame, Lineage, PeerStatus } from "../frame.ts";
import { DISSOLVE_MS, NEVER, startOf, windowOf } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, MemberRecord } from "../records.ts";
import { Chain } from "../view/chain.ts";
import { type Adopted, AgreedView } from "../view/view.ts";
import { FlapDamping } from "./flap-damping.ts";
import { comesFirst, FormerLineages, newLineage } from "./lineage.ts";
import { asAgreed, type Ids, Members, PLAIN_TABLES, revised, placeholder, wasLostElsewhere } from "./members.ts";
import { Neighbours } from "./neighbours.ts";
import { PendingChanges, weightOf } from "./pending-changes.ts";

/** These frame fields are accepted only from agents that have a vote in the view. */
const MEMBER_ONLY_FIELDS = ["commits", "chain", "heartbeats", "adoptions", "ballots", "suspicions"] as const;

export class Membership {
  readonly self: MemberId;
  readonly members: Members;
  /**
   * While this is true, the agent's record is gossiped and it may generate load. It is false until the agent knows
   * swarm time.
   */
  hasRequestedJoin = true;
  readonly #out: Outbox;
  #agreement: Agreement;
  readonly #formerLineages = new FormerLineages();
  #foundings = 0;
  /** The time at which this agent last saw a majority, or began to wait for one. */
  #majorityMs: number;
  /** When this agent last saw a majority of a swarm that it has since returned to. Null once it sees one again. */
  #formerMajorityMs: number | null = null;
  /** The ids of the changed records that have not been gossiped to the neighbours yet. */
  readonly #updates: Ids;
  /** These members have departed since the last call of `takeGone`. */
  readonly #gone: MemberId[] = [];
  readonly #neighbours: Neighbours;
  /** The `fromMs` of each member that a view has readmitted, but whose new record has not arrived yet. */
  readonly #admitted = new Map<MemberId, { readonly incarnation: number; readonly fromMs: number }>();
  readonly #damping = new FlapDamping();
  /** When this agent will ask to rejoin. It is Infinity unless the rejoin is being delayed after repeated failures. */
  #rejoinRequestMs = NEVER;
  readonly #pendingChanges: PendingChanges;

  constructor(self: MemberRecord, out: Outbox, nowMs: number, tables = PLAIN_TABLES) {
    this.self = self.id;
    this.#out = out;
    this.members = new Members(out.dropped, tables.records(), self.id);
    this.#pendingChanges = new PendingChanges(this.members, tables.ids());
    this.#updates = tables.ids();
    this.#majorityMs = nowMs;
    this.#neighbours = new Neighbours(self.id, this.members, out);
    this.members.merge(self);
    this.#agreement = this.#found(nowMs);
  }

  get agreement(): Agreement {
    return this.#agreement;
  }

  get neighbours(): readonly MemberId[] {
    return this.#neighbours.ids;
  }

  own(): MemberRecord {
    const own = this.members.get(this.self);
    assert(own !== undefined, "an agent keeps its own record");
    return own;
  }

  /** Returns true if this agent has never had a vote. Peers then accept only its own member record from it. */
  isNewcomer(): boolean {
    return !this.#agreement.chain.remembers(this.self) && !this.hasVote(this.self);
  }

  /** Returns true if an agent is a member of the view, or has restarted in the place of one. */
  hasVote(id: MemberId, view = this.#agreement.view): boolean {
    if (view.has(id)) return true;
    return this.members.get(id)?.predecessors?.some((one) => view.has(one.id)) ?? false;
  }

  // --- Member records ---

  /**
   * Merges member records. `from` is null for records that come with the state of a swarm that this agent is switching
   * to. Otherwise a non-member's record is accepted only from that agent itself or from a member, so that an outsider
   * cannot inject thousands of records. Recent members may also relay each other's records, which show that they have
   * stopped their load.
   */
  take(records: readonly MemberRecord[], nowMs: number, from: MemberId | null = null): void {
    const isMember = from === null || this.hasVote(from);
    const wasMember = !isMember && this.#agreement.chain.remembers(from);
    for (const received of records) {
      // Gossip delivers every record over every link, so duplicates are common.
      if (this.members.get(received.id) === received) continue;
      const member = this.#agreement.view.memberOf(received.id);
      if (
        member === undefined &&
        !isMember &&
        received.id !== from &&
        !(wasMember && this.#agreement.chain.remembers(received.id))
      )
        continue;
      if (member !== undefined && wasLostElsewhere(received, this.#agreement.view.number)) continue;
      const record = asAgreed(received, member);
      if (record.id === this.self) {
        // Ignore what peers say about this agent. If their incarnation is higher, go above it, or it would override our
        // updates.
        if (record.incarnation > this.own().incarnation) this.#renew({}, record.incarnation + 1);
        continue;
      }
      const admitted = this.#admitted.get(record.id);
      const isAwaited = admitted !== undefined && record.incarnation >= admitted.incarnation;
      if (isAwaited) this.#admitted.delete(record.id);
      const known = this.members.merge(
        isAwaited ? revised(record, record.state, admitted.fromMs, record.untilMs) : record,
      );
      if (known === null) continue;
      this.#updates.add(record.id);
      this.#pendingChanges.review(known);
      this.#neighbours.recordChanged(record.id);
      if (known.view > 0) this.#agreement.noteAdoption(known.id, known.view, nowMs);
      for (const { id } of known.predecessors ?? []) this.#noteReplaced(id, nowMs);
      this.#agreement.requestsChanged();
    }
  }

  #noteReplaced(id: MemberId, nowMs: number): void {
    const record = this.members.get(id);
    if (record !== undefined) this.#pendingChanges.review(record);
    this.#agreement.noteDead(id, nowMs);
  }

  /** Tells the agreement about all agents known to be dead, because a new view or a new `Agreement` may list them. */
  #noteAllReplaced(nowMs: number): void {
    for (const id of this.members.replaced()) this.#agreement.noteDead(id, nowMs);
  }

  hasUpdates(): boolean {
    return this.#updates.size > 0;
  }

  hasOwnUpdate(): boolean {
    return this.#updates.has(this.self);
  }

  /** Returns and clears the records that are waiting to be gossiped, except those that were evicted in the meantime. */
  takeUpdates(): MemberRecord[] {
    const updates = [...this.#updates.values()].flatMap((id) => this.members.get(id) ?? []);
    this.#updates.clear();
    return updates;
  }

  /** Returns the members that have departed since the last call. */
  takeGone(): MemberId[] {
    return this.#gone.length > 0 ? this.#gone.splice(0) : this.#gone;
  }

  // --- Joining and leaving ---

  /** Announces that this agent is leaving. It keeps generating its share until a view without it takes effect. */
  leave(): void {
    this.#rejoinRequestMs = NEVER;
    this.#renew({ state: "left" });
  }

  /** Returns true once this agent has chosen to leave and no longer has a vote. */
  hasLeft(): boolean {
    return this.#rejoinRequestMs === NEVER && this.own().state === "left" && !this.hasVote(this.self);
  }

  /** Withdraws this agent's request to join, and repeats it at `untilMs`. */
  postponeJoin(untilMs: number): void {
    this.#rejoinRequestMs = untilMs;
    this.#renew({ state: "left" });
  }

  hastenJoin(): void {
    if (this.#rejoinRequestMs !== NEVER) this.#requestRejoin();
  }

  /** Requests a new weight for this agent after its capacity has changed. */
  reweigh(weight: number): void {
    if (this.own().state === "alive") this.#renew({ weight });
  }

  /** Returns whether no other live agent remains that could take over this agent's share. */
  isLastToGo(): boolean {
    return this.members
      .all()
      .every(
        ({ id, state, untilMs }) =>
          id === this.self || state !== "alive" || untilMs !== NEVER || this.members.isReplaced(id),
      );
  }

  /**
   * Returns whether this agent should leave its swarm for a peer's. `activity` is this agent's `PeerStatus.rank`. A run
   * that is still waiting to start belongs to no swarm and counts for neither side.
   */
  yieldsTo(peer: PeerStatus, activity: PeerStatus["rank"]): boolean {
    const { lineage } = this.#agreement;
    if (activity === 2 || peer.lineage === lineage.id || this.own().state === "left") return false;
    return peer.rank === 2 || comesFirst({ id: peer.lineage, bornMs: peer.bornMs }, lineage);
  }

  /**
   * Returns whether this agent is alone in a swarm that comes before a peer's, although the peer's swarm has had
   * other members or has existed for longer.
   */
  seemsOlderThan(peer: PeerStatus, nowMs: number): boolean {
    const { lineage, view } = this.#agreement;
    if (peer.lineage === lineage.id) return false;
    if (view.number > 1 || !view.has(this.self) || this.own().state === "left") return false;
    const isEstablished = peer.view > 1 || peer.sentAtMs - peer.bornMs > nowMs - lineage.bornMs;
    return isEstablished && comesFirst(lineage, { id: peer.lineage, bornMs: peer.bornMs });
  }

  /**
   * Switches to another swarm and prepares to join it, or resumes membership if its view still lists this agent.
   * Returns whether the agent switched. `from` is trusted even if it is not a member, because acknowledgements of views
   * are gossiped only once, and this agent needs those of dead members too.
   */
  follow(lineage: Lineage, state: Frame, from: MemberId, nowMs: number): boolean {
    const chain = state.chain === undefined ? null : Chain.of(state.chain);
    if (chain === null) return false;
    const isListed = chain.current.has(this.self);
    // Do not follow a swarm without a majority: it cannot admit anyone, and agents would pull each other back into it
    // forever. The exception is a swarm with a run in which this agent has a vote, which may restore the majority.
    const hasVote = isListed || (this.hasVote(this.self, chain.current) && !this.#formerLineages.find(lineage));
    if (!showsMajority(chain, state.heartbeats ?? []) && !(hasVote && state.peerStatus?.rank === 2)) return false;
    if (isListed) return this.#rejoin(lineage, state.members ?? [], from, nowMs);
    // Refuse a view older than the one we remember from this swarm, because we could then vote twice in one view. A
    // newer view is safe, and replaces the remembered state.
    if (chain.current.number < (this.#formerLineages.find(lineage)?.view.number ?? 0)) return false;
    this.#switchLineage(this.#newAgreement(lineage, chain, nowMs), nowMs);
    this.take(state.members ?? [], nowMs);
    this.#agreement.take(state, nowMs);
    // The members of that swarm already know this state, so it is not gossiped back.
    this.#agreement.takeUpdates();
    this.#updates.clear();
    this.#renew({ view: chain.current.number, fromMs: NEVER, untilMs: NEVER });
    this.#neighbours.choose(this.#agreement.view);
    return true;
  }

  /**
   * Rejoins a swarm that this agent left. The agent has sent nothing there since, so to the members it looks stalled
   * and partitioned, and it resumes in short-lease mode. An agent that does not remember its votes, as after a restart,
   * must not rejoin. `from` is trusted only if it was a member.
   */
  #rejoin(lineage: Lineage, records: readonly MemberRecord[], from: MemberId, nowMs: number): boolean {
    const former = this.#formerLineages.find(lineage);
    if (former?.chain.remembers(from) !== true) return false;
    this.#switchLineage(former, nowMs);
    this.#formerMajorityMs = startOf(former.majorityWindow);
    former.linkClosed(from, nowMs);
    former.turn(former.nextMs(), nowMs);
    this.take(records, nowMs);
    this.#renew({
      view: former.view.number,
      fromMs: startOf(former.view.memberOf(this.self)?.fromWindow ?? NEVER),
      untilMs: NEVER,
    });
    this.#neighbours.choose(former.view);
    return true;
  }

  #switchLineage(agreement: Agreement, nowMs: number): void {
    this.#forgetLineage();
    this.#formerLineages.forget(agreement.lineage);
    this.#agreement = agreement;
    this.#majorityMs = nowMs;
    this.#formerMajorityMs = null;
    this.hasRequestedJoin = false;
    this.#pendingChanges.follow(agreement.chain);
    this.#noteAllReplaced(nowMs);
  }

  /** Requests to join, or announces a rejoin. Call this once swarm time is known accurately enough. */
  requestJoin(): void {
    this.hasRequestedJoin = true;
    this.#updates.add(this.self);
  }

  /** Returns the records to send to peers. This agent's own record is included only after it has requested to join. */
  known(): MemberRecord[] {
    return this.members.all().filter(({ id }) => id !== this.self || this.hasRequestedJoin);
  }

  /** Records that a peer of this swarm sent a frame. `idleFrom` comes from its `PeerStatus`. */
  heard(peer: MemberId, nowMs: number, idleFrom: number): void {
    this.#agreement.heard(peer, nowMs, idleFrom);
    this.#neighbours.heard(peer);
  }

  /** Records that there is no link to a peer and that a dial to it was refused. */
  refused(peer: MemberId, nowMs: number): void {
    this.#agreement.refused(peer, nowMs);
    if (this.#agreement.view.has(peer)) this.#neighbours.markUnreachable(peer);
  }

  /**
   * Processes the members, views and votes in a frame from a peer in this swarm. This data is not signed, so it is
   * accepted only from agents with a vote. Returns "untrusted" if an agent without a vote sent such data.
   */
  hear(frame: Frame, from: MemberId, nowMs: number): "trusted" | "untrusted" {
    if (frame.chain !== undefined && this.#mayFollowAgain(frame.chain))
      this.follow(this.#agreement.lineage, frame, from, nowMs);
    const longLeaseUntil = frame.peerStatus?.longLeaseUntil;
    // Accept `longLeaseUntil` from any peer. It can only delay a takeover, and must spread wherever the peer's frames
    // do.
    if (longLeaseUntil !== undefined) this.#agreement.slowdown.hearOfLongLease(longLeaseUntil, windowOf(nowMs));
    if (frame.members !== undefined) this.take(frame.members, nowMs, from);
    if (frame.chain !== undefined) this.#catchUp(frame.chain, from, nowMs);
    const isTrusted = this.hasVote(from);
    if (isTrusted) this.#agreement.take(frame, nowMs);
    return isTrusted || MEMBER_ONLY_FIELDS.every((part) => frame[part] === undefined) ? "trusted" : "untrusted";
  }

  /**
   * Returns true if this newcomer has no link to a member yet and may take a newer state from any peer. Otherwise all
   * agents that start together would queue at the founder, which is the only member that they know.
   */
  #mayFollowAgain(data: ChainData): boolean {
    if (this.hasRequestedJoin || !this.isNewcomer() || this.own().state === "left") return false;
    const chain = this.#isLinkedToMember() ? null : Chain.of(data);
    return chain !== null && chain.current.number > this.#agreement.view.number && !chain.remembers(this.self);
  }

  /**
   * Catches up with the views of this agent's own swarm. If the commits since its view are no longer available, the
   * agent skips to the newest view and sends no load, which is safe whatever the skipped views were. It never skips
   * while it sees a majority in its current view.
   */
  #catchUp(data: ChainData, from: MemberId, nowMs: number): void {
    const { agreement } = this;
    const isTrusted = this.hasVote(from);
    if (isTrusted) agreement.take({ commits: data.commits }, nowMs);
    if (isTrusted && data.base.number <= agreement.view.number) return;
    const chain = agreement.seesMajority(nowMs) ? null : Chain.of(data);
    if (
      chain === null ||
      chain.current.number <= agreement.view.number ||
      !(isTrusted || this.#acceptsStateFrom(chain, from, nowMs))
    )
      return;
    if (!isTrusted) agreement.take({ commits: data.commits }, nowMs);
    if (agreement.view.number >= chain.current.number) return;
    this.#agreement = this.#newAgreement(agreement.lineage, chain, nowMs, agreement.slowdown);
    this.members.catchUp(chain.all());
    this.#noteAllReplaced(nowMs);
    this.#pendingChanges.follow(chain);
    this.#neighbours.choose(this.#agreement.view);
    if (this.#agreement.isMember() || this.own().state === "left") return;
    this.#renew({ view: chain.current.number, fromMs: NEVER, untilMs: NEVER });
  }

  /**
   * Returns whether to accept a newer view from an agent that is in that view but not in ours. All known members must
   * appear to be gone, and this agent must have cast no vote that it would forget by doing so.
   */
  #acceptsStateFrom({ current }: Chain, from: MemberId, nowMs: number): boolean {
    if (this.#agreement.isMember() && nowMs < this.#majorityMs + DISSOLVE_MS) return false;
    if (this.#isLinkedToMember()) return false;
    // If this agent is not a member, it has cast no votes, even if it was admitted without learning of it.
    return current.has(from) && !(this.#agreement.isMember() && current.has(this.self));
  }

  #isLinkedToMember(): boolean {
    return this.#out.links.values().some((id) => this.#agreement.view.has(id));
  }

  /**
   * Returns when this agent last saw a majority of its swarm, or first entered that swarm. A return does not count, or two
   * agents without a majority would call each other back for as long as the swarm has a waiting run.
   */
  get majorityMs(): number {
    return this.#formerMajorityMs ?? this.#majorityMs;
  }

  /**
   * Advances time and returns whether the division of the load changed. An agent without a run that sees no majority
   * for `DISSOLVE_MS` founds a new swarm.
   */
  turn(dueMs: number, nowMs: number, isIdle: boolean, roundTripMs = 0, decides = true): boolean {
    const changed = this.#agreement.turn(dueMs, nowMs, roundTripMs, decides);
    for (const adopted of this.#agreement.takeAdopted()) this.#apply(adopted, nowMs);
    if (decides) for (const id of this.#agreement.unheard(nowMs)) this.#neighbours.markUnreachable(id);
    this.#neighbours.turn(this.#agreement.view);
    if (nowMs >= this.#rejoinRequestMs) this.#requestRejoin();
    if (this.#agreement.isAlone() || this.#agreement.seesMajority(nowMs)) {
      this.#majorityMs = nowMs;
      this.#formerMajorityMs = null;
    }
    // Do not found a new swarm if this one has a run and we have had a vote in it, or if its majority may soon admit
    // us.
    const isBound = !isIdle && !this.isNewcomer();
    const mayJoin = !this.#agreement.isMember() && this.#agreement.hearsMajority(nowMs);
    const waitMs = this.#agreement.slowdown.scale(DISSOLVE_MS, "capped");
    if (isBound || mayJoin || nowMs < this.#majorityMs + waitMs || this.own().state === "left") return changed;
    this.foundAnew(nowMs, nowMs);
    return true;
  }

  /** Leaves this swarm and founds another. Idle agents join whichever of the two has the earlier `bornMs`. */
  foundAnew(nowMs: number, bornMs: number): void {
    this.#majorityMs = nowMs;
    this.#forgetLineage();
    this.hasRequestedJoin = true;
    this.#agreement = this.#found(nowMs, bornMs);
    this.#agreement.turn(nowMs, nowMs);
    this.#neighbours.choose(this.#agreement.view);
  }

  #found(nowMs: number, bornMs = nowMs): Agreement {
    const window = windowOf(nowMs);
    this.#renew({ view: 1, fromMs: startOf(window), untilMs: NEVER });
    const member = {
      id: this.self,
      incarnation: this.own().incarnation,
      weight: weightOf(this.own()),
      fromWindow: window,
    };
    const lineage = newLineage(this.self, ++this.#foundings, bornMs);
    const chain = new Chain(AgreedView.of({ number: 1, fromWindow: window, members: [member] }));
    this.#pendingChanges.follow(chain);
    return this.#newAgreement(lineage, chain, nowMs);
  }

  #newAgreement(lineage: Lineage, chain: Chain, nowMs: number, slowdown?: Agreement["slowdown"]): Agreement {
    return new Agreement(this.self, lineage, chain, this.#pendingChanges, nowMs, this.#out.dropped, slowdown);
  }

  /** Discards the records of the current members, which are valid only in this swarm. Departed members are kept as history. */
  #forgetLineage(): void {
    this.#formerLineages.leave(this.#agreement, this.hasRequestedJoin);
    this.members.leaveLineage(this.self);
    this.#updates.clear();
  }

  #apply({ view, before }: Adopted, nowMs: number): void {
    const atMs = startOf(view.fromWindow);
    for (const member of view.members) {
      if (before.has(member.id)) continue;
      const record = this.members.get(member.id) ?? placeholder(member);
      this.#out.emit({ type: "joined", member: member.id, name: record.name, atMs: nowMs });
      // A member's new record may arrive after the view that admits it. Its start time is then kept until the record
      // arrives.
      if (record.incarnation >= member.incarnation || record.untilMs === NEVER)
        this.members.merge(revised(record, record.state, atMs, record.untilMs));
      else this.#admitted.set(member.id, { incarnation: member.incarnation, fromMs: atMs });
    }
    for (const { id } of before.members) {
      if (view.has(id)) continue;
      this.#admitted.delete(id);
      const record = this.members.get(id);
      // The member may already know of its removal and have requested to rejoin, because several views often arrive at
      // once.
      if (record === undefined || this.members.resetIfRejoining(record, view.number, atMs)) continue;
      const type = record.state === "left" ? "left" : "lost";
      this.members.merge(revised(record, type, record.fromMs, atMs));
      if (id === this.self) this.#removed(view, type, nowMs);
      else this.#gone.push(id);
      this.#out.emit({ type, member: id, name: record.name, atMs: nowMs });
    }
    this.#noteAllReplaced(nowMs);
    this.#pendingChanges.reviewAll();
    this.#agreement.requestsChanged();
    this.#neighbours.choose(this.#agreement.view);
  }

  /**
   * Acknowledges this agent's removal, which tells the members that they may take over its load. Unless the agent chose
   * to leave, it requests to rejoin.
   */
  #removed(view: AgreedView, how: "left" | "lost", nowMs: number): void {
    if (how === "left") return this.#renew({ view: view.number });
    const pauseMs = this.#damping.pauseMs(nowMs);
    if (pauseMs === 0) return this.#renew({ state: "alive", view: view.number, fromMs: NEVER, untilMs: NEVER });
    this.#rejoinRequestMs = nowMs + pauseMs;
    this.#renew({ state: "left", view: view.number });
  }

  #requestRejoin(): void {
    this.#rejoinRequestMs = NEVER;
    this.#renew({ state: "alive", fromMs: NEVER, untilMs: NEVER });
  }

  #renew(change: Partial<MemberRecord>, incarnation = this.own().incarnation + 1): void {
    const record = { ...this.own(), ...change, incarnation };
    this.members.replace(record);
    if (this.hasRequestedJoin) this.#updates.add(this.self);
    if (this.#agreement === undefined) return;
    this.#pendingChanges.review(record);
    this.#agreement.requestsChanged();
  }
}
