// Sends successive versions of a run's series to the agent. A key is sent only once, a value only when it has changed,
// and request histograms stay packed. At the receiver, unchanged series stay the same objects.

import { packedSketch, textOf } from "../../metrics/packed-sketch.ts";
import type { Requests, Series, SeriesKey, SeriesValue } from "../../metrics/series/series.ts";
import type { SketchData } from "../../metrics/sketch.ts";

/** Tuples are used because V8 serializes arrays much faster than objects, for which it also sends property names. */
type FlatSketch = Parameters<typeof packedSketch>;
type FlatRequests = [
  count: number,
  unanswered: number,
  bytesSent: number,
  bytesReceived: number,
  duration: FlatSketch,
  latency: FlatSketch | null,
  waiting: FlatSketch,
];

/** A number stands for the series, or for the key of the series, at that position of the previous list. */
export type SeriesChanges = readonly (number | [key: number | SeriesKey, value: SeriesValue | FlatRequests])[];

export class SeriesSender {
  #previous: readonly Series[] = [];

  /** Encodes `list` against the previous one. Keys are matched by the identity of `tags`, and must keep their order. */
  changesOf(list: readonly Series[]): SeriesChanges {
    const previous = this.#previous;
    this.#previous = list;
    let next = 0;
    return list.map((series) => {
      const { metric, tags, value } = series;
      if (previous[next] === series) return next++;
      const isKnown = previous[next]?.tags === tags && previous[next]!.metric === metric;
      return [isKnown ? next++ : { metric, tags }, value.type === "requests" ? flatRequests(value) : value];
    });
  }
}

export function applySeriesChanges(previous: readonly Series[], changes: SeriesChanges): Series[] {
  return changes.map((change) => {
    if (typeof change === "number") return previous[change]!;
    const { metric, tags } = typeof change[0] === "number" ? previous[change[0]]! : change[0];
    return { metric, tags, value: Array.isArray(change[1]) ? requestsOf(...change[1]) : change[1] };
  });
}

function flatRequests({
  count,
  unanswered,
  bytesSent,
  bytesReceived,
  duration,
  latency,
  waiting,
}: Requests): FlatRequests {
  const own = latency === duration ? null : flatSketch(latency);
  return [count, unanswered, bytesSent, bytesReceived, flatSketch(duration), own, flatSketch(waiting)];
}

function flatSketch(sketch: SketchData): FlatSketch {
  return [textOf(sketch), sketch.sum, sketch.min, sketch.max];
}

function requestsOf(...[count, unanswered, bytesSent, bytesReceived, took, own, waited]: FlatRequests): Requests {
  const duration = packedSketch(...took);
  const latency = own === null ? duration : packedSketch(...own);
  const waiting = packedSketch(...waited);
  return { type: "requests", count, unanswered, bytesSent, bytesReceived, duration, latency, waiting };
}
