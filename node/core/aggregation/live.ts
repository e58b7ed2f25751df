// Computes the live figures of a run: its last complete second, and the last minutes of a long run second by second.

import { NO_INTERVAL } from "../../metrics/merge.ts";
import { type Interval, nonZero, RECENT_SECONDS } from "../../metrics/results.ts";
import { vusNow } from "../../plan/schedule/vu-time.ts";
import type { Members } from "../membership/members.ts";
import type { RunRecord } from "../records.ts";
import type { SeriesPoint, Summary } from "../summary-type.ts";
import { advanceInSeconds } from "./series-cursor.ts";
import { sum } from "./sums.ts";

export interface LiveInput {
  readonly run: RunRecord;
  readonly members: Members;
  readonly timeSeries: Pick<Summary, "series" | "seriesOmitted" | "seriesCursor">;
  /** The client's cursor. */
  readonly seriesAfter: string | undefined;
  readonly widthMs: number;
  readonly recent: readonly Interval[];
  /** Every working agent has reported at least this many milliseconds of the run. */
  readonly reportedMs: number;
  readonly nowMs: number;
  pointOf(second: Interval): SeriesPoint;
}

export type Live = Pick<Summary, "current" | "recent" | "recentOmitted" | "seriesCursor">;

export function liveOf(input: LiveInput): Live {
  const { run, members, timeSeries, widthMs, reportedMs, nowMs } = input;
  const { series, seriesOmitted = 0 } = timeSeries;
  const working = members.during(nowMs - 1, nowMs).filter(({ state }) => state === "alive");
  const seconds = widthMs > 1000 ? recentOf(input, working.length) : null;
  const reported = Math.min(series.length, Math.floor(reportedMs / widthMs) - seriesOmitted);
  const last = seconds === null ? series[reported - 1] : seconds.recent!.at(-1);
  if (last === undefined || run.control.startAtMs === null) return {};
  return { current: { ...last, agents: working.length }, ...seconds };
}

function recentOf({ run, timeSeries, seriesAfter, recent, reportedMs, pointOf }: LiveInput, agents: number): Live {
  const secondAt = (index: number): Interval => {
    const second = recent.findLast((one) => one.index <= index);
    return second?.index === index ? second : { ...NO_INTERVAL, index };
  };
  let end = Math.floor(reportedMs / 1000);
  // Also include later seconds that all agents have reported. `judged` is how many agents reported on a second.
  while (secondAt(end).judged >= Math.max(1, agents)) end++;
  // Start at `first`, because the agents that are furthest ahead have already discarded the earlier seconds.
  const first = Math.max(0, Math.max(end - 1, recent.at(-1)?.index ?? 0) - RECENT_SECONDS + 1);
  const factors = run.control.scaling?.factors ?? [];
  // Whatever has changed the earlier points may have changed the seconds too.
  const { known, next } = advanceInSeconds(timeSeries.seriesOmitted ? seriesAfter : undefined, recent, end);
  const from = Math.max(first, known);
  const points = Array.from({ length: Math.max(0, end - from) }, (_, i) => {
    const index = from + i;
    const planned = sum(run.spec.plan.scenarios.map((scenario) => vusNow(scenario, factors, (index + 0.5) * 1000)));
    return { ...pointOf(secondAt(index)), ...(planned > 0 && { plannedVUs: planned }) };
  });
  const cursor = next !== null && timeSeries.seriesCursor && { seriesCursor: `${timeSeries.seriesCursor}.${next}` };
  return { recent: points, ...nonZero({ recentOmitted: from - first }), ...cursor };
}
