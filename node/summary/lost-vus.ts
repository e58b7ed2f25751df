// Says in words when VUs were lost, for the outputs that have no chart.

import type { Summary } from "../core/summary-type.ts";
import { intervalS } from "./chart.ts";
import { duration, trim } from "./format.ts";

/** Only this many periods are listed, so that a swarm that keeps losing agents does not flood the summary. */
const MAX_SPANS = 10;

/** Returns one text, such as `up to 10 from 7s to 25s`, for each period in which VUs were lost. */
export function lostVuSpans({ series, durationSeconds }: Summary): string[] {
  const widthS = intervalS(series.map(({ t }) => t));
  const spans: { fromS: number; toS: number; max: number }[] = [];
  for (const { t, lostVUs = 0 } of series) {
    if (lostVUs === 0) continue;
    const last = spans.at(-1);
    if (last === undefined || t - last.toS > widthS / 2) spans.push({ fromS: t, toS: t + widthS, max: lostVUs });
    else Object.assign(last, { toS: t + widthS, max: Math.max(last.max, lostVUs) });
  }
  const texts = spans.slice(0, MAX_SPANS).map(({ fromS, toS, max }) => {
    return `up to ${trim(max)} from ${duration(fromS * 1000)} to ${duration(Math.min(toS, durationSeconds) * 1000)}`;
  });
  return spans.length > MAX_SPANS ? [...texts, `and ${spans.length - MAX_SPANS} more periods`] : texts;
}
