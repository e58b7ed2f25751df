// Builds the timeline of a run: the periods in which something went wrong, each with its side and the load that it cost.
// Everything that tells a user of causes reads this list.

import { mostSeriousFirst } from "../../common/seriousness.ts";
import { nonZero } from "../../metrics/results.ts";
import { isTooMuch } from "../../metrics/self-diagnosis.ts";
import type { Outage, Period, Summary } from "../summary-type.ts";
import { type Cost, type Found, isMostlyIn, lengthOf, type TimelineInput } from "./found-period.ts";
import { absencesOf, shortagesOf } from "./generator-periods.ts";
import { arrivalsIn, fractionOf, lostLoadOf } from "./lost-load.ts";
import { overlapPeriodsOf } from "./overlap-periods.ts";
import { renewalPeriodsOf } from "./renewal-periods.ts";
import { sum } from "./sums.ts";
import { targetPeriodsOf } from "./target-periods.ts";
import { isEffectOf, unreachablePeriodsOf } from "./unreachable-periods.ts";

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
  slowing: "target",
  unreachable: "generator",
  agent_lost: "generator",
  no_quorum: "generator",
  overloaded: "generator",
  vu_limit: "test",
  renewal: "test",
  overlap: "other_run",
};

/** These fields of a period reach the summary as they are. */
const TOLD_FACTS: ReadonlySet<string> = new Set<keyof Period>([
  ...(["count", "detail", "otherDetails", "total", "outage", "ongoing"] as const),
  ...(["slowMs", "usualMs", "spells", "owner", "sameTarget", "took"] as const),
]);

type Missed = Required<Omit<Cost, "period">>;

/** `ownDelayMs` is the most that the generator may have added to a duration. */
export function timelineOf(
  input: TimelineInput,
  ownDelayMs: number,
): Pick<Summary, "timeline" | "timelineOmitted" | "outages"> {
  const [seen, absent, unreachable] = [targetPeriodsOf(input), absencesOf(input), unreachablePeriodsOf(input)];
  const { renewals, explained } = renewalPeriodsOf(input, seen, absent);
  const ofTarget = seen.filter((one) => !explained.includes(one) && !isEffectOf(unreachable, one));
  const { shortages, costs } = shortagesOf(input, [...ofTarget, ...unreachable, ...absent, ...renewals]);
  const others = [...absent, ...shortages, ...renewals];
  const costsOf = Map.groupBy([...costs, ...lostLoadOf(others, costs, input)], ({ period }) => period);
  const missedIn = (...periods: Found[]): Missed => totalOf(periods.flatMap((one) => costsOf.get(one) ?? []));
  const { overlaps, causedBy } = overlapPeriodsOf(input, others);
  const told = (one: Found): Period => periodOf(one, missedIn(one), causedBy.get(one), input);
  // An agent that is overloaded reads its answers late.
  const isOwnDelay = (one: Found): boolean =>
    shortages.some((other) => other.kind === "overloaded" && isMostlyIn(one, other)) &&
    ("slowMs" in one ? 2 * ownDelayMs >= one.slowMs - one.usualMs : one.kind === "unreachable" && !one.detail);
  const isTold = (one: Found): boolean =>
    missedIn(one).missedIterations > 0 || (one.untilMs > (input.plan.warmUpMs ?? 0) && !isOwnDelay(one));
  const bySide = [...Map.groupBy(others, ({ kind }) => SIDES[kind]).values()];
  const all = [
    ...[...ofTarget, ...unreachable].filter(isTold),
    ...bySide.flatMap((ofSide) => worthTelling(ofSide, missedIn, input)),
  ].map(told);
  // What is going on now must reach the live line, however little it has cost so far.
  const { now = [], past = [] } = Object.groupBy(mostSeriousFirst(all), ({ ongoing }) => (ongoing ? "now" : "past"));
  const timeline = [...overlaps.slice(0, MAX_OVERLAPS).map(told), ...now, ...past]
    .slice(0, MAX_PERIODS)
    .sort((a, b) => a.atSeconds - b.atSeconds);
  return {
    timeline,
    ...nonZero({ timelineOmitted: all.length + overlaps.length - timeline.length }),
    ...outagesOf(timeline),
  };
}

function totalOf(costs: readonly Cost[]): Missed {
  const of = (field: keyof Missed): number => sum(costs.map((cost) => cost[field] ?? 0));
  return {
    missedIterations: of("missedIterations"),
    missedVuSeconds: of("missedVuSeconds"),
    withoutVu: of("withoutVu"),
  };
}

function worthTelling(periods: Found[], missedIn: (...periods: Found[]) => Missed, input: TimelineInput): Found[] {
  const { missedIterations, missedVuSeconds } = missedIn(...periods);
  const isLossTold =
    isTooMuch(missedIterations, input.iterations.scheduled, MIN_MISSED_FRACTION) ||
    isTooMuch(missedVuSeconds, sum(input.vuLedger?.plannedMs ?? []) / 1000, MIN_MISSED_FRACTION);
  return periods.filter(
    (one) =>
      ((one.kind !== "overloaded" || one.isEvident) && lengthOf(one) >= (MIN_HARMLESS_MS[one.kind] ?? 0)) ||
      (one.kind === "renewal" && (one.count !== undefined || one.wait)) ||
      (isLossTold && Object.values(missedIn(one)).some(Boolean)),
  );
}

/** Returns the part of that time's load which the period has missed, or else the part that its agents had. */
function shareOf(one: Found, { missedIterations }: Missed, input: TimelineInput): number {
  if ("share" in one) return one.share;
  const planned = arrivalsIn(one, input);
  return planned > 0 && input.isFinal ? Math.min(1, missedIterations / planned) : fractionOf(one, input);
}

function periodOf(one: Found, missed: Missed, causedBy: string | undefined, input: TimelineInput): Period {
  const seconds = (ms: number): number => Math.round(ms / 100) / 10;
  const names = "names" in one ? (one.names ?? []) : [];
  const facts = Object.entries(one).filter(([field, value]) => TOLD_FACTS.has(field) && value !== false);
  return {
    kind: one.kind,
    side: SIDES[one.kind],
    atSeconds: seconds(one.fromMs),
    seconds: seconds(lengthOf(one)),
    ...(names.length > 0 && { names: names.slice(0, MAX_NAMES) }),
    ...Object.fromEntries(facts),
    ...(causedBy !== undefined && { causedBy }),
    share: Math.round(1000 * shareOf(one, missed, input)) / 1000,
    ...nonZero(missed),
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
