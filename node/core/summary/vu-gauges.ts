// Computes k6's gauges `vus` and `vus_max` for a script. A gauge that each agent set would show one agent's value, so
// they come from the VUs that the agents add up in the time series.

import type { Interval } from "../../metrics/results.ts";
import type { Series } from "../../metrics/series/series.ts";
import { executorDurationMs } from "../../plan/schedule/duration.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Executor, Plan } from "../../plan/types.ts";
import { sum } from "./sums.ts";

/** As in k6, `vus` has no samples in a run that ends within a second. */
export function vuSeries(plan: Plan, intervals: readonly Interval[]): Series[] {
  const { scenarios } = plan;
  const busy = intervals.flatMap(({ vus }) => vus ?? []);
  const samples = busy.length === 0 && intervals.length > 1 ? [0] : busy;
  const written = (k6OptionsOf(plan)["scenarios"] ?? {}) as Readonly<
    Record<string, { preAllocatedVUs?: unknown } | null>
  >;
  const plannedAt = (atMs: number): number =>
    sum(
      scenarios
        .filter((one) => one.startTimeMs <= atMs && atMs < one.startTimeMs + executorDurationMs(one.executor))
        .map(({ name, executor }) => plannedVus(executor, written[name]?.preAllocatedVUs)),
    );
  const most = Math.max(...samples, ...scenarios.map(({ startTimeMs }) => plannedAt(startTimeMs)));
  return [...gauge("vus", samples), ...gauge("vus_max", [most])];
}

function gauge(metric: string, values: readonly number[]): Series[] {
  if (values.length === 0) return [];
  const [value, min, max] = [values.at(-1)!, Math.min(...values), Math.max(...values)];
  return [{ metric, tags: [], value: { type: "gauge", value, atMs: 0, min, max } }];
}

/** An arrival-rate executor creates VUs as it needs them, but k6 counts those that the script asks for in advance. */
function plannedVus(executor: Executor, preAllocated: unknown): number {
  if ("vus" in executor) return executor.vus;
  if ("stages" in executor) return Math.max(executor.startVUs, ...executor.stages.map(({ target }) => target));
  return typeof preAllocated === "number" ? preAllocated : 0;
}
