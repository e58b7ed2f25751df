// Splits a live summary into its totals and its large tables (steps, checks, groups), which are sent less often.

import type { Summary } from "../core/summary-type.ts";
import { OTHER } from "../metrics/series/series.ts";

/** Returns the time in the run at which the tables were last sent. The next summary request passes it as `tablesAt`. */
export function tablesAtOf(latest: Summary | null): number | undefined {
  return latest?.tablesAtSeconds ?? latest?.durationSeconds;
}

/** If `summary` was sent without its tables of steps, checks and groups, copies them from `earlier`. */
export function withTablesOf(earlier: Summary | null, summary: Summary): Summary {
  if (summary.tablesAtSeconds === undefined || earlier === null) return summary;
  const { steps, endpoints, addresses, checksByGroup, groups, groupDurations, overflow } = earlier;
  const { checks } = Object.keys(summary.checks).length > 0 ? summary : earlier;
  const present = Object.entries({ endpoints, addresses, checksByGroup, groups, groupDurations, overflow }).filter(
    ([, table]) => table,
  );
  return { ...summary, steps, checks, ...Object.fromEntries(present) };
}

/** Removes the large tables. Checks are usually few, so they stay, unless their names overflowed into `OTHER`. */
export function withoutTables(summary: Summary, tablesAtSeconds: number): Summary {
  const {
    checksByGroup: _a,
    groups: _b,
    groupDurations: _c,
    overflow: _d,
    endpoints: _e,
    addresses: _f,
    ...rest
  } = summary;
  return { ...rest, steps: {}, checks: OTHER in rest.checks ? {} : rest.checks, tablesAtSeconds };
}
