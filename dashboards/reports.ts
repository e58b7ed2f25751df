// Builds the queries that read the reports of runs. node/metrics/catalogue/report-meters.ts explains their revisions.

import { ENDED_REVISION } from "../node/metrics/catalogue/report-meters.ts";
import { withJoined, withMatch } from "./promql.ts";

/**
 * A run is looked up in this window around the end of the time range, so that zooming changes neither the run nor its
 * verdict. Azure Monitor and Grafana Cloud refuse a query that spans more than 32 days.
 */
export const AROUND = "[30d] @ end() offset -7d";

/** These labels tell runs apart. */
export const KEY = "run_id, start";

export class Reports {
  readonly matchers: string;
  readonly window: string;

  /** Without `matchers`, the reports are those of all runs. */
  constructor(matchers = "", window = AROUND) {
    this.matchers = matchers;
    this.window = window;
  }

  /** Selects a metric of these runs over the window. */
  select(metric: string, more = ""): string {
    const all = [this.matchers, more].filter(Boolean).join(",");
    return `${metric}${all && `{${all}}`}${this.window}`;
  }

  /** Has one series for each run, which names the agent whose report counts. */
  get current(): string {
    return `topk by(${KEY}) (1, max_over_time(${this.select("loadswarm_report_info")}))`;
  }

  /** Queries a number of each run, or one for each value of `labels`. */
  figure(name: string, more = "", labels = ""): string {
    const series = `last_over_time(${this.select(`loadswarm_report_${name}`, more)})`;
    return `max by(${KEY}${labels && `, ${labels}`}) (${series} and on(${KEY}, instance) ${this.current})`;
  }

  get p95(): string {
    return this.figure("duration_seconds", `quantile="0.95"`);
  }

  time(edge: "start" | "from" | "to"): string {
    return this.figure("time_seconds", `edge="${edge}"`);
  }

  /** Queries the thresholds or periods that belong to each run's current report. */
  rows(name: "threshold" | "period", more = ""): string {
    const series = `max_over_time(${this.select(`loadswarm_report_${name}`, more)})`;
    return `(${series} == on(${KEY}, instance) group_left() ${this.current})`;
  }

  /** Is `current` without what a run has reported before its start, unless nothing has followed that. */
  get listed(): string {
    const highest = (metric: string, more: string): string =>
      `max by(run_id) (max_over_time(${this.select(metric, more)}))`;
    // The revision of a waiting run is the time of its report.
    const superseded = `${highest("loadswarm_report_info", `start=""`)} <= ${highest("loadswarm_report_time_seconds", `edge="to",start!=""`)}`;
    return `(${this.current} unless on(${KEY}) (${superseded}))`;
  }

  get ended(): string {
    return `(${this.current} >= ${ENDED_REVISION})`;
  }

  /** Has the runs that have not ended, and whose next report is not overdue at the end of the time range. */
  get live(): string {
    return `(${this.current} < ${ENDED_REVISION} and on(${KEY}) ${this.time("to")} >= time())`;
  }

  /**
   * Is `listed` with two changes. `state` says if the agents have stopped reporting a run that had not ended, and
   * `result` has the verdict followed by its tone.
   */
  get described(): string {
    // VictoriaMetrics keeps the labels of series that a comparison has emptied, until an aggregation drops them.
    const unknown = `topk by(${KEY}) (1, ${this.listed} < ${ENDED_REVISION} unless on(${KEY}) ${this.live})`;
    const lastSeen = withMatch(unknown, "state", "last seen: $1", "state", "(.*)");
    const explained = withMatch(lastSeen, "headline", "no agent has reported the run since", "", "");
    return withJoined(`${explained} or on(${KEY}) ${this.listed}`, "result", " ", "verdict", "tone");
  }
}

/** The hidden variable `start` says which of the runs with the chosen id is meant (run-variables.ts). */
export const REPORT = new Reports(`run_id="$run_id",start="\${start}"`);
