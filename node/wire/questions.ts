// Converts the question of a poll to and from its wire form. It shares the field of the run's id, because agents of 0.10 ask
// and answer in this form during a run that survives the upgrade, and would drop another field from a query that they pass on.

import type { Query } from "../core/frame.ts";

type Subject = Pick<Query, "run" | "question">;

/** A run's id has no spaces, and is never this word. */
const OF_THREADS = "threads";
const OF_START = /^(\S+) (\d{1,15}) (?:-|(\d{1,15})( voted)?)$/;
const OF_WINDOW = /^window of (\S+) (\d{1,15})$/;
const OF_TURN = /^turn of (\S+)$/;

export function subjectToWire({ run, question }: Subject): string {
  switch (question?.kind) {
    case undefined:
      return run;
    case "threads":
      return OF_THREADS;
    case "turn":
      return `turn of ${run}`;
    case "window":
      return `window of ${run} ${question.atMs}`;
    case "ended":
      return `${run} ${question.scenario} -`;
    case "vote":
      return `${run} ${question.scenario} ${question.startTimeMs}`;
    case "voted":
      return `${run} ${question.scenario} ${question.startTimeMs} voted`;
  }
}

/** The question about threads comes before its run exists, so the wire form has no id. */
export function subjectFromWire(text: string): Subject {
  if (text === OF_THREADS) return { run: "", question: { kind: "threads" } };
  const [, queued] = OF_TURN.exec(text) ?? [];
  if (queued !== undefined) return { run: queued, question: { kind: "turn" } };
  const [, monitored, atMs] = OF_WINDOW.exec(text) ?? [];
  if (monitored !== undefined) return { run: monitored, question: { kind: "window", atMs: Number(atMs) } };
  const [, run, index, start, voted] = OF_START.exec(text) ?? [];
  if (run === undefined) return { run: text };
  const scenario = Number(index);
  if (start === undefined) return { run, question: { kind: "ended", scenario } };
  return { run, question: { kind: voted === undefined ? "vote" : "voted", scenario, startTimeMs: Number(start) } };
}
