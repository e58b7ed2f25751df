// Counts the answers of one endpoint that took far longer than it usually does, while none of its others were prompt.
// A few slow answers among prompt ones are the tail of a healthy endpoint, which the percentiles show.

import { PER_SECOND, SLOW_TIMES, USUAL_TIMES } from "../../metrics/series/per-second.ts";
import type { Recorder } from "./recorder.ts";
import { SecondCounter } from "./second-counter.ts";

/** An answer is slow if it exceeds the usual time by both of these. Lower values would report ordinary noise. */
const TIMES_THE_USUAL = 4;
const MIN_EXCESS_MS = 250;
/** The first answers say what is usual, however long they take. */
const MIN_SAMPLES = 3;
/** A shorter time between two prompt requests is no time in which the endpoint was slow. */
const MIN_GAP_MS = 1000;
/** The first answers were slow after all, if this many in a row are far faster than the fastest of them. */
const MIN_FASTER = 10;
/** An endpoint that has been as slow for longer than this is taken to be so usually. */
const MAX_START_MS = 600_000;

const isFarSlower = (ms: number, thanMs: number): boolean =>
  ms >= TIMES_THE_USUAL * thanMs && ms >= thanMs + MIN_EXCESS_MS;

export class SlowAnswers {
  readonly #series: Recorder;
  readonly #endpoint: string;
  #prompt = 0;
  #promptSumMs = 0;
  /** The latest time at which a request was sent that has had a prompt answer. */
  #promptSentMs = Number.NEGATIVE_INFINITY;
  /** No such request was sent between these times. Slow ones of that time still arrive after the endpoint has recovered. */
  #gapFromMs = 0;
  #gapUntilMs = 0;
  /** The answers of each second, for as long as all have been slow enough to be those of a target that starts cold. */
  #start: Map<number, number> | null = new Map();
  #startFastestMs = Number.POSITIVE_INFINITY;
  #faster = 0;
  #fasterSentMs = Number.POSITIVE_INFINITY;
  #recorded: { readonly counter: SecondCounter; readonly slow: number; readonly usual: number } | null = null;

  constructor(series: Recorder, endpoint: string) {
    this.#series = series;
    this.#endpoint = endpoint;
  }

  /** Takes a successful request. `sentMs` counts from the start of the run. */
  add(sentMs: number, tookMs: number): void {
    if (this.#start !== null && this.#isFasterThanStart(this.#start, sentMs, tookMs)) return;
    const usualMs = this.#promptSumMs / this.#prompt;
    if (this.#prompt < MIN_SAMPLES || !isFarSlower(tookMs, usualMs)) return this.#addPrompt(sentMs, tookMs);
    if (sentMs > this.#promptSentMs || (sentMs > this.#gapFromMs && sentMs < this.#gapUntilMs))
      this.#addSlow(sentMs, tookMs, usualMs);
  }

  /** Follows the first answers, and counts them as slow once later ones have shown that they were. */
  #isFasterThanStart(start: Map<number, number>, sentMs: number, tookMs: number): boolean {
    if (start.size < MIN_SAMPLES || !isFarSlower(this.#startFastestMs, tookMs)) {
      const second = Math.floor(sentMs / 1000);
      start.set(second, (start.get(second) ?? 0) + 1);
      this.#startFastestMs = Math.min(this.#startFastestMs, tookMs);
      if (tookMs < MIN_EXCESS_MS || sentMs > this.#fasterSentMs + MIN_GAP_MS || sentMs > MAX_START_MS)
        this.#start = null;
      return false;
    }
    this.#fasterSentMs = Math.min(this.#fasterSentMs, sentMs);
    if (++this.#faster < MIN_FASTER) return true;
    const slowMs = this.#promptSumMs / this.#prompt;
    for (const [second, times] of start) this.#addSlow(1000 * second, slowMs, tookMs, times);
    this.#start = null;
    this.#prompt = MIN_SAMPLES;
    this.#promptSumMs = MIN_SAMPLES * tookMs;
    // The slow answers that are still to come were asked for before the first prompt one.
    this.#gapUntilMs = this.#fasterSentMs;
    this.#gapFromMs = 0;
    this.#promptSentMs = sentMs;
    return true;
  }

  #addPrompt(sentMs: number, tookMs: number): void {
    this.#prompt++;
    this.#promptSumMs += tookMs;
    if (!(sentMs > this.#promptSentMs)) return;
    if (sentMs - this.#promptSentMs >= MIN_GAP_MS) {
      this.#gapFromMs = this.#promptSentMs;
      this.#gapUntilMs = sentMs;
    }
    this.#promptSentMs = sentMs;
  }

  #addSlow(sentMs: number, tookMs: number, usualMs: number, times = 1): void {
    const series = this.#series;
    const tags = [{ name: "endpoint", value: this.#endpoint, isReserved: true }];
    const { counter, slow, usual } = (this.#recorded ??= {
      counter: SecondCounter.of(series, PER_SECOND.slow, this.#endpoint),
      slow: series.intern({ metric: SLOW_TIMES, tags }, "trend"),
      usual: series.intern({ metric: USUAL_TIMES, tags }, "trend"),
    });
    counter.add(sentMs, times);
    series.observe(slow, tookMs, times);
    series.observe(usual, usualMs, times);
  }
}
