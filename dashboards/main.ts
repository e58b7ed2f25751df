// Writes the dashboards as Grafana JSON to dashboards/json. Run it with `npm run dashboards`.

import { writeFileSync } from "node:fs";
import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { endurance } from "./endurance.ts";
import { protocols } from "./protocols.ts";
import { runComparison } from "./run-comparison.ts";
import { runOverview } from "./run-overview.ts";
import { runs } from "./runs.ts";
import { swarmHealth } from "./swarm-health.ts";

export const DASHBOARDS: Readonly<Record<string, () => Dashboard>> = {
  runs,
  "run-overview": runOverview,
  "swarm-health": swarmHealth,
  "run-comparison": runComparison,
  endurance,
  protocols,
};

export const fileOf = (name: string): URL => new URL(`json/${name}.json`, import.meta.url);

/** With a wider indent, the largest file would not fit into a ConfigMap that `kubectl apply` accepts. */
export const textOf = (dashboard: Dashboard): string => `${JSON.stringify(dashboard, null, 1)}\n`;

if (import.meta.main)
  for (const [name, build] of Object.entries(DASHBOARDS)) writeFileSync(fileOf(name), textOf(build()));
