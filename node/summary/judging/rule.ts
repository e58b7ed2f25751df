// Defines what a rule of the verdict is.
//
// A pipeline reads only the exit code, and a person the first word. So whatever a rule notices must either deny one of the
// four claims that a passed run makes, or say why the run can be believed all the same. The types allow nothing else.

import type { Claim, Period, Summary } from "../../core/summary-type.ts";
import type { Reason, Subject } from "./reason.ts";

export const CLAIMS: Readonly<Record<Claim, string>> = {
  test: "the test ran as written",
  load: "the load was sent",
  target: "the target served it",
  thresholds: "the thresholds saw the run",
};

/** What only the command that follows a run can know. */
export interface OfCommand {
  /** The conditions that the command has judged itself and found unmet, such as those of Artillery's `ensure`. */
  readonly unmet?: readonly (Pick<Reason, "text" | "about" | "label"> & { readonly exitCode: number })[];
  /** True if a stop is the usual end of the test, as it is under Locust. The run then counts as finished. */
  readonly isStopPlanned?: boolean;
  /** True if the command has found the run, and not started it. */
  readonly hasJoined?: boolean;
}

/**
 * - "decides": the first such finding gives the exit code.
 * - "untested": the same, but a failure and most other findings explain it, so that it is then no reason of its own.
 * - "cause": one more reason if the run does not pass, and a doubt if it does.
 * - "cause of failure": the same, but only for a FAILED run, and only if it concerns what has decided that.
 * - "doubt": never a reason, but the headline of a passed run mentions it.
 */
export type Weight = "decides" | "untested" | "cause" | "cause of failure" | "doubt";

export type OfSummary<T> = T | ((summary: Summary) => T);

interface Common {
  readonly topic: string;
  /** Says for the manual when the rule applies. */
  readonly when: string;
  find(summary: Summary, command: OfCommand): readonly (string | Reason)[];
  /** What the findings are about, unless they say so themselves. */
  readonly about?: readonly Subject[];
  /** Replaces the brief form in the headline of a passed run. */
  readonly clause?: OfSummary<string>;
  /** If set, every report lists the findings under their topic. A function gives them another text there. */
  readonly warning?: true | ((summary: Summary) => string);
  /** Set if the text needs its topic in front of it, because it is the test's own message. */
  readonly isNamed?: true;
  /** The later findings that this one explains, so that they are no reasons of their own. */
  readonly explains?: readonly Weight[];
  /** A headline that names a period of one of these kinds leaves the finding out, unless it has decided the run. */
  readonly toldBy?: readonly Period["kind"][];
}

export interface DenyingRule extends Common {
  readonly claim: Claim;
  readonly weight: "decides" | "untested";
  readonly exitCode: number;
  /** The few words with which a list of runs shows a run that this rule has decided. */
  readonly label: string;
  /** Set if k6, Locust, Artillery and JMeter have no such rule, so that it is left out of their exit codes. */
  readonly strict?: true;
}

export interface HarmlessRule extends Common {
  readonly claim: null;
  readonly weight: "cause" | "cause of failure" | "doubt";
  /** Says for the manual why a run with this finding can still be believed. */
  readonly harmless: string;
}

export type Rule = DenyingRule | HarmlessRule;

export const onlyIf =
  (applies: (summary: Summary) => boolean, find: Rule["find"]): Rule["find"] =>
  (summary, command) =>
    applies(summary) ? find(summary, command) : [];
