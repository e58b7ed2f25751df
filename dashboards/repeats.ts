// Keeps figures over the whole time range from adding up the repeats of a run, which `agent --publish` gives one id.

/** Matches a function of a run's series over the whole range, and captures the matcher of the run. */
const OVER_RANGE = /\b(?:rate|increase)\([\w${}]+?\{(run_id=~?"[^"]*")[^()]*\}\[\$__range\](?: @ end\(\))?\)/g;

/**
 * Keeps only the agents of the chosen repeat, which is the last one in `range` that was published before `began`.
 * `window` says where to look for each agent's own repeat. A hidden variable spares Prometheus this work if the run
 * was not repeated.
 */
export function ofChosenRepeat(
  series: string,
  run: string,
  range = "[$__range]",
  window = range,
  began = "${run_began}",
): string {
  const published = (over: string): string => `last_over_time(\${repeats}_run_publish_time_seconds{${run}}${over})`;
  return `(${series} unless on(run_id, instance) (${published(window)} != on(run_id) group_left max by(run_id) (${published(range)} < ${began} + 1)))`;
}

/** Restricts every rate over the whole time range to the chosen repeat. */
export const withRatesOfChosenRepeat = (expr: string): string =>
  expr.replace(OVER_RANGE, (series: string, run: string) =>
    ofChosenRepeat(series, run, series.slice(series.indexOf("[$__range]"), -1)),
  );
