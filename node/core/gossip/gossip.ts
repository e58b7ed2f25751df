// Runs the gossip over an agent's links: batched updates, peer status, and the full state for peers that have missed an
// update.

import type { TimeoutScale } from "../agreement/failure-detector/slowdown.ts";
import type { ClockReading, Frame, PeerStatus } from "../frame.ts";
import {
  APART_KEPT,
  FLUSH_LATE_FACTOR,
  FLUSH_MS,
  FLUSH_SOON_MS,
  LONG_AGO,
  MAX_NEWCOMER_LINKS,
  MAX_OPEN_PULLS,
  NEWCOMER_SPARE_LINK_MS,
  PULL_APART_EVERY_MS,
  PULL_EVERY_MS,
  QUIET_FLUSH_MS,
  SPARE_LINK_MS,
  WINDOW_MS,
  windowOf,
  ZOMBIE_LINK_MS,
} from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import { isLinkToRelay } from "../membership/relays.ts";
import type { Outbox } from "../outbox.ts";
import type { LineageId, MemberId } from "../records.ts";
import { newPeer, type Peer } from "./peer.ts";
import type { TimeSync } from "./time-sync.ts";

/** "elsewhere" means that the frame's sender is in another swarm (lineage), or that the frame does not say in which. */
export type Origin = "ownLineage" | "elsewhere";

/** `Gossip` needs these functions from the rest of the machine. */
export interface Deps {
  activity(): PeerStatus["rank"];
  /** `runsDigest` covers all known runs, and `lineageRunsDigest` only those of this agent's swarm. */
  runsDigest(): number;
  lineageRunsDigest(): number;
  /** Sends this agent's full state to a peer. */
  sendState(peer: MemberId): void;
  /** Returns the readings of wall clocks that have not been gossiped yet. */
  takeClocks(): readonly ClockReading[];
}

/** `Gossip` keeps its times on the local clock, which does not jump when the agent adopts another swarm's time. */
export class Gossip {
  readonly #out: Outbox;
  readonly #membership: Membership;
  readonly #time: TimeSync;
  readonly #deps: Deps;
  readonly #peers = new Map<MemberId, Peer>();
  #flushedMs = LONG_AGO;
  #flushAtMs = Number.POSITIVE_INFINITY;
  /** `#lateMs` is the largest timer delay since the last flush. `#lateBeforeMs` is its value at that flush. */
  #lateMs = 0;
  #lateBeforeMs = 0;
  /** Urgent updates are batched for this long before they are sent. */
  #batchMs = FLUSH_MS;
  /** The time at which this agent last checked for pending decisions and updates. */
  #checkedMs = LONG_AGO;
  #linksCheckedMs = LONG_AGO;
  /** True if the swarm was in idle mode at the last call of `turn`. */
  #isIdle = false;
  /** Member records were last gossiped at this time. While they are spreading, differing digests are normal. */
  #memberUpdateMs = LONG_AGO;
  /** The time at which this agent last requested a peer's full state because their digests differed. */
  #comparedMs = LONG_AGO;
  /** For each other swarm with an active run, that swarm's digest when this agent last requested its state. */
  readonly #apart = new Map<LineageId, number>();
  #pulledApartMs = LONG_AGO;

  constructor(out: Outbox, membership: Membership, time: TimeSync, deps: Deps) {
    this.#out = out;
    this.#membership = membership;
    this.#time = time;
    this.#deps = deps;
  }

  /** Returns this agent's status, which is part of every membership frame. */
  peerStatus(localMs: number): PeerStatus {
    const { lineage, view, idleMode, slowdown } = this.#membership.agreement;
    const { longLeaseUntil } = slowdown;
    return {
      lineage: lineage.id,
      bornMs: lineage.bornMs,
      rank: this.#deps.activity(),
      view: view.number,
      digest: this.#digest(),
      runs: this.#deps.runsDigest(),
      sentAtMs: this.#time.stamp(localMs),
      idleFrom: idleMode.idleFrom,
      ...(longLeaseUntil >= windowOf(this.#time.swarmMs(localMs)) && { longLeaseUntil }),
    };
  }

  linkUp(peer: MemberId, localMs: number): void {
    this.#peers.set(peer, newPeer(peer, this.#time.linkUp(localMs), localMs));
    this.#out.send(peer, { peerStatus: this.peerStatus(localMs) });
  }

  /** Forgets the peer, and says how its link was closed. */
  linkDown(peer: MemberId): "deliberate" | "unexpected" {
    const known = this.#peers.get(peer);
    if (known === undefined) return "unexpected";
    this.#peers.delete(peer);
    this.#time.linkDown(known.clock);
    return known.isLeaving ? "deliberate" : "unexpected";
  }

  peer(id: MemberId): Peer | undefined {
    return this.#peers.get(id);
  }

  /**
   * Uses the timestamp of a neighbour's frame to detect whether the local clock was paused. Returns the length of the
   * pause, or 0.
   */
  catchUp(from: MemberId, { peerStatus }: Frame, localMs: number): number {
    const peer = this.#peers.get(from);
    if (peer === undefined || peerStatus === undefined || !this.#isSameLineage(peerStatus)) return 0;
    const clocks = () => this.#membership.neighbours.flatMap((id) => this.#peers.get(id)?.clock ?? []);
    const missedMs = this.#time.catchUp(peer.clock, clocks, peerStatus.sentAtMs, localMs);
    if (missedMs > 0) this.#out.push({ kind: "clock", offsetMs: this.#time.offsetMs });
    return missedMs;
  }

  /**
   * Records the status of a frame's sender. The caller may use the frame's membership data only if this returns
   * "ownLineage".
   */
  received(peer: Peer, frame: Frame, localMs: number): Origin {
    peer.heardMs = localMs;
    if (frame.hello === true) peer.owesState = false;
    if (frame.goodbye === true) peer.isLeaving = true;
    if (frame.query !== undefined || frame.queryResponse !== undefined || frame.reports !== undefined)
      peer.usedMs = localMs;
    if (frame.pull === true && localMs >= peer.stateSentMs + PULL_EVERY_MS / 2) {
      peer.stateSentMs = localMs;
      this.#deps.sendState(peer.id);
    }
    if (frame.peerStatus === undefined) return "elsewhere";
    const { peerStatus, echo } = frame;
    const isFirst = peer.peerStatus === null;
    if (peer.peerStatus?.lineage !== peerStatus.lineage || peer.peerStatus.view !== peerStatus.view)
      peer.failedPulls = 0;
    peer.peerStatus = peerStatus;
    if (!this.#isSameLineage(peerStatus)) {
      this.#membership.agreement.markActive(this.#time.swarmMs(localMs));
      return "elsewhere";
    }
    if (isFirst && this.#isSpare(peer)) peer.leftOutIn = peerStatus.view;
    else if (isFirst) this.#sendUndecided(peer, localMs);
    peer.clock.sentAtMs = peerStatus.sentAtMs;
    peer.clock.receivedMs = localMs;
    // Time is learned only from members whose view has taken effect. A joining agent's clock may be hours off, and
    // agents that join together would otherwise mistake each other's time for swarm time.
    if (echo === undefined) return "ownLineage";
    // A restarted agent also takes the time from former members, because all current members may be dead.
    const { view, chain } = this.#membership.agreement;
    const source = this.#votesForPredecessor(this.#membership.self) ? chain.newestWith(peer.id) : view;
    const member = source?.memberOf(peer.id);
    if (member === undefined) return "ownLineage";
    const isSettled = member.fromWindow <= windowOf(this.#time.swarmMs(localMs));
    this.#time.echoed(peer.clock, echo, peerStatus.sentAtMs, localMs, isSettled);
    return "ownLineage";
  }

  /** Returns true if this agent has just requested the state of a swarm that it should join, so it may switch at any moment. */
  isSwitchingLineage(localMs: number): boolean {
    const activity = this.#deps.activity();
    const isPulled = ({ peerStatus, failedPulls, pulledMs }: Peer) =>
      failedPulls === 1 &&
      localMs < pulledMs + PULL_EVERY_MS &&
      peerStatus !== null &&
      this.#membership.yieldsTo(peerStatus, activity);
    return [...this.#peers.values()].some(isPulled);
  }

  /**
   * Compares a peer's status with this agent's after a frame has been handled, and requests the peer's full state if
   * needed.
   */
  compare(peer: Peer, localMs: number): void {
    const { peerStatus } = peer;
    if (peerStatus === null) return;
    if (!this.#isSameLineage(peerStatus)) {
      const activity = this.#deps.activity();
      if (this.#membership.yieldsTo(peerStatus, activity)) {
        const everyMs = Math.min(PULL_APART_EVERY_MS, PULL_EVERY_MS * 2 ** peer.failedPulls);
        if (!this.#awaitsState(peerStatus, localMs) && this.#pull(peer, localMs, everyMs)) peer.failedPulls++;
      } else if (activity === 2 && peerStatus.rank === 2) this.#pullApart(peer, peerStatus, localMs);
      if (activity === 2) this.#suspectSwitchedMember(peer.id, this.#time.swarmMs(localMs));
      return;
    }
    // Echo the peer's first timestamp at once, because a newcomer must know swarm time before it may join.
    const echo = peer.clock.echoes === 0 ? this.#time.echo(peer.clock, localMs) : null;
    if (echo !== null) this.#out.send(peer.id, { peerStatus: this.peerStatus(localMs), echo });
    const ownView = this.#membership.agreement.view.number;
    const runs = this.#deps.runsDigest();
    if (peerStatus.view > ownView) return this.#pullView(peer, peerStatus, localMs);
    const isSame =
      peerStatus.view < ownView || (peerStatus.digest === this.#digest() && (peerStatus.runs ?? runs) === runs);
    if (isSame) peer.differsMs = Number.POSITIVE_INFINITY;
    else if (peer.differsMs === Number.POSITIVE_INFINITY) peer.differsMs = localMs;
    else if (
      localMs >= Math.max(peer.differsMs, this.#memberUpdateMs, this.#comparedMs) + this.#pullEveryMs() &&
      !this.#isOtherPeerNext(peer)
    ) {
      this.#comparedMs = localMs;
      this.#pull(peer, localMs);
    }
  }

  /** Requests a peer's newer view. Non-members are not trusted, so they are asked only if no member is linked. */
  #pullView(peer: Peer, peerStatus: PeerStatus, localMs: number): void {
    const isUseful = this.#membership.hasVote(peer.id) || !this.#peers.keys().some((id) => this.#isMember(id));
    if (isUseful && !this.#awaitsState(peerStatus, localMs)) this.#pull(peer, localMs);
  }

  /** Returns whether enough peers with this view have been asked for their state, and may still respond. */
  #awaitsState({ lineage, view }: PeerStatus, localMs: number): boolean {
    const isAwaited = ({ owesState, pulledMs, peerStatus }: Peer): boolean =>
      owesState &&
      localMs < pulledMs + this.#pullEveryMs() &&
      peerStatus?.lineage === lineage &&
      peerStatus.view >= view;
    return [...this.#peers.values()].filter(isAwaited).length >= MAX_OPEN_PULLS;
  }

  /**
   * Treats a member that moved to another swarm, while this swarm was idle, as if its link had closed. The member has
   * already stopped its share of the load (see `Membership.follow`). Nobody would otherwise send that share for the
   * silence timeout plus a whole lease. This needs a majority, because nobody could take over without one.
   */
  #suspectSwitchedMember(id: MemberId, nowMs: number): void {
    const { agreement } = this.#membership;
    if (agreement.view.has(id) && agreement.hasLease(nowMs)) this.#membership.refused(id, nowMs);
  }

  /**
   * Returns whether another live peer with a differing digest has waited longer to be pulled from. Frames tend to
   * arrive in a fixed order, so the first peer would otherwise be chosen every time, even if it has nothing new.
   */
  #isOtherPeerNext({ pulledMs }: Peer): boolean {
    const isNext = (one: Peer) =>
      one.differsMs < Number.POSITIVE_INFINITY && one.pulledMs < pulledMs && one.heardMs >= this.#comparedMs;
    return [...this.#peers.values()].some(isNext);
  }

  /** Requests the state of another swarm when both have active runs. They do not merge, but should know each other's runs. */
  #pullApart(peer: Peer, { lineage, digest }: PeerStatus, localMs: number): void {
    if (localMs < this.#pulledApartMs + PULL_APART_EVERY_MS || this.#apart.get(lineage) === digest) return;
    if (!this.#apart.has(lineage)) this.#out.emit({ type: "apart", lineage, atMs: this.#time.swarmMs(localMs) });
    if (this.#apart.size >= APART_KEPT) this.#apart.clear();
    this.#apart.set(lineage, digest);
    this.#pulledApartMs = localMs;
    this.#pull(peer, localMs);
  }

  /**
   * Returns whether a flush to the neighbours is due, in which case the messages received so far must be evaluated
   * first.
   */
  isDue(localMs: number): boolean {
    return (
      this.#isIdle || this.#peers.size === 0 || localMs >= this.#flushAtMs || localMs >= this.#flushedMs + WINDOW_MS
    );
  }

  /** Sends pending updates and closes unneeded links. `lateMs` is how long after its due time this call came. */
  turn(localMs: number, lateMs: number): void {
    this.#lateMs = Math.max(this.#lateMs, lateMs);
    const { agreement } = this.#membership;
    const nowMs = this.#time.swarmMs(localMs);
    const isUrgent = this.#isUrgent(nowMs);
    if (isUrgent) agreement.markActive(nowMs);
    const wasIdle = this.#isIdle;
    this.#isIdle = agreement.idleMode.isIdle(nowMs);
    if (this.#isIdle) this.#flushWhenIdle(nowMs, localMs);
    else this.#flushWhenActive(wasIdle, isUrgent, localMs);
    if (localMs >= this.#linksCheckedMs + WINDOW_MS) this.#closeUnusedLinks(localMs);
  }

  /**
   * Flushes on the schedule of active mode. Updates that occur together share a frame, routine heartbeats are batched
   * for longer, and pending decisions wait for the next batch.
   */
  #flushWhenActive(wasIdle: boolean, isUrgent: boolean, localMs: number): void {
    const hasUpdates = wasIdle || this.#hasUpdates();
    if (this.isDue(localMs)) {
      if (hasUpdates || localMs >= this.#flushedMs + WINDOW_MS) return this.flush(localMs);
      this.#checkedMs = localMs;
      this.#flushAtMs = Number.POSITIVE_INFINITY;
    }
    const soonMs = localMs + FLUSH_SOON_MS;
    // Flush sooner during a view change. It takes effect at a fixed time, and load is lost unless all members
    // acknowledge it.
    const isHurried = this.#membership.agreement.isMovingShares(this.#time.swarmMs(localMs));
    const batchMs = isHurried ? FLUSH_MS : this.#batchMs;
    const everyMs = isUrgent || isHurried ? batchMs : QUIET_FLUSH_MS;
    if (hasUpdates) this.#flushAtMs = Math.min(this.#flushAtMs, Math.max(this.#flushedMs + everyMs, soonMs));
    if (!this.#membership.agreement.isUndecided()) return;
    this.#flushAtMs = Math.min(this.#flushAtMs, Math.max(Math.max(this.#flushedMs, this.#checkedMs) + batchMs, soonMs));
  }

  /** Returns the local time of the next flush. Returns Infinity in idle mode, where frames go out with the heartbeat. */
  nextMs(): number {
    if (this.#isIdle || this.#peers.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#flushAtMs, this.#flushedMs + WINDOW_MS);
  }

  /**
   * Flushes at the idle heartbeat. All agents do so at the same instant, so the frames of all neighbours wake a process
   * only once.
   */
  #flushWhenIdle(nowMs: number, localMs: number): void {
    this.#flushAtMs = Number.POSITIVE_INFINITY;
    const heartbeatMs = this.#membership.agreement.idleMode.lastIdleHeartbeatMs(nowMs);
    if (this.#time.swarmMs(this.#flushedMs) < heartbeatMs) this.flush(localMs);
  }

  #isMember(id: MemberId): boolean {
    return this.#membership.agreement.view.has(id);
  }

  #votesForPredecessor(id: MemberId): boolean {
    return !this.#isMember(id) && this.#membership.hasVote(id);
  }

  get #slowdown(): TimeoutScale {
    return this.#membership.agreement.slowdown;
  }

  /** Pull less often during a CPU shortage. A full state is expensive, and the peer is usually just late with an update. */
  #pullEveryMs(): number {
    return this.#slowdown.scale(PULL_EVERY_MS, "capped");
  }

  #digest(): number {
    // Until a newcomer asks to join, no peer has its record. Leave the record out, or the digests could never match.
    const { members, hasRequestedJoin } = this.#membership;
    const isUnknown = !hasRequestedJoin && this.#membership.isNewcomer();
    return (
      ((isUnknown ? members.digestWithout(this.#membership.own()) : members.digest) ^
        this.#deps.lineageRunsDigest()) >>>
      0
    );
  }

  #isSameLineage(peerStatus: PeerStatus): boolean {
    return peerStatus.lineage === this.#membership.agreement.lineage.id;
  }

  #hasUpdates(): boolean {
    if (this.#membership.isNewcomer()) return this.#membership.hasOwnUpdate();
    return this.#membership.agreement.hasUpdates() || this.#membership.hasUpdates();
  }

  /** Returns whether there is anything to send besides routine heartbeats, which no peer is waiting for. */
  #isUrgent(nowMs: number): boolean {
    if (this.#membership.isNewcomer()) return this.#membership.hasOwnUpdate();
    return this.#membership.hasUpdates() || this.#membership.agreement.hasUrgentUpdates(nowMs);
  }

  /**
   * Sends the pending updates now. All peers get the same frame, so that it is encoded once. Occasionally a peer gets a
   * copy with an echo of its timestamp.
   */
  flush(localMs: number): void {
    this.#flushedMs = localMs;
    this.#flushAtMs = Number.POSITIVE_INFINITY;
    // Batch for longer only if timers were late in two intervals in a row. After a single stall, a pending vote is
    // urgent.
    const lastingMs = Math.min(this.#lateMs, this.#lateBeforeMs);
    this.#batchMs = Math.min(QUIET_FLUSH_MS, this.#slowdown.scale(FLUSH_MS) + FLUSH_LATE_FACTOR * lastingMs);
    this.#lateBeforeMs = this.#lateMs;
    this.#lateMs = 0;
    const peerStatus = this.peerStatus(localMs);
    const clocks = this.#deps.takeClocks();
    const frame: Frame = { peerStatus, ...this.#takeUpdates(localMs), ...(clocks.length > 0 && { clocks }) };
    const statusOnly: Frame = { peerStatus };
    // Non-members are not sent ballots. They learn the outcome from the commit.
    const { ballots, ...withoutBallots } = frame;
    const forNonMembers = ballots === undefined ? frame : withoutBallots;
    for (const peer of this.#peers.values()) {
      const echo = this.#time.echo(peer.clock, localMs);
      const isSpare = this.#isSpare(peer);
      // This peer was already linked but has only now become a neighbour, so it has missed earlier updates.
      if (!isSpare && peer.leftOutIn === peerStatus.view && this.#membership.neighbours.includes(peer.id))
        this.#sendUndecided(peer, localMs);
      // Tell a non-neighbour our current view once. Otherwise it would think that we lag, and keep sending us every
      // update.
      if (isSpare && echo === null && peer.leftOutIn !== peerStatus.view) this.#out.send(peer.id, statusOnly);
      peer.leftOutIn = isSpare ? peerStatus.view : 0;
      const votesForPredecessor = this.#votesForPredecessor(peer.id);
      // We have just learnt that this restarted peer votes for a dead member, so send it the ballots that it missed.
      if (votesForPredecessor && !peer.votesForPredecessor) this.#sendUndecided(peer, localMs);
      peer.votesForPredecessor = votesForPredecessor;
      const updates = votesForPredecessor || this.#isMember(peer.id) ? frame : forNonMembers;
      const sent = isSpare || this.#isElsewhere(peer, localMs) ? statusOnly : updates;
      if (echo !== null) this.#out.send(peer.id, { ...sent, echo });
      else if (!isSpare) this.#out.send(peer.id, sent);
    }
  }

  /** Returns what has changed since the last flush. A newcomer relays nothing, because its peers would discard it. */
  #takeUpdates(localMs: number): Frame {
    const hasOwnUpdate = this.#membership.hasOwnUpdate();
    const members = this.#membership.takeUpdates();
    const updates = this.#membership.agreement.takeUpdates();
    if (members.length > 0) this.#memberUpdateMs = localMs;
    if (this.#membership.isNewcomer()) return hasOwnUpdate ? { members: [this.#membership.own()] } : {};
    return members.length === 0 ? updates : { ...updates, members };
  }

  /** Returns true if a peer is in another swarm and is not about to join ours, in which case it would ignore updates. */
  #isElsewhere({ peerStatus, stateSentMs }: Peer, localMs: number): boolean {
    return peerStatus !== null && !this.#isSameLineage(peerStatus) && localMs >= stateSentMs + this.#pullEveryMs();
  }

  /**
   * Sends a new neighbour the undecided ballots and suspicions that it may have missed, because each update is gossiped
   * only once.
   */
  #sendUndecided(peer: Peer, localMs: number): void {
    if (this.#membership.isNewcomer()) return;
    const undecided = this.#membership.agreement.undecided(this.#time.swarmMs(localMs));
    // The peer accepts the votes of a restarted agent only once it has the record that names the predecessor.
    const own = this.#membership.own();
    const isRestarted = this.#membership.hasRequestedJoin && this.#votesForPredecessor(own.id);
    const frame = isRestarted ? { ...undecided, members: [own] } : undecided;
    if (Object.keys(frame).length > 0) this.#out.send(peer.id, { peerStatus: this.peerStatus(localMs), ...frame });
  }

  /**
   * Returns whether a peer is a member but not a neighbour. Such a link is left over from a query for results or from
   * an earlier view.
   */
  #isSpare({ id, peerStatus }: Peer): boolean {
    const { agreement, neighbours } = this.#membership;
    if (neighbours.includes(id) || peerStatus === null || !this.#isSameLineage(peerStatus)) return false;
    return peerStatus.view === agreement.view.number && agreement.view.has(id) && agreement.isMember();
  }

  #closeUnusedLinks(localMs: number): void {
    this.#linksCheckedMs = localMs;
    const surplus = this.#surplusOfNewcomer();
    const spareMs = surplus.length > 0 ? NEWCOMER_SPARE_LINK_MS : this.#slowdown.scale(SPARE_LINK_MS);
    for (const peer of this.#peers.values()) {
      if (!this.#isSpare(peer) && !surplus.includes(peer)) {
        peer.usedMs = localMs;
        // A link that has been silent this long is dead, and it must be closed before the peer can be dialled again.
        if (localMs >= peer.heardMs + this.#slowdown.scale(ZOMBIE_LINK_MS)) this.#unlink(peer);
      } else if (localMs >= peer.usedMs + spareMs) {
        const isAlive = localMs < peer.heardMs + this.#slowdown.scale(SPARE_LINK_MS);
        if (isAlive && isLinkToRelay(this.#membership.members, this.#membership.self, peer.id)) {
          peer.usedMs = localMs;
          continue;
        }
        this.#out.send(peer.id, { goodbye: true });
        this.#unlink(peer);
      }
    }
  }

  /** Returns a newcomer's oldest links beyond `MAX_NEWCOMER_LINKS`, which are left over from earlier swarms and views. */
  #surplusOfNewcomer(): Peer[] {
    if (this.#peers.size <= MAX_NEWCOMER_LINKS || !this.#membership.isNewcomer()) return [];
    const { neighbours, agreement } = this.#membership;
    const inView = [...this.#peers.values()].filter(
      ({ peerStatus }) =>
        peerStatus !== null && this.#isSameLineage(peerStatus) && peerStatus.view === agreement.view.number,
    );
    const others = inView.filter(({ id }) => !neighbours.includes(id));
    return others.length === inView.length ? [] : others.slice(0, this.#peers.size - MAX_NEWCOMER_LINKS);
  }

  #unlink(peer: Peer): void {
    if (peer.isUnlinked) return;
    peer.isUnlinked = true;
    peer.isLeaving = true;
    this.#out.push({ kind: "unlink", peer: peer.id });
  }

  /** Requests a peer's full state unless the last request was too recent. Returns whether the request was sent. */
  #pull(peer: Peer, localMs: number, everyMs = this.#pullEveryMs()): boolean {
    if (localMs < peer.pulledMs + everyMs) return false;
    peer.pulledMs = localMs;
    peer.owesState = true;
    this.#out.send(peer.id, { peerStatus: this.peerStatus(localMs), pull: true });
    return true;
  }
}
