// Gives runs and tests the names by which people know them, for titles, lists and comparisons.

import type { Summary } from "../core/summary-type.ts";
import { urlRequestOf } from "../plan/url-test.ts";

/** A summary, a listed run or a search. */
export interface Named extends Pick<Summary, "plan" | "label" | "request"> {
  readonly targets?: readonly string[];
  readonly steps?: object;
}

/** Returns the method and path of a bare URL's run, or null. Summaries before 0.11 have them only as a step's name. */
export function requestOf({ request, plan, targets = [], steps = {} }: Named): string | null {
  return request ?? urlRequestOf(plan, targets, Object.keys(steps));
}

/** Says which test a run is of, as in `checkout` or `shop.test GET /search`. It is the same from the run's start on. */
export function testName(run: Named): string {
  const request = requestOf(run);
  return request === null ? run.plan : `${run.plan} ${request}`;
}

export const runName = (run: Named): string => run.label ?? testName(run);
