// Completes the delivery ledger. A subscriber sees gaps and duplicates within a stream, but only the sums of the whole
// swarm show that a stream's last messages never came, or what subscribers that share a queue have missed together.

import type { Counter, Gauge, Series, Trend } from "../../metrics/series/series.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import { PROTOCOLS } from "../../plan/protocols/protocols.ts";
import { builtInTags, type PlannedRequest } from "../../plan/requests.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import { E2E_ERROR, LEDGER_SERIES } from "../../plan/syntax/ledger.ts";
import type { MessageStep } from "../../plan/types.ts";
import { countOf, Readings } from "./readings.ts";
import { reservedTags } from "./series-table.ts";
import { sum } from "./sums.ts";

/** A message is missing only if every subscriber listened for this long after it, and for twice the longest latency. */
const MIN_WAIT_MS = 1000;

export interface DeliveryRow {
  readonly received: number;
  readonly missing: number;
  readonly duplicated: number;
  /** These were published while a subscriber was not listening, or may still have been in flight when it left. */
  readonly unobserved: number;
}

export interface Delivery {
  /** The keys are the names of the `subscribe` steps. */
  readonly rows: Readonly<Record<string, DeliveryRow>>;
  /** These are added to the recorded series, so that thresholds and outputs need no special case. */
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
  const rows = subscriptions.map((subscription) => {
    const { scenario, step } = subscription;
    const { covers } = PROTOCOLS[step.protocol].broker!;
    const publishers = planned.filter(
      (one) => one.step.method === "PUBLISH" && one.step.url === step.url && covers(step, one.step),
    );
    const own = (metric: string): number => (readings.read(metric, { name: step.name }) as Counter | null)?.sum ?? 0;
    const seen = {
      received: own("messages_received"),
      missing: own("messages_missing"),
      duplicated: own("messages_duplicated"),
    };
    const row = rowOf(readings, subscription, publishers, seen, isComplete);
    const constant = Object.entries(step.tags ?? {}).filter(([, value]) => !value.includes("{{"));
    const tags = reservedTags({ ...Object.fromEntries(constant), ...builtInTags(scenario, step) });
    // A run in which no subscriber ever listened has no data, so that a threshold on these cannot pass.
    if (readings.read(LEDGER_SERIES.joined, { name: step.name }) !== null) {
      for (const field of ["received", "missing", "duplicated"] as const)
        series.push({ metric: `messages_${field}`, tags, value: { type: "counter", sum: row[field] - seen[field] } });
    }
    return [step.name, row] as const;
  });
  return { rows: Object.fromEntries(rows), series };
}

/** Each agent bounds its distance from its neighbours' clocks. A publisher and a subscriber add theirs. */
function errorBoundOf(readings: Readings): Series[] {
  const all = readings.tableOf(LEDGER_SERIES.clockError).all.map(({ value }) => (value as Gauge).max);
  const value = Math.ceil(2000 * Math.max(...all)) / 1000;
  return all.length === 0
    ? []
    : [{ metric: E2E_ERROR, tags: [], value: { type: "gauge", value, atMs: 0, min: value, max: value } }];
}

function rowOf(
  readings: Readings,
  { scenario, step }: PlannedRequest,
  publishers: readonly PlannedRequest[],
  seen: Omit<DeliveryRow, "unobserved">,
  isComplete: boolean,
): DeliveryRow {
  const timesOf = (metric: string, name: string): { count: number; min: number; max: number } => {
    const sketch = (readings.read(metric, { name }) as Trend | null)?.sketch;
    return sketch === undefined
      ? { count: 0, min: Infinity, max: -Infinity }
      : { ...sketch, count: sketchCount(sketch) };
  };
  const { isShared } = (step as MessageStep).message.subscription!;
  const published = publishers.map((one) => timesOf(LEDGER_SERIES.published, one.step.name));
  const [joined, left] = [timesOf(LEDGER_SERIES.joined, step.name), timesOf(LEDGER_SERIES.left, step.name)];
  // A VU that has moved to another agent has joined twice.
  const subscribers = Math.min(joined.count, plannedVus(scenario.executor) || Infinity);
  const expected = sum(published.map(({ count }) => count)) * (isShared ? 1 : Math.max(1, subscribers));
  const distinct = (readings.read(LEDGER_SERIES.distinct, { name: step.name }) as Counter | null)?.sum ?? 0;
  const absent = Math.max(0, expected - distinct - seen.missing);
  const waitMs = Math.max(MIN_WAIT_MS, 2 * timesOf("message_e2e_latency", step.name).max);
  const heardAll =
    joined.count > 0 &&
    left.count === joined.count &&
    published.every(({ min, max }) => joined.max <= min && max + waitMs <= left.min);
  // A message that failed for its publisher may have arrived all the same.
  const requests = publishers.flatMap((one) => readings.requests.select({ name: one.step.name }));
  const excess = distinct - expected - countOf(requests, "failed") - countOf(requests, "unanswered");
  const isCounted = isShared && isComplete && publishers.length > 0;
  return {
    received: seen.received,
    missing: seen.missing + (heardAll ? absent : 0),
    duplicated: seen.duplicated + (isCounted ? Math.max(0, excess) : 0),
    unobserved: heardAll ? 0 : absent,
  };
}
