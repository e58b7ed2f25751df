// Finds the ways in which a run can end without an error, although its test did not happen.

import type { Summary } from "../../core/summary-type.ts";
import { NO_RESPONSE } from "../../metrics/results.ts";
import { CALL_PROTOCOL } from "../../metrics/series/series.ts";
import { counted } from "../format.ts";
import { nounOf, trendOf } from "../metrics.ts";
import { shortageAdvice } from "../other-runs.ts";
import { briefName } from "../periods.ts";
import { measuredPoints } from "../warm-up.ts";
import { failedRequests } from "./causes.ts";
import { attemptsOf } from "./counts.ts";
import { advised, plain, type Reason } from "./reason.ts";
import { debugAdvice, testKindOf } from "./test-kind.ts";

const CHECK_TARGET = "check that the target runs, and that the agents can reach it";

const NO_REQUEST = "no request was sent";

/** One brief stall of the machine can mark at most this many points of the time series as `bottleneck`. */
const MAX_STALLED_POINTS = 2;

/** With a higher share of requests without an answer, the figures describe only the lucky ones. */
const MAX_UNANSWERED_FRACTION = 0.5;

/** Returns why a run has not tested its target as planned, although nothing in it has gone wrong by k6's rules. */
export function untested(summary: Summary): Reason[] {
  const { requests, errors, iterations, state } = summary;
  const sent = requests.total + requests.unanswered;
  const unreached = unreachedCount(summary);
  const ended = errors.reduce((sum, { count }) => sum + count, 0);
  // The bytes of measured calls that all fail may be no more than a refused login.
  const hasBytes = requests.bytesSent + requests.bytesReceived > 0 && summary.packages?.calls !== requests.total;
  const isNothingSent = ended >= requests.total && !hasBytes;
  const isAllFailed = requests.failed === requests.total && (unreached >= requests.total || isNothingSent);
  if (isAllFailed && requests.failed > 0) return failedRequests(summary);
  if (state === "finished" && wereVusSlowed(summary))
    return advised(
      "the generator was overloaded, so its VUs sent less than they should",
      shortageAdvice(summary, "cpu", "give it more CPU"),
    );
  // Check bytes too: a stream or subscription that stays open until the end never counts as a finished request.
  if (requests.total > 0 || requests.bytesReceived > 0) return [];
  if (trendOf(summary, "browser_http_req_duration")?.count) return [];
  // What a package sends outside `measure` is counted only if it is HTTP, so its connections have to stand for that.
  if (sent === 0 && summary.packages?.connections && iterations.completed > 0) return [];
  if (state !== "finished") return sent > 0 ? [] : plain(NO_REQUEST);
  if (sent > 0) return advised(`the target did not answer any of ${counted(sent, nounOf(summary))}`, CHECK_TARGET);
  const isStuck = iterations.started > 0 && iterations.completed === 0;
  return isStuck ? advised("no request or iteration ever ended", debugAdvice(summary)) : plain(NO_REQUEST);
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

export function mostlyUnanswered(summary: Summary): Reason[] {
  const { requests, steps, state } = summary;
  if (state !== "finished" || requests.total === 0 || untested(summary).length > 0) return [];
  // The streams and subscriptions of other protocols are meant to stay open until the end.
  const isHttp = Object.values(steps).every(
    ({ protocol = "http" }) => protocol === "http" || protocol === CALL_PROTOCOL,
  );
  const count = (isHttp ? requests.unanswered : 0) + (summary.unjudged?.withoutResponse ?? unreachedCount(summary));
  const all = attemptsOf(summary, count);
  return count > MAX_UNANSWERED_FRACTION * all
    ? advised(`${count} of ${counted(all, nounOf(summary))} got no answer`, CHECK_TARGET)
    : [];
}

/** Names the scenarios that have tested nothing, although others have. A package's own connections belong to no scenario. */
export function silentScenarios(summary: Summary): Reason[] {
  const { scenarios, requests, state, packages } = summary;
  if (state !== "finished" || requests.total === 0 || packages?.connections) return [];
  return Object.entries(scenarios)
    .filter(([, { sentNothing }]) => sentNothing)
    .flatMap(([name]) =>
      advised(
        `the scenario ${briefName(name)} was interrupted before it had sent anything`,
        `give it more time${testKindOf(summary) === "program" ? "" : ", with its duration or gracefulStop"}`,
      ),
    );
}
