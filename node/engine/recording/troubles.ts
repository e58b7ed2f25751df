// Records the times in which many of one load thread's requests got no response, or only a very late one. The timeline
// compares them with the other agents' (core/aggregation/unreachable-periods.ts).

import { PER_SECOND, TROUBLE } from "../../metrics/series/per-second.ts";
import type { Recorder } from "./recorder.ts";
import { SecondCounter } from "./second-counter.ts";

/** A request that suffers adds this to a score, and a prompt answer takes 1. So it rises while over a quarter suffer. */
const STEP = 3;
/** A time is recorded once it has reached this score, and ends at 0. */
const FULL_SCORE = 5 * STEP;
/** Beyond this many times, only one that is twice as long as the earlier ones is recorded. */
const MAX_RECORDED = 10;

type Slots = Readonly<Record<keyof typeof TROUBLE, number>>;

/** All times count from the start of the run. */
export class Troubles {
  readonly #series: Recorder;
  readonly #perSecond: SecondCounter;
  #score = 0;
  #fromMs = 0;
  /** The requests of the present time that its series do not have yet. */
  #suffered = 0;
  #prompt = 0;
  #atOnce = 0;
  #hasHadSeveral = false;
  /** When the latest request was found to suffer. */
  #sufferedMs = 0;
  #slots: Slots | null = null;
  #recorded = 0;
  #longestMs = 0;

  constructor(series: Recorder) {
    this.#series = series;
    this.#perSecond = SecondCounter.of(series, PER_SECOND.suffered);
  }

  answered(): void {
    if (this.#score === 0) return;
    this.#score--;
    this.#prompt++;
  }

  /** The thread has had no answer from `fromMs` to `untilMs`. The request was sent no later than `sentMs`. */
  suffered(endpoint: string, fromMs: number, untilMs: number, sentMs = fromMs): void {
    const series = this.#series;
    if (this.#score === 0) {
      this.#fromMs = fromMs;
      this.#suffered = this.#prompt = 0;
      this.#atOnce = 1;
      this.#hasHadSeveral = false;
      this.#slots = null;
    } else if (sentMs < this.#sufferedMs && !this.#hasHadSeveral) {
      this.#atOnce++;
      this.#hasHadSeveral = true;
    }
    this.#sufferedMs = untilMs;
    this.#perSecond.add(fromMs);
    this.#suffered++;
    this.#score = Math.min(FULL_SCORE, this.#score + STEP);
    if (this.#score < FULL_SCORE) return;
    if (this.#recorded < MAX_RECORDED || untilMs - this.#fromMs > 2 * this.#longestMs)
      this.#slots ??= this.#record(endpoint);
    if (this.#slots === null) return;
    series.add(this.#slots.suffered, this.#suffered);
    series.add(this.#slots.prompt, this.#prompt);
    series.add(this.#slots.atOnce, this.#atOnce);
    this.#suffered = this.#prompt = this.#atOnce = 0;
    this.waits(untilMs);
  }

  /** Notes that a request which has suffered is still waiting, and that none has been answered since it was sent. */
  waits(nowMs: number): void {
    if (this.#slots === null || this.#score < FULL_SCORE) return;
    this.#series.set(this.#slots.span, nowMs, 0);
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#fromMs);
  }

  #record(endpoint: string): Slots {
    // The tags are not reserved, so that the limit on a run's series applies.
    const values = { endpoint, second: String(Math.floor(this.#fromMs / 1000)) };
    const tags = Object.entries(values).map(([name, value]) => ({ name, value, isReserved: false }));
    const counter = (metric: string): number => this.#series.intern({ metric, tags }, "counter");
    const span = this.#series.intern({ metric: TROUBLE.span, tags }, "gauge");
    this.#series.set(span, this.#fromMs, 0);
    this.#recorded++;
    return {
      span,
      suffered: counter(TROUBLE.suffered),
      prompt: counter(TROUBLE.prompt),
      atOnce: counter(TROUBLE.atOnce),
    };
  }
}
