// Limits how long a command follows a run, and tells the user what it is waiting for.
//
// Each request has a timeout, but a client tries up to 64 agents in turn and gives one that is alive a minute. So only
// a limit on the whole wait lets the command end at a stated time.

import { LoadswarmError } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../../summary/exit-code.ts";

/** The command waits this long for the end of a run that must have ended. The slowest gather takes half of it. */
export const OVERDUE_MS = 60_000;
/** That wait is counted in ticks, so that a command that was itself suspended still has time to ask the agents. */
const TICKS = 60;
/** The user is told about a wait after this many ticks, and again at the second interval. */
const NOTE_AFTER_TICKS = 10;
const NOTE_EVERY_TICKS = 30;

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
  /** These count the ticks since a summary arrived, and since one showed that the run had moved on. */
  #silentTicks = 0;
  #idleTicks = 0;

  constructor(note: (text: string) => void, overdueMs: number, isOutOfReach: () => boolean) {
    this.#isOutOfReach = isOutOfReach;
    this.#note = note;
    this.#overdueMs = overdueMs;
    this.#dueAtMs = performance.now() + overdueMs;
    this.#timer = setInterval(() => this.#tick(), overdueMs / TICKS).unref();
  }

  /** Resolves as `pending` does. It watches one promise at a time, and closes after an error. @throws OverdueError */
  within<T>(pending: Promise<T>): Promise<T> {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#fail = reject;
    if (this.#overdueTicks >= TICKS) reject(new OverdueError(this.#awaited()));
    return Promise.race([promise, pending]).catch((error: unknown) => {
      this.close();
      throw error;
    });
  }

  /** Takes the deadline from a summary. If its run has no known end, the next summary is due instead. */
  heard(summary: Summary): void {
    const { state, phase, durationSeconds, endsWithinSeconds } = summary;
    const last = this.#last;
    const isCountingDown = state === "scheduled" && endsWithinSeconds !== undefined;
    if (isCountingDown || last?.durationSeconds !== durationSeconds || last.phase !== phase) this.#idleTicks = 0;
    this.#last = summary;
    this.#silentTicks = 0;
    if (hasEnded(summary) || endsWithinSeconds === 0) return this.expectEnd();
    this.#dueAtMs = performance.now() + (endsWithinSeconds === undefined ? this.#overdueMs : endsWithinSeconds * 1000);
    this.#overdueTicks = 0;
  }

  /** Makes the end due now, unless a later summary says otherwise. */
  expectEnd(): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, performance.now());
  }

  close(): void {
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
    // A client that reaches no agent gives up sooner, and states that limit itself.
    const limit = seconds === undefined || this.#isOutOfReach() ? "" : ` up to ${Math.ceil(seconds)} s`;
    this.#note(`waiting${limit} for ${this.#awaited()}${last?.noQuorum ? "; the agent has no quorum" : ""}`);
  }

  #awaited(): string {
    const last = this.#last;
    if (last === null || this.#silentTicks >= NOTE_AFTER_TICKS) return "an agent to send the run's results";
    if (hasEnded(last)) return "the results of agents that had reported before";
    if (last.phase !== undefined) return last.phase === "files" ? "the agents to get ready" : `the ${last.phase}`;
    return last.state === "scheduled"
      ? "the run to start, which needs enough agents"
      : "iterations in flight and the last report of each agent";
  }
}
