// Converts the checks of Artillery's ensure plugin to thresholds. The agents evaluate the others as expressions.

import { customMetricName } from "../plan/names.ts";
import { type Values, listOf, mapOf, numberOf, quoted } from "../plan/values.ts";
import { type Check, quotedName } from "../runtime/conditions.ts";
import type { Place } from "./notes.ts";

const STATISTICS: Readonly<Record<string, string>> = { min: "min", max: "max", median: "med", mean: "avg" };
export const OLDER_KEYS = ["min", "max", "median", "p95", "p99"];
export const ENSURE_KEYS = ["thresholds", "conditions", "maxErrorRate", ...OLDER_KEYS];
const TREND = /^(.+)\.(p\d{2,3}|min|max|median|mean)$/;
const ENDPOINT = /^plugins\.metrics-by-endpoint\.(?:response_time\.(.+)\.\w+|(.+)\.codes\.(\d{3}))$/;
const TERM = /^(\S.*?)\s*(<=|>=|==|!=|<|>)\s*(-?[\d.]+)$/;
const MIRRORED: Readonly<Record<string, string>> = { "<": ">", "<=": ">=", ">": "<", ">=": "<=" };

/** Maps Artillery's timing metrics to loadswarm's. Artillery's response time ends at the first response byte. */
const TRENDS: ReadonlyMap<string, string> = new Map([
  ["http.response_time", "http_req_waiting"],
  ["http.total", "http_req_duration"],
  ["http.tcp", "http_req_connecting"],
  ["http.tls", "http_req_tls_handshaking"],
  ["vusers.session_length", "iteration_duration"],
]);

const COUNTERS: ReadonlyMap<string, readonly [metric: string, aggregation: string]> = new Map([
  ["http.requests", ["http_reqs", "count"]],
  ["http.request_rate", ["http_reqs", "rate"]],
  ["websocket.messages_sent", ["ws_msgs_sent", "count"]],
  ["websocket.send_rate", ["ws_msgs_sent", "rate"]],
  ["websocket.messages_received", ["ws_msgs_received", "count"]],
  ["vusers.created", ["iterations", "count"]],
  ["vusers.skipped", ["dropped_iterations", "count"]],
]);

/** One comparison from the file's `ensure` section, such as `http.response_time.p95 < 200`. */
export interface Bound {
  readonly name: string;
  readonly comparison: string;
  readonly bound: number;
  readonly isStrict: boolean;
  readonly at: Place;
  /** The whole condition, if it is more than one comparison of a metric with a number. */
  readonly expression?: string;
}

export function boundsOf(ensure: Values, at: Place): Bound[] {
  const { thresholds, conditions, maxErrorRate } = ensure;
  at.noteOthers(ensure, ENSURE_KEYS);
  const bounds: Bound[] = [];
  const add = (name: string, comparison: string, written: unknown, place: Place, isStrict = true): void => {
    const bound = numberOf(written);
    if (bound === null) place.refuseRun("cannot be checked, because its bound is not a number; write it as one");
    else bounds.push({ name, comparison, bound, isStrict, at: place });
  };
  for (const [i, each] of listOf(thresholds).entries())
    for (const [name, bound] of Object.entries(mapOf(each))) add(name, "<", bound, at.below("thresholds", i));
  for (const [i, each] of listOf(conditions).entries()) {
    const { expression, strict } = mapOf(each);
    const place = at.below("conditions", i);
    const terms = String(expression)
      .split(/\sand\s/)
      .map((term) => TERM.exec(term.trim().replace(/^\((.*)\)$/, "$1")));
    if (terms.some((term) => term === null || isArithmetic(term[1]!)) || /\sor\s/.test(String(expression)))
      bounds.push({
        name: "",
        comparison: "",
        bound: 0,
        isStrict: strict !== false,
        at: place,
        expression: String(expression),
      });
    else for (const term of terms) add(term![1]!, term![2]!, term![3], place, strict !== false);
  }
  for (const key of OLDER_KEYS)
    if (ensure[key] !== undefined) add(`http.response_time.${key}`, "<", ensure[key], at.below(key));
  if (maxErrorRate !== undefined) add("maxErrorRate", "<=", maxErrorRate, at.below("maxErrorRate"));
  return bounds;
}

/** The name of an endpoint has a path in it, and a custom metric may have hyphens, so not every sign is an operator. */
function isArithmetic(name: string): boolean {
  if (/\s[-+*/%^]\s|^not\s/.test(name)) return true;
  return !ENDPOINT.test(name) && /[+*/%^()<>=]|-(?:http|vusers|websocket)\./.test(name);
}

/** Returns the endpoint (a request's name or path) in a metrics-by-endpoint metric name, or null for other metrics. */
export function endpointOf({ name }: Bound): string | null {
  const [, timed, counted] = ENDPOINT.exec(name) ?? [];
  return timed ?? counted ?? null;
}

/**
 * `users` is the planned number of users. `endpoints` are the endpoint tags that the plan's requests have. `custom` is given
 * for a file that runs as a script, and collects the conditions that no threshold can express.
 */
export function thresholdsOf(
  bounds: readonly Bound[],
  users: number | null,
  endpoints: ReadonlySet<string>,
  custom?: CustomMetrics,
): Values {
  const thresholds: Record<string, unknown[]> = {};
  for (const bound of bounds) {
    const endpoint = endpointOf(bound);
    const isSimple = bound.expression === undefined && (endpoint === null || endpoints.has(endpoint));
    const found = isSimple ? (thresholdOf(bound, users) ?? custom?.thresholdOf(bound) ?? null) : null;
    if (found === null && custom !== undefined) custom.addCondition(bound);
    else if (found === null)
      bound.at.noteForPlan("is not checked, because no threshold can express it; write one in its place");
    else {
      const [metric, threshold] = found;
      (thresholds[metric] ??= bound.at.gives([])).push(bound.isStrict ? threshold : { threshold, level: "warn" });
    }
  }
  return thresholds;
}

function thresholdOf(written: Bound, users: number | null): readonly [metric: string, expression: string] | null {
  const { name, comparison, bound } = written;
  const fraction = (value: number): number => Number(Math.min(1, Math.max(0, value)).toFixed(15));
  if (name === "maxErrorRate") return ["iteration_failed", `rate<=${fraction(bound / 100)}`];
  if (name === "vusers.failed" || name === "vusers.completed") {
    if (users === null) return null;
    const isFailed = name === "vusers.failed";
    const [operator, count] = isFailed ? [comparison, bound] : [MIRRORED[comparison] ?? comparison, users - bound];
    // Move the bound by half a user, so that rounding the failure rate cannot change the result of the comparison.
    const shift = operator === "<" || operator === ">=" ? -0.5 : operator === "<=" || operator === ">" ? 0.5 : 0;
    const rate = (count + shift) / users;
    const [always, never] = operator.startsWith("<") ? [rate > 1, rate < 0] : [rate < 0, rate > 1];
    return ["iteration_failed", always ? "rate<=1" : never ? "rate>1" : `rate${operator}${fraction(rate)}`];
  }
  const endpoint = endpointOf(written);
  const tags = endpoint === null ? [] : [`endpoint:${quoted(endpoint.replace(/[{}]/g, ""))}`];
  const status = (endpoint === null ? /^http\.codes\.(\d{3})$/ : /\.codes\.(\d{3})$/).exec(name)?.[1];
  if (status !== undefined)
    return [`http_reqs{${[...tags, `status:${status}`].join(",")}}`, `count${comparison}${bound}`];
  const counter = COUNTERS.get(name);
  if (counter !== undefined) return [counter[0], `${counter[1]}${comparison}${bound}`];
  const [, trend = "", statistic = ""] = TREND.exec(name) ?? [];
  const metric = endpoint === null ? TRENDS.get(trend) : `http_req_waiting{${tags[0]}}`;
  if (metric === undefined || statistic === "") return null;
  return [metric, `${aggregationOf(statistic)}${comparison}${bound}`];
}

/** Artillery writes p999 for the percentile 99.9. */
function aggregationOf(statistic: string): string {
  return STATISTICS[statistic] ?? `p(${statistic.slice(1).replace(/^(\d\d)(\d)$/, "$1.$2")})`;
}

/** Builds thresholds on the metrics that a processor emits, and collects those metrics in `types` for the plan. */
export class CustomMetrics {
  readonly types: Record<string, "counter" | "trend"> = {};
  readonly conditions: Check[] = [];
  readonly #rates: ReadonlySet<string>;

  /** Searches the processor's code for the metrics that it emits as rates, as a metric's name does not show its type. */
  constructor(code: string) {
    this.#rates = new Set(Array.from(code.matchAll(/["'`]rate["'`]\s*,\s*["'`]([^"'`]+)/g), ([, name]) => name!));
  }

  addCondition({ name, comparison, bound, isStrict, expression }: Bound): void {
    const check = {
      text: expression ?? `${name} ${comparison} ${bound}`,
      expression: expression ?? `${quotedName(name)} ${comparison} ${bound}`,
      isStrict,
    };
    this.conditions.push(check);
  }

  /** Returns null if the metric is one of Artillery's built-in metrics. */
  thresholdOf({ name, comparison, bound }: Bound): readonly [metric: string, expression: string] | null {
    if (/^(?:(?:http|websocket|vusers|plugins|errors)\.|apdex\b)/.test(name)) return null;
    const [, trend, statistic] = TREND.exec(name) ?? [];
    const metric = customMetricName(trend ?? name);
    this.types[metric] = trend === undefined ? "counter" : "trend";
    const aggregation = trend !== undefined ? aggregationOf(statistic!) : this.#rates.has(name) ? "rate" : "count";
    return [metric, `${aggregation}${comparison}${bound}`];
  }
}
