// Finds the failures that no threshold can see by default, because they are neither failed requests nor failed checks.

import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { commonClause } from "../examples.ts";
import { causeOf, timesText } from "../failures.ts";
import { counted } from "../format.ts";
import { briefName } from "../periods.ts";
import { withSameCause } from "../shared-causes.ts";
import { measuredIterations } from "../warm-up.ts";
import { attemptsOf, countOfKinds, hasThresholdOn, scenarioOf, selectorsOn, uncountedOf } from "./counts.ts";
import { advised, type Reason } from "./reason.ts";
import { debugAdvice } from "./test-kind.ts";
import * as warnings from "./warnings.ts";

/** This agrees with the default thresholds. A higher value would let a run pass with more of these failures. */
const MAX_FAILED_FRACTION = 0.01;

const TO_ALLOW = "to allow that, set a threshold, as in --threshold 'iteration_failed=rate<0.05'";

export function hasOnlyThrown(summary: Summary): boolean {
  const thrown = summary.failedIterations?.exception ?? 0;
  return thrown > 0 && thrown >= measuredIterations(summary);
}

export function endedIterations(summary: Summary): Reason[] {
  const { failedIterations, failures = [], requests, checks } = summary;
  const selectors = selectorsOn(summary, "iteration_failed");
  if (failedIterations === undefined || selectors.map(scenarioOf).includes(undefined)) return [];
  if (selectors.length === 0 && hasOnlyThrown(summary))
    return advised("every iteration ended with an exception", debugAdvice(summary));
  // A failed request or check may end its iteration, and the thresholds have judged those.
  const judged = Object.values(checks).reduce((sum, { fails }) => sum + fails, requests.failed);
  const { exception, failed } = failedIterations;
  // A threshold on one scenario says nothing about the others.
  const selected = selectors.map((one) => summary.metrics[one]).filter((one) => one?.type === "rate");
  const count = selected.reduce((rest, { passes }) => rest - passes, exception + Math.max(0, failed - judged));
  const others = selected.reduce((rest, { passes, fails }) => rest - passes - fails, measuredIterations(summary));
  const all = Math.max(0, count, others);
  if (count <= MAX_FAILED_FRACTION * all) return [];
  const kind = 2 * exception >= count ? "exception" : "iteration_failed";
  const top = failures.find((one) => one.kind === kind);
  const what = `${count} of ${counted(all, "iteration")} ended ${count === exception ? "with an exception" : "early"}`;
  const shared = commonClause(withSameCause(top, failures));
  const brief =
    top === undefined ? what : `${what}, most often in ${briefName(top.name)}: ${briefName(top.reason)}${shared}`;
  return [{ text: `${what}${top ? `, most often with ${causeOf(top)}${shared}` : ""}; ${TO_ALLOW}`, brief }];
}

/** A small scenario that never works is under 1 % of the iterations, but what it was to test has not been tested. */
export function throwingScenarios(summary: Summary): Reason[] {
  const selected = selectorsOn(summary, "iteration_failed").map(scenarioOf);
  if (hasOnlyThrown(summary) || selected.includes(undefined)) return [];
  const names = Object.entries(summary.scenarios)
    .filter(([name]) => !selected.includes(name))
    .filter(([, { exceptions = 0, iterations }]) => exceptions >= Math.max(1, iterations.completed))
    .map(([name]) => `the scenario ${name}`);
  return (selected.length === 0 ? (summary.throwingFlows ?? names) : names).flatMap((text) =>
    advised(`every iteration of ${printable(text)} ended with an exception`, debugAdvice(summary)),
  );
}

export function uncountedFailures(summary: Summary): Reason[] {
  const count = uncountedOf(summary);
  const top = summary.failures?.find(
    ({ kind }) => kind === "status" || summary.errors.some((one) => one.kind === kind),
  );
  const shared = commonClause(withSameCause(top, summary.failures));
  const cause = top === undefined ? "" : `, most often with ${briefName(causeOf(top))}${shared}`;
  const brief = `gRPC calls, streams or WebSockets failed ${timesText(count)}${cause}`;
  return isUnjudged(count, summary) ? warnings.uncountedFailures(summary).map((text) => ({ text, brief })) : [];
}

export function errorEvents(summary: Summary): Reason[] {
  const count = countOfKinds(summary, (kind) => kind === "error_event");
  const brief = `streams sent ${counted(count, "event")} of the type error`;
  return isUnjudged(count, summary) ? warnings.errorEvents(summary).map((text) => ({ text, brief })) : [];
}

export function missingMessages(summary: Summary): Reason[] {
  if (hasThresholdOn(summary, "messages_missing")) return [];
  return Object.entries(summary.delivery ?? {})
    .filter(([, { received, missing }]) => missing > MAX_FAILED_FRACTION * (received + missing))
    .flatMap(([name, { received, missing }]) =>
      advised(
        `${briefName(name)} missed ${missing} of ${counted(received + missing, "message")}`,
        "to allow that, set a threshold on messages_missing",
      ),
    );
}

function isUnjudged(count: number, summary: Summary): boolean {
  return count > MAX_FAILED_FRACTION * attemptsOf(summary, count) && !hasThresholdOn(summary, "checks");
}
