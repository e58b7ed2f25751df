// Says in a few words how a run went, for the heading of a report.

import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { exitCode, hasEnded, whyRateNotMet } from "./exit-code.ts";
import { warningsOf } from "./warnings.ts";

export interface Outcome {
  readonly text: string;
  /** The tone is also a CSS class of the HTML page. It is empty if the outcome is neither good nor bad. */
  readonly tone: "good" | "warn" | "bad" | "";
}

const PHASES = { files: "preparing", setup: "running its setup", teardown: "running its teardown" };

/** Returns the state of a run, or the phase that it is in. */
export function stateText({ state, phase }: Summary): string {
  return phase === undefined ? state : PHASES[phase];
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
  const code = exitCode(summary);
  // If the command imitates another tool, such as Locust, `summary.outcome` follows that tool's rules.
  if (summary.outcome?.result === "passed") return outcomeOfPass(summary);
  if (summary.outcome?.result === "incomplete" && code === EXIT.pass) return { text: "finished", tone: "warn" };
  if (summary.outcome !== undefined && code === EXIT.pass) return { text: "failed", tone: "bad" };
  return code === EXIT.pass ? outcomeOfPass(summary) : { text: failureText(code, summary), tone: "bad" };
}

function failureText(code: number, summary: Summary): string {
  const { abort, teardown, baseline } = summary;
  switch (code) {
    case EXIT.thresholdsFailed:
    case EXIT.markedFailed:
      return "failed";
    case EXIT.scriptFailed:
    case EXIT.setupTimeout:
    case EXIT.teardownTimeout:
      return abort === undefined ? "teardown failed" : abort.cause === "setup" ? "setup failed" : "script failed";
    case EXIT.invalid:
      return "not started";
    case EXIT.abortedByThreshold:
      return abort !== undefined || teardown?.outcome === "aborted"
        ? "aborted by the script"
        : "aborted by a threshold";
    case EXIT.stoppedByPerson:
      return "stopped";
    default:
      if (summary.differences?.length) return "incomplete";
      return baseline?.result === "incomplete" && whyRateNotMet(summary) === null ? "not compared" : "rate not met";
  }
}

/** A run with exit code 0 is shown in green only if it has no warnings and was judged by thresholds or a baseline. */
function outcomeOfPass(summary: Summary): Outcome {
  const isJudged = summary.verdict !== "none" || summary.baseline?.result === "passed";
  const text = isJudged ? "passed" : "finished";
  const topics = warningsOf(summary).map(({ topic }) => topic);
  if (topics.length === 0) return { text, tone: isJudged ? "good" : "" };
  return { text: `${text} ${topics.includes("load changed") ? "at a changed load" : "with warnings"}`, tone: "warn" };
}
