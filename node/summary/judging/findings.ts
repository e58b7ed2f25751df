// Turns a summary into its findings. The verdict's word and headline, the warnings and the exit code are all read from them.

import { EXIT } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { MAX_QUOTED_CHARS } from "./reason.ts";
import { type Rule, RULES } from "./rules.ts";

export interface Finding extends Pick<Rule, "topic" | "weight" | "label" | "explains" | "toldBy"> {
  readonly exitCode: number;
  readonly text: string;
  /** The short forms for the headline of a run that has not passed, and of one that has. `clause` may be empty. */
  readonly brief: string;
  readonly clause: string;
  /** The text among a report's warnings, or null if the finding is not listed there. */
  readonly warning: string | null;
}

export interface Warning {
  readonly topic: string;
  readonly text: string;
}

/** Returns the findings, the most serious first. */
export function findingsOf(summary: Summary, rules = RULES): Finding[] {
  return rules.flatMap(({ find, clause, warning, isNamed, exitCode = EXIT.pass, when: _when, ...rule }) =>
    find(summary).map((found): Finding => {
      const own = typeof found === "string" ? found : found.text;
      const text = isNamed ? warningText({ topic: rule.topic, text: own }) : own;
      const whole = isNamed && text.length > MAX_QUOTED_CHARS ? rule.topic : text;
      const brief = typeof found === "string" ? whole : found.brief;
      return {
        ...rule,
        exitCode,
        text,
        brief,
        clause:
          typeof clause === "function"
            ? clause(summary)
            : (clause ?? (typeof found === "string" ? brief : (found.clause ?? brief))),
        warning: warning === undefined ? null : warning === true ? own : warning(summary),
      };
    }),
  );
}

const DECIDING = RULES.filter(({ weight }) => weight === "decides");

/** Returns the finding that gives the exit code. Agents ask this of every stored run, so the other rules are skipped. */
export function decidingOf(summary: Summary): Finding | undefined {
  return findingsOf(summary, DECIDING)[0];
}

/** Returns the exit code of `run`, `publish` and `watch` for a run that has ended or whose summary is partial. */
export function exitCode(summary: Summary): number {
  return decidingOf(summary)?.exitCode ?? EXIT.pass;
}

const OF_BASELINE = DECIDING.filter(({ topic }) => topic === "baseline");

/** Returns the exit code that the comparison gives a run that its own tool has passed. */
export function baselineCode(summary: Summary): number {
  return findingsOf(summary, OF_BASELINE)[0]?.exitCode ?? EXIT.pass;
}

const OF_WARNINGS = RULES.filter(({ warning }) => warning !== undefined).toReversed();

/** Returns the warnings, the most serious last, where a terminal shows them beside the verdict. */
export function warningsOf(summary: Summary): Warning[] {
  return findingsOf(summary, OF_WARNINGS).map(({ topic, warning }) => ({ topic, text: warning! }));
}

export function warningText({ topic, text }: Warning): string {
  return `${topic}: ${text}`;
}
