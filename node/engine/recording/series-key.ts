// Limits the size of series keys, and serializes them for shared memory.

import { MAX_TAG_VALUE_LENGTH } from "../../budget/limits.ts";
import {
  MAX_KEY_TEXT_LENGTH,
  MAX_TAGS,
  type SeriesKey,
  type SeriesType,
  type Tag,
} from "../../metrics/series/series.ts";

export interface TypedKey extends SeriesKey {
  readonly type: SeriesType;
}

type Spelling = [SeriesType, string, ...[string, string, number][]];

/**
 * Serializes a series key, cut to the size that can be sent to other agents. The text includes the type, because the
 * type determines how much memory the series takes.
 */
export function spellKey({ metric, tags }: SeriesKey, type: SeriesType): string {
  const spelling: Spelling = [type, clipped(metric, MAX_KEY_TEXT_LENGTH)];
  for (const { name, value, isReserved } of tags.length > MAX_TAGS ? fewer(tags) : tags) {
    // A failure's reason and traceback may be longer, because failure series are few and callers limit these texts.
    const isExplanation = type === "failures" && (name === "reason" || name === "traceback");
    const maxLength = isReserved || isExplanation ? MAX_KEY_TEXT_LENGTH : MAX_TAG_VALUE_LENGTH;
    spelling.push([clipped(name, MAX_KEY_TEXT_LENGTH), clipped(value, maxLength), Number(isReserved)]);
  }
  return JSON.stringify(spelling);
}

export function parseKey(text: string): TypedKey {
  const [type, metric, ...tags] = JSON.parse(text) as Spelling;
  return { type, metric, tags: tags.map(([name, value, flag]): Tag => ({ name, value, isReserved: flag === 1 })) };
}

/** Cuts a list to MAX_TAGS. Tags with `isReserved` are dropped last, because thresholds depend on them. */
function fewer(tags: readonly Tag[]): Tag[] {
  let room = MAX_TAGS - tags.filter(({ isReserved }) => isReserved).length;
  return tags.filter(({ isReserved }) => isReserved || room-- > 0).slice(0, MAX_TAGS);
}

/** Truncates a text. A lone surrogate is replaced, because it could not be sent to another agent unchanged. */
function clipped(text: string, maxLength: number): string {
  return (text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text).toWellFormed();
}
