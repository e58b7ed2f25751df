// Keeps the values of every series of one Prometheus endpoint in bounded memory, and digests them at the end of a run.

import { setImmediate as yieldToOthers } from "node:timers/promises";
import type { ObservedSource } from "../../core/summary-type.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { mean, varianceOf } from "../../summary/comparing/statistics.ts";
import { SAMPLE } from "./scrape.ts";

/** With `MAX_SCRAPES`, these take 5 MB. The limit for each metric keeps one with many labels from crowding out the others. */
const MAX_SERIES = 10_000;
const MAX_SERIES_OF_METRIC = 200;
/** Beyond this, every second scrape is dropped, and the interval doubles. */
const MAX_SCRAPES = 60;
/** Longer lines are left out, so that a digest fits into a request to an agent. */
const MAX_LINE_BYTES = 400;
/** The thread may also run an agent, which must not stall. */
const LINES_PER_TURN = 2000;

const COUNTER = /_(?:total|sum|count)$/;
/** A series without a type is a counter if it never fell and rose this often. A gauge may rise less often by chance. */
const MIN_RISES = 3;
/** A `_created` above this is a date, and one below it counts something, such as threads. */
const MIN_DATE_SECONDS = 1e9;

export class SeriesLog {
  intervalMs = 1000;
  readonly #series = new Map<string, { readonly index: number; readonly type: string }>();
  readonly #sizeOfMetric = new Map<string, number>();
  #scrapes: { readonly atMs: number; readonly values: Float64Array }[] = [];
  #leftOut = 0;

  /** Returns false if the text has no samples. */
  async add(text: string, atMs: number): Promise<boolean> {
    const values = new Float64Array(MAX_SERIES).fill(NaN);
    let declared: readonly string[] = [];
    let lines = 0;
    let leftOut = 0;
    for (const [line] of text.matchAll(/\S[^\r\n]*/g)) {
      if (++lines % LINES_PER_TURN === 0) await yieldToOthers();
      if (line.startsWith("#")) declared = /^#\s+TYPE\s+(\S+)\s+(counter|gauge)/.exec(line) ?? declared;
      else if (Buffer.byteLength(line) > MAX_LINE_BYTES) leftOut++;
      else {
        const [, metric = "", labels = "", value] = SAMPLE.exec(line) ?? [];
        if (!Number.isFinite(Number(value)) || isSkipped(metric, labels, Number(value))) continue;
        const typeByName = COUNTER.test(metric) ? "counter" : "untyped";
        const type = declared[1] === metric ? declared[2]! : typeByName;
        const index = this.#series.get(metric + labels)?.index ?? this.#admit(metric, labels, type);
        if (index === null) leftOut++;
        else values[index] = Number(value);
      }
    }
    if (values.every(Number.isNaN)) return false;
    this.#leftOut = Math.max(this.#leftOut, leftOut);
    if (this.#scrapes.push({ atMs, values }) > MAX_SCRAPES) {
      this.#scrapes = this.#scrapes.filter((_, i) => i % 2 === 0);
      this.intervalMs *= 2;
    }
    return true;
  }

  /** Keeps only the latest scrape, so that a long wait before a run does not thin out the scrapes during it. */
  forgetPast(): void {
    this.#scrapes = this.#scrapes.slice(-1);
  }

  /** Digests the time from `fromMs` to `toMs`, without the warm-up. If there are more than `maxSeries`, those that varied come first. */
  digest(fromMs: number, toMs: number, maxSeries: number, warmUpMs = 0): Pick<ObservedSource, "series" | "leftOut"> {
    // A scrape before or after the run would mix idle time into its figures, so a short run may have no value of a series.
    const scrapes = this.#scrapes.filter(({ atMs }) => atMs >= fromMs + warmUpMs && atMs <= toMs);
    const all = [...this.#series].flatMap(([name, { index, type }]) => {
      // An exporter leaves series out while its collector fails, which does not set a counter back.
      const firstSeen = this.#scrapes.find(({ values }) => !Number.isNaN(values[index]))?.atMs ?? 0;
      const own = scrapes.filter(({ atMs, values }) => atMs < firstSeen || !Number.isNaN(values[index]));
      const isRate = type === "counter" || (type === "untyped" && onlyRises(own.map(({ values }) => values[index]!)));
      const points = own.flatMap(({ atMs, values }, i): [number, number][] => {
        const last = own[i - 1];
        const rate = last ? (1000 * increaseOf(last.values[index]!, values[index]!)) / (atMs - last.atMs) : NaN;
        const value = isRate ? rate : values[index]!;
        return Number.isFinite(value) ? [[Math.round(atMs - fromMs) / 1000, short(value)]] : [];
      });
      const values = points.map(([, value]) => value);
      const standardError = short(Math.sqrt(varianceOf(values) / values.length) || 0);
      if (!Number.isFinite(mean(values) + standardError)) return [];
      const shown = name.replace(/\w+:\/\/[^"]*/g, (url) => maskUrl(url));
      return [{ name: shown, ...(isRate && { isRate }), mean: short(mean(values)), standardError, points }];
    });
    const series = all.toSorted((a, b) => Math.sign(b.standardError) - Math.sign(a.standardError)).slice(0, maxSeries);
    const known = scrapes.length < 2 ? this.#series.size : all.length;
    return { leftOut: this.#leftOut + known - series.length, series };
  }

  #admit(metric: string, labels: string, type: string): number | null {
    const index = this.#series.size;
    const size = this.#sizeOfMetric.get(metric) ?? 0;
    if (index === MAX_SERIES || size === MAX_SERIES_OF_METRIC) return null;
    // The names are copied, because a part of a string keeps the whole response in memory.
    this.#sizeOfMetric.set(structuredClone(metric), size + 1);
    this.#series.set(structuredClone(metric + labels), { index, type });
    return index;
  }
}

/** A histogram is judged by its sum and its count. Dates and uptimes differ between any two runs. */
function isSkipped(metric: string, labels: string, value: number): boolean {
  if (metric.endsWith("_bucket")) return /\b(?:le|vmrange)\s*=/.test(labels);
  return metric.endsWith("_created") ? value > MIN_DATE_SECONDS : /(?:^|_)uptime(?:_|$)/.test(metric);
}

/** The exporters of MySQL and of a node's network and memory give many of their counters no type. */
function onlyRises(values: readonly number[]): boolean {
  const steps = values.slice(1).map((value, i) => value - values[i]!);
  return !steps.some((step) => step < 0) && steps.filter((step) => step > 0).length >= MIN_RISES;
}

/** A counter that has fallen, or was absent before, has started at 0. */
const increaseOf = (before: number, after: number): number => (after >= before ? after - before : after);
const short = (value: number): number => Number(value.toPrecision(4));
