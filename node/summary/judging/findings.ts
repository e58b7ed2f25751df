// Applies the rules of the verdict to a summary.

import type { Finding, Summary } from "../../core/summary-type.ts";
import { DENIALS } from "./denials.ts";
import { HARMLESS } from "./harmless.ts";
import { MAX_QUOTED_CHARS, type Reason, type Subject } from "./reason.ts";
import type { OfCommand, Rule } from "./rule.ts";

export const RULES: readonly Rule[] = [...DENIALS, ...HARMLESS];

/** A finding, with what the verdict needs in order to choose its reasons and its headline. */
export interface Found {
  readonly rule: Rule;
  readonly finding: Finding;
  readonly about: readonly Subject[];
  /** The short forms for the headline of a run that has not passed, and of one that has. `clause` may be empty. */
  readonly brief: string;
  readonly clause: string;
}

export interface Warning {
  readonly topic: string;
  readonly text: string;
}

/** Returns what the rules find, the most serious first. A warning is harmless only if no rule denies a claim with it. */
export function find(summary: Summary, command: OfCommand = {}, rules = RULES): Found[] {
  const all = rules.flatMap((rule) => rule.find(summary, command).map((one) => foundBy(rule, one, summary)));
  const denying = new Set(
    all.flatMap(({ finding }) => (finding.claim !== null && finding.warning ? finding.topic : [])),
  );
  return all.filter(({ finding }) => finding.claim !== null || !denying.has(finding.topic));
}

function foundBy(rule: Rule, given: string | Reason, summary: Summary): Found {
  const { topic, claim, clause, warning, isNamed } = rule;
  const reason: Partial<Reason> & Pick<Reason, "text"> = typeof given === "string" ? { text: given } : given;
  const text = isNamed ? warningText({ topic, text: reason.text }) : reason.text;
  const brief = reason.brief ?? (isNamed && text.length > MAX_QUOTED_CHARS ? topic : text);
  const finding: Finding = {
    topic,
    claim,
    text,
    ...(rule.claim !== null && { exitCode: reason.exitCode ?? rule.exitCode, label: reason.label ?? rule.label }),
    ...(rule.claim !== null && rule.strict && { strict: true }),
    ...(warning !== undefined && { warning: warning === true ? reason.text : warning(summary) }),
  };
  return {
    rule,
    finding,
    about: reason.about ?? rule.about ?? ["unknown"],
    brief,
    clause: typeof clause === "function" ? clause(summary) : (clause ?? reason.clause ?? brief),
  };
}

/** Returns the findings of the run's outcome. A run that has not ended has none yet, so its findings are those of now. */
export function findingsOf(summary: Summary): readonly Finding[] {
  return summary.outcome?.findings ?? find(summary).map(({ finding }) => finding);
}

/** Returns the findings by which a run has not passed, apart from its baselines. */
export function denialsOf(summary: Summary): Finding[] {
  return findingsOf(summary).filter(({ claim, topic }) => claim !== null && topic !== "baseline");
}

/** Returns the warnings, the most serious last, where a terminal shows them beside the verdict. */
export function warningsOf(summary: Summary): Warning[] {
  const all = findingsOf(summary).flatMap(({ topic, warning }) =>
    warning === undefined ? [] : { topic, text: warning },
  );
  return [...Map.groupBy(all, ({ topic }) => topic).values()].reverse().flat();
}

export function warningText({ topic, text }: Warning): string {
  return `${topic}: ${text}`;
}
