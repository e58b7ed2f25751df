// Reads the counts that several rules of the verdict compare.

import type { Summary } from "../../core/summary-type.ts";
import { followsK6 } from "../k6-conventions.ts";
import { baseName } from "../metrics.ts";
import { ownThresholds } from "../state.ts";

/** These errors are not the target's failures. */
const UNFAILED_KINDS: ReadonlySet<string> = new Set(["idle_close", "generator"]);

export function errorCount({ errors }: Summary, wanted: string): number {
  return errors.find(({ kind }) => kind === wanted)?.count ?? 0;
}

/**
 * Returns the requests and handshakes that were attempted, of which `part` are to be given as a share. A script's
 * handshakes are no requests, and those of gRPC are counted only if they fail.
 */
export function attemptsOf({ requests, metrics, steps }: Summary, part: number): number {
  const sessions = metrics["ws_sessions"];
  const areRequests = Object.values(steps).some(({ protocol }) => protocol === "ws");
  const handshakes = sessions?.type === "counter" && !areRequests ? sessions.count : 0;
  return Math.max(part, requests.total + requests.unanswered + handshakes);
}

export function countOfKinds({ failures = [] }: Summary, isWanted: (kind: string) => boolean): number {
  return failures.reduce((sum, { kind, count }) => sum + (isWanted(kind) ? count : 0), 0);
}

/** Returns the selectors of the test's own thresholds on this metric that can fail the run. */
export function selectorsOn(summary: Summary, name: string): string[] {
  const limits = ownThresholds(summary).filter(({ metric, level }) => level !== "warn" && baseName(metric) === name);
  return [...new Set(limits.map(({ metric }) => metric))];
}

export function hasThresholdOn(summary: Summary, name: string): boolean {
  return selectorsOn(summary, name).length > 0;
}

/** Returns the scenario that a selector names, or undefined if it covers all. */
export function scenarioOf(selector: string): string | undefined {
  return /[{,]scenario:([^,}]*)/.exec(selector)?.[1];
}

/** As in k6, `http_req_failed` leaves out a script's gRPC calls, event streams, WebSockets and requests without a callback. */
export function uncountedOf(summary: Summary): number {
  if (!followsK6(summary)) return 0;
  const { errors, metrics, requests, packages } = summary;
  const isError = (kind: string): boolean => errors.some((error) => error.kind === kind) && !UNFAILED_KINDS.has(kind);
  const all = countOfKinds(summary, (kind) => kind === "status" || isError(kind));
  const counted = metrics["http_req_failed"];
  return (
    Math.max(all, requests.failed) - (counted?.type === "rate" ? counted.passes : 0) - (packages?.failedCalls ?? 0)
  );
}
