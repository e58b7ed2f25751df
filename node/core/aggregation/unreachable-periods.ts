// Finds the periods in which the requests of some agents got no response, or a very late one, while the other agents had
// prompt answers from the same endpoints. The way from those agents to the target is then at fault, and not the target.

import { NO_RESPONSE } from "../../metrics/results.ts";
import { ANSWER_TIMES, medianClassOf, msOf, slowFromMs, stretchesOf } from "../../metrics/series/answer-times.ts";
import { PER_SECOND, perSlotOf, TROUBLE } from "../../metrics/series/per-second.ts";
import { type Counter, type Gauge, OTHER } from "../../metrics/series/series.ts";
import { isUnusual } from "./bursts.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { allCounts, concurrent, countIn, countsByKey, isOngoing, lengthOf, spanOf } from "./found-period.ts";
import { isMostlyIn, overlapMs, SLACK_MS, sumIn } from "./found-period.ts";
import { compareText, tagOf } from "./series-table.ts";
import { rowsOf } from "./slow-periods.ts";
import { perSlot, type Surroundings, totalOf } from "./slowness.ts";
import { sum } from "./sums.ts";

/** The agents' requests suffer this many times as often as the others', of which this many are prompt. */
const [TIMES_THE_OTHERS, MIN_PROMPT] = [4, 5];
/** A shorter time without an error shows in the percentiles. */
const MIN_WAITING_MS = 3000;

interface Trouble extends Span, Record<"agent" | "endpoint", string> {
  readonly count: number;
  readonly prompt: number;
  readonly atOnce: number;
}

export function unreachablePeriodsOf(input: TimelineInput): Found<"unreachable">[] {
  const troubles = troublesOf(input);
  if (troubles.length === 0) return [];
  const [rows, suffered] = [rowsOf(input), allCounts(input, PER_SECOND.suffered)];
  const answers = perSlotOf(input.merged.readings.tableOf(PER_SECOND.answered).all);
  const causes = [...countsByKey(input, PER_SECOND.failed)].filter(([cause]) => NO_RESPONSE.has(cause));
  const promptOf = new Map<string, number[]>();
  return concurrent(troubles).flatMap((group): Found<"unreachable">[] => {
    const span = spanOf(group);
    const agents = [...new Set(group.map(({ agent }) => agent))];
    const [events, prompt] = [sum(group.map(({ count }) => count)), sum(group.map((one) => one.prompt))];
    const cause = causes.find(([, counts]) => 2 * countIn(counts, span) > events)?.[0];
    if (agents.length >= input.membersAt(span.fromMs) || (!cause && lengthOf(span) < MIN_WAITING_MS)) return [];
    if (!cause && !hasSeveralVus(group, input)) return [];
    const ofOthers = Math.max(0, countIn(suffered, span) - events);
    const own = { events, requests: events + prompt };
    const others = { events: ofOthers, requests: Math.max(ofOthers, sumIn(answers, span) - prompt) };
    if (events * others.requests < TIMES_THE_OTHERS * ofOthers * own.requests || !isUnusual(own, others)) return [];
    // An endpoint that only these agents have asked may be at fault itself. The outer slots have answers of other times.
    const served = [...new Set(group.map(({ endpoint }) => endpoint))].map((endpoint) => {
      const counts = promptOf.getOrInsertComputed(endpoint, () => promptAnswersOf(endpoint, rows, input));
      return sumIn(counts, { fromMs: span.fromMs + 1000, untilMs: span.untilMs - 1000 });
    });
    if (sum(served) - prompt < MIN_PROMPT) return [];
    const names = agents.map(input.nameOf).sort(compareText);
    const facts = { names, count: names.length, suffered: events, share: events / (own.requests + others.requests) };
    return [
      {
        kind: "unreachable",
        ...span,
        ...facts,
        ...(cause && { detail: cause }),
        ongoing: isOngoing(span.untilMs, input),
      },
    ];
  });
}

/** The slow answers of an agent's only VU may be due to that VU's data, such as its account. */
function hasSeveralVus(group: readonly Trouble[], { plan }: TimelineInput): boolean {
  const byAgent = [...Map.groupBy(group, ({ agent }) => agent).values()];
  const isOpen = plan.scenarios.every(({ executor }) => "curve" in executor);
  return isOpen || byAgent.some((own) => sum(own.map(({ atOnce }) => atOnce)) > 1);
}

/** Returns true if the requests of the agents that could not reach the target can account for a period of the target. */
export function isEffectOf(unreachable: readonly Found<"unreachable">[], one: Found): boolean {
  if (one.kind === "no_answer")
    return one.isOfOneThread === true && unreachable.some((other) => isMostlyIn(one, other));
  if (one.kind !== "slow" && !(one.kind === "errors" && NO_RESPONSE.has(one.detail) && !one.total)) return false;
  const reach = { fromMs: one.fromMs - SLACK_MS, untilMs: one.untilMs + SLACK_MS };
  const own = unreachable.filter((other) => overlapMs(other, reach) > 0);
  const coveredMs = sum(own.map((other) => overlapMs(other, reach)));
  return 2 * coveredMs > lengthOf(one) && 2 * sum(own.map(({ suffered }) => suffered)) > one.count;
}

function troublesOf({ merged: { readings } }: TimelineInput): Trouble[] {
  const sumsOf = (metric: string): Map<string, number> =>
    new Map(readings.tableOf(metric).all.map(({ tags, value }) => [JSON.stringify(tags), (value as Counter).sum]));
  const [suffered, prompt, atOnce] = [sumsOf(TROUBLE.suffered), sumsOf(TROUBLE.prompt), sumsOf(TROUBLE.atOnce)];
  return readings.tableOf(TROUBLE.span).all.flatMap((series) => {
    const [agent, endpoint] = [tagOf(series, "agent"), tagOf(series, "endpoint")];
    const [{ min: fromMs, max: untilMs }, key] = [series.value as Gauge, JSON.stringify(series.tags)];
    const counts = { count: suffered.get(key) ?? 0, prompt: prompt.get(key) ?? 0, atOnce: atOnce.get(key) ?? 0 };
    return agent === OTHER ? [] : { agent, endpoint, fromMs, untilMs, ...counts };
  });
}

function promptAnswersOf(endpoint: string, rows: Surroundings["rows"], { merged }: TimelineInput): number[] {
  const stretches = stretchesOf(merged.readings.tableOf(ANSWER_TIMES).select({ endpoint }));
  const limitMs = slowFromMs(msOf(medianClassOf(totalOf(stretches))));
  return perSlot(stretches, rows, (ms) => ms < limitMs);
}
