// Defines the frames that two agents exchange over a link. Frames are plain data, and a receiver never modifies one.

import type { Interval, Snapshot, Totals } from "../metrics/results.ts";
import type { Series } from "../metrics/series/series.ts";
import type { VuLists } from "../plan/schedule/moving-vus.ts";
import type { Range } from "../plan/schedule/pools.ts";
import type { Stripe } from "../plan/schedule/stripe.ts";
import type { Pass } from "../plan/schedule/vu-passing.ts";
import type { LineageId, LogLine, MemberId, MemberRecord, RunControl, RunId, RunRecord } from "./records.ts";

/**
 * A bitset holds positions in a view's sorted member list: position i is bit i % 32 of word i >> 5. It is never
 * modified once it is in a frame.
 */
export type Bitset = Uint32Array;

export interface Lineage {
  readonly id: LineageId;
  /** When the swarm was founded, by the clock of the agent that founded it. */
  readonly bornMs: number;
}

/** Every membership frame carries its sender's status, so that a peer notices when it is behind or in another swarm. */
export interface PeerStatus {
  readonly lineage: LineageId;
  /** When the sender's swarm was founded, by its founder's clock. Of two swarms without runs, agents join the older one. */
  readonly bornMs: number;
  /** The sender's activity: 2 while a run is scheduled or running, otherwise 0. A busy swarm never merges into another. */
  readonly rank: 0 | 2;
  /** The number of the newest view that the sender has adopted. */
  readonly view: number;
  /**
   * This 32-bit digest covers the members and runs that the sender knows. A lasting difference between two peers means
   * that an update was missed.
   */
  readonly digest: number;
  /** A digest of who started and stopped each run, and when. It is absent (0 on the wire) if the sender knows no run. */
  readonly runs?: number;
  /** The frame was sent at this swarm time. */
  readonly sentAtMs: number;
  /** The sender enters idle mode (rare heartbeats) in this time window, unless it learns of activity first. */
  readonly idleFrom: number;
  /** The last time window of any known lease that link failures do not shorten. Absent once that window has passed. */
  readonly longLeaseUntil?: number;
}

/** At the swarm time `atMs`, a member's wall clock was this far ahead of it. The offset is 0 if the clock is right again. */
export interface ClockReading {
  readonly member: MemberId;
  readonly offsetMs: number;
  readonly atMs: number;
}

export interface ViewMember {
  readonly id: MemberId;
  /** Only the member raises its incarnation. A removed member rejoins with a higher one. */
  readonly incarnation: number;
  /** The weight is the member's capacity in whole units, and is at least 1. */
  readonly weight: number;
  /** The member has a share of the load from this time window on. */
  readonly fromWindow: number;
}

/** A view is an agreed set of members. Within one swarm, two views with the same number are identical. */
export interface View {
  readonly number: number;
  /** The load is divided according to this view from this time window on. */
  readonly fromWindow: number;
  /** The members are sorted by ascending id. */
  readonly members: readonly ViewMember[];
}

/** A view change describes how a view differs from its predecessor. */
export interface ViewChange {
  readonly fromWindow: number;
  /** The members that were lost or have left, as ascending positions in the previous view. */
  readonly removed: readonly number[];
  /** The members that join, sorted by ascending id. */
  readonly added: readonly ViewMember[];
  /** The weight changes are sorted by ascending position in the previous view. */
  readonly reweighed: readonly { readonly position: number; readonly weight: number }[];
}

/**
 * A commit proves that a view was agreed. It holds the change and the members that locked it, which are a quorum of the
 * previous view.
 */
export interface Commit {
  /** The number of the view that the commit creates. */
  readonly number: number;
  readonly ballot: number;
  readonly change: ViewChange;
  readonly locks: Bitset;
}

/**
 * A chain holds an older view in full and the commits that lead to the newest view. It serves agents that cannot catch
 * up from commits alone.
 */
export interface Chain {
  readonly base: View;
  readonly commits: readonly Commit[];
}

/** Extra fields of heartbeats while any member is short of CPU (agreement/failure-detector/slowdown.ts). */
export interface HeartbeatTerms {
  /** The senders are short of CPU themselves, and ask all members to stretch their timeouts by this factor. */
  readonly slowdown?: number;
  /** A quorum of heartbeats with this flag gives a lease that keeps its full length even if links fail. */
  readonly grantsLongLease?: true;
}

/**
 * Lists the members that sent identical heartbeats in one time window: with the same view, the same excluded members
 * and the same `HeartbeatTerms`.
 */
export interface Heartbeat extends HeartbeatTerms {
  readonly view: number;
  readonly window: number;
  readonly excluded: Bitset;
  readonly present: Bitset;
}

/**
 * An adoption lists the members known to have adopted a view. Newcomers need it because they missed those members'
 * heartbeats.
 */
export interface Adoption {
  readonly view: number;
  readonly members: Bitset;
  /** All listed members had sent a heartbeat under the view by the end of this window. */
  readonly byWindow: number;
}

/** A ballot is a proposal for the successor of `view`, with the votes and locks that it has collected. */
export interface Ballot {
  readonly view: number;
  /** The ballot number is the window in which the ballot was opened, so ballot numbers only increase. */
  readonly ballot: number;
  readonly change: ViewChange;
  /** The hash of a large change that the sender has already sent in full. The lists in `change` are then empty. */
  readonly changeDigest?: number;
  readonly votes: Bitset;
  readonly locks: Bitset;
}

/**
 * A suspicion is an observer's report about a member that it monitors. For each observer and target, the highest
 * version wins.
 */
export interface Suspicion {
  /** `target` and `observer` are positions in the view with this number. */
  readonly view: number;
  readonly target: number;
  readonly observer: number;
  readonly version: number;
  /**
   * `none` withdraws the suspicion. `closed` means that the link closed without a goodbye and the redial was refused.
   */
  readonly kind: "none" | "silent" | "closed";
}

/**
 * An echo returns a peer's timestamp, from which the peer computes the offset between the two clocks (NTP, RFC 5905
 * section 8).
 */
export interface Echo {
  /** The `sentAtMs` of the frame that is being echoed. */
  readonly sentAtMs: number;
  /** The number of milliseconds between receiving that frame and sending this echo. */
  readonly heldMs: number;
}

/**
 * A report is a snapshot with only the points that changed after sequence number `since`. If `since` is 0, it has all
 * points.
 */
export interface Report {
  readonly since: number;
  readonly snapshot: Snapshot;
  /** True if the snapshot has only the series that changed after `since`. Otherwise it has all series or none. */
  readonly isSeriesDelta?: boolean;
}

/** One chunk of a list of series that is too long for a frame. The last chunk comes with the `Report` or `Part`. */
export interface SeriesSlice {
  /** This many series of the list came in earlier frames on the same link. */
  readonly offset: number;
  readonly series: readonly Series[];
}

/** A scope says which members of which view a query covers, and how to reach them. */
export interface Scope {
  readonly lineage: LineageId;
  readonly view: number;
  /** The receiver responds on behalf of all these members, which may or may not include itself. */
  readonly ask: Bitset;
  /** The query must not be routed through these members, because they did not respond or it has already passed them. */
  readonly avoid: Bitset;
  /**
   * If this set is empty, each queried member returns its own results. Otherwise the query asks for the results of
   * these unresponsive members, including replicas that other members hold.
   */
  readonly silent: Bitset;
  /** After this timeout, the sender of the query continues without a response. */
  readonly timeoutMs: number;
}

/**
 * A query requests the results of a run. Without a scope, it requests only the reports that the receiver holds (see
 * replication.ts).
 */
/** The steps in which members agree on the start of a scenario with `startAfter` (phases/sequence.ts). */
export type StartQuestion =
  | { readonly kind: "ended"; readonly scenario: number }
  | { readonly kind: "vote" | "voted"; readonly scenario: number; readonly startTimeMs: number };

/**
 * What a poll asks about a run. "threads" makes members start their load threads, and asks whether they are still starting.
 * "turn" asks whether a queued run may begin. "window" asks for the latest results instead of a yes, and its time makes it a
 * new question.
 */
export type Question =
  | StartQuestion
  | { readonly kind: "threads" }
  | { readonly kind: "turn" }
  | { readonly kind: "window"; readonly atMs: number };

export interface Query {
  readonly id: number;
  readonly run: RunId;
  /** A query with a question is a poll. Its responses have no reports, and `ready` lists the members that say yes. */
  readonly question?: Question;
  /** The reports of departed members that the sender already has. It wants only newer ones. */
  readonly have: readonly { readonly member: MemberId; readonly sequence: number }[];
  readonly scope?: Scope;
  /** The sender wants the time series from this interval on. */
  readonly fromPoint?: number;
  /** The sender wants to know whether any interval before `fromPoint` has changed since this swarm time. */
  readonly sinceMs?: number;
  /** For a long run, the sender already has the recent per-second points before this second. */
  readonly fromSecond?: number;
  /** The sender needs only totals and thresholds, so series may be merged into fewer (metrics/series/folding.ts). */
  readonly isFolded?: boolean;
  /** The sender wants the headers and bodies of examples even from a member that has not finished the run. */
  readonly withExchanges?: true;
}

/** A part is the combined results of some members of a view. It includes each member's report at most once. */
export interface Part {
  /** The queried members whose responses are included here. */
  readonly heard: Bitset;
  /**
   * Among the `heard` members, `reported` marks those whose own report is in the totals, and `done` marks those that
   * have finished the run.
   */
  readonly reported: Bitset;
  readonly done: Bitset;
  /** The `heard` members that have finished preparing the run, such as fetching its files. May be absent if empty. */
  readonly ready?: Bitset;
  /** The swarm time of the newest included report, or 0 if there is none. */
  readonly atMs: number;
  /** These members were queried by a neighbour and did not respond, or responded only in part. */
  readonly failed: Bitset;
  readonly totals: Totals;
  readonly intervals: readonly Interval[];
  /** True if an interval before the query's `fromPoint` has changed, so that the requester's copy is out of date. */
  readonly isStale: boolean;
}

/** The response to a query. Any `reports` in the same frame are replicas for members that did not respond themselves. */
export interface QueryResponse {
  readonly id: number;
  /** True if the response is incomplete. More reports or another `Part` follow, possibly late. */
  readonly more?: boolean;
  readonly part?: Part;
}

/**
 * Only the id and end time of a forgotten run are kept, so that its id, which may come from an idempotency key, is not
 * reused.
 */
export interface ForgottenRun {
  readonly id: RunId;
  readonly endedMs: number;
}

export interface UnreadableRun {
  readonly run: RunId;
  readonly reason: string;
}

/** What an agent can tell of a run whose plan it cannot read. */
export interface SkippedRun extends UnreadableRun {
  readonly notAfterMs: number;
  readonly control: RunControl;
}

export const HANDOVER_KINDS = ["transfer", "received", "backup", "stored", "request"] as const;

/**
 * A message that moves ranges of iteration numbers between agents. "transfer" gives ranges to the receiver, which
 * replies "received". "backup" lists ranges that the receiver takes over if the sender is lost, and gets the reply
 * "stored". Replies repeat `sequence`. "request" asks for as many iteration numbers as its range holds, or if
 * the range begins after round 0, for those that are behind that round.
 */
export interface Handover {
  readonly run: RunId;
  readonly kind: (typeof HANDOVER_KINDS)[number];
  readonly sequence: number;
  /** In a "backup", `view` is the sender's view, and the ranges may be taken over until `untilMs`. Otherwise both are 0. */
  readonly view: number;
  readonly untilMs: number;
  readonly ranges: readonly Range[];
}

/** A message about the VUs that are moving between two agents (handover/vu-claims.ts). */
export interface Claim {
  readonly run: RunId;
  /** Of two messages from one sender, the one with the higher number is newer. */
  readonly sequence: number;
  /** Of the VUs that the receiver owns at `atMs`, the sender runs only `vus`. */
  readonly atMs: number;
  readonly vus: VuLists;
  /** The sender gains `stripe` at `askedMs`, and asks for a claim as of that time. It asks nothing if the time is 0. */
  readonly askedMs: number;
  readonly stripe: Stripe;
}

/** Lists the members of a view that know of a decision, which is a change to a run (control/decisions.ts). */
export interface Receipt {
  readonly run: RunId;
  readonly decision: number;
  readonly view: number;
  readonly members: Bitset;
  /**
   * The members knew the decision by this time. An agent sends 0 in its own receipt, and the receiver uses the time of
   * arrival instead. The reason is that the frame may be held back until the sender's script process has the decision
   * too.
   */
  readonly byMs: number;
}

/** The maximum number of receipts in one frame. Further receipts go into another frame. */
export const MAX_RECEIPTS = 512;

/** A frame is one message between two agents. An absent field is treated as empty. */
export interface Frame {
  readonly peerStatus?: PeerStatus;
  readonly members?: readonly MemberRecord[];
  readonly runs?: readonly RunRecord[];
  /** The decoder puts a run here instead of into `runs` if it cannot read the plan. This list is never sent. */
  readonly skipped?: readonly SkippedRun[];
  /** The sender cannot read the plans of these runs. */
  readonly unreadable?: readonly UnreadableRun[];
  /** Forgotten runs are sent only as part of the full state. */
  readonly forgotten?: readonly ForgottenRun[];
  /** The sender replicates its reports every second, so that the receiver can supply them if the sender crashes. */
  readonly reports?: readonly Report[];
  /** This flag marks a frame that carries the sender's full state. */
  readonly hello?: boolean;
  /** The sender requests the full state, because it is behind or intends to switch to the receiver's lineage. */
  readonly pull?: boolean;
  /** The sender is about to close this link deliberately. */
  readonly goodbye?: boolean;
  readonly chain?: Chain;
  readonly commits?: readonly Commit[];
  readonly heartbeats?: readonly Heartbeat[];
  readonly adoptions?: readonly Adoption[];
  readonly ballots?: readonly Ballot[];
  readonly suspicions?: readonly Suspicion[];
  readonly echo?: Echo;
  readonly clocks?: readonly ClockReading[];
  readonly query?: Query;
  readonly queryResponse?: QueryResponse;
  readonly seriesSlice?: SeriesSlice;
  readonly handover?: Handover;
  readonly claim?: Claim;
  /** Each pass of a sender has a higher `sequence` than the one before. */
  readonly pass?: Pass & { readonly sequence: number };
  readonly receipts?: readonly Receipt[];
  readonly logs?: { readonly run: RunId; readonly lines: readonly LogLine[] };
}
