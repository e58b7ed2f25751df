// Sends a list of series to another process again and again, at a cost that depends only on those that have changed.
// The receiver's unchanged series stay the same objects, which the replication of results relies on.

import type { Series } from "../../metrics/series/series.ts";

/** A number stands for the series at that position of the previous list. */
export type SeriesChanges = readonly (Series | number)[];

export class SeriesSender {
  #positions = new Map<Series, number>();

  changesOf(list: readonly Series[]): SeriesChanges {
    const changes = list.map((series) => this.#positions.get(series) ?? series);
    this.#positions = new Map(list.map((series, position) => [series, position]));
    return changes;
  }
}

export function applyChanges(previous: readonly Series[], changes: SeriesChanges): Series[] {
  return changes.map((change) => (typeof change === "number" ? previous[change]! : change));
}
