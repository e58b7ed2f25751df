// Decides how the arrivals of a k6 script follow its VUs.
//
// If arrivals and VUs were divided separately, one thread could have an arrival and no VU while its neighbour has a VU
// and no arrival. So only the VUs are divided. With V of them, arrival k goes to the owner of VU k mod V, which is the
// order in which k6 takes them. An owner of n VUs gets n of any V consecutive arrivals, so with a constant duration it
// drops nothing that k6 sends.

import type { Plan } from "../types.ts";
import { RoundRobinWalk } from "./round-robin.ts";
import { owns, type Stripe, type Walk } from "./stripe.ts";

/** Agents below this protocol level divide the arrivals by their own numbers, and do not wait for moving VUs. */
export const VU_LEVEL = 5;

/**
 * A group's VUs and arrivals all fall to one thread, so these bound its VUs and its iterations per second. Higher values
 * would leave threads idle while others are overloaded. Lower values would use more VUs than k6 does.
 */
const MAX_GROUP_VUS = 50;
const MAX_GROUP_RATE = 100;

/**
 * VU v has the same owner as VU v mod `groups`. Normally each group has one of the `preAllocatedVUs`, so a thread that
 * gets arrivals starts no further VU while that one is enough.
 */
export interface Turns {
  readonly vus: number;
  readonly groups: number;
}

/**
 * Returns null if the scenario's arrivals are divided by their own numbers. That is so with zones, whose weights a few
 * VUs could not keep. `level` is the protocol level of the run.
 */
export function turnsOf({ scenarios, zones }: Plan, scenario: number, level = 0): Turns | null {
  const { executor } = scenarios[scenario]!;
  if (level < VU_LEVEL || zones !== undefined || !("curve" in executor)) return null;
  const { preAllocatedVUs, maxVUs: vus, curve } = executor;
  if (preAllocatedVUs === undefined || vus === null) return null;
  const peak = curve.stages.reduce((most, stage) => Math.max(most, stage.targetPerSecond), curve.startPerSecond);
  const step = Math.max(1, preAllocatedVUs);
  const needed = Math.max(vus / MAX_GROUP_VUS, peak / MAX_GROUP_RATE);
  return { vus, groups: Math.min(vus, step * Math.ceil(needed / step)) };
}

/** Returns true if a run of the plan should get `VU_LEVEL`, provided that all members have that level. */
export function takesTurns(plan: Plan): boolean {
  return plan.scenarios.some((_, scenario) => turnsOf(plan, scenario, VU_LEVEL) !== null);
}

export function ownsVu(stripe: Stripe, vu: number, turns: Turns | null | undefined): boolean {
  return owns(stripe, turns ? vu % turns.groups : vu);
}

/** Returns how a stripe's arrivals are found, for `OwnArrivals`. */
export function walkOfTurns(turns: Turns | null | undefined): ((stripe: Stripe) => Walk) | undefined {
  return turns ? (stripe) => new RoundRobinWalk(stripe, turns.vus, turns.groups) : undefined;
}
