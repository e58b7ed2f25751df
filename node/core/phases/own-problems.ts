// Remembers when this agent was paused or had no lease, so that its reports can say so once it is back. No other agent
// could: they cannot tell the two apart, and the record of a member that has joined again does not show its absence.

import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { LEASE_WINDOWS, STALL_MS, WINDOW_MS } from "../limits.ts";

/** A report takes the problems once a second, so only the latest are needed. */
const MAX_KEPT = 20;
/** After a pause, an agent may need this long to be admitted again. That time belongs to the pause. */
const REJOIN_MS = 5000;
/** This covers a window in which the agent ran, and one in which its next stall had not yet shown. */
const MAX_STALL_GAP_MS = 2 * WINDOW_MS;

export interface Problem {
  /** One of `PER_SECOND`. */
  readonly metric: string;
  readonly fromMs: number;
  untilMs: number;
}

/** All times are swarm time. */
export class OwnProblems {
  readonly all: Problem[] = [];
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The latest stalls that followed each other closely. Their time after `notedUntilMs` is not yet in `all`. */
  #stalls = { notedUntilMs: 0, untilMs: Number.NEGATIVE_INFINITY, sumMs: 0 };
  /** An agent that waits for its first lease has lost none. */
  #hasHadLease = false;
  #withoutLease: Problem | null = null;

  /**
   * A stall shows only from `dueMs`, when the agent's timer was due, which is up to a window after it began. Stalls that
   * follow each other closely, as under a CPU limit that is far too low, therefore count together.
   */
  noteStall(dueMs: number, untilMs: number): void {
    // Swarm time can go back when the agent joins another swarm.
    const isNext = Math.abs(dueMs - this.#stalls.untilMs) <= MAX_STALL_GAP_MS;
    const before = isNext ? this.#stalls : { notedUntilMs: dueMs, sumMs: 0 };
    const sumMs = before.sumMs + untilMs - dueMs;
    const isPause = sumMs > STALL_MS;
    this.#stalls = { notedUntilMs: isPause ? untilMs : before.notedUntilMs, untilMs, sumMs };
    if (!isPause) return;
    // Each stall is a problem of its own, because one long problem would be an absence, which empties a threshold's window.
    if (isNext) this.#add({ metric: PER_SECOND.paused, fromMs: before.notedUntilMs, untilMs: dueMs });
    this.#add({ metric: PER_SECOND.paused, fromMs: dueMs, untilMs });
    if (untilMs - dueMs > STALL_MS) this.#pausedUntilMs = untilMs;
  }

  noteIdle(): void {
    this.#hasHadLease = false;
    this.#withoutLease = null;
  }

  noteLease(): void {
    this.#hasHadLease = true;
    this.#withoutLease = null;
  }

  /** A lease outlasts the contact with the swarm by seconds, so its loss is dated from `majorityMs`, the last contact. */
  noteNoLease(majorityMs: number, isShortOfCpu: boolean, nowMs: number): void {
    if (!this.#hasHadLease) return;
    const isOfPause = nowMs < this.#pausedUntilMs + REJOIN_MS;
    const metric = isOfPause ? PER_SECOND.paused : isShortOfCpu ? PER_SECOND.busy : PER_SECOND.noLease;
    const before = this.#withoutLease;
    if (before?.metric === metric) return void (before.untilMs = nowMs);
    const fromMs = before?.untilMs ?? Math.max(majorityMs, nowMs - (LEASE_WINDOWS + 1) * WINDOW_MS);
    this.#withoutLease = { metric, fromMs: Math.min(fromMs, nowMs), untilMs: nowMs };
    this.#add(this.#withoutLease);
  }

  #add(problem: Problem): void {
    if (this.all.push(problem) > MAX_KEPT) this.all.shift();
  }
}
