// Finds the periods in which the target failed, was slow or did not answer. One cause can show in several of these ways,
// and is then named once, by what tells the most.

import { NO_RESPONSE } from "../../metrics/results.ts";
import { PER_SECOND, SLOW_TIMES, USUAL_TIMES } from "../../metrics/series/per-second.ts";
import { OTHER, type Trend } from "../../metrics/series/series.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { burstsOf, MAX_GAP_MS } from "./bursts.ts";
import { errorPeriodsOf } from "./error-periods.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { allCounts, concurrent, countsByKey, endpointCountOf, isOngoing, successesOf } from "./found-period.ts";
import { isMostlyIn, lengthOf, overlap, overlapMs, partsAround, SLACK_MS } from "./found-period.ts";
import { MIN_OUTAGE_MS, silencesOf } from "./silences.ts";
import { sum } from "./sums.ts";

/** Refusals make an ordinary long wait of one endpoint, just before or after them, a part of their silence. */
const MIN_REST_MS = 10_000;
/** A shorter time of slow answers shows in the percentiles. */
const MIN_SLOW_MS = 3000;

/** A request that fails with one of these causes has waited in vain, so the silence is the earlier and better sign. */
const isTimeout = ({ detail }: Found): boolean => detail === "timeout";

/** Returns true if failures say why the target gave no answer. A status can do so only if the requests waited for it. */
function explains(errors: Found, silence: Found): boolean {
  if (NO_RESPONSE.has(errors.detail!) || errors.detail === "status 504") return !isTimeout(errors);
  const isSame = silence.isTotal || errors.names!.some((name) => silence.names!.includes(name));
  return isSame === true && (isMostlyIn(errors, silence) || isMostlyIn(silence, errors));
}

export function targetPeriodsOf(input: TimelineInput): Found[] {
  const silences = silencesOf(input);
  const errors = errorPeriodsOf(input);
  const slow = slowPeriodsOf(input).filter((one) => !isBacklog(one, silences));
  const unexplained = silences
    .filter((one) => !slow.some((its) => isWaitForSlow(one, its)))
    .flatMap((one) =>
      without(
        one,
        errors.filter((its) => explains(its, one)),
      ),
    );
  const withSilence = (one: Found): Found => {
    const explained = silences.filter((other) => explains(one, other) && overlap(one, other));
    const isOutage = one.isOutage === true || explained.some((other) => isMostlyIn(one, other));
    return { ...one, isOutage, hasWaited: explained.length > 0 && !NO_RESPONSE.has(one.detail!) };
  };
  return [
    ...unexplained,
    ...errors.filter((one) => !(isTimeout(one) && silences.some((other) => overlap(one, other)))).map(withSilence),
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
  const gaps = others.filter((one) => overlap(one, silence));
  const minMs = silence.isTotal || gaps.length === 0 ? MIN_OUTAGE_MS : MIN_REST_MS;
  return partsAround(silence, gaps).filter((part) => lengthOf(part) >= minMs);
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
  return concurrent(all).map((group) => ({
    ...group[0]!,
    fromMs: Math.min(...group.map(({ fromMs }) => fromMs)),
    count: sum(group.map(({ count }) => count!)),
    share: Math.min(1, sum(group.map(({ share }) => share!))),
    names: group.flatMap(({ names }) => names!),
  }));
}
