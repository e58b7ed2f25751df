// Holds one agent's time series, and finds what has changed in it without reading the points that have not.

import { packedPoint } from "../../metrics/packed-sketch.ts";
import type { Point, Snapshot } from "../../metrics/results.ts";

/** A report, and the index of the earliest point that it carried. */
interface Change extends Pick<Snapshot, "sequence" | "atMs"> {
  readonly first: number;
}

export class PointChanges {
  /** The newest point of each interval, with the sequence number of the report that carried it. */
  readonly #byIndex: ({ readonly point: Point; readonly sequence: number } | undefined)[] = [];
  /** A report replaces those that began at the same point or later, so `sequence` and `first` both rise. */
  readonly #changes: Change[] = [];

  add({ points, sequence, atMs }: Snapshot): void {
    if (points.length === 0) return;
    let first = Number.POSITIVE_INFINITY;
    for (const point of points) {
      this.#byIndex[point.index] = { point: packedPoint(point), sequence };
      first = Math.min(first, point.index);
    }
    while (this.#changes.length > 0 && this.#changes.at(-1)!.first >= first) this.#changes.pop();
    this.#changes.push({ sequence, atMs, first });
  }

  /** Returns the points from index `first` on that came after report `since`, in ascending order. */
  from(first: number, since = 0): Point[] {
    const points: Point[] = [];
    for (let index = first; index < this.#byIndex.length; index++) {
      const held = this.#byIndex[index];
      if (held !== undefined && held.sequence > since) points.push(held.point);
    }
    return points;
  }

  /** Returns the index of the earliest point that came after report `since`, or Infinity. */
  firstAfter(since: number): number {
    const newest = this.#changes.findLastIndex(({ sequence }) => sequence <= since);
    return this.#changes[newest + 1]?.first ?? Number.POSITIVE_INFINITY;
  }

  /** Returns whether a report of swarm time `sinceMs` or later carried a point before `index`. */
  hasChangedBefore(index: number, sinceMs: number): boolean {
    const change = this.#changes.findLast(({ first }) => first < index);
    return change !== undefined && change.atMs >= sinceMs;
  }
}
