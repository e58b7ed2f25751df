// Finds the series of `--observe` and the queries that changed between runs, and shows them. Nothing here can tell a cause
// from an effect.

import type { MovedSeries, ObservedSource, Summary } from "../../core/summary-type.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import type { ChartProps } from "../chart.ts";
import { duration } from "../format.ts";
import { baseName } from "../metrics.ts";
import { queriedAt, queryNamesIn } from "../queried.ts";
import { measuredPoints } from "../warm-up.ts";
import { possibleClues } from "./clues.ts";
import { changeOf } from "./comparison.ts";
import { noiseOf } from "./noise.ts";
import { FALSE_ALARMS, type Figure } from "./run-figures.ts";
import { mean, quantilesAt, varianceOf } from "./statistics.ts";

const MAX_MOVED = 5;
/** Otherwise one metric with many labels would fill the list. */
const MAX_OF_ONE_METRIC = 2;
/** A series must move by this part of the larger value, which is a factor of 1.5. Many series wander by less. */
const MIN_MOVE = 1 / 3;

export const MOVED_TITLE = "What else changed (not necessarily the cause)";

/** A counter whose rate has changed by less than this fraction counts time or background work, and not requests. */
const MAX_STEADY_CHANGE = 0.1;

type Run = Pick<Summary, "observed">;
/** The requests per second are absent if the run had no requests. */
type Loaded = Run & { readonly requestsPerSecond?: number | undefined };
type Digest = ObservedSource["series"][number] & { readonly isMean?: true };

const quantile = quantilesAt(FALSE_ALARMS);

/** Returns a run's sources with its queries as one more, or nothing if it has neither. */
export function sourcesOf(summary: Summary): Run {
  const { observed } = summary;
  if (observed?.queriedSeconds === undefined) return observed?.sources === undefined ? {} : { observed };
  const measured = measuredPoints(summary);
  const series = queryNamesIn(measured).map((name) => {
    const points = measured.flatMap((point): [number, number][] => {
      const value = queriedAt(point, name);
      return value === undefined ? [] : [[point.t, value]];
    });
    const values = points.map(([, value]) => value);
    const standardError = Math.sqrt(varianceOf(values) / values.length) || 0;
    return { name: TARGET_PREFIX + name, mean: mean(values), standardError, points };
  });
  const { sources = [], queriedSeconds: _last, ...counts } = observed;
  return { observed: { ...observed, sources: [...sources, { url: "Prometheus", ...counts, leftOut: 0, series }] } };
}

/** Replaces the sum of each histogram or summary that has had events with its mean. */
function withMeans(series: readonly Digest[]): Digest[] {
  const byName = new Map(series.map((one) => [one.name, one]));
  return series.map((sum) => {
    const [, metric, labels] = /^([\w:]+)_sum(\{.*)?$/s.exec(sum.name) ?? [];
    const count = metric === undefined ? undefined : byName.get(`${metric}_count${labels ?? ""}`);
    if (!sum.isRate || !count?.isRate || count.mean === 0) return sum;
    const counts = new Map(count.points);
    const points = sum.points?.flatMap(([atS, value]): [number, number][] =>
      counts.get(atS) ? [[atS, value / counts.get(atS)!]] : [],
    );
    const [mean, standardError] = [sum.mean / count.mean, sum.standardError / count.mean];
    return {
      name: metric + (labels ?? ""),
      isMean: true,
      mean,
      standardError,
      ...(points !== undefined && points.length > 0 && { points }),
    };
  });
}

/**
 * If the load was `loadFactor` times that of the `earlier` runs, a series that merely grew with it has not moved. Nor has
 * a counter that merely fell with the requests.
 */
export function movedSeries(earlier: readonly Loaded[], run: Loaded, loadFactor = 1): MovedSeries[] {
  const found = (run.observed?.sources ?? []).flatMap((own, at) => {
    const { url } = own;
    const known = earlier.flatMap(({ observed: { sources = [] } = {}, requestsPerSecond = NaN }) => {
      // A target may have a new address in every run, so the order of the flags decides if no URL is the same.
      const source = sources.find((one) => one.url === url) ?? sources[at];
      if (!source?.series.length) return [];
      const byName = Map.groupBy(withMeans(source.series), ({ name }) => name);
      return [{ byName, isWhole: source.leftOut === 0, requestsPerSecond }];
    });
    const requests = { before: mean(known.map((one) => one.requestsPerSecond)), after: run.requestsPerSecond ?? NaN };
    const hasRequests = requests.before > 0 && requests.after > 0;
    return withMeans(possibleClues(own)).flatMap((now) => {
      // A counter, such as that of an error, often appears only with its first event.
      const absent = now.isRate ? [{ name: now.name, mean: 0, standardError: 0 }] : [];
      const named = known.flatMap(({ byName, isWhole }): Digest[] => byName.get(now.name) ?? (isWhole ? absent : []));
      // A series without a type is a rate only in the runs in which it kept rising.
      const digests = named.flatMap((one) => (one.isRate === now.isRate ? [one] : absent));
      const before = mean(digests.map((one) => one.mean));
      const ratio = Math.abs(now.mean / before);
      const isCounted = now.isRate === true && hasRequests;
      const ofLoad = now.mean > before && !now.isMean ? Math.min(loadFactor, ratio) : 1;
      const followsRequests = isCounted && loadFactor === 1 && !(Math.abs(ratio - 1) < MAX_STEADY_CHANGE);
      const score = scoreOf(digests, now, followsRequests ? requests.after / requests.before : ofLoad);
      const { mean: after, standardError: _error, ...rest } = now;
      const perRequest = { before: before / requests.before, after: after / requests.after };
      return score > 0 ? [{ score, moved: { ...rest, url, before, after, ...(isCounted && { perRequest }) } }] : [];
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

/** Returns a series in the unit in which it is shown. `scale` converts its points. */
function shown({ name, before, after, isRate, isMean, perRequest }: MovedSeries) {
  const isTime = isMean && baseName(name).endsWith("_seconds");
  const format = (value: number): string => {
    if (isTime) return duration(Number((1000 * value).toPrecision(2)));
    return (
      value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 2 }) +
      (isRate && !perRequest ? "/s" : "")
    );
  };
  const scale = perRequest === undefined ? 1 : perRequest.after / after || 0;
  return {
    before,
    after,
    ...perRequest,
    format,
    scale,
    unit: isMean ? " on average" : perRequest ? " per request" : "",
  };
}

/** Describes each series, as in `pool_waiting went from 0 to 12`. */
export function movedTexts(moved: readonly MovedSeries[] = []): string[] {
  const hasSeveralUrls = moved.some(({ url }) => url !== moved[0]!.url);
  return moved.map((one) => {
    const { before, after, format, unit } = shown(one);
    return `${one.name}${hasSeveralUrls ? ` at ${one.url}` : ""} went from ${format(before)} to ${format(after)}${unit}`;
  });
}

/** Returns the lines for a terminal, which the caller must make printable. */
export function movedLines(moved: readonly MovedSeries[] = []): string[] {
  return moved.length === 0 ? [] : [`${MOVED_TITLE}:`, ...movedTexts(moved).map((text) => `  ${text}`)];
}

export function movedCharts(moved: readonly MovedSeries[] = [], now = "this run", earlier = "baseline"): ChartProps[] {
  const titles = movedTexts(moved);
  return moved.map((one, i) => {
    const { before, format, scale } = shown(one);
    const { points = [[0, one.after]] } = one;
    return {
      title: titles[i]!,
      atS: points.map(([atS]) => atS),
      lines: [
        { name: now, colour: "purple", isSparse: true, values: points.map(([, value]) => scale * value) },
        { name: `${earlier}, on average`, colour: "faint", isDashed: true, values: points.map(() => before) },
      ],
      format,
    };
  });
}
