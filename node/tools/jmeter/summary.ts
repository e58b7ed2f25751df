// Adds the progress of each JMeter thread group to a summary. Agents use it to decide when to start the next group.

import type { Merged } from "../../core/aggregation/merge-reports.ts";
import type { Summary } from "../../core/summary-type.ts";
import { GROUP_START, STOPPED_THREADS, TEST_STOPS } from "./plan/metrics.ts";
import type { JmeterPlan } from "./plan/types.ts";

export function vuGroupsOf(
  { readings }: Merged,
  { jmeter, scenarios }: JmeterPlan,
): Pick<Summary, "vuGroups" | "stoppedByTest"> {
  if (jmeter === undefined) return {};
  const stops = readings.read(TEST_STOPS, {});
  const stop = stops?.type === "counter" && stops.sum > 0 ? ({ stoppedByTest: true } as const) : {};
  if (scenarios.length === 1) return stop;
  const vuGroups = scenarios.map(({ name: scenario }) => {
    const start = readings.read(GROUP_START, { scenario });
    const stopped = readings.read(STOPPED_THREADS, { scenario });
    const stoppedVus = stopped?.type === "counter" ? stopped.sum : 0;
    return { scenario, ...(start?.type === "gauge" && { startedAtMs: start.min }), stoppedVus };
  });
  return { vuGroups, ...stop };
}
