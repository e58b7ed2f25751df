// Judges a run that has ended. The result is stored in the summary as its `outcome`, and reports only print that.

import { EXIT } from "../../common/errors.ts";
import type { Finding, Outcome, Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../state.ts";
import { denialsOf, find, findingsOf, type Found, RULES } from "./findings.ts";
import { HAPPENED } from "./happened.ts";
import { JOINED } from "./harmless.ts";
import { headlineOf, headlineOfPass } from "./headline.ts";
import type { OfCommand, Weight } from "./rule.ts";

/** These exit codes mean that the target was not tested as planned, so the run has neither passed nor failed. */
const INCOMPLETE: readonly number[] = [
  EXIT.pass,
  EXIT.invalid,
  EXIT.stoppedByPerson,
  EXIT.rateNotMet,
  EXIT.unreachable,
];

/** Gives its `outcome` to the summary of a run that has ended or is partial. */
export function withOutcome(summary: Summary, command: OfCommand = {}, rules = RULES): Summary {
  if (!hasEnded(summary) && !summary.partial) return summary;
  const isStopPlanned = command.isStopPlanned === true && summary.state === "stopped";
  const judged: Summary = isStopPlanned ? { ...summary, state: "finished", stoppedByTest: true } : summary;
  return { ...summary, outcome: outcomeFrom(find(judged, { ...command, isStopPlanned }, rules), summary) };
}

/** Tells a command that the run is not its own. That is no part of the stored verdict, which every command shares. */
export function asJoined(summary: Summary): Summary {
  const outcome = judgementOf(summary)!;
  const [{ finding, clause }] = find(summary, { hasJoined: true }, [JOINED]) as [Found];
  const told = { headline: `${outcome.headline}; ${clause}`, findings: [...outcome.findings, finding] };
  return { ...summary, outcome: { ...outcome, ...told } };
}

function outcomeFrom(all: readonly Found[], summary: Summary): Outcome {
  const deciding = all.find(({ finding }) => finding.claim !== null)?.finding;
  const result = deciding === undefined ? "passed" : resultOf(deciding);
  const reasons = result === "passed" ? [] : reasonsAmong(all, result);
  const findings = all
    .filter(({ rule }) => rule.topic !== HAPPENED)
    .map((one): Finding => (reasons.includes(one) ? { ...one.finding, reason: true } : one.finding));
  return {
    result,
    exitCode: deciding?.exitCode ?? EXIT.pass,
    reasons: reasons.map(({ finding }) => finding.text),
    headline: result === "passed" ? headlineOfPass(all, summary) : headlineOf(reasons, summary),
    findings,
  };
}

/** A test may set any exit code itself, so what denies that the target served the load is told by its label too. */
function resultOf({ exitCode, label }: Finding): "failed" | "incomplete" {
  return INCOMPLETE.includes(exitCode!) && label !== "failed" ? "incomplete" : "failed";
}

/** Returns the findings that say why a run has not passed. Each cause is named once. */
function reasonsAmong(all: readonly Found[], result: Outcome["result"]): Found[] {
  const leftOut = new Set<Weight>(result === "failed" ? ["doubt", "untested"] : ["doubt", "cause of failure"]);
  const reasons = new Map<string, Found>();
  const subjects = new Set<string>();
  // A rule does not explain its own further findings.
  for (const [{ weight, claim, explains = [] }, ofRule] of Map.groupBy(all, ({ rule }) => rule)) {
    if (leftOut.has(weight)) continue;
    for (const one of ofRule) {
      if (weight === "cause of failure" && !one.about.some((subject) => subjects.has(subject))) continue;
      reasons.getOrInsert(one.finding.text, one);
      if (claim !== null) for (const subject of one.about) subjects.add(subject);
    }
    for (const each of explains) leftOut.add(each);
  }
  return [...reasons.values()];
}

/** Returns the outcome of a run that has ended. Only a summary that comes straight from the core still has to be judged. */
export function judgementOf(summary: Summary): Outcome | undefined {
  return summary.outcome ?? withOutcome(summary).outcome;
}

/** Returns the exit code of `run`, `publish` and `watch` for a run that has ended or whose summary is partial. */
export function exitCode(summary: Summary): number {
  return judgementOf(summary)?.exitCode ?? EXIT.pass;
}

/** Returns the exit code without the strict rules and the baselines, from which k6 and the other tools get theirs. */
export function lenientExitCode(summary: Summary): number {
  return denialsOf(summary).find(({ strict }) => !strict)?.exitCode ?? EXIT.pass;
}

/** Returns the exit code that the comparison gives a run that its own tool has passed. */
export function baselineCode(summary: Summary): number {
  return findingsOf(summary).find(({ claim, topic }) => claim !== null && topic === "baseline")?.exitCode ?? EXIT.pass;
}
