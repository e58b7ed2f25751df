// Says which time range of Grafana holds everything that the agents have pushed about a run.

import type { Summary } from "../core/summary-type.ts";

export interface GrafanaRange {
  readonly fromMs: number;
  /** It is null while the run has not ended. */
  readonly toMs: number | null;
}

/** One push asks the swarm for the final results, and the next one carries them. The third allows for a late push. */
const PUSHES_AFTER_END = 3;

/** Returns the range of a run whose agents push every `pushMs`, or null if the run has not started. */
export function grafanaRangeOf(summary: Summary, pushMs: number): GrafanaRange | null {
  const { startedAt, endedAt, setup, teardown, countedSeconds = 0 } = summary;
  if (startedAt === null) return null;
  const startMs = Date.parse(startedAt);
  const fromMs = Math.floor(startMs - 1000 * (setup?.durationSeconds ?? 0) - pushMs);
  if (endedAt === null) return { fromMs, toMs: null };
  const endMs = Math.max(Date.parse(endedAt), startMs + 1000 * countedSeconds);
  return { fromMs, toMs: Math.ceil(endMs + 1000 * (teardown?.durationSeconds ?? 0) + PUSHES_AFTER_END * pushMs) };
}
