// Exports metrics by OTLP over HTTP: it reads the meters every few seconds and passes them to the official exporter.
// There is no queue, because counts are cumulative and a failed export loses only time resolution.

import { OTLPMetricExporter } from "@opentelemetry/exporter-metrics-otlp-proto";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { Cardinality } from "../catalogue/cardinality.ts";
import { HEALTH_METERS as M } from "../catalogue/meters.ts";
import type { Reading } from "../catalogue/reading.ts";
import { untilPush } from "../push-schedule.ts";
import { otlpData } from "./otlp-data.ts";
import { type PartialSuccess, takePartialSuccess } from "./partial-success.ts";

export interface OtlpOptions {
  /**
   * The collector's metrics URL, including the path. The OTEL_EXPORTER_OTLP_* variables set headers, certificates and
   * compression.
   */
  readonly url: string;
  readonly intervalMs: number;
  /**
   * The OpenTelemetry resource attributes, of which empty ones are omitted. The instance id also determines when in
   * each interval this agent exports.
   */
  readonly resource: Readonly<Record<string, string>>;
  collect(): Reading[];
  /** Returns the current time in milliseconds since the Unix epoch. */
  now(): number;
  onEvent(event: OtlpEvent): void;
  /** Called when reading or encoding the metrics throws, which indicates a bug. The load is not affected. */
  onError(error: unknown): void;
}

export type OtlpEvent =
  | { readonly kind: "failing"; readonly reason: string }
  | { readonly kind: "recovered" }
  | ({ readonly kind: "partial" } & PartialSuccess);

/** An agent that is leaving waits at most this long for the collector. */
const DRAIN_MS = 3000;
/** This timeout covers one export including all its retries. */
const TIMEOUT_MS = 10_000;
/** If this many exports are pending, the next one fails immediately instead of accumulating in memory. */
const MAX_CONCURRENT_EXPORTS = 2;
/** A partial success usually repeats with every export, so it is reported at most once in this interval. */
const PARTIAL_INTERVAL_MS = 60_000;
const REASON_LENGTH = 300;

export class OtlpExport {
  readonly #options: OtlpOptions;
  readonly #exporter: OTLPMetricExporter;
  readonly #resource: ReturnType<typeof resourceFromAttributes>;
  readonly #cardinality = new Cardinality();
  readonly #startMs: number;
  readonly #counts = { taken: 0, failed: 0 };
  #isFailing = false;
  #lastPartial = { atMs: Number.NEGATIVE_INFINITY, hasRejected: false };
  #timer: NodeJS.Timeout | null = null;

  constructor(options: OtlpOptions) {
    this.#options = options;
    this.#startMs = options.now();
    this.#exporter = new OTLPMetricExporter({
      url: options.url,
      timeoutMillis: TIMEOUT_MS,
      concurrencyLimit: MAX_CONCURRENT_EXPORTS,
    });
    const named = Object.entries(options.resource).filter(([, value]) => value !== "");
    this.#resource = resourceFromAttributes(Object.fromEntries(named));
    this.#schedule();
  }

  /** Returns the exporter's own metrics. */
  readings(): Reading[] {
    return (["taken", "failed"] as const).map((result) => {
      return { meter: M.otlpExports, labels: [result], value: this.#counts[result], startMs: this.#startMs };
    });
  }

  /** Exports the final values, waits briefly for the collector, and returns whether it accepted them. */
  async leave(): Promise<boolean> {
    if (this.#timer !== null) clearTimeout(this.#timer);
    const late = new Promise<null>((resolve) => setTimeout(resolve, DRAIN_MS, null).unref());
    const isAccepted = await Promise.race([this.#export(), late]);
    if (isAccepted === null) this.#ended(`the collector did not respond within ${DRAIN_MS} ms`);
    void this.#exporter.shutdown().catch(() => {});
    return isAccepted === true;
  }

  async #export(): Promise<boolean> {
    try {
      const { collect, now } = this.#options;
      const readings = this.#cardinality.admit(collect(), () => 1);
      const metrics = otlpData(readings, now());
      const scopeMetrics = [{ scope: { name: "loadswarm" }, metrics }];
      return await new Promise<boolean>((resolve) => {
        this.#exporter.export({ resource: this.#resource, scopeMetrics }, ({ error, code }) => {
          // Code 0 means success. The enum is not imported because nothing else in its package is needed.
          this.#ended(code === 0 ? null : reasonOf(error));
          this.#reportPartial(takePartialSuccess());
          resolve(code === 0);
        });
      });
    } catch (error) {
      this.#options.onError(error);
      return false;
    }
  }

  #reportPartial(partial: PartialSuccess | null): void {
    if (partial === null) return;
    const [atMs, hasRejected] = [this.#options.now(), partial.rejectedPoints > 0];
    // A mere warning from the collector must not hide the first loss after it.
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
      void this.#export();
      this.#schedule();
    }, waitMs).unref();
  }
}

/**
 * Describes why an export failed. The exporter's concurrency error is reworded because it does not mention the
 * collector.
 */
function reasonOf(error: Error | undefined): string {
  if (error === undefined) return "the collector did not accept the export";
  if (error.message.startsWith("Concurrent export limit"))
    return "the collector has not responded to earlier exports yet";
  const status = (error as { readonly code?: unknown }).code;
  return typeof status === "number" ? `${status} ${error.message}` : error.message;
}
