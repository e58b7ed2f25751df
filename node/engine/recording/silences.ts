// Records the periods in which one load thread or child process asks an endpoint, or the whole target, and gets no answer.
// A time in which it asks nothing, or is itself kept from running, is no such period.

import type { SeriesType, Tag } from "../../metrics/series/series.ts";
import { ANSWERS, MIN_SILENCE_MS, SILENCE } from "../../metrics/series/silences.ts";
import type { Recorder } from "./recorder.ts";

/** Beyond this many silences of an endpoint, only one that is twice as long as the earlier ones is recorded. */
const MAX_SILENCES = 10;
/** After this long without a look, the thread was paused, and answers may have been waiting for it. */
export const MAX_LOOK_GAP_MS = 1000;
/** Two failures with more time between them say nothing about that time. */
const MAX_UNASKED_MS = 10_000;

interface Silence {
  readonly fromMs: number;
  untilMs: number;
  /** Null until the silence is long enough to be recorded. */
  recorded: { readonly tags: readonly Tag[]; readonly span: number } | null;
  /** The requests that are known to have met the silence. */
  requests: number;
}

/** What the subjects of one thread share. */
export interface Watch {
  readonly series: Recorder;
  /** The start of the run on the callers' clock. It is NaN outside a run's load, as in the setup. */
  startMs: number;
  lookedMs: number;
  /** The end of the thread's latest pause. */
  awakeMs: number;
}

/** Records the answers and the silences of one endpoint, or of the whole target. */
export class Subject {
  answeredMs = Number.NEGATIVE_INFINITY;
  readonly #watch: Watch;
  readonly #tags: readonly Tag[];
  readonly #slots = new Map<string, number>();
  #silence: Silence | null = null;
  #silences = 0;
  #longestMs = 0;
  #isIdle = false;

  constructor(watch: Watch, tags: readonly Tag[]) {
    this.#watch = watch;
    this.#tags = tags;
  }

  get hasAnswered(): boolean {
    return this.answeredMs > Number.NEGATIVE_INFINITY;
  }

  get hasBeenSilent(): boolean {
    return this.#silences > 0;
  }

  /** Notes a request that had no answer from `sentMs` until `nowMs`. Returns true if the silence is a long one. */
  unanswered(sentMs: number, nowMs: number): boolean {
    const { lookedMs, awakeMs, series, startMs } = this.#watch;
    if (!(nowMs - lookedMs <= MAX_LOOK_GAP_MS)) return false;
    if (this.#silence !== null && sentMs - this.#silence.untilMs > MAX_UNASKED_MS) this.#end();
    const fromMs = Math.max(sentMs, this.answeredMs, awakeMs, startMs);
    const silence = (this.#silence ??= { fromMs, untilMs: nowMs, recorded: null, requests: 0 });
    silence.untilMs = Math.max(silence.untilMs, nowMs);
    const lengthMs = silence.untilMs - silence.fromMs;
    if (lengthMs < MIN_SILENCE_MS) return false;
    if (this.#silences < MAX_SILENCES || lengthMs > 2 * this.#longestMs) silence.recorded ??= this.#record(silence);
    if (silence.recorded !== null) series.set(silence.recorded.span, silence.untilMs - startMs, 0);
    return true;
  }

  /** Notes that at least this many requests have met the present silence. */
  count(requests: number): void {
    const silence = this.#silence;
    if (!silence?.recorded || requests <= silence.requests) return;
    const { series } = this.#watch;
    const slot = series.intern({ metric: SILENCE.requests, tags: silence.recorded.tags }, "counter");
    series.add(slot, requests - silence.requests);
    silence.requests = requests;
  }

  answered(nowMs: number): void {
    if (this.#silence !== null || nowMs - this.answeredMs >= MIN_SILENCE_MS) this.#resume(nowMs);
    if (nowMs > this.answeredMs) this.answeredMs = nowMs;
  }

  look(nowMs: number, wasPaused: boolean): void {
    if (wasPaused && this.#silence?.recorded === null) this.#silence = null;
    this.#setIdle(this.hasAnswered && nowMs - this.answeredMs >= MIN_SILENCE_MS && !this.#silence?.recorded);
  }

  close(): void {
    const { series, startMs } = this.#watch;
    this.#setIdle(false);
    if (this.hasAnswered && !this.#silence?.recorded)
      series.observe(this.slotOf(ANSWERS.last, "trend"), this.answeredMs - startMs);
  }

  slotOf(metric: string, type: SeriesType): number {
    return this.#slots.getOrInsertComputed(metric, () => this.#watch.series.intern({ metric, tags: this.#tags }, type));
  }

  #resume(nowMs: number): void {
    const { series, startMs } = this.#watch;
    if (Number.isNaN(startMs)) return;
    const recorded = this.#silence?.recorded;
    if (!this.hasAnswered) series.observe(this.slotOf(ANSWERS.first, "trend"), nowMs - startMs);
    else if (!recorded && nowMs - this.answeredMs >= MIN_SILENCE_MS)
      series.observe(this.slotOf(ANSWERS.gaps, "trend"), nowMs - this.answeredMs);
    if (recorded)
      series.set(series.intern({ metric: SILENCE.after, tags: recorded.tags }, "gauge"), nowMs - startMs, 0);
    this.#setIdle(false);
    this.#end();
  }

  #end(): void {
    const silence = this.#silence;
    if (silence?.recorded) this.#longestMs = Math.max(this.#longestMs, silence.untilMs - silence.fromMs);
    this.#silence = null;
  }

  #record({ fromMs }: Silence): Silence["recorded"] {
    const { series, startMs } = this.#watch;
    // Threads that fall silent in the same second share their series. The tag is not reserved, so that the limit on a
    // run's series applies.
    const second = { name: "second", value: String(Math.floor((fromMs - startMs) / 1000)), isReserved: false };
    const tags = [...this.#tags, second];
    const span = series.intern({ metric: SILENCE.span, tags }, "gauge");
    series.set(span, fromMs - startMs, 0);
    if (this.hasAnswered) {
      series.set(series.intern({ metric: SILENCE.before, tags }, "gauge"), this.answeredMs - startMs, 0);
      series.add(series.intern({ metric: SILENCE.threads, tags }, "counter"), 1);
    }
    this.#silences++;
    this.#setIdle(false);
    return { tags, span };
  }

  #setIdle(isIdle: boolean): void {
    if (isIdle === this.#isIdle) return;
    this.#isIdle = isIdle;
    this.#watch.series.add(this.slotOf(ANSWERS.idle, "counter"), isIdle ? 1 : -1);
  }
}
