// Attaches traced requests to duration histograms as exemplars, and ensures that an exporter sends each only once.

import { OTHER, type Series } from "../series/series.ts";
import { RUN_METERS } from "./meters.ts";
import { labelValue, type Reading, readingKey } from "./reading.ts";

/** Adds each traced request to its duration histogram. If tags split that histogram into several, the first is used. */
export function withExemplars(readings: Reading[], series: readonly Series[]): Reading[] {
  for (const request of series.flatMap(({ value }) => (value.type === "traces" ? value.requests : []))) {
    const indexOf = (names: readonly string[]): number =>
      readings.findIndex(
        ({ meter, labels: [, scenario, name, outcome] }) =>
          meter === RUN_METERS.requestDuration &&
          scenario === labelValue(request.scenario) &&
          names.includes(name!) &&
          (outcome === "fail") === request.isFailed,
      );
    const exact = indexOf([labelValue(request.name)]);
    const at = exact >= 0 ? exact : indexOf(["", OTHER]);
    if (at >= 0) readings[at] = { ...readings[at]!, exemplars: [...(readings[at]!.exemplars ?? []), request] };
  }
  return readings;
}

/** Wraps `read` so that it returns only exemplars newer than those already returned. Prometheus rejects older ones. */
export function withNewExemplars(read: () => Reading[]): () => Reading[] {
  let latest = new Map<string, number>();
  return () => {
    const before = latest;
    latest = new Map();
    return read().map((reading) => {
      if (reading.exemplars === undefined) return reading;
      const key = readingKey(reading.meter, reading.labels, reading.tags);
      let latestMs = before.get(key) ?? 0;
      const exemplars = [];
      for (const one of reading.exemplars.toSorted((a, b) => a.endMs - b.endMs || b.durationMs - a.durationMs)) {
        if (one.endMs <= latestMs) continue;
        exemplars.push(one);
        latestMs = one.endMs;
      }
      latest.set(key, latestMs);
      return { ...reading, exemplars };
    });
  };
}
