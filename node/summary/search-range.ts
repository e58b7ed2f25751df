// Derives from the steps of a breakpoint search where the limit lies, both while it runs and when it is read again.

import type { Search, SearchStep } from "./search-schema.ts";

/**
 * A limit drifts from minute to minute, which steps that follow each other do not show. So a step that is within this
 * factor of the opposite result bounds the limit only with this margin. With less, the next search falls outside the range.
 */
const DRIFT = 1.05;
const DRIFT_IF_BUSY = 1.2;

type Steps = readonly Pick<SearchStep, "rate" | "passed" | "unit" | "sharedPauses">[];

export function highestPassOf(steps: Steps): number {
  return Math.max(0, ...steps.filter(({ passed }) => passed).map(({ rate }) => rate));
}

export const wasBusy = (steps: Steps): boolean => steps.some((step) => step.sharedPauses !== undefined);

export const upperDriftOf = (steps: Steps): number => (wasBusy(steps) ? DRIFT_IF_BUSY : DRIFT);

/** The range runs from the sustained load to the lowest load above every pass, each with its margin. */
export function limitRangeOf(
  steps: Steps,
  { sustainedRate, firstFailingRate }: Pick<Search, "sustainedRate" | "firstFailingRate">,
): [number, number | null] {
  const [highest, drift] = [highestPassOf(steps), upperDriftOf(steps)];
  const failing = Math.min(...steps.map(({ rate }) => rate).filter((rate) => rate > highest));
  const shown = (load: number, toWhole: (users: number) => number): number =>
    steps[0]?.unit === "users" ? toWhole(load) : Number(load.toPrecision(3));
  const isClear = sustainedRate * DRIFT < (firstFailingRate ?? Infinity);
  const from = isClear ? sustainedRate : shown(sustainedRate / DRIFT, Math.floor);
  if (failing === Infinity) return [from, null];
  return [from, failing > highest * drift ? failing : shown(failing * drift, Math.ceil)];
}

/** Returns the requests per second for each unit of load. A short step starts more iterations than a low rate asks for. */
export function requestsPerLoad(
  step: Pick<SearchStep, "requestsPerSecond" | "unit" | "achievedRate" | "rate">,
): number {
  const { requestsPerSecond = 0, unit, achievedRate, rate } = step;
  return requestsPerSecond / (unit === undefined ? Math.max(achievedRate, rate) : rate);
}
