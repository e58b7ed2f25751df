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

/** If a request has left within this time, all of that counts as the generator's own work. */
const MAX_SENDING_WORK_MS = 2 * MIN_STALL_MS;

/** A child process's measurements of itself for one batch of results (child/contract.ts). */
interface ProcessPeriod {
  readonly elapsedMs: number;
  readonly busyMs: number;
  readonly cpuMs: number;
  readonly addedMs?: readonly number[];
  readonly pausesMs?: readonly number[];
}

/** What may have delayed the end of a response: its read, other bytes behind it, and a target that had to wait. */
interface EndDelays {
  readonly lateMs: number;
  readonly ifFollowedMs: number;
  readonly blockedMs: number;
}

const all = new WeakMap<Recorder, OwnDelays>();

export class OwnDelays {
  readonly #series: Recorder;
  readonly #addedSlots = new Map<string, number>();
  #readSlot: number | null = null;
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
    if (awaitedRead && read === null) noteWork(monotonicMs());

    // The end may be `lateMs` late. If other bytes turn out to follow the response, the time of its end was theirs.
    const waitedMs = awaitedRead ? endMs - Math.max(startMs, writtenMs) : 0;
    const lateMs = Math.min(waitedMs, read?.lateMs ?? mayHaveWaitedMs(writtenMs, endMs));
    const ifFollowedMs = Math.max(lateMs, Math.min(waitedMs, read?.doubtMs ?? 0));
    const blockedMs = read?.unread?.endResponse() ?? 0;

    // Most requests have no delay to report, which a rough sum shows at less cost.
    const { setup, sentByMs = 0, firstByteDoubtMs = 0, eventDoubtMs = 0 } = exchange;
    const sendingMs = Math.max(startMs, writtenMs, sentByMs) - startMs;
    if (!setup && sendingMs + firstByteDoubtMs + eventDoubtMs + blockedMs + ifFollowedMs < MIN_STALL_MS) return;
    this.#recordAdded(exchange, durationMs, { lateMs, ifFollowedMs, blockedMs });
  }

  #recordAdded(exchange: Exchange, durationMs: number, { lateMs, ifFollowedMs, blockedMs }: EndDelays): void {
    const { firstByteMs, endMs, error } = exchange;
    const inSetupMs = addedToSetupOf(exchange);
    const untilSentMs = addedUntilSent(exchange, endMs - durationMs, inSetupMs);
    const toDurationMs = blockedMs + untilSentMs;
    // A late end adds to the duration, and to the receiving phase, which starts early by the doubt about the first byte.
    const hasReceiving = error === null && firstByteMs > 0 && endMs > firstByteMs;
    const earlyMs = hasReceiving ? receivingMsOf(exchange) - (endMs - firstByteMs) : 0;
    const toEitherMs = Math.max(toDurationMs, blockedMs + earlyMs);
    const toArrivalMs = addedToArrivalsOf(exchange, inSetupMs);
    // Sending and waiting together are the time to the first byte.
    const beforeEndMs = Math.max(toArrivalMs, untilSentMs + (exchange.firstByteDoubtMs ?? 0));

    this.#add(ADDED_TO_SETUP, inSetupMs);
    this.#add(ADDED_TO_ARRIVAL, toArrivalMs);
    this.#addNowOrIfFollowed(ADDED_DELAY, toDurationMs + lateMs, Math.min(durationMs, toDurationMs + ifFollowedMs));
    this.#addNowOrIfFollowed(
      ADDED_TO_ANY,
      Math.max(beforeEndMs, toEitherMs + lateMs),
      Math.max(beforeEndMs, Math.min(durationMs, toEitherMs + ifFollowedMs)),
    );
  }

  /** Call this for a stream that is still open when its iteration is interrupted. */
  onOpenStream(exchange: Exchange): void {
    const addedMs = addedToArrivalsOf(exchange, addedToSetupOf(exchange));
    this.#add(ADDED_TO_ARRIVAL, addedMs);
    this.#add(ADDED_TO_ANY, addedMs);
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

  /** Records what a child process has measured of itself, up to `runMs` after the start of the run. */
  onBatch({ addedMs = [], pausesMs = [], elapsedMs, busyMs, cpuMs }: ProcessPeriod, runMs: number): void {
    for (const ms of addedMs) this.#add(ADDED_DELAY, ms);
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

  /** Records the most that the generator can have added to a time of one request. */
  #add(metric: string, addedMs: number): void {
    if (addedMs >= MIN_STALL_MS) this.#observe(metric, addedMs);
  }

  /** A request is recorded only once, so it gets `ifFollowedMs` even if `aloneMs` is already enough to report it. */
  #addNowOrIfFollowed(metric: string, aloneMs: number, ifFollowedMs: number): void {
    if (ifFollowedMs < MIN_STALL_MS) return;
    if (aloneMs >= MIN_STALL_MS) this.#observe(metric, ifFollowedMs);
    else this.#observeIfFollowed(metric, ifFollowedMs);
  }

  #observeIfFollowed(metric: string, addedMs: number): void {
    const earlier = lastRead.ifFollowed;
    lastRead.ifFollowed = () => {
      earlier?.();
      this.#observe(metric, addedMs);
    };
  }

  #observe(metric: string, addedMs: number): void {
    const slot = this.#addedSlots.getOrInsertComputed(metric, () => this.#intern(metric));
    this.#series.observe(slot, addedMs);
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

function addedToSetupOf({ startMs, setup }: Exchange): number {
  if (!setup) return 0;
  const fromMs = startMs + setup.blockedMs;
  return setup.addedMs ?? stalledBetween(fromMs, fromMs + setup.connectingMs + setup.tlsMs);
}

/** Returns what the generator may have added from `fromMs` until the request had left. */
function addedUntilSent(exchange: Exchange, fromMs: number, inSetupMs: number): number {
  const { startMs, setup } = exchange;
  if (!setup) return addedToSending(exchange, fromMs);
  const connectMs = startMs + setup.blockedMs;
  const readyMs = connectMs + setup.connectingMs + setup.tlsMs;
  // A plan's duration begins before the setup, and a script's after it.
  const sinceMs = Math.max(0, Math.min(inSetupMs, readyMs - fromMs));
  return stalledBetween(fromMs, connectMs) + sinceMs + addedToSending(exchange, Math.max(fromMs, readyMs));
}

/**
 * Work that is too short for a stall still adds to the other delays. But a long sending may be a wait for the target, and
 * so may one without a response, which ends with a broker's acknowledgement.
 */
function addedToSending({ writtenMs, sentByMs = 0, firstByteMs }: Exchange, fromMs: number): number {
  const sentMs = Math.max(writtenMs, sentByMs);
  if (firstByteMs > 0 && sentMs - fromMs < MAX_SENDING_WORK_MS) return Math.max(0, sentMs - fromMs);
  return stalledUntilMs > fromMs ? stalledBetween(fromMs, sentMs) : 0;
}

/** Returns the doubt about the times of a first byte and of events, with the delay until the request had left. */
function addedToArrivalsOf(exchange: Exchange, inSetupMs: number): number {
  const { startMs, writtenMs, endMs, firstByteDoubtMs = 0, eventDoubtMs } = exchange;
  // The time to a first event includes connecting, and the wait for a first byte does not.
  const fromMs = eventDoubtMs === undefined ? writtenMs || endMs : startMs;
  return addedUntilSent(exchange, fromMs, inSetupMs) + Math.max(firstByteDoubtMs, eventDoubtMs ?? 0);
}
