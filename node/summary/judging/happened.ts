// Tells in the verdict what the timeline says: its most serious periods, and the causes of the load that is missing.

import { mostSeriousFirst } from "../../common/seriousness.ts";
import type { Period, Summary } from "../../core/summary-type.ts";
import { counted, percent } from "../format.ts";
import { causeByOtherRun, QUEUE_ADVICE } from "../other-runs.ts";
import { periodBrief, periodsOf, periodText } from "../periods.ts";
import { errorCount } from "./counts.ts";
import type { Reason } from "./reason.ts";

export const HAPPENED = "what happened";

/** The first line names this many periods, and the reasons this many. "What happened" has them all. */
const MAX_IN_HEADLINE = 2;
const MAX_IN_REASONS = 5;

/** A cause that accounts for less of the missing load is not named, and a smaller rest is not called unexplained. */
const MIN_CAUSE_FRACTION = 0.1;

const WHY: Readonly<Record<Period["kind"], string>> = {
  no_answer: "requests waited for the target (check its logs)",
  errors: "requests waited for the target (check its logs)",
  slow: "requests waited for the target (check its logs)",
  slowing: "requests waited for the target (check its logs)",
  unreachable: "agents had trouble reaching the target (check their network)",
  agent_lost: "agents crashed or lost contact with the swarm (see the agents' logs)",
  no_quorum: "agents had no quorum, as they could not reach a majority of the swarm (see their logs)",
  overloaded: "agents were short of CPU or paused (give them more CPU)",
  vu_limit: "all VUs were busy",
  renewal: "the load waited for a new result of the setup before it resumed",
  overlap: "another run was active",
};

const AT_LIMIT = "agents were at their limit of memory, file descriptors or iterations in flight (raise that limit)";

/** Returns the iterations of a period that count against the generator. */
export const missedIn = ({ missedIterations = 0, withoutVu = 0 }: Period): number => missedIterations - withoutVu;

/** Returns true if agents gave up load while requests waited for the target. More of them would only leave more waiting. */
export function isHeldUpByTarget(summary: Summary): boolean {
  const hasGivenUp = errorCount(summary, "generator") > 0;
  const isWait = ({ kind, detail }: Period): boolean =>
    ["no_answer", "slow", "slowing"].includes(kind) || detail === "timeout";
  return periodsOf(summary).some((one) => one.side === "target" && (missedIn(one) > 0 || (hasGivenUp && isWait(one))));
}

export function periodReasons(summary: Summary): Reason[] {
  return mostSeriousFirst(periodsOf(summary))
    .slice(0, MAX_IN_REASONS)
    .map((one) => ({ text: periodText(one, summary), brief: "" }));
}

/** Returns the same for an output that has no list "What happened". */
export function periodWarnings(summary: Summary): { topic: string; text: string }[] {
  return periodReasons(summary).map(({ text }) => ({ topic: HAPPENED, text }));
}

/** Chooses among `periods` those for the first line. */
export function headlinePeriods(
  summary: Summary,
  periods: readonly Period[],
  comesFirst: (period: Period) => boolean = () => false,
): { named: Period[]; clauses: string[] } {
  const all = mostSeriousFirst(periods).sort((a, b) => Number(comesFirst(b)) - Number(comesFirst(a)));
  // Another kind of trouble tells more than the same one again.
  const ofEachKind = [...Map.groupBy(all, ({ kind, detail }) => `${kind} ${detail}`).values()].map(([first]) => first!);
  const named = [...new Set([...ofEachKind, ...all])]
    .slice(0, MAX_IN_HEADLINE)
    .sort((a, b) => a.atSeconds - b.atSeconds);
  const more = all.length === 0 ? 0 : all.length - named.length + (summary.timelineOmitted ?? 0);
  const rest = more > 0 ? [`${counted(more, "more period")} of trouble`] : [];
  return { named, clauses: [...named.map((one) => periodBrief(one, summary)), ...rest] };
}

/**
 * Explains `missed` iterations or VU-seconds, of which `amountOf` gives each period's part. `because` is empty if no period
 * accounts for enough, and `unexplained` is the fraction that none does.
 */
export function causesOf(
  summary: Summary,
  missed: number,
  amountOf: (period: Period) => number,
): { because: string; unexplained: number } {
  const whyOf = (period: Period): string => {
    const ofOtherRun = causeByOtherRun(period, summary);
    if (ofOtherRun !== null) return `${ofOtherRun} (${QUEUE_ADVICE})`;
    return period.detail === "no_connection" ? AT_LIMIT : WHY[period.kind];
  };
  const all = [...Map.groupBy(periodsOf(summary), whyOf)]
    .map(([why, periods]) => ({ why, part: periods.reduce((sum, one) => sum + amountOf(one), 0) / missed }))
    .sort((a, b) => b.part - a.part);
  const named = all.filter(({ part }) => part >= MIN_CAUSE_FRACTION);
  const rest = 1 - all.reduce((sum, { part }) => sum + part, 0);
  // Periods that the summary has left out may account for the rest.
  const isComplete = summary.timelineOmitted === undefined;
  const isSole = named.length === 1 && named[0]!.part > 1 - MIN_CAUSE_FRACTION;
  const texts = named.map(
    ({ why, part }) => `${isSole ? "" : `about ${Math.round(100 * part)}% of them `}because ${why}`,
  );
  return { because: texts.join(", and "), unexplained: isComplete && rest >= MIN_CAUSE_FRACTION ? rest : 0 };
}

/** Returns the end of a sentence about missing load, of which this fraction is unexplained. */
export function unexplainedText(fraction: number): string {
  if (fraction === 0) return "";
  return fraction > 1 - MIN_CAUSE_FRACTION
    ? ", which is unexplained"
    : `, and ${percent(fraction)} of that is unexplained`;
}
