// Puts the time series of a live summary together again, of which an agent sends a follower only the end.

import type { Summary } from "../core/summary-type.ts";

/** Returns `summary` with the points that it has left out. The request for it had the cursor of `earlier`. */
export function withPointsOf(earlier: Summary | null, { seriesOmitted, recentOmitted, ...summary }: Summary): Summary {
  if (seriesOmitted === undefined || earlier === null) return summary;
  const series = earlier.series.slice(0, seriesOmitted).concat(summary.series);
  if (recentOmitted === undefined) return { ...summary, series };
  const { recent = [] } = summary;
  const before = (earlier.recent ?? []).filter(({ t }) => t < (recent[0]?.t ?? 0));
  return { ...summary, series, recent: before.slice(-recentOmitted).concat(recent) };
}

/** Wraps a request for a summary, so that each call fetches only the new points and still returns all of them. */
export function followingSeries(
  fetch: (tablesAtSeconds?: number, seriesAfter?: string) => Promise<Summary>,
): (tablesAtSeconds?: number) => Promise<Summary> {
  let latest: Summary | null = null;
  return async (tablesAtSeconds) => {
    const earlier = latest;
    latest = withPointsOf(earlier, await fetch(tablesAtSeconds, earlier?.seriesCursor));
    const { seriesCursor: _, ...summary } = latest;
    return summary;
  };
}
