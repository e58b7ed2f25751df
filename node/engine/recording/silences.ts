// Records the periods in which one load thread or child process asks an endpoint, or the whole target, and gets no answer,
// or no successful one. A time in which it asks nothing, or is itself kept from running, is no such period.

import type { SeriesType, Tag } from "../../metrics/series/series.ts";
import {
  ANSWERS,
  FAILING,
  MIN_SILENCE_MS,
  OUTCOMES,
  SILENCE,
  type SilenceSeries,
} from "../../metrics/series/silences.ts";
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
  lookedBeforeMs: number;
  /** The end of the thread's latest pause. */
  awakeMs: number;
}

/** Records the times without an answer of one endpoint, or of the whole target. The subclass says what an answer is. */
abstract class Silences {
  answeredMs = Number.NEGATIVE_INFINITY;
  protected readonly watch: Watch;
  protected silence: Silence | null = null;
  readonly #names: SilenceSeries;
  readonly #tags: readonly Tag[];
  readonly #slots = new Map<string, number>();
  #silences = 0;
  #longestMs = 0;

  constructor(watch: Watch, names: SilenceSeries, tags: readonly Tag[]) {
    this.watch = watch;
    this.#names = names;
    this.#tags = tags;
  }

  /** True if the thread is among those of `ANSWERS.first`, which are expected to notice a silence. */
  abstract get hasAnswered(): boolean;

  get hasBeenSilent(): boolean {
    return this.#silences > 0;
  }

  /** Notes a request that had no answer from `sentMs` until `nowMs`. Returns true if the silence is a long one. */
  unanswered(sentMs: number, nowMs: number): boolean {
    const { lookedMs, awakeMs, series, startMs } = this.watch;
    if (!(nowMs - lookedMs <= MAX_LOOK_GAP_MS)) return false;
    if (this.silence !== null && sentMs - this.silence.untilMs > MAX_UNASKED_MS) this.#forget();
    const fromMs = Math.max(sentMs, this.answeredMs, awakeMs, startMs);
    const silence = (this.silence ??= { fromMs, untilMs: nowMs, recorded: null, requests: 0 });
    silence.untilMs = Math.max(silence.untilMs, nowMs);
    const lengthMs = silence.untilMs - silence.fromMs;
    if (lengthMs < MIN_SILENCE_MS) return false;
    if (this.#silences < MAX_SILENCES || lengthMs > 2 * this.#longestMs) silence.recorded ??= this.record(silence);
    if (silence.recorded !== null) series.set(silence.recorded.span, silence.untilMs - startMs, 0);
    return true;
  }

  /** Notes that at least this many requests have met the present silence. */
  count(requests: number): void {
    const { silence } = this;
    if (!silence?.recorded || requests <= silence.requests) return;
    const { series } = this.watch;
    const slot = series.intern({ metric: this.#names.requests, tags: silence.recorded.tags }, "counter");
    series.add(slot, requests - silence.requests);
    silence.requests = requests;
  }

  slotOf(metric: string, type: SeriesType): number {
    return this.#slots.getOrInsertComputed(metric, () => this.watch.series.intern({ metric, tags: this.#tags }, type));
  }

  protected endSilence(nowMs: number): void {
    const { series, startMs } = this.watch;
    const tags = this.silence?.recorded?.tags;
    if (tags) series.set(series.intern({ metric: this.#names.after, tags }, "gauge"), nowMs - startMs, 0);
    this.#forget();
  }

  protected record({ fromMs }: Silence): Silence["recorded"] {
    const { series, startMs } = this.watch;
    // Threads that fall silent in the same second share their series. The tag is not reserved, so that the limit on a
    // run's series applies.
    const second = { name: "second", value: String(Math.floor((fromMs - startMs) / 1000)), isReserved: false };
    const tags = [...this.#tags, second];
    const span = series.intern({ metric: this.#names.span, tags }, "gauge");
    series.set(span, fromMs - startMs, 0);
    if (this.answeredMs > Number.NEGATIVE_INFINITY)
      series.set(series.intern({ metric: this.#names.before, tags }, "gauge"), this.answeredMs - startMs, 0);
    if (this.hasAnswered) series.add(series.intern({ metric: this.#names.threads, tags }, "counter"), 1);
    this.#silences++;
    return { tags, span };
  }

  #forget(): void {
    const { silence } = this;
    if (silence?.recorded) this.#longestMs = Math.max(this.#longestMs, silence.untilMs - silence.fromMs);
    this.silence = null;
  }
}

/** Takes any sign of the target as an answer, and records when the thread had answers. */
export class Subject extends Silences {
  readonly failing: Failing;
  #isIdle = false;

  constructor(watch: Watch, tags: readonly Tag[]) {
    super(watch, SILENCE, tags);
    this.failing = new Failing(watch, tags, this);
  }

  get hasAnswered(): boolean {
    return this.answeredMs > Number.NEGATIVE_INFINITY;
  }

  answered(nowMs: number): void {
    if (this.silence !== null || nowMs - this.answeredMs >= MIN_SILENCE_MS) this.#resume(nowMs);
    if (nowMs > this.answeredMs) this.answeredMs = nowMs;
  }

  look(nowMs: number, wasPaused: boolean): void {
    if (wasPaused && this.silence?.recorded === null) this.silence = null;
    this.#setIdle(this.hasAnswered && nowMs - this.answeredMs >= MIN_SILENCE_MS && !this.silence?.recorded);
    this.failing.recordOutcomes();
  }

  close(): void {
    const { series, startMs } = this.watch;
    this.#setIdle(false);
    this.failing.recordOutcomes();
    if (this.hasAnswered && !this.silence?.recorded)
      series.observe(this.slotOf(ANSWERS.last, "trend"), this.answeredMs - startMs);
  }

  protected override record(silence: Silence): Silence["recorded"] {
    this.#setIdle(false);
    return super.record(silence);
  }

  #resume(nowMs: number): void {
    const { series, startMs } = this.watch;
    if (Number.isNaN(startMs)) return;
    if (!this.hasAnswered) series.observe(this.slotOf(ANSWERS.first, "trend"), nowMs - startMs);
    else if (!this.silence?.recorded && nowMs - this.answeredMs >= MIN_SILENCE_MS)
      series.observe(this.slotOf(ANSWERS.gaps, "trend"), nowMs - this.answeredMs);
    this.#setIdle(false);
    this.endSilence(nowMs);
  }

  #setIdle(isIdle: boolean): void {
    if (isIdle === this.#isIdle) return;
    this.#isIdle = isIdle;
    this.watch.series.add(this.slotOf(ANSWERS.idle, "counter"), isIdle ? 1 : -1);
  }
}

/** Takes only a success as an answer, so its silences are the times in which every request failed. */
class Failing extends Silences {
  readonly #subject: Subject;
  #inRow = 0;
  /** The requests that `OUTCOMES` does not have yet. */
  #successes = 0;
  #failures = 0;

  constructor(watch: Watch, tags: readonly Tag[], subject: Subject) {
    super(watch, FAILING, tags);
    this.#subject = subject;
  }

  get hasAnswered(): boolean {
    return this.#subject.hasAnswered;
  }

  succeeded(sentMs: number, nowMs: number): void {
    this.#successes++;
    if (this.silence !== null) {
      // A request that was already under way does not show that the failures have ended.
      if (sentMs < this.silence.fromMs) return;
      this.endSilence(nowMs);
      this.#inRow = 0;
    }
    this.answeredMs = nowMs;
  }

  failed(atMs: number): void {
    this.#failures++;
    if (atMs < this.answeredMs) return;
    this.unanswered(atMs, atMs);
    this.count(++this.#inRow);
  }

  recordOutcomes(): void {
    if (!this.hasBeenSilent || this.#successes + this.#failures === 0) return;
    this.watch.series.add(this.slotOf(OUTCOMES.succeeded, "counter"), this.#successes);
    this.watch.series.add(this.slotOf(OUTCOMES.failed, "counter"), this.#failures);
    this.#successes = this.#failures = 0;
  }
}
