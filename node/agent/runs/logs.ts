// Splits a run's log into pages. The cursor is a swarm time, so a client can use the same cursor with any agent.

import type { LogLine } from "../../core/records.ts";

/** Other agents' log lines arrive within this time. Newer lines are held back, so that the cursor skips no late line. */
export const LOG_DELAY_MS = 1000;

export interface RunLogLine extends Pick<LogLine, "atMs" | "level" | "text"> {
  /** The name of the agent that logged the line. */
  readonly agent: string;
}

export interface RunLogs {
  readonly lines: readonly RunLogLine[];
  /** Passing this value as `after` to any agent of the swarm gives the lines that follow. */
  readonly next: number;
}

/** Returns the lines logged later than `afterMs` and no later than `untilMs`. `all` is sorted by time. */
export function pageOfLogs(
  all: readonly LogLine[],
  afterMs: number,
  untilMs: number,
  nameOf: (member: string) => string,
): RunLogs {
  const lines = all
    .filter(({ atMs }) => atMs > afterMs && atMs <= untilMs)
    .map(({ atMs, member, level, text }) => ({ atMs, agent: nameOf(member), level, text }));
  return { lines, next: lines.at(-1)?.atMs ?? afterMs };
}
