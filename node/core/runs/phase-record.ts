// Provides pure functions on the parts of a run record that concern its preparation, its setup and its teardown.

import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { hasDependents } from "../../plan/schedule/sequence.ts";
import type { Plan } from "../../plan/types.ts";
import { MAX_ABSENCES } from "../limits.ts";
import type { Absence, MemberId, PhaseRecord, RunControl, RunRecord, RunSpec } from "../records.ts";
import { mergeRenewals, renewalText } from "./renewal-record.ts";
import { mergeStarts, startsText } from "./sequence-record.ts";

const mayUseSecrets = new WeakMap<Plan, boolean>();

/**
 * Returns whether an agent needs more than the plan text for a run: code, files, a setup, a teardown, secrets,
 * the starts of scenarios or its turn. A false match of `secret.` in the text is harmless, because every agent is then ready at once.
 */
export function needsPreparation({ plan, document }: Pick<RunSpec, "plan" | "document">): boolean {
  if (plan.hasCode || (plan.files ?? plan.setup ?? plan.teardown) !== undefined || hasDependents(plan)) return true;
  if (plan.start.queue) return true;
  return mayUseSecrets.getOrInsertComputed(plan, () => /\bsecret\./.test(document));
}

/**
 * Returns whether a run has got far enough to need its teardown. As in k6, there is no teardown after a setup that did
 * not pass. A run that was withdrawn as a duplicate leaves the teardown to the run that remains.
 */
export function needsTeardown({ spec, control }: RunRecord): boolean {
  if (phaseTimeoutMs(spec.plan, "teardown") === null || control.stopAtMs === spec.publishedAtMs) return false;
  return control.startAtMs !== null || control.setup?.result?.outcome === "passed";
}

/** Returns the number of characters that a run adds to a frame. */
export function recordLength({ spec, control }: RunRecord): number {
  const absences = (control.absences ?? []).reduce((sum, { member }) => sum + member.length + 16, 0);
  const decisions = (control.decisions ?? []).reduce((sum, { misses = [] }) => sum + 40 + 30 * misses.length, 0);
  const data = (control.setup?.result?.data?.length ?? 0) + (control.renewal?.value?.data?.length ?? 0);
  const unreadable = (control.unreadable ?? []).reduce((sum, one) => sum + one.member.length + one.reason.length, 0);
  return spec.document.length + data + absences + decisions + unreadable;
}

/**
 * Returns `winner`, which is `a` or `b`, with the phases and absences of both. If the start times differ, the winner's
 * setup is kept with what follows from it, so that a late result cannot replace the one that the load already uses.
 */
export function withPhases(winner: RunControl, a: RunControl, b: RunControl): RunControl {
  const isSameStart = a.startAtMs === b.startAtMs && a.lineage === b.lineage;
  const setup = isSameStart ? betterAttempt(a.setup, b.setup) : winner.setup;
  const teardown = betterAttempt(a.teardown, b.teardown);
  const absences = mergeAbsences(a.absences, b.absences);
  const renewal = isSameStart ? mergeRenewals(a.renewal, b.renewal) : winner.renewal;
  const starts = isSameStart ? mergeStarts(a.starts, b.starts) : winner.starts;
  const changed = Object.entries({ setup, teardown, absences, renewal, starts }).filter(
    ([key, value]) => value !== winner[key as keyof RunControl],
  );
  return changed.length === 0 ? winner : { ...winner, ...Object.fromEntries(changed) };
}

/** Prefers an attempt that passed, then one that has any result, then the later attempt. */
function betterAttempt(a: PhaseRecord | undefined, b: PhaseRecord | undefined): PhaseRecord | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const rank = ({ result }: PhaseRecord): number => (result === undefined ? 0 : result.outcome === "passed" ? 2 : 1);
  const order = rank(a) - rank(b) || a.attempt - b.attempt;
  if (order !== 0) return order > 0 ? a : b;
  return attemptText(a) <= attemptText(b) ? a : b;
}

type Absences = readonly Absence[] | undefined;

/** Merges the periods in which members were not ready. Each member keeps one period, with the earliest start and end. */
export function mergeAbsences(a: Absences, b: Absences): Absences {
  if (a === undefined || b === undefined || a === b) return a ?? b;
  const merged = new Map<string, Absence>();
  for (const one of [...a, ...b]) {
    const { member, fromMs, untilMs } = merged.get(one.member) ?? one;
    merged.set(member, { member, fromMs: Math.min(fromMs, one.fromMs), untilMs: Math.min(untilMs, one.untilMs) });
  }
  return [...merged.values()].sort((left, right) => (left.member < right.member ? -1 : 1)).slice(0, MAX_ABSENCES);
}

/** Returns the members that are left out of a run at `atMs`. */
export function absentAt(absences: readonly Absence[], atMs: number): Set<MemberId> {
  return new Set(
    absences.filter(({ fromMs, untilMs }) => fromMs <= atMs && atMs < untilMs).map(({ member }) => member),
  );
}

/** Returns the members that were left out of a run as not ready, and have not been given any load since. */
export function neverReady({ control }: RunRecord): MemberId[] {
  return (control.absences ?? [])
    .filter(({ untilMs }) => untilMs === Number.POSITIVE_INFINITY)
    .map(({ member }) => member);
}

function attemptText(record: PhaseRecord | undefined): string {
  if (record === undefined) return "";
  const { attempt, member, beganAtMs, result } = record;
  return `${attempt} ${member} ${beganAtMs} ${result?.outcome} ${result?.endedAtMs}`;
}

/**
 * Returns a string that is equal for equal phases and absences, or "" if there are none. Agents compare its digest, so
 * the text is part of the protocol.
 */
export function phasesText({ setup, teardown, absences, abort, renewal, starts }: RunControl): string {
  if ((setup ?? teardown ?? absences ?? abort ?? starts) === undefined) return "";
  const absent = (absences ?? []).map(({ member, fromMs, untilMs }) => `${member} ${fromMs} ${untilMs}`);
  const text = `|${attemptText(setup)}|${attemptText(teardown)}|${absent.join()}|${abort?.cause} ${abort?.reason}`;
  return text + renewalText(renewal) + startsText(starts);
}
