// Finds the failures that only follow from another, so that a report can name their cause, and name it once.

import type { Failure, Summary } from "../core/summary-type.ts";
import { firstNames } from "./format.ts";

const MAX_NAMED_STEPS = 3;

export const variableOf = ({ reason }: Failure): string => reason.split(",")[0]!;

/** Returns the failure that has led to this one, or the failure itself. */
export function rootOf(failure: Failure, all: readonly Failure[]): Failure {
  const { kind, name, status, reason } = failure;
  // A request that lacks a variable is not at fault, but the earlier step whose capture found nothing.
  const used = kind === "capture" ? (/\{\{(.*)\}\}/.exec(reason)?.[1]?.split(/\W+/) ?? []) : [];
  const missing = all.find((one) => one.kind === "missing_capture" && used.includes(variableOf(one)));
  if (missing !== undefined) return rootOf(missing, all);
  if (kind !== "missing_capture" && kind !== "check") return failure;
  return all.find((one) => one.kind === "status" && one.name === name && one.status === status) ?? failure;
}

/**
 * Sums the failures that several steps have for one cause, such as a wrong token, and leaves out what follows from them.
 * `isExplained` says whether a check has failed, or never run, only for such a cause.
 */
export function withEachCauseOnce(summary: Summary): { summary: Summary; isExplained(check: string): boolean } {
  const { failures = [], failedCaptures = {}, checks, steps } = summary;
  const roots = failures.filter((one) => rootOf(one, failures) === one);
  const groups = [...Map.groupBy(roots, ({ kind, status, reason }) => `${kind} ${status} ${reason}`).values()];
  const shared = new Set(groups.filter(({ length }) => length > 1).flat());
  if (shared.size === 0) return { summary, isExplained: () => false };
  const { folded = [], kept = [] } = Object.groupBy(failures, (one) =>
    shared.has(rootOf(one, failures)) ? "folded" : "kept",
  );
  const sums = groups
    .filter(({ length }) => length > 1)
    .map((all) => ({
      ...all[0]!,
      name: firstNames(
        all.map(({ name }) => name),
        MAX_NAMED_STEPS,
      ),
      count: all.reduce((sum, { count }) => sum + count, 0),
    }));
  const captures = new Set(folded.map(({ name, reason }) => `${name}: ${reason}`));
  const isExplained = (check: string): boolean => {
    if (kept.some(({ kind, reason }) => kind === "check" && reason === check)) return false;
    if (checks[check]!.passes + checks[check]!.fails === 0)
      return Object.values(steps).some(({ requests }) => requests === 0);
    return folded.some(
      ({ name, kind, reason }) => check.startsWith(`${name}: `) || (kind === "check" && reason === check),
    );
  };
  const isListed = (kind: string): boolean => kind !== "capture" || kept.some((one) => one.kind === kind);
  return {
    summary: {
      ...summary,
      failures: [...sums, ...kept],
      failedCaptures: Object.fromEntries(Object.entries(failedCaptures).filter(([name]) => !captures.has(name))),
      errors: summary.errors.filter(({ kind }) => isListed(kind)),
    },
    isExplained,
  };
}
