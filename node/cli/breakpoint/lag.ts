// Warns if a query to Prometheus would judge a step of a search by the load of the step before it.

import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import type { Plan } from "../../plan/types.ts";

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5, y: 31_536e6 };

/** Returns the longest range of a query, such as that of `[1m]` or `[10m:30s]`, or 0 if it has none. */
function rangeMsOf(query: string): number {
  const withoutStrings = query.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, "");
  const ranges = Array.from(withoutStrings.matchAll(/\[\s*(\w+)/g), ([, range]) =>
    range!
      .matchAll(/(\d+)(ms|[smhdwy])?/g)
      .reduce((sum, [, count, unit = "s"]) => sum + Number(count) * UNITS_MS[unit]!, 0),
  );
  return Math.max(0, ...ranges);
}

/** A query also lags by up to one scrape interval, which is unknown here, so a warm-up must be longer than its range. */
export function lagWarnings({ observe, thresholds }: Plan, warmUpMs: number, stepMs: number): string[] {
  return Object.entries(observe?.prometheus?.queries ?? {}).flatMap(([name, query]) => {
    const metric = TARGET_PREFIX + name;
    const rangeMs = rangeMsOf(query);
    // `value` judges only the end of a step.
    const isEarly = thresholds.some(
      (one) => one.metric === metric && warmUpMs + (one.aggregator === "value" ? stepMs : 0) <= rangeMs,
    );
    const lag = `${rangeMs > 0 ? `${formatDuration(rangeMs)} plus ` : ""}Prometheus's scrape interval`;
    const advice = "so a step is too short to tell its load from the earlier one; set --warm-up to more than that";
    return isEarly ? [`${metric} lags by ${lag}, ${advice}`] : [];
  });
}
