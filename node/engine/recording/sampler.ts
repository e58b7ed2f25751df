// Collects the individual samples of one run in one thread, and posts them in batches, if any output needs them.

import { encodeBatch, REQUEST_VALUES, type SampleBatch, seriesText } from "../../metrics/samples/batch.ts";
import { type MetricType, pairsOf, SYSTEM_TAGS, systemTagsOf } from "../../metrics/samples/sample.ts";
import type { Tag } from "../../metrics/series/series.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Plan } from "../../plan/types.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { receivingMsOf } from "../../timing/receive-times.ts";

/** A batch holds this many doubles, which is about 700 requests. A lower value would cost more messages. */
const BATCH_NUMBERS = 8192;
/** A batch that is not full is posted after this time. */
const FLUSH_MS = 200;
/** A thread that has active VUs but no new samples still reports its VU count at this interval. */
const VUS_INTERVAL_MS = 1000;
/**
 * A thread posts at most this many bytes of samples per second, which is about 150,000 requests, and drops the rest.
 * Without a limit, a script that adds to a metric in a loop would fill the memory with messages.
 */
const MAX_BYTES_PER_SECOND = 24 * 1024 * 1024;

const BUILT_IN_TIMES =
  /^(?:(?:call|group|iteration|grpc_req|ws_session)_duration|ws_connecting|ws_ping|sse_time_\w+|llm_time_(?:to_first|per_output)_token|message_e2e_latency)$/;

export interface SamplerOptions {
  readonly plan: Plan;
  /** Converts a monotonic instant to milliseconds since the Unix epoch. */
  timeOf(monotonicMs: number): number;
  activeVus(): number;
  post(batch: SampleBatch): void;
}

/** Identifies a series by its `text`, and caches the index of that text in the current batch. */
export interface SeriesHandle {
  readonly text: string;
  batch: number;
  index: number;
}

export class Sampler {
  /** The script's custom metrics by name. The script runtime sets this, because only it knows which metrics are times. */
  customMetrics: ReadonlyMap<string, { readonly isTime: boolean }> = new Map();
  /** A script's VU copies its k6 metadata here before it records a check, a group, a custom metric or an iteration. */
  metadata = "";
  /** A script's VU puts its tags here before its iteration is recorded. Unchanged tags keep the same array. */
  iterationTags: readonly Tag[] | null = null;
  readonly systemTags: ReadonlySet<string>;
  readonly #options: SamplerOptions;
  readonly #source = Math.random().toString(36);
  readonly #numbers = new Float64Array(BATCH_NUMBERS);
  readonly #timer = setInterval(() => this.#flush(this.#options.activeVus()), FLUSH_MS).unref();
  #length = 0;
  #count = 0;
  #batch = 0;
  #texts: string[] = [];
  #metadata: SeriesHandle = { text: "", batch: -1, index: 0 };
  #posted = { atMs: 0, vus: 0 };
  #second = { startMs: 0, sizeBytes: 0 };

  constructor(options: SamplerOptions) {
    this.#options = options;
    this.systemTags = new Set(systemTagsOf(k6OptionsOf(options.plan)));
  }

  /** Builds a series handle without the disabled system tags. This takes microseconds, so callers cache the result. */
  seriesOf(metric: string, type: MetricType | "request", tags: Readonly<Record<string, string>>): SeriesHandle {
    const isTime = this.customMetrics.get(metric)?.isTime ?? (type === "trend" && BUILT_IN_TIMES.test(metric));
    const contains = isTime ? "time" : metric === "data_sent" || metric === "data_received" ? "data" : "default";
    const kept = pairsOf(tags).filter(([name]) => this.systemTags.has(name) || !SYSTEM_TAGS.includes(name));
    return { text: seriesText(metric, type, contains, kept), batch: -1, index: 0 };
  }

  add(series: SeriesHandle, value: number, metadata = "", atMs = monotonicMs()): void {
    if (!Number.isFinite(value)) return;
    this.#numbers[this.#begin(series, atMs, 1, metadata)] = value;
    this.#count++;
  }

  /**
   * Adds the samples of an HTTP request, as k6 defines them. `exchange` is null if the request was never sent. `failed`
   * is NaN if statuses are not judged, and then there is no `http_req_failed` sample.
   */
  request(series: SeriesHandle, exchange: Exchange | null, failed: number, metadata = ""): void {
    const at = this.#begin(series, exchange?.endMs ?? monotonicMs(), REQUEST_VALUES, metadata);
    const numbers = this.#numbers.fill(0, at, at + REQUEST_VALUES);
    numbers[at + 7] = failed;
    this.#count += Number.isNaN(failed) ? REQUEST_VALUES : REQUEST_VALUES + 1;
    if (exchange === null || exchange.writtenMs === 0) return;
    const { startMs, writtenMs, firstByteMs, endMs, setup } = exchange;
    const blockedMs = setup ? setup.blockedMs + setup.connectingMs + setup.tlsMs : 0;
    const respondedMs = firstByteMs > 0 ? firstByteMs : endMs;
    numbers[at] = rounded(endMs - startMs - blockedMs);
    numbers[at + 1] = rounded(blockedMs);
    numbers[at + 2] = rounded(setup?.connectingMs ?? 0);
    numbers[at + 3] = rounded(setup?.tlsMs ?? 0);
    numbers[at + 4] = rounded(writtenMs - startMs - blockedMs);
    numbers[at + 5] = rounded(respondedMs - writtenMs);
    numbers[at + 6] = firstByteMs > 0 ? rounded(receivingMsOf(exchange)) : 0;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#flush(0);
  }

  /** Writes the start of a record, and returns the position of its values. */
  #begin(series: SeriesHandle, atMs: number, values: number, metadata: string): number {
    if (this.#length + 3 + values > BATCH_NUMBERS) this.#flush(this.#options.activeVus());
    if (metadata !== "" && metadata !== this.#metadata.text) this.#metadata = { text: metadata, batch: -1, index: 0 };
    const at = this.#length;
    this.#numbers[at] = this.#indexOf(series);
    this.#numbers[at + 1] = metadata === "" ? -1 : this.#indexOf(this.#metadata);
    this.#numbers[at + 2] = this.#options.timeOf(atMs);
    this.#length += 3 + values;
    return at + 3;
  }

  #indexOf(handle: SeriesHandle): number {
    if (handle.batch !== this.#batch) handle.index = this.#texts.push(handle.text) - 1;
    handle.batch = this.#batch;
    return handle.index;
  }

  #flush(vus: number): void {
    const atMs = monotonicMs();
    const isNews = vus !== this.#posted.vus || (vus > 0 && atMs - this.#posted.atMs >= VUS_INTERVAL_MS);
    if (this.#count === 0 && !isNews) return;
    if (atMs - this.#second.startMs >= 1000) this.#second = { startMs: atMs, sizeBytes: 0 };
    const bytes =
      this.#second.sizeBytes > MAX_BYTES_PER_SECOND
        ? new Uint8Array(0)
        : encodeBatch({ source: this.#source, vus, texts: this.#texts }, this.#numbers.subarray(0, this.#length));
    this.#second.sizeBytes += bytes.length;
    this.#options.post({ count: this.#count, bytes });
    this.#posted = { atMs, vus };
    this.#length = this.#count = 0;
    this.#texts = [];
    this.#batch++;
  }
}

/** Rounds milliseconds to whole nanoseconds, as k6 has them. Clock rounding can make a duration slightly negative. */
export function rounded(durationMs: number): number {
  return durationMs > 0 ? Math.round(durationMs * 1e6) / 1e6 : 0;
}
