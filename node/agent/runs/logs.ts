// Cuts the log of a run into pages. The cursor is a swarm time, so that a client can take it from one agent to another.

import type { LogLine } from "../../core/records.ts";

/** A line of another agent arrives within this time. Newer lines are held back, or the cursor could pass one by. */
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

/** Returns the lines from after `afterMs` up to `untilMs`. `all` is sorted by time. */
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
