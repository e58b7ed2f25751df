// Exports metrics by OTLP over HTTP: it reads the agent's metrics every few seconds and posts them to the collector.
// There is no queue, because the next export covers a failed one, which loses only time resolution.

import { Cardinality } from "../../metrics/catalogue/cardinality.ts";
import { HEALTH_METERS as M } from "../../metrics/catalogue/meters.ts";
import type { Reading } from "../../metrics/catalogue/reading.ts";
import { untilPush } from "../../metrics/push-schedule.ts";
import { Collector, Unconfirmed } from "./collector.ts";
import { Deltas, keyOf, wantsDeltas } from "./deltas.ts";
import { type PartialSuccess, type Point, CUMULATIVE, DELTA, encodeRequest, partialSuccessOf } from "./messages.ts";

export interface OtlpOptions {
  /**
   * The collector's metrics URL, including the path. The OTEL_EXPORTER_OTLP_* variables set headers, certificates and
   * compression.
   */
  readonly url: string;
  /** A fallback path, which is tried if the collector does not know the path of `url`. */
  readonly givenPath?: string;
  readonly intervalMs: number;
  /**
   * The OpenTelemetry resource attributes. Empty attributes are omitted. `service.instance.id` also determines when in
   * each interval this agent exports.
   */
  readonly resource: Readonly<Record<string, string>>;
  /** `nextInMs` is the time until the next export, or 0 for the last one. */
  collect(nextInMs: number): Reading[];
  /** Returns the current time in milliseconds since the Unix epoch. */
  now(): number;
  onEvent(event: OtlpEvent): void;
  /** Called when reading or encoding the metrics throws, which indicates a bug. The load is not affected. */
  onError(error: unknown): void;
}

export type OtlpEvent =
  | { readonly kind: "failing"; readonly reason: string }
  | { readonly kind: "ignored"; readonly reason: string }
  | { readonly kind: "recovered" }
  | ({ readonly kind: "partial" } & PartialSuccess);

/** At shutdown, the agent waits at most this long for the collector to accept the last export. */
const DRAIN_MS = 3000;
/** If this many exports are pending, the next one fails immediately instead of accumulating in memory. */
const MAX_CONCURRENT_EXPORTS = 2;
/** OTLP's "partial success" response usually repeats with every export, so it is logged at most once in this interval. */
const PARTIAL_INTERVAL_MS = 60_000;
const REASON_LENGTH = 300;

export class OtlpExport {
  readonly #options: OtlpOptions;
  readonly #collector: Collector;
  readonly #resource: [string, string][];
  readonly #cardinality = new Cardinality();
  readonly #startMs: number;
  readonly #counts = { taken: 0, failed: 0 };
  readonly #deltas: Deltas | null;
  /** The latest export of deltas. The next one can only be computed once its outcome is known. */
  #latest: Promise<boolean> | null = null;
  /** The newest export that the collector may have stored. */
  #stored: { readonly readings: readonly Reading[]; readonly atMs: number } = { readings: [], atMs: -Infinity };
  #pending = 0;
  #isFailing = false;
  #lastPartial = { atMs: Number.NEGATIVE_INFINITY, hasRejected: false };
  #timer: NodeJS.Timeout | null = null;

  constructor(options: OtlpOptions) {
    this.#options = options;
    this.#startMs = options.now();
    this.#collector = new Collector(
      options.url,
      `loadswarm/${options.resource["service.version"] ?? 0}`,
      process.env,
      true,
      options.givenPath,
    );
    const warn = (reason: string): void => options.onEvent({ kind: "ignored", reason });
    for (const reason of this.#collector.warnings) warn(reason);
    this.#deltas = wantsDeltas(process.env, "base2_exponential_bucket_histogram", warn) ? new Deltas() : null;
    this.#resource = Object.entries(options.resource).filter(([, value]) => value !== "");
    this.#schedule();
  }

  /** Returns the exporter's own metrics. */
  readings(): Reading[] {
    return (["taken", "failed"] as const).map((result) => {
      return { meter: M.otlpExports, labels: [result], value: this.#counts[result], startMs: this.#startMs };
    });
  }

  /** Exports the current values, and returns whether the collector accepted them. */
  export(nextInMs = this.#options.intervalMs): Promise<boolean> {
    const { collect, now } = this.#options;
    return this.#send(() => this.#cardinality.admit(collect(nextInMs), () => 1), now());
  }

  /** Exports the final values and ends all series. It waits briefly, and returns whether the values were accepted. */
  async leave(): Promise<boolean> {
    if (this.#timer !== null) clearTimeout(this.#timer);
    const late = new Promise<null>((resolve) => setTimeout(resolve, DRAIN_MS, null).unref());
    const isAccepted = await Promise.race([this.#latest?.then(() => this.export(0)) ?? this.export(0), late]);
    // A series cannot have two samples in one millisecond.
    const endAll = () => this.#send(() => [], Math.max(this.#options.now(), this.#stored.atMs + 1));
    if ((isAccepted && (await Promise.race([endAll(), late]))) === null) {
      this.#ended(`the collector did not respond within ${DRAIN_MS} ms`);
      void this.#collector.close();
    }
    return isAccepted === true;
  }

  async #send(read: () => Reading[], atMs: number): Promise<boolean> {
    let readings: Reading[];
    let message: Uint8Array;
    try {
      readings = read();
      const points = [...(this.#deltas?.of(readings) ?? readings), ...this.#endsBefore(readings)];
      if (points.length === 0) return true;
      message = encodeRequest(this.#resource, points, atMs, this.#deltas === null ? CUMULATIVE : DELTA);
    } catch (error) {
      this.#options.onError(error);
      return false;
    }
    try {
      if (++this.#pending > MAX_CONCURRENT_EXPORTS)
        throw new Error("the collector has not responded to earlier exports yet");
      const response = await this.#collector.post(message, this.#deltas !== null);
      this.#onStored(readings, atMs);
      this.#ended(null);
      this.#reportPartial(partialSuccessOf(response));
      return true;
    } catch (error) {
      if (error instanceof Unconfirmed) this.#onStored(readings, atMs);
      const { message: reason, code } = error as NodeJS.ErrnoException;
      // UND_ERR_DESTROYED means that `leave` abandoned this export, and has already counted it as failed.
      if (code !== "UND_ERR_DESTROYED") this.#ended(reason || String(code));
      return false;
    } finally {
      this.#pending--;
    }
  }

  /**
   * Returns a last point for each stored series that `readings` lacks. It repeats the value, which is harmless if a receiver
   * ignores the flag. A delta would then count twice, so deltas just stop.
   */
  #endsBefore(readings: readonly Reading[]): Point[] {
    const current = new Set(readings.map(keyOf));
    return this.#stored.readings
      .filter((one) => !current.has(keyOf(one)) && (this.#deltas === null || one.meter.type === "gauge"))
      .map((one) => ({ ...one, exemplars: undefined, hasEnded: true }));
  }

  #onStored(readings: readonly Reading[], atMs: number): void {
    this.#deltas?.onAccepted(readings, atMs);
    if (atMs >= this.#stored.atMs) this.#stored = { readings, atMs };
  }

  #reportPartial(partial: PartialSuccess | null): void {
    if (partial === null) return;
    const [atMs, hasRejected] = [this.#options.now(), partial.rejectedPoints > 0];
    // Report the first rejected points at once, even if a warning from the collector was reported recently.
    const isWorse = hasRejected && !this.#lastPartial.hasRejected;
    if (!isWorse && atMs - this.#lastPartial.atMs < PARTIAL_INTERVAL_MS) return;
    this.#lastPartial = { atMs, hasRejected };
    this.#options.onEvent({ kind: "partial", ...partial, reason: partial.reason.slice(0, REASON_LENGTH) });
  }

  #ended(reason: string | null): void {
    const hasFailed = reason !== null;
    this.#counts[hasFailed ? "failed" : "taken"]++;
    if (hasFailed === this.#isFailing) return;
    this.#isFailing = hasFailed;
    this.#options.onEvent(
      hasFailed ? { kind: "failing", reason: reason.slice(0, REASON_LENGTH) } : { kind: "recovered" },
    );
  }

  #schedule(): void {
    const { intervalMs, resource } = this.#options;
    const waitMs = untilPush(Date.now(), intervalMs, resource["service.instance.id"] ?? "");
    this.#timer = setTimeout(() => {
      if (this.#deltas === null) void this.export();
      else if (this.#pending === 0) this.#latest = this.export();
      this.#schedule();
    }, waitMs).unref();
  }
}
