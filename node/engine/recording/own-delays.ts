// Records the generator's own delays: what was taken out of the durations, what may be left in them, and its pauses.
// core/aggregation/generator.ts judges them.

import { BOTTLENECK_UTILIZATION } from "../../metrics/self-diagnosis.ts";
import {
  ADDED_DELAY,
  ADDED_TO_ANY,
  ADDED_TO_ARRIVAL,
  ADDED_TO_SETUP,
  PAUSE,
  PAUSE_SAMPLE_MS,
  READ_DELAY,
  STARVED,
} from "../../metrics/series/series.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { hasKernelTimestamps, lastRead, receivingMsOf } from "../../timing/receive-times.ts";
import {
  mayHaveWaitedMs,
  MIN_STALL_MS,
  noteWork,
  PROMPT_MS,
  stalledBetween,
  stalledUntilMs,
} from "../../timing/stalls.ts";
import type { Recorder } from "./recorder.ts";

/** A process that is always busy and gets less than this is starved. With more, it is merely too small for its load. */
const STARVED_CORES = 0.25;
/** A starved process also sees pauses for this part of the time, which ordinary scheduling stays below. */
const MIN_STARVED_PAUSES = 0.1;

/** A child process's measurements of itself for one batch of results (child/contract.ts). */
interface ProcessPeriod {
  readonly elapsedMs: number;
  readonly busyMs: number;
  readonly cpuMs: number;
  readonly addedMs?: readonly number[];
  readonly pausesMs?: readonly number[];
}

const all = new WeakMap<Recorder, OwnDelays>();

export class OwnDelays {
  readonly #series: Recorder;
  #readSlot: number | null = null;
  #addedSlot: number | null = null;
  #arrivalSlot: number | null = null;
  #setupSlot: number | null = null;
  #anySlot: number | null = null;
  #pauseSlot: number | null = null;
  #readsBeforePeek = 0;
  /** The time since the last sample of `PAUSE` was due. */
  #unsampledMs = 0;

  static of(series: Recorder): OwnDelays {
    return all.getOrInsertComputed(series, () => new OwnDelays(series));
  }

  private constructor(series: Recorder) {
    this.#series = series;
  }

  /** Call this as soon as an exchange has ended. `durationMs` is the part of it that counts as its duration. */
  onExchange(exchange: Exchange, durationMs: number): void {
    const { startMs, writtenMs, firstByteMs, endMs, error } = exchange;
    const read = endMs === lastRead.receivedMs ? lastRead : null;
    const awaitedRead = firstByteMs > 0 && error === null;
    if (read?.unread || !awaitedRead) this.#recordReadDelay(read === null ? 0 : read.readMs - endMs);
    const blockedMs = read?.unread?.endResponse() ?? 0;
    if (awaitedRead && read === null) noteWork(monotonicMs());
    const addedMs = blockedMs + this.#addedBeforeSending(exchange, endMs - durationMs);
    const waitedMs = endMs - Math.max(startMs, writtenMs);
    const lateMs = awaitedRead ? Math.min(waitedMs, read?.lateMs ?? mayHaveWaitedMs(writtenMs, endMs)) : 0;
    // If other bytes turn out to follow the response, the time of its end was theirs.
    const ifFollowedMs = awaitedRead && read !== null ? Math.min(waitedMs, read.doubtMs) : lateMs;
    const mostLateMs = Math.max(lateMs, ifFollowedMs);
    // The receiving phase starts early by the doubt about its first byte, and a late end adds to that.
    const earlyMs = awaitedRead && endMs > firstByteMs ? receivingMsOf(exchange) - (endMs - firstByteMs) : 0;
    const beforeEndMs = Math.max(addedMs, blockedMs + earlyMs);
    const toArrivalMs = this.#addToArrivals(exchange);
    const toDurationMs = Math.min(durationMs, addedMs + mostLateMs);
    const toAnyMs = Math.max(toArrivalMs, Math.min(durationMs, beforeEndMs + mostLateMs));
    if (toAnyMs < MIN_STALL_MS) return;
    const isAnyLate = Math.max(toArrivalMs, beforeEndMs + lateMs) >= MIN_STALL_MS;
    if (isAnyLate) this.#addToAny(toAnyMs);
    if (addedMs + lateMs >= MIN_STALL_MS) this.#add(toDurationMs);
    else if (read !== null) read.ifFollowed = this.#laterAdding(toDurationMs, isAnyLate ? 0 : toAnyMs);
  }

  #laterAdding(toDurationMs: number, toAnyMs: number): () => void {
    return () => {
      this.#add(toDurationMs);
      this.#addToAny(toAnyMs);
    };
  }

  /** Call this for a stream that is still open when its iteration is interrupted. */
  onOpenStream(exchange: Exchange): void {
    this.#addToAny(this.#addToArrivals(exchange));
  }

  /** Records and returns the doubt about the times of a first byte and of events, with the delay until the request had left. */
  #addToArrivals({ startMs, setup, writtenMs, sentByMs = 0, firstByteDoubtMs = 0, eventDoubtMs }: Exchange): number {
    // The time to a first event includes connecting, and the wait for a first byte does not.
    const fromMs = eventDoubtMs === undefined ? writtenMs : startMs;
    const busyMs = eventDoubtMs === undefined ? 0 : (setup?.busyMs ?? 0);
    const stalledMs = stalledUntilMs > fromMs ? stalledBetween(fromMs, Math.max(writtenMs, sentByMs)) : 0;
    const addedMs = busyMs + stalledMs + Math.max(firstByteDoubtMs, eventDoubtMs ?? 0);
    if (addedMs >= MIN_STALL_MS) this.#series.observe((this.#arrivalSlot ??= this.#intern(ADDED_TO_ARRIVAL)), addedMs);
    return addedMs;
  }

  /**
   * A thread learns that the kernel keeps timestamps only at its first peek, and may read a response at once before that.
   * Such a response was timed like any later one that did not wait, so it counts as soon as that is known.
   */
  #recordReadDelay(delayMs: number): void {
    if (!hasKernelTimestamps()) return void this.#readsBeforePeek++;
    const slot = (this.#readSlot ??= this.#intern(READ_DELAY));
    for (; this.#readsBeforePeek > 0; this.#readsBeforePeek--) this.#series.observe(slot, 0);
    this.#series.observe(slot, delayMs);
  }

  /** Returns what the thread may have added from `fromMs` until the request had left, and records it for the setup. */
  #addedBeforeSending({ startMs, setup, writtenMs, sentByMs = 0 }: Exchange, fromMs: number): number {
    if (!setup && stalledUntilMs <= startMs) return 0;
    const readyMs = setup ? startMs + setup.blockedMs + setup.connectingMs + setup.tlsMs : startMs;
    const busyMs = setup?.busyMs ?? 0;
    const inSetupMs = busyMs + stalledBetween(startMs + (setup?.blockedMs ?? 0), readyMs);
    if (inSetupMs >= MIN_STALL_MS) this.#series.observe((this.#setupSlot ??= this.#intern(ADDED_TO_SETUP)), inSetupMs);
    // A script's duration begins after the setup.
    const busySinceMs = Math.max(0, Math.min(busyMs, readyMs - fromMs));
    return busySinceMs + stalledBetween(fromMs, Math.max(readyMs, writtenMs, sentByMs));
  }

  /** Records what a child process has measured of itself, up to `runMs` after the start of the run. */
  onBatch({ addedMs = [], pausesMs = [], elapsedMs, busyMs, cpuMs }: ProcessPeriod, runMs: number): void {
    for (const ms of addedMs) this.#add(ms);
    for (const ms of pausesMs) this.onPeriod(ms, ms, runMs);
    const pausedMs = pausesMs.reduce((sum, ms) => sum + ms, 0);
    this.onPeriod(elapsedMs - pausedMs, 0, runMs);
    // A process that waits in a blocking call is also busy without using the CPU, but it sees no pauses.
    const isStarved =
      busyMs > BOTTLENECK_UTILIZATION * elapsedMs &&
      cpuMs < STARVED_CORES * elapsedMs &&
      pausedMs > MIN_STARVED_PAUSES * elapsedMs;
    if (isStarved && runMs > 0)
      this.#series.add(this.#series.intern({ metric: STARVED, tags: [] }, "counter"), Math.min(elapsedMs, runMs));
  }

  /** Records the most that the generator can have added to the duration of one request. */
  #add(addedMs: number): void {
    if (addedMs >= MIN_STALL_MS) this.#series.observe((this.#addedSlot ??= this.#intern(ADDED_DELAY)), addedMs);
  }

  #addToAny(addedMs: number): void {
    if (addedMs >= MIN_STALL_MS) this.#series.observe((this.#anySlot ??= this.#intern(ADDED_TO_ANY)), addedMs);
  }

  /** Samples a period that ended with a pause of `pausedMs`, which may be 0, at `runMs` after the start of the run. */
  onPeriod(elapsedMs: number, pausedMs: number, runMs: number): void {
    this.#unsampledMs += elapsedMs;
    while (this.#unsampledMs >= PAUSE_SAMPLE_MS) {
      const beforeEndMs = (this.#unsampledMs -= PAUSE_SAMPLE_MS);
      if (beforeEndMs > runMs) continue;
      // A timer takes about a millisecond to fire, which is no pause.
      const isInPause = beforeEndMs >= MIN_STALL_MS && beforeEndMs <= pausedMs + PROMPT_MS;
      this.#series.observe((this.#pauseSlot ??= this.#intern(PAUSE)), isInPause ? Math.round(beforeEndMs) : 0);
    }
  }

  #intern(metric: string): number {
    return this.#series.intern({ metric, tags: [] }, "trend");
  }
}
