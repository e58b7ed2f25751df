// Describes failures in the words that all outputs share.

import type { Failure, Summary } from "../core/summary-type.ts";
import { OTHER, PROCESS_CRASH, THREAD_CRASH } from "../metrics/series/series.ts";
import { followsK6 } from "./k6-conventions.ts";

/** Returns the cause in a few words, such as `status 503 Service Unavailable` or `refused: ECONNREFUSED`. */
export function causeOf({ kind, status, reason: text }: Failure): string {
  const reason = text === OTHER ? "(other reasons)" : kind === "exception" ? onOneLine(text) : text;
  // "status 200 OK" alone would not say why the request failed.
  if (kind === "status" && status >= 200 && status < 300) return `unexpected status ${status} ${reason}`.trimEnd();
  if (kind === "status") return `status ${status === 0 ? "" : `${status} `}${reason}`.trimEnd();
  const answered = status === 0 ? "" : ` (status ${status})`;
  if (kind === "check") return `check failed: ${reason}${answered}`;
  if (kind === "iteration_failed") return `iteration ended as failed: ${reason}`;
  if (kind === "call") return `the call failed: ${reason}`;
  if (kind === "data_exhausted") return "the table ran out of rows";
  if (kind === THREAD_CRASH || kind === PROCESS_CRASH) return `crashed: ${onOneLine(reason)}`;
  if (kind === "test_fail") return `test.fail(): ${withoutPrefix(reason)}`;
  if (kind === "missing_capture") return `capture found nothing: ${reason}${answered}`;
  // The kind "other" only says that no other kind fits, so the error's own text stands for it.
  if (kind === "other")
    return `${reason === "" || reason === kind ? "an unknown error" : `error "${reason}"`}${answered}`;
  return `${kind}${reason === "" || reason === kind ? "" : `: ${reason}`}${answered}`;
}

/** These kinds of failure are not those of a request. They count checks, captures, iterations and crashes. */
const NOT_OF_REQUESTS: ReadonlySet<string> = new Set([
  "check",
  "missing_capture",
  "exception",
  "iteration_failed",
  "data_exhausted",
  "test_fail",
  "repeated",
  "error_event",
  "call",
  "generator",
  THREAD_CRASH,
  PROCESS_CRASH,
]);

/**
 * Returns the commonest cause of the requests that `requests.failed` counts, summed over the endpoints. Its `name` is the
 * endpoint that had it most, and `endpoints` counts all that had it.
 */
export function mainRequestFailure(summary: Summary): (Failure & { endpoints: number }) | undefined {
  const { failures = [], requests, hasCode } = summary;
  if (requests.failed === 0) return undefined;
  // Locust and JMeter fail a request for a failed check, while plans and scripts do not.
  const checksFail = hasCode === true && !followsK6(summary);
  const own = failures.filter(({ kind }) => !NOT_OF_REQUESTS.has(kind) || (checksFail && kind === "check"));
  const causes = [...Map.groupBy(own, causeOf).values()].map((all) => ({
    ...all[0]!,
    count: all.reduce((sum, { count }) => sum + count, 0),
    endpoints: all.length,
  }));
  return causes.sort((a, b) => b.count - a.count)[0];
}

/** Joins the lines of a script's error and its stack, which would otherwise be shown with escapes. */
export function onOneLine(error: string): string {
  return error.replace(/\s*\n\s*/g, " ");
}

/** Removes the words with which k6 begins the reason of `test.abort()` and `test.fail()`. */
export function withoutPrefix(reason: string): string {
  return onOneLine(reason).replace(/^test (aborted|marked as failed)(: |$)/, "");
}

/** Returns a failure's labelled example (body, actual value or stack), or null. Only the actual value keeps newlines. */
export function sampleOf({ kind, reason, sample }: Failure): string | null {
  if (sample === undefined || sample === "") return null;
  if (kind === "exception") return onOneLine(sample) === onOneLine(reason) ? null : `stack: ${onOneLine(sample)}`;
  return kind === "check" ? `actual: ${sample}` : `body: ${sample.replace(/[ \t\r\n]+/g, " ").trim()}`;
}

/** Returns each cause that ended iterations early, worded to follow "ended by", with its count. */
export function failedIterationCounts(counts: Summary["failedIterations"]): [why: string, count: number][] {
  const all: [string, number][] = [
    ["an exception", counts?.exception ?? 0],
    ["a failed check or capture", counts?.failed ?? 0],
    ["a table that ran out", counts?.dataExhausted ?? 0],
  ];
  return all.filter(([, count]) => count > 0);
}

/** Counts what the list of failures has besides the failed requests, such as failed checks and exceptions. */
export function otherFailuresOf({ failures = [], requests }: Summary): number {
  return Math.max(0, failures.reduce((sum, { count }) => sum + count, 0) - requests.failed);
}

export function timesText(count: number): string {
  return count === 1 ? "once" : `${count} times`;
}

function withEachFailure(summary: Summary, changed: (failure: Failure) => Failure): Summary {
  const { failures, wholeRun } = summary;
  return {
    ...summary,
    ...(failures && { failures: failures.map(changed) }),
    ...(wholeRun && { wholeRun: { ...wholeRun, failures: wholeRun.failures.map(changed) } }),
  };
}

/** Leaves out what the target has sent. The examples stay, because they have no headers or bodies. */
export function withoutSamples(summary: Summary): Summary {
  return withEachFailure(summary, ({ sample: _sample, ...failure }) => failure);
}

/** Leaves out the single requests, which no comparison reads. */
export function withoutExamples({ slowestRequests: _slowest, ...summary }: Summary): Summary {
  return withEachFailure(summary, ({ examples: _examples, ...failure }) => failure);
}
