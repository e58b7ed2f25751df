// Limits how long a command follows a run, and tells the user what the command is waiting for.
//
// Timeouts per request are not enough, because a client tries up to 64 agents in turn and waits a minute for a live
// one. Only a limit on the total wait lets the command end at a predictable time.

import { LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { endlessWarning } from "../../summary/queued.ts";
import { hasEnded } from "../../summary/state.ts";

/** How long the command keeps waiting after a run should have ended. Collecting results takes at most half this time. */
export const OVERDUE_MS = 60_000;
/** `OVERDUE_MS` is measured as this many timer ticks, so that time spent suspended is not counted. */
const TICKS = 60;
/** The first "waiting" message is printed after `NOTE_AFTER_TICKS`, and repeated every `NOTE_EVERY_TICKS`. */
const NOTE_AFTER_TICKS = 10;
const NOTE_EVERY_TICKS = 30;
/** In a run whose end is unknown, slow agents get this many times `OVERDUE_MS` to send a summary. */
const SLOW_FACTOR = 15;
/** The same for a cluster that is out of reach. The swarm of `up --rm` must outlast this wait by ten minutes. */
const OUTAGE_FACTOR = 2;

export class OverdueError extends LoadswarmError {
  constructor(awaited: string) {
    super(
      "UNREACHABLE",
      `gave up waiting for ${awaited}`,
      "Check the agents with `loadswarm status` and the same --to and --kube-context.",
    );
  }
}

export class Deadline {
  readonly #overdueMs: number;
  readonly #note: (text: string) => void;
  readonly #isOutOfReach: () => boolean;
  readonly #timer: NodeJS.Timeout;
  #fail: (error: OverdueError) => void = () => undefined;
  #last: Summary | null = null;
  #dueAtMs: number;
  #overdueTicks = 0;
  /** `#silentTicks` counts ticks since the last summary. `#idleTicks` counts ticks since the run last made progress. */
  #silentTicks = 0;
  #idleTicks = 0;
  /** The time of the last summary, if the run's end is unknown. */
  #openSinceMs: number | null = performance.now();
  #isClosed = false;

  constructor(note: (text: string) => void, overdueMs: number, isOutOfReach: () => boolean) {
    this.#isOutOfReach = isOutOfReach;
    this.#note = note;
    this.#overdueMs = overdueMs;
    this.#dueAtMs = performance.now() + overdueMs;
    this.#timer = setInterval(() => this.#tick(), overdueMs / TICKS).unref();
  }

  /** Waits for `pending`. Calls must not overlap. Any error stops the timer. @throws OverdueError at the deadline */
  within<T>(pending: Promise<T>): Promise<T> {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#fail = reject;
    if (this.#overdueTicks >= TICKS) reject(new OverdueError(this.#awaited()));
    return Promise.race([promise, pending]).catch((error: unknown) => {
      this.close();
      throw error;
    });
  }

  /** Moves the deadline to the run's expected end. If the end is unknown, the deadline limits the wait for the next summary. */
  heard(summary: Summary): void {
    const { state, phase, durationSeconds, endsWithinSeconds } = summary;
    const last = this.#last;
    const isCountingDown = state === "scheduled" && endsWithinSeconds !== undefined;
    // The progress says what a run waits for.
    if ((summary.queued ?? summary.awaitsUpgradeOf) !== undefined) this.#idleTicks = 0;
    const warning = endlessWarning(summary.queued);
    if (warning !== null && warning !== endlessWarning(last?.queued)) this.#note(printable(`warning: ${warning}`));
    if (isCountingDown || last?.durationSeconds !== durationSeconds || last.phase !== phase) this.#idleTicks = 0;
    this.#last = summary;
    this.#silentTicks = 0;
    if (hasEnded(summary) || endsWithinSeconds === 0) return this.expectEnd();
    this.#dueAtMs = performance.now() + (endsWithinSeconds === undefined ? this.#overdueMs : endsWithinSeconds * 1000);
    this.#overdueTicks = 0;
    this.#openSinceMs = endsWithinSeconds === undefined ? performance.now() : null;
  }

  /** Gives the agents more time if the run has no known end to wait for. Returns false if the wait is over. */
  allowFor(cause: "slow agents" | "outage"): boolean {
    if (this.#openSinceMs !== null) {
      this.#dueAtMs = this.#openSinceMs + (cause === "outage" ? OUTAGE_FACTOR : SLOW_FACTOR) * this.#overdueMs;
      if (performance.now() < this.#dueAtMs) this.#overdueTicks = 0;
    }
    return !this.#isClosed;
  }

  /** Treats the run as due to end now. A later summary may move the deadline again. */
  expectEnd(): void {
    this.#openSinceMs = null;
    this.#dueAtMs = Math.min(this.#dueAtMs, performance.now());
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #tick(): void {
    this.#silentTicks++;
    if (performance.now() >= this.#dueAtMs && ++this.#overdueTicks >= TICKS)
      return this.#fail(new OverdueError(this.#awaited()));
    if (++this.#idleTicks % NOTE_EVERY_TICKS !== NOTE_AFTER_TICKS) return;
    const last = this.#last;
    const isSilent = this.#silentTicks >= NOTE_AFTER_TICKS;
    const leftMs = Math.max(0, this.#dueAtMs - performance.now()) + this.#overdueMs * (1 - this.#overdueTicks / TICKS);
    const seconds = last === null || isSilent || hasEnded(last) ? leftMs / 1000 : last.endsWithinSeconds;
    // Omit the time limit if no agent is reachable, because the client may then give up sooner.
    const limit = seconds === undefined || this.#isOutOfReach() ? "" : ` up to ${Math.ceil(seconds)} s`;
    this.#note(`waiting${limit} for ${this.#awaited()}${last?.noQuorum ? "; the agent has no quorum" : ""}`);
  }

  #awaited(): string {
    const last = this.#last;
    if (last === null || this.#silentTicks >= NOTE_AFTER_TICKS) return "an agent to send the run's results";
    if (hasEnded(last)) return "the results of agents that had reported before";
    if (last.phase === "queries") return "Prometheus to have the end of the load";
    if (last.phase !== undefined) return last.phase === "files" ? "the agents to get ready" : `the ${last.phase}`;
    return last.state === "scheduled"
      ? "the run to start, which needs enough agents"
      : "iterations in flight and the last report of each agent";
  }
}
