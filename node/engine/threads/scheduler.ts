// Gives the runs of a load thread their turns, and sleeps until the next iteration is due.

import type { Lease } from "../../plan/schedule/lease.ts";
import type { SharedClock } from "../../timing/clock.ts";
import { workFor } from "../session/pulse.ts";
import type { Timers } from "./event-loop.ts";
import type { ToWorker } from "./messages.ts";
import type { RunLoad } from "./run.ts";

/** Timers have a resolution of one millisecond. Iterations that fall due between two ticks start at the next one. */
const TICK_MS = 1;

/** With `precision: high` an `Alarm` wakes the thread. The timer fires this much later, in case the alarm is missed. */
const ALARM_GRACE_MS = 2;

/** A single sleep is capped at this value, so that a start far in the future cannot overflow the timer. */
const MAX_SLEEP_MS = 60_000;

export interface SchedulerHost {
  readonly clock: SharedClock;
  readonly loop: Timers;
  /** Handles the next message of the main thread. Returns false if none is waiting. */
  receiveNext(): boolean;
  /** Must remove the run from `runs`. */
  finish(run: RunLoad): void;
  beforeTurn?(swarmMs: number): void;
  setAlarm?(monotonicMs: number): void;
}

export class Scheduler {
  readonly runs = new Map<string, RunLoad>();
  readonly #host: SchedulerHost;
  #timer: object | null = null;
  #immediate: object | null = null;

  constructor(host: SchedulerHost) {
    this.#host = host;
  }

  readonly turn = (): void => {
    const host = this.#host;
    const { clock, loop } = host;
    const { atMs, lease } = this.#receiveAll();
    if (this.#timer !== null) loop.clearTimeout(this.#timer);
    if (this.#immediate !== null) loop.clearImmediate(this.#immediate);
    this.#timer = this.#immediate = null;
    host.beforeTurn?.(atMs);
    let more = false;
    let nextMs = Number.POSITIVE_INFINITY;
    let preciseMs = Number.POSITIVE_INFINITY;
    for (const run of this.runs.values()) {
      workFor(run.mark);
      if (run.turn(atMs, lease)) more = true;
      if (run.isFinished(atMs)) {
        host.finish(run);
        continue;
      }
      const dueMs = run.nextAtMs(atMs);
      if (run.isPrecise) preciseMs = Math.min(preciseMs, dueMs);
      nextMs = Math.min(nextMs, run.isPrecise ? dueMs + ALARM_GRACE_MS : dueMs);
    }
    if (more) return this.wake();
    if (nextMs < Number.POSITIVE_INFINITY)
      this.#timer = loop.setTimeout(this.#onTimer, sleepMs(nextMs - clock.nowMs()));
    if (preciseMs < Number.POSITIVE_INFINITY) host.setAlarm?.(clock.monotonicOf(preciseMs));
  };

  /** setImmediate lets sockets be read between two batches. A timer would add delay, and a microtask would starve I/O. */
  readonly wake = (): void => {
    this.#immediate ??= this.#host.loop.setImmediate(this.turn);
  };

  /** Gives a message to the run that it is about, if that has started here and has not finished. */
  deliver(message: ToWorker): void {
    const run = "run" in message ? this.runs.get(message.run) : undefined;
    if (message.kind === "retarget") run?.retarget(message, this.#host.clock.nowMs());
    else if (message.kind === "waits") run?.wait([], message.waits);
    else if (message.kind === "renewed") run?.renew(message.setupData);
    else if (message.kind === "pass") run?.takePassed(message);
  }

  /**
   * Handles all queued messages, and returns a swarm time and a lease that were read before the queue was found empty.
   * After a stall, timers fire before messages are delivered. Without this call, the thread could start iterations that
   * now belong to another agent. A lease that is read later would allow that too, because a sandbox that resumes after a
   * stall posts a new share and renews the lease in the same moment.
   */
  #receiveAll(): { readonly atMs: number; readonly lease: Lease } {
    const { clock } = this.#host;
    for (;;) {
      const moment = { atMs: clock.nowMs(), lease: clock.lease() };
      if (!this.#host.receiveNext()) return moment;
    }
  }

  /** Forgets the timer so that `turn` does not clear it. Clearing a firing timer makes Node rebuild its timer list. */
  readonly #onTimer = (): void => {
    this.#timer = null;
    this.turn();
  };
}

/** Rounds up to whole milliseconds. Rounding down would wake the thread too early, and then a second time. */
function sleepMs(untilDueMs: number): number {
  return Math.min(MAX_SLEEP_MS, Math.max(TICK_MS, Math.ceil(untilDueMs)));
}
