// Provides pure functions on the part of a run record that holds the renewals of the setup's result.

import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { MIN_RENEWAL_TIMEOUT_MS, RENEWAL_RETRY_MS, RENEWAL_SLACK_MS } from "../limits.ts";
import type { PhaseRecord, Renewal, RunControl, RunRecord } from "../records.ts";

/** Returns what VUs and the teardown get: the newest renewed value, or else the result of the setup. */
export function setupDataOf({ setup, renewal }: Pick<RunControl, "setup" | "renewal">): string | null {
  return renewal?.value === undefined ? (setup?.result?.data ?? null) : renewal.value.data;
}

/**
 * A renewal that hangs must be given up while the old value is still good, so its timeout is about one interval. A setup
 * that is slow by nature gets more.
 */
export function renewalTimeoutMs({ spec: { plan }, control: { setup } }: RunRecord): number {
  const setupMs = (setup?.result?.endedAtMs ?? 0) - (setup?.beganAtMs ?? 0);
  const wantedMs = Math.ceil(Math.max(plan.renewEveryMs!, MIN_RENEWAL_TIMEOUT_MS, 3 * setupMs));
  return Math.min(phaseTimeoutMs(plan, "renew")!, wantedMs);
}

/**
 * Returns when the next attempt is due. An interval counts from the beginning of an attempt, because a token's life begins
 * during it. After failures, the pause doubles up to the interval.
 */
export function renewalDueMs(run: RunRecord, isLost: (member: string) => boolean): number {
  const { setup, renewal } = run.control;
  const everyMs = run.spec.plan.renewEveryMs!;
  const { attempt, member, beganAtMs, result } = renewal?.latest ?? setup!;
  if (result === undefined) return isLost(member) ? beganAtMs : beganAtMs + renewalTimeoutMs(run) + RENEWAL_SLACK_MS;
  if (result.outcome === "passed") return beganAtMs + everyMs;
  const failures = attempt - (renewal?.value?.attempt ?? 0);
  return result.endedAtMs + Math.min(everyMs, RENEWAL_RETRY_MS * 2 ** (failures - 1));
}

export function withAttempt(renewal: Renewal | undefined, member: string, beganAtMs: number): Renewal {
  const latest = { attempt: (renewal?.latest.attempt ?? 0) + 1, member, beganAtMs };
  return { passed: 0, failed: 0, error: "", ...renewal, latest };
}

/** Returns the renewal after an attempt has ended. Only `value` holds the data, so that a frame carries it once. */
export function withResult(renewal: Renewal, ended: Required<PhaseRecord>): Renewal {
  const { attempt, beganAtMs, result } = ended;
  const latest = { ...ended, result: { ...result, data: null } };
  if (result.outcome === "aborted") return { ...renewal, latest };
  if (result.outcome === "failed") return { ...renewal, latest, failed: renewal.failed + 1, error: result.error };
  return { ...renewal, latest, passed: renewal.passed + 1, value: { attempt, beganAtMs, data: result.data } };
}

/** Merges each part by itself, so that an attempt which has begun or failed never hides a newer value. */
export function mergeRenewals(a: Renewal | undefined, b: Renewal | undefined): Renewal | undefined {
  if (a === undefined || b === undefined || a === b) return a ?? b;
  const { latest } = higher(a, b, ({ latest: one }) => [one.attempt, one.beganAtMs, one.member, one.result ? 1 : 0]);
  const { value } = higher(a, b, (one) => [one.value?.attempt ?? 0, one.value?.beganAtMs ?? 0, one.value?.data ?? ""]);
  const { failed, error } = higher(a, b, (one) => [one.failed, one.error]);
  return { latest, passed: Math.max(a.passed, b.passed), failed, error, ...(value && { value }) };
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
