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
import { hasKernelTimestamps, receivingMsOf } from "../../timing/receive-times.ts";
import { mayHaveWaitedMs, MIN_STALL_MS, notedNowMs, PROMPT_MS, stalledBetween } from "../../timing/stalls.ts";
import { type AddedTime, addedTimeOf, type End } from "./added-time.ts";
import type { Recorder } from "./recorder.ts";

/** A process that is always busy and gets less than this is starved. With more, it is merely too small for its load. */
const STARVED_CORES = 0.25;
/** A starved process also sees pauses for this part of the time, which ordinary scheduling stays below. */
const MIN_STARVED_PAUSES = 0.1;

const SERIES: readonly (readonly [keyof AddedTime, string])[] = [
  ["toSetupMs", ADDED_TO_SETUP],
  ["toArrivalMs", ADDED_TO_ARRIVAL],
  ["toDurationMs", ADDED_DELAY],
  ["toAnyMs", ADDED_TO_ANY],
];
const NO_END: End = { durationMs: 0, earlyMs: 0, lateMs: 0, blockedMs: 0 };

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
    const { startMs, writtenMs, firstByteMs, endMs, endDoubt, error } = exchange;
    const hasResponse = firstByteMs > 0 && error === null;
    if (endDoubt?.isOfKernel || !hasResponse) this.#recordReadDelay(endDoubt ? endDoubt.readMs - endMs : 0);
    if (hasResponse && !endDoubt) notedNowMs();

    // A response cannot have arrived before its request was written.
    const waitedMs = hasResponse ? Math.max(0, endMs - Math.max(startMs, writtenMs)) : 0;
    const lateMs = Math.min(waitedMs, endDoubt?.lateMs ?? mayHaveWaitedMs(writtenMs, endMs));
    const ifFollowedMs = Math.min(waitedMs, endDoubt?.ifFollowedMs ?? lateMs);
    const blockedMs = endDoubt?.blockedMs ?? 0;

    // Most requests have no delay to report, which a rough sum shows at less cost.
    const { setup, sentByMs = 0, firstByteDoubtMs = 0, eventDoubtMs = 0 } = exchange;
    const sendingMs = Math.max(startMs, writtenMs, sentByMs) - startMs;
    if (!setup && sendingMs + firstByteDoubtMs + eventDoubtMs + blockedMs + ifFollowedMs < MIN_STALL_MS) return;
    const earlyMs = hasResponse && endMs > firstByteMs ? receivingMsOf(exchange) - (endMs - firstByteMs) : 0;
    this.#recordAdded(exchange, { durationMs, earlyMs, lateMs, blockedMs }, ifFollowedMs);
  }

  /**
   * A request is recorded only once in a series, so it gets the bound for the case that other bytes follow it. If only that
   * case makes it worth reporting, it is recorded when they do.
   */
  #recordAdded(exchange: Exchange, end: End, ifFollowedMs: number): void {
    const alone = addedTimeOf(exchange, end, stalledBetween);
    const isFinal = ifFollowedMs === end.lateMs;
    const most = isFinal ? alone : addedTimeOf(exchange, { ...end, lateMs: ifFollowedMs }, stalledBetween);
    for (const [key, metric] of SERIES) if (alone[key] >= MIN_STALL_MS) this.#add(metric, most[key]);
    if (isFinal) return;
    exchange.endDoubt!.onFollowed = () => {
      for (const [key, metric] of SERIES) if (alone[key] < MIN_STALL_MS) this.#add(metric, most[key]);
    };
  }

  /** Call this for a stream that is still open when its iteration is interrupted. */
  onOpenStream(exchange: Exchange): void {
    const { toArrivalMs } = addedTimeOf(exchange, NO_END, stalledBetween);
    this.#add(ADDED_TO_ARRIVAL, toArrivalMs);
    this.#add(ADDED_TO_ANY, toArrivalMs);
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
    if (addedMs < MIN_STALL_MS) return;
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
