// Decides how the arrivals of a k6 script follow its VUs.
//
// If arrivals and VUs were divided separately, one thread could have an arrival and no VU while its neighbour has a VU
// and no arrival. So only the VUs are divided. With V of them, arrival k goes to the owner of VU k mod V, which is the
// order in which k6 takes them. An owner of n VUs gets n of any V consecutive arrivals, so with a constant duration it
// drops nothing that k6 sends.

import type { Executor, Plan } from "../types.ts";
import { RoundRobinWalk, usersOf } from "./round-robin.ts";
import { peakRateOf } from "./scaling.ts";
import { CIRCLE, owns, type Stripe, StripeWalk, type Walk } from "./stripe.ts";
import { stripesOfZones } from "./zone-stripes.ts";

/** Agents below this protocol level divide the arrivals by their own numbers, and do not wait for moving VUs. */
export const VU_LEVEL = 5;

/**
 * A group's VUs and arrivals all fall to one thread, so these bound its VUs and its iterations per second. Higher values
 * would leave threads idle while others are overloaded. Lower values would use more VUs than k6 does.
 */
const MAX_GROUP_VUS = 50;
const MAX_GROUP_RATE = 100;
/** Whole VUs may change a zone's rate by this fraction. With a lower value, more runs would be divided by arrivals. */
const MAX_ZONE_ERROR = 0.05;
/** At most this many groups are added to meet the zones' weights. Each uses a VU that k6 would not use. */
const MAX_ADDED_GROUPS = 100;

/**
 * VU v has the same owner as VU v mod `groups`. Normally each group has one of the `preAllocatedVUs`, so a thread that
 * gets arrivals starts no further VU while that one is enough.
 */
export interface Turns {
  readonly vus: number;
  readonly groups: number;
  /** With zones, group g has the position of the number `places[g]` instead of its own. */
  readonly places?: readonly number[];
}

const zonedTurns = new WeakMap<Executor, Turns | null>();

/** Returns null if the scenario's arrivals are divided by their own numbers. `level` is the run's protocol level. */
export function turnsOf(plan: Plan, scenario: number, level = 0): Turns | null {
  const { executor } = plan.scenarios[scenario]!;
  if (level < VU_LEVEL || !("curve" in executor)) return null;
  const { preAllocatedVUs, maxVUs: vus, curve } = executor;
  if (preAllocatedVUs === undefined || vus === null) return null;
  const step = Math.max(1, preAllocatedVUs);
  const needed = Math.max(vus / MAX_GROUP_VUS, peakRateOf(curve) / MAX_GROUP_RATE);
  const groups = Math.min(vus, step * Math.ceil(needed / step));
  if (plan.zones === undefined) return { vus, groups };
  return zonedTurns.getOrInsertComputed(executor, () => inZones([...stripesOfZones(plan).values()], vus, groups, step));
}

/** Gives each zone its share of the fewest groups that meet the weights. Returns null if the VUs are too few for that. */
function inZones(zones: readonly Stripe[], vus: number, minGroups: number, step: number): Turns | null {
  for (let added = 0; added <= MAX_ADDED_GROUPS; added += step) {
    const groups = Math.min(vus, minGroups + added);
    const below = (position: number): number => Math.round((groups * position) / CIRCLE);
    const places = zones.flatMap((zone) => {
      const walk = new StripeWalk(zone);
      const length = below(zone.low + zone.width) - below(zone.low);
      return Array.from({ length }, (_, i) => (i === 0 ? walk.seek(0) : walk.next()));
    });
    // In ascending order the zones alternate, so each has a steady rate.
    const turns = { vus, groups, places: places.sort((a, b) => a - b) };
    const errorOf = (zone: Stripe): number => (vusIn(zone, turns).length * CIRCLE) / (vus * zone.width) - 1;
    if (zones.every((zone) => Math.abs(errorOf(zone)) <= MAX_ZONE_ERROR)) return turns;
  }
  return null;
}

/** Returns true if a run of the plan should get `VU_LEVEL`, provided that all members have that level. */
export function takesTurns(plan: Plan): boolean {
  return plan.scenarios.some((_, scenario) => turnsOf(plan, scenario, VU_LEVEL) !== null);
}

/** Returns the number whose position on the circle the VU has. */
export function placeOf(vu: number, turns: Turns | null | undefined): number {
  return turns ? (turns.places?.[vu % turns.groups] ?? vu % turns.groups) : vu;
}

/** Returns the VUs that a stripe owns, in ascending order. */
export function vusIn(stripe: Stripe, { vus, groups, places }: Turns): number[] {
  const own = places ? [...places.keys()].filter((group) => owns(stripe, places[group]!)) : usersOf(stripe, groups);
  for (let i = 0; i < own.length && own[i]! + groups < vus; i++) own.push(own[i]! + groups);
  return own;
}

export function ownsVu(stripe: Stripe, vu: number, turns: Turns | null | undefined): boolean {
  return owns(stripe, placeOf(vu, turns));
}

/** Returns how a stripe's arrivals are found, for `OwnArrivals`. */
export function walkOfTurns(turns: Turns | null | undefined): ((stripe: Stripe) => Walk) | undefined {
  return turns ? (stripe) => new RoundRobinWalk(stripe, turns.vus, vusIn(stripe, turns)) : undefined;
}
