// Turns k6's `options.cloud.distribution` into a plan's zone weights, if the agents are in those load zones.

import { LoadswarmError } from "../../../common/errors.ts";
import type { Context } from "../../../loader/source.ts";
import { readZoneWeight } from "../../../plan/schema/zones.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { missingZonesText } from "../../../plan/zones.ts";
import type { Entries } from "./options/values.ts";

export interface Distribution {
  /** The option that holds the distribution. Older scripts have it under `ext.loadimpact`. */
  readonly option: "cloud" | "ext";
  readonly entries: Readonly<Entries>;
}

export function distributionIn({ cloud, ext }: Readonly<Entries>): Distribution | null {
  const places = [
    ["cloud", cloud],
    ["ext", isMap(ext) ? ext["loadimpact"] : null],
  ] as const;
  for (const [option, settings] of places) {
    const entries = isMap(settings) ? settings["distribution"] : null;
    if (isMap(entries) && Object.keys(entries).length > 0) return { option, entries };
  }
  return null;
}

/**
 * Returns null if the agents have none of the zones, because a script for Grafana Cloud must run anywhere, as it does under
 * `k6 run`. An agent's zone may be an entry's `loadZone` or its key.
 * @throws LoadswarmError PLAN_INVALID
 */
export async function zonesOf(
  { option, entries }: Distribution,
  file: string,
  { options, warn }: Pick<Context, "options" | "warn">,
): Promise<Record<string, number> | null> {
  const name = `options.${option === "cloud" ? "cloud" : "ext.loadimpact"}.distribution`;
  const known = (await options.swarmZones?.()) ?? null;
  const parts = Object.entries(entries).map(([key, entry]) => {
    const { loadZone = key, percent } = isMap(entry) ? entry : ({} as Entries);
    return { key, percent, zone: [String(loadZone), key].find((zone) => known?.includes(zone)) ?? String(loadZone) };
  });
  const zones = [...new Set(parts.map(({ zone }) => zone))];
  if (!zones.some((zone) => known?.includes(zone))) {
    const note =
      known === null
        ? "is used only when a command publishes the script to a swarm whose agents have its zones"
        : `is not used, because ${missingZonesText(zones, known)}; all agents share the load`;
    warn({ file, message: `${name} ${note}` });
    return null;
  }
  const weights = new Map<string, number>();
  for (const { key, zone, percent } of parts) {
    const weight = readZoneWeight(percent);
    if (!weight.ok) throw new LoadswarmError("PLAN_INVALID", `${file}: ${name}.${key}.percent ${weight.message}`, "");
    weights.set(zone, (weights.get(zone) ?? 0) + weight.value);
  }
  return Object.fromEntries(weights);
}
