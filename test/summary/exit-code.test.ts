// Tests which exit code a summary produces.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import { PROCESS_CRASH } from "../../node/metrics/series/series.ts";
import { exitCode } from "../../node/summary/judging/judge.ts";
import { whyRateNotMet } from "../../node/summary/judging/missing-load.ts";
import { asPartial } from "../../node/summary/state.ts";
import { fullSummary } from "./summaries.ts";

const BROKEN = [{ metric: "http_req_duration", expression: "p(95)<1", ok: false, value: 2 }];
const dropped = (reasons: Record<string, number>): Summary["iterations"] => ({
  scheduled: 1000,
  started: 900,
  completed: 900,
  dropped: reasons,
  lost: 0,
});
const GOOD: Partial<Summary> = { thresholds: [], iterations: dropped({ late: 0 }), generator: { verdict: "ok" } };
const COMPARED = { runs: ["earlier"], worse: [], notes: [] };
const REFUSALS = [{ agent: "agent-2", target: "http://shop.test" }];
const failing = (kind: string, count: number, bytesSent: number): Partial<Summary> => ({
  errors: [{ kind, count }],
  requests: { ...fullSummary().requests, total: 1000, failed: count, bytesSent },
});
const WHOLE = { ...dropped({}), started: 1000, completed: 1000 };
const EMPTY_ZONE = { iterations: WHOLE, zones: { eu: {}, asia: { withoutAgents: true } } };
const ONE_LOST = { iterations: { ...WHOLE, started: 999, lost: 1 } };
const vusLost = (lostSeconds: number) => ({ vuTime: { plannedSeconds: 1000, lostSeconds } });
const starved = (fraction: number) => ({ ...vusLost(0), generator: { verdict: "ok", starved: fraction } });
/** Each of these pauses lasts a second. */
const paused = (fraction: number, total: number, queuedSeconds?: number) => ({
  ...vusLost(0),
  generator: { verdict: "strained", pauses: { fraction, avgWaitMs: 500 * fraction, maxMs: 1000, queuedSeconds } },
  requests: { ...fullSummary().requests, total },
});

const CASES: [name: string, change: Partial<Summary>, code: number][] = [
  ["nothing went wrong", {}, 0],
  ["a threshold failed", { thresholds: BROKEN }, 99],
  ["an abort takes precedence over the threshold that caused it", { state: "aborted", thresholds: BROKEN }, 108],
  ["a manual stop takes precedence over thresholds", { state: "stopped", thresholds: BROKEN }, 105],
  ["dropping 1 % as late is tolerated", { iterations: dropped({ late: 10 }) }, 0],
  ["dropping more than 1 % as late is not tolerated", { iterations: dropped({ late: 11 }) }, 111],
  ["no_connection drops also count against the generator", { iterations: dropped({ late: 5, no_connection: 6 }) }, 111],
  ["an unknown drop reason counts against the generator", { iterations: dropped({ new_reason: 11 }) }, 111],
  ["free VUs on other agents are the generator's fault", { iterations: dropped({ vus_elsewhere: 11 }) }, 111],
  ["maxDuration dropped half of the load", { iterations: dropped({ max_duration: 500 }) }, 111],
  ["maxVUs dropped half of the load", { iterations: dropped({ max_vus: 500 }) }, 111],
  [
    "a manually stopped run dropped its remaining iterations",
    { state: "stopped", iterations: dropped({ stopped: 500 }) },
    105,
  ],
  ["an agent left iterations undone, although the run was not stopped", { iterations: dropped({ stopped: 300 }) }, 111],
  [
    "a bottleneck generator dropped more than 0.1 %",
    { generator: { verdict: "bottleneck" }, iterations: dropped({ late: 5 }) },
    111,
  ],
  [
    "a bottleneck generator dropped only four iterations",
    { generator: { verdict: "bottleneck" }, iterations: dropped({ late: 4 }) },
    0,
  ],
  ["one of ten iterations was late", { iterations: { ...dropped({ late: 1 }), scheduled: 10 } }, 0],
  ["more than a fifth of ten iterations were late", { iterations: { ...dropped({ late: 3 }), scheduled: 10 } }, 111],
  ["one of ten iterations was lost with its agent", { iterations: { ...dropped({}), scheduled: 10, lost: 1 } }, 111],
  ["the only iteration was late", { iterations: { ...dropped({ late: 1 }), scheduled: 1 } }, 111],
  [
    "a bottleneck generator dropped one of 10,000 iterations",
    { generator: { verdict: "bottleneck" }, iterations: { ...dropped({ late: 1 }), scheduled: 10_000 } },
    0,
  ],
  ["a bottleneck generator dropped nothing", { generator: { verdict: "bottleneck" } }, 0],
  [
    "a strained generator is not treated as a bottleneck",
    { generator: { verdict: "strained" }, iterations: dropped({ late: 1 }) },
    0,
  ],
  [
    "a failed threshold takes precedence over an unmet rate",
    { thresholds: BROKEN, iterations: dropped({ late: 500 }) },
    99,
  ],
  ["losing 1 % with a crashed agent is tolerated", { iterations: { ...dropped({ late: 0 }), lost: 10 } }, 0],
  [
    "dropping and losing more than 1 % together is not tolerated",
    { iterations: { ...dropped({ late: 6 }), lost: 6 } },
    111,
  ],
  [
    "the run never started because too few agents joined",
    { startedAt: null, iterations: { ...dropped({}), scheduled: 0 } },
    111,
  ],
  ["nothing was scheduled", { iterations: { ...dropped({}), scheduled: 0 } }, 0],
  ["no iteration started", { iterations: { ...dropped({}), scheduled: 0, started: 0, completed: 0 } }, 111],
  ["losing 1 % of the VU time is tolerated", { vuTime: { plannedSeconds: 1000, lostSeconds: 10 } }, 0],
  [
    "losing more than 1 % of the VU time is not tolerated",
    { vuTime: { plannedSeconds: 1000, lostSeconds: 10.5 } },
    111,
  ],
  ["a very short run lost half a VU-second with its agent", { vuTime: { plannedSeconds: 4, lostSeconds: 0.5 } }, 111],
  ["a very short run lost half of its VU time", { vuTime: { plannedSeconds: 4, lostSeconds: 2 } }, 111],
  ["an agent refused the target, although nothing is missing", { refusals: REFUSALS }, 111],
  ["a refusal takes precedence over a failed threshold", { refusals: REFUSALS, thresholds: BROKEN }, 111],
  ["a scaled run met its changed rate", { changes: [{ atSeconds: 1, factor: 0.1 }] }, 0],
  ["the summary is partial", { state: "running", partial: true }, 112],
  ["a partial summary has a failed threshold", { state: "running", partial: true, thresholds: BROKEN }, 112],
  ["an agent had no ports for 1 % of the requests", failing("generator", 10, 1), 0],
  ["an agent had no ports for more than 1 % of the requests", failing("generator", 11, 1), 111],
  [
    "running out of memory takes precedence over a failed threshold",
    { ...failing("generator", 50, 1), thresholds: BROKEN },
    111,
  ],
  ["every request was blocked before it was sent", failing("blocked", 1000, 0), 111],
  ["every request was sent, and its redirect was blocked", failing("blocked", 1000, 50_000), 0],
  ["the target refused every connection, and no threshold had data", failing("refused", 1000, 0), 111],
  [
    "every request was blocked or lacked a blocked one's capture",
    { ...failing("blocked", 1000, 0), errors: ["blocked", "capture"].map((kind) => ({ kind, count: 500 })) },
    111,
  ],
  ["only some requests were blocked", failing("blocked", 999, 0), 0],
  ["an empty zone cost nothing", EMPTY_ZONE, 0],
  ["an empty zone cost no VU time", { ...EMPTY_ZONE, ...vusLost(0) }, 0],
  ["an empty zone cost under 1 % of the VU time", { ...EMPTY_ZONE, ...vusLost(1) }, 111],
  ["an empty zone cost one iteration", { ...EMPTY_ZONE, ...ONE_LOST }, 111],
  ["an empty zone cost one iteration, and no VU time", { ...EMPTY_ZONE, ...ONE_LOST, ...vusLost(0) }, 111],
  ["one iteration was lost, and no zone was empty", { ...ONE_LOST, zones: { eu: {}, asia: {} } }, 0],
  ["the unique rows ran out for one iteration", { iterations: WHOLE, failedIterations: { dataExhausted: 1 } }, 111],
  [
    "a crashed process cost VU time",
    { ...vusLost(20), failures: [{ name: "locust", kind: PROCESS_CRASH, reason: "boom", count: 1 }] },
    111,
  ],
  ["drops at a limit of the plan excuse no loss", { iterations: { ...dropped({ max_vus: 500 }), lost: 11 } }, 111],
  ["the test stopped itself and dropped the rest", { stoppedByTest: true, iterations: dropped({ stopped: 300 }) }, 0],
  ["the test stopped itself after late iterations", { stoppedByTest: true, iterations: dropped({ late: 11 }) }, 111],
  ["the test stopped itself at once", { stoppedByTest: true, iterations: { ...dropped({}), started: 0 } }, 0],
  ["VUs had no core for half of three seconds", { ...starved(0.5), durationSeconds: 3 }, 111],
  ["VUs had no core for less than half of the time", starved(0.49), 0],
  ["VUs had no core in a run too short to tell", { ...starved(1), durationSeconds: 2.9 }, 0],
  ["an arrival rate was met with hardly a core", { ...starved(1), vuTime: undefined }, 0],
  ["pauses took half of the VUs' time", paused(0.5, 500), 111],
  ["pauses took less than half of the VUs' time", paused(0.49, 5000), 0],
  ["pauses fell mostly into think time", paused(0.9, 499), 0],
  ["VUs waited half of their time for a paused thread to start them", paused(0.9, 10, 500), 111],
  ["VUs waited less than half of their time to be started", paused(0.9, 10, 499), 0],
  ["VUs waited for a thread that was busy, and seldom paused", paused(0.2, 10, 900), 0],
  [
    "what the test lacked takes precedence over a stop",
    { differences: [{ kind: "file", name: "a" }], state: "stopped" },
    111,
  ],
  ["the teardown failed", { teardown: { outcome: "failed" } }, 107],
  ["the teardown aborted the test", { teardown: { outcome: "aborted" } }, 108],
  ["the script marked the run as failed without a message", { markedFailed: { reason: "" } }, 110],
  ["the run was worse than its baseline", { baseline: { ...COMPARED, result: "failed" } }, 99],
  ["the run could not be compared with its baseline", { baseline: { ...COMPARED, result: "incomplete" } }, 111],
  ["a passed comparison excuses no loss", { baseline: { ...COMPARED, result: "passed" }, ...vusLost(20) }, 111],
  ["a threshold that only warns hides no loss", { thresholds: [{ ...BROKEN[0], level: "warn" }], ...vusLost(20) }, 111],
];

for (const [name, change, code] of CASES) {
  test(`${code}: ${name}`, () => assert.equal(exitCode(fullSummary({ ...GOOD, ...change })), code));
}

test("the reason names the causes of lost load, and the agent that refused a target", () => {
  const why = (change: Partial<Summary>) => whyRateNotMet(fullSummary({ ...GOOD, ...change }))!;
  assert.match(why({ vuTime: { plannedSeconds: 250, lostSeconds: 180 } }), /^180 of 250 VU-seconds .* 1 agent crashed/);
  assert.match(why({ iterations: { ...dropped({}), lost: 100 } }), /^100 of 1000 iterations .* 1 agent crashed/);
  assert.match(
    why({ refusals: REFUSALS }),
    /^agent agent-2 refused the target http:..shop.test: .*--allow-target, .*allowTargets\)$/,
  );
});

test("a partial summary never has the verdict pass", () => {
  const verdicts = (["pass", "fail", "none"] as const).map((verdict) => asPartial(fullSummary({ verdict })).verdict);
  assert.deepEqual(verdicts, ["none", "fail", "none"]);
});

test("load that a crashed thread has cost gives 111, however little it is", () => {
  const failures = [{ name: "load thread", status: 0, kind: "thread_crash", reason: "boom", count: 1 }];
  const whole = { scheduled: 1000, started: 1000, completed: 1000, dropped: {}, lost: 0 };
  const base = { thresholds: [], iterations: whole, failures };
  assert.equal(exitCode(fullSummary(base)), 0);
  for (const loss of [
    { iterations: { ...whole, completed: 999 } },
    { iterations: { ...whole, started: 999, completed: 999, dropped: { max_duration: 1 } } },
    { vuTime: { plannedSeconds: 1000, lostSeconds: 1 } },
  ]) {
    const summary = fullSummary({ ...base, ...loss });
    assert.deepEqual([exitCode({ ...summary, failures: [] }), exitCode(summary)], [0, 111]);
    assert.equal(whyRateNotMet(summary), "a load thread crashed once, and load was lost: boom; see the agents' logs");
  }
});
