// Provides the summary of a run in which nothing went wrong, and the parts with which a test changes one thing in it.

import { fullSummary } from "./summaries.ts";

const FULL = fullSummary();

export function iterations(dropped = {}, lost = 0) {
  const started = 1000 - lost - Object.values(dropped).reduce((sum, count) => sum + count, 0);
  return { scheduled: 1000, started, completed: started, dropped, lost };
}

export const requests = (failed, more) => ({ ...FULL.requests, total: 1000, failed, unanswered: 0, ...more });
export const held = (metric, expression, more) => ({ metric, expression, ok: true, value: 0, ...more });
export const crossed = (metric, expression, more) => held(metric, expression, { ok: false, value: 0.5, ...more });
export const failure = (kind, count, more) => ({ name: "pay", status: 0, kind, reason: "why", count, ...more });
export const ended = (counts) => ({ failedIterations: { exception: 0, failed: 0, dataExhausted: 0, ...counts } });
export const scenario = (more) => ({ ...FULL.scenarios.browse, iterations: iterations(), ...more });
export const period = (kind, side, more) => ({ kind, side, atSeconds: 10, seconds: 5, share: 1, ...more });

/** The run had 1,000 iterations and as many requests on one agent, and a default threshold that held. */
export function healthy(change = {}) {
  return {
    ...FULL,
    agents: { planned: 1, reported: 1, lost: 0, coverage: 1 },
    iterations: iterations(),
    scenarios: { a: scenario() },
    requests: requests(0),
    checks: {},
    errors: [],
    thresholds: [held("http_req_failed", "rate<0.01", { default: true })],
    generator: { verdict: "ok" },
    timeline: [],
    ...change,
  };
}
