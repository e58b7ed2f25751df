// Detects failures of the members that this agent monitors. `FailureDetector` decides whether a member is silent or has
// closed its links, and `LocalSuspicions` turns these findings into versioned messages.

import type { Suspicion } from "../../frame.ts";
import {
  ISOLATED_BELOW,
  RECENTLY_HEARD_MS,
  LAG_FACTOR,
  LATE_MEMBER,
  QUIET_FLUSH_MS,
  SILENT_ALONE_MS,
  SILENT_MS,
  SILENT_ROUND_TRIPS,
  STALL_MS,
  DEGRADED_ALONE_MS,
  DEGRADED_MS,
  WINDOW_MS,
} from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Chain } from "../../view/chain.ts";
import { NO_SLOWDOWN, type TimeoutScale } from "./slowdown.ts";

interface Watched {
  /** The member's silence is measured from this time. */
  heardMs: number;
  reported: Suspicion["kind"];
  /** This member's timeout is extended by `extraMs`, because one of its frames arrived late, at the time `lateAtMs`. */
  extraMs: number;
  lateAtMs: number;
}

/** Measures the silence of the members that this agent observes, and decides when to suspect them. */
export class FailureDetector {
  readonly #watched = new Map<MemberId, Watched>();
  #lastTurnMs: number;
  /**
   * How late this agent's own event loop has recently been. A slow agent extends its timeouts so that it does not
   * suspect healthy members (Lifeguard, arXiv 1707.00788).
   */
  #lagMs = 0;
  /** The last time at which this agent was isolated, meaning that it heard almost none of its neighbours. */
  #isolatedAtMs = Number.NEGATIVE_INFINITY;
  /** The last time at which this agent had recent heartbeats from a majority. */
  #majorityMs = Number.NEGATIVE_INFINITY;
  /** The round-trip time to the neighbours. It extends the timeout, because retransmissions take longer on slow links. */
  #roundTripMs = 0;
  readonly #slowdown: TimeoutScale;

  constructor(nowMs: number, slowdown = NO_SLOWDOWN) {
    this.#slowdown = slowdown;
    this.#lastTurnMs = nowMs;
  }

  /** Sets the members to observe. A newly observed member gets a full timeout before it can be suspected. */
  watch(ids: readonly MemberId[], nowMs: number): void {
    const wanted = new Set(ids);
    for (const id of this.#watched.keys()) if (!wanted.has(id)) this.#watched.delete(id);
    for (const id of ids)
      if (!this.#watched.has(id)) this.#watched.set(id, { heardMs: nowMs, reported: "none", extraMs: 0, lateAtMs: 0 });
  }

  /**
   * Records a frame from a member. `slackMs` is how much later than usual its next frame may arrive, as in idle mode.
   */
  heard(id: MemberId, nowMs: number, slackMs = 0): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    const lateMs = nowMs - watched.heardMs - QUIET_FLUSH_MS;
    if (lateMs >= LATE_MEMBER.minMs && watched.reported === "none") {
      watched.extraMs = Math.min(SILENT_MS, Math.max(watched.extraMs, LATE_MEMBER.factor * lateMs));
      watched.lateAtMs = nowMs;
    } else if (nowMs > watched.lateAtMs + LATE_MEMBER.lastsMs) watched.extraMs = 0;
    watched.heardMs = nowMs + slackMs;
    watched.reported = "none";
  }

  /** Cancels the extra time that idle mode allowed, because members must now send frames at the normal interval. */
  becomeActive(nowMs: number): void {
    for (const watched of this.#watched.values()) watched.heardMs = Math.min(watched.heardMs, nowMs);
  }

  /** Records that a dial to a member was refused. Returns true if this agent should now suspect it as "closed". */
  refused(id: MemberId): boolean {
    const watched = this.#watched.get(id);
    if (watched === undefined || watched.reported === "closed") return false;
    watched.reported = "closed";
    return true;
  }

  /**
   * Clears the state of a member that has rejoined in a new view, because earlier findings about it no longer apply.
   */
  reset(id: MemberId, nowMs: number): void {
    const watched = this.#watched.get(id);
    if (watched !== undefined) Object.assign(watched, { reported: "none", heardMs: nowMs });
  }

  /**
   * Records a call that was due at `dueMs`. If this agent stalled for at least `STALL_MS`, restarts all silence timers
   * and returns the length of the stall. Otherwise returns 0.
   */
  turn(dueMs: number, nowMs: number, roundTripMs = 0): number {
    this.#roundTripMs = roundTripMs;
    const lateMs = Math.max(0, Math.min(nowMs - dueMs, nowMs - this.#lastTurnMs));
    this.#lastTurnMs = nowMs;
    this.#lagMs = Math.max(lateMs, this.#lagMs * 0.9);
    if (lateMs < STALL_MS) return 0;
    for (const watched of this.#watched.values()) watched.heardMs = nowMs;
    return lateMs;
  }

  /**
   * Returns the members that this agent should now suspect as "silent". An isolated agent suspects no member, and waits
   * one more timeout after the isolation ends. An agent that still receives a majority of heartbeats through its
   * remaining neighbours does not count as isolated.
   */
  silent(nowMs: number, hearsMajority = false): MemberId[] {
    const found: MemberId[] = [];
    const sinceMs = nowMs - this.#timeoutMs();
    if (hearsMajority) {
      // If barely half of the members are alive, their heartbeats form a majority only late in each window. So a short
      // gap between majorities does not count as isolation. After a longer gap, the links need time to recover.
      if (this.#majorityMs > sinceMs && this.#majorityMs <= this.#isolatedAtMs)
        this.#isolatedAtMs = Number.NEGATIVE_INFINITY;
      this.#majorityMs = nowMs;
    } else if (this.#isIsolated(nowMs)) this.#isolatedAtMs = nowMs;
    if (this.#isolatedAtMs > sinceMs) return found;
    for (const [id, watched] of this.#watched) {
      if (watched.reported !== "none" || watched.heardMs + watched.extraMs > sinceMs) continue;
      watched.reported = "silent";
      found.push(id);
    }
    return found;
  }

  /** Returns the members whose silence has exceeded the timeout, even if this agent is the isolated one. */
  unheard(nowMs: number): MemberId[] {
    const found: MemberId[] = [];
    const sinceMs = nowMs - this.#timeoutMs();
    for (const [id, { heardMs }] of this.#watched) if (heardMs <= sinceMs) found.push(id);
    return found;
  }

  /**
   * Returns the time from which a neighbour's silence will suggest a partition, unless a frame from it arrives first.
   * Short-lease mode begins at that time.
   */
  degradedFromMs(): number {
    let heardMs = Number.POSITIVE_INFINITY;
    for (const watched of this.#watched.values()) heardMs = Math.min(heardMs, watched.heardMs);
    return heardMs + this.#degradedAfterMs();
  }

  /**
   * Returns the next time at which a neighbour's silence starts short-lease mode or a suspicion, unless a frame
   * arrives.
   */
  nextMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    const degradedAfterMs = this.#degradedAfterMs();
    for (const { heardMs, reported, extraMs } of this.#watched.values()) {
      if (nowMs < heardMs + degradedAfterMs) next = Math.min(next, heardMs + degradedAfterMs);
      else if (reported === "none")
        next = Math.min(next, Math.max(heardMs + extraMs, this.#isolatedAtMs) + this.#timeoutMs());
    }
    return next;
  }

  /**
   * Returns true if nearly all neighbours are silent at once. In that case this agent is partitioned or the whole
   * network is slow. Without this check, a sudden delay of seconds would make all members suspect each other and flood
   * every agent with tens of thousands of suspicions. An agent with a single neighbour never counts as isolated.
   */
  #isIsolated(nowMs: number): boolean {
    const { size } = this.#watched;
    if (size < 2) return false;
    let heard = 0;
    for (const { heardMs } of this.#watched.values()) if (heardMs > nowMs - RECENTLY_HEARD_MS) heard++;
    return heard < ISOLATED_BELOW * size;
  }

  /**
   * Returns how long a neighbour may be silent before short-lease mode begins. This agent's own lag is subtracted,
   * because frames arrived earlier than they were processed, and the other members count from the arrival. The
   * correction is capped at `STALL_MS`, because a longer stall starts short-lease mode anyway.
   */
  #degradedAfterMs(): number {
    const isAlone = this.#watched.size === 1;
    // In a swarm of two, the peer takes over without the usual margin of one window, so subtract the whole lag.
    const lateMs = Math.max(0, Math.min(this.#lagMs, STALL_MS) - (isAlone ? 0 : WINDOW_MS));
    return (isAlone ? DEGRADED_ALONE_MS : DEGRADED_MS) - lateMs;
  }

  /** Returns the silence timeout. It is longer in a view of two, where no second observer can confirm a suspicion. */
  #timeoutMs(): number {
    return (
      this.#slowdown.scale(SILENT_MS) +
      (this.#watched.size === 1 ? SILENT_ALONE_MS - SILENT_MS : 0) +
      LAG_FACTOR * this.#lagMs +
      SILENT_ROUND_TRIPS * this.#roundTripMs
    );
  }
}

/** Turns the findings of the failure detector into versioned suspicions and withdrawals for gossip. */
export class LocalSuspicions {
  readonly #self: MemberId;
  readonly #chain: Chain;
  /**
   * The version of the last suspicion or withdrawal. It starts at the current time, so that versions keep rising even
   * if the agent rebuilds its agreement state.
   */
  #version: number;
  /** The members that this agent currently suspects, including any that it no longer monitors. */
  readonly #suspected = new Set<MemberId>();

  constructor(self: MemberId, chain: Chain, nowMs: number) {
    this.#self = self;
    this.#chain = chain;
    this.#version = Math.floor(nowMs);
  }

  /** Returns the suspicion to gossip, or null if this agent is not assigned to monitor `target` in any recent view. */
  suspect(target: MemberId, kind: "silent" | "closed"): Suspicion | null {
    this.#suspected.add(target);
    return this.#message(target, kind);
  }

  /**
   * Returns the withdrawal to gossip after a frame from `target` arrived, or null if this agent does not suspect it.
   */
  withdraw(target: MemberId): Suspicion | null {
    return this.#suspected.size > 0 && this.#suspected.delete(target) ? this.#message(target, "none") : null;
  }

  #message(target: MemberId, kind: Suspicion["kind"]): Suspicion | null {
    const view = this.#chain.all().findLast((one) => one.watches(this.#self, target));
    if (view === undefined) return null;
    const positions = { target: view.positionOf(target), observer: view.positionOf(this.#self) };
    return { view: view.number, ...positions, version: ++this.#version, kind };
  }
}
