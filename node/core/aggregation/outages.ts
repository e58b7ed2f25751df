// Finds the periods in which the target, or one of its endpoints, answered no request of the whole swarm. Each load
// thread reports only its own silences (metrics/series/silences.ts), so one counts if no other thread contradicts it.

import type { Interval } from "../../metrics/results.ts";
import { type Counter, type Gauge, OTHER, type Trend } from "../../metrics/series/series.ts";
import { ANSWERS, SILENCE } from "../../metrics/series/silences.ts";
import { trendBucketOf } from "../../metrics/series/trend.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import type { Outage, Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import type { Readings } from "./readings.ts";
import { compareText, tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";

/** A shorter time without answers shows in the percentiles. As a headline it would push more serious findings aside. */
const MIN_OUTAGE_MS = 3000;
/** Threads disagree on a time by up to this much, because child processes report in batches. */
const SLACK_MS = 500;
/** A silence that was last seen longer ago than this has ended. Reports are up to two seconds old. */
const MAX_AGE_MS = 3000;
/** An endpoint is a long poll if this share of its answers end a silence. A lower one would hide outages that recur. */
const MIN_LATE_SHARE = 0.25;
/** The summary keeps the longest outages, and the first names of each. */
const MAX_OUTAGES = 20;
const MAX_NAMES = 10;

/** The name under which the whole target is read. */
const TARGET = "";

interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The silences of one subject that began in the same second. None of their threads had an answer between the bounds. */
interface Seen extends Period {
  readonly beforeMs: number;
  readonly afterMs: number;
  readonly threads: number;
}

interface Found extends Period {
  readonly name: string;
  readonly isOngoing: boolean;
}

export interface OutageInput {
  readonly merged: Merged;
  readonly agents: Summary["agents"];
  readonly elapsedMs: number;
  readonly widthMs: number;
  readonly warmUpMs: number;
  readonly isFinal: boolean;
}

const lengthOf = ({ fromMs, untilMs }: Period): number => untilMs - fromMs;
const overlap = (a: Period, b: Period): boolean => a.fromMs < b.untilMs && b.fromMs < a.untilMs;

export function outagesOf(input: OutageInput): Pick<Summary, "outages"> {
  const { readings } = input.merged;
  const names = [...readings.tableOf(SILENCE.span).by("endpoint").keys()];
  if (names.length === 0) return {};
  const subjects = new Map(names.map((name) => [name, new Subject(name, input)]));
  const endpoints = [...subjects.values()].filter(({ name }) => name !== TARGET);
  const known = new Set([...names, ...readings.tableOf(ANSWERS.first).by("endpoint").keys()]);
  known.delete(TARGET);
  const whole = (subjects.get(TARGET)?.agreed() ?? [])
    .flatMap((one) => withoutSuccesses(one, input))
    .flatMap((one) => ofWholeTarget(one, endpoints, known.size));
  const isPartOfWhole = (one: Period): boolean =>
    whole.some((all) => overlap(all, one) && lengthOf(one) - lengthOf(all) < MIN_OUTAGE_MS);
  // The only endpoint of a run stands for the whole target, which has been judged with more evidence.
  const single = (known.size > 1 ? endpoints : [])
    .filter(({ name }) => name !== OTHER)
    .flatMap((subject) => subject.agreed().filter((one) => !isPartOfWhole(one) && subject.isUnusual(one)));
  const outages = [...whole, ...together(single)]
    .filter(({ untilMs }) => untilMs > input.warmUpMs)
    .sort((a, b) => lengthOf(b) - lengthOf(a))
    .slice(0, MAX_OUTAGES)
    .sort((a, b) => a.fromMs - b.fromMs)
    .map(outageOf);
  return outages.length === 0 ? {} : { outages };
}

/** What the threads have reported on one endpoint, or on the whole target. */
class Subject {
  readonly name: string;
  readonly seen: readonly Seen[];
  readonly #input: OutageInput;
  readonly #readings: Readings;

  constructor(name: string, input: OutageInput) {
    this.name = name;
    this.#input = input;
    this.#readings = input.merged.readings;
    this.seen = this.#readings
      .tableOf(SILENCE.span)
      .select({ endpoint: name })
      .filter((series) => tagOf(series, "second") !== OTHER)
      .map((series): Seen => {
        const second = { second: tagOf(series, "second") };
        const { min, max } = series.value as Gauge;
        return {
          fromMs: min,
          untilMs: max,
          beforeMs: this.#read<Gauge>(SILENCE.before, second)?.max ?? 0,
          afterMs: this.#read<Gauge>(SILENCE.after, second)?.min ?? Number.POSITIVE_INFINITY,
          threads: this.#read<Counter>(SILENCE.threads, second)?.sum ?? 0,
        };
      });
  }

  /** Returns the periods in which no thread had an answer, in their order. */
  agreed(): Found[] {
    const found: Found[] = [];
    for (const one of this.seen.flatMap((seed) => this.#around(seed)).sort((a, b) => lengthOf(b) - lengthOf(a)))
      if (!found.some((longer) => overlap(longer, one))) found.push(one);
    return found.sort((a, b) => a.fromMs - b.fromMs);
  }

  /** Returns false if the endpoint has a wrong address, is always slow, or often keeps a request as long. */
  isUnusual(period: Period): boolean {
    const excessMs = lengthOf(period) - this.fastestMs;
    if (excessMs < Math.max(this.fastestMs, MIN_OUTAGE_MS - SLACK_MS) || this.#hasWrongAddress()) return false;
    const between = this.#read<Trend>(ANSWERS.between)?.sketch;
    if (between === undefined) return true;
    const hasRecurred = this.seen.some((one) => 2 * lengthOf(one) >= lengthOf(period) && !overlap(one, period));
    return !hasRecurred || sketchCount(between) / between.sum < MIN_LATE_SHARE;
  }

  get fastestMs(): number {
    return this.#read<Gauge>(ANSWERS.fastest)?.min ?? 0;
  }

  /** An endpoint that was never reached, in a run where nothing timed out, is explained better by its error. */
  #hasWrongAddress(): boolean {
    const { errors } = this.#input.merged;
    const hasFailed = [...errors.values()].some((count) => count > 0);
    return hasFailed && !errors.get("timeout") && this.#read(ANSWERS.first) === undefined;
  }

  /** Returns the period around the end of a silence in which the other threads had no answer either, if there is one. */
  #around(seed: Seen): Found[] {
    const atMs = Math.min(seed.untilMs, seed.afterMs);
    const same = this.seen.filter((one) => overlap(one, seed) && one.beforeMs < atMs && atMs <= one.afterMs);
    const least = (field: keyof Seen): number => Math.min(...same.map((one) => one[field]));
    const most = (field: keyof Seen): number => Math.max(...same.map((one) => one[field]));
    const fromMs = Math.max(least("fromMs"), most("beforeMs"));
    const untilMs = Math.min(most("untilMs"), least("afterMs"));
    if (same.length === 0 || untilMs - fromMs < MIN_OUTAGE_MS) return [];
    const isOngoing = least("afterMs") === Number.POSITIVE_INFINITY && this.#input.elapsedMs - untilMs <= MAX_AGE_MS;
    const found = { name: this.name, fromMs, untilMs, isOngoing };
    return this.#isAgreed(found, sum(same.map(({ threads }) => threads))) ? [found] : [];
  }

  /**
   * A thread that had answers before and after the period's start, and has seen no silence, must have asked nothing for
   * that long. When it did so is not known, so a silence that only one thread has seen is then not enough.
   */
  #isAgreed(found: Found, silent: number): boolean {
    const { agents, isFinal } = this.#input;
    const begun = this.#countBelow(ANSWERS.first, found.untilMs - SLACK_MS);
    const asking = begun - this.#countBelow(ANSWERS.last, found.fromMs + SLACK_MS);
    // The threads of a lost agent never say that they have ended.
    const others = asking - silent - Math.ceil((begun * agents.lost) / Math.max(1, agents.reported));
    if (others <= 0) return true;
    const gaps =
      this.#countBelow(ANSWERS.gaps, Number.MAX_VALUE) - this.#countBelow(ANSWERS.gaps, lengthOf(found) - 2 * SLACK_MS);
    const idle = isFinal ? 0 : (this.#read<Counter>(ANSWERS.idle)?.sum ?? 0);
    return silent > 1 && others <= gaps + idle;
  }

  #countBelow(metric: string, limit: number): number {
    const { index = [], count = [] } = this.#read<Trend>(metric)?.sketch ?? {};
    return sum(count.filter((_, i) => index[i]! <= trendBucketOf(limit)));
  }

  #read<T>(metric: string, tags: Record<string, string> = {}): T | undefined {
    return this.#readings.tableOf(metric).select({ endpoint: this.name, ...tags })[0]?.value as T | undefined;
  }
}

/**
 * Cuts a period at the intervals of the time series in which requests succeeded. That also covers the agents of 0.8,
 * which report no silences.
 */
function withoutSuccesses(found: Found, { merged, widthMs }: OutageInput): Found[] {
  const contradicts = ({ index, requests, failed }: Interval): boolean =>
    requests > failed && index * widthMs > found.fromMs + SLACK_MS && (index + 1) * widthMs < found.untilMs - SLACK_MS;
  const parts: Found[] = [];
  let { fromMs } = found;
  for (const { index } of merged.intervals.filter(contradicts)) {
    parts.push({ ...found, fromMs, untilMs: index * widthMs, isOngoing: false });
    fromMs = (index + 1) * widthMs;
  }
  return [...parts, { ...found, fromMs }].filter((part) => lengthOf(part) >= MIN_OUTAGE_MS);
}

interface Described extends Period {
  readonly isOngoing: boolean;
  readonly isTotal: boolean;
  readonly names: readonly string[];
}

/**
 * Returns a silence of the whole target as an outage, unless slow endpoints explain it. Nor is it one if the others went
 * on answering after an endpoint had hung, until all VUs were waiting for that one.
 */
function ofWholeTarget(found: Found, endpoints: readonly Subject[], known: number): Described[] {
  const asked = endpoints.filter(({ seen }) => seen.some((one) => overlap(one, found)));
  const hung = asked.filter((subject) => subject.isUnusual(found));
  const stoppedWithAll = ({ seen, fastestMs }: Subject): boolean => {
    const own = seen.filter((one) => overlap(one, found));
    const isWithAll = ({ fromMs }: Seen): boolean => fromMs >= found.fromMs - SLACK_MS - fastestMs;
    // If only one endpoint waited, the threads that reached it late do not show that the others had stopped too.
    return asked.length === 1 ? own.every(isWithAll) : own.some(isWithAll);
  };
  if (asked.length > 0 && !(known === 1 ? hung.length > 0 : hung.some(stoppedWithAll))) return [];
  const names = asked.length === 1 && known > 1 && asked[0]!.name !== OTHER ? [asked[0]!.name] : [];
  return [{ ...found, isTotal: true, names }];
}

/** Makes one outage of the endpoints that stopped and came back at about the same times. */
function together(all: readonly Found[]): Described[] {
  const groups: Found[][] = [];
  const isNear = (a: Period, b: Period): boolean =>
    Math.abs(a.fromMs - b.fromMs) < MIN_OUTAGE_MS && Math.abs(a.untilMs - b.untilMs) < MIN_OUTAGE_MS;
  for (const one of all.toSorted((a, b) => a.fromMs - b.fromMs || compareText(a.name, b.name))) {
    const group = groups.find(([first]) => isNear(first!, one));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups.map((group) => ({
    fromMs: group[0]!.fromMs,
    untilMs: Math.max(...group.map(({ untilMs }) => untilMs)),
    isOngoing: group.some(({ isOngoing }) => isOngoing),
    isTotal: false,
    names: group.map(({ name }) => name),
  }));
}

function outageOf({ fromMs, untilMs, isOngoing, isTotal, names }: Described): Outage {
  const seconds = (ms: number): number => Math.round(ms / 100) / 10;
  return {
    atSeconds: seconds(fromMs),
    seconds: seconds(untilMs - fromMs),
    ...(isTotal && { total: true }),
    ...(isOngoing && { ongoing: true }),
    ...(names.length > 0 && { endpoints: names.slice(0, MAX_NAMES) }),
  };
}
