// Builds the timeline of a run: the periods in which something went wrong, each with its side and the load that it cost.
// Everything that tells a user of causes reads this list.

import { mostSeriousFirst } from "../../common/seriousness.ts";
import { nonZero } from "../../metrics/results.ts";
import { isTooMuch } from "../../metrics/self-diagnosis.ts";
import type { Outage, Period, Summary } from "../summary-type.ts";
import { type Found, isMostlyIn, lengthOf, type TimelineInput } from "./found-period.ts";
import { generatorPeriodsOf, isEvident } from "./generator-periods.ts";
import { addLostLoad, arrivalsIn, fractionOf } from "./lost-load.ts";
import { overlapPeriodsOf } from "./overlap-periods.ts";
import { renewalPeriodsOf } from "./renewal-periods.ts";
import { sum } from "./sums.ts";
import { targetPeriodsOf } from "./target-periods.ts";

/** The summary keeps this many periods, outages and names, because each makes every live update larger. */
const MAX_PERIODS = 50;
const MAX_OUTAGES = 20;
const MAX_NAMES = 10;
/** Up to this many of the periods are overlaps. They are always kept, because they decide whether a run is a baseline. */
const MAX_OVERLAPS = 20;

/** If a run has missed no more than this part of its load, the moments in which it did are not worth telling. */
const MIN_MISSED_FRACTION = 0.001;
/** A period that has cost no load is told from these lengths on. That of `no_quorum` includes the rest of the lease. */
const MIN_HARMLESS_MS: Partial<Record<Period["kind"], number>> = {
  overloaded: 3000,
  no_quorum: 6000,
  vu_limit: 3000,
  renewal: 4000,
};

const SIDES: Readonly<Record<Period["kind"], Period["side"]>> = {
  no_answer: "target",
  errors: "target",
  slow: "target",
  agent_lost: "generator",
  no_quorum: "generator",
  overloaded: "generator",
  vu_limit: "test",
  renewal: "test",
  overlap: "other_run",
};

/** `ownDelayMs` is the most that the generator may have added to a duration. */
export function timelineOf(
  input: TimelineInput,
  ownDelayMs: number,
): Pick<Summary, "timeline" | "timelineOmitted" | "outages"> {
  const { renewals, ofTarget } = renewalPeriodsOf(input, targetPeriodsOf(input));
  const others = [...generatorPeriodsOf(input, ofTarget, renewals), ...renewals];
  addLostLoad([...ofTarget, ...others], input);
  const overlaps = overlapPeriodsOf(input, others).map((one) => periodOf(one, input));
  const isOwnDelay = (one: Found): boolean =>
    one.kind === "slow" &&
    !one.missedIterations &&
    2 * ownDelayMs >= one.slowMs! - one.usualMs! &&
    others.some((other) => other.kind === "overloaded" && isMostlyIn(one, other));
  const all = [
    ...ofTarget
      .filter((one) => one.untilMs > (input.plan.warmUpMs ?? 0) || one.missedIterations)
      .filter((one) => !isOwnDelay(one)),
    ...[...Map.groupBy(others, ({ kind }) => SIDES[kind]).values()].flatMap((ofSide) => worthTelling(ofSide, input)),
  ].map((one) => periodOf(one, input));
  // What is going on now must reach the live line, however little it has cost so far.
  const { now = [], past = [] } = Object.groupBy(mostSeriousFirst(all), ({ ongoing }) => (ongoing ? "now" : "past"));
  const timeline = [...overlaps.slice(0, MAX_OVERLAPS), ...now, ...past]
    .slice(0, MAX_PERIODS)
    .sort((a, b) => a.atSeconds - b.atSeconds);
  return {
    timeline,
    ...nonZero({ timelineOmitted: all.length + overlaps.length - timeline.length }),
    ...outagesOf(timeline),
  };
}

function worthTelling(periods: readonly Found[], input: TimelineInput): Found[] {
  const isLossTold =
    isTooMuch(sum(periods.map((one) => one.missedIterations ?? 0)), input.iterations.scheduled, MIN_MISSED_FRACTION) ||
    isTooMuch(
      sum(periods.map((one) => one.missedVuMs ?? 0)) / 1000,
      sum(input.vuLedger?.plannedMs ?? []) / 1000,
      MIN_MISSED_FRACTION,
    );
  return periods.filter(
    (one) =>
      (isEvident(one) && lengthOf(one) >= (MIN_HARMLESS_MS[one.kind] ?? 0)) ||
      (one.kind === "renewal" && (one.count !== undefined || one.wait)) ||
      (isLossTold && (one.missedIterations || one.missedVuMs)),
  );
}

/** Returns the part of that time's load which the period has missed, or else the part that its agents had. */
function shareOf(one: Found, input: TimelineInput): number {
  const planned = arrivalsIn(one, input);
  return planned > 0 && input.isFinal ? Math.min(1, (one.missedIterations ?? 0) / planned) : fractionOf(one, input);
}

function periodOf(one: Found, input: TimelineInput): Period {
  const { kind, fromMs, names = [], count, detail, otherDetails, slowMs, usualMs, isTotal, isOutage, isOngoing } = one;
  const { owner, sameTarget, took, causedBy } = one;
  const seconds = (ms: number): number => Math.round(ms / 100) / 10;
  return {
    kind,
    side: SIDES[kind],
    atSeconds: seconds(fromMs),
    seconds: seconds(lengthOf(one)),
    ...(names.length > 0 && { names: names.slice(0, MAX_NAMES) }),
    ...(count !== undefined && { count }),
    ...(detail !== undefined && { detail }),
    ...(otherDetails !== undefined && { otherDetails }),
    ...(owner !== undefined && { owner }),
    ...(sameTarget && { sameTarget }),
    ...(took !== undefined && { took }),
    ...(causedBy !== undefined && { causedBy }),
    share: Math.round(1000 * (one.share ?? shareOf(one, input))) / 1000,
    ...(isTotal && { total: true }),
    ...(isOutage && { outage: true }),
    ...(isOngoing && { ongoing: true }),
    ...(slowMs !== undefined && { slowMs, usualMs: usualMs! }),
    ...nonZero({ missedIterations: one.missedIterations ?? 0, missedVuSeconds: (one.missedVuMs ?? 0) / 1000 }),
    ...nonZero({ withoutVu: one.withoutVu ?? 0 }),
  };
}

function outagesOf(timeline: readonly Period[]): Pick<Summary, "outages"> {
  const outages = timeline
    .filter(({ outage }) => outage)
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, MAX_OUTAGES)
    .sort((a, b) => a.atSeconds - b.atSeconds)
    .map(({ atSeconds, seconds, total, ongoing, names }): Outage => ({
      atSeconds,
      seconds,
      ...(total && { total }),
      ...(ongoing && { ongoing }),
      ...(names && { endpoints: names }),
    }));
  return outages.length === 0 ? {} : { outages };
}
