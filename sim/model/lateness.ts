// Checks when the iterations of a trial started, and which side is blamed for those that did not. Times count from the
// start of the run.

import type { Summary } from "../../node/core/summary-type.ts";
import type { Event, Trial } from "./trial.ts";

const LATE_LIMIT_MS = 1000;
/** The agents' clocks differ by up to this much. */
const CLOCKS_MS = 5;
/** Pauses of up to this length in all lose nothing. */
const SHORT_PAUSE_MS = 700;

type Period = Extract<Event, { forMs: number }>;

interface Observed {
  readonly schedule: readonly number[];
  readonly hits: readonly { readonly k: number; readonly atMs: number }[];
  readonly summary: Summary;
}

export function dueIn(schedule: readonly number[], periods: readonly Period[]): number {
  return schedule.filter((dueMs) => periods.some(({ atMs, forMs }) => dueMs >= atMs && dueMs <= atMs + forMs)).length;
}

export function lateFaults(trial: Trial, { schedule, hits, summary }: Observed): string[] {
  const { kind, seconds, events, lateLimitMs = LATE_LIMIT_MS } = trial;
  const overrunMs = Math.max(...hits.map(({ atMs }) => atMs)) - 1000 * seconds;
  if (kind === "constant-vus") return overrunMs > CLOCKS_MS ? [`too late: a start ${overrunMs} ms after the end`] : [];
  const delaysMs = hits.map(({ k, atMs }) => atMs - schedule[k]!);
  // A script's iteration may get the number of an arrival that was dropped, so the target cannot tell when it was due.
  const pacing = summary.metrics["pacing_error"];
  const reportedMs = pacing?.type === "trend" ? pacing.max : 0;
  const latestMs = Math.max(overrunMs, reportedMs, ...(kind === "script" ? [] : delaysMs));
  const { late = 0, vus_elsewhere: elsewhere = 0 } = summary.iterations.dropped;
  const allowed = maxLate(trial, schedule);
  // Passing an arrival takes time, so too few VUs may send less than one k6 without any pause.
  const blamed = late + (events.some((event) => event.kind === "pause") ? elsewhere : 0);
  const hasCrash = events.some((event) => event.kind === "crash");
  const checks: [isRight: boolean, fault: string][] = [
    [Math.min(...delaysMs) >= -CLOCKS_MS, `too early: a start ${-Math.min(...delaysMs)} ms before its time`],
    [latestMs <= lateLimitMs + CLOCKS_MS, `too late: a start ${Math.round(latestMs)} ms after its time`],
    [hasCrash || blamed <= allowed, `blame: ${late} late and ${elsewhere} vus_elsewhere, of ${allowed} allowed`],
  ];
  return checks.filter(([isRight]) => !isRight).map(([, fault]) => fault);
}

/**
 * The generator may be blamed for the arrivals of its pauses, and for as many again that found the VUs busy with those. It may
 * not be if the pauses are short, or if a target that hangs had taken all VUs before.
 */
function maxLate({ events, rate, vus, lateLimitMs = LATE_LIMIT_MS }: Trial, schedule: readonly number[]): number {
  const pauses = events.filter((event) => event.kind === "pause");
  const pausedMs = pauses.reduce((sum, { forMs }) => sum + forMs, 0);
  if (pausedMs <= SHORT_PAUSE_MS && lateLimitMs >= LATE_LIMIT_MS) return 0;
  const hang = events.find((event) => event.kind === "hang");
  const hadRunOut = ({ atMs, forMs }: Period): boolean => {
    if (hang === undefined) return false;
    const earlierMs = pauses.reduce((sum, other) => sum + (other.atMs < atMs ? other.forMs : 0), 0);
    // A thread knows that the VUs have run out when each of them has had one more arrival.
    return atMs > hang.atMs + earlierMs + (2000 * vus) / rate && atMs + forMs < hang.atMs + hang.forMs;
  };
  return (
    2 *
    dueIn(
      schedule,
      pauses.filter((pause) => !hadRunOut(pause)),
    )
  );
}
