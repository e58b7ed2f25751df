// Says why a run has failed: its crossed thresholds, its baselines, its failed requests and the generator's own delay.

import type { Baseline, Regression, Summary } from "../../core/summary-type.ts";
import { changeText, figureName, sizeText } from "../change-view.ts";
import { causeOf } from "../failures.ts";
import { counted } from "../format.ts";
import { baseName, measuredText, nounOf } from "../metrics.ts";
import { rootOf, variableOf } from "../shared-causes.ts";
import { isFailing } from "../state.ts";
import { addedText } from "./own-delay.ts";
import { plain, type Reason } from "./reason.ts";
import { errorCount } from "./silence.ts";

export function crossedText({ thresholds }: Summary): string {
  const crossed = thresholds.filter(isFailing);
  // Keep a zone selector in the name, or the threshold would seem to have failed in every zone.
  const nameOf = (selector: string): string => (/[{,]zone:/.test(selector) ? selector : baseName(selector));
  const names = [...new Set(crossed.map(({ metric }) => nameOf(metric)))].join(", ");
  return crossed.length === 1
    ? `${names} ${crossed[0]!.expression} crossed`
    : `${crossed.length} thresholds crossed (${names})`;
}

export function crossedReasons(summary: Summary): Reason[] {
  return summary.thresholds.filter(isFailing).map((one) => ({
    text: `threshold ${one.metric} ${one.expression} crossed (${measuredText(one, summary)})`,
    brief: crossedText(summary),
  }));
}

export function baselineClause({ runs, worse, drift, blind }: Baseline): string {
  if (runs.length === 0) return "there was no baseline";
  if (worse.length === 0 && drift?.[0] !== undefined)
    return `${figureName(drift[0])} has become ${worseText(drift[0])} over several runs`;
  if (worse.length === 0 && blind) return "the baselines are too few or too noisy to show even a 2x slowdown";
  return `${worse.length === 0 ? "no " : ""}worse than ${counted(runs.length, "baseline")}`;
}

function worseText({ change, noise }: Regression): string {
  return change === null ? "worse" : `${sizeText(change, noise)} worse`;
}

export function baselineReasons({ baseline }: Summary): Reason[] {
  if (baseline?.result === "incomplete") {
    const busy = "the run looks worse, but its machine was busy; repeat it";
    const brief = "the run cannot be judged against its baseline";
    return [
      {
        text: `${brief}: ${baseline.notes[0] ?? "they have no metric in common"}`,
        brief: baseline.busyMachine ? busy : brief,
      },
    ];
  }
  if (baseline?.result !== "failed") return [];
  const { worse, runs, narrow } = baseline;
  if (worse.length === 0) return plain("the run is worse than its baseline");
  const doubt = narrow ? "; this may be noise, as there are too few baselines to know, so repeat the run" : "";
  return worse.map((one, i) => {
    const against = i === 0 ? ` (${runs.length === 1 ? "run" : "runs"} ${runs.join(", ")})` : "";
    return {
      text: `${changeText(one)}, worse than the baseline${against}${i === 0 ? doubt : ""}`,
      brief:
        i === 0
          ? `${figureName(one)} is ${worseText(one)} than the baseline${narrow ? ", maybe by chance" : ""}`
          : `${worse.length} figures are worse`,
    };
  });
}

const REQUEST_DURATION = /^(?:http|grpc)_req_(?:duration|latency)\b/;

/** Returns a reason if the generator's own delay may have caused a threshold on a duration to fail. */
export function ownDelay({ generator, thresholds }: Summary): Reason[] {
  const { readDelay } = generator;
  const ofTime = thresholds.filter((one) => isFailing(one) && /^\s*(?:p\(|avg|med|max)/.test(one.expression));
  const areSpared = readDelay?.sparesDurations && ofTime.every(({ metric }) => REQUEST_DURATION.test(metric));
  if (ofTime.length > 0 && readDelay !== undefined && !areSpared) return [inflation(generator)];
  if (ofTime.length === 0 || generator.verdict !== "bottleneck") return [];
  const text =
    "the generator was overloaded, so the timings include its own delay; repeat the test with more CPU for it";
  return [{ text, brief: "the generator was overloaded" }];
}

export function inflation(generator: Summary["generator"]): Reason {
  const added = addedText(generator);
  if (generator.readDelay?.sparesDurations)
    return { text: `the generator may have added ${added}`, brief: "time to first byte may be inflated" };
  const brief = "the generator inflated the timings";
  return { text: `${brief}: it added ${added}`, brief };
}

export function failedRequests(summary: Summary): Reason[] {
  const { requests, errors, failures = [] } = summary;
  if (requests.failed === 0) return [];
  const share = `${requests.failed} of ${counted(requests.total, nounOf(summary))}`;
  const timeouts = errorCount(summary, "timeout");
  if (timeouts >= requests.failed) return plain(`the target did not answer ${share}`);
  const first = failures.find(({ kind }) => kind === "status" || errors.some((error) => error.kind === kind));
  const top = first && rootOf(first, failures);
  if (top?.kind === "missing_capture") {
    const text = `${top.name} did not capture ${top.reason}, so ${share} failed`;
    return [{ text, brief: `${top.name} did not capture ${variableOf(top)}` }];
  }
  return [{ text: `${share} failed${top ? `, most often with ${causeOf(top)}` : ""}`, brief: `${share} failed` }];
}

/** Names the measured calls that have failed although their requests may not have. The totals leave those calls out. */
export function failedCalls(summary: Summary): Reason[] {
  const first = summary.failures?.find(({ kind }) => kind === "call");
  const rate = summary.metrics["call_failed"];
  if (first === undefined || rate?.type !== "rate") return [];
  const brief = `${rate.passes} of ${counted(rate.passes + rate.fails, "call")} failed`;
  return [{ text: `${brief}, most often with error "${first.reason}"`, brief }];
}
