// One lineage as seen by one agent: which view is agreed, whether this agent may offer load, and which share is its own.
// The rules: docs/decisions/0002-view-agreement.md. The tests that attack this code are in test/sim.

import type { Segment } from "../../plan/schedule/schedule.ts";
import { type Dropped, nothingDropped } from "../dropped.ts";
import type { Suspicion, Commit, Frame, Lineage, ViewChange } from "../frame.ts";
import { MUTE_WINDOWS, windowOf } from "../limits.ts";
import type { MemberId } from "../records.ts";
import { count, has, isEmpty, EMPTY_BITSET } from "../view/bitset.ts";
import type { Chain } from "../view/chain.ts";
import type { Adopted, AgreedView } from "../view/view.ts";
import { Ballots } from "./consensus/ballots.ts";
import { isAcceptable, type ViewRequests } from "./consensus/candidate.ts";
import { Proposer } from "./consensus/proposer.ts";
import { LocalSuspicions, FailureDetector } from "./failure-detector/failure-detector.ts";
import { Suspicions } from "./failure-detector/suspicions.ts";
import { Acks } from "./lease/acks.ts";
import { HandoffBarrier } from "./lease/handoff-barrier.ts";
import { HeartbeatDebounce } from "./lease/heartbeat-debounce.ts";
import { Heartbeats } from "./lease/heartbeats.ts";
import { IdleMode, slackOf } from "./lease/idle-mode.ts";
import { Lease } from "./lease/lease.ts";
import { Liveness } from "./lease/liveness.ts";
import { Timeline } from "./lease/timeline.ts";

export class Agreement {
  readonly lineage: Lineage;
  readonly idleMode: IdleMode;
  readonly chain: Chain;
  readonly #self: MemberId;
  readonly #wishes: ViewRequests;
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
  /** Since when roll calls are heard as one of the members hears them. */
  #hearsSinceWindow: number;
  /** Something was heard that may change the wish, a ballot or the plan of shares. */
  #isStale = true;
  /** Own position in the view; -1 while this agent is no member. */
  #position: number;
  /** Nothing but news makes a turn necessary before. */
  #nextTurnMs = Number.NEGATIVE_INFINITY;

  constructor(
    self: MemberId,
    lineage: Lineage,
    chain: Chain,
    wishes: ViewRequests,
    nowMs: number,
    dropped = nothingDropped(),
  ) {
    this.lineage = lineage;
    this.idleMode = new IdleMode(nowMs);
    this.#self = self;
    this.#wishes = wishes;
    this.chain = chain;
    this.#dropped = dropped;
    this.#heartbeats = new Heartbeats(dropped);
    this.#acks = new Acks(chain);
    this.#liveness = new Liveness(chain, this.#heartbeats, this.#acks, this.#lease);
    this.#suspicions = new Suspicions(chain);
    this.#timeline = new Timeline(self);
    this.#handoffBarrier = new HandoffBarrier(self, chain, this.#acks, this.#heartbeats, this.#suspicions);
    this.#failureDetector = new FailureDetector(nowMs);
    this.#proposer = new Proposer(wishes);
    this.#position = chain.current.positionOf(self);
    this.#hearsSinceWindow = windowOf(nowMs);
    this.#localSuspicions = new LocalSuspicions(self, chain, nowMs);
    this.#ballots = new Ballots(chain.current, this.#position, dropped);
    this.#watchNeighbours(nowMs);
  }

  get view(): AgreedView {
    return this.chain.current;
  }

  isMember(): boolean {
    return this.#position >= 0;
  }

  /** Something else than quiet is spoken of. */
  isUnquiet(nowMs: number): boolean {
    const hasNews = this.#commits.length > 0 || this.#ballots.hasNews() || this.#suspicions.hasNews();
    return hasNews || this.#lease.isInTrouble(windowOf(nowMs)) || this.idleMode.isWaking(nowMs);
  }

  /** Something goes on for which nobody may rest. */
  disturb(nowMs: number): void {
    if (this.idleMode.disturb(nowMs)) this.#wake(nowMs);
  }

  /** True while it sees a majority that does not exclude it: what it decides, no other part of the swarm decides too. */
  hasLease(nowMs: number): boolean {
    return this.leaseUntilMs(nowMs) > nowMs;
  }

  /** The same for those who offer none: at rest roll calls come seldom, and from afar only after some of them. */
  seesMajority(nowMs: number): boolean {
    return this.hasLease(nowMs) || (this.idleMode.isResting(nowMs) && this.hearsMajority(nowMs));
  }

  /** Whether the members have one, be this agent among them or not. */
  hearsMajority(nowMs: number): boolean {
    return this.#lease.isFairlyNew(windowOf(nowMs));
  }

  /** Swarm time until which load may be offered; Infinity where nobody else could ever offer it. */
  leaseUntilMs(nowMs: number): number {
    if (!this.isMember() && this.widthAt(nowMs) === 0) return Number.NEGATIVE_INFINITY;
    if (this.isMember() && this.view.size === 1) return Number.POSITIVE_INFINITY;
    return this.#lease.renewedUntilMs(windowOf(nowMs), nowMs, this.#failureDetector.uneasyFromMs());
  }

  /** Width of this agent's stripe at an instant. */
  widthAt(nowMs: number): number {
    return this.#timeline.at(nowMs)?.stripeOf(this.#self).width ?? 0;
  }

  /** The view that this agent's share follows now; null while it has followed none. */
  followed(nowMs: number): AgreedView | null {
    return this.#timeline.at(nowMs);
  }

  segments(): Segment[] {
    return this.#timeline.segments();
  }

  isExcluded(id: MemberId): boolean {
    const position = this.view.positionOf(id);
    return position >= 0 && has(this.#suspicions.excluded(), position);
  }

  /** Those it watches and has not heard for too long, accused or not. */
  unheard(nowMs: number): MemberId[] {
    return this.#failureDetector.unheard(nowMs);
  }

  // --- what happens ---

  /** Any frame of this lineage came from a peer; `idleFrom` as in its Standing. */
  heard(peer: MemberId, nowMs: number, idleFrom: number): void {
    if (this.idleMode.hear(idleFrom, nowMs)) this.#wake(nowMs);
    this.#failureDetector.heard(peer, nowMs, slackOf(idleFrom, nowMs));
    this.#takeSuspicion(this.#localSuspicions.withdraw(peer), nowMs);
  }

  /** Its link closed, without goodbye. */
  cut(peer: MemberId, nowMs: number): void {
    if (this.view.positionOf(peer) >= 0) this.#lease.trouble(windowOf(nowMs));
  }

  /** There is no link to it, and dialling it was refused. */
  refused(peer: MemberId, nowMs: number): void {
    if (this.#failureDetector.refused(peer)) this.#takeSuspicion(this.#localSuspicions.suspect(peer, "closed"), nowMs);
  }

  /** Takes in what another agent of the lineage says. */
  take(frame: Frame, nowMs: number): void {
    const window = windowOf(nowMs);
    for (const commit of frame.commits ?? NOTHING) if (commit.number > this.view.number) this.#adopt(commit, nowMs);
    for (const { view: number, members, byWindow } of frame.adoptions ?? NOTHING) {
      const view = this.chain.at(number);
      if (view !== undefined && this.#acks.note(view, members, Math.min(window, byWindow))) this.#isStale = true;
    }
    if (this.#liveness.take(frame.heartbeats ?? NOTHING, window, this.#position)) this.#isStale = true;
    for (const ballot of frame.ballots ?? NOTHING) {
      if (ballot.view === this.view.number && this.#ballots.merge(ballot, window)) this.#isStale = true;
    }
    for (const suspicion of frame.suspicions ?? NOTHING) this.#takeSuspicion(suspicion, nowMs);
  }

  /** What an agent says of itself has changed: it wants to come in, or leaves, or carries another weight. */
  wishesChanged(): void {
    this.#proposer.review();
    this.#isStale = true;
  }

  /** Somebody who is not in a view has adopted it. */
  told(id: MemberId, view: number, nowMs: number): void {
    // Its clock may be ahead.
    if (this.#acks.told(id, view, windowOf(nowMs) + 1)) this.#isStale = true;
  }

  /**
   * Time passes; this turn was due at `dueMs`. What was heard is thought about only if `decides`: whatever follows from it is
   * told with the next frame, so that it need not be found out before. Returns whether shares or their plan changed.
   */
  turn(dueMs: number, nowMs: number, roundTripMs = 0, decides = true): boolean {
    if (!(this.#isStale && decides) && nowMs < this.#nextTurnMs) return false;
    const window = windowOf(nowMs);
    if (this.#failureDetector.turn(dueMs, nowMs, roundTripMs) > 0 || nowMs >= this.#failureDetector.uneasyFromMs())
      this.#lease.trouble(window);
    for (const id of this.#failureDetector.silent(nowMs, this.#lease.majorityWindow >= window - 1))
      this.#takeSuspicion(this.#localSuspicions.suspect(id, "silent"), nowMs);
    if (this.#suspicions.refute(() => this.#liveness.answering(window))) this.#proposer.review();
    if (this.#isDisturbed(window, nowMs)) this.disturb(nowMs);
    if (window > this.#window) this.#beginWindow(window);
    if (nowMs >= this.#heartbeatDebounce.dueMs()) this.#answerHeartbeat();
    this.#isStale = false;
    this.#decide(window, nowMs);
    // For the next window, at whose start shares may grow.
    this.#handoffBarrier.observe(window + 1, nowMs);
    const changed = this.#timeline.plan(this.chain.all(), nowMs, (view, at) =>
      this.#handoffBarrier.isAllowed(view, at),
    );
    this.#nextTurnMs = Math.min(
      this.#heartbeatDebounce.dueMs(),
      this.idleMode.nextBeatMs(nowMs),
      this.#failureDetector.nextMs(nowMs),
      this.#proposer.nextMs(nowMs),
      this.#timeline.nextMs(nowMs),
    );
    return changed;
  }

  nextMs(): number {
    return this.#nextTurnMs;
  }

  // --- what is told ---

  hasNews(): boolean {
    return (
      this.#commits.length > 0 || this.#heartbeats.hasNews() || this.#ballots.hasNews() || this.#suspicions.hasNews()
    );
  }

  /** Something was heard from which something may follow. */
  isUndecided(): boolean {
    return this.#isStale;
  }

  /** Since the last call; empty parts are left out. */
  takeNews(): Frame {
    const commits = this.#commits;
    this.#commits = [];
    return parts({
      commits,
      heartbeats: this.#heartbeats.takeNews(),
      ballots: this.#ballots.takeNews(),
      suspicions: this.#suspicions.takeNews(),
    });
  }

  /** Complete state, for those who know nothing. */
  state(): Frame {
    const agreed = { heartbeats: this.#heartbeats.all(), adoptions: this.#acks.all() };
    return {
      chain: this.chain.data(),
      ...parts({ ...agreed, ballots: this.#ballots.all(), suspicions: this.#suspicions.all() }),
    };
  }

  /** What is not decided yet, for a neighbour that may have missed some of it; empty in quiet times. */
  undecided(nowMs: number): Frame {
    const open = parts({ ballots: this.#ballots.all(), suspicions: this.#suspicions.open(nowMs) });
    return Object.keys(open).length === 0 ? open : { ...open, heartbeats: this.#heartbeats.all() };
  }

  /** Views adopted since the last call. */
  takeAdopted(): Adopted[] {
    return this.#adopted.length === 0 ? this.#adopted : this.#adopted.splice(0);
  }

  // --- inside ---

  #beginWindow(window: number): void {
    this.#window = window;
    this.#proposer.review();
    this.#heartbeats.forgetBefore(window);
    this.#lookWhoIsThere();
    this.#heartbeatDebounce.isAsked(this.idleMode.isBeat(window) ? window : null);
  }

  /** What happened while it rested is not known yet: roll calls begin anew. */
  #wake(nowMs: number): void {
    this.#failureDetector.wake(nowMs);
    this.#window = Number.NEGATIVE_INFINITY;
    this.#nextTurnMs = Number.NEGATIVE_INFINITY;
  }

  /** Something is undecided, or looks amiss. */
  #isDisturbed(window: number, nowMs: number): boolean {
    if (!this.isMember() || !this.#proposer.isContent() || this.#timeline.at(nowMs) !== this.view) return true;
    return this.#lease.isInTrouble(window) || !isEmpty(this.#suspicions.excluded()) || !this.#lease.isFairlyNew(window);
  }

  /** Nobody can tell at rest, nor soon after all have been woken or this agent has come. */
  #lookWhoIsThere(): void {
    const window = this.#window;
    if (window >= this.idleMode.idleFrom) return this.#suspicions.presence(null, EMPTY_BITSET);
    const sinceWindow = Math.max(this.#hearsSinceWindow, this.idleMode.wokenWindow);
    const present = this.#liveness.presentOfLate(window, sinceWindow);
    const mute =
      present !== null && count(present) === this.view.size ? EMPTY_BITSET : this.#liveness.mute(window, sinceWindow);
    this.#suspicions.presence(present, mute, window >= this.view.fromWindow + MUTE_WINDOWS);
  }

  #answerHeartbeat(): void {
    this.#heartbeatDebounce.isAsked(null);
    if (this.#position < 0 || this.#ballots.isBound(this.#window)) return;
    if (this.#liveness.answer(this.#window, this.#suspicions.excluded(), this.#position)) this.#isStale = true;
  }

  #takeSuspicion(suspicion: Suspicion | null, nowMs: number): void {
    if (suspicion === null || !this.#suspicions.take(suspicion, nowMs)) return;
    if (suspicion.kind === "closed") this.#lease.trouble(windowOf(nowMs));
    this.#heartbeatDebounce.mayChange(nowMs);
    this.#proposer.review();
    this.#isStale = true;
  }

  #decide(window: number, nowMs: number): void {
    for (;;) {
      const mayPass = (change: ViewChange) => isAcceptable(change, this.view, this.#suspicions, this.#wishes);
      const excluded = this.#suspicions.excluded();
      const { wanted, mayOpen } = this.#proposer.propose(this.view, this.#position, excluded, nowMs);
      this.#ballots.vote(wanted, window, mayPass, excluded, mayOpen);
      this.#ballots.lock(window);
      const commit = this.#ballots.committed();
      if (commit === null || !this.#adopt(commit, nowMs)) return;
    }
  }

  #adopt(commit: Commit, nowMs: number): boolean {
    const before = this.view;
    if (!this.chain.adopt(commit)) return false;
    const { view } = this;
    this.#commits.push(commit);
    this.#adopted.push({ view, before });
    const wasMember = this.isMember();
    this.#position = view.positionOf(this.#self);
    if (!wasMember) this.#hearsSinceWindow = windowOf(nowMs);
    this.#ballots = new Ballots(view, this.#position, this.#dropped);
    this.#acks.prune();
    this.#suspicions.viewChanged();
    this.#lookWhoIsThere();
    this.#watchNeighbours(nowMs);
    for (const { id } of commit.change.added) this.#failureDetector.absolve(id, nowMs);
    this.wishesChanged();
    // Shares may have to shrink at once.
    this.#nextTurnMs = Number.NEGATIVE_INFINITY;
    // In the window of a turn that is over this view was not adopted yet; the next turn answers.
    if (this.#window === windowOf(nowMs)) this.#answerHeartbeat();
    return true;
  }

  #watchNeighbours(nowMs: number): void {
    const watched = this.#position < 0 ? [] : this.view.neighboursOf(this.#position);
    this.#failureDetector.watch(
      watched.map((one) => this.view.members[one]!.id),
      nowMs,
    );
  }
}

/** In place of a part that is not there, as most are not. */
export const NOTHING: readonly never[] = [];

/** Without the lists that are empty. */
export function parts(lists: Pick<Frame, "commits" | "heartbeats" | "adoptions" | "ballots" | "suspicions">): Frame {
  const { commits, heartbeats, adoptions, ballots, suspicions } = lists;
  const frame: { -readonly [K in keyof typeof lists]: (typeof lists)[K] } = {};
  if (isSome(commits)) frame.commits = commits;
  if (isSome(heartbeats)) frame.heartbeats = heartbeats;
  if (isSome(adoptions)) frame.adoptions = adoptions;
  if (isSome(ballots)) frame.ballots = ballots;
  if (isSome(suspicions)) frame.suspicions = suspicions;
  return frame;
}

function isSome<T>(list: readonly T[] | undefined): list is readonly T[] {
  return list !== undefined && list.length > 0;
}
