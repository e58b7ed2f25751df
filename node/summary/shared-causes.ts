// Finds the failures that only follow from another, so that a report can name their cause, and name it once.

import type { Common, Example, Failure, Summary } from "../core/summary-type.ts";
import { MAX_EXAMPLES } from "../metrics/series/example.ts";
import { NEARLY_ALL } from "../metrics/series/spread.ts";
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

export const causeKeyOf = ({ kind, status, reason }: Failure): string => `${kind} ${status} ${reason}`;

const totalOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0);
const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

function fits(example: Example, { agent, zone, instance, row, vu }: Omit<Common, "count">): boolean {
  return (
    // An example does not have its zone, so it is known to be in one only through its agent.
    (agent === undefined ? zone === undefined : agent === example.agent) &&
    (instance === undefined || instance === (example.instance ?? example.address)) &&
    (row === undefined || (example.rows ?? []).some(({ file, line }) => file === row.file && line === row.line)) &&
    (vu === undefined || vu === example.vu)
  );
}

/** Returns what nearly all of several failures share. One that was too rare to tell counts with its examples that fit. */
function commonOf(all: readonly Failure[]): Common | undefined {
  const commons = all.flatMap(({ common }) => common ?? []);
  const agreed = Object.entries(commons[0] ?? {}).filter(
    ([field, value]) => field !== "count" && commons.every((one) => isSame(one[field as keyof Common], value)),
  );
  if (agreed.length === 0) return undefined;
  const shared: Omit<Common, "count"> = Object.fromEntries(agreed);
  const count = totalOf(
    all.map(({ common, examples = [] }) => common?.count ?? examples.filter((one) => fits(one, shared)).length),
  );
  return count >= NEARLY_ALL * totalOf(all.map((one) => one.count)) ? { ...shared, count } : undefined;
}

/** Makes one failure of several, which must not be none. */
export function sumOf(all: readonly Failure[]): Failure {
  const { common: _common, ...first } = all[0]!;
  const times = all.flatMap(({ firstAt, lastAt }) => [firstAt ?? [], lastAt ?? []].flat()).sort();
  const examples = all.flatMap((one) => one.examples ?? []).sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  const common = commonOf(all);
  const names = all.map(({ name }) => name);
  return {
    ...first,
    name: firstNames(names, MAX_NAMED_STEPS),
    count: totalOf(all.map(({ count }) => count)),
    ...(times.length > 0 && { firstAt: times[0]!, lastAt: times.at(-1)! }),
    ...(examples.length > 0 && { examples: examples.slice(0, MAX_EXAMPLES) }),
    ...(common && { common }),
  };
}

/** Returns the failures that have the same cause as this one, at any step. */
export function withSameCause(failure: Failure | undefined, all: readonly Failure[] = []): Failure[] {
  return failure === undefined ? [] : all.filter((one) => causeKeyOf(one) === causeKeyOf(failure));
}

/**
 * Sums the failures that several steps have for one cause, such as a wrong token, and leaves out what follows from them.
 * `isExplained` says whether a check has failed, or never run, only for such a cause.
 */
export function withEachCauseOnce(summary: Summary): { summary: Summary; isExplained(check: string): boolean } {
  const { failures = [], failedCaptures = {}, checks, steps } = summary;
  const roots = failures.filter((one) => rootOf(one, failures) === one);
  // Failures stay apart if their sum would no longer say what some of them share.
  const groups = [...Map.groupBy(roots, causeKeyOf).values()].filter(
    (all) => all.length > 1 && (all.every(({ common }) => common === undefined) || commonOf(all) !== undefined),
  );
  const shared = new Set(groups.flat());
  if (shared.size === 0) return { summary, isExplained: () => false };
  const { folded = [], kept = [] } = Object.groupBy(failures, (one) =>
    shared.has(rootOf(one, failures)) ? "folded" : "kept",
  );
  const sums = groups.map(sumOf);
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
