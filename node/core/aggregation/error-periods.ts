// Finds the periods in which requests failed. Most are bursts of one cause among all requests of the run. An endpoint that
// has too few requests for that is found by the time in which every one of them failed.

import { type Counts, PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import { burstsOf, isUnusual } from "./bursts.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import {
  allCounts,
  concurrent,
  countIn,
  countsByKey,
  endpointCountOf,
  namesAround,
  successesOf,
} from "./found-period.ts";
import { isOngoing, lengthOf, overlap, overlapMs, SLACK_MS, spanOf } from "./found-period.ts";
import { type Failing, failingOf, MIN_OUTAGE_MS } from "./silences.ts";
import { sum } from "./sums.ts";

/** A burst with under this part of the failures of one around it is its side effect, like the resets when a target dies. */
const MAX_SIDE_EFFECT = 0.2;
/** A burst on more endpoints than this is one of the whole target. */
const MAX_FAILING_ENDPOINTS = 3;
/** With these causes the target blames the request. Status 429 is left out, because it depends on the load. */
const OF_REQUEST = /^status 4(?!29)/;

type Errors = Found<"errors">;

/** Returns the periods in their order. */
export function errorPeriodsOf(input: TimelineInput): Errors[] {
  const failures = allCounts(input, PER_SECOND.failed);
  if (failures.size === 0) return [];
  const causes = countsByKey(input, PER_SECOND.failed);
  const successes = successesOf(input, failures);
  const failing = failingOf(input);
  const all = [...causes].flatMap(([cause, counts]) => burstsOfCause(cause, counts, successes, input));
  const isWrongRequest = ({ detail, names }: Errors): boolean =>
    OF_REQUEST.test(detail) &&
    names.length > 0 &&
    names.every((name) => failing.some((one) => one.name === name && one.succeeded === 0));
  const bursts = all.filter((one) => !isWrongRequest(one) && !all.some((other) => isSideEffect(one, other)));
  const ofEndpoints = failing
    .filter(
      ({ name, count, failed, succeeded }) =>
        name !== "" &&
        isUnusual(
          { events: count, requests: count },
          { events: Math.max(0, failed - count), requests: Math.max(0, failed + succeeded - count) },
        ),
    )
    .flatMap((one) => periodOfEndpoint(one, causes, successes, input))
    .filter((one) => !bursts.some((burst) => overlap(one, burst) && burst.names.includes(one.names[0]!)));
  const isAlike = (a: Errors, b: Errors): boolean =>
    a.detail === b.detail || a.names.some((name) => b.names.includes(name));
  return concurrent([...bursts, ...ofEndpoints], isAlike)
    .map((group) => withExtent(joined(group), failing, input))
    .sort((a, b) => a.fromMs - b.fromMs);
}

function burstsOfCause(cause: string, counts: Counts, successes: readonly number[], input: TimelineInput): Errors[] {
  // The failures of other causes are left out, or a steady cause would seem to come in bursts around theirs.
  const events = successes.map((_, slot) => counts.get(slot) ?? 0);
  const requests = successes.map((count, slot) => count + events[slot]!);
  // Timeouts hold VUs and connections, so they can cost load, and are a period even if the run has them throughout.
  return burstsOf(events, requests, { isNeverUsual: cause === "timeout" }).map((burst) => ({
    kind: "errors",
    fromMs: burst.fromMs,
    untilMs: burst.untilMs,
    detail: cause,
    count: burst.events,
    share: burst.events / burst.requests,
    names: namesAround(burst, input, PER_SECOND.failed, cause),
    ongoing: isOngoing(burst.untilMs, input),
  }));
}

function isSideEffect(one: Errors, of: Errors): boolean {
  const isInside = one.fromMs > of.fromMs - SLACK_MS && one.untilMs < of.untilMs + SLACK_MS;
  return isInside && one.count < MAX_SIDE_EFFECT * of.count;
}

/** The cause is the one that was most frequent in that time, among those that the endpoint had. */
function periodOfEndpoint(
  { name, count, fromMs, untilMs, ongoing }: Failing,
  causes: ReadonlyMap<string, Counts>,
  successes: readonly number[],
  input: TimelineInput,
): Errors[] {
  const [first, last] = [slotAt(fromMs), slotAt(untilMs)];
  const [main] = [...causes]
    .filter(([cause]) => namesAround({ fromMs, untilMs }, input, PER_SECOND.failed, cause).includes(name))
    .map(([cause, counts]) => ({ cause, failures: countIn(counts, { fromMs, untilMs: untilMs + 1 }) }))
    .sort((a, b) => b.failures - a.failures);
  if (main === undefined) return [];
  const share = count / (count + sum(successes.slice(first, last + 1)));
  return [{ kind: "errors", fromMs, untilMs, detail: main.cause, count, share, names: [name], ongoing }];
}

function joined(group: readonly [Errors, ...Errors[]]): Errors {
  const [, ...otherDetails] = new Set(group.map(({ detail }) => detail));
  const count = sum(group.map((one) => one.count));
  const successes = group[0].count * (1 / group[0].share - 1);
  return {
    ...group[0],
    ...spanOf(group),
    ongoing: group.some((one) => one.ongoing),
    count,
    share: count / (count + successes),
    names: [...new Set(group.flatMap(({ names }) => names))],
    ...(otherDetails.length > 0 && { otherDetails }),
  };
}

/** Says whether every request of that time failed, or every one to the period's endpoints. */
function withExtent(one: Errors, failing: readonly Failing[], input: TimelineInput): Errors {
  const { merged, widthMs } = input;
  const hasAllFailed = (endpoint: string): boolean => failing.some((its) => its.name === endpoint && covers(its, one));
  // Threads that ask too rarely cannot tell that every request failed, but the intervals of the time series can.
  const inside = merged.intervals.filter(
    ({ index }) => index * widthMs > one.fromMs && (index + 1) * widthMs < one.untilMs,
  );
  const isShownByIntervals =
    widthMs <= SLACK_MS && inside.length > 0 && inside.every(({ failed, requests }) => failed >= requests);
  const isLong = lengthOf(one) >= MIN_OUTAGE_MS;
  if (isShownByIntervals || hasAllFailed("")) return { ...one, names: [], share: 1, total: true, outage: isLong };
  const { names } = one;
  const isOfSome = names.length > 0 && names.length < endpointCountOf(input);
  if (isOfSome && isLong && names.every(hasAllFailed)) return { ...one, outage: true };
  return isOfSome && names.length <= MAX_FAILING_ENDPOINTS ? one : { ...one, names: [] };
}

const covers = (outer: Span, inner: Span): boolean =>
  overlap(outer, inner) && overlapMs(outer, inner) >= Math.max(lengthOf(inner) / 2, lengthOf(inner) - SLACK_MS);
