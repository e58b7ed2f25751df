// Holds what the preview shares with its quick tests, which must not load Grafana's packages.

import type { Result } from "../../support/prometheus.ts";

/** The preview run sends only HTTP, so the protocols dashboard would be empty and has no picture. */
export const PICTURED = ["run-overview", "swarm-health", "run-comparison", "endurance"];

/** Returns the beginning and end of each annotation. As in Grafana, points that are one step apart become one band. */
export function spansOf(results: readonly Result[], stepS: number): [number, number][] {
  const spans: [number, number][] = [];
  for (const { values = [] } of results)
    for (const [i, [time]] of values.entries())
      if (i > 0 && time - values[i - 1]![0] <= stepS) spans.at(-1)![1] = time;
      else spans.push([time, time]);
  return spans;
}
