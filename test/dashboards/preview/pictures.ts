// Holds what the preview shares with its quick tests, which must not load Grafana's packages.

import type { Result } from "../../support/prometheus.ts";

/** The preview run sends only HTTP, so the protocols dashboard would be empty and has no picture. */
export const PICTURED = ["run-overview", "swarm-health", "run-comparison", "endurance"];

/** Returns the times of annotation marks. Consecutive points become a single mark at the first of them. */
export function beginnings(results: readonly Result[], stepS: number): number[] {
  const times = new Set<number>();
  for (const { values = [] } of results) {
    values.forEach(([time], i) => {
      if (i === 0 || time - values[i - 1]![0] > stepS) times.add(time);
    });
  }
  return [...times].sort((a, b) => a - b);
}
