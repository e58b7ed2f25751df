// Counts a stream without an answer as failed if its step has streamed a model's answer anywhere in the swarm. A load
// thread does that itself from its first answer on, but it cannot know what later streams and other threads will get.

import { valueOf } from "../../metrics/series/endpoints.ts";
import { sortSeries } from "../../metrics/series/merge.ts";
import {
  FAILURES,
  NO_ANSWER_REASON,
  OTHER,
  type Series,
  type SeriesKey,
  STREAMS_WITHOUT_ANSWER,
  type Tag,
} from "../../metrics/series/series.ts";
import { isOfWarmUp } from "../../metrics/series/warm-up.ts";
import { EMPTY_SKETCH } from "../../metrics/sketch.ts";

/** The streams' bytes and times stay with the successes, from which they cannot be told apart. */
const NOTHING_MEASURED = {
  unanswered: 0,
  bytesSent: 0,
  bytesReceived: 0,
  duration: EMPTY_SKETCH,
  latency: EMPTY_SKETCH,
  waiting: EMPTY_SKETCH,
};

const stepOf = (key: SeriesKey): string =>
  JSON.stringify([valueOf(key, "scenario"), valueOf(key, "group"), valueOf(key, "name")]);

export function withUnansweredStreamsFailed(recorded: readonly Series[]): readonly Series[] {
  // Steps whose names were folded cannot be told apart.
  const silent = recorded.filter((one) => one.metric === STREAMS_WITHOUT_ANSWER && valueOf(one, "name") !== OTHER);
  if (silent.length === 0) return recorded;
  const answering = new Set(recorded.filter(({ metric }) => metric === "llm_time_to_first_token").map(stepOf));
  if (!silent.some((one) => answering.has(stepOf(one)))) return recorded;
  const byStep = Map.groupBy(silent, stepOf);
  const left = new Map(silent.map((one) => [one, one.value.type === "counter" ? one.value.sum : 0]));
  const all = recorded.flatMap((series): Series[] => {
    const { metric, value } = series;
    if (value.type !== "requests" || valueOf(series, "expected_response") === "false") return [series];
    const own = answering.has(stepOf(series)) && byStep.get(stepOf(series))?.find((one) => isPartOf(series, one));
    const count = own ? Math.min(value.count, left.get(own)!) : 0;
    if (!own || count === 0) return [series];
    left.set(own, left.get(own)! - count);
    const failure = { status: valueOf(series, "status") ?? "0", kind: "protocol", reason: NO_ANSWER_REASON };
    return [
      { ...series, value: { ...value, count: value.count - count } },
      { metric, tags: tagsOf(series, { expected_response: "false" }), value: { ...value, ...NOTHING_MEASURED, count } },
      { metric: FAILURES, tags: tagsOf(own, failure), value: { type: "failures", count, sample: "" } },
    ];
  });
  return sortSeries(all);
}

/** A series of requests has the tags of its step, and more. */
function isPartOf(requests: SeriesKey, step: SeriesKey): boolean {
  return (
    isOfWarmUp(requests) === isOfWarmUp(step) && step.tags.every(({ name, value }) => valueOf(requests, name) === value)
  );
}

function tagsOf({ tags }: SeriesKey, changes: Record<string, string>): Tag[] {
  const changed = Object.entries(changes).map(([name, value]) => ({ name, value, isReserved: true }));
  const kept = tags.filter(({ name }) => !Object.hasOwn(changes, name));
  return [...kept, ...changed].sort((a, b) => (a.name < b.name ? -1 : 1));
}
