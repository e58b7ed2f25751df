// Says in a few words how a run went, for the heading of a report.

import type { Summary } from "../../core/summary-type.ts";
import { periodsOf } from "../periods.ts";
import { hasEnded, lacksData, stateText } from "../state.ts";
import { decidingOf, warningsOf } from "./findings.ts";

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
  if (!hasEnded(summary)) {
    const text = stateText(summary);
    return summary.noQuorum ? { text: `${text}, no quorum`, tone: "bad" } : { text, tone: "" };
  }
  // If the command imitates another tool, such as Locust, `summary.outcome` follows that tool's rules.
  if (summary.outcome?.result === "passed") return outcomeOfPass(summary);
  const deciding = decidingOf(summary);
  if (deciding !== undefined) return { text: deciding.label!, tone: "bad" };
  if (summary.outcome === undefined) return outcomeOfPass(summary);
  return summary.outcome.result === "incomplete" ? { text: "finished", tone: "warn" } : { text: "failed", tone: "bad" };
}

/** A run with exit code 0 is shown in green only if it has no warnings and was judged by thresholds or a baseline. */
function outcomeOfPass(summary: Summary): Outcome {
  const hasData = summary.thresholds.length === 0 || !summary.thresholds.every(lacksData);
  const isJudged = (summary.verdict !== "none" && hasData) || summary.baseline?.result === "passed";
  const text = isJudged ? "passed" : "finished";
  const topics = warningsOf(summary).map(({ topic }) => topic);
  if (topics.length === 0 && !periodsOf(summary).some(({ side }) => side === "target"))
    return { text, tone: isJudged ? "good" : "" };
  return { text: `${text} ${topics.includes("load changed") ? "at a changed load" : "with warnings"}`, tone: "warn" };
}
