// Provides pure functions on the part of a run record that holds the renewals of the setup's result.

import { MAX_RENEWAL_WAIT_MS, phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { RENEWAL } from "../limits.ts";
import type { PhaseRecord, Renewal, RunControl, RunRecord } from "../records.ts";

/** Returns what VUs and the teardown get: the newest renewed value, or else the result of the setup. */
export function setupDataOf({ setup, renewal }: Pick<RunControl, "setup" | "renewal">): string | null {
  return renewal?.value === undefined ? (setup?.result?.data ?? null) : renewal.value.data;
}

/** Returns when the attempt began that has returned the newest value. A token's life begins during it. */
export function setupDataAtMs({ setup, renewal }: RunControl): number {
  return (renewal?.value ?? setup!).beganAtMs;
}

/**
 * An attempt that hangs must be given up while the old value is still good, and in time for another agent to try. So the
 * timeout is a part of the interval at first, and grows in case the login has only become slow.
 */
export function renewalTimeoutMs({ spec: { plan }, control }: RunRecord): number {
  const ofInterval = plan.renewEveryMs! * Math.min(1, attemptsSinceValue(control) * RENEWAL.timeoutFraction);
  const wantedMs = Math.ceil(Math.max(ofInterval, RENEWAL.minTimeoutMs, 3 * setupMsOf(control)));
  return Math.min(phaseTimeoutMs(plan, "renew")!, wantedMs);
}

/** Returns when the next attempt is due. An interval counts from the beginning of an attempt, like the life of its token. */
export function renewalDueMs(run: RunRecord, isLost: (member: string) => boolean): number {
  const { control } = run;
  const everyMs = run.spec.plan.renewEveryMs!;
  const { member, beganAtMs, result } = control.renewal?.latest ?? control.setup!;
  if (result === undefined) return isLost(member) ? beganAtMs : beganAtMs + renewalTimeoutMs(run) + RENEWAL.slackMs;
  if (result.outcome === "passed") return isInDoubt(control) ? result.endedAtMs : beganAtMs + everyMs;
  const maxPauseMs = Math.max(RENEWAL.pauseMs, Math.min(RENEWAL.maxPauseMs, everyMs * RENEWAL.maxPauseFraction));
  return result.endedAtMs + Math.min(maxPauseMs, attemptsSinceValue(control) * RENEWAL.pauseMs);
}

/** Returns from when the newest value is overdue: once an attempt has failed, or a login as slow as the setup would be over. */
export function overdueFromMs({ spec: { plan }, control }: RunRecord): number {
  const everyMs = plan.renewEveryMs!;
  if (isInDoubt(control)) return setupDataAtMs(control);
  const underWay = control.renewal !== undefined && control.renewal.latest.result === undefined ? 1 : 0;
  const hasFailed = attemptsSinceValue(control) - underWay > 0;
  const usualMs = Math.max(RENEWAL.usualMs, Math.min(everyMs, 1.5 * setupMsOf(control)));
  return setupDataAtMs(control) + everyMs + (hasFailed ? 0 : usualMs);
}

/** Returns true while the start waits, because the setup's login may have failed, or is already older than the interval. */
export function awaitsFirstRenewal({ spec: { plan }, control }: RunRecord, nowMs: number): boolean {
  const { setup, renewal } = control;
  if (plan.renewEveryMs === undefined || setup?.result === undefined || renewal?.value !== undefined) return false;
  const isDue = isInDoubt(control) || nowMs >= setup.beganAtMs + plan.renewEveryMs;
  return isDue && nowMs < setup.result.endedAtMs + MAX_RENEWAL_WAIT_MS;
}

function isInDoubt({ setup, renewal }: RunControl): boolean {
  return renewal?.value === undefined && setup?.result?.outcomes?.isInDoubt === true;
}

function attemptsSinceValue({ renewal }: RunControl): number {
  return (renewal?.latest.attempt ?? 0) - (renewal?.value?.attempt ?? 0);
}

function setupMsOf({ setup }: RunControl): number {
  return (setup?.result?.endedAtMs ?? 0) - (setup?.beganAtMs ?? 0);
}

export function withAttempt(renewal: Renewal | undefined, member: string, beganAtMs: number): Renewal {
  const latest = { attempt: (renewal?.latest.attempt ?? 0) + 1, member, beganAtMs };
  return { passed: 0, failed: 0, error: "", ...renewal, latest };
}

/** Returns the renewal after an attempt has ended. Only `value` holds the data, so that a frame carries it once. */
export function withResult(renewal: Renewal, ended: Required<PhaseRecord>): Renewal {
  const { attempt, member, beganAtMs, result } = ended;
  const latest = { ...ended, result: { ...result, data: null } };
  // `test.abort()` after a failed login means that the test cannot begin, but a running one still has its value.
  if (result.outcome !== "passed")
    return { ...renewal, latest, failed: renewal.failed + 1, error: result.error, failedOn: member };
  return { ...renewal, latest, passed: renewal.passed + 1, value: { attempt, beganAtMs, data: result.data } };
}

/** Merges each part by itself, so that an attempt which has begun or failed never hides a newer value. */
export function mergeRenewals(a: Renewal | undefined, b: Renewal | undefined): Renewal | undefined {
  if (a === undefined || b === undefined || a === b) return a ?? b;
  const { latest } = higher(a, b, ({ latest: one }) => [one.attempt, one.beganAtMs, one.member, one.result ? 1 : 0]);
  const { value } = higher(a, b, (one) => [one.value?.attempt ?? 0, one.value?.beganAtMs ?? 0, one.value?.data ?? ""]);
  const { failed, error, failedOn } = higher(a, b, (one) => [one.failed, one.error, one.failedOn ?? ""]);
  return {
    latest,
    passed: Math.max(a.passed, b.passed),
    failed,
    error,
    ...(failedOn && { failedOn }),
    ...(value && { value }),
  };
}

function higher(a: Renewal, b: Renewal, keyOf: (one: Renewal) => readonly (number | string)[]): Renewal {
  const [left, right] = [keyOf(a), keyOf(b)];
  const at = left.findIndex((part, i) => part !== right[i]);
  return at < 0 || left[at]! > right[at]! ? a : b;
}

export function renewalText(renewal: Renewal | undefined): string {
  if (renewal === undefined) return "";
  const { latest, value, passed, failed, error } = renewal;
  const attempt = `${latest.attempt} ${latest.member} ${latest.beganAtMs} ${latest.result?.outcome}`;
  return `|${attempt} ${value?.attempt} ${value?.beganAtMs} ${passed} ${failed} ${error}`;
}
