// Counts received, missing and duplicated messages. A subscriber detects gaps and duplicates within a stream. Only the
// swarm's totals show that a stream's last messages were lost, or what subscribers that share a queue have missed.

import type { Counter, Gauge, Series, Trend } from "../../metrics/series/series.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import { type Audience, audiencesOf, isGroupPerVu } from "../../plan/audiences.ts";
import { builtInTags, type PlannedRequest } from "../../plan/requests.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import { E2E_ERROR, LEDGER_SERIES } from "../../plan/syntax/ledger.ts";
import type { MessageStep } from "../../plan/types.ts";
import { countOf, Readings } from "./readings.ts";
import { reservedTags } from "./series-table.ts";
import { sum } from "./sums.ts";

/**
 * A message counts as missing only if all subscribers kept listening for at least this long after the last publish, and
 * for at least twice the highest latency.
 */
const MIN_WAIT_MS = 1000;

export interface DeliveryRow {
  readonly received: number;
  readonly missing: number;
  readonly duplicated: number;
  /** Messages that were published while a subscriber was not listening, or that may have been in flight when it left. */
  readonly unobserved: number;
  /** Messages stamped by another run. They are not counted in `received`. Absent if there were none. */
  readonly foreign?: number;
}

export interface Delivery {
  /** The keys are the names of the `subscribe` steps. */
  readonly rows: Readonly<Record<string, DeliveryRow>>;
  /** Series to add to the recorded ones, so that thresholds and outputs treat these counts like any other metric. */
  readonly series: readonly Series[];
}

/** Returns null if the plan does not subscribe. `isComplete` says that every agent has sent its final report. */
export function deliveryOf(
  planned: readonly PlannedRequest[],
  recorded: readonly Series[],
  isComplete: boolean,
): Delivery | null {
  const subscriptions = planned.filter(({ step }) => step.method === "SUBSCRIBE");
  if (subscriptions.length === 0) return null;
  const readings = new Readings(recorded);
  const series = errorBoundOf(readings);
  const found = new Map(audiencesOf(planned).map((one) => [one.members[0]!, compareTotals(readings, one, isComplete)]));
  // If the plan publishes no stamped messages, it may be meant to consume another run's, so count none as `foreign`.
  const stamps = planned.some(({ step }) => step.method === "PUBLISH" && (step as MessageStep).message.stamp);
  const rows = subscriptions.map((subscription) => {
    const { scenario, step } = subscription;
    const own = (metric: string): number => countIn(readings, metric, [subscription]);
    // The counts of a subscriber group are attributed only to its first step, so that they are not counted twice.
    const { missing = 0, duplicated = 0, unobserved = 0 } = found.get(subscription) ?? {};
    const foreign = stamps ? own(LEDGER_SERIES.foreign) : 0;
    const constant = Object.entries(step.tags ?? {}).filter(([, value]) => !value.includes("{{"));
    const tags = reservedTags({ ...Object.fromEntries(constant), ...builtInTags(scenario, step) });
    // If no subscriber ever listened, add no series, so that thresholds on these metrics have no data and cannot pass.
    if (readings.read(LEDGER_SERIES.joined, { name: step.name }) !== null || missing + duplicated > 0) {
      for (const [field, added] of Object.entries({ received: 0 - foreign, missing, duplicated }))
        series.push({ metric: `messages_${field}`, tags, value: { type: "counter", sum: added } });
    }
    const row: DeliveryRow = {
      received: own("messages_received") - foreign,
      missing: own("messages_missing") + missing,
      duplicated: own("messages_duplicated") + duplicated,
      unobserved,
      ...(foreign > 0 && { foreign }),
    };
    return [step.name, row] as const;
  });
  return { rows: Object.fromEntries(rows), series };
}

/**
 * Returns the error bound of end-to-end latency. It is twice the largest clock error, since two clocks are used. Each
 * error is measured against a neighbour, so the bound is strict only for agents that are at most two links apart.
 */
function errorBoundOf(readings: Readings): Series[] {
  const all = readings.tableOf(LEDGER_SERIES.clockError).all.map(({ value }) => (value as Gauge).max);
  const value = Math.ceil(2000 * Math.max(...all)) / 1000;
  return all.length === 0
    ? []
    : [{ metric: E2E_ERROR, tags: [], value: { type: "gauge", value, atMs: 0, min: value, max: value } }];
}

function countIn(readings: Readings, metric: string, steps: readonly PlannedRequest[]): number {
  return sum(steps.map(({ step: { name } }) => (readings.read(metric, { name }) as Counter | null)?.sum ?? 0));
}

interface Times {
  readonly count: number;
  readonly min: number;
  readonly max: number;
}

function timesIn(readings: Readings, metric: string, steps: readonly PlannedRequest[]): Times {
  const sketches = steps.flatMap(
    ({ step: { name } }) => (readings.read(metric, { name }) as Trend | null)?.sketch ?? [],
  );
  return {
    count: sum(sketches.map(sketchCount)),
    min: Math.min(...sketches.map(({ min }) => min)),
    max: Math.max(...sketches.map(({ max }) => max)),
  };
}

/** Returns the minimum and maximum number of copies of each message that these subscribers should receive in total. */
function copiesFor(readings: Readings, { members, group }: Audience): [least: number, most: number] {
  // Count at most the planned VUs as subscribers, because a VU that moved to another agent has subscribed twice.
  const subscribers = members.map((one) =>
    Math.min(timesIn(readings, LEDGER_SERIES.joined, [one]).count, plannedVus(one.scenario.executor) || Infinity),
  );
  const all = Math.max(1, sum(subscribers));
  if (group === null) return [all, all];
  if (!group.includes("{{")) return [1, 1];
  return [isGroupPerVu(group) ? Math.max(1, ...subscribers) : 1, all];
}

/** Compares published and received totals, to find the losses and duplicates that no single subscriber could detect. */
function compareTotals(readings: Readings, audience: Audience, isComplete: boolean): Omit<DeliveryRow, "received"> {
  const { members, group, publishers, possiblePublishers } = audience;
  const published = timesIn(readings, LEDGER_SERIES.published, publishers);
  const joined = timesIn(readings, LEDGER_SERIES.joined, members);
  const left = timesIn(readings, LEDGER_SERIES.left, members);
  const distinct = countIn(readings, LEDGER_SERIES.distinct, members);
  const waitMs = Math.max(MIN_WAIT_MS, 2 * timesIn(readings, "message_e2e_latency", members).max);
  const heardAll =
    joined.count > 0 &&
    left.count === joined.count &&
    joined.max <= published.min &&
    published.max + waitMs <= left.min;
  // If group names contain variables, the plan does not give the number of groups, so estimate it from the totals.
  const [least, most] = copiesFor(readings, audience);
  const likely = (heardAll ? Math.round : Math.ceil)(distinct / Math.max(1, published.count));
  const copies = Math.min(most, Math.max(least, likely));
  const absent = Math.max(0, copies * published.count - distinct - countIn(readings, "messages_missing", members));
  // A message may have been delivered even though its publish request failed.
  const requests = [...publishers, ...possiblePublishers].flatMap(({ step: { name } }) =>
    readings.requests.select({ name }),
  );
  const uncertain =
    countOf(requests, "failed") +
    countOf(requests, "unanswered") +
    timesIn(readings, LEDGER_SERIES.published, possiblePublishers).count;
  const excess = Math.max(0, distinct - copies * (published.count + uncertain));
  return {
    missing: heardAll ? absent : 0,
    duplicated: group !== null && isComplete && publishers.length > 0 ? excess : 0,
    unobserved: heardAll ? 0 : absent,
  };
}
