// Builds the keys of series from tags.

import type { SeriesKey, Tag } from "../../metrics/series/series.ts";

export function reservedTags(tags: Readonly<Record<string, string>>): Tag[] {
  return Object.keys(tags).map((name) => ({ name, value: tags[name]!, isReserved: true }));
}

/** No name may appear twice in `tags`. */
export function seriesKey(metric: string, tags: readonly Tag[]): SeriesKey {
  return { metric, tags: tags.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}
