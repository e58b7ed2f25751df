// Puts the loads of two breakpoint searches into one unit.

import { usageError } from "../../common/errors.ts";
import { trim } from "../format.ts";
import { requestsPerLoad } from "../search-range.ts";
import type { Search, SearchStep } from "../search-schema.ts";
import type { Pair } from "./answer.ts";

export const UNITS = {
  rate: "iterations/s",
  users: "users",
  factor: "times the test's load",
  requests: "requests/s",
} as const;
type Unit = keyof typeof UNITS;

/** Two searches multiply the same load if the requests that a factor of 1 stands for differ by at most this factor. */
const MAX_SCALE_RATIO = 1.2;

/** A search in the common unit. */
export interface Measured {
  readonly steps: readonly (SearchStep & { readonly load: number })[];
  readonly sustained: number;
  /** The target's limit lies between these. `high` is infinite if the search ended before the target failed. */
  readonly low: number;
  readonly high: number;
}

export const loadText = (load: number): string => trim(load < 1000 ? Number(load.toPrecision(3)) : Math.round(load));

/** Returns the requests per second for each unit of load. A step that failed may have sent fewer than were due. */
function scaleOf({ steps, sustainedRate }: Search): number {
  return requestsPerLoad(steps.findLast(({ rate, passed }) => passed && rate === sustainedRate) ?? lowestOf(steps));
}

const lowestOf = (steps: readonly SearchStep[]): SearchStep => steps.reduce((a, b) => (b.rate < a.rate ? b : a));

/**
 * Prefers requests per second to iterations, which differ from test to test. Users send fewer requests to a slower target,
 * so they stay users.
 * @throws LoadswarmError USAGE if the searches have no unit in common
 */
export function commonUnitOf(searches: Pair<Search>): Unit {
  const [a = "rate", b = "rate"] = searches.map(({ unit }) => unit);
  const [x, y] = searches.map(({ steps }) => requestsPerLoad(lowestOf(steps))) as [number, number];
  if (a === b && (a === "users" || (a === "factor" && Math.max(x / y, y / x) <= MAX_SCALE_RATIO))) return a;
  if (searches.every((one) => scaleOf(one) > 0)) return "requests";
  if (a === b) return a;
  throw usageError(
    `the searches cannot be compared: one is in ${UNITS[a]} and the other in ${UNITS[b]}, and one has no requests per second`,
    "Repeat both with the same test.",
  );
}

export function measured(search: Search, unit: Unit): Measured {
  const { steps, sustainedRate, firstFailingRate, range, limitedBy } = search;
  const scale = unit === "requests" ? scaleOf(search) : 1;
  const loadOf = ({ rate, passed, requestsPerSecond }: SearchStep): number =>
    unit === "requests" && search.unit !== undefined && passed ? (requestsPerSecond ?? scale * rate) : scale * rate;
  const high = limitedBy === "target" ? (range[1] ?? firstFailingRate) : null;
  // A failure of the generator leaves no doubt about the steps that passed.
  const low = high === null ? sustainedRate : range[0];
  return {
    steps: steps.map((step) => ({ ...step, load: loadOf(step) })),
    sustained: scale * sustainedRate,
    low: scale * low,
    high: high === null ? Infinity : scale * high,
  };
}
