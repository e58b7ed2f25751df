// Sums up what a run's browsers have measured: the Web Vitals of each page, their course, and the waits for a CPU.

import { OTHER, type Trend } from "../../metrics/series/series.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { BROWSER_CPU, decodeVital, slotSecondsAt, type Vital } from "../../metrics/series/vitals.ts";
import { VITAL_PREFIX, VITALS, VITALS_OVER_TIME } from "../../metrics/series/vitals.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import type { BrowserPage, Summary } from "../summary-type.ts";
import { byRow } from "./endpoint-rows.ts";
import { round } from "./metrics.ts";
import type { Readings } from "./readings.ts";
import { compareText, type SeriesOf, tagOf } from "./series-table.ts";
import { mergeAll, sum } from "./sums.ts";

/** Further pages share the row `OTHER`. A live summary has all rows each second. */
const MAX_PAGES = 50;
/** A chart has no colours for more pages. */
const MAX_DRAWN_PAGES = 5;

type Recorded = readonly SeriesOf<Trend>[];

export function browserOf(readings: Readings, elapsedMs: number): Pick<Summary, "browser"> {
  const [visits, starved, vus, carried] = Object.values(BROWSER_CPU).map((metric) => {
    const reading = readings.read(metric);
    return reading?.type === "counter" ? reading.sum : 0;
  }) as [number, number, number, number];
  const trendsOf = (metric: string): Recorded =>
    readings.tableOf(metric).all.filter(({ value }) => value.type === "trend") as Recorded;
  const courses = trendsOf(VITALS_OVER_TIME);
  if (visits + courses.length === 0) return {};
  // Both kinds are grouped at once, so that they get the same names.
  const rows = [...byRow([...VITALS.flatMap((vital) => trendsOf(VITAL_PREFIX + vital)), ...courses])]
    .map(([name, series]) => ({ name: name || OTHER, series, views: viewsOf(series) }))
    .filter(({ views }) => views > 0)
    .sort((a, b) => b.views - a.views || compareText(a.name, b.name));
  const own = rows.filter(({ name }) => name !== OTHER).slice(0, MAX_PAGES);
  const rest = rows.filter((row) => !own.includes(row)).flatMap(({ series }) => series);
  const periodSeconds = slotSecondsAt(elapsedMs / 1000);
  const periods = Math.ceil(elapsedMs / 1000 / periodSeconds);
  const pages = own.map(({ name, series }, i) =>
    pageOf(name, series, periodSeconds, i < MAX_DRAWN_PAGES ? periods : 0),
  );
  if (rest.length > 0) pages.push(pageOf(OTHER, rest, periodSeconds, 0));
  const shortOfCpu = { iterations: starved, vus: round(vus / starved), maxVus: Math.floor(carried / starved) };
  return { browser: { iterations: visits, ...(starved > 0 && { shortOfCpu }), periodSeconds, pages } };
}

const ofVital = (series: Recorded, vital: Vital): Recorded =>
  series.filter(({ metric }) => metric === VITAL_PREFIX + vital);

function viewsOf(series: Recorded): number {
  return Math.max(...VITALS.map((vital) => sum(ofVital(series, vital).map(({ value }) => sketchCount(value.sketch)))));
}

function pageOf(name: string, series: Recorded, periodSeconds: number, periods: number): BrowserPage {
  const vitals = VITALS.flatMap((vital) => {
    const sketch = mergeAll(ofVital(series, vital), ({ value }) => value.sketch);
    const count = sketchCount(sketch);
    if (count === 0) return [];
    const at = (q: number): number => round(trendQuantile(sketch, q));
    const course = periods > 0 && { course: courseOf(series, vital, periodSeconds, periods) };
    return [[vital, { count, med: at(0.5), "p(75)": at(0.75), "p(95)": at(0.95), max: at(1), ...course }]];
  });
  return { name, views: viewsOf(series), ...Object.fromEntries(vitals) };
}

/** Returns the p(75) of each period. A value from after the end of the load counts for the last one. */
function courseOf(series: Recorded, vital: Vital, periodSeconds: number, periods: number): (number | null)[] {
  const values = series
    .filter((one) => one.metric === VITALS_OVER_TIME && tagOf(one, "vital") === vital)
    .flatMap((one) => {
      const [{ index, count }, slotSeconds] = [one.value.sketch, Number(tagOf(one, "slotSeconds"))];
      return Array.from(index, (bucket, i) => ({ ...decodeVital(vital, bucket, slotSeconds), count: count[i]! }));
    })
    .sort((a, b) => a.value - b.value);
  const byPeriod = Map.groupBy(values, ({ seconds }) => Math.min(periods - 1, Math.floor(seconds / periodSeconds)));
  return Array.from({ length: periods }, (_, period) => {
    const own = byPeriod.get(period) ?? [];
    let rank = 0.75 * sum(own.map(({ count }) => count));
    const found = own.find(({ count }) => (rank -= count) <= 0);
    return found === undefined ? null : Number(found.value.toPrecision(3));
  });
}
