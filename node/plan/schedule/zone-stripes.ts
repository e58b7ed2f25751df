// Gives each zone of a plan a fixed stripe, its part of the load, so that load never moves between zones.

import type { Plan } from "../types.ts";
import { CIRCLE, cut, ownedBelow, position, type Stripe } from "./stripe.ts";
import { plannedVus } from "./vu-ids.ts";

/** Zones are fitted to at most this many VUs or places, because an error of two or three VUs is not worth more work. */
const MAX_ALIGNED_VUS = 10_000;

const known = new WeakMap<Plan, ReadonlyMap<string, Stripe>>();

/** Returns the stripes in the order of the plan's zones. */
export function stripesOfZones(plan: Plan): ReadonlyMap<string, Stripe> {
  return known.getOrInsertComputed(plan, ({ zones = [], scenarios }) => {
    const proportional = cut(zones.map(({ weight }) => weight));
    const counts = new Set(
      scenarios.map(({ executor }) => ("curve" in executor ? (executor.connections ?? 0) : plannedVus(executor))),
    );
    // All scenarios share the zone boundaries, so align these to whole VUs only if the scenarios have equal VU counts.
    const stripes = counts.size === 1 ? alignedTo([...counts][0]!, proportional) : proportional;
    return new Map(stripes.map((stripe, i) => [zones[i]!.name, stripe]));
  });
}

/** Returns the first place from `from` on that gives each zone as many VUs as 0 does. A single VU may go to any zone. */
export function firstPlaceInZones(plan: Plan, vus: number, from: number): number {
  const zones = [...stripesOfZones(plan).values()];
  for (let first = from; (first - from) * vus < MAX_ALIGNED_VUS; first++)
    if (vus === 1 || zones.every((zone) => ownedBelow(zone, vus, first) === ownedBelow(zone, vus))) return first;
  return 0;
}

/**
 * Moves each zone boundary just far enough that the zones get the right numbers of VUs. Otherwise weights of 70/20/10
 * may give 70, 19 and 11 of 100 VUs. Does nothing if a zone's weight is too small for even one VU.
 */
function alignedTo(vus: number, stripes: readonly Stripe[]): readonly Stripe[] {
  const before = stripes.map(({ low }) => Math.round((vus * low) / CIRCLE));
  if (vus > MAX_ALIGNED_VUS || new Set([...before, vus]).size <= stripes.length) return stripes;
  const positions = Uint32Array.from({ length: vus }, (_, vu) => position(vu)).sort();
  const lows = before.map((count, i) =>
    Math.min(Math.max(stripes[i]!.low, (positions[count - 1] ?? -1) + 1), positions[count]!),
  );
  return lows.map((low, i) => ({ low, width: (lows[i + 1] ?? CIRCLE) - low }));
}
