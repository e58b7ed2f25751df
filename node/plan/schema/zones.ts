// Defines and reads the key `zones`.

import { LIMITS } from "../defaults.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/is-map.ts";
import { dictionary, leaf, readNumber, readText } from "../syntax/schema-kit.ts";
import type { Zone } from "../types.ts";

/** With weights in this range, even the zone with the smallest weight gets a non-zero part of the load. */
const MIN_WEIGHT = 0.001;
const MAX_WEIGHT = 10_000;

export const readZoneWeight = readNumber(MIN_WEIGHT, MAX_WEIGHT);

export const ZONES = dictionary(
  "Maps a zone of the agents to its weight. The load is divided by these weights, and agents of other zones send " +
    "none. `--zones` replaces it. Default: all agents share the load.",
  readText(LIMITS.zoneLength),
  leaf(readZoneWeight, { type: "number", minimum: MIN_WEIGHT, maximum: MAX_WEIGHT }, "The zone's relative weight."),
  { min: 1, max: LIMITS.zones },
);

/** Reads a value that has passed the schema. */
export function readZones(written: unknown, problems: Problem[]): Zone[] | undefined {
  // Reject a list here, because the schema accepts it as a map of indexes.
  if (Array.isArray(written))
    problems.push({ path: ["zones"], message: "must be a map from zones to weights, but is a list" });
  if (!isMap(written)) return undefined;
  return Object.entries(written as Record<string, number>)
    .map(([name, weight]) => ({ name, weight }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
