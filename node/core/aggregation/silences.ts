// Finds the periods in which the target, or one of its endpoints, answered no request of the whole swarm, or
// failed all. Each load thread reports only its own silences (metrics/series/silences.ts), so one counts if no other
// thread contradicts it.

import type { Interval } from "../../metrics/results.ts";
import { type Counter, type Gauge, OTHER, type Trend } from "../../metrics/series/series.ts";
import { ANSWERS, FAILING, OUTCOMES, SILENCE, type SilenceSeries } from "../../metrics/series/silences.ts";
import { trendBucketOf } from "../../metrics/series/trend.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { lengthOf, MAX_AGE_MS, overlap, partsAround, spanOf } from "./found-period.ts";
import type { Readings } from "./readings.ts";
import { compareText, tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";

/** A shorter time without answers shows in the percentiles. As a headline it would push more serious findings aside. */
export const MIN_OUTAGE_MS = 3000;
/** Threads disagree on a time by up to this much, because child processes report in batches. */
const THREAD_SLACK_MS = 500;
/** An endpoint is a long poll if this share of its answers end a silence. A lower one would hide outages that recur. */
const MIN_LATE_SHARE = 0.25;
/** A silence is put down to an endpoint's slow tail if the tail alone would give this many like it in the run. */
const MIN_BY_CHANCE = 0.01;

/** The name under which the whole target is read. */
const TARGET = "";

/** The silences of one subject that began in the same second. None of their threads had an answer between the bounds. */
interface Seen extends Span {
  readonly beforeMs: number;
  readonly afterMs: number;
  readonly threads: number;
  readonly requests: number;
}

interface Silence extends Span {
  readonly name: string;
  readonly ongoing: boolean;
  readonly threads: number;
}

/** Returns the silences in their order. */
export function silencesOf(input: TimelineInput): Found<"no_answer">[] {
  const { readings } = input.merged;
  const names = [...readings.tableOf(SILENCE.span).by("endpoint").keys()];
  if (names.length === 0) return [];
  const subjects = new Map(names.map((name) => [name, new Subject(name, SILENCE, input)]));
  const endpoints = [...subjects.values()].filter(({ name }) => name !== TARGET);
  const known = new Set([...names, ...readings.tableOf(ANSWERS.first).by("endpoint").keys()]);
  known.delete(TARGET);
  const whole = (subjects.get(TARGET)?.agreed() ?? [])
    .flatMap((one) => withoutSuccesses(one, input))
    .flatMap((one) => ofWholeTarget(one, endpoints, known.size));
  const isPartOfWhole = (one: Span): boolean =>
    whole.some((all) => overlap(all, one) && lengthOf(one) - lengthOf(all) < MIN_OUTAGE_MS);
  // The only endpoint of a run stands for the whole target, which has been judged with more evidence.
  const single = (known.size > 1 ? endpoints : [])
    .filter(({ name }) => name !== OTHER)
    .flatMap((subject) => subject.agreed().filter((one) => !isPartOfWhole(one) && subject.isUnusual(one)));
  return [...whole, ...together(single, known.size)].sort((a, b) => a.fromMs - b.fromMs);
}

/** A time in which every request to the endpoint `name` failed. The name is empty for the whole target. */
export interface Failing extends Silence {
  readonly count: number;
  /** The requests of the whole run. */
  readonly failed: number;
  readonly succeeded: number;
}

export function failingOf(input: TimelineInput): Failing[] {
  const names = [...input.merged.readings.tableOf(FAILING.span).by("endpoint").keys()];
  return names
    .filter((name) => name !== OTHER)
    .sort(compareText)
    .flatMap((name) => {
      const subject = new Subject(name, FAILING, input);
      const outcomes = { failed: subject.sumOf(OUTCOMES.failed), succeeded: subject.sumOf(OUTCOMES.succeeded) };
      return subject.agreed().map((one) => ({ ...one, ...outcomes, count: subject.requestsIn(one) }));
    });
}

/** What the threads have reported on one endpoint, or on the whole target. */
class Subject {
  readonly name: string;
  readonly seen: readonly Seen[];
  readonly #input: TimelineInput;
  readonly #readings: Readings;
  #agreed: Silence[] | null = null;

  constructor(name: string, names: SilenceSeries, input: TimelineInput) {
    this.name = name;
    this.#input = input;
    this.#readings = input.merged.readings;
    this.seen = this.#readings
      .tableOf(names.span)
      .select({ endpoint: name })
      .filter((series) => tagOf(series, "second") !== OTHER)
      .map((series): Seen => {
        const second = { second: tagOf(series, "second") };
        const { min, max } = series.value as Gauge;
        return {
          fromMs: min,
          untilMs: max,
          beforeMs: this.#read<Gauge>(names.before, second)?.max ?? 0,
          afterMs: this.#read<Gauge>(names.after, second)?.min ?? Number.POSITIVE_INFINITY,
          threads: this.#read<Counter>(names.threads, second)?.sum ?? 0,
          requests: this.#read<Counter>(names.requests, second)?.sum ?? 0,
        };
      });
  }

  /** Returns the periods in which no thread had an answer, in their order. */
  agreed(): Silence[] {
    if (this.#agreed !== null) return this.#agreed;
    const found: Silence[] = (this.#agreed = []);
    for (const one of this.seen.flatMap((seed) => this.#around(seed)).sort((a, b) => lengthOf(b) - lengthOf(a)))
      if (!found.some((longer) => overlap(longer, one))) found.push(one);
    return found.sort((a, b) => a.fromMs - b.fromMs);
  }

  /** Returns false if the endpoint has a wrong address, is always slow, or often keeps a request as long. */
  isUnusual(period: Span): boolean {
    const excessMs = lengthOf(period) - this.fastestMs;
    if (excessMs < Math.max(this.fastestMs, MIN_OUTAGE_MS - THREAD_SLACK_MS) || this.#hasWrongAddress()) return false;
    if (this.#isOfTail(period)) return false;
    const between = this.#read<Trend>(ANSWERS.between)?.sketch;
    if (between === undefined) return true;
    const hasRecurred = this.seen.some((one) => 2 * lengthOf(one) >= lengthOf(period) && !overlap(one, period));
    return !hasRecurred || sketchCount(between) / between.sum < MIN_LATE_SHARE;
  }

  requestsIn(period: Span): number {
    return sum(this.seen.filter((one) => overlap(one, period)).map(({ requests }) => requests));
  }

  sumOf(counter: string): number {
    return this.#read<Counter>(counter)?.sum ?? 0;
  }

  get fastestMs(): number {
    return this.#read<Gauge>(ANSWERS.fastest)?.min ?? 0;
  }

  /**
   * If an endpoint keeps some requests for long while it answers others, the few that were sent before a silence may all
   * be of that kind. The chance of that is the share of such requests to the power of their number.
   */
  #isOfTail(period: Span): boolean {
    const longMs = lengthOf(period) / 2;
    const agreed = this.agreed();
    const isStray = (one: Seen): boolean => lengthOf(one) >= longMs && !agreed.some((other) => overlap(one, other));
    const waiting = this.requestsIn(period);
    const answers = this.sumOf(ANSWERS.count);
    const others = this.#countFrom(ANSWERS.long, longMs) - waiting;
    const isPoll = others >= Math.max(2, MIN_LATE_SHARE * answers);
    if (!isPoll && this.#countFrom(ANSWERS.overtaken, longMs) === 0 && !this.seen.some(isStray)) return false;
    const share = Math.max(1, others) / answers;
    return waiting > 0 && answers > 0 && answers * share ** waiting >= MIN_BY_CHANCE;
  }

  /** An endpoint that was never reached, in a run where nothing timed out, is explained better by its error. */
  #hasWrongAddress(): boolean {
    const { errors } = this.#input.merged;
    const hasFailed = [...errors.values()].some((count) => count > 0);
    return hasFailed && !errors.get("timeout") && this.#read(ANSWERS.first) === undefined;
  }

  /** Returns the period around the end of a silence in which the other threads had no answer either, if there is one. */
  #around(seed: Seen): Silence[] {
    const atMs = Math.min(seed.untilMs, seed.afterMs);
    const same = this.seen.filter((one) => overlap(one, seed) && one.beforeMs < atMs && atMs <= one.afterMs);
    const least = (field: keyof Seen): number => Math.min(...same.map((one) => one[field]));
    const most = (field: keyof Seen): number => Math.max(...same.map((one) => one[field]));
    const fromMs = Math.max(least("fromMs"), most("beforeMs"));
    const untilMs = Math.min(most("untilMs"), least("afterMs"));
    if (same.length === 0 || untilMs - fromMs < MIN_OUTAGE_MS) return [];
    const ongoing = least("afterMs") === Number.POSITIVE_INFINITY && this.#input.elapsedMs - untilMs <= MAX_AGE_MS;
    const found = { name: this.name, fromMs, untilMs, ongoing, threads: sum(same.map(({ threads }) => threads)) };
    return this.#isAgreed(found) ? [found] : [];
  }

  /**
   * A thread that had answers before and after the period's start, and has seen no silence, must have asked nothing for
   * that long. When it did so is not known, so a silence that only one thread has seen is then not enough.
   */
  #isAgreed(found: Silence): boolean {
    const { agents, isFinal } = this.#input;
    const begun = this.#countBelow(ANSWERS.first, found.untilMs - THREAD_SLACK_MS);
    const asking = begun - this.#countBelow(ANSWERS.last, found.fromMs + THREAD_SLACK_MS);
    // The threads of a lost agent never say that they have ended.
    const others = asking - found.threads - Math.ceil((begun * agents.lost) / Math.max(1, agents.reported));
    if (others <= 0) return true;
    const gaps = this.#countFrom(ANSWERS.gaps, lengthOf(found) - 2 * THREAD_SLACK_MS);
    const idle = isFinal ? 0 : this.sumOf(ANSWERS.idle);
    return found.threads > 1 && others <= gaps + idle;
  }

  #countFrom(metric: string, limit: number): number {
    return this.#countBelow(metric, Number.MAX_VALUE) - this.#countBelow(metric, limit);
  }

  #countBelow(metric: string, limit: number): number {
    const { index = [], count = [] } = this.#read<Trend>(metric)?.sketch ?? {};
    return sum(count.filter((_, i) => index[i]! <= trendBucketOf(limit)));
  }

  #read<T>(metric: string, tags: Record<string, string> = {}): T | undefined {
    return this.#readings.tableOf(metric).select({ endpoint: this.name, ...tags })[0]?.value as T | undefined;
  }
}

/** Cuts a period at the intervals of the time series in which requests succeeded, whichever thread has sent them. */
function withoutSuccesses(found: Silence, { merged, widthMs }: TimelineInput): Silence[] {
  const contradicts = ({ index, requests, failed }: Interval): boolean =>
    requests > failed &&
    index * widthMs > found.fromMs + THREAD_SLACK_MS &&
    (index + 1) * widthMs < found.untilMs - THREAD_SLACK_MS;
  const gaps = merged.intervals
    .filter(contradicts)
    .map(({ index }) => ({ fromMs: index * widthMs, untilMs: (index + 1) * widthMs }));
  return partsAround(found, gaps).filter((part) => lengthOf(part) >= MIN_OUTAGE_MS);
}

/**
 * Returns a silence of the whole target as an outage, unless slow endpoints explain it. Nor is it one if the others went
 * on answering after an endpoint had hung, until all VUs were waiting for that one.
 */
function ofWholeTarget(found: Silence, endpoints: readonly Subject[], known: number): Found<"no_answer">[] {
  const asked = endpoints.filter(({ seen }) => seen.some((one) => overlap(one, found)));
  const hung = asked.filter((subject) => subject.isUnusual(found));
  const stoppedWithAll = ({ seen, fastestMs }: Subject): boolean => {
    const own = seen.filter((one) => overlap(one, found));
    const isWithAll = ({ fromMs }: Seen): boolean => fromMs >= found.fromMs - THREAD_SLACK_MS - fastestMs;
    // If only one endpoint waited, the threads that reached it late do not show that the others had stopped too.
    return asked.length === 1 ? own.every(isWithAll) : own.some(isWithAll);
  };
  if (asked.length > 0 && !(known === 1 ? hung.length > 0 : hung.some(stoppedWithAll))) return [];
  const names = asked.length === 1 && known > 1 && asked[0]!.name !== OTHER ? [asked[0]!.name] : [];
  const { fromMs, untilMs, ongoing } = found;
  return [{ kind: "no_answer", fromMs, untilMs, names, share: 1, total: true, outage: true, ongoing }];
}

/** Makes one outage of the endpoints that stopped and came back at about the same times. */
function together(all: readonly Silence[], known: number): Found<"no_answer">[] {
  const groups: Silence[][] = [];
  const isNear = (a: Span, b: Span): boolean =>
    Math.abs(a.fromMs - b.fromMs) < MIN_OUTAGE_MS && Math.abs(a.untilMs - b.untilMs) < MIN_OUTAGE_MS;
  for (const one of all.toSorted((a, b) => a.fromMs - b.fromMs || compareText(a.name, b.name))) {
    const group = groups.find(([first]) => isNear(first!, one));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups.map((group) => ({
    kind: "no_answer",
    ...spanOf(group),
    ongoing: group.some(({ ongoing }) => ongoing),
    outage: true,
    isOfOneThread: group.every(({ threads }) => threads <= 1),
    share: group.length / known,
    names: group.map(({ name }) => name),
  }));
}
