// Separates the tables of a live summary, which grow with the number of series, from its totals and thresholds.

import type { Summary } from "../core/summary-type.ts";
import { OTHER } from "../metrics/series/series.ts";

/** Returns the time to give as `tablesAt` when the summary after this one is requested. */
export function tablesAtOf(latest: Summary | null): number | undefined {
  return latest?.tablesAtSeconds ?? latest?.durationSeconds;
}

/** Gives a summary that came without tables those of the one before it. */
export function withTablesOf(earlier: Summary | null, summary: Summary): Summary {
  if (summary.tablesAtSeconds === undefined || earlier === null) return summary;
  const { steps, checksByGroup, groups, overflow } = earlier;
  const { checks } = Object.keys(summary.checks).length > 0 ? summary : earlier;
  const present = Object.entries({ checksByGroup, groups, overflow }).filter(([, table]) => table);
  return { ...summary, steps, checks, ...Object.fromEntries(present) };
}

/** The checks stay unless some of their names were folded, because most stand in the script. */
export function withoutTables(summary: Summary, tablesAtSeconds: number): Summary {
  const { checksByGroup: _a, groups: _b, overflow: _c, ...rest } = summary;
  return { ...rest, steps: {}, checks: OTHER in rest.checks ? {} : rest.checks, tablesAtSeconds };
}
