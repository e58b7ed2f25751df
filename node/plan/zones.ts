// Compares the zones that a plan names with those of the agents.

import { didYouMean } from "./syntax/suggest.ts";
import type { Plan } from "./types.ts";

/** A message lists at most this many zones. */
const MAX_LISTED = 10;

/** Returns the zones that a plan needs agents in: those with a share of the load, and those that thresholds select. */
export function zonesNeededBy({ zones = [], thresholds }: Plan): string[] {
  const selected = thresholds.flatMap(({ selectsAgents, tags }) => (selectsAgents ? [tags["zone"]!] : []));
  return [...new Set([...zones.map(({ name }) => name), ...selected])];
}

export function missingZones(plan: Plan, ofAgents: readonly string[]): string[] {
  return zonesNeededBy(plan).filter((zone) => !ofAgents.includes(zone));
}

export function missingZonesText(missing: readonly string[], ofAgents: readonly string[]): string {
  const known = [...new Set(ofAgents)].filter((zone) => zone !== "").sort();
  const which = listed(missing.map((zone) => zone + didYouMean(zone, known)));
  const have = known.length === 0 ? "none was started with --zone" : `they have ${listed(known)}`;
  return `the agents lack the ${missing.length === 1 ? "zone" : "zones"} ${which}: ${have}`;
}

function listed(zones: readonly string[]): string {
  return zones.slice(0, MAX_LISTED).join(", ") + (zones.length > MAX_LISTED ? " and more" : "");
}
