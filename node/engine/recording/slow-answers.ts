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
  #recorded: { readonly counter: SecondCounter; readonly slow: number; readonly usual: number } | null = null;

  constructor(series: Recorder, endpoint: string) {
    this.#series = series;
    this.#endpoint = endpoint;
  }

  /** Takes a successful request. `sentMs` counts from the start of the run. */
  add(sentMs: number, tookMs: number): void {
    const usualMs = this.#promptSumMs / this.#prompt;
    if (this.#prompt < MIN_SAMPLES || tookMs < TIMES_THE_USUAL * usualMs || tookMs < usualMs + MIN_EXCESS_MS)
      return this.#addPrompt(sentMs, tookMs);
    if (sentMs > this.#promptSentMs || (sentMs > this.#gapFromMs && sentMs < this.#gapUntilMs))
      this.#addSlow(sentMs, tookMs, usualMs);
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

  #addSlow(sentMs: number, tookMs: number, usualMs: number): void {
    const series = this.#series;
    const tags = [{ name: "endpoint", value: this.#endpoint, isReserved: true }];
    const { counter, slow, usual } = (this.#recorded ??= {
      counter: SecondCounter.of(series, PER_SECOND.slow, this.#endpoint),
      slow: series.intern({ metric: SLOW_TIMES, tags }, "trend"),
      usual: series.intern({ metric: USUAL_TIMES, tags }, "trend"),
    });
    counter.add(sentMs);
    series.observe(slow, tookMs);
    series.observe(usual, usualMs);
  }
}
