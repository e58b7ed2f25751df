// Gives each VU of an arrival rate its place, and each arrival its VU. These are steps 1 to 3 of vu-ownership.ts.
//
// With V VUs, arrival k goes to the owner of VU k mod V, which is the order in which k6 takes them. An owner of n VUs gets
// n of any V consecutive arrivals, so it has a free VU for each as long as no iteration outlasts V arrivals.

import type { ArrivalRateExecutor, Plan, Scenario } from "../types.ts";
import type { RateCurve } from "./curve.ts";
import { RoundRobinWalk, usersOf } from "./round-robin.ts";
import { peakRateOf } from "./scaling.ts";
import { CIRCLE, isSpread, owns, type Stripe, StripeWalk, type Walk } from "./stripe.ts";
import { blocksOf } from "./vu-ids.ts";
import { stripesOfZones } from "./zone-stripes.ts";

/**
 * These bound the VUs and the iterations per second of a group. With higher values, more runs would begin on too few
 * threads. With lower ones, more would use VUs that k6 does not. Both values are part of the protocol.
 */
const MAX_GROUP_VUS = 50;
const MAX_GROUP_RATE = 100;
/** Whole VUs may change a zone's rate by this fraction. With a lower value, more runs would be divided by arrivals. */
const MAX_ZONE_ERROR = 0.05;
/** At most this many groups are added to meet the zones' weights. Each uses a VU that k6 would not use. */
const MAX_ADDED_GROUPS = 100;
/**
 * Spare VUs would share their places with other scenarios. So when a run spreads, a scenario of at most this many VUs takes the
 * places after those of the scenarios beside it. A larger one is on many threads already, and all its VUs would start afresh.
 */
const MAX_SHIFTED_VUS = 100;

/**
 * VU v has the same owner as VU v mod `groups`. Normally each group has one of the `preAllocatedVUs`, so a thread that
 * gets arrivals starts no further VU while that one is enough.
 */
export interface Turns {
  readonly vus: number;
  readonly groups: number;
  /** Group g has the place `firstPlace + g`, or with zones `places[g]`. */
  readonly firstPlace?: number;
  readonly places?: readonly number[];
  readonly zones?: readonly Stripe[];
  /** The turns once the run has spread, in which each VU is a group. Absent if that would change nothing. */
  readonly spread?: Turns;
}

const knownTurns = new WeakMap<Plan, readonly (Turns | null)[]>();

/** Returns null if the scenario's arrivals are divided by their own numbers. */
export function turnsOf(plan: Plan, scenario: number): Turns | null {
  const compute = () => blocksOf(plan.scenarios).map(({ of, first }) => computeTurns(plan, of, first));
  return knownTurns.getOrInsertComputed(plan, compute)[scenario] ?? null;
}

/** `vusBefore` is the number of planned VUs of the earlier scenarios that run beside this one. */
function computeTurns(plan: Plan, { executor, firstPlace: ownPlace }: Scenario, vusBefore: number): Turns | null {
  if (!("curve" in executor)) return null;
  const { preAllocatedVUs, maxVUs: vus, curve } = executor;
  const isDivided = ownPlace !== undefined && (executor.stageVUs ?? executor.connections) === undefined;
  if (vus === null || (preAllocatedVUs === undefined && !isDivided)) return null;
  const step = Math.max(1, preAllocatedVUs ?? vus);
  const needed = Math.max(vus / MAX_GROUP_VUS, peakRateOf(curve) / MAX_GROUP_RATE);
  const withGroups = (groups: number, firstPlace = 0): Turns | null => {
    if (plan.zones !== undefined) return inZones([...stripesOfZones(plan).values()], vus, groups, step, firstPlace);
    return { vus, groups, ...(firstPlace > 0 && { firstPlace }) };
  };
  if (preAllocatedVUs === undefined) return withGroups(vus, ownPlace);
  const turns = withGroups(Math.min(vus, step * Math.ceil(needed / step)), ownPlace);
  const shift = vus <= MAX_SHIFTED_VUS ? vusBefore : (ownPlace ?? 0);
  if (turns === null || (turns.groups === vus && shift === (ownPlace ?? 0))) return turns;
  const spread = withGroups(vus, shift);
  return spread === null ? turns : { ...turns, spread };
}

/** Gives each zone its share of the fewest groups that meet the weights. Returns null if the VUs are too few for that. */
function inZones(
  zones: readonly Stripe[],
  vus: number,
  minGroups: number,
  step: number,
  firstPlace: number,
): Turns | null {
  for (let added = 0; added <= MAX_ADDED_GROUPS; added += step) {
    const groups = Math.min(vus, minGroups + added);
    const below = (position: number): number => Math.round((groups * position) / CIRCLE);
    const places = zones.flatMap((zone) => {
      const walk = new StripeWalk(zone);
      const length = below(zone.low + zone.width) - below(zone.low);
      return Array.from({ length }, (_, i) => (i === 0 ? walk.seek(firstPlace) : walk.next()));
    });
    // In ascending order the zones alternate, so each has a steady rate.
    const turns = { vus, groups, zones, places: places.sort((a, b) => a - b) };
    const errorOf = (zone: Stripe): number => (vusIn(zone, turns).length * CIRCLE) / (vus * zone.width) - 1;
    if (zones.every((zone) => Math.abs(errorOf(zone)) <= MAX_ZONE_ERROR)) return turns;
  }
  return null;
}

/** Returns true if a run of the plan spreads when one of its threads is overloaded. */
export function maySpread(plan: Plan): boolean {
  return plan.scenarios.some((_, scenario) => turnsOf(plan, scenario)?.spread !== undefined);
}

/** Returns the turns that apply while a thread or agent has `stripe`. */
export function turnsIn<T extends Turns | null | undefined>(stripe: Stripe, turns: T): T | Turns {
  return isSpread(stripe) ? (turns?.spread ?? turns) : turns;
}

/** Returns the number whose position on the circle the VU has. */
export function placeOf(vu: number, turns: Turns | null | undefined): number {
  return turns ? (turns.places?.[vu % turns.groups] ?? (turns.firstPlace ?? 0) + (vu % turns.groups)) : vu;
}

/** Returns the VUs that a stripe owns, in ascending order. */
export function vusIn(stripe: Stripe, turns: Turns): number[] {
  const { vus, groups, places, firstPlace } = turnsIn(stripe, turns);
  const own = places
    ? [...places.keys()].filter((group) => owns(stripe, places[group]!))
    : usersOf(stripe, groups, firstPlace);
  for (let i = 0; i < own.length && own[i]! + groups < vus; i++) own.push(own[i]! + groups);
  return own;
}

export function ownsVu(stripe: Stripe, vu: number, turns: Turns | null | undefined): boolean {
  return owns(stripe, placeOf(vu, turnsIn(stripe, turns)));
}

/** Tells `OwnArrivals` how a stripe's arrivals are found. */
type WalkOf = (stripe: Stripe, curve: RateCurve) => Walk;

export function walkOfTurns(turns: Turns | null | undefined, executor?: ArrivalRateExecutor): WalkOf | undefined {
  if (executor?.hasStageTurns) return (stripe, curve) => walkOfStages(executor, stripe, curve);
  return turns ? (stripe) => new RoundRobinWalk(stripe, turns.vus, vusIn(stripe, turns)) : undefined;
}

/** Each stage has turns of its own. */
function walkOfStages({ stageVUs = [], maxVUs }: ArrivalRateExecutor, stripe: Stripe, curve: RateCurve): Walk {
  function* arrivalsFrom(fromK: number): Generator<number, undefined> {
    for (const stage of stageVUs) {
      const endK = stage === stageVUs.at(-1) ? Infinity : curve.firstAtOrAfter(stage.untilMs);
      if (endK <= fromK) continue;
      const vus = Math.min(stage.maxVUs ?? Infinity, maxVUs ?? Infinity);
      const walk = vus === Infinity ? new StripeWalk(stripe) : new RoundRobinWalk(stripe, vus);
      for (let k = walk.seek(fromK); k < endK; k = walk.next()) yield k;
      fromK = endK;
    }
  }
  let arrivals = arrivalsFrom(0);
  const next = (): number => arrivals.next().value ?? Infinity;
  return { next, seek: (from) => (arrivals = arrivalsFrom(from)).next().value ?? Infinity };
}
