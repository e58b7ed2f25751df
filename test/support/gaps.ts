// Checks whether a Prometheus has every sample that the agents pushed.

import { HEALTH_METERS } from "../../node/metrics/catalogue/meters.ts";
import type { Prometheus } from "./prometheus.ts";
import type { Result } from "./query-api.ts";

export interface Pushed {
  /** This maps each instance to the times of its pushes, in seconds since the epoch. */
  readonly pushes: ReadonlyMap<string, readonly number[]>;
  /** These pushes are missing entirely, and each is named by its instance and number. */
  readonly missing: readonly string[];
  readonly counters: number;
  /** These samples are missing although their push arrived. */
  readonly gaps: readonly { readonly metric: Result["metric"]; readonly atS: number }[];
}

const timesOf = ({ values = [] }: Result): number[] => values.map(([at]) => at);

/**
 * Looks for gaps in the `windowS` seconds before `endS`. Every push carries every counter, so a counter must have a
 * sample for each push since its first. The zero before a new counter's first value is not a push.
 */
export async function pushedInto(prometheus: Prometheus, windowS: number, endS: number): Promise<Pushed> {
  const over = (selector: string) => prometheus.query(`${selector}[${Math.ceil(windowS)}s]`, endS);
  const pushes = new Map<string, number[]>();
  const missing: string[] = [];
  for (const series of await over(HEALTH_METERS.remoteWritePushes.name)) {
    const instance = series.metric["instance"]!;
    pushes.set(instance, timesOf(series));
    // Pushes are numbered consecutively, so a skipped number is a missing push.
    let last = Number.NaN;
    for (const [, number] of series.values ?? []) {
      if (Number(number) > last + 1) missing.push(`${instance}: between ${last} and ${number}`);
      last = Number(number);
    }
  }
  const counters = await over(`{__name__=~"loadswarm_.*_total|process_cpu_seconds_total"}`);
  const gaps = counters.flatMap((series) => {
    const times = new Set(timesOf(series));
    const [first = Number.POSITIVE_INFINITY] = times;
    const due = (pushes.get(series.metric["instance"]!) ?? []).filter((at) => at >= first);
    return due.filter((at) => !times.has(at)).map((atS) => ({ metric: series.metric, atS }));
  });
  return { pushes, missing, counters: counters.length, gaps };
}
