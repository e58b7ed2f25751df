// Keeps the best summary of a run that a client has seen, for the case that all agents vanish before the run ends.

import type { Summary } from "../../core/summary-type.ts";

/**
 * Returns the later summary, unless it knows less. Counts only grow, but an agent that outlives the others, or that has
 * just been restarted, may lack their reports.
 */
export function betterOf(earlier: Summary | null, later: Summary): Summary {
  const work = ({ iterations, requests }: Summary): number => iterations.started + requests.total;
  return earlier !== null && work(earlier) > work(later) ? earlier : later;
}

/** Returns true if a summary lacks agents whose results an earlier one had, as after a gather that timed out. */
export function lacksAgents(summary: Summary, earlier: Summary | null): boolean {
  return betterOf(earlier, summary) !== summary && summary.agents.reported < earlier!.agents.reported;
}

/**
 * Returns the summary of a run of which only the names are known. Writing it keeps the files of an earlier run from
 * being taken for the results of this one.
 */
export function emptySummary(run: string, plan: string): Summary {
  return {
    schema: "loadswarm.summary/1",
    run,
    plan,
    state: "scheduled",
    verdict: "none",
    startedAt: null,
    endedAt: null,
    durationSeconds: 0,
    agents: { planned: 0, reported: 0, lost: 0, coverage: 0 },
    iterations: { scheduled: 0, started: 0, completed: 0, dropped: { late: 0 }, lost: 0 },
    requests: { total: 0, failed: 0, unanswered: 0, rate: 0, bytesSent: 0, bytesReceived: 0 },
    metrics: {},
    scenarios: {},
    steps: {},
    checks: {},
    status: {},
    errors: [],
    thresholds: [],
    generator: { verdict: "ok" },
    series: [],
  };
}
