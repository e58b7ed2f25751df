// Checks that each zone sends its own share of a run and no more. It does not use the code that divides the circle.

import { CIRCLE, position } from "../../node/plan/schedule/stripe.ts";
import type { Plan } from "../../node/plan/types.ts";
import type { Target } from "../agent/target.ts";
import { maxAverage, type Meter } from "./rate-meter.ts";
import type { SummaryReply } from "./summary-queries.ts";

interface Observed {
  readonly plan: Plan;
  readonly meter: Meter;
  readonly target: Target | null;
  readonly replies: readonly SummaryReply[];
}

/** `worst` is the busiest second of any zone, as a multiple of its share. */
export function zoneShares(
  { plan, meter, target, replies }: Observed,
  lost: readonly string[],
): { worst: number; faults: string[] } {
  const { zones = [] } = plan;
  const { executor } = plan.scenarios[0]!;
  const total = zones.reduce((sum, { weight }) => sum + weight, 0);
  const shareOf = (some: typeof zones): number => some.reduce((sum, { weight }) => sum + weight / total, 0);
  const faults = new Set<string>();
  let worst = 0;
  for (const [zone, offered] of meter.byZone) {
    const from = shareOf(zones.filter(({ name }) => name < zone));
    const share = shareOf(zones.filter(({ name }) => name === zone));
    const busiest = maxAverage(offered, 1000).value;
    if (busiest > 0) worst = Math.max(worst, busiest / share);
    const numbers = target?.byZone.get(zone) ?? [];
    const isForeign = (k: number): boolean => position(k) < from * CIRCLE || position(k) >= (from + share) * CIRCLE;
    if ("curve" in executor && numbers.some(isForeign)) faults.add(`${zone} sent arrivals of another zone`);
    if (
      "iterations" in executor &&
      new Set(numbers.map((k) => k % executor.vus)).size > Math.round(share * executor.vus)
    )
      faults.add(`${zone} ran VUs of another zone`);
  }
  for (const { summary } of replies) {
    const rows = Object.entries(summary?.zones ?? {});
    const requests = rows.reduce((sum, [, row]) => sum + row.requests.total, 0);
    if (requests !== summary?.requests.total)
      faults.add(`the zones have ${requests} of ${summary?.requests.total} requests`);
    const named = rows.filter(([, row]) => row.withoutAgents).map(([zone]) => zone);
    if (named.join() !== lost.join()) faults.add(`a summary names [${named}] as lost`);
  }
  return { worst, faults: [...faults] };
}
