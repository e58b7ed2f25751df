// Bounds the keys of series, and spells them for shared memory.

import type { SeriesKey, SeriesType, Tag } from "../../metrics/series/series.ts";
import { MAX_TAG_VALUE_LENGTH } from "../limits.ts";

export interface TypedKey extends SeriesKey {
  readonly type: SeriesType;
}

type Spelling = [SeriesType, string, ...[string, string, number][]];

/** Returns the text of a key. It includes the type, because the type decides the size of the record. */
export function spellKey({ metric, tags }: SeriesKey, type: SeriesType): string {
  const spelling: Spelling = [type, metric];
  for (const { name, value, isReserved } of tags)
    spelling.push(isReserved ? [name, value, 1] : [name, clipped(value), 0]);
  return JSON.stringify(spelling);
}

export function parseKey(text: string): TypedKey {
  const [type, metric, ...tags] = JSON.parse(text) as Spelling;
  return { type, metric, tags: tags.map(([name, value, flag]): Tag => ({ name, value, isReserved: flag === 1 })) };
}

/** Half a surrogate pair is replaced, because it would not survive the way to another agent. */
function clipped(value: string): string {
  return (value.length > MAX_TAG_VALUE_LENGTH ? `${value.slice(0, MAX_TAG_VALUE_LENGTH - 1)}…` : value).toWellFormed();
}
