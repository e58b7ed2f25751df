// Remembers this agent's earlier results for the thresholds of one run that have a `window` (aggregation/window.ts).

import type { Snapshot } from "../../metrics/results.ts";
import { sortSeries } from "../../metrics/series/merge.ts";
import type { Series } from "../../metrics/series/series.ts";
import type { Plan, Threshold } from "../../plan/types.ts";
import { merge } from "../aggregation/merge-reports.ts";
import type { Reading } from "../aggregation/readings.ts";
import { sourceOf } from "../aggregation/thresholds.ts";
import { difference, seriesOfPart } from "../aggregation/window.ts";
import { ABORT_WINDOW, LONG_AGO } from "../limits.ts";

interface Entry {
  readonly atMs: number;
  readonly reading: Reading | null;
}

export class WindowHistory {
  readonly #plan: Plan;
  /** For each threshold with a window, its cumulative readings, oldest first. */
  readonly #entries = new Map<Threshold, Entry[]>();
  #returnedAtMs = LONG_AGO;

  /** `sinceMs` is the time from which this agent has results. */
  constructor(plan: Plan, sinceMs: number) {
    this.#plan = plan;
    for (const threshold of plan.thresholds)
      if (threshold.windowMs !== undefined) this.#entries.set(threshold, [{ atMs: sinceMs, reading: null }]);
  }

  /** `absentUntilMs` is the end of the latest time in which this agent was out of the swarm. */
  add(snapshot: Snapshot, absentUntilMs: number, nowMs: number): void {
    const { readings } = merge(this.#plan, [snapshot]);
    const wasAbsent = absentUntilMs > this.#returnedAtMs;
    if (wasAbsent) this.#returnedAtMs = absentUntilMs;
    for (const [threshold, entries] of this.#entries) {
      const windowMs = threshold.windowMs!;
      // What an agent records while it is cut off or paused says nothing about the target.
      if (wasAbsent) entries.length = 0;
      const isTooClose =
        entries.length > 1 && entries.at(-1)!.atMs < entries.at(-2)!.atMs + windowMs / ABORT_WINDOW.maxEntries;
      if (isTooClose) entries.pop();
      entries.push({ atMs: nowMs, reading: readings.read(sourceOf(threshold, readings), threshold.tags) });
      while (entries.length > 1 && entries[1]!.atMs <= nowMs - windowMs) entries.shift();
    }
  }

  /** Returns this agent's parts of all windows. `changedAtMs` is when the load was last divided anew. */
  series(changedAtMs: number, nowMs: number): readonly Series[] {
    const parts = [...this.#entries].flatMap(([threshold, entries]) => {
      const windowMs = threshold.windowMs!;
      const hasReturned = nowMs < this.#returnedAtMs + ABORT_WINDOW.lateResultsMs + windowMs;
      const last = entries.at(-1)!;
      // An engine that has finished its iterations reports no more, and its results must leave the window all the same.
      const untilMs = Math.max(last.atMs, nowMs - ABORT_WINDOW.maxReportAgeMs);
      const first = entries.findLast(({ atMs }) => atMs <= untilMs - windowMs + ABORT_WINDOW.jitterMs) ?? entries[0]!;
      const isPartial = Math.max(changedAtMs, first.atMs - ABORT_WINDOW.jitterMs) > untilMs - windowMs;
      const reading = perWindow(
        difference(last.reading, first.reading),
        threshold,
        isPartial ? windowMs : untilMs - first.atMs,
      );
      return seriesOfPart(this.#plan.thresholds.indexOf(threshold), { reading, hasReturned, isPartial });
    });
    return sortSeries(parts);
  }
}

/** Reports do not fall on the edges of the window, so a count that is judged per second is scaled to its length. */
function perWindow(reading: Reading | null, { aggregator, windowMs }: Threshold, spanMs: number): Reading | null {
  if (reading?.type !== "counter" || aggregator !== "rate") return reading;
  return { type: "counter", sum: (reading.sum * windowMs!) / spanMs };
}
