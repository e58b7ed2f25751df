// Says in a few words how a run went, for the heading of a report.

import type { Summary } from "../../core/summary-type.ts";
import { periodsOf } from "../periods.ts";
import { lacksData, stateText } from "../state.ts";
import { warningsOf } from "./findings.ts";
import { judgementOf } from "./judge.ts";

export interface Outcome {
  readonly text: string;
  /** The tone is also a CSS class of the HTML page. It is empty if the outcome is neither good nor bad. */
  readonly tone: "good" | "warn" | "bad" | "";
}

export function outcomeOf(summary: Summary): Outcome {
  const { text, tone } = ownOutcomeOf(summary);
  return { text: summary.accepted ? `${text}, accepted` : text, tone };
}

function ownOutcomeOf(summary: Summary): Outcome {
  if (summary.partial) return { text: "partial", tone: "bad" };
  const outcome = judgementOf(summary);
  if (outcome === undefined) {
    const text = stateText(summary);
    return summary.noQuorum ? { text: `${text}, no quorum`, tone: "bad" } : { text, tone: "" };
  }
  if (outcome.result === "passed") return outcomeOfPass(summary);
  const label = outcome.findings.find(({ claim }) => claim !== null)?.label ?? outcome.result;
  return { text: label, tone: outcome.exitCode === 0 ? "warn" : "bad" };
}

/** A passed run is shown in green only if it has no warnings and was judged by thresholds or a baseline. */
function outcomeOfPass(summary: Summary): Outcome {
  const isJudged = !summary.thresholds.every(lacksData) || summary.baseline?.result === "passed";
  const text = isJudged ? "passed" : "finished";
  const topics = warningsOf(summary).map(({ topic }) => topic);
  if (topics.length === 0 && !periodsOf(summary).some(({ side }) => side === "target"))
    return { text, tone: isJudged ? "good" : "" };
  return { text: `${text} ${topics.includes("load changed") ? "at a changed load" : "with warnings"}`, tone: "warn" };
}
