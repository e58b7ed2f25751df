// Turns cumulative readings into deltas, for receivers such as Datadog and Dynatrace that take nothing else.
// https://opentelemetry.io/docs/specs/otel/metrics/sdk_exporters/otlp/#additional-environment-variable-configuration

import { type Reading, readingKey } from "../../metrics/catalogue/reading.ts";
import { differenceOf, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import type { Environment } from "./collector-settings.ts";

const TEMPORALITY = "OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE";
const AGGREGATION = "OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION";

/** Returns true if the environment asks for deltas. `histograms` is the only aggregation that the exporter has. */
export function wantsDeltas(env: Environment, histograms: string, warn: (text: string) => void): boolean {
  const valueOf = (name: string): string | undefined => env[name]?.trim().toLowerCase() || undefined;
  if ((valueOf(AGGREGATION) ?? histograms) !== histograms)
    warn(`${AGGREGATION} is ignored, because this exporter always uses ${histograms}`);
  const temporality = valueOf(TEMPORALITY) ?? "cumulative";
  if (temporality === "delta" || temporality === "lowmemory") return true;
  if (temporality !== "cumulative") warn(`${TEMPORALITY} is ignored, because it is not cumulative, delta or lowmemory`);
  return false;
}

export const keyOf = ({ meter, labels, tags }: Reading): string => readingKey(meter, labels, tags);
const countOf = ({ value }: Reading): number => (typeof value === "number" ? value : sketchCount(value));

export class Deltas {
  #accepted = new Map<string, Reading>();
  #acceptedAtMs = 0;

  /** Returns what was counted since the last export that may have been stored, so that a refused one loses nothing. */
  of(readings: readonly Reading[]): Reading[] {
    return readings.flatMap((reading) => {
      const earlier = this.#accepted.get(keyOf(reading));
      if (reading.meter.type === "gauge" || earlier?.startMs !== reading.startMs) return [reading];
      const [startMs, added] = [this.#acceptedAtMs, countOf(reading) - countOf(earlier)];
      // A count that has fallen has begun anew.
      if (added < 0) return [{ ...reading, startMs }];
      if (typeof reading.value === "number") return [{ ...reading, startMs, value: added }];
      if (added === 0) return [];
      const before = earlier.value as SketchData;
      // The sum of a custom trend can fall, which `differenceOf` does not expect.
      const value = { ...differenceOf(reading.value, before), sum: reading.value.sum - before.sum };
      const sent = new Set(earlier.exemplars?.map(({ traceId }) => traceId));
      return [
        { ...reading, startMs, value, exemplars: reading.exemplars?.filter(({ traceId }) => !sent.has(traceId)) },
      ];
    });
  }

  onAccepted(readings: readonly Reading[], atMs: number): void {
    this.#accepted = new Map(readings.map((reading) => [keyOf(reading), reading]));
    this.#acceptedAtMs = atMs;
  }
}
