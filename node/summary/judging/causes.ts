// Says why a run has failed: its baselines, and its failed requests, calls and checks.

import type { Failure, Baseline, Regression, Summary } from "../../core/summary-type.ts";
import {
  byInterest,
  changeText,
  figureName,
  isClear,
  isOfFailures,
  isOfPart,
  plainText,
  sizeOf,
  sizeText,
} from "../change-view.ts";
import { commonClause } from "../examples.ts";
import { causeOf, timesText } from "../failures.ts";
import { counted } from "../format.ts";
import { baseName, nounOf } from "../metrics.ts";
import { briefName, endpointText, periodsOf } from "../periods.ts";
import { causeKeyOf, rootOf, variableOf, withSameCause } from "../shared-causes.ts";
import { isFailing } from "../state.ts";
import { errorCount } from "./counts.ts";
import { advised, MAX_QUOTED_CHARS, plain, type Reason } from "./reason.ts";

/** A run's verdict names an improvement by at least this fraction. */
const LARGE_IMPROVEMENT = 0.25;

export function baselineClause({ runs, worse, drift, blind, changes = [] }: Baseline): string {
  if (runs.length === 0) return "there was no baseline";
  if (worse.length === 0 && drift?.[0] !== undefined)
    return `${figureName(drift[0])} has become ${worseText(drift[0])} over several runs`;
  const against = `worse than ${counted(runs.length, "baseline")}`;
  if (worse.length > 0) return against;
  const gains = byInterest(changes.filter((one) => !one.isWorse && sizeOf(one) >= LARGE_IMPROVEMENT));
  const gain = gains.find(isClear);
  if (gain !== undefined) return `no ${against}, and ${plainText(gain)}`;
  if (!blind) return `no ${against}`;
  const doubt = "the baselines are too few or too noisy to show even a 2x slowdown";
  const seeming = gains.find((one) => !isOfPart(one) && !isOfFailures(one));
  return seeming === undefined ? doubt : `${plainText(seeming)}, but ${doubt}`;
}

function worseText({ change, noise }: Regression): string {
  return change === null ? "worse" : `${sizeText(change, noise)} worse`;
}

export function baselineReasons({ baseline }: Summary): Reason[] {
  if (baseline?.result === "incomplete" && baseline.first)
    return advised(
      "there was no baseline",
      "this run becomes the baseline if nothing else is wrong, so run the test again",
    );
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

export function failedRequests(summary: Summary): Reason[] {
  const { requests, errors, failures = [] } = summary;
  if (requests.failed === 0) return [];
  const share = `${requests.failed} of ${counted(requests.total, nounOf(summary))}`;
  const timeouts = errorCount(summary, "timeout");
  if (timeouts >= requests.failed) {
    const shared = commonClause(failures.filter(({ kind }) => kind === "timeout"));
    const isOfAgents = periodsOf(summary).some(({ kind }) => kind === "unreachable");
    return plain(`${isOfAgents ? `${share} timed out` : `the target did not answer ${share}`}${shared}`);
  }
  const ofRequests = failures.filter(({ kind }) => kind === "status" || errors.some((error) => error.kind === kind));
  const totalOf = (same: readonly Failure[]): number => same.reduce((sum, { count }) => sum + count, 0);
  const [first] = [...Map.groupBy(ofRequests, causeKeyOf).values()].sort((a, b) => totalOf(b) - totalOf(a))[0] ?? [];
  const top = first && rootOf(first, failures);
  const shared = commonClause(withSameCause(top, failures));
  if (top?.kind === "missing_capture") {
    const text = `${top.name} did not capture ${top.reason}, so ${share} failed${shared}`;
    return [{ text, brief: `${top.name} did not capture ${variableOf(top)}${shared}` }];
  }
  const text = `${share} failed${top ? `, most often with ${causeOf(top)}${shared}` : ""}`;
  return [{ text, brief: text.length > MAX_QUOTED_CHARS ? `${share} failed` : text, clause: `${share} failed` }];
}

/** Names the measured calls that have failed although their requests may not have. The totals leave those calls out. */
export function failedCalls(summary: Summary): Reason[] {
  const first = summary.failures?.find(({ kind }) => kind === "call");
  const rate = summary.metrics["call_failed"];
  if (first === undefined || rate?.type !== "rate") return [];
  const brief = `${rate.passes} of ${counted(rate.passes + rate.fails, "call")} failed`;
  return [
    {
      text: `${brief}, most often with error "${first.reason}"${commonClause(withSameCause(first, summary.failures))}`,
      brief,
    },
  ];
}

/** Names the check that has failed most, with its step. Checks that a crossed threshold names come first. */
export function failedChecks(summary: Summary): Reason[] {
  const failed = Object.entries(summary.checks).filter(([, { fails }]) => fails > 0);
  if (failed.length === 0) return [];
  const selectors = summary.thresholds.filter((one) => isFailing(one) && baseName(one.metric) === "checks");
  const isSelected = (name: string): number => Number(selectors.some(({ metric }) => metric.includes(`check:${name}`)));
  const [[name, { fails }]] = failed.sort(
    ([a, ofA], [b, ofB]) => isSelected(b) - isSelected(a) || ofB.fails - ofA.fails,
  ) as [(typeof failed)[number]];
  // A plan's check has its step in its name already.
  const steps = (summary.failures ?? []).filter((one) => one.kind === "check" && one.reason === name && one.name);
  const [step, ...others] = new Set(steps.map((one) => one.name));
  const where = step === undefined ? "" : ` ${others.length > 0 ? "most often " : ""}at ${endpointText(step, summary)}`;
  const more = failed.length > 1 ? `, and ${counted(failed.length - 1, "other check")} failed` : "";
  // A plan's check has its step's name before its own.
  const own = (summary.failures ?? []).filter(
    (one) => one.kind === "check" && [one.reason, `${one.name}: ${one.reason}`].includes(name),
  );
  const shared = commonClause(own);
  const text = `the check "${briefName(name)}" failed ${timesText(fails)}${where}${shared}${more}`;
  return [{ text, brief: text, clause: `${counted(failed.length, "check")} failed` }];
}
