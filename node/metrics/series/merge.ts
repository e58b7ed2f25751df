// Merges lists of series by key and limits their number. The merge is commutative and associative.
//
// This is true even at the limit, because series are kept in a fixed sort order and only the last ones are evicted. Any
// series that a partial merge evicts would also be evicted by the complete merge.

import { mergePacked } from "../packed-sketch.ts";
import { mergeSketch } from "../sketch.ts";
import { endpointKeyOf, isOfEndpoint, isOfUrl, MAX_URL_SERIES } from "./endpoints.ts";
import { addExactly } from "./exact-sum.ts";
import { earliest, slowest } from "./example.ts";
import { withBoundedExamples } from "./examples.ts";
import {
  type Failures,
  type Gauge,
  MAX_REASONS,
  MAX_REASONS_PER_STEP,
  MAX_SAMPLES,
  MAX_SERIES,
  OTHER,
  type Requests,
  type Series,
  type SeriesKey,
  type SeriesValue,
  type Trend,
} from "./series.ts";
import { mergeSpreads } from "./spread.ts";
import { ROW_TAGS } from "./tag-values.ts";
import { keptTraces } from "./traces.ts";

/**
 * Returns a string that identifies a series key and sorts in the same order. It includes each tag's `isReserved`,
 * because otherwise one merge could evict a series that the next merge finds to be reserved.
 */
export function keyOf({ metric, tags }: SeriesKey): string {
  let text = escaped(metric);
  for (const { name, value, isReserved } of tags) text += `\0${escaped(name)}\0${escaped(value)}\0${+isReserved}`;
  return text;
}

function escaped(text: string): string {
  if (!text.includes("\0") && !text.includes("\x01")) return text;
  return text.replaceAll("\x01", "\x01\x02").replaceAll("\0", "\x01\x01");
}

/** Returns the key into which a series is summed at a limit: its unreserved tags, or those chosen, become `OTHER`. */
export function foldedKey({ metric, tags }: SeriesKey, isChosen = (_name: string): boolean => true): SeriesKey {
  return { metric, tags: tags.map((tag) => (tag.isReserved || !isChosen(tag.name) ? tag : { ...tag, value: OTHER })) };
}

/** Returns the key that keeps only the values by which a series has its row in the summary. */
export function rowKey(key: SeriesKey): SeriesKey {
  return foldedKey(key, (name) => !ROW_TAGS.has(name));
}

/** Returns true if a series has a value that `rowKey` would replace. */
function isDetailed({ tags }: SeriesKey): boolean {
  return tags.some(({ name, value, isReserved }) => !isReserved && value !== OTHER && !ROW_TAGS.has(name));
}

/** Returns true if a series counts towards the limits: it has a tag whose value is neither reserved nor `OTHER`. */
export function isEvictable({ tags }: SeriesKey): boolean {
  for (const { isReserved, value } of tags) if (!isReserved && value !== OTHER) return true;
  return false;
}

/** Orders series by key and then by type, so that a name that is used with two types gives two series. */
export function compareSeries(a: Series, b: Series): number {
  if (a.metric !== b.metric) return a.metric < b.metric ? -1 : 1;
  const shared = a.tags === b.tags ? 0 : Math.min(a.tags.length, b.tags.length);
  for (let i = 0; i < shared; i++) {
    const left = a.tags[i]!;
    const right = b.tags[i]!;
    if (left === right) continue;
    if (left.name !== right.name) return left.name < right.name ? -1 : 1;
    if (left.value !== right.value) return left.value < right.value ? -1 : 1;
    if (left.isReserved !== right.isReserved) return left.isReserved ? 1 : -1;
  }
  if (a.tags.length !== b.tags.length) return a.tags.length - b.tags.length;
  return a.value.type === b.value.type ? 0 : a.value.type < b.value.type ? -1 : 1;
}

/** Returns the sum of two lists, sorted and within the budgets. It takes linear time if both lists are sorted. */
export function mergeSeries(a: readonly Series[], b: readonly Series[]): Series[] {
  return withinBudgets(withFewUrls(union(sortSeries(a), sortSeries(b))));
}

/** Sums the series of single URLs into their endpoints if there are too many, here or in any list that was merged. */
function withFewUrls(sorted: Series[]): Series[] {
  const ofUrls = sorted.filter(isOfUrl);
  if (ofUrls.length === 0 || !(ofUrls.length > MAX_URL_SERIES || sorted.some(isOfEndpoint))) return sorted;
  const summed = sortSeries(ofUrls.map((series) => ({ ...endpointKeyOf(series)!, value: series.value })));
  return union(
    sorted.filter((series) => !isOfUrl(series)),
    summed,
  );
}

/** Sorts a list and sums the series that have the same key and type. It evicts nothing. */
export function sortSeries(list: readonly Series[]): readonly Series[] {
  if (list.every((series, i) => i === 0 || compareSeries(list[i - 1]!, series) < 0)) return list;
  const all = list.toSorted(compareSeries);
  const sorted: Series[] = [];
  for (let from = 0, to = 1; from < all.length; from = to++) {
    while (to < all.length && compareSeries(all[from]!, all[to]!) === 0) to++;
    sorted.push(sumOfRange(all, from, to));
  }
  return sorted;
}

/** Returns the sum of two sorted lists and evicts nothing. If `b` is short, it reads only a few series of `a`. */
export function union(a: readonly Series[], b: readonly Series[], combine = sumOf): Series[] {
  const merged = new Array<Series>(a.length + b.length);
  let length = 0;
  let i = 0;
  for (const series of b) {
    for (const at = positionOf(a, series, i); i < at;) merged[length++] = a[i++]!;
    merged[length++] = i < a.length && compareSeries(a[i]!, series) === 0 ? combine(a[i++]!, series) : series;
  }
  while (i < a.length) merged[length++] = a[i++]!;
  merged.length = length;
  return merged;
}

/**
 * Returns the first index at or after `from` whose series does not sort before `series`. It uses galloping search to
 * minimise comparisons, which are costly because most of them miss the CPU cache.
 */
export function positionOf(sorted: readonly Series[], series: Series, from = 0): number {
  let low = from;
  let high = from;
  for (let step = 1; high < sorted.length && compareSeries(sorted[high]!, series) < 0; step *= 2) {
    low = high + 1;
    high = Math.min(sorted.length, high + step);
  }
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareSeries(sorted[middle]!, series) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Rows have a budget of their own, so that a tag with many values cannot take a request or a check out of its row. */
function withinBudgets(sorted: readonly Series[]): Series[] {
  let details = 0;
  const detailFits = (series: Series): boolean =>
    series.value.type === "failures" || !isDetailed(series) || details++ < MAX_SERIES;
  const reasonsByStep = new Map<string, number>();
  let reasons = 0;
  let rows = 0;
  const fits = (series: Series): boolean => {
    if (series.value.type !== "failures") return isDetailed(series) || rows++ < MAX_SERIES;
    if (reasons === MAX_REASONS) return false;
    // Identify the step by all tags except `reason`. `foldedKey` is unsuitable, as it drops a script's request names.
    const step = keyOf({ metric: series.metric, tags: series.tags.filter(({ name }) => name !== "reason") });
    const before = reasonsByStep.get(step) ?? 0;
    if (before === MAX_REASONS_PER_STEP) return false;
    reasonsByStep.set(step, before + 1);
    reasons++;
    return true;
  };
  return withBoundedExamples(withBoundedSamples(foldExcess(foldExcess(sorted, detailFits, rowKey), fits, foldedKey)));
}

function foldExcess(
  sorted: readonly Series[],
  fits: (series: Series) => boolean,
  fold: (key: SeriesKey) => SeriesKey,
): Series[] {
  const kept: Series[] = [];
  const folded: Series[] = [];
  for (const series of sorted) {
    if (!isEvictable(series) || isOfUrl(series) || fits(series)) kept.push(series);
    else folded.push({ ...fold(series), value: series.value });
  }
  return folded.length === 0 ? kept : union(kept, sortSeries(folded));
}

/** Clears the example text of failures beyond the first `MAX_SAMPLES`, except those that `MAX_REASONS` already limits. */
export function withBoundedSamples(sorted: Series[]): Series[] {
  let seen = 0;
  return sorted.map((series) => {
    const { metric, tags, value } = series;
    if (value.type !== "failures" || isEvictable(series) || seen++ < MAX_SAMPLES || value.sample === "") return series;
    return { metric, tags, value: { ...value, sample: "" } };
  });
}

function sumOf(a: Series, b: Series): Series {
  return { metric: a.metric, tags: a.tags, value: mergeValues(a.value, b.value) };
}

/** Sums a range by recursive halving, because adding series one by one would copy the growing sketches each time. */
function sumOfRange(list: readonly Series[], from: number, to: number): Series {
  const middle = (from + to) >>> 1;
  return middle === from ? list[from]! : sumOf(sumOfRange(list, from, middle), sumOfRange(list, middle, to));
}

/** Returns the sum of two values, which must have the same type. */
export function mergeValues<T extends SeriesValue>(a: T, b: T): T;
export function mergeValues(a: SeriesValue, other: SeriesValue): SeriesValue {
  switch (a.type) {
    case "counter":
      return { type: "counter", ...addExactly(a, other as typeof a) };
    case "gauge":
      return mergeGauges(a, other as typeof a);
    case "rate": {
      const b = other as typeof a;
      return { type: "rate", hits: a.hits + b.hits, total: a.total + b.total };
    }
    case "trend":
      return mergeTrends(a, other as typeof a);
    case "requests":
      return mergeRequests(a, other as typeof a);
    case "failures":
      return mergeFailures(a, other as typeof a);
    case "slowest":
      return { type: "slowest", examples: slowest([...a.examples, ...(other as typeof a).examples]) };
    case "traces":
      return { type: "traces", requests: keptTraces([...a.requests, ...(other as typeof a).requests]) };
  }
}

function mergeFailures(a: Failures, b: Failures): Failures {
  const traceId = [a.traceId, b.traceId].sort()[0];
  const examples = a.examples && b.examples ? earliest([...a.examples, ...b.examples]) : (a.examples ?? b.examples);
  const spread = a.spread && b.spread ? mergeSpreads(a.spread, b.spread) : (a.spread ?? b.spread);
  // Outputs show the sample beside the first example, so it comes from the side that has failed first.
  const order = (a.spread && b.spread && a.spread.firstMs - b.spread.firstMs) || (a.sample < b.sample ? -1 : 1);
  return {
    type: "failures",
    count: a.count + b.count,
    sample: order < 0 ? a.sample || b.sample : b.sample || a.sample,
    ...(traceId !== undefined && { traceId }),
    ...(examples && { examples }),
    ...(spread && { spread }),
  };
}

/** Keeps the latest value of two gauges. If both were set at the same time, the greater value wins. */
function mergeGauges(a: Gauge, b: Gauge): Gauge {
  const value = a.atMs === b.atMs ? Math.max(a.value, b.value) : a.atMs > b.atMs ? a.value : b.value;
  const atMs = Math.max(a.atMs, b.atMs);
  return { type: "gauge", value, atMs, min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}

function mergeTrends(a: Trend, b: Trend): Trend {
  if (a.sketch.index.length === 0) return b;
  if (b.sketch.index.length === 0) return a;
  const { sum, ...exact } = addExactly({ ...a, sum: a.sketch.sum }, { ...b, sum: b.sketch.sum });
  return { type: "trend", sketch: { ...mergeSketch(a.sketch, b.sketch), sum }, ...exact };
}

function mergeRequests(a: Requests, b: Requests): Requests {
  const duration = mergePacked(a.duration, b.duration);
  // `latency` differs from `duration` only for an iteration's first request, so most series use one object for both.
  const isShared = a.latency === a.duration && b.latency === b.duration;
  return {
    type: "requests",
    count: a.count + b.count,
    unanswered: a.unanswered + b.unanswered,
    bytesSent: a.bytesSent + b.bytesSent,
    bytesReceived: a.bytesReceived + b.bytesReceived,
    duration,
    latency: isShared ? duration : mergePacked(a.latency, b.latency),
    waiting: mergePacked(a.waiting, b.waiting),
  };
}
