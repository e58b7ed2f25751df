// Remembers this agent's earlier results for the thresholds of one run that have a `window` (aggregation/window.ts).

import type { Snapshot } from "../../metrics/results.ts";
import { mergeValues, sortSeries } from "../../metrics/series/merge.ts";
import type { Series } from "../../metrics/series/series.ts";
import type { Plan, Threshold } from "../../plan/types.ts";
import { type Hanging, hangingOf } from "../aggregation/hanging.ts";
import { merge } from "../aggregation/merge-reports.ts";
import type { Reading } from "../aggregation/readings.ts";
import { sourceOf } from "../aggregation/thresholds.ts";
import { difference, hasEnough, lengthsMsOf, seriesOfPart, type WindowPart } from "../aggregation/window.ts";
import { ABORT_WINDOW, LONG_AGO } from "../limits.ts";

interface Entry {
  readonly atMs: number;
  readonly reading: Reading | null;
}

interface Window {
  readonly lengthMs: number;
  /** These are cumulative readings, oldest first. */
  readonly entries: Entry[];
}

export class WindowHistory {
  readonly #plan: Plan;
  readonly #windows = new Map<Threshold, readonly Window[]>();
  readonly #hanging = new Map<Threshold, Hanging | null>();
  #returnedAtMs = LONG_AGO;

  /** `sinceMs` is the time from which this agent has results. */
  constructor(plan: Plan, sinceMs: number) {
    this.#plan = plan;
    const windowOf = (lengthMs: number): Window => ({ lengthMs, entries: [{ atMs: sinceMs, reading: null }] });
    for (const threshold of plan.thresholds)
      if (threshold.windowMs !== undefined) this.#windows.set(threshold, lengthsMsOf(threshold).map(windowOf));
  }

  /** `absentUntilMs` is the end of the latest time in which this agent was out of the swarm. */
  add(snapshot: Snapshot, absentUntilMs: number, nowMs: number): void {
    const merged = merge(this.#plan, [snapshot]);
    const wasAbsent = absentUntilMs > this.#returnedAtMs;
    if (wasAbsent) this.#returnedAtMs = absentUntilMs;
    for (const [threshold, windows] of this.#windows) {
      const readings = merged.readingsFor(threshold.tags);
      this.#hanging.set(threshold, hangingOf(threshold, readings));
      const entry = { atMs: nowMs, reading: readings.read(sourceOf(threshold, readings), threshold.tags) };
      for (const { lengthMs, entries } of windows) {
        // What an agent records while it is cut off or paused says nothing about the target.
        if (wasAbsent) entries.length = 0;
        const isTooClose =
          entries.length > 1 && entries.at(-1)!.atMs < entries.at(-2)!.atMs + lengthMs / ABORT_WINDOW.maxEntries;
        if (isTooClose) entries.pop();
        entries.push(entry);
        while (entries.length > 1 && entries[1]!.atMs <= nowMs - lengthMs) entries.shift();
      }
    }
  }

  /** Returns this agent's parts of all windows. `changedAtMs` is when the load was last divided anew, or paused. */
  series(changedAtMs: number, nowMs: number): readonly Series[] {
    const series: Series[] = [];
    for (const [threshold, windows] of this.#windows) {
      for (const window of windows) {
        const part = this.#partOf(threshold, window, changedAtMs, nowMs);
        series.push(...seriesOfPart(this.#plan.thresholds.indexOf(threshold), window.lengthMs, part));
        // Nobody needs a longer window once a single member has enough.
        if (hasEnough(part.reading, threshold, this.#plan)) break;
      }
    }
    return sortSeries(series);
  }

  #partOf(threshold: Threshold, { lengthMs, entries }: Window, changedAtMs: number, nowMs: number): WindowPart {
    const hasReturned = nowMs < this.#returnedAtMs + ABORT_WINDOW.lateResultsMs + lengthMs;
    const last = entries.at(-1)!;
    // An engine that has finished its iterations reports no more, and its results must leave the window all the same.
    const untilMs = Math.max(last.atMs, nowMs - ABORT_WINDOW.maxReportAgeMs);
    const first = entries.findLast(({ atMs }) => atMs <= untilMs - lengthMs + ABORT_WINDOW.jitterMs) ?? entries[0]!;
    const isPartial = Math.max(changedAtMs, first.atMs - ABORT_WINDOW.jitterMs) > untilMs - lengthMs;
    const spanMs = isPartial ? lengthMs : untilMs - first.atMs;
    const ended = perWindow(difference(last.reading, first.reading), threshold, spanMs);
    // The requests of an absence may hang although the target is well.
    const hanging = hasReturned || untilMs > last.atMs ? null : this.#hanging.get(threshold);
    if (!hanging) return { reading: ended, hasReturned, isPartial, hangs: false };
    const reading = ended === null ? hanging.reading : mergeValues(ended, hanging.reading);
    return { reading, hasReturned, isPartial, hangs: hanging.isThroughout };
  }
}

/** Reports do not fall on the edges of the window, so a count that is judged per second is scaled to its length. */
function perWindow(reading: Reading | null, { aggregator, windowMs }: Threshold, spanMs: number): Reading | null {
  if (reading?.type !== "counter" || aggregator !== "rate") return reading;
  return { type: "counter", sum: (reading.sum * windowMs!) / spanMs };
}
