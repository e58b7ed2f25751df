// Reads and replaces the examples in series, and keeps those of a report within their limits.

import { type Example, MAX_EXAMPLES_OF_RUN, MAX_ALL_EXCHANGES_LENGTH, MAX_TEXT_LENGTH } from "./example.ts";
import type { Series } from "./series.ts";

const NONE: readonly Example[] = [];

export function examplesIn({ value }: Pick<Series, "value">): readonly Example[] {
  return value.type === "failures" || value.type === "slowest" ? (value.examples ?? NONE) : NONE;
}

/** Returns the series with other examples. */
export function withExamples(series: Series, examples: readonly Example[]): Series {
  const { metric, tags, value } = series;
  if (value.type === "slowest") return { metric, tags, value: { ...value, examples } };
  if (value.type !== "failures") return series;
  const { examples: _examples, ...rest } = value;
  return { metric, tags, value: examples.length === 0 ? rest : { ...rest, examples } };
}

export function areSameExamples(a: readonly Example[], b: readonly Example[]): boolean {
  const isSame = (one: Example, i: number): boolean =>
    one.id === b[i]!.id && one.exchange?.length === b[i]!.exchange?.length;
  return a === b || (a.length === b.length && a.every(isSame));
}

export function exchangesLengthOf(list: readonly Series[]): number {
  let length = 0;
  for (const series of list) for (const { exchange = "" } of examplesIn(series)) length += exchange.length;
  return length;
}

/** Masks credentials that became known only after the examples were recorded, as those in the result of a setup do. */
export function withMaskedExamples(list: readonly Series[], mask: (text: string) => string): Series[] {
  const masked = (key: string, value: unknown): unknown => {
    if (typeof value !== "string" || key === "id") return value;
    if (key === "exchange") return JSON.stringify(JSON.parse(value, masked));
    return key === "url" || key === "requestId"
      ? mask(value).slice(0, Math.max(value.length, MAX_TEXT_LENGTH))
      : mask(value);
  };
  return list.map((series) =>
    withExamples(series, JSON.parse(JSON.stringify(examplesIn(series)), masked) as Example[]),
  );
}

const withoutExchange = ({ exchange: _exchange, ...example }: Example): Example => example;

const stripped = new WeakMap<readonly Series[], readonly Series[]>();

export function withoutExchanges(list: readonly Series[]): readonly Series[] {
  const strip = (series: Series): Series =>
    examplesIn(series).length === 0 ? series : withExamples(series, examplesIn(series).map(withoutExchange));
  return stripped.getOrInsertComputed(list, () => list.map(strip));
}

/**
 * Applies the limits of a report. Every failure gets its first example before any gets a second. Among failures, the
 * earliest come first, so that what has been sent to other agents seldom changes.
 */
export function withBoundedExamples(list: Series[]): Series[] {
  const failing = list.filter((series) => series.value.type === "failures" && examplesIn(series).length > 0);
  const count = failing.reduce((sum, series) => sum + examplesIn(series).length, 0);
  if (count <= MAX_EXAMPLES_OF_RUN && exchangesLengthOf(failing) <= MAX_ALL_EXCHANGES_LENGTH) return list;
  // A merge must keep the same examples in any order, so their number is limited in the order of the keys.
  const all = failing.flatMap((series) => examplesIn(series).map((example, rank) => ({ example, rank })));
  const ranked = all.sort((a, b) => a.rank - b.rank).slice(0, MAX_EXAMPLES_OF_RUN);
  const kept = new Map<Example, Example>();
  let length = 0;
  for (const { example } of ranked.sort((a, b) => a.rank - b.rank || a.example.atMs - b.example.atMs)) {
    length += example.exchange?.length ?? 0;
    kept.set(example, length <= MAX_ALL_EXCHANGES_LENGTH ? example : withoutExchange(example));
  }
  return list.map((series) => {
    if (series.value.type !== "failures") return series;
    const examples = examplesIn(series).flatMap((example) => kept.get(example) ?? []);
    return areSameExamples(examples, examplesIn(series)) ? series : withExamples(series, examples);
  });
}
