// Keeps the most complete summary of a run seen so far, in case all agents vanish before the run ends.

import type { Summary } from "../../core/summary-type.ts";

/**
 * Returns `later` unless its counts are lower. Counts only grow, but an agent that has outlived the others or has just
 * restarted may lack the other agents' reports.
 */
export function betterOf(earlier: Summary | null, later: Summary): Summary {
  const work = ({ iterations, requests }: Summary): number => iterations.started + requests.total;
  return earlier !== null && work(earlier) > work(later) ? earlier : later;
}

/** Returns true if `summary` covers fewer agents and less work than `earlier`, as when collecting results timed out. */
export function lacksAgents(summary: Summary, earlier: Summary | null): boolean {
  return betterOf(earlier, summary) !== summary && summary.agents.reported < earlier!.agents.reported;
}

/**
 * Returns a summary with only the run's id and the plan's name. Writing it replaces the output files of an earlier run,
 * which could otherwise be mistaken for this run's results.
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
