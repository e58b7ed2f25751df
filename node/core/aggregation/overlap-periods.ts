// Finds the periods in which other runs were active, and which shortages of this run they have caused.

import { hostAndPortOf, OVERLAPS, SHARED_RESOURCES, takenKeyOf } from "../../metrics/series/other-runs.ts";
import { type Counts, PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import { type Gauge, ORIGINS, OTHER } from "../../metrics/series/series.ts";
import { countsByKey, type Found, isOngoing, lengthOf, type Span, type TimelineInput } from "./found-period.ts";
import { compareText, tagOf } from "./series-table.ts";

/** Returns the periods that matter most first, and the runs that have caused some of `ofGenerator`. */
export function overlapPeriodsOf(
  input: TimelineInput,
  ofGenerator: readonly Found[],
): { overlaps: Found[]; causedBy: ReadonlyMap<Found, string> } {
  const { plan, merged, elapsedMs } = input;
  const taken = countsByKey(input, PER_SECOND.taken);
  const own = new Set([...plan.targets, ...merged.readings.tableOf(ORIGINS).by("origin").keys()].map(hostAndPortOf));
  own.delete("");
  const byRun = [...merged.readings.tableOf(OVERLAPS).by("run")].sort(([a], [b]) => compareText(a, b));
  const causedBy = new Map<Found, string>();
  const overlaps = byRun.map(([run, all]): Found<"overlap"> => {
    const times = all.map(({ value }) => value as Gauge);
    const fromMs = Math.max(0, Math.min(...times.map(({ min }) => min)));
    const untilMs = Math.max(fromMs, Math.min(elapsedMs, Math.max(...times.map(({ max }) => max))));
    const owner = all
      .map((series) => tagOf(series, "owner"))
      .sort(compareText)
      .at(-1);
    const took = SHARED_RESOURCES.filter((resource) => {
      const seconds = taken.get(takenKeyOf(resource, run));
      if (seconds === undefined) return false;
      const detail = resource === "cpu" ? undefined : "no_connection";
      const caused = ofGenerator.filter(
        (one) => one.kind === "overloaded" && one.detail === detail && covers(seconds, one),
      );
      for (const one of caused) causedBy.set(one, run);
      // VUs that wait for a core, and requests that are given up at a limit, are in no period.
      const isFelt =
        resource === "cpu" ? covers(seconds, { fromMs: 0, untilMs: elapsedMs }) : merged.errors.get("generator");
      return caused.length > 0 || Boolean(isFelt);
    });
    return {
      kind: "overlap",
      fromMs,
      untilMs,
      ongoing: isOngoing(untilMs, input),
      share: 0,
      ...(run !== OTHER && { names: [run] }),
      ...(owner && { owner }),
      ...(all.some((series) => own.has(tagOf(series, "target"))) && { sameTarget: true }),
      ...(took.length > 0 && { took }),
    };
  });
  const weightOf = ({ took, sameTarget }: Found<"overlap">): number => (took ? 1 : 0) + (sameTarget ? 2 : 0);
  return { overlaps: overlaps.sort((a, b) => weightOf(b) - weightOf(a) || lengthOf(b) - lengthOf(a)), causedBy };
}

/** Returns true if at least half of a span's seconds are among `seconds`. The two are measured up to a second apart. */
function covers(seconds: Counts, { fromMs, untilMs }: Span): boolean {
  const [first, last] = [slotAt(fromMs), slotAt(untilMs - 1)];
  const within = [...seconds.keys()].filter((slot) => first - 1 <= slot && slot <= last + 1);
  return within.length > 0 && 2 * within.length >= last - first + 1;
}
