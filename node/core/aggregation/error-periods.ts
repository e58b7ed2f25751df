// Finds the periods in which requests failed. Most are bursts of one cause among all requests of the run. An endpoint that
// has too few requests for that is found by the time in which every one of them failed.

import { type Counts, PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import { burstsOf, isUnusualRow, MAX_GAP_MS } from "./bursts.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { allCounts, concurrent, countsByKey, endpointCountOf, namesAround, successesOf } from "./found-period.ts";
import { isOngoing, lengthOf, overlap, overlapMs, SLACK_MS } from "./found-period.ts";
import { type Failing, failingOf, MIN_OUTAGE_MS } from "./silences.ts";
import { sum } from "./sums.ts";

/** A burst with under this part of the failures of one around it is its side effect, like the resets when a target dies. */
const MAX_SIDE_EFFECT = 0.2;
/** A burst on more endpoints than this is one of the whole target. */
const MAX_FAILING_ENDPOINTS = 3;
/** With these causes the target blames the request. Status 429 is left out, because it depends on the load. */
const OF_REQUEST = /^status 4(?!29)/;

/** Returns the periods in their order. */
export function errorPeriodsOf(input: TimelineInput): Found[] {
  const failures = allCounts(input, PER_SECOND.failed);
  if (failures.size === 0) return [];
  const causes = countsByKey(input, PER_SECOND.failed);
  const successes = successesOf(input, failures);
  const failing = failingOf(input);
  const all = [...causes].flatMap(([cause, counts]) => burstsOfCause(cause, counts, successes, input));
  const isWrongRequest = ({ detail, names }: Found): boolean =>
    OF_REQUEST.test(detail!) &&
    names!.length > 0 &&
    names!.every((name) => failing.some((one) => one.name === name && one.succeeded === 0));
  const bursts = all.filter((one) => !isWrongRequest(one) && !all.some((other) => isSideEffect(one, other)));
  const ofEndpoints = failing
    .filter(
      ({ name, count, failed, succeeded }) =>
        name !== "" && isUnusualRow(count, { events: failed, requests: failed + succeeded }),
    )
    .flatMap((one) => periodOfEndpoint(one, causes, successes, input))
    .filter((one) => !bursts.some((burst) => overlap(one, burst) && burst.names!.includes(one.names![0]!)));
  const isAlike = (a: Found, b: Found): boolean =>
    a.detail === b.detail || a.names!.some((name) => b.names!.includes(name));
  return concurrent([...bursts, ...ofEndpoints], isAlike)
    .map((group) => withExtent(joined(group), failing, input))
    .sort((a, b) => a.fromMs - b.fromMs);
}

function burstsOfCause(cause: string, counts: Counts, successes: readonly number[], input: TimelineInput): Found[] {
  // The failures of other causes are left out, or a steady cause would seem to come in bursts around theirs.
  const requests = successes.map((count, slot) => count + (counts.get(slot) ?? 0));
  // Timeouts hold VUs and connections, so they can cost load, and are a period even if the run has them throughout.
  return burstsOf(counts, requests, MAX_GAP_MS, cause === "timeout").map((burst) => ({
    kind: "errors",
    fromMs: burst.fromMs,
    untilMs: burst.untilMs,
    detail: cause,
    count: burst.events,
    share: burst.events / burst.requests,
    names: namesAround(burst, input, PER_SECOND.failed, cause),
    isOngoing: isOngoing(burst.untilMs, input),
  }));
}

function isSideEffect(one: Found, of: Found): boolean {
  const isInside = one.fromMs > of.fromMs - SLACK_MS && one.untilMs < of.untilMs + SLACK_MS;
  return isInside && one.count! < MAX_SIDE_EFFECT * of.count!;
}

/** The cause is the one that was most frequent in that time, among those that the endpoint had. */
function periodOfEndpoint(
  { name, count, fromMs, untilMs, isOngoing }: Failing,
  causes: ReadonlyMap<string, Counts>,
  successes: readonly number[],
  input: TimelineInput,
): Found[] {
  const [first, last] = [slotAt(fromMs), slotAt(untilMs)];
  const countIn = (counts: Counts): number =>
    sum([...counts].map(([slot, n]) => (slot >= first && slot <= last ? n : 0)));
  const [main] = [...causes]
    .filter(([cause]) => namesAround({ fromMs, untilMs }, input, PER_SECOND.failed, cause).includes(name))
    .map(([cause, counts]) => ({ cause, failures: countIn(counts) }))
    .sort((a, b) => b.failures - a.failures);
  if (main === undefined) return [];
  const share = count / (count + sum(successes.slice(first, last + 1)));
  return [{ kind: "errors", fromMs, untilMs, detail: main.cause, count, share, names: [name], isOngoing }];
}

function joined(group: readonly Found[]): Found {
  const [, ...otherDetails] = new Set(group.map(({ detail }) => detail!));
  const count = sum(group.map((one) => one.count!));
  const successes = group[0]!.count! * (1 / group[0]!.share! - 1);
  return {
    ...group[0]!,
    fromMs: Math.min(...group.map(({ fromMs }) => fromMs)),
    untilMs: Math.max(...group.map(({ untilMs }) => untilMs)),
    isOngoing: group.some((one) => one.isOngoing),
    count,
    share: count / (count + successes),
    names: [...new Set(group.flatMap(({ names }) => names!))],
    ...(otherDetails.length > 0 && { otherDetails }),
  };
}

/** Says whether every request of that time failed, or every one to the period's endpoints. */
function withExtent(one: Found, failing: readonly Failing[], input: TimelineInput): Found {
  const { merged, widthMs } = input;
  const hasAllFailed = (endpoint: string): boolean => failing.some((its) => its.name === endpoint && covers(its, one));
  // Threads that ask too rarely cannot tell that every request failed, but the intervals of the time series can.
  const inside = merged.intervals.filter(
    ({ index }) => index * widthMs > one.fromMs && (index + 1) * widthMs < one.untilMs,
  );
  const isShownByIntervals =
    widthMs <= SLACK_MS && inside.length > 0 && inside.every(({ failed, requests }) => failed >= requests);
  const isLong = lengthOf(one) >= MIN_OUTAGE_MS;
  if (isShownByIntervals || hasAllFailed("")) return { ...one, names: [], share: 1, isTotal: true, isOutage: isLong };
  const names = one.names!;
  const isOfSome = names.length > 0 && names.length < endpointCountOf(input);
  if (isOfSome && isLong && names.every(hasAllFailed)) return { ...one, isOutage: true };
  return isOfSome && names.length <= MAX_FAILING_ENDPOINTS ? one : { ...one, names: [] };
}

const covers = (outer: Span, inner: Span): boolean =>
  overlap(outer, inner) && overlapMs(outer, inner) >= Math.max(lengthOf(inner) / 2, lengthOf(inner) - SLACK_MS);
