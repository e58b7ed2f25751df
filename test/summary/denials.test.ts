// Tests the rules that give every command its exit code, their order, and the limits within the strict rules.
// claims.test.ts checks that the reports agree with the strict rules.

import { baselineCode, lenientExitCode, withOutcome } from "../../node/summary/judging/judge.ts";
import { cases } from "../support/cases.ts";
import { crossed, ended, failure, healthy, held, iterations, period, requests, scenario } from "./healthy.ts";

const SLOW = { thresholds: [crossed("http_req_duration", "p(95)<1")] };
const LATE = { iterations: iterations({ late: 100 }) };
const aborted = (cause, more) => ({ state: "aborted", abort: { cause, reason: "why", ...more } });
const ceiling = aborted("ceiling", { ceiling: true });
const TIMED_OUT = { outcome: "failed", timedOut: true };
const HELD_BACK = {
  heldBack: [{ kind: "vus", limit: 5, agent: "a", vuSeconds: 0, iterations: 100, missedIterations: 0 }],
};
const WARMED_UP = {
  durationSeconds: 10,
  warmUp: { seconds: 60, requests: 1000, iterations: 1000 },
  requests: requests(0, { total: 0, bytesReceived: 0 }),
};
const STARVED = { browser: { iterations: 10, shortOfCpu: { iterations: 10, vus: 6, maxVus: 2 } } };
const compared = (result) => ({ baseline: { result, runs: ["r1"], worse: [], notes: [] } });
const LOST_TEARDOWN = {
  teardown: { outcome: "failed", attempts: 0 },
  agents: { planned: 2, reported: 1, lost: 1, coverage: 0.5 },
};

function decided(change, command = {}) {
  const summary = withOutcome(healthy(change), command);
  const { result, exitCode, findings } = summary.outcome;
  const { claim, label } = findings.find((one) => one.claim !== null) ?? {};
  return `${result} ${exitCode}, lenient ${lenientExitCode(summary)}: ${claim}, ${label}`;
}

/** Says the result, the exit code of every command, the claim that is denied, and the label in a list of runs. */
const always = (result, code, claim, label) => `${result} ${code}, lenient ${code}: ${claim}, ${label}`;
const PASSED = always("passed", 0);

cases("a run is decided", decided, [
  [
    "as partial before all else",
    { partial: true, state: "running", ...SLOW },
    always("incomplete", 112, "thresholds", "partial"),
  ],
  ["as interrupted if all agents ended", aborted("lost"), always("incomplete", 112, "load", "interrupted")],
  [
    "as never started if they ended while it waited",
    { ...aborted("lost"), startedAt: null },
    always("incomplete", 112, "load", "never started"),
  ],
  ["by what the agents lacked", aborted("unsent"), always("incomplete", 111, "test", "incomplete")],
  [
    "by what they lacked in the teardown",
    { teardown: { outcome: "incomplete", error: "why" } },
    always("incomplete", 111, "test", "incomplete"),
  ],
  ["as not started if no agent was ready", aborted("unready"), always("incomplete", 104, "load", "not started")],
  [
    "as not started above a ceiling",
    { ...ceiling, durationSeconds: 0 },
    always("incomplete", 104, "load", "not started"),
  ],
  ["as stopped by a ceiling once it has run", ceiling, always("failed", 108, "load", "stopped at a ceiling")],
  [
    "by the timeout of a script's setup",
    { ...aborted("setup"), script: true, setup: TIMED_OUT },
    always("failed", 100, "test", "setup failed"),
  ],
  [
    "by another failure of that setup",
    { ...aborted("setup"), script: true, setup: { outcome: "failed" } },
    always("failed", 107, "test", "setup failed"),
  ],
  [
    "by the timeout of a plan's setup as by any failure",
    { ...aborted("setup"), setup: TIMED_OUT },
    always("failed", 107, "test", "setup failed"),
  ],
  [
    "by an exception in init code",
    aborted("script", { exception: true }),
    always("failed", 107, "test", "script failed"),
  ],
  ["by test.abort()", aborted("script"), always("failed", 108, "test", "aborted by the script")],
  ["by a gauge that went blind", aborted("blind"), always("incomplete", 111, "thresholds", "not observed")],
  ["by a threshold that aborted it", { state: "aborted" }, always("failed", 108, "target", "aborted by a threshold")],
  [
    "by a stop before a failed teardown",
    { state: "stopped", teardown: TIMED_OUT },
    always("incomplete", 105, "load", "stopped"),
  ],
  [
    "as if it had finished if a stop is its usual end",
    { state: "stopped", iterations: iterations({ stopped: 500 }) },
    { isStopPlanned: true },
    PASSED,
  ],
  [
    "by an abort although a stop is its usual end",
    { state: "aborted" },
    { isStopPlanned: true },
    always("failed", 108, "target", "aborted by a threshold"),
  ],
  [
    "by the timeout of a script's teardown",
    { script: true, teardown: TIMED_OUT },
    always("failed", 101, "test", "teardown failed"),
  ],
  [
    "by the timeout of a plan's teardown before a threshold",
    { teardown: TIMED_OUT, ...SLOW },
    always("failed", 107, "test", "teardown failed"),
  ],
  [
    "by lost load if the teardown never began",
    { ...LOST_TEARDOWN, ...LATE },
    always("incomplete", 111, "load", "rate not met"),
  ],
  ["by that teardown if no load was lost", LOST_TEARDOWN, always("failed", 107, "test", "teardown failed")],
  [
    "by test.fail() before a threshold",
    { markedFailed: { reason: "why" }, ...SLOW },
    always("failed", 110, "target", "failed"),
  ],
  [
    "by ending in its warm-up before a threshold",
    { ...WARMED_UP, ...SLOW },
    always("incomplete", 111, "thresholds", "only warmed up"),
  ],
  [
    "by sending no load before its warm-up",
    { ...WARMED_UP, iterations: iterations({ late: 1000 }) },
    always("incomplete", 111, "load", "rate not met"),
  ],
  [
    "by a threshold if a starved browser did not cross it",
    { ...SLOW, ...STARVED },
    always("failed", 99, "target", "failed"),
  ],
  [
    "by the test's own code before a starved browser",
    { ...STARVED, exitCodeOfTest: 3 },
    "failed 3, lenient 0: target, failed",
  ],
  ["by a threshold before a ceiling", { ...SLOW, ...HELD_BACK }, always("failed", 99, "target", "failed")],
  [
    "by a command's condition, with its code",
    LATE,
    { unmet: [{ text: "why", exitCode: 1 }] },
    always("failed", 1, "target", "failed"),
  ],
  [
    "by a ceiling before other missing load",
    { ...HELD_BACK, ...LATE },
    always("incomplete", 111, "load", "held back by a ceiling"),
  ],
  [
    "by missing load before a strict rule",
    { ...LATE, exitCodeOfTest: 3 },
    always("incomplete", 111, "load", "rate not met"),
  ],
  ["by its baselines, which are no part of a tool's code", compared("failed"), "failed 99, lenient 0: target, failed"],
  [
    "by a comparison that could not be made",
    compared("incomplete"),
    "incomplete 111, lenient 0: thresholds, not compared",
  ],
  ["not by a comparison without a limit", compared("none"), PASSED],
]);

cases("the comparison's own exit code", (change) => baselineCode(healthy(change)), [
  ["is 99 for a worse run", compared("failed"), 99],
  ["is 111 if it could not be made", compared("incomplete"), 111],
  ["is 0 whatever else has failed", { ...SLOW, baseline: { ...compared("passed").baseline, notes: ["a note"] } }, 0],
]);

const denials = (change) =>
  withOutcome(healthy(change)).outcome.findings.flatMap(({ claim, topic }) => (claim ? topic : []));
const STOPPED = { state: "stopped" };

cases("a run that was ended early", denials, [
  ["is not blamed for its missing load", { ...STOPPED, ...LATE, ...HELD_BACK }, ["stopped"]],
  ["is not blamed for its warm-up", { ...STOPPED, ...WARMED_UP }, ["stopped"]],
  ["is not judged by the strict rules", { ...STOPPED, exitCodeOfTest: 3, ...STARVED }, ["stopped"]],
  [
    "is not blamed for a starved browser's times",
    { ...STOPPED, ...STARVED, thresholds: [crossed("browser_http_req_duration", "max<1")] },
    ["stopped", "threshold"],
  ],
  [
    "is not blamed for missing readings",
    { ...STOPPED, thresholds: [held("target_cpu", "max<1", { unseen: { missing: 9, due: 9 } })] },
    ["stopped"],
  ],
  ["keeps its crossed threshold if the script aborted it", { ...aborted("script"), ...SLOW }, ["aborted", "threshold"]],
]);

const IN_A = "iteration_failed{scenario:a}";
const allowedInA = (thrown, all) => ({
  thresholds: [held(IN_A, "rate<1")],
  metrics: { [IN_A]: { type: "rate", passes: thrown, fails: all - thrown } },
});
const EARLY = ["iterations failed"];
const throwing = (exceptions, completed) => scenario({ exceptions, iterations: { ...iterations(), completed } });

cases("iterations that ended early", denials, [
  [
    "are judged by the checks that ended them",
    { ...ended({ failed: 30 }), checks: { c: { passes: 9000, fails: 20 } } },
    [],
  ],
  ["count beyond those", { ...ended({ failed: 31 }), checks: { c: { passes: 9000, fails: 20 } } }, EARLY],
  ["are not offset by failed requests if they threw", { ...ended({ exception: 11 }), requests: requests(5) }, EARLY],
  ["count with exceptions and captures together", ended({ exception: 6, failed: 5 }), EARLY],
  [
    "are not allowed by a threshold on something else",
    { ...ended({ exception: 11 }), thresholds: [held("checks", "rate>0")] },
    EARLY,
  ],
  [
    "are a part of those after the warm-up",
    { ...ended({ exception: 6 }), warmUp: { seconds: 1, iterations: 500 } },
    EARLY,
  ],
  [
    "may be 1 % of the scenarios that no threshold selects",
    { ...ended({ exception: 105 }), ...allowedInA(100, 500) },
    [],
  ],
  ["may not be more", { ...ended({ exception: 106 }), ...allowedInA(100, 500) }, EARLY],
  [
    "may be all if a threshold selects their scenario",
    { ...ended({ exception: 1000 }), ...allowedInA(1000, 1000) },
    [],
  ],
  ["are one finding if all threw", { ...ended({ exception: 1000 }), scenarios: { a: throwing(1000, 1000) } }, EARLY],
  ["fail a small scenario in which all threw", { scenarios: { b: throwing(2, 2) } }, ["scenario failed"]],
  ["do not if one of them did not", { scenarios: { b: throwing(1, 2) } }, []],
  ["do not fail a scenario without iterations", { scenarios: { b: throwing(0, 0) } }, []],
  [
    "do not if a threshold selects it",
    { scenarios: { a: throwing(2, 2) }, throwingFlows: ["Admin"], ...allowedInA(2, 2) },
    [],
  ],
  ["do if it selects another", { scenarios: { b: throwing(2, 2) }, ...allowedInA(0, 2) }, ["scenario failed"]],
  [
    "do not if a threshold selects all",
    { scenarios: { b: throwing(2, 2) }, thresholds: [held("iteration_failed", "rate<1")] },
    [],
  ],
]);

const ofScript = (kind, count, more) => ({
  script: true,
  metrics: {},
  failures: [failure(kind, count)],
  errors: [{ kind, count }],
  ...more,
});
const UNCOUNTED = ["not counted"];

cases("a script's failures outside http_req_failed", denials, [
  ["include errors of the network", ofScript("reset", 11), UNCOUNTED],
  ["include failed requests that are not listed", { script: true, requests: requests(11) }, UNCOUNTED],
  [
    "leave out those that it counts",
    ofScript("reset", 11, { metrics: { http_req_failed: { type: "rate", passes: 1, fails: 9 } } }),
    [],
  ],
  ["leave out measured calls", ofScript("reset", 11, { packages: { failedCalls: 1 } }), []],
  [
    "leave out closed idle connections",
    ofScript("idle_close", 11, { thresholds: [held("http_req_failed", "rate<1")] }),
    [],
  ],
  ["leave out failed checks", ofScript("check", 11, { errors: [] }), []],
  ["do not exist in a plan", ofScript("reset", 11, { script: undefined }), []],
]);

const unanswered = (count, more) => ({ requests: requests(0, { unanswered: count }), ...more });
const NOTHING = requests(0, { total: 0, bytesSent: 0, bytesReceived: 0 });
const UNTESTED = ["untested"];
const strained = (count) => ({
  generator: { verdict: "bottleneck" },
  vuTime: { plannedSeconds: 100, lostSeconds: 0 },
  series: Array.from({ length: 8 }, (_, t) => ({ t, generator: t < count ? "strained" : "ok" })),
});

cases("a run has tested its target", denials, [
  ["if half of the requests got no answer", unanswered(1000), []],
  ["if its streams stayed open", unanswered(1001, { steps: { s: { protocol: "sse" }, h: {} } }), []],
  ["but not if most were refused", { errors: [{ kind: "refused", count: 501 }] }, UNTESTED],
  [
    "unless a threshold judges those",
    { errors: [{ kind: "refused", count: 501 }], unjudged: { withoutResponse: 500 } },
    [],
  ],
  [
    "but not if all were refused, whatever it allows",
    { requests: requests(1000), errors: [{ kind: "refused", count: 1000 }], unjudged: { withoutResponse: 0 } },
    UNTESTED,
  ],
  ["if all failed with a status", { requests: requests(1000) }, []],
  ["if only a stream has sent bytes", { requests: { ...NOTHING, bytesReceived: 1 } }, []],
  [
    "if only a browser has made requests",
    { requests: NOTHING, metrics: { browser_http_req_duration: { count: 1, med: 1 } } },
    [],
  ],
  ["if only a package has connected", { requests: NOTHING, packages: { connections: 1 } }, []],
  [
    "if a silent scenario may have used a package",
    { scenarios: { b: scenario({ sentNothing: true }) }, packages: { connections: 1 } },
    [],
  ],
  ["if its VUs were slowed for half of the time", strained(4), []],
  ["but not if they were for longer", strained(5), UNTESTED],
]);

const closed = (count) => ({ failures: [failure("idle_close", count)] });

cases("load", denials, [
  ["is not sent if over 1 % met a closed connection", closed(11), ["not sent"]],
  ["that a ceiling dropped is not the generator's", { iterations: iterations({ ceiling: 500 }) }, []],
  [
    "that the generator missed is not put down to the plan too",
    { iterations: iterations({ late: 11, max_vus: 5 }) },
    ["rate not met"],
  ],
]);

const firstReason = (change) => withOutcome(healthy(change)).outcome.reasons[0];
const CAUSES = [failure("iteration_failed", 9, { reason: "no token" }), failure("exception", 9, { reason: "boom" })];
const waited = (withoutVu) => ({
  iterations: iterations({ max_vus: 100 }),
  timeline: [period("no_answer", "target", { withoutVu }), period("vu_limit", "test", { withoutVu: 100 - withoutVu })],
});

cases("the first reason", firstReason, [
  ["says that every iteration threw", ended({ exception: 1000 }), /^every iteration ended with an exception/],
  [
    "names the exception if half of the early ends are",
    { ...ended({ exception: 10, failed: 10 }), failures: CAUSES },
    /^20 of 1000 iterations ended early, .*boom/,
  ],
  ["names the capture if fewer are", { ...ended({ exception: 10, failed: 11 }), failures: CAUSES }, /no token/],
  [
    "counts a script's errors, and no check",
    ofScript("reset", 11, { failures: [failure("check", 99), failure("reset", 11)] }),
    /failed 11 times/,
  ],
  ["blames the target for most busy VUs", waited(51), /because all VUs were busy \(they waited for the target\);/],
  ["advises more VUs otherwise", waited(50), /raise maxVUs/],
  [
    "names only maxDuration if that ran out",
    { iterations: iterations({ max_duration: 100 }) },
    /because the time ran out \(raise maxDuration\);/,
  ],
  [
    "counts the messages that were due",
    { delivery: { sub: { received: 90, missing: 10 } } },
    /missed 10 of 100 messages/,
  ],
  ["says when a run was stopped", STOPPED, "the run was stopped after 2m30s"],
  ["says that it had not started", { ...STOPPED, startedAt: null }, "the run was stopped before it started"],
]);
