// Builds the errors and warnings for a plan whose zones do not match the zones of the swarm's agents.

import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { StripeWalk } from "../plan/schedule/stripe.ts";
import { plannedVus } from "../plan/schedule/vu-ids.ts";
import { stripesOfZones } from "../plan/schedule/zone-stripes.ts";
import type { Plan } from "../plan/types.ts";
import { missingZones, missingZonesText } from "../plan/zones.ts";

type Members = readonly { readonly name: string; readonly zone: string }[];

const diagnostic = (message: string): PlanDiagnostic => ({ path: "zones", line: 1, column: 1, message });

export function zonesRefusal(missing: readonly string[], members: Members): PlanDiagnostic {
  return diagnostic(
    missingZonesText(
      missing,
      members.map(({ zone }) => zone),
    ),
  );
}

export function zoneWarnings(plan: Plan, members: Members): PlanDiagnostic[] {
  const zones = members.map(({ zone }) => zone);
  const missing = missingZones(plan, zones);
  const waiting = missing.length > 0 ? [`the run waits while ${missingZonesText(missing, zones)}`] : [];
  return [...waiting, ...withoutVus(plan), ...ofThresholds(plan, members)].map(diagnostic);
}

/** Warns about zones whose weight is too small to get a single VU or connection of a scenario. */
function withoutVus(plan: Plan): string[] {
  return plan.scenarios.flatMap(({ name, executor }) => {
    const [count = 0, noun] =
      "curve" in executor ? [executor.connections, "connections"] : [plannedVus(executor), "VUs"];
    // Which zone gets a single VU depends on the other scenarios.
    if (count === 1 && plan.scenarios.length > 1 && stripesOfZones(plan).size > 1)
      return `only one zone runs the scenario ${name}; use more ${noun}`;
    return [...stripesOfZones(plan)]
      .filter(([, stripe]) => count > 0 && new StripeWalk(stripe).seek(0) >= count)
      .map(([zone]) => `the zone ${zone} gets none of the ${count} ${noun} of the scenario ${name}; use more ${noun}`);
  });
}

/** Warns about thresholds on a zone that sends no load. It is no error, because a script may set a `zone` tag itself. */
function ofThresholds(plan: Plan, members: Members): string[] {
  const zones = members.map(({ zone }) => zone);
  if (zones.every((zone) => zone === "")) return [];
  const selected = new Set(
    plan.thresholds.flatMap(({ selectsAgents, tags }) => (selectsAgents ? [] : (tags["zone"] ?? []))),
  );
  return [...selected].flatMap((zone) => {
    const needsTag = `a threshold on {zone:${zone}} has data only if the test sets that tag, because`;
    if (!zones.includes(zone)) return `${needsTag} ${missingZonesText([zone], zones)}`;
    return plan.zones?.every(({ name }) => name !== zone) ? `${needsTag} the zone has no weight` : [];
  });
}
