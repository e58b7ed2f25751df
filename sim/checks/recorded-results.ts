// Compares a summary with what the agents recorded. It uses plain arithmetic and none of the code that merges series, so
// it finds an error that all agents share.

import type { Summary } from "../../node/core/summary-type.ts";
import { MAX_SERIES } from "../../node/metrics/series/series.ts";
import type { Agent } from "../agent/agent.ts";
import { type Recorded, sequenceMetric, STEP } from "../agent/recorded.ts";

/** The summary rounds to six decimals, and the sums here round too. */
const TOLERANCE = 1e-5;

/** This holds the name of a value, what the summary says and what it should say. */
type Comparison = readonly [what: string, found: unknown, expected: unknown];

/**
 * Returns the first difference between a summary and the reports that it includes, or null if there is none. An agent
 * that is gone may be included with any of its reports. Whether an agent may be missing is left to other checks.
 * `withoutLoad` agents have reported although their engines have not.
 */
export function differenceFromRecorded(summary: Summary, agents: readonly Agent[], withoutLoad = 0): string | null {
  const included: Recorded[] = [];
  for (const { index, engine, isRunning } of agents) {
    const sequence = field(summary, sequenceMetric(index), "count");
    if (sequence === undefined) continue;
    const reports = engine.recorded(summary.run);
    const report = (isRunning ? reports.slice(-1) : reports).find((one) => one.sequence === sequence);
    if (report === undefined) return `it has report ${sequence} of agent ${index}, which made ${reports.length}`;
    included.push(report);
  }
  const comparisons: Comparison[] = [["agents.reported", summary.agents.reported, included.length + withoutLoad]];
  if (included.length > 0)
    comparisons.push(
      ...ofRequests(summary, included),
      ...ofFailures(summary, included),
      ...ofCustom(summary, included),
    );
  const wrong = comparisons.find(([, found, expected]) => !isSame(found, expected));
  return wrong === undefined ? null : `${wrong[0]} is ${wrong[1]}, but the agents recorded ${wrong[2]}`;
}

function isSame(found: unknown, expected: unknown): boolean {
  return typeof found === "number" && typeof expected === "number"
    ? Math.abs(found - expected) <= TOLERANCE
    : found === expected;
}

function ofRequests(summary: Summary, all: readonly Recorded[]): Comparison[] {
  const [requests, failed] = [total(all, (one) => one.requests), total(all, (one) => one.failed)];
  return [
    ["the step's requests", summary.steps[STEP]?.requests, requests],
    ["requests.failed", summary.requests.failed, failed],
    ["status 200", summary.status["200"] ?? 0, requests - failed],
    ["the check's fails", summary.checks["ok"]?.fails, failed],
    ...ofTrend(summary, "http_req_duration", all, (one) => one.durationMs),
  ];
}

function ofFailures({ failures = [] }: Summary, all: readonly Recorded[]): Comparison[] {
  const failing = all.filter((one) => one.failed > 0);
  const causes = Map.groupBy(failing, ({ status, reason }) => `${status} ${reason}`);
  return [
    ["the number of failures", failures.length, causes.size],
    ...[...causes].flatMap(([cause, same]): Comparison[] => {
      const found = failures.find(({ status, reason }) => `${status} ${reason}` === cause);
      return [
        [`the count of ${cause}`, found?.count, total(same, (one) => one.failed)],
        [`the sample of ${cause}`, found?.sample, same.map((one) => one.sample).sort()[0]],
      ];
    }),
  ];
}

function ofCustom(summary: Summary, all: readonly Recorded[]): Comparison[] {
  const queues = all.map((one) => one.queue);
  const latest = all.toSorted((a, b) => a.atMs - b.atMs || a.queue - b.queue).at(-1)!;
  const users = total(all, (one) => one.users);
  // Four metrics have one series for each shard.
  const keys = users + 4 * new Set(all.map((one) => one.agent % 5)).size;
  return [
    ["spent.count", field(summary, "spent", "count"), users + total(all, (one) => one.spent)],
    ["queue.value", field(summary, "queue", "value"), latest.queue],
    ["queue.min", field(summary, "queue", "min"), Math.min(...queues)],
    ["queue.max", field(summary, "queue", "max"), Math.max(...queues)],
    ["cached.passes", field(summary, "cached", "passes"), total(all, (one) => one.cached)],
    ["cached.fails", field(summary, "cached", "fails"), total(all, (one) => one.requests - one.cached)],
    ...ofTrend(summary, "balance", all, (one) => one.balance),
    ["overflow", summary.overflow?.tag, keys > MAX_SERIES ? "user" : undefined],
  ];
}

/** Compares a trend to which each agent added one value, once for each of its requests. */
function ofTrend(
  summary: Summary,
  metric: string,
  all: readonly Recorded[],
  valueOf: (one: Recorded) => number,
): Comparison[] {
  const sorted = all.filter((one) => one.requests > 0).sort((a, b) => valueOf(a) - valueOf(b));
  const count = total(sorted, (one) => one.requests);
  const counted: Comparison = [`${metric}.count`, field(summary, metric, "count"), count];
  if (count === 0) return [counted];
  let seen = 0;
  const median = valueOf(sorted.find((one) => (seen += one.requests) >= count / 2)!);
  const found = field(summary, metric, "med") ?? Number.NaN;
  return [
    counted,
    [`${metric}.avg`, field(summary, metric, "avg"), total(sorted, (one) => valueOf(one) * one.requests) / count],
    [`${metric}.min`, field(summary, metric, "min"), valueOf(sorted[0]!)],
    [`${metric}.max`, field(summary, metric, "max"), valueOf(sorted.at(-1)!)],
    // A sketch gives a percentile to within 1 %.
    [`${metric}.med`, found, Math.abs(found - median) <= 0.01 * Math.abs(median) ? found : median],
  ];
}

function field({ metrics }: Summary, metric: string, name: string): number | undefined {
  return (metrics[metric] as Readonly<Record<string, number>> | undefined)?.[name];
}

function total(all: readonly Recorded[], valueOf: (one: Recorded) => number): number {
  return all.reduce((sum, one) => sum + valueOf(one), 0);
}
