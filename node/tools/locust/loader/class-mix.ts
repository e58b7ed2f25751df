// Warns if a factor changes the proportions of a locustfile's user classes.

import { isNearlyExact } from "../../../loader/mix.ts";
import { namesOf } from "../../../loader/overrides.ts";
import { scaledVus } from "../../../plan/schedule/vu-time.ts";
import type { Plan } from "../../../plan/types.ts";
import { counted } from "../../../summary/format.ts";
import { settingsOf } from "../plan/types.ts";
import type { Inspection } from "./inspection.ts";

export function classWarnings({ classes }: Inspection, plan: Plan, factor = plan.factor ?? 1): string[] {
  if (factor === 1) return [];
  const fixed = classes.filter(({ fixedCount }) => fixedCount > 0);
  const warnings =
    fixed.length === 0 ? [] : [`the factor ${factor} does not multiply the fixed_count of ${namesOf(fixed)}`];
  const weighted = classes.filter(({ fixedCount, weight }) => fixedCount === 0 && weight > 0);
  const peak = settingsOf(plan).changes.reduce((max, { users }) => Math.max(max, users), 0);
  const left = fixed.reduce((rest, { fixedCount }) => rest - fixedCount, scaledVus(peak, factor));
  const total = weighted.reduce((sum, { weight }) => sum + weight, 0);
  const shares = weighted.map(({ weight }) => (left * weight) / total);
  if (left <= 0 || shares.every((share) => isNearlyExact(Math.round(share), share))) return warnings;
  const asked = shares.map((share) => Number(share.toPrecision(3))).join(" : ");
  const leaves = `leaves ${counted(left, "user")} for ${namesOf(weighted)}, whose weights ask for ${asked}`;
  return [...warnings, `the factor ${factor} ${leaves}, so rounding changes the test's mix`];
}
