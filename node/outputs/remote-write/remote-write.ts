// Runs an agent's remote write export. It reads the agent's metrics every few seconds and passes them to the sender.
// When the agent shuts down, it marks all series as stale.

import { Cardinality } from "../../metrics/catalogue/cardinality.ts";
import { HEALTH_METERS as M, RUN_METERS } from "../../metrics/catalogue/meters.ts";
import { type Reading, without } from "../../metrics/catalogue/reading.ts";
import { DETAILED_METERS } from "../../metrics/catalogue/totals.ts";
import { untilPush } from "../../metrics/push-schedule.ts";
import { createHttpPost, type HttpPost } from "./http-post.ts";
import type { Protocol } from "./receiver-response.ts";
import type { ReceiverSettings } from "./receiver-settings.ts";
import { type Push, QUEUE } from "./send-queue.ts";
import { RemoteWriteSender, type SenderEvent } from "./sender.ts";
import { type HistogramMode, SeriesTable, seriesOf } from "./series-table.ts";

export interface RemoteWriteOptions {
  readonly receiver: ReceiverSettings;
  readonly protocol: Protocol | "auto";
  readonly histograms: HistogramMode;
  readonly intervalMs: number;
  /** A push that the receiver has not accepted is kept for at most this long. */
  readonly maxAgeMs: number;
  /**
   * The values of COMMON_LABELS. The second one, the instance, also determines when in each interval this agent pushes.
   */
  readonly common: readonly string[];
  /** `nextInMs` is the time until the next push, or 0 for the last one. */
  collect(nextInMs: number): Reading[];
  /** Returns the time for sample timestamps, in milliseconds since the Unix epoch. */
  now(): number;
  onEvent(event: SenderEvent): void;
  /** Called when reading or encoding the metrics throws, which indicates a bug. The load is not affected. */
  onError(error: unknown): void;
  /** Offers the pushes that are still queued at shutdown to other agents. Resolves to the pushes that no agent took. */
  readonly handOver?: ((pushes: readonly Push[]) => Promise<readonly Push[]>) | undefined;
}

/** At shutdown, the agent waits this long for its queued pushes, and as long again for a slow receiver. */
const DRAIN_MS = 3000;
/** Pushes are throttled once HTTP 429 responses have delayed `MAX_HELD_PUSHES` pushes, or lasted `MAX_HELD_MS`. */
const MAX_HELD_PUSHES = 4;
const MAX_HELD_MS = 60_000;
/**
 * While throttled, the interval is multiplied by `THROTTLED_FACTOR`. Only one of every `PUSHES_PER_DETAIL` pushes then
 * includes the detailed series.
 */
const THROTTLED_FACTOR = 2;
const PUSHES_PER_DETAIL = 6;

export class RemoteWrite {
  readonly #options: RemoteWriteOptions;
  readonly #http: HttpPost;
  readonly #sender: RemoteWriteSender;
  #histograms: HistogramMode;
  readonly #table: SeriesTable;
  readonly #cardinality = new Cardinality();
  readonly #startMs: number;
  #timer: NodeJS.Timeout | null = null;
  #pushes = 0;
  #isLeaving = false;
  /** The readings collected for the last push, including any that throttling left out of the push. */
  #last: { readonly readings: readonly Reading[]; readonly isComplete: boolean } = { readings: [], isComplete: true };

  constructor(options: RemoteWriteOptions) {
    const { receiver, protocol, histograms, now, maxAgeMs } = options;
    this.#options = options;
    this.#startMs = now();
    this.#http = createHttpPost(receiver);
    this.#sender = new RemoteWriteSender({
      post: this.#http.post,
      protocol,
      onEvent: (event) => this.#onSenderEvent(event),
      now,
      queue: { ...QUEUE, maxAgeMs },
      throttledAfterMs: Math.min(MAX_HELD_MS, MAX_HELD_PUSHES * options.intervalMs),
    });
    this.#histograms = histograms;
    this.#table = new SeriesTable(options.common, histograms, this.#startMs);
    this.#schedule();
  }

  /** Returns the exporter's own metrics. */
  readings(): Reading[] {
    const counts = this.#sender.counts();
    const reading = (meter: Reading["meter"], labels: readonly string[], value: number): Reading => {
      return { meter, labels, value, startMs: this.#startMs };
    };
    return [
      reading(M.remoteWritePushes, [], this.#pushes),
      ...(["sent", "rejected", "expired"] as const).map((result) =>
        reading(M.remoteWriteSamples, [result], counts[result]),
      ),
      ...(counts.skipped === 0 ? [] : [reading(M.remoteWriteSamples, ["skipped"], counts.skipped)]),
      ...[...counts.requests].map(([code, count]) => reading(M.remoteWriteRequests, [code], count)),
      reading(M.remoteWriteQueue, [], counts.queued),
      reading(M.remoteWriteInterval, [], this.#intervalMs() / 1000),
      reading(M.remoteWriteThrottled, [], Number(this.#sender.isThrottled)),
      reading(M.remoteWriteRefused, [], this.#cardinality.refused),
      ...(counts.highestSentMs === 0 ? [] : [reading(M.remoteWriteHighest, [], counts.highestSentMs / 1000)]),
    ];
  }

  /** Takes over the unsent pushes of an agent that has shut down. Returns false if this agent is shutting down too. */
  adopt(pushes: readonly Push[]): boolean {
    if (!this.#isLeaving) this.#sender.adopt(pushes);
    return !this.#isLeaving;
  }

  /**
   * Pushes the final values and a stale marker for every series, and waits briefly for the receiver to accept them. If that asks
   * for a later try, the wait may last up to `graceMs`.
   */
  async leave(graceMs = 0): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#isLeaving = true;
    this.#push();
    const histograms = this.#histograms;
    const enqueueLast = (): void => {
      // If the receiver has just refused native histograms, push classic ones. A short run may have no other push.
      if (this.#histograms !== histograms) this.#push();
      this.#guarded(() => this.#sender.enqueue(this.#table.step([], this.#options.now())));
    };
    await this.#sender.drain(DRAIN_MS, enqueueLast, this.#options.handOver, graceMs);
    this.#sender.reportSuppressed();
    await this.#http.close();
  }

  /** Forwards a sender event, and switches to classic histograms if the receiver has native ones disabled. */
  #onSenderEvent(event: SenderEvent): void {
    if (event.kind === "histogramsOff") {
      this.#histograms = "classic";
      this.#table.useClassic();
    }
    this.#options.onEvent(event);
  }

  #push(): void {
    this.#guarded(() => {
      const { collect, now } = this.#options;
      const histograms = this.#histograms;
      this.#pushes++;
      // The counters are read first, and the rest can take long on a busy machine. A later time would distort their rate.
      const atMs = now();
      const all = collect(this.#isLeaving ? 0 : this.#intervalMs());
      // A classic histogram takes 14 series, so drop the per-request histograms and keep only the per-scenario ones.
      const readings = histograms === "native" ? all : without(all, ["request"], "histogram");
      const admitted = this.#cardinality.admit(readings, (reading) => seriesOf(reading, histograms));
      this.#keepEndedRuns(admitted);
      const isComplete = !this.#sender.isThrottled || this.#isLeaving || this.#pushes % PUSHES_PER_DETAIL === 0;
      this.#last = { readings: admitted, isComplete };
      this.#sender.enqueue(this.#table.step(admitted, atMs, isComplete ? undefined : DETAILED_METERS), true);
    });
  }

  /** If a run has ended since the last push, makes sure that its final counts are sent despite throttling. */
  #keepEndedRuns(readings: readonly Reading[]): void {
    const runsOf = (some: readonly Reading[]) =>
      new Set(some.filter(({ meter }) => meter === RUN_METERS.runInfo).map(({ labels }) => labels[0]));
    if (runsOf(this.#last.readings).isSubsetOf(runsOf(readings))) return;
    if (this.#last.isComplete) this.#sender.keepNewest();
    else this.#sender.enqueue(this.#table.step(this.#last.readings, this.#options.now()));
  }

  #intervalMs(): number {
    return this.#options.intervalMs * (this.#sender.isThrottled ? THROTTLED_FACTOR : 1);
  }

  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#options.onError(error);
    }
  }

  /** Schedules the next push at this agent's fixed offset within the interval. */
  #schedule(): void {
    const waitMs = untilPush(Date.now(), this.#intervalMs(), this.#options.common[1] ?? "");
    this.#timer = setTimeout(() => {
      this.#push();
      this.#schedule();
    }, waitMs).unref();
  }
}
