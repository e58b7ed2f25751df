// Computes k6's gauges `vus` and `vus_max` for a script. They are derived from the time series, where the agents' VUs
// are summed, because an ordinary gauge would show only one agent's value.

import type { Interval } from "../../metrics/results.ts";
import type { Gauge, Series } from "../../metrics/series/series.ts";
import { lastStartMs } from "../../plan/schedule/duration.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Executor, Plan } from "../../plan/types.ts";
import { sum } from "./sums.ts";

/** As in k6, `vus` has no samples in a run that ends within a second. */
export function vuSeries(plan: Plan, intervals: readonly Interval[]): Series[] {
  const { scenarios } = plan;
  const busy = busyOf(intervals);
  const written = (k6OptionsOf(plan)["scenarios"] ?? {}) as Readonly<
    Record<string, { preAllocatedVUs?: unknown } | null>
  >;
  const plannedAt = (atMs: number): number =>
    sum(
      scenarios
        .filter((one) => one.startTimeMs <= atMs && atMs < lastStartMs(one))
        .map(({ name, executor }) => plannedVus(executor, written[name]?.preAllocatedVUs)),
    );
  const most = Math.max(busy?.max ?? 0, ...scenarios.map(({ startTimeMs }) => plannedAt(startTimeMs)));
  return [...(busy === null ? [] : [gauge("vus", busy)]), gauge("vus_max", { value: most, min: most, max: most })];
}

type Extremes = Pick<Gauge, "value" | "min" | "max">;

function busyOf(intervals: readonly Interval[]): Extremes | null {
  const busy = { value: 0, min: 0, max: 0 };
  intervals.forEach(({ vus }) => {
    if (!vus) return;
    busy.value = vus;
    busy.min = Math.min(busy.min || vus, vus);
    busy.max = Math.max(busy.max, vus);
  });
  return busy.max > 0 || intervals.length > 1 ? busy : null;
}

function gauge(metric: string, extremes: Extremes): Series {
  return { metric, tags: [], value: { type: "gauge", atMs: 0, ...extremes } };
}

/** Returns an executor's VUs for `vus_max`. For arrival-rate executors this is `preAllocatedVUs`, as in k6. */
function plannedVus(executor: Executor, preAllocated: unknown): number {
  if ("vus" in executor) return executor.vus;
  if ("stages" in executor) return Math.max(executor.startVUs, ...executor.stages.map(({ target }) => target));
  return typeof preAllocated === "number" ? preAllocated : 0;
}
