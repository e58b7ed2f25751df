// Pushes the totals of samples by remote write, with the names and labels of k6's output `experimental-prometheus-rw`.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { Meter, MeterType } from "../../metrics/catalogue/meter.ts";
import { type Label, type Reading } from "../../metrics/catalogue/reading.ts";
import type { Pairs } from "../../metrics/samples/sample.ts";
import { type Total, Totals } from "../../metrics/samples/totals.ts";
import type { TrendStat } from "../../metrics/samples/trend-stats.ts";
import { createHttpPost, type HttpPost } from "./http-post.ts";
import type { Protocol } from "./receiver-response.ts";
import type { ReceiverSettings } from "./receiver-settings.ts";
import { QUEUE } from "./send-queue.ts";
import { RemoteWriteSender, type SenderEvent } from "./sender.ts";
import { batchOf, SeriesTable, STALE } from "./series-table.ts";

export interface K6SeriesOptions {
  readonly receiver: ReceiverSettings;
  readonly protocol: Protocol | "auto";
  readonly maxAgeMs: number;
  /** Each trend gets a gauge for each statistic, and a native histogram if `hasHistograms` is set. */
  readonly trendStats: readonly TrendStat[];
  readonly hasHistograms: boolean;
  /** The value of the label `instance`, which tells agents apart. If it is empty, the series have only k6's labels. */
  readonly instance: string;
  /** The most combinations of metric and tags to keep. A trend counts once, however many gauges it exports. */
  readonly maxSeries: number;
  now(): number;
  onEvent(event: SenderEvent): void;
  /** Called when encoding throws, which indicates a bug. */
  onError(error: unknown): void;
}

/**
 * How long the final push waits for the receiver. A push that is split into more than four requests waits
 * proportionally longer.
 */
const DRAIN_MS = 3000;
/** A push is split into parts of this many series (25 ms to encode), so that the agent can send heartbeats in between. */
const TOTALS_PER_PART = 500;
/** The pause between the parts of one push. The sender's default pause between queued requests would add seconds. */
const PAUSE_MS = 10;
const UNITS = { default: "", time: "_seconds", data: "_bytes" } as const;

export class K6Series {
  readonly totals: Totals;
  readonly #options: K6SeriesOptions;
  readonly #http: HttpPost;
  readonly #sender: RemoteWriteSender;
  /** Each part of a push (`TOTALS_PER_PART` series) has its own table, keyed by the part's index. */
  readonly #tables = new Map<number, SeriesTable>();
  #pushing: Promise<void> = Promise.resolve();
  #pending = 0;
  #pushedAtMs: number;
  #hasHistograms: boolean;

  constructor(options: K6SeriesOptions) {
    const { receiver, protocol, maxAgeMs, maxSeries, now } = options;
    this.#options = options;
    this.#hasHistograms = options.hasHistograms;
    this.totals = new Totals({ maxSeries, inSeconds: true });
    this.#http = createHttpPost(receiver);
    const onEvent = (event: SenderEvent): void => {
      if (event.kind === "histogramsOff") this.#hasHistograms = false;
      options.onEvent(event);
    };
    this.#sender = new RemoteWriteSender({
      post: this.#http.post,
      protocol,
      onEvent,
      now,
      drainPauseMs: PAUSE_MS,
      queue: { ...QUEUE, maxAgeMs },
    });
    this.#pushedAtMs = now();
  }

  /** True while a push is being encoded. The caller may then skip a periodic push, because totals are cumulative. */
  get isBusy(): boolean {
    return this.#pending > 0;
  }

  /**
   * Pushes the series that exist now, even if they are removed from `totals` before they are encoded. In that case no
   * later push has their counts, so this one must not be skippable.
   */
  push({ isSkippable = true } = {}): void {
    const parts = Map.groupBy(this.totals.all(), ({ number }) => Math.floor(number / TOTALS_PER_PART));
    this.#pending++;
    this.#pushing = this.#pushing
      .then(() => this.#pushParts(parts, isSkippable))
      .catch(this.#options.onError)
      .finally(() => this.#pending--);
  }

  /** Pushes the final values, and waits briefly for the receiver. */
  async close(marksStale: boolean, graceMs = 0): Promise<void> {
    this.push();
    await this.#pushing;
    const enqueueLast = (): void => {
      for (const table of marksStale ? this.#tables.values() : [])
        this.#sender.enqueue(table.step([], this.#options.now()));
    };
    await this.#sender.drain(DRAIN_MS * Math.max(1, this.#tables.size / 4), enqueueLast, undefined, graceMs);
    this.#sender.reportSuppressed();
    await this.#http.close();
  }

  /** As in k6, a series that has ended is not marked as stale, so a dashboard shows its last value for five minutes. */
  async #pushParts(parts: ReadonlyMap<number, readonly Total[]>, isSkippable: boolean): Promise<void> {
    const { instance, now } = this.#options;
    for (const number of this.#tables.keys()) if (!parts.has(number)) this.#tables.delete(number);
    const sinceMs = this.#pushedAtMs;
    for (const [number, totals] of parts) {
      const table = this.#tables.getOrInsertComputed(number, () => new SeriesTable(["", instance], "native", sinceMs));
      const { atMs, entries } = table.step(
        totals.flatMap((total) => this.#readingsOf(total)),
        now(),
      );
      const active = entries.filter(({ points }) => points[0]!.value !== STALE);
      this.#sender.enqueue(batchOf(atMs, active), isSkippable, number);
      this.#pushedAtMs = atMs + 1;
      await nextTurn();
    }
  }

  #readingsOf(total: Total): Reading[] {
    const { metric, type, contains } = total.series;
    const tags = labelsOf(total.series.tags, this.#options.instance !== "");
    const reading = (suffix: string, kind: MeterType, value: Reading["value"]): Reading => {
      const meter: Meter = {
        name: `k6_${metric}${suffix}`,
        type: kind,
        unit: "",
        labels: [],
        help: "",
        isCustom: true,
      };
      return { meter, labels: [], tags, value, startMs: total.startMs - 1 };
    };
    if (type === "counter") return [reading("_total", "counter", total.sum)];
    if (type === "gauge") return [reading("", "gauge", total.last)];
    if (type === "rate") return [reading("_rate", "gauge", total.nonZero / total.count)];
    const sketch = total.sketch();
    const stats = this.#options.trendStats.map((stat) =>
      reading(`_${stat.suffix}`, "gauge", stat.of(sketch, total.count)),
    );
    return this.#hasHistograms ? [...stats, reading(UNITS[contains], "histogram", sketch)] : stats;
  }
}

/** Turns tags into valid Prometheus labels. As in a scrape, a label name already in use gets the prefix `exported_`. */
function labelsOf(tags: Pairs, hasInstance: boolean): Label[] {
  const taken = new Set(hasInstance ? ["__name__", "instance"] : ["__name__"]);
  return tags.map(([tag, value]) => {
    let name = tag.replace(/\W/g, "_").replace(/^(?=\d|$)/, "_");
    while (taken.has(name)) name = `exported_${name}`;
    taken.add(name);
    return [name, value];
  });
}
