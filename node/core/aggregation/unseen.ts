// Finds out whether a threshold on a gauge of the target has seen the run. Readings tend to vanish just when the target is in
// trouble, so those that came say nothing about the others.

import { READINGS } from "../../metrics/series/observed.ts";
import { INTERNAL_PREFIX } from "../../metrics/series/series.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import { isOnTarget } from "../../plan/syntax/thresholds.ts";
import type { Threshold } from "../../plan/types.ts";
import type { RunRecord } from "../records.ts";
import { needsEndOfQueries } from "../runs/query-wait.ts";
import { startMsOf } from "../runs/run-record.ts";
import type { Summary, ThresholdResult } from "../summary-type.ts";
import type { Readings } from "./readings.ts";

/** With a higher value, a threshold could pass although it has missed a longer part of the run. The manual names it. */
const MAX_MISSING_FRACTION = 0.1;
/** A gauge has gone blind after this time and this many intervals without a value. With less, two slow scrapes would do. */
const MIN_BLIND_MS = 10_000;
const MIN_BLIND_INTERVALS = 3;

export interface Seen {
  readonly run: RunRecord;
  readonly readings: Readings;
  readonly state: Summary["state"];
  readonly elapsedMs: number;
}

/** While a run is going on, this says only whether the gauge is blind now, because failed readings are asked for again. */
export function unseenOf(threshold: Threshold, seen: Seen): Pick<ThresholdResult, "unseen"> {
  const { run, readings, state, elapsedMs } = seen;
  const { observe, warmUpMs = 0 } = run.spec.plan;
  if (observe === undefined || !isOnTarget(threshold) || elapsedMs <= warmUpMs) return {};
  const { intervalMs } = observe;
  const tags = { gauge: threshold.metric };
  const countOf = (metric: string): number => {
    const reading = readings.read(metric, tags);
    return reading?.type === "counter" ? reading.sum : 0;
  };
  const first = readings.read(READINGS.at, tags);
  const firstMs = first?.type === "gauge" ? first.min : Infinity;
  const last = readings.read(threshold.metric);
  const lastMs = last?.type === "gauge" ? last.atMs - startMsOf(run) : 0;
  const values = readings.read(INTERNAL_PREFIX + threshold.metric);
  const got = (values?.type === "trend" ? sketchCount(values.sketch) : 0) - countOf(READINGS.late);
  const readingsBefore = (ms: number): number =>
    Math.max(0, Math.ceil(ms / intervalMs) - Math.ceil(warmUpMs / intervalMs));
  // A ratio of two rates is NaN until the store has seen some load. Only after its first value is that a missing reading.
  const early = Math.min(countOf(READINGS.notANumber), readingsBefore(firstMs));
  const isAwaited = threshold.isQueried === true && needsEndOfQueries(run);
  // Unless the run waits for it, the last reading may be under way. CPU use needs two scrapes for its first value.
  const notDue = isAwaited ? 0 : 2 + Math.ceil(countOf(READINGS.spanned));
  const due = Math.max(0, readingsBefore(elapsedMs) - early - notDue);
  const counts = { missing: Math.max(0, due - got), due };
  const silentMs = elapsedMs - Math.max(lastMs, warmUpMs + early * intervalMs);
  const isBlind = silentMs >= Math.max(MIN_BLIND_MS, MIN_BLIND_INTERVALS * intervalMs);
  if (state !== "finished") {
    const matters = state === "running" || run.control.abort?.cause === "blind";
    return isBlind && matters ? { unseen: { ...counts, end: true } } : {};
  }
  if (isAwaited ? countOf(READINGS.ofEnd) === 0 : isBlind) return { unseen: { ...counts, end: true } };
  return counts.missing > MAX_MISSING_FRACTION * due ? { unseen: counts } : {};
}
