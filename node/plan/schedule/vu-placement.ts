// Decides which load thread runs a VU. The VU's place hashes to a position, and the VU runs on the agent and thread whose
// stripe (interval) contains that position.
//
// If each scenario counted its places from 0, twelve scenarios of one VU would all run in one thread. So the places of a
// scenario follow those of the scenarios that run beside it. Two kinds still count from 0: an arrival rate with zones or
// `stages[].maxVUs`, and JMeter's thread groups if they run in sequence or share state, so that their first threads share a JVM.

import type { Plan, Scenario } from "../types.ts";
import { hasDependents } from "./sequence.ts";
import { owns, type Stripe, StripeWalk } from "./stripe.ts";
import { blocksOf, initialVus, plannedVus } from "./vu-ids.ts";
import { firstPlaceInZones } from "./zone-stripes.ts";

const placedPlans = new WeakMap<Plan, Plan>();

/** Returns the plan that a run executes. A plan that this has returned stays as it is. */
export function placedPlan(plan: Plan): Plan {
  const placed = placedPlans.getOrInsertComputed(plan, () => withPlaces(withOwnVus(plan)));
  placedPlans.set(placed, placed);
  return placed;
}

/** A script's VU keeps its variables, so a scenario with `startAfter` has VUs of its own, as it has when k6 runs the script. */
function withOwnVus(plan: Plan): Plan {
  if (plan.countsAsK6 !== true || !hasDependents(plan)) return plan;
  const own = (one: Scenario): Scenario => (one.after ? { ...one, after: { ...one.after, hasOwnVus: true } } : one);
  return { ...plan, scenarios: plan.scenarios.map(own) };
}

function withPlaces(plan: Plan): Plan {
  const hasMaxVus = ({ executor }: Scenario): boolean =>
    "curve" in executor &&
    (executor.stageVUs ?? executor.maxVUs) !== null &&
    (executor.preAllocatedVUs ?? executor.connections) === undefined;
  if (plan.sharesPlaces || (plan.scenarios.length === 1 && !plan.scenarios.some(hasMaxVus))) return plan;
  const placed = plan.scenarios.map((each) => ({ ...each, firstPlace: 0 }));
  const blocks = blocksOf(placed, ({ executor }) => Math.max(1, initialVus(executor)));
  const scenarios = blocks.map(({ of, of: { executor }, first }): Scenario => {
    if ("stageVUs" in executor) return plan.zones ? of : { ...of, executor: { ...executor, hasStageTurns: true } };
    // Without a fixed number of VUs, the arrivals are divided instead. With zones, they may be despite `maxVUs`.
    const vus = plan.zones && "curve" in executor ? executor.connections : plannedVus(executor);
    return vus ? { ...of, firstPlace: firstPlaceInZones(plan, vus, first) } : of;
  });
  return { ...plan, scenarios };
}

/** Returns the places that a VU had in the scenarios that used it before, beginning with the earliest. */
export type EarlierPlaces = (vu: number) => readonly number[];

/** A script's variables cannot move between threads, so a VU that an earlier scenario used on the same agent stays there. */
export class VuPlacement {
  readonly #first: number;
  readonly #earlierPlaces: EarlierPlaces | undefined;

  constructor(firstPlace = 0, earlierPlaces?: EarlierPlaces) {
    this.#first = firstPlace;
    this.#earlierPlaces = earlierPlaces;
  }

  /** Returns true if `vu` runs in the thread whose part of the load is `stripe`. */
  owns(stripe: Stripe, vu: number): boolean {
    const { within } = stripe;
    const place = this.#first + vu;
    if (this.#earlierPlaces === undefined || within === undefined) return owns(stripe, place);
    return owns(within, place) && owns(stripe, this.#earlierPlaces(vu).find((one) => owns(within, one)) ?? place);
  }

  /** Lists, in ascending order, the VUs from <= v < to that run in the thread whose part of the load is `stripe`. */
  *between(stripe: Stripe, from: number, to: number): Generator<number> {
    const first = this.#first;
    const walk = new StripeWalk(this.#earlierPlaces === undefined ? stripe : (stripe.within ?? stripe));
    for (let vu = walk.seek(first + from) - first; vu < to; vu = walk.next() - first)
      if (this.owns(stripe, vu)) yield vu;
  }
}
