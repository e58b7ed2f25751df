// Keeps figures over the whole time range from adding up the repeats of a run, which `agent --publish` gives one id.

/** Matches a function of a run's series over the whole range, and captures the matcher of the run. */
const OVER_RANGE =
  /\b(?:max_over_time|rate|increase)\([\w${}]+?\{(run_id=~?"[^"]*")[^()]*\}\[\$__range\](?: @ end\(\))?\)/g;

/** Leaves out the agents of earlier repeats. Those of a release that pushes no time of publication stay. */
export function ofLatestRepeat(expr: string): string {
  return expr.replace(OVER_RANGE, (series: string, run: string) => {
    const range = series.slice(series.indexOf("[$__range]"), -1);
    const published = `last_over_time(loadswarm_run_publish_time_seconds{${run}}${range})`;
    return `(${series} unless on(run_id, instance) (${published} < on(run_id) group_left max by(run_id) (${published})))`;
  });
}
