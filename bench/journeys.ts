// Implements `npm run bench -- journeys`, which measures what control steps cost. A flow with a choice, a loop and a
// condition takes turns with a flat flow that sends the same requests, so that a slow minute affects both.

import { median } from "./peers/results.ts";
import { ratiosOfFlows } from "./two-flows.ts";

/** The nested flow must keep this fraction of the flat flow's requests per CPU-second. */
const GOAL = 0.85;

const SEARCH = { get: "/search", expect: { status: 200 }, capture: { id: { json: "$.id" } } };
const MOVIE = { get: "/movies/{{ id }}", expect: { status: 200 } };
const RATING = { post: "/ratings", json: { id: "{{ id }}", stars: 5 }, expect: { status: 200 } };
const HOME = { get: "/" };

const FLAT = [HOME, SEARCH, MOVIE, RATING, MOVIE];
/** Both branches request the same page, so that the two flows differ in nothing but their control steps. */
const NESTED = [
  {
    choose: [
      { weight: 3, flow: [HOME] },
      { weight: 1, flow: [HOME] },
    ],
  },
  SEARCH,
  { loop: { count: 3, index: "i" }, flow: [{ if: "i != 1 and id != null", flow: [MOVIE], else: [RATING] }] },
];

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const ratio = median(await ratiosOfFlows([NESTED, FLAT], args));
  console.log(`The nested flow keeps ${ratio.toFixed(2)} of the flat flow's figure. The goal is ${GOAL}.`);
  return ratio >= GOAL;
}
