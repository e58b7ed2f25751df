// Judges the renewals of a trial by the tokens that the target received. It knows nothing of when or where the core retries.

import { EPOCH_MS } from "../agent/clock.ts";
import type { Outcome } from "./run.ts";
import type { Trial } from "./trial.ts";

/** The swarm may need this long to replace an agent or to get its quorum back. */
const RECOVERY_MS = 10_000;
/** The timeline counts whole seconds. */
const TIMELINE_ERROR_MS = 500;

/** Returns a description of everything that went wrong. */
export function tokenViolationsOf(trial: Trial, outcome: Outcome): string[] {
  const { world, summary, startAtMs, struck } = outcome;
  const { tokenLifeMs, takesMs, inTurn, unreachable, outage } = trial.login;
  const periods = (summary!.timeline ?? []).filter(({ kind }) => kind === "renewal");
  const expired = world.target.tokens
    .map(({ data, atMs }) => ({ ageMs: atMs - EPOCH_MS - Number(data), atMs }))
    .filter(({ ageMs }) => ageMs > tokenLifeMs);
  const isCovered = (atMs: number): boolean =>
    periods.some(({ atSeconds, seconds }) => {
      const intoMs = atMs - startAtMs - 1000 * atSeconds;
      return intoMs >= -TIMELINE_ERROR_MS && intoMs <= 1000 * seconds + TIMELINE_ERROR_MS;
    });
  const isServerFlawless = unreachable.length === 0 && inTurn.every((answer) => answer === "passed");
  const faults = [];
  const uncovered = expired.find(({ atMs }) => !isCovered(atMs));
  if (uncovered !== undefined)
    faults.push(`no period covers an expired token at ${Math.round(uncovered.atMs - startAtMs)} ms`);
  const avoidable = expired.find(({ atMs }) => couldHaveLoggedIn(trial, outcome, atMs - EPOCH_MS, isServerFlawless));
  if (avoidable !== undefined)
    faults.push(
      `a token of ${Math.round(avoidable.ageMs)} ms was sent at ${Math.round(avoidable.atMs - startAtMs)} ms`,
    );
  if (periods.length > 0 && isServerFlawless && outage === undefined && struck.length === 0)
    faults.push(`a period of renewal at ${periods[0]!.atSeconds} s has no cause, with a login of ${takesMs} ms`);
  return faults;
}

/** Load that resumes waits for a login only briefly, so a fault of the swarm is an excuse unless the first attempt passes quickly. */
function couldHaveLoggedIn({ plan, login }: Trial, { struck }: Outcome, atMs: number, isFlawless: boolean): boolean {
  const { tokenLifeMs, takesMs, outage } = login;
  const faults = struck.filter((one) => one.atMs < atMs && atMs - tokenLifeMs < one.untilMs + RECOVERY_MS);
  const mayHaveHitAttempt = faults.length > 1 && faults.at(-1)!.atMs > atMs - RECOVERY_MS;
  if (faults.length > 0 && !(isFlawless && takesMs < 3000 && !mayHaveHitAttempt)) return false;
  // An attempt that began during the outage may hang for an interval, and another is needed after it.
  const upSinceMs = atMs - plan.renewEveryMs! - 3 * takesMs - RECOVERY_MS / 2;
  return outage === undefined || atMs < outage.fromMs || outage.untilMs < upSinceMs;
}
