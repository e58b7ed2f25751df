// Says for how long a run waits for the last readings of its queries. Prometheus learns of the run's end only with its
// next scrape, and a ramp has its peak there.

import type { Plan } from "../../plan/types.ts";
import type { RunRecord } from "../records.ts";
import { endAtMs } from "./run-record.ts";

/** With less, a store that scrapes once a minute and takes its time to ingest would be given up. The manual names it. */
export const MAX_QUERY_WAIT_MS = 120_000;

/** Returns the gauges of the queries that a threshold judges. */
export function judgedQueriesOf({ thresholds }: Pick<Plan, "thresholds">): Set<string> {
  return new Set(thresholds.filter(({ isQueried }) => isQueried).map(({ metric }) => metric));
}

/** A stop or an abort must end a run at once, so only a run that has reached its end needs those readings. */
export function needsEndOfQueries({ spec, control: { startAtMs, stopReason } }: RunRecord): boolean {
  return startAtMs !== null && (stopReason ?? "finished") === "finished" && judgedQueriesOf(spec.plan).size > 0;
}

/** Returns the time from which no observation of a run counts any more. */
export function observedUntilMs(run: RunRecord): number {
  const waits = needsEndOfQueries(run) && run.control.interruptedAtMs === undefined;
  return endAtMs(run) + (waits ? MAX_QUERY_WAIT_MS : 0);
}

/** Returns whether a run's load has ended and its last readings may still come. Only the reports show whether they have. */
export function mayAwaitQueries(run: RunRecord, nowMs: number): boolean {
  return nowMs >= endAtMs(run) && nowMs < observedUntilMs(run);
}
