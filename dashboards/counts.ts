// Builds the queries that count what happened in the selected time range. They subtract a counter's last value before
// the range from its last value in the range, because increase() extrapolates and so gives fractions of requests.

import { ofChosenRepeat } from "./repeats.ts";

/** A running agent is never silent for this long, even if it pushes at the longest interval and is throttled. */
const LOOKBACK = "[15m]";
export const BEFORE_RANGE = `${LOOKBACK} offset $__range`;

export const lastIn = (selector: string): string => `last_over_time(${selector}[$__range])`;
export const lastBefore = (selector: string): string => `last_over_time(${selector}${BEFORE_RANGE})`;
/** A series without an earlier value has begun at 0 in the range. */
const difference = (last: string, before: string): string => `${last} - ${before} or ${last}`;

/**
 * The counters of an agent that restarts under its name go back to 0, so their growth is added up second by second.
 * That is slow, so hidden variables restrict it to such agents (variables.ts).
 */
function growthWithRestarts(name: string, matchers: string): string {
  const series = `${name}{${matchers},instance=~".*\${restarted}.*"}${LOOKBACK}`;
  const now = `last_over_time(${series})`;
  // The multiplication drops the metric's name as the subtraction does, so that both give points of one series.
  return `sum_over_time((${now} - last_over_time(${series} offset \${restart_step}) >= 0 or 1 * ${now})[$__range:\${restart_step}])`;
}

/** Queries how much each series of a counter has grown in the time range. */
export function growth(name: string, matchers: string): string {
  const series = `${name}{${matchers}}`;
  return `(${growthWithRestarts(name, matchers)} or ${difference(lastIn(series), lastBefore(series))})`;
}

export const sumBy = (labels: string): string => (labels === "" ? "sum" : `sum by(${labels}) `);

/** Queries a count of the runs that the matcher `run` selects. `more` has further matchers, with a leading comma. */
export const countOf = (run: string, name: string, more = "", labels = ""): string =>
  `${sumBy(labels)}${ofChosenRepeat(growth(name, run + more), run)}`;

/** Queries the counts by request that one agent has merged for all. That agent can change, so the maximum counts. */
export function mergedCountOf(run: string, more: string, labels: string): string {
  const series = `loadswarm_swarm_requests_total{${run}${more}}`;
  const highest = (window: string): string =>
    `max by(${labels}, outcome) ${ofChosenRepeat(`max_over_time(${series}${window})`, run, "[$__range]", window)}`;
  return `${sumBy(labels)}(${difference(highest("[$__range]"), highest(BEFORE_RANGE))})`;
}
