// Holds one agent's state in one lineage (a swarm's sequence of member lists, or views), and connects the parts below.
// docs/internals/membership.md explains them by example.
//
//   failure-detector/  turns silence and closed links into suspicions, and suspicions into the excluded members.
//   consensus/         votes on the next view, which drops the excluded members and admits those that ask to join.
//   lease/             counts heartbeats, to say until when this agent may send load and when another's stripe is free.
//
// Input is only recorded, and `turn` draws the conclusions. A wrong suspicion causes a needless view but never too much
// load, because the load depends on the lease and the ballots alone. Try any change on the simulator in sim/.

import { nonEmpty } from "../../metrics/results.ts";
import type { Segment } from "../../plan/schedule/schedule.ts";
import { assert } from "../assert.ts";
import { type Dropped, nothingDropped } from "../dropped.ts";
import type { Suspicion, Commit, Frame, HeartbeatTerms, Lineage, ViewChange, ViewMember } from "../frame.ts";
import { LEASE_RENEWAL_MS, LEASE_WINDOWS, MAX_HURRIED_MEMBERS, MUTE_WINDOWS, startOf, windowOf } from "../limits.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Promises } from "../stable-state.ts";
import { count, has, isEmpty, EMPTY_BITSET } from "../view/bitset.ts";
import type { Chain } from "../view/chain.ts";
import { canRead, outdatedIn } from "../view/levels.ts";
import type { Adopted, AgreedView } from "../view/view.ts";
import { Ballots } from "./consensus/ballots.ts";
import { isAcceptable, type ViewRequests } from "./consensus/candidate.ts";
import { Proposer } from "./consensus/proposer.ts";
import { LocalSuspicions, FailureDetector } from "./failure-detector/failure-detector.ts";
import { Slowdown } from "./failure-detector/slowdown.ts";
import { Suspicions } from "./failure-detector/suspicions.ts";
import { Acks } from "./lease/acks.ts";
import { HandoffBarrier } from "./lease/handoff-barrier.ts";
import { HeartbeatDebounce } from "./lease/heartbeat-debounce.ts";
import { Heartbeats, NO_TERMS } from "./lease/heartbeats.ts";
import { IdleMode, slackOf } from "./lease/idle-mode.ts";
import { Lease } from "./lease/lease.ts";
import { Liveness } from "./lease/liveness.ts";
import { stripeOfShare } from "./lease/share.ts";
import { type Step, Timeline } from "./lease/timeline.ts";

/** A shared default for lists that a frame omits, which avoids allocating an empty array for every frame. */
const EMPTY_LIST: readonly never[] = [];

/** Combines one agent's consensus, failure detection and lease state for one swarm. */
export class Agreement {
  readonly lineage: Lineage;
  readonly idleMode: IdleMode;
  readonly slowdown: Slowdown;
  readonly chain: Chain;
  readonly #self: MemberId;
  readonly #requests: ViewRequests;
  readonly #acks: Acks;
  readonly #dropped: Dropped;
  readonly #heartbeats: Heartbeats;
  readonly #suspicions: Suspicions;
  readonly #lease = new Lease();
  readonly #liveness: Liveness;
  readonly #timeline: Timeline;
  readonly #handoffBarrier: HandoffBarrier;
  readonly #failureDetector: FailureDetector;
  readonly #localSuspicions: LocalSuspicions;
  readonly #heartbeatDebounce = new HeartbeatDebounce();
  readonly #proposer: Proposer;
  #ballots: Ballots;
  #commits: Commit[] = [];
  readonly #adopted: Adopted[] = [];
  #window = Number.NEGATIVE_INFINITY;
  /** The time window in which this agent last sent a heartbeat or adopted a view. */
  #sentWindow: number;
  /** `#ownSlowdown` is the timeout factor that this agent asks for. `#needsLease` is true if a run needs a lease. */
  #ownSlowdown = 1;
  #needsLease = false;
  /** This agent has been receiving heartbeats in its current role (member or non-member) since this window. */
  #hearsSinceWindow: number;
  /** True if input that may change the desired view, a ballot or the load shares has arrived since the last `turn`. */
  #isStale = true;
  /** This agent's position in the current view, or -1 while it is not a member. */
  #position: number;
  /** The dead agents that this restarted agent replaces. Until it is admitted, it votes in place of the newest. */
  #predecessors: readonly MemberId[] = [];
  /** `turn` has nothing to do before this swarm time unless new input arrives. */
  #nextTurnMs = Number.NEGATIVE_INFINITY;

  constructor(
    self: MemberId,
    lineage: Lineage,
    chain: Chain,
    requests: ViewRequests,
    nowMs: number,
    dropped = nothingDropped(),
    slowdown = new Slowdown(),
  ) {
    this.slowdown = slowdown;
    this.lineage = lineage;
    this.idleMode = new IdleMode(nowMs);
    this.#self = self;
    this.#requests = requests;
    this.chain = chain;
    this.#dropped = dropped;
    this.#heartbeats = new Heartbeats(dropped);
    this.#acks = new Acks(chain);
    this.#liveness = new Liveness(chain, this.#heartbeats, this.#acks, this.#lease, slowdown);
    this.#suspicions = new Suspicions(chain);
    this.#timeline = new Timeline(self);
    this.#handoffBarrier = new HandoffBarrier(self, chain, this.#acks, this.#heartbeats, this.#suspicions);
    this.#failureDetector = new FailureDetector(nowMs, slowdown);
    this.#proposer = new Proposer(requests);
    this.#position = chain.current.positionOf(self);
    this.#hearsSinceWindow = this.#sentWindow = windowOf(nowMs);
    this.#localSuspicions = new LocalSuspicions(self, chain, nowMs);
    this.#ballots = new Ballots(chain.current, this.#position, dropped, slowdown);
    this.#failureDetector.watch(this.view.neighbourIdsOf(this.#self), nowMs);
  }

  get view(): AgreedView {
    return this.chain.current;
  }

  /** The newest window in which a quorum has renewed this agent's lease. */
  get majorityWindow(): number {
    return this.#lease.majorityWindow;
  }

  get promises(): Promises {
    return this.#ballots.promises;
  }

  get predecessors(): readonly MemberId[] {
    return this.#predecessors;
  }

  /** After a restart, votes in place of the dead `predecessors`. `promises` is null if they cast no vote in this view. */
  resume(predecessors: readonly MemberId[], promises: Promises | null): void {
    this.#predecessors = predecessors;
    this.#ballots.resume(this.#votingPosition(), promises ?? undefined);
    this.requestsChanged();
  }

  #votingPosition(): number {
    if (this.#position >= 0) return this.#position;
    return this.#predecessors.map((id) => this.view.positionOf(id)).findLast((position) => position >= 0) ?? -1;
  }

  isMember(): boolean {
    return this.#position >= 0;
  }

  /** Returns true if this agent is the only member. */
  isAlone(): boolean {
    return this.isMember() && this.view.size === 1;
  }

  /** Returns the members that new runs wait for. One that a view has removed counts until that view takes effect. */
  outdated(nowMs: number): MemberId[] {
    return outdatedIn(this.view, this.chain.inEffectAt(nowMs));
  }

  /** Returns the members that are not excluded and can read the run, in id order. */
  ableMembers(run: RunRecord): ViewMember[] {
    return this.view.members.filter((member) => !this.isExcluded(member.id) && canRead(member, run));
  }

  /**
   * Returns true if the next frame is urgent: updates other than heartbeats are waiting, the lease is in short-lease
   * mode, or the swarm has just left idle mode.
   */
  hasUrgentUpdates(nowMs: number): boolean {
    const hasUpdates = this.#commits.length > 0 || this.#ballots.hasUpdates() || this.#suspicions.hasUpdates();
    return hasUpdates || this.#dependsOnShortLease(nowMs) || this.idleMode.isActivating(nowMs);
  }

  /**
   * Returns true if the lease is shortened, which makes heartbeats urgent. During a CPU shortage, this counts only if a
   * run needs the lease and no long lease (one that link failures do not shorten) may still apply.
   */
  #dependsOnShortLease(nowMs: number): boolean {
    const window = windowOf(nowMs);
    if (!this.#lease.isShort(window)) return false;
    return !this.slowdown.isActive || (this.#needsLease && window > this.slowdown.longLeaseUntil);
  }

  /** Records by what factor this agent wants timeouts stretched (1 if it has enough CPU), and whether a run needs a lease. */
  setDemands(ownSlowdown: number, needsLease: boolean, nowMs: number): void {
    this.#ownSlowdown = ownSlowdown;
    this.#needsLease = needsLease;
    if (ownSlowdown > 1) this.slowdown.hear(ownSlowdown, windowOf(nowMs));
  }

  /** Returns the members whose heartbeats have lately said that they are short of CPU. */
  shortOfCpu(nowMs: number): MemberId[] {
    return this.view.idsOf(this.#liveness.shortOfCpu(windowOf(nowMs)));
  }

  /** Records activity, which keeps the whole swarm out of idle mode for the next `IDLE_AFTER_WINDOWS` windows. */
  markActive(nowMs: number): void {
    if (this.idleMode.markActive(nowMs) === "activated") this.#becomeActive(nowMs);
  }

  /**
   * Returns true while this agent holds a lease. Only one side of a partition can hold leases, so a decision made under
   * a lease is not also made on the other side.
   */
  hasLease(nowMs: number): boolean {
    return this.leaseUntilMs(nowMs) > nowMs;
  }

  /**
   * Works like `hasLease`, but also accepts an older majority in idle mode, where heartbeats are rare and take several
   * windows to cross the swarm.
   */
  seesMajority(nowMs: number): boolean {
    return this.hasLease(nowMs) || (this.idleMode.isIdle(nowMs) && this.hearsMajority(nowMs));
  }

  /** Returns true if a majority of the members sent heartbeats recently, whether or not this agent is a member. */
  hearsMajority(nowMs: number): boolean {
    return this.#lease.hasRecentMajority(windowOf(nowMs));
  }

  /**
   * Returns the quorum status that users see. Unlike `hasLease`, it stays true while heartbeats are not expected yet:
   * in idle mode, just after idle mode, and while this agent is joining a healthy swarm.
   */
  hasQuorum(nowMs: number): boolean {
    if (!this.#expectsHeartbeats(nowMs) || this.hasLease(nowMs)) return true;
    return !this.#liveness.isQuorumOverdue(windowOf(nowMs), this.#expectsSinceWindow());
  }

  /** Returns the other members of the view whose heartbeats are overdue. */
  unreachable(nowMs: number): MemberId[] {
    if (!this.#expectsHeartbeats(nowMs)) return [];
    const overdue = this.#liveness.overdue(windowOf(nowMs), this.#expectsSinceWindow());
    return this.view.idsOf(overdue).filter((id) => id !== this.#self);
  }

  /**
   * Returns false when missing heartbeats are normal: in idle mode, which any failure soon ends, and for most joining
   * agents, which receive heartbeats late.
   */
  #expectsHeartbeats(nowMs: number): boolean {
    if (this.idleMode.isIdle(nowMs)) return false;
    if (this.chain.remembers(this.#self) || this.#votingPosition() >= 0) return true;
    return this.#needsLease && !this.hearsMajority(nowMs);
  }

  #expectsSinceWindow(): number {
    return Math.max(this.#hearsSinceWindow, this.idleMode.activatedWindow);
  }

  /**
   * Returns the swarm time until which this agent may offer load. The only member of a view gets Infinity, because no
   * other agent could take over its share.
   */
  leaseUntilMs(nowMs: number): number {
    if (!this.isMember() && this.widthAt(nowMs) === 0) return Number.NEGATIVE_INFINITY;
    if (this.isAlone()) return Number.POSITIVE_INFINITY;
    const untilMs = Math.max(
      this.#lease.renewedUntilMs(windowOf(nowMs), nowMs, this.#failureDetector.degradedFromMs()),
      this.#lease.longUntilMs(nowMs, this.slowdown),
    );
    assert(untilMs <= startOf(this.majorityWindow + LEASE_WINDOWS + 1), "a lease never outlasts what a quorum granted");
    return untilMs;
  }

  /** Returns the width of this agent's stripe at the given swarm time, or 0 if it has no share. */
  widthAt(nowMs: number): number {
    return stripeOfShare(this.#self, this.#timeline.at(nowMs)).width;
  }

  /**
   * Returns the view that this agent's load follows. That is the newest view in effect, unless this agent is still
   * waiting to take over load from other members. Then it is the earlier view, or null if there is none.
   */
  followed(nowMs: number): AgreedView | null {
    return this.#timeline.at(nowMs).followed;
  }

  /** Returns true if a member may still offer load under a view that is older than the one in effect. */
  isHolder(id: MemberId, nowMs: number): boolean {
    return this.#timeline.at(nowMs).holders.some((holder) => holder.id === id);
  }

  /** Returns the swarm time from which `segments()` is reliable. Before it, others may have taken over this agent's load. */
  shareKeptSinceMs(): number {
    return this.#timeline.keptSinceMs;
  }

  steps(): readonly Step[] {
    return this.#timeline.steps;
  }

  segments(): Segment[] {
    return this.#timeline.segments();
  }

  /** Returns true if a quorum has sent heartbeats under the newest view, so that the view works without this agent. */
  isAdoptedByQuorum(): boolean {
    const { view } = this;
    return view.isQuorum(view.setWhere((_, position) => this.#acks.hasAcked(view, position)));
  }

  isExcluded(id: MemberId): boolean {
    const position = this.view.positionOf(id);
    return position >= 0 && has(this.#suspicions.excluded(), position);
  }

  /** Returns the monitored members that have been silent beyond the timeout, whether or not this agent suspects them. */
  unheard(nowMs: number): MemberId[] {
    return this.#failureDetector.unheard(nowMs);
  }

  // The following methods take input from the network and the clock.

  /** Records that a frame of this lineage arrived from `peer`. `idleFrom` comes from the frame's `PeerStatus`. */
  heard(peer: MemberId, nowMs: number, idleFrom: number): void {
    if (this.idleMode.hear(idleFrom, nowMs) === "activated") this.#becomeActive(nowMs);
    this.#failureDetector.heard(peer, nowMs, slackOf(idleFrom, nowMs));
    this.#takeSuspicion(this.#localSuspicions.withdraw(peer), nowMs);
  }

  /** Records that the link to `peer` closed without a goodbye. If the peer is a member, short-lease mode begins. */
  linkClosed(peer: MemberId, nowMs: number): void {
    if (this.view.has(peer)) this.#lease.shorten(windowOf(nowMs));
  }

  /** Records that a dial to `peer` was refused while there was no link to it. */
  refused(peer: MemberId, nowMs: number): void {
    if (this.#failureDetector.refused(peer)) this.#takeSuspicion(this.#localSuspicions.suspect(peer, "closed"), nowMs);
  }

  /** Merges the commits, adoptions, heartbeats, ballots and suspicions of a frame from this lineage. */
  take(frame: Frame, nowMs: number): void {
    const window = windowOf(nowMs);
    for (const commit of frame.commits ?? EMPTY_LIST) if (commit.number > this.view.number) this.#adopt(commit, nowMs);
    for (const { view: number, members, byWindow } of frame.adoptions ?? EMPTY_LIST) {
      const view = this.chain.at(number);
      if (view !== undefined && this.#acks.note(view, members, Math.min(window, byWindow))) this.#isStale = true;
    }
    if (this.#liveness.take(frame.heartbeats ?? EMPTY_LIST, window, this.#position)) this.#isStale = true;
    for (const ballot of frame.ballots ?? EMPTY_LIST) {
      if (ballot.view === this.view.number && this.#ballots.merge(ballot, window)) this.#isStale = true;
    }
    for (const suspicion of frame.suspicions ?? EMPTY_LIST) this.#takeSuspicion(suspicion, nowMs);
  }

  /**
   * Records that an agent has asked to join, to leave or to change its weight, so the desired view must be recomputed.
   */
  requestsChanged(): void {
    this.#proposer.review();
    this.#isStale = true;
  }

  /** Records that an agent has reported, in its own member record, that it adopted the view with this number. */
  noteAdoption(id: MemberId, view: number, nowMs: number): void {
    // Add one window, because the reporting agent's clock may be ahead.
    if (this.#acks.noteReported(id, view, windowOf(nowMs) + 1)) this.#isStale = true;
  }

  /** Records that the member `id` is dead, as proved by the restarted agent that replaced it. */
  noteDead(id: MemberId, nowMs: number): void {
    // The dead agent's child processes may keep sending load until the last lease deadline that they were given.
    const untilWindow = Math.max(windowOf(nowMs + LEASE_RENEWAL_MS), this.slowdown.longLeaseUntil);
    if (this.#acks.noteDead(id, untilWindow)) this.#isStale = true;
  }

  /**
   * Advances the state to `nowMs`. `dueMs` is when the call was due. Returns true if the planned load shares changed.
   *
   * New input is evaluated only if `decides` is true. The results can only be sent with the next frame, so evaluating
   * the input any earlier would waste CPU time.
   */
  turn(dueMs: number, nowMs: number, roundTripMs = 0, decides = true): boolean {
    if (!(this.#isStale && decides) && nowMs < this.#nextTurnMs) return false;
    const window = windowOf(nowMs);
    this.slowdown.advance(window);
    if (this.#failureDetector.turn(dueMs, nowMs, roundTripMs) > 0 || nowMs >= this.#failureDetector.degradedFromMs())
      this.#lease.shorten(window);
    for (const id of this.#failureDetector.silent(nowMs, this.#lease.majorityWindow >= window - 1))
      this.#takeSuspicion(this.#localSuspicions.suspect(id, "silent"), nowMs);
    if (this.#suspicions.refute(() => this.#liveness.recentSenders(window))) this.#proposer.review();
    if (this.#mustStayActive(window, nowMs)) this.markActive(nowMs);
    if (window > this.#window) this.#beginWindow(window);
    if (nowMs >= this.#heartbeatDebounce.dueMs()) this.#sendHeartbeat();
    this.#isStale = false;
    this.#decide(window, nowMs);
    // Leases end on window boundaries, so check which leases will have ended by the next window.
    this.#handoffBarrier.observe(window + 1, nowMs, this.slowdown.longLeaseUntil);
    const changed = this.#timeline.plan(this.chain.all(), nowMs, (view, at) => this.#handoffBarrier.holders(view, at));
    this.#nextTurnMs = Math.min(
      this.#heartbeatDebounce.dueMs(),
      this.idleMode.nextHeartbeatMs(nowMs),
      this.#failureDetector.nextMs(nowMs),
      this.#proposer.nextMs(nowMs),
      this.#timeline.nextMs(nowMs),
    );
    return changed;
  }

  nextMs(): number {
    return this.#nextTurnMs;
  }

  // The following methods produce output for peers and for the rest of the core.

  hasUpdates(): boolean {
    return (
      this.#commits.length > 0 ||
      this.#heartbeats.hasUpdates() ||
      this.#ballots.hasUpdates() ||
      this.#suspicions.hasUpdates()
    );
  }

  /**
   * Returns true while a join, leave or weight change is pending in a small swarm that has a run, until the new view
   * takes effect. Returns false while any member is excluded.
   */
  isMovingShares(nowMs: number): boolean {
    if (!this.#needsLease || this.view.size > MAX_HURRIED_MEMBERS) return false;
    const isChanging = !this.#requests.areNone() || nowMs < startOf(this.view.fromWindow);
    return isChanging && isEmpty(this.#suspicions.excluded());
  }

  /** Returns true if input has arrived that `turn` has not evaluated yet. */
  isUndecided(): boolean {
    return this.#isStale;
  }

  /** Returns the updates to gossip that have accumulated since the last call. Empty lists are omitted. */
  takeUpdates(): Frame {
    const commits = this.#commits;
    this.#commits = [];
    return {
      ...nonEmpty({ commits }),
      ...nonEmpty({ heartbeats: this.#heartbeats.takeUpdates() }),
      ...nonEmpty({ ballots: this.#ballots.takeUpdates() }),
      ...nonEmpty({ suspicions: this.#suspicions.takeUpdates() }),
    };
  }

  /** Returns the complete agreement state, for a peer that has none. */
  state(): Frame {
    return {
      chain: this.chain.data(),
      ...nonEmpty({ heartbeats: this.#heartbeats.all() }),
      ...nonEmpty({ adoptions: this.#acks.all() }),
      ...nonEmpty({ ballots: this.#ballots.all() }),
      ...nonEmpty({ suspicions: this.#suspicions.all() }),
    };
  }

  /**
   * Returns the open ballots and suspicions, plus the heartbeats, for a new neighbour that may have missed them. The
   * frame is empty if there is no ballot or suspicion.
   */
  undecided(nowMs: number): Frame {
    const open = {
      ...nonEmpty({ ballots: this.#ballots.all() }),
      ...nonEmpty({ suspicions: this.#suspicions.open(nowMs) }),
    };
    return Object.keys(open).length === 0 ? open : { ...open, heartbeats: this.#heartbeats.all() };
  }

  /** Returns the views that this agent has adopted since the last call. */
  takeAdopted(): Adopted[] {
    return this.#adopted.length === 0 ? this.#adopted : this.#adopted.splice(0);
  }

  #beginWindow(window: number): void {
    this.#window = window;
    this.#proposer.review();
    this.#heartbeats.forgetBefore(window);
    this.#updatePresence();
    this.#heartbeatDebounce.setPending(this.idleMode.isHeartbeatWindow(window) ? window : null);
  }

  /** Leaves idle mode. Resetting `#window` makes the next call of `turn` send a heartbeat at once. */
  #becomeActive(nowMs: number): void {
    this.#failureDetector.becomeActive(nowMs);
    this.#window = Number.NEGATIVE_INFINITY;
    this.#nextTurnMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns true if the swarm must not go idle, because a view change is pending or there are signs of a failure. */
  #mustStayActive(window: number, nowMs: number): boolean {
    if (!this.isMember() || !this.#proposer.wantsNoChange() || this.followed(nowMs) !== this.view) return true;
    return (
      this.#dependsOnShortLease(nowMs) ||
      !isEmpty(this.#suspicions.excluded()) ||
      !this.#lease.hasRecentMajority(window)
    );
  }

  /**
   * Tells `Suspicions` which members have sent heartbeats recently (`present`) and which have long sent none (`mute`).
   * Presence is unknown in idle mode, and for a few windows after idle mode ends or this agent joins.
   */
  #updatePresence(): void {
    const window = this.#window;
    if (window >= this.idleMode.idleFrom) return this.#suspicions.presence(null, EMPTY_BITSET);
    const sinceWindow = this.#expectsSinceWindow();
    const present = this.#liveness.recentlyPresent(window, sinceWindow);
    const mute =
      present !== null && count(present) === this.view.size ? EMPTY_BITSET : this.#liveness.mute(window, sinceWindow);
    this.#suspicions.presence(present, mute, window >= this.view.fromWindow + MUTE_WINDOWS);
  }

  #sendHeartbeat(): void {
    this.#heartbeatDebounce.setPending(null);
    if (this.#position < 0 || this.#ballots.isBound(this.#window)) return;
    const terms = this.#terms();
    // During a CPU shortage, also send the heartbeats of skipped windows. Otherwise no window might reach a quorum.
    const missed = this.slowdown.isActive ? Math.min(LEASE_WINDOWS, this.#window - this.#sentWindow - 1) : 0;
    for (let window = this.#window - Math.max(0, missed); window <= this.#window; window++) {
      if (window < this.#window && !this.idleMode.isHeartbeatWindow(window)) continue;
      if (this.#liveness.send(window, this.#suspicions.excluded(), this.#position, terms)) this.#isStale = true;
    }
    this.#sentWindow = Math.max(this.#sentWindow, this.#window);
  }

  #terms(): HeartbeatTerms {
    if (!this.slowdown.isActive) return NO_TERMS;
    return {
      ...(this.#ownSlowdown > 1 && { slowdown: this.#ownSlowdown }),
      ...(this.#needsLease && { grantsLongLease: true }),
    };
  }

  #takeSuspicion(suspicion: Suspicion | null, nowMs: number): void {
    if (suspicion === null || !this.#suspicions.take(suspicion, nowMs)) return;
    if (suspicion.kind === "closed") this.#lease.shorten(windowOf(nowMs));
    this.#heartbeatDebounce.mayChange(nowMs);
    this.#proposer.review();
    this.#isStale = true;
  }

  #decide(window: number, nowMs: number): void {
    for (;;) {
      const voter = this.#votingPosition();
      const mayPass = (change: ViewChange) =>
        isAcceptable(change, this.view, this.#suspicions, this.#requests) && this.#keepsVote(change, voter);
      const excluded = this.#suspicions.excluded();
      const { wanted, mayOpen } = this.#proposer.propose(
        this.view,
        voter,
        excluded,
        nowMs,
        this.slowdown,
        this.#needsLease,
      );
      this.#ballots.vote(
        wanted,
        window,
        mayPass,
        excluded,
        mayOpen && wanted !== null && this.#keepsVote(wanted, voter),
      );
      this.#ballots.lock(window);
      const commit = this.#ballots.committed();
      if (commit === null) return;
      this.#adopt(commit, nowMs);
      assert(this.view.number === commit.number, "a commit that this agent makes is valid and has a quorum");
    }
  }

  /**
   * Returns false if the change removes the dead member for which this restarted agent votes, but does not admit this
   * agent. The agent would then lose its vote, which a quorum may need.
   */
  #keepsVote({ removed, added }: ViewChange, voter: number): boolean {
    if (voter === this.#position || this.#requests.isLeaving(this.#self)) return true;
    return !removed.includes(voter) || added.some(({ id }) => id === this.#self);
  }

  #adopt(commit: Commit, nowMs: number): void {
    const before = this.view;
    if (!this.chain.adopt(commit)) return;
    const { view } = this;
    this.#commits.push(commit);
    this.#adopted.push({ view, before });
    const wasMember = this.isMember();
    this.#position = view.positionOf(this.#self);
    if (!wasMember) this.#hearsSinceWindow = windowOf(nowMs);
    this.#sentWindow = windowOf(nowMs);
    this.#ballots = new Ballots(view, this.#votingPosition(), this.#dropped, this.slowdown);
    this.#acks.prune();
    this.#suspicions.viewChanged();
    this.#updatePresence();
    this.#failureDetector.watch(this.view.neighbourIdsOf(this.#self), nowMs);
    for (const { id } of commit.change.added) this.#failureDetector.reset(id, nowMs);
    this.requestsChanged();
    // The new view may shrink this agent's share of the load immediately, so `turn` must run now.
    this.#nextTurnMs = Number.NEGATIVE_INFINITY;
    // A heartbeat for a past window would claim that the view was adopted earlier than it was. If the window has
    // changed since the last turn, the next turn sends the heartbeat.
    if (this.#window === windowOf(nowMs)) this.#sendHeartbeat();
  }
}
