// Writes the first line of a verdict: what has decided the run, or the evidence if it has passed.

import type { Period, Summary } from "../../core/summary-type.ts";
import { counted } from "../format.ts";
import { nounOf } from "../metrics.ts";
import { periodsOf } from "../periods.ts";
import { hasHeld, lacksData, ownThresholds } from "../state.ts";
import { baselineClause } from "./causes.ts";
import type { Found } from "./findings.ts";
import { HAPPENED, headlinePeriods, missedIn } from "./happened.ts";
import type { Subject } from "./reason.ts";

/** A headline has this many reasons, or this many doubts if the run has passed. Lesser ones follow in the report. */
const MAX_REASONS = 3;
const MAX_DOUBTS = 2;

/** Says for each subject whether a period can have caused it. */
const CAN_CAUSE: Readonly<Record<Subject, (period: Period) => boolean>> = {
  failures: ({ kind }) => ["errors", "no_answer", "unreachable", "renewal"].includes(kind),
  checks: ({ kind }) => ["errors", "no_answer", "unreachable", "renewal"].includes(kind),
  times: ({ kind, detail }) =>
    ["slow", "slowing", "no_answer", "unreachable", "overloaded", "overlap"].includes(kind) || detail === "timeout",
  load: (period) => period.side !== "target" || hasCost(period) || period.withoutVu! > 0,
  unknown: () => true,
};

const hasCost = (period: Period): boolean => missedIn(period) > 0 || period.missedVuSeconds! > 0;

export function headlineOf(reasons: readonly Found[], summary: Summary): string {
  const own = reasons.filter(({ rule }) => rule.topic !== HAPPENED);
  const subjects = new Set(own.flatMap(({ rule, about }) => (rule.claim === null ? [] : about)));
  const causes = periodsOf(summary).filter((period) => subjects.values().some((one) => CAN_CAUSE[one](period)));
  const { named, clauses } = headlinePeriods(summary, causes, (period) => subjects.has("load") && hasCost(period));
  const briefs = own.filter((one, i) => i === 0 || !isToldBy(named, one)).map(({ brief }) => brief);
  return [...[...new Set(briefs)].slice(0, MAX_REASONS), ...clauses].join("; ");
}

export function headlineOfPass(all: readonly Found[], summary: Summary): string {
  const { requests, baseline } = summary;
  const { named, clauses } = headlinePeriods(summary, periodsOf(summary));
  const doubts = new Set(all.flatMap((one) => (one.clause === "" || isToldBy(named, one) ? [] : one.clause)));
  const comparison = baseline === undefined ? [] : [baselineClause(baseline)];
  for (const clause of comparison) doubts.delete(clause);
  const isClean = doubts.size === 0 && clauses.length === 0;
  return [
    [...heldTexts(summary), ...comparison].join("; ") || "no thresholds were set",
    ...clauses,
    ...[...doubts].slice(0, MAX_DOUBTS),
    ...(isClean && requests.total > 0 ? [`${counted(requests.total, nounOf(summary))}, none failed`] : []),
  ].join("; ");
}

function heldTexts(summary: Summary): string[] {
  const own = ownThresholds(summary);
  if (own.length === 0) return summary.thresholds.length === 0 ? [] : ["the default thresholds held"];
  const held = own.filter(hasHeld).length;
  const empty = own.filter(lacksData).length;
  const share = held === own.length ? "" : `${held} of `;
  return [`${share}${counted(own.length, "threshold")} held${empty === 0 ? "" : `, ${empty} had no data`}`];
}

function isToldBy(periods: readonly Period[], { rule }: Found): boolean {
  return periods.some(({ kind }) => rule.toldBy?.includes(kind));
}
