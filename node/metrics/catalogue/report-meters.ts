// Defines the metrics with which one agent reports a run's summary, so that Grafana shows it and judges nothing itself.
//
// Prometheus stores no text except labels, and it keeps a series whose text is out of date. Several agents may also
// report one run, one after another or on both sides of a partition. So a series with text has the report's revision
// as its value. A query takes the `report_info` with the highest value, and the other series of the same agent that
// have that value.

import { gauge, type Meter } from "./meter.ts";

/** `start` tells apart the runs that share an id. It is absent until the run has started. */
const REPORT = ["run_id", "start"] as const;

/** The revision of a run that has ended is at least this. Until then it is the time of the report, in seconds. */
export const ENDED_REVISION = 1e12;

export const REPORT_METERS = {
  info: gauge(
    "report_info",
    [...REPORT, "test", "label", "owner", "state", "verdict", "tone", "headline", "generator"],
    "A run's state and verdict; the series with the highest value is the current one",
  ),
  threshold: gauge(
    "report_threshold",
    [...REPORT, "threshold", "value", "result"],
    "A threshold with its value; it is current if it has the value of report_info",
  ),
  period: gauge(
    "report_period",
    [...REPORT, "period", "side", "text"],
    "A period of the timeline; it is current if it has the value of report_info",
  ),
  periodTime: gauge("report_period_time_seconds", [...REPORT, "period", "edge"], "When a period starts and ends"),
  time: gauge(
    "report_time_seconds",
    [...REPORT, "edge"],
    "The run's start, and the range from and to that holds its series; until the run has ended, to says when the next report is due",
  ),
  requests: gauge("report_requests", [...REPORT, "outcome"], "Requests of the summary, without the warm-up"),
  duration: gauge(
    "report_duration_seconds",
    [...REPORT, "quantile"],
    "The summary's percentiles of the request duration",
  ),
  load: gauge("report_load_ratio", REPORT, "Fraction of the iterations or VU time that was due so far and was sent"),
  pushInterval: gauge("report_push_interval_seconds", REPORT, "Time between two pushes of the reporting agent"),
  lostAgents: gauge("report_lost_agents", REPORT, "Agents that the run has lost without notice"),
} as const satisfies Readonly<Record<string, Meter>>;
