// Finds the ways in which a run can end without an error, although its test did not happen.

import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { NO_RESPONSE } from "../../metrics/results.ts";
import { CALL_PROTOCOL } from "../../metrics/series/series.ts";
import { counted } from "../format.ts";
import { baseName, nounOf } from "../metrics.ts";
import { shortageAdvice } from "../other-runs.ts";
import { measuredIterations, measuredPoints } from "../warm-up.ts";
import { failedCalls, failedRequests } from "./causes.ts";
import { attemptsOf } from "./counts.ts";
import { advised, plain, type Reason } from "./reason.ts";

const DEBUG = "`loadswarm debug` shows one iteration step by step";
const CHECK_TARGET = "check that the target runs, and that the agents can reach it";

export const NO_REQUEST = "no request was sent";

/** One brief stall of the machine can mark at most this many points of the time series as `bottleneck`. */
const MAX_STALLED_POINTS = 2;

/** With a higher share of requests without an answer, the figures describe only the lucky ones. */
const MAX_UNANSWERED_FRACTION = 0.5;

/**
 * Returns why a run has not tested its target as planned. As in k6, Locust and Artillery, the exit code then stays 0,
 * unless the command finds that the swarm is the cause (cli/follow/differences.ts). The verdict is not a pass.
 */
export function untested(summary: Summary): Reason[] {
  const { requests, errors, iterations, failedIterations, state } = summary;
  const sent = requests.total + requests.unanswered;
  const unreached = unreachedCount(summary);
  const ended = errors.reduce((sum, { count }) => sum + count, 0);
  // The bytes of measured calls that all fail may be no more than a refused login.
  const hasBytes = requests.bytesSent + requests.bytesReceived > 0 && summary.packages?.calls !== requests.total;
  const isNothingSent = ended >= requests.total && !hasBytes;
  const isAllFailed = requests.failed === requests.total && (unreached >= requests.total || isNothingSent);
  if (isAllFailed && requests.failed > 0) return failedRequests(summary);
  const thrown = failedIterations?.exception ?? 0;
  if (thrown > 0 && thrown >= measuredIterations(summary))
    return advised("every iteration ended with an exception", DEBUG);
  if (state === "finished" && wereVusSlowed(summary))
    return advised(
      "the generator was overloaded, so its VUs sent less than they should",
      shortageAdvice(summary, "cpu", "give it more CPU"),
    );
  // Check bytes too: a stream or subscription that stays open until the end never counts as a finished request.
  if (requests.total > 0 || requests.bytesReceived > 0) return [];
  // What a package sends outside `measure` is counted only if it is HTTP, so its connections have to stand for that.
  if (sent === 0 && summary.packages?.connections && iterations.completed > 0) return [];
  if (state !== "finished") return sent > 0 ? [] : plain(NO_REQUEST);
  if (sent > 0) return advised(`the target did not answer any of ${counted(sent, nounOf(summary))}`, CHECK_TARGET);
  const isStuck = iterations.started > 0 && iterations.completed === 0;
  return isStuck ? advised("no request or iteration ever ended", DEBUG) : plain(NO_REQUEST);
}

/** Returns true if a saturated generator slowed the VUs. VUs have no schedule, so no dropped iteration shows that. */
export function wereVusSlowed(summary: Summary): boolean {
  const { vuTime, generator } = summary;
  if (vuTime === undefined || generator.verdict !== "bottleneck") return false;
  const judged = measuredPoints(summary).filter((point) => point.generator !== undefined);
  // Count "strained" too. Overloaded VUs tend to synchronise, so the thread looks idle while they all pause.
  const saturated = judged.filter((point) => point.generator !== "ok").length;
  return saturated > Math.max(MAX_STALLED_POINTS, judged.length / 2);
}

function unreachedCount({ errors }: Summary): number {
  return errors.reduce((sum, { kind, count }) => sum + (NO_RESPONSE.has(kind) ? count : 0), 0);
}

/**
 * Returns the failures that the user has not said to expect, as a threshold on failures does for the requests that it
 * selects. A summary before 0.9 does not say which those are, so there any such threshold stands for all.
 */
function unjudgedOf(summary: Summary): NonNullable<Summary["unjudged"]> {
  const hasLimit = summary.thresholds.some(
    ({ metric, level }) => level !== "warn" && /^(?:http_req|call)_failed$/.test(baseName(metric)),
  );
  if (hasLimit) return summary.unjudged ?? { failed: 0, withoutResponse: 0 };
  return { failed: summary.requests.failed, withoutResponse: unreachedCount(summary) };
}

export function mostlyUnanswered(summary: Summary): Reason[] {
  const { requests, steps, state } = summary;
  if (state !== "finished" || requests.total === 0 || untested(summary).length > 0) return [];
  // The streams and subscriptions of other protocols are meant to stay open until the end.
  const isHttp = Object.values(steps).every(
    ({ protocol = "http" }) => protocol === "http" || protocol === CALL_PROTOCOL,
  );
  const count = (isHttp ? requests.unanswered : 0) + unjudgedOf(summary).withoutResponse;
  const all = attemptsOf(summary, count);
  return count > MAX_UNANSWERED_FRACTION * all
    ? advised(`${count} of ${counted(all, nounOf(summary))} got no answer`, CHECK_TARGET)
    : [];
}

/** A check that never fails shows that the test expects these responses, as a test of an error page does. */
export function allFailed(summary: Summary): Reason[] {
  const { requests, checks } = summary;
  const isExpected = Object.values(checks).some(({ passes, fails }) => passes > 0 && fails === 0);
  if (isExpected) return [];
  if (requests.failed >= requests.total && unjudgedOf(summary).failed > 0) return failedRequests(summary);
  const ofCalls = summary.metrics["call_failed"];
  const isJudged = summary.thresholds.some(({ metric }) => baseName(metric) === "call_failed");
  return requests.failed === 0 && ofCalls?.type === "rate" && ofCalls.fails === 0 && !isJudged
    ? failedCalls(summary)
    : [];
}

export function throwingScenarios(summary: Summary): Reason[] {
  const all = Object.entries(summary.scenarios);
  const names = all.filter(([, { exceptions = 0, iterations }]) => exceptions >= Math.max(1, iterations.completed));
  // If all of them throw, `untested` says so.
  if (names.length === all.length && untested(summary).length > 0) return [];
  const texts = summary.throwingFlows ?? names.map(([name]) => `the scenario ${name}`);
  return texts.flatMap((text) => advised(`every iteration of ${printable(text)} ended with an exception`, DEBUG));
}
