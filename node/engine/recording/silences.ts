// Watches for the periods in which one load thread or child process asks the target and gets no answer. A time in which
// it asks nothing, or is itself kept from running, is no such period.

import { NO_RESPONSE } from "../../metrics/results.ts";
import { OTHER, type SeriesType, type Tag } from "../../metrics/series/series.ts";
import { ANSWERS, MIN_SILENCE_MS, SILENCE } from "../../metrics/series/silences.ts";
import type { Recorder } from "./recorder.ts";

/** Further endpoints are watched as one, because each adds series to every report. */
const MAX_ENDPOINTS = 100;
/** Beyond this many silences of an endpoint, only one that is twice as long as the earlier ones is recorded. */
const MAX_SILENCES = 10;
/** The waiting requests are looked at this often. It is less than the time between two batches of a child process. */
const LOOK_MS = 200;
/** After this long without a look, the thread was paused, and answers may have been waiting for it. */
const MAX_LOOK_GAP_MS = 1000;
/** Two failures with more time between them say nothing about that time. */
const MAX_UNASKED_MS = 10_000;
/** A request is overdue after this many times the endpoint's fastest answer, so that a slow endpoint is not silent. */
const TIMES_THE_FASTEST = 2;
/** Before the target's first answer there is nothing to compare with. A lower value would take a slow one for silent. */
const MIN_FIRST_WAIT_MS = 10_000;

/** With these errors the request says nothing about the target. */
const NOT_ASKED: ReadonlySet<string> = new Set(["blocked", "generator", "idle_close"]);

/** A call that may stay open on purpose. It is asked at each look, because only it knows whether it is owed an answer. */
export interface OpenCall {
  look(nowMs: number): void;
}

interface Silence {
  readonly fromMs: number;
  untilMs: number;
  /** Null until the silence is long enough to be recorded. */
  recorded: { readonly tags: readonly Tag[]; readonly span: number } | null;
}

/** What the subjects of one thread share. */
interface Watch {
  readonly series: Recorder;
  /** The start of the run on the callers' clock. It is NaN outside a run's load, as in the setup. */
  startMs: number;
  lookedMs: number;
  /** The end of the thread's latest pause. */
  awakeMs: number;
}

/** Records the answers and the silences of one endpoint, or of the whole target. */
class Subject {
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
    const silence = (this.#silence ??= { fromMs, untilMs: nowMs, recorded: null });
    silence.untilMs = Math.max(silence.untilMs, nowMs);
    const lengthMs = silence.untilMs - silence.fromMs;
    if (lengthMs < MIN_SILENCE_MS) return false;
    if (this.#silences < MAX_SILENCES || lengthMs > 2 * this.#longestMs) silence.recorded ??= this.#record(silence);
    if (silence.recorded !== null) series.set(silence.recorded.span, silence.untilMs - startMs, 0);
    return true;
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

/** Takes the requests of one endpoint. Unless the target is silent, its methods only compare and store numbers. */
export class WatchedEndpoint {
  readonly #watch: Watch;
  readonly #own: Subject;
  readonly #target: Subject;
  #answers = 0;
  /** The number of answers when a late one last ended a silence. */
  #answersAtSilence = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  #recordedFastestMs = Number.POSITIVE_INFINITY;
  /** The requests in flight that were sent after the last answer. An older one may be a single request that is stuck. */
  #waiting = 0;
  #waitingSinceMs = 0;

  constructor(watch: Watch, name: string, target: Subject) {
    this.#watch = watch;
    this.#own = new Subject(watch, [{ name: "endpoint", value: name, isReserved: true }]);
    this.#target = target;
  }

  /** Counts a request as waiting, and returns the ticket with which `release` ends that. */
  hold(nowMs: number): number {
    if (this.#waiting++ === 0) this.#waitingSinceMs = nowMs;
    return this.#answers;
  }

  release(ticket: number): void {
    if (ticket === this.#answers) this.#waiting--;
  }

  /** Notes a request that is still waiting, if `hold` does not count it. */
  waits(sinceMs: number, nowMs: number): void {
    // A child process's answers have the time of their batch, which may be after the next request was sent.
    if (sinceMs >= this.#own.answeredMs - 2 * LOOK_MS && nowMs - sinceMs >= this.#overdueMs())
      this.#unanswered(sinceMs, nowMs);
  }

  /** Notes the end of a request. Any response is an answer, also one with an error status. `kind` is that of its failure. */
  ended(sentMs: number, nowMs: number, kind: string | null): void {
    if (kind === null) this.#answered(sentMs, nowMs);
    else if (NO_RESPONSE.has(kind)) this.#unanswered(sentMs, nowMs);
    else if (!NOT_ASKED.has(kind)) this.#answered(sentMs, nowMs);
  }

  look(nowMs: number, wasPaused: boolean): void {
    this.#own.look(nowMs, wasPaused);
    if (this.#waiting > 0) this.waits(this.#waitingSinceMs, nowMs);
    this.#recordFastest();
  }

  close(): void {
    this.#recordFastest();
    this.#own.close();
  }

  /** An endpoint that has never answered while others have may be a long poll, so only its end can tell. */
  #overdueMs(): number {
    if (this.#answers === 0 && !this.#target.hasAnswered) return MIN_FIRST_WAIT_MS;
    return Math.max(MIN_SILENCE_MS, TIMES_THE_FASTEST * this.#fastestMs);
  }

  #unanswered(sentMs: number, nowMs: number): boolean {
    this.#target.unanswered(sentMs, nowMs);
    return this.#own.unanswered(sentMs, nowMs);
  }

  #answered(sentMs: number, nowMs: number): void {
    const waitedMs = nowMs - sentMs;
    if (waitedMs >= MIN_SILENCE_MS) this.#answeredLate(sentMs, nowMs);
    if (waitedMs < this.#fastestMs) this.#fastestMs = waitedMs;
    this.#answers++;
    this.#waiting = 0;
    this.#own.answered(nowMs);
    this.#target.answered(nowMs);
  }

  /** The wait for an endpoint's first answer is always recorded. Its later answers show whether that was usual. */
  #answeredLate(sentMs: number, nowMs: number): void {
    if (this.#answers > 0 && nowMs - sentMs < this.#overdueMs()) return;
    if (!this.#unanswered(sentMs, nowMs)) return;
    this.#watch.series.observe(this.#own.slotOf(ANSWERS.between, "trend"), this.#answers + 1 - this.#answersAtSilence);
    this.#answersAtSilence = this.#answers + 1;
  }

  #recordFastest(): void {
    if (!this.#own.hasBeenSilent || this.#fastestMs >= this.#recordedFastestMs) return;
    this.#recordedFastestMs = this.#fastestMs;
    this.#watch.series.set(this.#own.slotOf(ANSWERS.fastest, "gauge"), this.#fastestMs, 0);
  }
}

const all = new WeakMap<Recorder, Silences>();

export class Silences {
  readonly openCalls = new Set<OpenCall>();
  readonly #watch: Watch;
  readonly #target: Subject;
  readonly #endpoints = new Map<string, WatchedEndpoint>();

  static of(series: Recorder): Silences {
    return all.getOrInsertComputed(series, () => new Silences(series));
  }

  private constructor(series: Recorder) {
    this.#watch = { series, startMs: Number.NaN, lookedMs: Number.NaN, awakeMs: Number.NEGATIVE_INFINITY };
    this.#target = new Subject(this.#watch, []);
  }

  endpoint(name: string): WatchedEndpoint {
    const key = this.#endpoints.has(name) || this.#endpoints.size < MAX_ENDPOINTS ? name : OTHER;
    return this.#endpoints.getOrInsertComputed(
      key,
      () => new WatchedEndpoint(this.#watch, this.#watch.series.mask(key), this.#target),
    );
  }

  /** Looks at the requests that wait. Call this several times a second. Nothing is recorded before the first call. */
  look(nowMs: number, runMs: number): void {
    const watch = this.#watch;
    if (nowMs - watch.lookedMs < LOOK_MS) return;
    const wasPaused = nowMs - watch.lookedMs > MAX_LOOK_GAP_MS;
    watch.startMs = nowMs - runMs;
    // The answers that came during a pause may still be unread, so this look must not lengthen a silence.
    if (wasPaused) watch.awakeMs = nowMs;
    else watch.lookedMs = nowMs;
    this.#target.look(nowMs, wasPaused);
    for (const call of this.openCalls) call.look(nowMs);
    for (const endpoint of this.#endpoints.values()) endpoint.look(nowMs, wasPaused);
    watch.lookedMs = nowMs;
  }

  /** Call this once the thread or process has ended its last request. */
  close(): void {
    if (Number.isNaN(this.#watch.startMs)) return;
    this.#target.close();
    for (const endpoint of this.#endpoints.values()) endpoint.close();
  }
}
