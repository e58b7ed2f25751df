// Finds the periods in which the target failed, was slow or did not answer. One cause can show in several of these ways,
// and is then named once, by what tells the most.

import { LAST_INTERVAL, NO_RESPONSE } from "../../metrics/results.ts";
import {
  type Counts,
  PER_SECOND,
  SLOW_TIMES,
  slotAt,
  startMsOf,
  USUAL_TIMES,
} from "../../metrics/series/per-second.ts";
import { OTHER, type Trend } from "../../metrics/series/series.ts";
import { ANSWERS } from "../../metrics/series/silences.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { type Burst, burstsOf } from "./bursts.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { allCounts, countsByKey, isOngoing, lengthOf, namesAround, overlap, overlapMs } from "./found-period.ts";
import { MIN_OUTAGE_MS, silencesOf } from "./silences.ts";
import { sum } from "./sums.ts";

/** Bursts with less time between them are one. */
const MAX_GAP_MS = 2000;
/** Two detectors date one moment up to this far apart. */
const SLACK_MS = 1500;
/** A burst with under this part of the failures of one around it is its side effect, like the resets when a target dies. */
const MAX_SIDE_EFFECT = 0.2;
/** A burst on more endpoints than this is one of the whole target. */
const MAX_FAILING_ENDPOINTS = 3;
/** Refusals make an ordinary long wait of one endpoint, just before or after them, a part of their silence. */
const MIN_REST_MS = 10_000;
/** A shorter time of slow answers shows in the percentiles. */
const MIN_SLOW_MS = 3000;

/** A request that fails with one of these causes has waited in vain, so the silence is the earlier and better sign. */
const isTimeout = ({ detail }: Found): boolean => detail === "timeout";
/** With these causes the target's side said why it gave no answer. */
const explainsSilence = (one: Found): boolean =>
  one.detail === "status 504" || (NO_RESPONSE.has(one.detail!) && !isTimeout(one));

export function targetPeriodsOf(input: TimelineInput): Found[] {
  const silences = silencesOf(input);
  const errors = errorPeriodsOf(input);
  const slow = slowPeriodsOf(input).filter((one) => !isBacklog(one, silences));
  const unexplained = silences
    .filter((one) => !slow.some((its) => isWaitForSlow(one, its)))
    .flatMap((one) => without(one, errors.filter(explainsSilence)));
  const isInSilence = (one: Found): boolean => silences.some((other) => 2 * overlapMs(one, other) > lengthOf(one));
  return [
    ...unexplained,
    ...errors
      .filter((one) => !(isTimeout(one) && silences.some((other) => overlap(one, other))))
      .map((one) => (explainsSilence(one) && isInSilence(one) ? { ...one, isOutage: true } : one)),
    ...slow,
  ];
}

/** The requests that were sent during a silence are slow too. Only later ones show an endpoint that is slow. */
function isBacklog(slow: Found, silences: readonly Found[]): boolean {
  const first = silences.find((one) => overlap(one, slow));
  return first !== undefined && lengthOf(slow) - overlapMs(first, slow) < MIN_SLOW_MS;
}

/** When an endpoint becomes very slow, nothing comes back until its first slow answer. */
function isWaitForSlow(silence: Found, slow: Found): boolean {
  return overlap(silence, slow) && lengthOf(silence) < slow.slowMs! + SLACK_MS;
}

function without(silence: Found, others: readonly Span[]): Found[] {
  const parts: Found[] = [];
  let { fromMs } = silence;
  for (const other of others.filter((one) => overlap(one, silence))) {
    parts.push({ ...silence, fromMs, untilMs: other.fromMs, isOngoing: false });
    fromMs = Math.max(fromMs, other.untilMs);
  }
  const minMs = silence.isTotal || parts.length === 0 ? MIN_OUTAGE_MS : MIN_REST_MS;
  return [...parts, { ...silence, fromMs }].filter((part) => lengthOf(part) >= minMs);
}

/** Returns the successful requests of each slot. Those of a wider interval are spread evenly over its slots. */
function successesOf(input: TimelineInput, events: Counts): number[] {
  const { merged, widthMs, elapsedMs } = input;
  const lastSlot = Math.max(slotAt(elapsedMs - 1), [...events.keys()].at(-1) ?? 0);
  const successes = new Array<number>(lastSlot + 1).fill(0);
  for (const { index, requests, failed } of merged.intervals) {
    const untilMs = index === LAST_INTERVAL ? elapsedMs : Math.min(elapsedMs, (index + 1) * widthMs);
    const first = Math.min(lastSlot, slotAt(index * widthMs));
    const last = Math.max(first, slotAt(untilMs - 1));
    for (let slot = first; slot <= last; slot++) successes[slot]! += (requests - failed) / (last - first + 1);
  }
  return successes;
}

function errorPeriodsOf(input: TimelineInput): Found[] {
  const failures = allCounts(input, PER_SECOND.failed);
  if (failures.size === 0) return [];
  const successes = successesOf(input, failures);
  const beside = allCounts(input, PER_SECOND.succeeded);
  const all = [...countsByKey(input, PER_SECOND.failed)].flatMap(([cause, counts]) => {
    // The failures of other causes are left out, or a steady cause would seem to come in bursts around theirs.
    const requests = successes.map((count, slot) => count + (counts.get(slot) ?? 0));
    // Timeouts hold VUs and connections, so they can cost load, and are a period even if the run has them throughout.
    return burstsOf(counts, requests, MAX_GAP_MS, cause === "timeout").map((burst) =>
      errorPeriodOf(cause, burst, beside, input),
    );
  });
  const isSideEffect = (one: Found, of: Found): boolean =>
    one.count! < MAX_SIDE_EFFECT * of.count! &&
    one.fromMs > of.fromMs - SLACK_MS &&
    one.untilMs < of.untilMs + SLACK_MS;
  return all.filter((one) => !all.some((other) => isSideEffect(one, other))).sort((a, b) => a.fromMs - b.fromMs);
}

function errorPeriodOf(cause: string, burst: Burst, beside: Counts, input: TimelineInput): Found {
  const { fromMs, untilMs, events } = burst;
  const isTotal = hasNoSuccess(burst, beside, input);
  const names = isTotal ? [] : namesAround(burst, input, PER_SECOND.failed, cause);
  const isOfFew = names.length <= MAX_FAILING_ENDPOINTS && names.length < endpointCountOf(input);
  return {
    kind: "errors",
    fromMs,
    untilMs,
    detail: cause,
    count: events,
    share: isTotal ? 1 : events / burst.requests,
    names: isOfFew ? names : [],
    isTotal,
    isOutage: isTotal && lengthOf(burst) >= MIN_OUTAGE_MS,
    isOngoing: isOngoing(untilMs, input),
  };
}

/** The first and the last second of a burst are left out, because it fills only a part of them. */
function hasNoSuccess({ first, last, events, requests }: Burst, beside: Counts, input: TimelineInput): boolean {
  const { merged, widthMs } = input;
  const [fromMs, untilMs] = [startMsOf(first + 1), startMsOf(last)];
  if (untilMs <= fromMs || beside.keys().some((slot) => slot > first && slot < last)) return false;
  const inside = merged.intervals.filter(({ index }) => index * widthMs >= fromMs && (index + 1) * widthMs <= untilMs);
  // Threads without failures count no successes. If no interval lies inside the burst, only its share tells of those.
  return inside.length > 0 ? inside.every((one) => one.failed >= one.requests) : 2 * events >= requests;
}

function endpointCountOf({ merged }: TimelineInput): number {
  const names = merged.readings.tableOf(ANSWERS.first).by("endpoint");
  return names.size - Number(names.has(""));
}

function slowPeriodsOf(input: TimelineInput): Found[] {
  const slow = allCounts(input, PER_SECOND.slow);
  if (slow.size === 0) return [];
  const requests = successesOf(input, slow);
  const all = [...countsByKey(input, PER_SECOND.slow)].flatMap(([endpoint, counts]) => {
    const [slowMs, usualMs] = [SLOW_TIMES, USUAL_TIMES].map((metric) => medianOf(metric, endpoint, input));
    // VUs that wait for slow answers ask again only after those, so their requests come in waves.
    return burstsOf(counts, requests, MAX_GAP_MS + slowMs!)
      .filter((burst) => lengthOf(burst) >= MIN_SLOW_MS)
      .map(({ fromMs, untilMs, events, requests: asked }): Found => ({
        kind: "slow",
        fromMs,
        untilMs,
        count: events,
        share: events / asked,
        slowMs: slowMs!,
        usualMs: usualMs!,
        names: endpoint === OTHER || endpointCountOf(input) < 2 ? [] : [endpoint],
        isOngoing: isOngoing(untilMs + (input.isFinal ? 0 : slowMs!), input),
      }));
  });
  return together(all);
}

function medianOf(metric: string, endpoint: string, { merged }: TimelineInput): number {
  const trend = merged.readings.tableOf(metric).select({ endpoint })[0]?.value as Partial<Trend> | undefined;
  return trend?.sketch === undefined ? 0 : Number(trendQuantile(trend.sketch, 0.5).toPrecision(2));
}

/** Makes one period of the endpoints that were slow at the same time. It has the times of the one with the most requests. */
function together(all: readonly Found[]): Found[] {
  const groups: Found[][] = [];
  for (const one of all.toSorted((a, b) => b.count! - a.count!)) {
    const group = groups.find(([main]) => 2 * overlapMs(main!, one) > Math.max(lengthOf(main!), lengthOf(one)));
    if (group === undefined) groups.push([one]);
    else group.push(one);
  }
  return groups.map((group) => ({
    ...group[0]!,
    fromMs: Math.min(...group.map(({ fromMs }) => fromMs)),
    count: sum(group.map(({ count }) => count!)),
    share: Math.min(1, sum(group.map(({ share }) => share!))),
    names: group.flatMap(({ names }) => names!),
  }));
}
