// Defines the Web Vitals, and the series that hold them over time and a browser's waits for a CPU.
//
// As in per-second.ts, a trend serves as a sparse array. Each of its 64 slots of time has a histogram of 1,024 buckets.
// One trend covers the first 64 s. The next has slots of 2 s for the time up to 128 s, and so on. So the slots of a run
// of any length can be joined to at most 64 equal periods.

import { INTERNAL_PREFIX } from "./series.ts";
import { TREND_BUCKET_OF_ONE, trendBucketOf, trendValueOf } from "./trend.ts";

export const VITALS = ["lcp", "fcp", "ttfb", "inp", "cls"] as const;
export type Vital = (typeof VITALS)[number];
export const VITAL_PREFIX = "browser_web_vital_";

/** A vital is good up to the first limit and poor above the second, as Google defines them for the p(75). */
export const VITAL_FACTS: Readonly<Record<Vital, { name: string; limits: readonly [number, number] }>> = {
  lcp: { name: "Largest contentful paint", limits: [2500, 4000] },
  fcp: { name: "First contentful paint", limits: [1800, 3000] },
  ttfb: { name: "Time to first byte", limits: [800, 1800] },
  inp: { name: "Interaction to next paint", limits: [200, 500] },
  cls: { name: "Cumulative layout shift", limits: [0.1, 0.25] },
};

/** This trend has the tags `vital`, `name` for the page, and `slotSeconds`. */
export const VITALS_OVER_TIME = `${INTERNAL_PREFIX}vitals_over_time`;

/**
 * These counters have the iterations that used a browser, and those in which it was short of CPU. For the latter, `vus`
 * sums the browser VUs of their agent, and `carried` the number that it could have carried.
 */
export const BROWSER_CPU = {
  visits: `${INTERNAL_PREFIX}browser.visits`,
  starved: `${INTERNAL_PREFIX}browser.starved`,
  vus: `${INTERNAL_PREFIX}browser.vus`,
  carried: `${INTERNAL_PREFIX}browser.carried`,
} as const;

const SLOTS = 64;
/** These are 16 doublings, so a time above 65 s is drawn as 65 s. */
const BUCKETS = 1024;
const FIRST_BUCKET = TREND_BUCKET_OF_ONE - (SLOTS / 2) * BUCKETS;

/** A layout shift is a small fraction, which would otherwise have too few buckets. */
const scaleOf = (vital: Vital): number => (vital === "cls" ? 1000 : 1);

export const slotSecondsAt = (seconds: number): number => 2 ** Math.max(0, Math.floor(Math.log2(seconds / SLOTS)) + 1);

/** Returns what the trend with `slotSecondsAt(seconds)` must observe for a vital's value. */
export function encodeVital(vital: Vital, value: number, seconds: number): number {
  const bucket = Math.min(BUCKETS - 1, trendBucketOf(1 + Math.max(0, value) * scaleOf(vital)) - TREND_BUCKET_OF_ONE);
  return trendValueOf(FIRST_BUCKET + Math.floor(seconds / slotSecondsAt(seconds)) * BUCKETS + bucket);
}

export function decodeVital(vital: Vital, index: number, slotSeconds: number): { seconds: number; value: number } {
  const slot = Math.floor((index - FIRST_BUCKET) / BUCKETS);
  const value = Math.max(0, trendValueOf(TREND_BUCKET_OF_ONE + index - FIRST_BUCKET - slot * BUCKETS) - 1);
  return { seconds: slot * slotSeconds, value: value / scaleOf(vital) };
}
