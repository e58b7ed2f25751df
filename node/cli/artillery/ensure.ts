// Converts the conditions of Artillery's `ensure` to thresholds.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { listOf } from "./values.ts";

type Thresholds = Record<string, string[]>;

const STATISTICS: Readonly<Record<string, string>> = { min: "min", max: "max", median: "med", mean: "avg" };
const TERM = /^\s*([\w.]+)\s*(<=|>=|==|<|>)\s*([\d.]+)\s*$/;

/**
 * Maps an Artillery metric to a metric and statistic, such as `http_req_duration` and `p(95)`. Returns null if there is
 * no equivalent.
 */
function metricOf(name: string): readonly [metric: string, statistic: string] | null {
  const short = name.replace(/^(?:engine\.)?http\.|^aggregate\.latency\.|^latency\./, "");
  const statistic = /^(?:response_time\.)?(?:(p)(\d+)|(min|max|median|mean))$/.exec(short);
  if (statistic !== null)
    return [
      "http_req_duration",
      statistic[1] === undefined ? STATISTICS[statistic[3]!]! : `p(${percentile(statistic[2]!)})`,
    ];
  if (short === "request_rate") return ["http_reqs", "rate"];
  return short === "requests" ? ["http_reqs", "count"] : null;
}

/** Inserts the decimal point into a percentile, because Artillery writes p999 for 99.9. */
function percentile(digits: string): string {
  return digits.length > 2 ? `${digits.slice(0, 2)}.${digits.slice(2)}` : digits;
}

export function thresholdsOf(ensure: unknown, notes: Notes): Thresholds {
  const found: Thresholds = {};
  const add = (name: string, comparison: string, bound: unknown, at: Notes): void => {
    const metric = metricOf(name);
    if (metric === null) return at.add(`the metric ${name} has no equivalent and was omitted`);
    (found[metric[0]] ??= []).push(`${metric[1]}${comparison}${String(bound)}`);
  };
  if (!isMap(ensure)) return found;
  const { thresholds, conditions, maxErrorRate, ...older } = ensure;
  if (maxErrorRate !== undefined) {
    found["http_req_failed"] = [`rate<=${Number(maxErrorRate) / 100}`];
    notes.below("maxErrorRate").add("applies to the percentage of failed requests, not of failed users");
  }
  for (const [i, each] of listOf(thresholds).entries()) {
    for (const [name, bound] of Object.entries(isMap(each) ? each : {}))
      add(name, "<", bound, notes.below("thresholds").below(i));
  }
  for (const [i, each] of listOf(conditions).entries()) {
    const at = notes.below("conditions").below(i);
    const expression = String(isMap(each) ? each["expression"] : each);
    const terms = expression.split(/\s+and\s+/i).map((term) => TERM.exec(term));
    if (isMap(each) && each["strict"] === false)
      at.add("is not strict and was omitted, because every threshold of a plan can fail the run");
    else if (terms.includes(null))
      at.add(`"${expression}" was omitted: only comparisons joined by "and" are supported`);
    else for (const term of terms) add(term![1]!, term![2]!, term![3], at);
  }
  for (const [name, bound] of Object.entries(older)) add(name, "<", bound, notes);
  return found;
}
