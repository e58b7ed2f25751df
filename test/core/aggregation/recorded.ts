// Builds what agents have recorded, and the input of the timeline, from a few literal numbers. Times are in seconds.

import { Readings } from "../../../node/core/aggregation/readings.ts";
import { reservedTags } from "../../../node/core/aggregation/series-table.ts";
import { cellOf, keyOfTimes, pageAt, rowOf } from "../../../node/metrics/series/answer-times.ts";
import { keyOfWhere, PER_SECOND, seriesOfSlots, TROUBLE } from "../../../node/metrics/series/per-second.ts";
import { ANSWERS, FAILING, OUTCOMES, SILENCE } from "../../../node/metrics/series/silences.ts";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { EMPTY_SKETCH } from "../../../node/metrics/sketch.ts";

export const seriesOf = (metric, tags, value) => ({ metric, tags: reservedTags(tags), value });
export const counter = (metric, tags, sum) => seriesOf(metric, tags, { type: "counter", sum });
export const gauge = (metric, tags, min, max = min, atMs = 0) =>
  seriesOf(metric, tags, { type: "gauge", min, max, last: max, atMs });

const trendOf = (values, count) => {
  const buckets = values.map((value) => [trendBucketOf(value), count]);
  return { type: "trend", sketch: trendSketch(buckets, values[0] * count, values[0], values.at(-1)) };
};
export const trend = (metric, tags, value, count = 1) => seriesOf(metric, tags, trendOf([value], count));

export function requests(tags, count) {
  const times = { duration: EMPTY_SKETCH, latency: EMPTY_SKETCH, waiting: EMPTY_SKETCH };
  const value = { type: "requests", count, unanswered: 0, bytesSent: 0, bytesReceived: 0, ...times };
  return seriesOf("requests", { expected_response: "true", protocol: "http", ...tags }, value);
}

export const span = (fromS, untilS) => ({ fromMs: 1000 * fromS, untilMs: 1000 * untilS });
export const period = (kind, fromS, untilS, facts) => ({ kind, ...span(fromS, untilS), ...facts });
const secondsOf = (fromS, untilS) => Array.from({ length: untilS - fromS }, (_, i) => fromS + i);

/** Counts `count` events in each second of a time. */
export function perSecond(metric, fromS, untilS, count = 1, key = "") {
  return seriesOfSlots(metric, fromS, untilS - 1, key).map(({ value: { sketch }, ...rest }) => ({
    ...rest,
    value: { type: "trend", sketch: { ...sketch, count: sketch.count.map(() => count) } },
  }));
}

export const where = (metric, key, name, fromS, untilS) => ({
  ...gauge(metric, {}, 1000 * fromS, 1000 * untilS),
  ...keyOfWhere(metric, key, name),
});

export const failures = (cause, fromS, untilS, count, names = ["/a"]) => [
  perSecond(PER_SECOND.failed, fromS, untilS, count, cause),
  names.map((name) => where(PER_SECOND.failed, cause, name, fromS, untilS)),
];

export const drops = (reason, fromS, untilS, count) => perSecond(PER_SECOND.dropped, fromS, untilS, count, reason);

/** Says that some members were in a state of `PER_SECOND`, such as `busy`. */
export const inState = (state, fromS, untilS, members = ["a"]) => [
  perSecond(PER_SECOND[state], fromS, untilS, members.length),
  members.map((member) => where(PER_SECOND[state], "", member, fromS, untilS)),
];

function withoutSuccess(names, endpoint, fromS, untilS, count, threads) {
  const tags = { endpoint, second: String(fromS) };
  return [
    gauge(names.span, tags, 1000 * fromS, 1000 * untilS),
    gauge(names.after, tags, 1000 * untilS),
    counter(names.threads, tags, threads),
    counter(names.requests, tags, count),
  ];
}

/** Says that an endpoint gave no answer. The name of the whole target is empty. */
export const silence = (endpoint, fromS, untilS, threads = 2) =>
  withoutSuccess(SILENCE, endpoint, fromS, untilS, 10, threads);

/** Says that all `count` requests of a time failed. `failed` and `succeeded` are those of the whole run. */
export const allFailing = (endpoint, fromS, untilS, { count = 250, failed = count, succeeded = 1000 } = {}) => [
  withoutSuccess(FAILING, endpoint, fromS, untilS, count, 2),
  counter(OUTCOMES.failed, { endpoint }, failed),
  counter(OUTCOMES.succeeded, { endpoint }, succeeded),
];

/** Counts successes in each second of the first minute. `ms` must be a power of two, or of its root. */
export function answers(endpoint, fromS, untilS, count, ms = 16, scenario = 0) {
  const timeClass = Math.round(2 * Math.log2(ms));
  const pages = [...Map.groupBy(secondsOf(fromS, untilS), pageAt)].map(([page, slots]) => ({
    ...keyOfTimes(endpoint, page, scenario, 1),
    value: trendOf(
      slots.map((slot) => cellOf(slot, timeClass, 1)),
      count,
    ),
  }));
  return [pages, perSecond(PER_SECOND.answered, fromS, untilS, count, rowOf(timeClass))];
}

/** Says that the endpoint answered 20 requests a second in 16 ms, except in one time. */
export const slowed = (endpoint, fromS, untilS, ms = 1024, count = 20) => [
  answers(endpoint, 0, fromS, count),
  answers(endpoint, fromS, untilS, count, ms),
  answers(endpoint, untilS, 60, count),
];

/** Says that `count` requests of an agent suffered in each second of a time. */
export function trouble(agent, fromS, untilS, { count = 10, prompt = 0, atOnce = 2, endpoint = "/a" } = {}) {
  const tags = { agent, endpoint, second: String(fromS) };
  return [
    gauge(TROUBLE.span, tags, 1000 * fromS, 1000 * untilS),
    counter(TROUBLE.suffered, tags, count * Math.ceil(untilS - fromS)),
    counter(TROUBLE.prompt, tags, prompt),
    counter(TROUBLE.atOnce, tags, atOnce),
    perSecond(PER_SECOND.suffered, fromS, Math.ceil(untilS), count),
  ];
}

export const arrivals = (perSecond, seconds = 60) => ({
  kind: "constant-arrival-rate",
  curve: { startPerSecond: perSecond, stages: [{ durationMs: 1000 * seconds, targetPerSecond: perSecond }] },
});
export const constantVus = (vus) => ({ kind: "constant-vus", vus, durationMs: 60_000 });
export const FIXED = { kind: "shared-iterations", vus: 10, iterations: 1000, maxDurationMs: 60_000 };

/** Returns a ramp of a minute. */
export const rampingVus = (startVUs, target) => ({
  kind: "ramping-vus",
  startVUs,
  stages: [{ durationMs: 60_000, target }],
});

export const lostAt = (agent, afterSeconds, maxSeconds = 3) => ({ agent, afterSeconds, maxSeconds });

/**
 * Returns a run of a minute on four agents that has ended. It had 100 arrivals and 100 successes a second, but no success
 * in the time `down`. The name of a member is its id in capitals.
 */
export function inputOf(series = [], options = {}) {
  const { seconds = 60, members = 4, endpoints = ["/a", "/b"], down = [0, 0], lost = 0, widthMs = 1000 } = options;
  const { scenarios = [{ executor: options.executor ?? arrivals(100, seconds), startTimeMs: 0 }] } = options;
  const known = ["", ...endpoints].map((endpoint) =>
    seriesOf(ANSWERS.first, { endpoint }, { type: "trend", sketch: EMPTY_SKETCH }),
  );
  const intervals = secondsOf(0, Math.ceil((1000 * seconds) / widthMs)).map((index) => {
    const isDown = index * widthMs >= 1000 * down[0] && index * widthMs < 1000 * down[1];
    return { index, requests: widthMs / 10, failed: isDown ? widthMs / 10 : 0, ...options.intervalAt?.(index) };
  });
  return {
    plan: { targets: ["http://shop.test"], scenarios, ...options.plan },
    merged: {
      readings: new Readings([...series.flat(Infinity), ...known]),
      intervals,
      errors: new Map(Object.entries(options.errors ?? {})),
    },
    agents: { reported: members, lost: 0 },
    unreported: options.unreported ?? [],
    iterations: { scheduled: options.scheduled ?? 100 * seconds, lost },
    vuLedger: options.vuLedger ?? null,
    hasEmptyZone: options.hasEmptyZone ?? false,
    elapsedMs: 1000 * seconds,
    widthMs,
    isFinal: options.isFinal ?? true,
    membersAt: () => members,
    nameOf: (member) => member.toUpperCase(),
  };
}
