// Answers what every output needs to know about a run's warm-up.

import type { Summary } from "../core/summary-type.ts";
import { counted, duration } from "./format.ts";
import { nounOf } from "./metrics.ts";

/** Returns the time that the counts of `requests`, `metrics` and the tables cover. */
export function measuredSeconds(summary: Pick<Summary, "durationSeconds" | "countedSeconds" | "warmUp">): number {
  return Math.max(0, countedSecondsOf(summary) - (summary.warmUp?.seconds ?? 0));
}

/** Returns the same with the warm-up. Releases before 0.10 divided their counts by the duration of the load. */
export function countedSecondsOf({
  durationSeconds,
  countedSeconds,
}: Pick<Summary, "durationSeconds" | "countedSeconds">): number {
  return countedSeconds ?? durationSeconds;
}

/** Returns the time after the warm-up in which iterations were started. */
export function loadSeconds({ durationSeconds, warmUp }: Pick<Summary, "durationSeconds" | "warmUp">): number {
  return Math.max(0, durationSeconds - (warmUp?.seconds ?? 0));
}

export function measuredPoints({ series, warmUp }: Pick<Summary, "series" | "warmUp">): Summary["series"] {
  return warmUp === undefined ? series : series.filter(({ t }) => t >= warmUp.seconds);
}

/** Returns the requests of the whole run, with those of its warm-up. */
export function allRequests({ requests, warmUp }: Pick<Summary, "requests" | "warmUp">): number {
  return requests.total + (warmUp?.requests ?? 0);
}

/** Returns the summary with the warm-up in its figures, as a tool's own report has it. Its thresholds stay as judged. */
export function asWholeRun(summary: Summary): Summary {
  const { warmUp: _warmUp, wholeRun, ...rest } = summary;
  return wholeRun === undefined ? summary : { ...rest, ...wholeRun };
}

export function measuredIterations({ iterations, warmUp }: Pick<Summary, "iterations" | "warmUp">): number {
  return iterations.completed - (warmUp?.iterations ?? 0);
}

/** Returns true if nothing has been measured, because all that the run did began in its warm-up. */
export function hasOnlyWarmedUp(summary: Summary): boolean {
  const { warmUp, requests } = summary;
  if (warmUp === undefined) return false;
  if (loadSeconds(summary) === 0) return true;
  if (requests.total + requests.unanswered > 0) return false;
  // A test without requests is measured by its iterations, and a subscription or an open stream by its messages.
  const isOfIterations = warmUp.requests === 0 && measuredIterations(summary) > 0;
  return !isOfIterations && !Object.entries(summary.metrics).some(isOfMessages);
}

function isOfMessages([name, metric]: [string, Summary["metrics"][string]]): boolean {
  return (
    /^(?:messages_received|sse_events|(?:ws|grpc_streams)_msgs_)/.test(name) && "count" in metric && metric.count > 0
  );
}

/** Describes the warm-up, as in `10s left out, with 200 requests, 3 failed`. */
export function warmUpTexts(summary: Summary): string[] {
  if (summary.warmUp === undefined) return [];
  const { seconds, requests, failed } = summary.warmUp;
  const counts = `${counted(requests, nounOf(summary))}, ${failed || "none"} failed`;
  return [`${duration(1000 * seconds)} left out, with ${counts}`];
}
