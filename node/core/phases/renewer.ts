// Decides when this agent renews the result of one run's setup, and notes the times in which its VUs had an overdue one.

import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { NEVER } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, Renewal, RunRecord } from "../records.ts";
import { neverReady } from "../runs/phase-record.ts";
import { overdueFromMs, renewalDueMs, setupDataAtMs, withAttempt } from "../runs/renewal-record.ts";
import type { Director } from "./director.ts";
import type { Problem } from "./own-problems.ts";

/** A report takes the problems once a second, so only the latest are needed. */
const MAX_KEPT = 5;

export class Renewer {
  readonly problems: Problem[] = [];
  readonly #membership: Membership;
  readonly #director: Director;
  #overdue: Problem | null = null;
  /** An agent that may not send has no use for a value, so its time without a lease belongs to another period. */
  #sendsSinceMs = NEVER;

  constructor(membership: Membership, director: Director) {
    this.#membership = membership;
    this.#director = director;
  }

  dueMs(run: RunRecord): number {
    const { agreement } = this.#membership;
    return renewalDueMs(run, (id) => !agreement.view.has(id) || agreement.isExcluded(id));
  }

  /**
   * Returns the renewal with a new attempt, if one is due and it is this agent's turn. No poll is needed, because the rare case
   * that two members take it to be theirs costs only a second login.
   */
  attempt(run: RunRecord, nowMs: number): Renewal | null {
    const { self, agreement } = this.#membership;
    if (nowMs < this.dueMs(run) || !agreement.hasLease(nowMs) || this.#runnerOf(run) !== self) return null;
    return withAttempt(run.control.renewal, self, nowMs);
  }

  noteAge(run: RunRecord, nowMs: number): void {
    const sends = run.spec.plan.onMinority === "hold" || this.#membership.agreement.hasLease(nowMs);
    this.#sendsSinceMs = sends ? Math.min(this.#sendsSinceMs, nowMs) : NEVER;
    if (!sends || nowMs < overdueFromMs(run)) {
      // A report counts whole seconds, and must not miss a shorter time.
      if (this.#overdue !== null) this.#overdue.untilMs = Math.max(this.#overdue.untilMs, this.#overdue.fromMs + 1000);
      this.#overdue = null;
      return;
    }
    if (this.#overdue === null) {
      const dueMs = Math.min(overdueFromMs(run), setupDataAtMs(run.control) + run.spec.plan.renewEveryMs!);
      const fromMs = Math.max(this.#sendsSinceMs, dueMs);
      this.#overdue = { metric: PER_SECOND.overdue, fromMs, untilMs: nowMs };
      if (this.problems.push(this.#overdue) > MAX_KEPT) this.problems.shift();
    }
    this.#overdue.untilMs = nowMs;
  }

  /** The agent of an attempt that has passed runs the next one. After any other, the next member in hash order does. */
  #runnerOf(run: RunRecord): MemberId | undefined {
    const { members } = this.#membership;
    const unready = new Set(neverReady(run));
    const about = {
      zoneOf: (id: MemberId) => members.get(id)?.zone,
      isLeaving: (id: MemberId) => members.get(id)?.state === "left",
    };
    const latest = run.control.renewal?.latest;
    const from = latest && { member: latest.member, skips: latest.result?.outcome !== "passed" };
    return this.#director.runnerOf(run, (id) => !unready.has(id), about, from);
  }
}
