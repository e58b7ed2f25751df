// Reads the value of --zones.

import { usageError } from "../../common/errors.ts";
import { readZoneWeight } from "../../plan/schema/zones.ts";

/** Returns the value of a plan's key `zones`. @throws LoadswarmError USAGE */
export function parseZones(text: string): Record<string, number> {
  const refused = (why: string) => usageError(`--zones: ${why}`, "Write --zones eu=70,us=30.");
  const weights = new Map<string, number>();
  for (const item of text.split(",")) {
    const equals = item.lastIndexOf("=");
    const [zone, written] = [item.slice(0, Math.max(0, equals)).trim(), item.slice(equals + 1).trim()];
    if (zone === "") throw refused(`${JSON.stringify(item)} is not ZONE=WEIGHT`);
    if (weights.has(zone)) throw refused(`the zone ${zone} is named twice`);
    const weight = readZoneWeight(/^-?(\d+(\.\d+)?|\.\d+)%?$/.test(written) ? Number.parseFloat(written) : written);
    if (!weight.ok) throw refused(`the weight of ${zone} ${weight.message}`);
    weights.set(zone, weight.value);
  }
  return Object.fromEntries(weights);
}
