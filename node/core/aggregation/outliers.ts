// Finds the instances of the target, and the agents, whose requests are much slower or fail more than those of their like.
//
// Each is compared with the sum of the others within one scenario, because scenarios differ and need not be spread evenly.
// The difference must be large, and must remain when both sides are given the benefit of four standard errors, so that
// small samples and hundreds of agents name nobody. One that served only a part of the run must also stand out from all
// requests of that time, so that a ramp names nobody.

import {
  BY_AGENT,
  BY_INSTANCE,
  FAILED_CHECKS_BY_INSTANCE,
  OTHER,
  type Series,
  UNREACHED,
} from "../../metrics/series/series.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { isOfWarmUp } from "../../metrics/series/warm-up.ts";
import { differenceOf, EMPTY_SKETCH, quantile, sketchCount, type SketchData } from "../../metrics/sketch.ts";
import type { MemberRecord } from "../records.ts";
import type { Contrast, Part, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { round, trendOf } from "./metrics.ts";
import { countOf, type Quantile, Readings, responseTimesOf } from "./readings.ts";
import { compareText, reservedTags, tagOf } from "./series-table.ts";
import { mergeAll, sum } from "./sums.ts";

/** "Much slower" is this factor and this many milliseconds more, at one of `STATISTICS`. */
const [MIN_FACTOR, MIN_EXCESS_MS] = [2, 5];
const STATISTICS = [
  ["med", 0.5],
  ["p(25)", 0.25],
  ["p(90)", 0.9],
] as const;
/** "Fails more" is `MIN_FACTOR` and this much more of the requests. */
const MIN_EXCESS_FAILED = 0.02;
const STANDARD_ERRORS = 4;
const MIN_REQUESTS = 20;
/** One that served less than this part of the time of the others is also compared with the requests of its own time. */
const MIN_OVERLAP = 0.8;
/** The lists of the summary are cut to these lengths, and those that stand out come first. */
const [MAX_ADDRESSES, MAX_SLOW_AGENTS] = [50, 10];
/** An agent reports at most so many of its scenarios one by one, and the rest together. */
const MAX_SCENARIOS = 3;

/** The requests of one instance or agent in one scenario. */
export interface Sample {
  readonly name: string;
  /** The origin of an instance, or the zone of an agent. */
  readonly among: string;
  readonly node: string;
  readonly scenario: string;
  readonly durations: SketchData;
  readonly requests: number;
  readonly failed: number;
  /** The responses of an instance that only a check has failed. */
  readonly failedChecks: number;
  /** The first and the last interval of the time series in which it had requests. */
  readonly first: number;
  readonly last: number;
}

/** Returns the series with which an agent's final report keeps its own results apart in a merge. */
export function agentSeries(
  series: readonly Series[],
  own: MemberRecord,
  node: string,
  { first, last: max }: Pick<Sample, "first" | "last">,
): Series[] {
  const min = Math.min(first, max);
  const byScenario = [...new Readings(series.filter((one) => !isOfWarmUp(one))).requests.by("scenario")]
    .filter(([scenario]) => scenario !== "")
    .sort(([, a], [, b]) => countOf(b, "count") - countOf(a, "count"));
  const rest = byScenario.splice(MAX_SCENARIOS).flatMap(([, rows]) => rows);
  return [...byScenario, [OTHER, rest] as const].flatMap(([scenario, rows]): Series[] => {
    const total = countOf(rows, "count");
    if (total === 0) return [];
    const tags = reservedTags({ agent: own.name, member: own.id, node, scenario, zone: own.zone });
    const { index, count, sum, min: minMs, max: maxMs } = responseTimesOf(rows, "duration");
    return [
      {
        metric: BY_AGENT.durations,
        tags,
        value: { type: "trend", sketch: { index, count, sum, min: minMs, max: maxMs } },
      },
      { metric: BY_AGENT.failed, tags, value: { type: "rate", hits: countOf(rows, "failed"), total } },
      { metric: BY_AGENT.intervals, tags, value: { type: "gauge", value: max, atMs: 0, min, max } },
    ];
  });
}

/** If the user has named a header, the list is never left out, so that a wrong name shows. */
export function addressesOf({ readings, intervals }: Merged, isByHeader = false): Pick<Summary, "addresses"> {
  const samples = samplesOf(readings, BY_INSTANCE, "instance", "origin").filter(({ name }) => name !== OTHER);
  const contrasts = contrastsOf(samples, intervals, trendQuantile);
  const rows = [...Map.groupBy(samples, ({ among, name }) => `${among} ${name}`).values()].map((all) => ({
    ...partOf(all, contrasts, trendQuantile),
    origin: all[0]!.among,
  }));
  const known = new Set(rows.map(({ origin, name }) => `${origin} ${name}`));
  for (const series of readings.tableOf(UNREACHED).all) {
    const [origin, name] = [tagOf(series, "origin"), tagOf(series, "instance")];
    if (name === OTHER || known.has(`${origin} ${name}`)) continue;
    known.add(`${origin} ${name}`);
    rows.push({
      name,
      requests: 0,
      failed: 0,
      duration: trendOf(EMPTY_SKETCH),
      origin,
      problem: { kind: "unreached" },
    });
  }
  const several = [...Map.groupBy(rows, ({ origin }) => origin).values()].filter(({ length }) => length > 1).flat();
  const listed = (isByHeader ? rows : several).sort(byGravity).slice(0, MAX_ADDRESSES);
  return listed.length > 0 || isByHeader ? { addresses: listed } : {};
}

export function slowAgentsOf({ readings, intervals }: Merged): Pick<Summary, "slowAgents"> {
  const samples = samplesOf(readings, BY_AGENT, "agent", "zone");
  const contrasts = contrastsOf(samples, intervals, quantile);
  if (contrasts.size === 0) return {};
  const overall = responseTimesOf(readings.requests.all, "duration");
  const named = [...Map.groupBy(samples, ({ among, name }) => `${among} ${name}`).values()]
    .filter((all) => all.some((sample) => contrasts.has(sample)))
    .map((all) => ({ part: partOf(all, contrasts, quantile), all }))
    .sort((a, b) => byGravity(a.part, b.part));
  const slowAgents = named.slice(0, MAX_SLOW_AGENTS).map(({ part, all }) => ({
    ...part,
    ...(all[0]!.node !== "" && { node: all[0]!.node }),
    ...(all[0]!.among !== "" && { zone: all[0]!.among }),
    durationWithout: trendOf(
      differenceOf(
        overall,
        mergeAll(all, ({ durations }) => durations),
      ),
    ),
  }));
  return { slowAgents };
}

export function samplesOf(readings: Readings, metrics: typeof BY_AGENT, nameTag: string, amongTag: string): Sample[] {
  const valuesOf = (metric: string) =>
    new Map(readings.tableOf(metric).all.map(({ tags, value }) => [JSON.stringify(tags), value]));
  const [trends, gauges] = [valuesOf(metrics.durations), valuesOf(metrics.intervals)];
  const counters = valuesOf(FAILED_CHECKS_BY_INSTANCE);
  return readings.tableOf(metrics.failed).all.flatMap((series) => {
    const key = JSON.stringify(series.tags);
    const [trend, gauge, rate] = [trends.get(key), gauges.get(key), series.value];
    const counter = counters.get(key);
    if (rate.type !== "rate" || gauge?.type !== "gauge") return [];
    return {
      name: tagOf(series, nameTag),
      among: tagOf(series, amongTag),
      node: tagOf(series, "node"),
      scenario: tagOf(series, "scenario"),
      durations: trend?.type === "trend" ? trend.sketch : EMPTY_SKETCH,
      requests: rate.total,
      failed: rate.hits,
      failedChecks: counter?.type === "counter" ? counter.sum : 0,
      first: gauge.min,
      last: gauge.max,
    };
  });
}

function partOf(all: readonly Sample[], contrasts: ReadonlyMap<Sample, Contrast>, quantileOf: Quantile): Part {
  const odd = all.find((sample) => contrasts.has(sample));
  const problem = odd && { ...contrasts.get(odd)!, ...(all.length > 1 && { scenario: odd.scenario }) };
  const failedChecks = sum(all.map((one) => one.failedChecks));
  return {
    name: all[0]!.name,
    requests: sum(all.map(({ requests }) => requests)),
    failed: sum(all.map(({ failed }) => failed)),
    ...(failedChecks > 0 && { failedChecks }),
    duration: trendOf(
      mergeAll(all, ({ durations }) => durations),
      quantileOf,
    ),
    ...(problem && { problem }),
  };
}

function byGravity(a: Part, b: Part): number {
  const named = Number(b.problem !== undefined) - Number(a.problem !== undefined);
  return named || b.duration["p(95)"] - a.duration["p(95)"] || compareText(a.name, b.name);
}

function contrastsOf(samples: Sample[], intervals: Merged["intervals"], quantileOf: Quantile): Map<Sample, Contrast> {
  const contrasts = new Map<Sample, Contrast>();
  for (const like of Map.groupBy(samples, ({ among, scenario }) => JSON.stringify([among, scenario])).values()) {
    if (like.length < 2 || like[0]!.scenario === OTHER) continue;
    const [requests, failed] = [sum(like.map((one) => one.requests)), sum(like.map(wrongOf))];
    const span = Math.max(...like.map(({ last }) => last)) - Math.min(...like.map(({ first }) => first)) + 1;
    const timeOf = ({ first, last }: Sample): Merged["intervals"] =>
      last - first + 1 < MIN_OVERLAP * span ? intervals.filter(({ index }) => index >= first && index <= last) : [];
    const judged = like.filter((own) => Math.min(own.requests, requests - own.requests) >= MIN_REQUESTS);
    for (const own of judged) {
      const contrast = failing(own, { requests: requests - own.requests, failed: failed - wrongOf(own) }, () =>
        timeOf(own),
      );
      if (contrast !== null) contrasts.set(own, contrast);
    }
    // Failures are often quick, so beside one that fails, all the healthy ones would seem slow.
    const durations = mergeAll(like, (one) => (contrasts.has(one) ? EMPTY_SKETCH : one.durations));
    for (const own of judged) {
      const others = contrasts.has(own) ? durations : differenceOf(durations, own.durations);
      // `differenceOf` derives its extremes from the buckets of requests, which are not those of a trend.
      const rest = { ...others, min: durations.min, max: durations.max };
      const contrast = slowness(own.durations, rest, () => timeOf(own), quantileOf);
      if (contrast !== null) contrasts.set(own, contrast);
    }
  }
  return contrasts;
}

const wrongOf = ({ failed, failedChecks }: Sample): number => failed + failedChecks;

type OwnTime = () => Merged["intervals"];

const errorOf = (fraction: number, count: number): number =>
  STANDARD_ERRORS * Math.sqrt((fraction * (1 - fraction)) / count);

function slowness(own: SketchData, others: SketchData, ownTime: OwnTime, quantileOf: Quantile): Contrast | null {
  const isFar = (ms: number, fromMs: number): boolean => ms >= MIN_FACTOR * fromMs && ms >= fromMs + MIN_EXCESS_MS;
  for (const [statistic, q] of STATISTICS) {
    const [low, high] = [q - errorOf(q, sketchCount(own)), q + errorOf(q, sketchCount(others))];
    if (!(low > 0 && high < 1) || !isFar(quantileOf(own, low), quantileOf(others, high))) continue;
    const meanwhile = mergeAll(ownTime(), ({ duration }) => duration);
    if (sketchCount(meanwhile) > 0 && !isFar(quantileOf(own, low), quantile(meanwhile, q))) continue;
    return { kind: "slow", statistic, own: round(quantileOf(own, q)), others: round(quantileOf(others, q)) };
  }
  return null;
}

function failing(own: Sample, others: Pick<Sample, "requests" | "failed">, ownTime: OwnTime): Contrast | null {
  const isFar = (rate: number, from: number): boolean => rate >= MIN_FACTOR * from && rate >= from + MIN_EXCESS_FAILED;
  const [rate, othersRate] = [wrongOf(own) / own.requests, others.failed / others.requests];
  // If both sides were alike, this would be their rate.
  const common = (wrongOf(own) + others.failed) / (own.requests + others.requests);
  const error = Math.hypot(errorOf(common, own.requests), errorOf(common, others.requests));
  if (wrongOf(own) < MIN_REQUESTS / 2 || !isFar(rate, othersRate) || rate - othersRate < error) return null;
  const meanwhile = ownTime();
  const requests = sum(meanwhile.map((interval) => interval.requests)) - own.requests;
  if (requests > 0 && !isFar(rate, (sum(meanwhile.map(({ failed }) => failed)) - own.failed) / requests)) return null;
  return { kind: "failing", own: round(rate), others: round(othersRate) };
}
