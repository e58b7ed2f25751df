// Watches how the target treats the requests of one load thread or child process, for the timeline of the run. It passes
// each request on to the records of silences, of failures, of durations and of troubles.

import { crc32 } from "node:zlib";
import { Bag, type Bagged } from "../../common/bag.ts";
import { NO_RESPONSE } from "../../metrics/results.ts";
import { SERVER } from "../../metrics/series/answer-times.ts";
import { OTHER } from "../../metrics/series/series.ts";
import { ANSWERS, MIN_SILENCE_MS } from "../../metrics/series/silences.ts";
import { AnswerTimes } from "./answer-times.ts";
import { FailureTimes } from "./failure-times.ts";
import { HangingRequests } from "./hanging.ts";
import type { Recorder } from "./recorder.ts";
import { MAX_LOOK_GAP_MS, Subject, type Watch } from "./silences.ts";
import { Troubles } from "./troubles.ts";

/** Further endpoints are watched as one, because each adds series to every report. */
const MAX_ENDPOINTS = 100;
/** The waiting requests are looked at this often. It is less than the time between two batches of a child process. */
const LOOK_MS = 200;
/** A child process's answers have the time of their batch, which may be this long after the next request was sent. */
const BATCH_MS = 2 * LOOK_MS;
/** A request is overdue after this many times the endpoint's fastest answer, so that a slow endpoint is not silent. */
const TIMES_THE_FASTEST = 2;
/** Before the target's first answer there is nothing to compare with. A lower value would take a slow one for silent. */
const MIN_FIRST_WAIT_MS = 10_000;
/** A target that comes back answers its backlog in any order, so a request is overtaken only by this much. */
const MIN_LEAD_MS = 1000;

/** With these errors the request says nothing about the target. */
const NOT_ASKED: ReadonlySet<string | null> = new Set(["blocked", "generator", "idle_close"]);

/** A request in flight. It is asked at each look, because only it knows since when it is owed an answer. */
export interface OpenCall extends Bagged {
  look(nowMs: number): void;
}

/** Takes the requests of one endpoint. While the target is well, its methods only compare and store numbers. */
export class WatchedEndpoint {
  readonly #watch: Watch;
  readonly #name: string;
  readonly #own: Subject;
  readonly #target: Subject;
  readonly #failures: FailureTimes;
  /** Each scenario has its own, because two of them may ask one endpoint for different work. */
  readonly #times: AnswerTimes[] = [];
  readonly #troubles: Troubles;
  /** A request that is still in flight after this long suffers then, and not at its end. A child process's never do. */
  #suffersAfterMs = MIN_FIRST_WAIT_MS;
  #hanging: HangingRequests | null = null;
  #answers = 0;
  /** The number of answers when a late one last ended a silence. */
  #answersAtSilence = 0;
  /** The answers that `ANSWERS.count` has. It is null until one has taken long. */
  #recordedAnswers: number | null = null;
  #fastestMs = Number.POSITIVE_INFINITY;
  #recordedFastestMs = Number.POSITIVE_INFINITY;
  /** The overdue requests at this look, and those that have ended without an answer since the last answer. */
  #waiting = 0;
  #unanswered = 0;
  /** The latest time at which an answered request was sent: now, at `#notedMs`, and `MIN_LEAD_MS` before that. */
  #answeredSentMs = Number.NEGATIVE_INFINITY;
  #notedSentMs = Number.NEGATIVE_INFINITY;
  #overtakenBeforeMs = Number.NEGATIVE_INFINITY;
  #notedMs = Number.NEGATIVE_INFINITY;
  /** When a child process last had a transfer under way. */
  #movedMs = Number.NEGATIVE_INFINITY;

  constructor(watch: Watch, name: string, target: Subject, failures: FailureTimes, troubles: Troubles) {
    this.#watch = watch;
    this.#name = name;
    this.#own = new Subject(watch, [{ name: "endpoint", value: name, isReserved: true }]);
    this.#target = target;
    this.#failures = failures;
    this.#troubles = troubles;
  }

  servedBy(origin: string): void {
    this.#watch.series.set(this.#own.slotOf(SERVER, "gauge"), crc32(origin), 0);
  }

  /** Notes a request that has had no sign of the target since `sinceMs`. */
  waits(sinceMs: number, nowMs: number): void {
    const { series, startMs, awakeMs, lookedBeforeMs } = this.#watch;
    const dueMs = Math.max(sinceMs, awakeMs) + this.#suffersAfterMs;
    if (lookedBeforeMs < dueMs && dueMs <= nowMs) this.#suffered(sinceMs, nowMs);
    else if (dueMs <= nowMs && this.#target.answeredMs <= sinceMs + BATCH_MS) this.#troubles.waits(nowMs - startMs);
    if (nowMs - sinceMs < this.#overdueMs() || !this.#isLatest(sinceMs)) return;
    this.#noteUnanswered(sinceMs, nowMs);
    this.#own.count(++this.#waiting + this.#unanswered);
    (this.#hanging ??= new HangingRequests(series, this.#name)).add(nowMs - Math.max(sinceMs, awakeMs));
  }

  /** Takes an entry of a child process's `waiting`. */
  inFlight(waitedMs: number, nowMs: number): void {
    if (waitedMs > 0) return this.waits(nowMs - waitedMs, nowMs);
    this.#movedMs = nowMs;
    this.progressed(nowMs);
  }

  /** Takes a request of a child process. `kind` is that of its failure, as in a failure's series. */
  finished(tookMs: number, nowMs: number, status: number, kind: string | null): void {
    const sentMs = nowMs - tookMs;
    this.#suffersAfterMs = Number.POSITIVE_INFINITY;
    if (kind !== null) {
      const error = status > 0 || kind === "status" || kind === "check" ? null : kind;
      return this.failed(status >= 400 ? status : kind === "status" ? "other" : kind, error, sentMs, sentMs, nowMs);
    }
    // The duration of a transfer does not show for how long it stood still.
    if (sentMs < this.#movedMs) this.progressed(nowMs);
    this.succeeded(sentMs < this.#movedMs ? null : tookMs, sentMs, nowMs);
  }

  /** Notes a sign of the target before a request's end: its headers, a body that moves, or an upload that it reads. */
  progressed(nowMs: number): void {
    this.#unanswered = 0;
    this.#own.answered(nowMs);
    this.#target.answered(nowMs);
  }

  /** Notes that a wait has ended with an answer. */
  answered(sinceMs: number, nowMs: number): void {
    const waitedMs = nowMs - sinceMs;
    if (waitedMs >= MIN_SILENCE_MS) this.#answeredLate(sinceMs, nowMs);
    if (waitedMs < this.#fastestMs) this.#fastestMs = waitedMs;
    if (sinceMs > this.#answeredSentMs) this.#answeredSentMs = sinceMs;
    this.#answers++;
    this.progressed(nowMs);
  }

  /** `waitedMs` is null if the request was owed nothing more at its end, as a stream is. */
  succeeded(waitedMs: number | null, sentMs: number, nowMs: number, scenario = 0): void {
    const { series, startMs, awakeMs, lookedMs } = this.#watch;
    // It is not known when a long transfer stood still, nor how much of a wait was the thread's own pause.
    const isTimed = waitedMs !== null && nowMs - waitedMs < sentMs + MIN_SILENCE_MS && nowMs - waitedMs >= awakeMs;
    if (isTimed && nowMs - lookedMs <= MAX_LOOK_GAP_MS) {
      const times = (this.#times[scenario] ??= new AnswerTimes(series, this.#name, scenario));
      if (waitedMs < times.slowFromMs) this.#troubles.answered();
      else if (waitedMs < this.#suffersAfterMs) this.#suffered(nowMs - waitedMs, nowMs);
      times.add(nowMs - waitedMs - startMs, waitedMs);
    }
    if (waitedMs !== null) this.answered(nowMs - waitedMs, nowMs);
    if (Number.isNaN(startMs)) return;
    this.#own.failing.succeeded(sentMs, nowMs);
    this.#target.failing.succeeded(sentMs, nowMs);
  }

  /**
   * `cause` is an unexpected status or the kind of a failure, and `error` is null if there was a response. `sinceMs` is
   * null if the request was owed nothing more.
   */
  failed(cause: string | number, error: string | null, sentMs: number, sinceMs: number | null, nowMs: number): void {
    const { startMs } = this.#watch;
    if (Number.isNaN(startMs) || NOT_ASKED.has(error)) return;
    // A timeout, or a status that a gateway sends after its own, is known only long after the target has stopped answering.
    const isLateStatus = error === null && sinceMs !== null && nowMs - sinceMs >= this.#overdueMs();
    const atMs = cause === "timeout" || cause === 504 || isLateStatus ? sentMs : nowMs;
    this.#failures.failed(this.#name, cause, atMs - startMs);
    this.#own.failing.failed(atMs);
    this.#target.failing.failed(atMs);
    if (sinceMs === null) return;
    if (error !== null && NO_RESPONSE.has(error)) this.#endedUnanswered(sinceMs, nowMs);
    // A quick refusal is an answer, but says nothing about how long the endpoint usually takes.
    else if (nowMs - sinceMs < MIN_SILENCE_MS) this.progressed(nowMs);
    else this.answered(sinceMs, nowMs);
  }

  look(nowMs: number, wasPaused: boolean): void {
    this.#own.look(nowMs, wasPaused);
    this.#waiting = 0;
    this.#hanging?.record();
    this.#recordUsual();
    if (nowMs - this.#notedMs < MIN_LEAD_MS) return;
    this.#overtakenBeforeMs = this.#notedSentMs;
    this.#notedSentMs = this.#answeredSentMs;
    this.#notedMs = nowMs;
  }

  close(): void {
    this.#hanging?.clear();
    this.#recordUsual();
    this.#own.close();
  }

  /** A request that is older than the last answer may be a single one that is stuck, and shows no silence. */
  #isLatest(sinceMs: number): boolean {
    return sinceMs >= this.#own.answeredMs - BATCH_MS;
  }

  /** An endpoint that has never answered while others have may be a long poll, so only its end can tell. */
  #overdueMs(): number {
    if (this.#answers === 0 && !this.#target.hasAnswered) return MIN_FIRST_WAIT_MS;
    return Math.max(MIN_SILENCE_MS, TIMES_THE_FASTEST * this.#fastestMs);
  }

  #noteUnanswered(sinceMs: number, nowMs: number): boolean {
    this.#target.unanswered(sinceMs, nowMs);
    return this.#own.unanswered(sinceMs, nowMs);
  }

  #suffered(sinceMs: number, nowMs: number): void {
    const { startMs } = this.#watch;
    const fromMs = Math.max(sinceMs, this.#target.answeredMs);
    // A child process's previous request may have ended well before its batch. Other times are off only by rounding.
    const sentMs = sinceMs + (Number.isFinite(this.#suffersAfterMs) ? 1 : BATCH_MS);
    this.#troubles.suffered(this.#name, fromMs - startMs, nowMs - startMs, sentMs - startMs);
  }

  #endedUnanswered(sinceMs: number, nowMs: number): void {
    if (nowMs - sinceMs < this.#suffersAfterMs) this.#suffered(sinceMs, nowMs);
    if (!this.#isLatest(sinceMs)) return;
    this.#noteUnanswered(sinceMs, nowMs);
    this.#own.count(++this.#unanswered);
  }

  /** The wait for an endpoint's first answer is always recorded. Its later answers show whether that was usual. */
  #answeredLate(sinceMs: number, nowMs: number): void {
    const { series, startMs } = this.#watch;
    const observe = (metric: string, value: number): void => series.observe(this.#own.slotOf(metric, "trend"), value);
    if (Number.isNaN(startMs)) return;
    this.#recordedAnswers ??= 0;
    observe(ANSWERS.long, nowMs - sinceMs);
    if (sinceMs < this.#overtakenBeforeMs - BATCH_MS) observe(ANSWERS.overtaken, nowMs - sinceMs);
    if (!this.#isLatest(sinceMs) || (this.#answers > 0 && nowMs - sinceMs < this.#overdueMs())) return;
    if (!this.#noteUnanswered(sinceMs, nowMs)) return;
    this.#own.count(1);
    observe(ANSWERS.between, this.#answers + 1 - this.#answersAtSilence);
    this.#answersAtSilence = this.#answers + 1;
  }

  #recordUsual(): void {
    const { series } = this.#watch;
    this.#times.forEach((times) => times.flush());
    if (this.#times.length > 0 && Number.isFinite(this.#suffersAfterMs))
      this.#suffersAfterMs = this.#times.reduce((most, times) => Math.max(most, times.slowFromMs), MIN_SILENCE_MS);
    if (this.#recordedAnswers !== null && this.#answers > this.#recordedAnswers) {
      series.add(this.#own.slotOf(ANSWERS.count, "counter"), this.#answers - this.#recordedAnswers);
      this.#recordedAnswers = this.#answers;
    }
    if (!this.#own.hasBeenSilent || this.#fastestMs >= this.#recordedFastestMs) return;
    this.#recordedFastestMs = this.#fastestMs;
    series.set(this.#own.slotOf(ANSWERS.fastest, "gauge"), this.#fastestMs, 0);
  }
}

const all = new WeakMap<Recorder, TargetWatch>();

export class TargetWatch {
  readonly openCalls = new Bag<OpenCall>();
  readonly #watch: Watch;
  readonly #target: Subject;
  readonly #failures: FailureTimes;
  readonly #troubles: Troubles;
  readonly #endpoints = new Map<string, WatchedEndpoint>();

  static of(series: Recorder): TargetWatch {
    return all.getOrInsertComputed(series, () => new TargetWatch(series));
  }

  private constructor(series: Recorder) {
    this.#watch = { series, startMs: NaN, lookedMs: NaN, lookedBeforeMs: NaN, awakeMs: -Infinity };
    this.#target = new Subject(this.#watch, []);
    this.#failures = new FailureTimes(series);
    this.#troubles = new Troubles(series);
  }

  endpoint(name: string, origin?: string): WatchedEndpoint {
    const key = this.#endpoints.has(name) || this.#endpoints.size < MAX_ENDPOINTS ? name : OTHER;
    const endpoint = this.#endpoints.getOrInsertComputed(key, () => {
      const masked = this.#watch.series.credentials.maskTag(key);
      return new WatchedEndpoint(this.#watch, masked, this.#target, this.#failures, this.#troubles);
    });
    if (origin) endpoint.servedBy(origin);
    return endpoint;
  }

  /** Looks at the requests that wait. Call this several times a second. Nothing is recorded before the first call. */
  look(nowMs: number, runMs: number): void {
    const watch = this.#watch;
    if (nowMs - watch.lookedMs < LOOK_MS) return;
    const wasPaused = nowMs - watch.lookedMs > MAX_LOOK_GAP_MS;
    watch.startMs = nowMs - runMs;
    watch.lookedBeforeMs = watch.lookedMs;
    // The answers that came during a pause may still be unread, so this look must not lengthen a silence.
    if (wasPaused) watch.awakeMs = nowMs;
    else watch.lookedMs = nowMs;
    this.#target.look(nowMs, wasPaused);
    for (const endpoint of this.#endpoints.values()) endpoint.look(nowMs, wasPaused);
    for (const call of this.openCalls.all()) call.look(nowMs);
    watch.lookedMs = nowMs;
  }

  /** Call this once the thread or process has ended its last request. */
  close(): void {
    if (Number.isNaN(this.#watch.startMs)) return;
    this.#target.close();
    for (const endpoint of this.#endpoints.values()) endpoint.close();
  }
}
