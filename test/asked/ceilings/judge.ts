// Judges a run by its target's log. Every bound is one that a stall of the machine cannot break: a request may come late
// but not early, and there may be fewer than expected but not more.

import { LIMITS, PAUSE_MS, SETUP_REQUESTS } from "./draw.ts";

/** The swarm's clock may differ from the target's by this much. */
const CLOCK_ERROR_MS = 100;

/** `log` has the `path` and the `atMs` of each request, and `held`, the number of requests that the target then held. */
export function faultsOf(run, log, { code, summary }) {
  const of = (path) => log.filter((one) => one.path === path);
  const faults = [];
  const expect = (holds, fault) => holds || faults.push(fault);
  const isPassed = code === 0;
  expect([0, 108, 111].includes(code) && log.length > 0, `exit code ${code} after ${log.length} requests`);
  if (run.shape === "modest") {
    const planned = run.vus * run.loops * (1 + run.more) + (run.hasSetup ? SETUP_REQUESTS : 0);
    expect(log.length === planned, `${log.length} of ${planned} requests`);
    expect(summary.heldBack === undefined && code !== 108, "a run within its ceilings was held back");
    expect(isPassed || !summary.outcome.reasons.join().includes("--allow-"), "a ceiling is blamed");
  } else if (run.shape === "outlasting") {
    const most = run.vus * (1 + (1000 * LIMITS.seconds) / PAUSE_MS);
    expect(log.length <= most, `${log.length} requests, although ${most} fit into --allow-duration`);
    expect(!isPassed, "a run that was cut short has passed");
  } else if (run.shape === "crowded") {
    const most = Math.max(...log.map(({ held }) => held));
    expect(most <= LIMITS.vus, `${most} VUs were busy at once`);
    expect(!isPassed || most < LIMITS.vus, "a run that lacked VUs has passed");
  } else {
    const startsMs = of("first").map(({ atMs }) => atMs - Date.parse(summary.startedAt) + CLOCK_ERROR_MS);
    // Each process rounds its part of a second's iterations up.
    const perSecond = LIMITS.rate + 2 * run.agents;
    const early = startsMs.findIndex((atMs, i) => atMs < 1000 * Math.floor(i / perSecond));
    expect(early < 0, `iteration ${early + 1} began after ${Math.round(startsMs[early])} ms`);
    const isCertainlyPaced = startsMs.length > LIMITS.rate && startsMs[LIMITS.rate / 2] < 300;
    expect(!isPassed || !isCertainlyPaced, "a run that was paced has passed");
    // A VU waits for most of each second, and that would show in the mean.
    const meanMs = summary.metrics.http_req_duration?.avg ?? 0;
    const lastMs = log.at(-1)?.atMs - Date.parse(summary.startedAt);
    const busy = (meanMs * log.length) / (run.vus * lastMs * (run.isBatch ? Math.max(1, run.more) : 1));
    expect(
      !isCertainlyPaced || run.shape === "scaled" || lastMs < 1500 || busy < 0.9,
      "the wait is in the response times",
    );
  }
  return faults;
}
