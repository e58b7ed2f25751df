// Warns if a flag for the load changes the proportions of a test's scenarios.

import { hasFixedIterations } from "../plan/schedule/iteration-shares.ts";
import { lastScenariosOf } from "../plan/schedule/sequence.ts";
import { hasVuTime, scaledVus } from "../plan/schedule/vu-time.ts";
import type { Plan, Scenario } from "../plan/types.ts";
import { isPaced, namesOf, peakOf, sharesOf } from "./overrides.ts";

/** Rounding may move each scenario's users by this fraction, so that no share of the load is off by 5 %. */
const MAX_ROUNDING = 0.02;

export const isNearlyExact = (whole: number, exact: number): boolean => Math.abs(whole / exact - 1) <= MAX_ROUNDING;

/** Returns a warning if --iterations or --vus, which replace the executors, cannot keep the mix. */
export function mixWarning(plan: Plan, iterations: number | null, vus: number | null): string | null {
  const [load, total] = [lastScenariosOf(plan), iterations ?? vus];
  if (total === null || load.length < 2) return null;
  const shares = sharesOf(total, load);
  const peaks = load.map(({ executor }) => peakOf(executor));
  const factor = total / peaks.reduce((a, b) => a + b, 0);
  // Users stand for rates, and iterations for users, only if all iterations take the same time, which nobody knows yet.
  const keepsUnit = load.every((one) => isPaced(one) === (iterations !== null));
  if (keepsUnit && shares.every((share, i) => isNearlyExact(share, factor * peaks[i]!))) return null;
  const [flag, noun] = iterations === null ? ["--vus", "users"] : ["--iterations", "iterations"];
  const divided = `it divides the ${noun} among ${namesOf(load)} as ${shares.join(" : ")}`;
  const advice = load.some(({ executor }) => hasFixedIterations(executor))
    ? ""
    : "; --factor multiplies the whole test";
  return `${flag} ${total} ${keepsUnit ? "changes" : "may change"} the test's mix, because ${divided}${advice}`;
}

/** `peaks` has the name of each scenario with its users as written, which are 0 if it has a rate. */
export function roundingWarnings(factor: number, peaks: readonly (readonly [string, number])[]): string[] {
  const rounded = peaks.flatMap(([name, peak]) => {
    const [whole, exact] = [scaledVus(peak, factor), factor * peak];
    return peak === 0 || isNearlyExact(whole, exact) ? [] : `${name} from ${Number(exact.toPrecision(3))} to ${whole}`;
  });
  const ofMix = peaks.length > 1 ? ", which changes the test's mix" : "";
  return rounded.length === 0 ? [] : [`the factor ${factor} rounds the users of ${rounded.join(", and of ")}${ofMix}`];
}

/** Says which parts of a test its factor does not multiply exactly. */
export function factorWarnings({ factor, scenarios, hasLiveVus }: Plan): string[] {
  if (factor === undefined) return [];
  const usersOf = ({ executor }: Scenario): number => (hasVuTime(executor) && !hasLiveVus ? peakOf(executor) : 0);
  const peaks = scenarios.map((one) => [one.name, usersOf(one)] as const);
  const warnings = roundingWarnings(factor, peaks);
  const fixed = scenarios.filter(({ executor }) => hasFixedIterations(executor));
  if (fixed.length > 0)
    warnings.push(`the factor ${factor} does not multiply the fixed iterations of ${namesOf(fixed)}`);
  const limited = scenarios.filter(
    (one) => isPaced(one) && (one.executor.maxVUs ?? one.executor.stageVUs) !== undefined,
  );
  if (factor > 1 && limited.length > 0)
    warnings.push(
      `the factor ${factor} does not raise maxVUs or connections, so ${namesOf(limited)} may drop iterations`,
    );
  return warnings;
}
