// An `Arena` (a thread's shared counters) that also passes each recorded value to a `Sampler`. It is a subclass, so
// that runs without individual samples execute none of this code.

import { DROP_REASONS } from "../../metrics/results.ts";
import { type MetricType, runTagsOf } from "../../metrics/samples/sample.ts";
import { ENDPOINT } from "../../metrics/series/endpoints.ts";
import { CHECKS, GROUP_DURATION, type Tag, UNTIMED } from "../../metrics/series/series.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import { CALL_METRICS } from "../../plan/syntax/thresholds.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { ArenaShape } from "./arena-layout.ts";
import { Arena, type ArenaMemory } from "./arena.ts";
import { Recorder } from "./recorder.ts";
import { rounded, Sampler, type SamplerOptions, type SeriesHandle } from "./sampler.ts";
import { parseKey } from "./series-key.ts";
import { KEY } from "./series-layout.ts";
import { SeriesView } from "./series-view.ts";

type Tags = Record<string, string>;

/** The bytes that a scenario has sent and received since its last sample of them. */
interface Traffic {
  readonly sent: SeriesHandle;
  readonly received: SeriesHandle;
  sentBytes: number;
  receivedBytes: number;
}

type IterationSeries = Readonly<Record<"duration" | "iterations" | "sent" | "received", SeriesHandle>>;

interface Slot {
  /** Null if this series produces no samples. */
  readonly series: SeriesHandle | null;
  readonly traffic: Traffic;
  readonly hasMetadata: boolean;
}

export class SamplingArena extends Arena {
  override readonly series: SamplingRecorder;
  readonly #scenarios: readonly {
    ended: IterationSeries;
    dropped: SeriesHandle;
    leavesRest: boolean;
    traffic: Traffic;
  }[];
  readonly #common: Tags;
  readonly #byTags = new WeakMap<readonly Tag[], IterationSeries>();

  /** `group` is the `group` tag for samples that belong to no scenario, such as `::setup`. */
  constructor(shape: ArenaShape, memory: ArenaMemory, options: SamplerOptions, group = "") {
    super(shape, memory);
    const sampler = new Sampler(options);
    const common = (this.#common = Object.fromEntries(runTagsOf(k6OptionsOf(options.plan))));
    this.series = new SamplingRecorder(memory.series, sampler, { ...common, group });
    this.#scenarios = options.plan.scenarios.map(({ name, tags: own, executor }) => {
      const tags = { ...common, ...own, scenario: name };
      return {
        ended: iterationSeriesOf(sampler, { ...tags, group: "" }),
        dropped: sampler.seriesOf("dropped_iterations", "counter", tags),
        leavesRest: options.plan.countsAsK6 === true && "iterations" in executor,
        traffic: this.series.trafficOf(name, { ...tags, group: "" }),
      };
    });
  }

  override completed(scenario: number, durationMs: number): void {
    super.completed(scenario, durationMs);
    const { ended, traffic } = this.#scenarios[scenario]!;
    const { sampler } = this.series;
    const series = sampler.iterationTags === null ? ended : this.#seriesWith(sampler.iterationTags);
    const atMs = monotonicMs();
    this.series.sampleTraffic(traffic, series, sampler.metadata, atMs);
    sampler.add(series.duration, rounded(durationMs), sampler.metadata, atMs);
    sampler.add(series.iterations, 1, sampler.metadata, atMs);
  }

  override dropped(scenario: number, interval: number, reason: number, times = 1): void {
    super.dropped(scenario, interval, reason, times);
    const { dropped, leavesRest } = this.#scenarios[scenario]!;
    // As in k6, fixed iterations that are left over after a stop or an abort produce no `dropped_iterations` sample.
    if (!leavesRest || DROP_REASONS[reason] !== "stopped") this.series.sampler.add(dropped, times);
  }

  override refused(scenario: number, interval: number, target: number): void {
    super.refused(scenario, interval, target);
    this.series.sampler.add(this.#scenarios[scenario]!.dropped, 1);
  }

  /** Posts the remaining samples. */
  close(): void {
    this.series.close();
  }

  #seriesWith(list: readonly Tag[]): IterationSeries {
    const known = this.#byTags.get(list);
    if (known !== undefined) return known;
    const own = list.map(({ name, value, isReserved }) => [name, isReserved ? value : this.series.mask(value)]);
    const tags = { ...this.#common, group: "", ...Object.fromEntries(own) };
    return this.#byTags.getOrInsert(list, iterationSeriesOf(this.series.sampler, tags));
  }
}

function iterationSeriesOf(sampler: Sampler, tags: Tags): IterationSeries {
  return {
    duration: sampler.seriesOf("iteration_duration", "trend", tags),
    iterations: sampler.seriesOf("iterations", "counter", tags),
    sent: sampler.seriesOf("data_sent", "counter", tags),
    received: sampler.seriesOf("data_received", "counter", tags),
  };
}

class SamplingRecorder extends Recorder {
  override readonly sampler: Sampler;
  readonly #memory: SharedArrayBuffer;
  readonly #traffic = new Map<string, Traffic>();
  readonly #calls = new Map<number, (SeriesHandle | null)[]>();
  readonly #slots = new Map<number, Slot>();

  constructor(memory: SharedArrayBuffer, sampler: Sampler, tagsWithoutScenario: Tags) {
    super(memory);
    this.sampler = sampler;
    this.#memory = memory;
    this.trafficOf("", tagsWithoutScenario);
  }

  override add(slot: number, n: number): void {
    super.add(slot, n);
    this.#sample(slot, n);
  }

  override set(slot: number, value: number, atMs: number): void {
    super.set(slot, value, atMs);
    this.#sample(slot, value);
  }

  override hit(slot: number, passed: boolean): void {
    super.hit(slot, passed);
    this.#sample(slot, passed ? 1 : 0);
  }

  override observe(slot: number, value: number, times = 1): void {
    super.observe(slot, value, times);
    this.#sample(slot, value);
  }

  override request(slot: number, bytesSent: number, bytesReceived: number): void {
    super.request(slot, bytesSent, bytesReceived);
    this.#count(slot, bytesSent, bytesReceived);
  }

  override unanswered(slot: number, bytesSent: number, bytesReceived: number): void {
    super.unanswered(slot, bytesSent, bytesReceived);
    this.#count(slot, bytesSent, bytesReceived);
  }

  override traffic(slot: number, bytesSent: number, bytesReceived: number): void {
    super.traffic(slot, bytesSent, bytesReceived);
    this.#count(slot, bytesSent, bytesReceived);
  }

  override sampleRequest(slot: number, exchange: Exchange | null, isFailed: boolean): void {
    const { series } = this.#known(slot);
    if (series === null) return;
    if (series.text.startsWith('["http_reqs"')) this.sampler.request(series, exchange, isFailed ? 1 : 0);
    else if (exchange !== null)
      this.sampler.add(series, rounded(exchange.endMs - exchange.startMs), "", exchange.endMs);
  }

  override sampleCall(slot: number, durationMs: number | null, isFailed: boolean): void {
    const { sampler } = this;
    const [calls, duration, failed] = this.#calls.getOrInsertComputed(slot, () => {
      const { tags: list } = parseKey(new SeriesView(this.#memory).text(2 * slot + KEY));
      const { protocol: _, ...tags } = {
        group: "",
        ...Object.fromEntries(list.map(({ name, value }) => [name, value])),
      } as Tags;
      // A script's own metric keeps its name.
      return Array.from(CALL_METRICS, ([metric, type]) =>
        sampler.customMetrics.has(metric) ? null : sampler.seriesOf(metric, type, tags),
      );
    });
    if (calls) sampler.add(calls, 1, sampler.metadata);
    if (duration && durationMs !== null) sampler.add(duration, rounded(durationMs), sampler.metadata);
    if (failed) sampler.add(failed, Number(isFailed), sampler.metadata);
  }

  trafficOf(scenario: string, tags: Tags): Traffic {
    const sent = this.sampler.seriesOf("data_sent", "counter", tags);
    const received = this.sampler.seriesOf("data_received", "counter", tags);
    return this.#traffic.getOrInsert(scenario, { sent, received, sentBytes: 0, receivedBytes: 0 });
  }

  sampleTraffic(
    traffic: Traffic,
    series: Pick<Traffic, "sent" | "received"> = traffic,
    metadata = "",
    atMs = monotonicMs(),
  ): void {
    this.sampler.add(series.sent, traffic.sentBytes, metadata, atMs);
    this.sampler.add(series.received, traffic.receivedBytes, metadata, atMs);
    traffic.sentBytes = traffic.receivedBytes = 0;
  }

  close(): void {
    for (const each of this.#traffic.values()) if (each.sentBytes + each.receivedBytes > 0) this.sampleTraffic(each);
    this.sampler.close();
  }

  #sample(slot: number, value: number): void {
    const { series, hasMetadata } = this.#known(slot);
    if (series !== null) this.sampler.add(series, value, hasMetadata ? this.sampler.metadata : "");
  }

  #count(slot: number, bytesSent: number, bytesReceived: number): void {
    const { traffic } = this.#known(slot);
    traffic.sentBytes += bytesSent;
    traffic.receivedBytes += bytesReceived;
  }

  /**
   * Returns the sampling data for the series at `slot`. The key is read from the shared memory, where its secrets are
   * already masked. A new `SeriesView` is needed each time, because the memory may have grown.
   */
  #known(slot: number): Slot {
    const known = this.#slots.get(slot);
    if (known !== undefined) return known;
    const { metric, type, tags: list } = parseKey(new SeriesView(this.#memory).text(2 * slot + KEY));
    const tags: Tags = { group: "", ...Object.fromEntries(list.map(({ name, value }) => [name, value])) };
    delete tags[ENDPOINT];
    delete tags[UNTIMED.name];
    // Our results identify a WebSocket by the `name` tag, whereas k6's samples use the `url` tag.
    if (metric.startsWith("ws_") && tags["name"]?.includes("://")) {
      tags["url"] ??= tags["name"];
      delete tags["name"];
    }
    const traffic = this.#traffic.get(tags["scenario"] ?? "") ?? this.#traffic.get("")!;
    // Only internal metrics, which carry data for the summary, have non-word characters in their names.
    const isInternal = !/^\w+$/.test(metric);
    const series =
      type === "requests"
        ? this.#requestsOf(tags)
        : isInternal
          ? null
          : this.sampler.seriesOf(metric, type as MetricType, tags);
    const hasMetadata = metric === CHECKS || metric === GROUP_DURATION || this.sampler.customMetrics.has(metric);
    return this.#slots.getOrInsert(slot, { series, traffic, hasMetadata });
  }

  /** Returns the k6 series for an HTTP or gRPC request, else null. As in k6, `url` defaults to the request's name. */
  #requestsOf({ protocol, grpc_status: code = "", ...tags }: Tags): SeriesHandle | null {
    const url = tags["name"] ?? "";
    if (protocol === "http") return this.sampler.seriesOf("http_reqs", "request", { url, ...tags });
    if (protocol !== "grpc") return null;
    delete tags["expected_response"];
    return this.sampler.seriesOf("grpc_req_duration", "trend", { url, ...tags, status: code });
  }
}
