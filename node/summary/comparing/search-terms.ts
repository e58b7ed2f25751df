// Says whether two breakpoint searches ran the same test under the same thresholds. Only then can their limits be ranked.

import { readExpression } from "../../plan/syntax/thresholds.ts";
import { duration } from "../format.ts";
import { MAX_FAILED_FRACTION, type Search } from "../search-schema.ts";
import type { Pair } from "./answer.ts";
import { subjectOf, withoutOrigin } from "./same-test.ts";

/** Tests with different names are the same if this part of their requests goes to the same endpoints. */
const MIN_COMMON_SHARE = 0.85;

/** Returns each endpoint's share of the requests. A step that fails cuts journeys short, so the others are preferred. */
function mixOf({ steps }: Search): Map<string, number> {
  const passed = steps.filter((step) => step.passed);
  const all = (passed.length > 0 ? passed : steps).flatMap(({ endpoints = {} }) => Object.entries(endpoints));
  const total = (some: typeof all): number => some.reduce((sum, [, { requests }]) => sum + requests, 0);
  const groups = Map.groupBy(all, ([name]) => subjectOf(name));
  return new Map([...groups].map(([name, some]) => [name, total(some) / total(all)]));
}

/** A test that keeps its name may have been edited. One with another name may be a copy, or a URL on another host. */
export function areOfSameTest([before, after]: Pair<Search>): boolean {
  const [a, b] = [mixOf(before), mixOf(after)];
  if (a.size === 0 || b.size === 0) return before.plan === after.plan;
  const common = [...a.keys()].filter((name) => b.has(name));
  if (before.plan === after.plan) return common.length > Math.min(a.size, b.size) / 2;
  return common.reduce((sum, name) => sum + Math.min(a.get(name)!, b.get(name)!), 0) >= MIN_COMMON_SHARE;
}

/** Returns the thresholds that only one search had, for each of the two, or null if they agree as far as is known. */
export function differentThresholds(searches: Pair<Search>): Pair<string> | null {
  if (searches.some(({ steps }) => steps[0]!.thresholds === undefined)) {
    const [x, y] = searches.map(thresholdOf);
    return x && y && x.text !== y.text ? [x.text, y.text] : null;
  }
  const [a, b] = [allThresholdsOf(searches[0]), allThresholdsOf(searches[1])];
  const only = (own: Set<string>, other: Set<string>): string => [...own.difference(other)].join(" and ");
  return a.symmetricDifference(b).size === 0 ? null : [only(a, b), only(b, a)];
}

function allThresholdsOf({ steps }: Search): Set<string> {
  const all = steps.flatMap(({ thresholds = [] }) => thresholds);
  if (!all.some(({ metric }) => metric.startsWith("http_req_failed")))
    all.push({ metric: "http_req_failed", expression: `rate<${MAX_FAILED_FRACTION}` });
  return new Set(all.map(({ metric, expression }) => `${withoutOrigin(metric)} ${expression.replace(/\s/g, "")}`));
}

export interface Threshold {
  readonly field: "p50" | "p95" | "p99";
  readonly ms: number;
  readonly text: string;
}

/** Finds the threshold on response times. A file without `thresholds` has it only in the reason of a step that crossed it. */
export function thresholdOf({ steps }: Search): Threshold | undefined {
  const texts = steps.flatMap(({ thresholds, reason = "" }) =>
    thresholds === undefined
      ? (/^http_req_duration (.+?) is /.exec(reason)?.[1] ?? [])
      : thresholds.flatMap(({ metric, expression }) => (metric === "http_req_duration" ? expression : [])),
  );
  const all = texts.flatMap((text): Threshold[] => {
    const read = readExpression(text, "http_req_duration");
    if (!read.ok) return [];
    const { aggregator, bound: ms } = read.value;
    const name = aggregator === "med" ? "p50" : typeof aggregator === "object" && `p${aggregator.percentile}`;
    const field = (["p50", "p95", "p99"] as const).find((one) => one === name);
    return field === undefined ? [] : [{ field, ms, text: `${field} under ${duration(ms)}` }];
  });
  return all.find(({ field }) => field === "p95") ?? all[0];
}
