// Computes the live figures of a run: its last complete second, and the last minutes of a long run second by second.

import { NO_INTERVAL } from "../../metrics/merge.ts";
import { type Interval, RECENT_SECONDS } from "../../metrics/results.ts";
import { vusNow } from "../../plan/schedule/vu-time.ts";
import type { Members } from "../membership/members.ts";
import type { RunRecord } from "../records.ts";
import type { SeriesPoint, Summary } from "../summary-type.ts";
import { sum } from "./sums.ts";

export interface LiveInput {
  readonly run: RunRecord;
  readonly members: Members;
  readonly series: readonly SeriesPoint[];
  /** The number of points before `series`. */
  readonly seriesOmitted: number;
  readonly widthMs: number;
  readonly recent: readonly Interval[];
  /** Every working agent has reported at least this many milliseconds of the run. */
  readonly reportedMs: number;
  readonly nowMs: number;
  pointOf(second: Interval): SeriesPoint;
}

export function liveOf(input: LiveInput): Pick<Summary, "current" | "recent"> {
  const { run, members, series, seriesOmitted, widthMs, reportedMs, nowMs } = input;
  const working = members.during(nowMs - 1, nowMs).filter(({ state }) => state === "alive");
  const hasSeconds = widthMs > 1000;
  const recent = hasSeconds ? recentOf(input, working.length) : [];
  const reported = Math.min(series.length, Math.floor(reportedMs / widthMs) - seriesOmitted);
  const last = hasSeconds ? recent.at(-1) : series[reported - 1];
  if (last === undefined || run.control.startAtMs === null) return {};
  return { current: { ...last, agents: working.length }, ...(hasSeconds && { recent }) };
}

function recentOf({ run, recent, reportedMs, pointOf }: LiveInput, agents: number): SeriesPoint[] {
  const byIndex = new Map(recent.map((second) => [second.index, second]));
  let end = Math.floor(reportedMs / 1000);
  // Also include later seconds that all agents have reported. `judged` is how many agents reported on a second.
  while ((byIndex.get(end)?.judged ?? 0) >= Math.max(1, agents)) end++;
  // Start at `first`, because the agents that are furthest ahead have already discarded the earlier seconds.
  const first = Math.max(0, Math.max(end - 1, recent.at(-1)?.index ?? 0) - RECENT_SECONDS + 1);
  const factors = run.control.scaling?.factors ?? [];
  return Array.from({ length: Math.max(0, end - first) }, (_, i) => {
    const index = first + i;
    const planned = sum(run.spec.plan.scenarios.map((scenario) => vusNow(scenario, factors, (index + 0.5) * 1000)));
    return { ...pointOf(byIndex.get(index) ?? { ...NO_INTERVAL, index }), ...(planned > 0 && { plannedVUs: planned }) };
  });
}
