// Finds the series of `--observe` that changed between runs, and shows them. Nothing here can tell a cause from an effect.

import type { MovedSeries, ObservedSource, Summary } from "../../core/summary-type.ts";
import type { ChartProps } from "../chart.ts";
import { baseName } from "../metrics.ts";
import { changeOf } from "./comparison.ts";
import { noiseOf } from "./noise.ts";
import { FALSE_ALARMS, type Figure } from "./run-figures.ts";
import { mean, quantilesAt } from "./statistics.ts";

const MAX_MOVED = 5;
/** Otherwise one metric with many labels would fill the list. */
const MAX_OF_ONE_METRIC = 2;
/** A series must move by this part of the larger value, which is a factor of 1.5. Many series wander by less. */
const MIN_MOVE = 1 / 3;

export const MOVED_TITLE = "What else changed (not necessarily the cause)";

type Run = Pick<Summary, "observed">;
type Digest = ObservedSource["series"][number];

const quantile = quantilesAt(FALSE_ALARMS);

/** If the load was `loadFactor` times that of the `earlier` runs, a series that merely grew with it has not moved. */
export function movedSeries(earlier: readonly Run[], { observed }: Run, loadFactor = 1): MovedSeries[] {
  const found = (observed?.sources ?? []).flatMap(({ url, series }, at) => {
    const known = earlier.flatMap(({ observed: { sources = [] } = {} }) => {
      // A target may have a new address in every run, so the order of the flags decides if no URL is the same.
      const source = sources.find((one) => one.url === url) ?? sources[at];
      if (!source?.series.length) return [];
      return [{ byName: Map.groupBy(source.series, ({ name }) => name), isWhole: source.leftOut === 0 }];
    });
    return series.flatMap((now) => {
      // A counter, such as that of an error, often appears only with its first event.
      const absent = now.isRate ? [{ name: now.name, mean: 0, standardError: 0 }] : [];
      const named = known.flatMap(({ byName, isWhole }): Digest[] => byName.get(now.name) ?? (isWhole ? absent : []));
      // A series without a type is a rate only in the runs in which it kept rising.
      const digests = named.flatMap((one) => (one.isRate === now.isRate ? [one] : absent));
      const before = mean(digests.map((one) => one.mean));
      const score = scoreOf(digests, now, now.mean > before ? Math.min(loadFactor, Math.abs(now.mean / before)) : 1);
      const { mean: after, standardError: _error, ...rest } = now;
      return score > 0 ? [{ score, moved: { ...rest, url, before, after } }] : [];
    });
  });
  const ranked = found.sort((a, b) => b.score - a.score).map(({ moved }) => moved);
  const byMetric = Map.groupBy(ranked, ({ name }) => baseName(name));
  return ranked.filter((one) => byMetric.get(baseName(one.name))!.indexOf(one) < MAX_OF_ONE_METRIC).slice(0, MAX_MOVED);
}

/** Returns up to 1 for a large and steady change from `factor` times the earlier values, and 0 for none. */
function scoreOf(earlier: readonly Digest[], now: Digest, factor: number): number {
  const scale = Math.max(Math.abs(now.mean), ...earlier.map((one) => factor * Math.abs(one.mean)));
  if (earlier.length === 0 || scale === 0) return 0;
  const figureOf = ({ name: metric, mean: value, standardError }: Digest, unit: number): Figure => {
    return { metric, statistic: "avg", value, level: value / unit, error: standardError / unit };
  };
  const before = earlier.map((one) => figureOf(one, scale / factor));
  const after = figureOf(now, scale);
  // One spike moves a mean by one standard error.
  const { change, rise, margin } = changeOf(before, [after], noiseOf([before]), quantile, 1.5 * after.error);
  return change.isChance || Math.abs(rise) < MIN_MOVE ? 0 : Math.abs(rise) / (1 + margin);
}

/** Only the series that moved keep their points, because those of all series would be most of a summary. */
export function withoutPoints({ observed }: Run): Run {
  if (observed?.sources === undefined) return {};
  const sources = observed.sources.map((one) => ({
    ...one,
    series: one.series.map(({ points: _points, ...rest }) => rest),
  }));
  return { observed: { ...observed, sources } };
}

function valueText(value: number, isRate = false): string {
  return value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 2 }) + (isRate ? "/s" : "");
}

/** Describes each series, as in `pool_waiting went from 0 to 12`. */
export function movedTexts(moved: readonly MovedSeries[] = []): string[] {
  const hasSeveralUrls = moved.some(({ url }) => url !== moved[0]!.url);
  return moved.map(({ name, url, before, after, isRate }) => {
    const where = hasSeveralUrls ? ` at ${url}` : "";
    return `${name}${where} went from ${valueText(before, isRate)} to ${valueText(after, isRate)}`;
  });
}

/** Returns the lines for a terminal, which the caller must make printable. */
export function movedLines(moved: readonly MovedSeries[] = []): string[] {
  return moved.length === 0 ? [] : [`${MOVED_TITLE}:`, ...movedTexts(moved).map((text) => `  ${text}`)];
}

export function movedCharts(moved: readonly MovedSeries[] = [], now = "this run", earlier = "baseline"): ChartProps[] {
  const titles = movedTexts(moved);
  return moved.map(({ before, after, isRate, points = [[0, after]] }, i) => ({
    title: titles[i]!,
    atS: points.map(([atS]) => atS),
    lines: [
      { name: now, colour: "purple", isSparse: true, values: points.map(([, value]) => value) },
      { name: `${earlier}, on average`, colour: "faint", isDashed: true, values: points.map(() => before) },
    ],
    format: (value) => valueText(value, isRate),
  }));
}
