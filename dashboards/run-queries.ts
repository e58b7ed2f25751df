// Builds the queries on the selected run that the run overview and the protocols dashboard share.

import { countOf, sumBy } from "./counts.ts";
import { PUSH_INTERVAL, type Query, W } from "./panels.ts";

/** Selects the run that the user has chosen. Further matchers follow it with a leading comma. */
export const F = `run_id="$run_id"`;
export const FAILED = `,outcome="fail"`;

/**
 * Grafana does not escape quotes in a variable's value, so the filters are raw strings. A value ends before its name's
 * first backtick (run-variables.ts), which is \x60. When all are chosen, a series without the label matches too.
 */
const filter = (label: string): string => `,${label}=~\`\${${label}:regex}|\${${label}:regex}\\x60.*\``;
export const SCENARIO = filter("scenario");
export const REQUEST = SCENARIO + filter("request");
/** In lean detail, an agent's own series have no names. */
export const NAMED = `${REQUEST},request!=""`;

/** Hidden variables complete these names (variables.ts). The first four have the names of requests only if the user has set a filter. */
export const ITERATIONS = "${totals}_iterations_total";
export const DROPPED = "${totals}_iterations_dropped_total";
export const REQUESTS = "${totals}_requests_total";
export const DURATION = "${latency}_request_duration_seconds";
export const NAMED_REQUESTS = "${named}_requests_total";
export const NAMED_DURATION = "${named}_request_duration_seconds";

/** Queries how much a counter of the run has grown in the time range. */
export const total = (name: string, more = "", labels = ""): string => countOf(F, name, more, labels);

export const perSecond = (name: string, more = "", labels = ""): string =>
  `${sumBy(labels)}(rate(${name}{${F}${more}}${W}))`;

/** On a short time range this rate is that of the last push alone, so that a short outage shows at its full height. */
export const sharpRate = (name: string, more = "", labels = ""): string =>
  `${sumBy(labels)}(\${sharp_rate}(${name}{${F}${more}}[\${short_seconds}s]))`;

/** Returns lines for the median, p95 and p99 of a histogram, merged over all agents. */
export const percentiles = (name: string, more = ""): Query[] =>
  [0.5, 0.95, 0.99].map((q) => ({ expr: `histogram_quantile(${q}, ${perSecond(name, more)})`, legend: `p${q * 100}` }));

/** Queries the last value that an expression had in the time range, so that a run's result stays after its end. */
export const lastInRange = (expr: string): string => `last_over_time((${expr})[$__range:${PUSH_INTERVAL}])`;

/** Queries the requests per second that one agent has merged for all, over a range and with modifiers such as `@`. */
export const mergedRate = (more: string, range = "$__rate_interval", modifiers = ""): string =>
  // The maximum comes before the rate, because a new reporter's series begins with the whole count.
  `rate((max by(request) (loadswarm_swarm_requests_total{${F}${more}}))[${range}:${PUSH_INTERVAL}]${modifiers})`;
