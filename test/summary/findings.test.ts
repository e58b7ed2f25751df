// Tests which findings a passed run has, which findings become reasons, what the headline takes from them, and
// which hint follows from what failures share.

import { commonHintFor } from "../../node/summary/judging/common-hints.ts";
import { find, warningsOf } from "../../node/summary/judging/findings.ts";
import { asJoined, withOutcome } from "../../node/summary/judging/judge.ts";
import { outcomeOf } from "../../node/summary/judging/outcome.ts";
import { crossedReasons } from "../../node/summary/judging/thresholds.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { cases } from "../support/cases.ts";
import { crossed, ended, failure, healthy, held, iterations, period, requests, scenario } from "./healthy.ts";

const agents = (more) => ({ agents: { planned: 2, reported: 2, lost: 0, coverage: 1, ...more } });
const delivery = (more) => ({ delivery: { sub: { received: 9, missing: 0, unobserved: 0, ...more } } });
const ROW = { file: "users.csv", line: 39 };
const CALLS = { failures: [failure("call", 1)], metrics: { call_failed: { type: "rate", passes: 1, fails: 999 } } };

/** Returns the result, and each finding's topic. That of a warning ends with an exclamation mark. */
function topicsOf(change, command) {
  const { result, findings } = withOutcome(healthy(change), command).outcome;
  return [result, ...findings.map(({ topic, warning }) => (warning === undefined ? topic : `${topic}!`))].join(", ");
}

cases("a harmless finding", (change, command = {}) => topicsOf(change, command), [
  ["is absent from a healthy run", {}, "passed"],
  [
    "tells of a failed request, and then not of its call",
    { requests: requests(1), ...CALLS },
    "passed, requests failed",
  ],
  ["tells of a failed call", CALLS, "passed, calls failed"],
  ["tells of a failed check", { checks: { c: { passes: 999, fails: 1 } } }, "passed, checks failed"],
  ["tells of a library's variable", { unsentVariables: ["HOME"] }, "passed, variable not sent!"],
  ["tells that the command joined", {}, { hasJoined: true }, "passed, joined!"],
  ["tells of a planned stop", { state: "stopped" }, { isStopPlanned: true }, "passed, stopped as planned"],
  ["does not if the run finished by itself", {}, { isStopPlanned: true }, "passed"],
  ["tells of a lost agent", agents({ lost: 1 }), "passed, agents lost"],
  ["tells of an overload", { generator: { verdict: "bottleneck" } }, "passed, overloaded"],
  [
    "tells of missing load after a stop",
    { state: "stopped", iterations: iterations({ late: 50 }) },
    "incomplete, stopped, rate not met!",
  ],
  [
    "does not take the rest of a stopped run for missing",
    { state: "stopped", iterations: iterations({ stopped: 500 }) },
    "incomplete, stopped",
  ],
  ["tells that no request succeeded", { requests: requests(1000) }, "passed, requests failed, no success!"],
  ["tells of a few error events", { failures: [failure("error_event", 1)] }, "passed, error events!"],
  ["gives way to the denial of its topic", { failures: [failure("error_event", 11)] }, "failed, error events!"],
  [
    "does not give way to one without a warning",
    ended({ exception: 11 }),
    "failed, iterations failed, iterations failed!",
  ],
  ["tells of a repeated request", { failures: [failure("repeated", 1)] }, "passed, sent again!"],
  ["tells of a repeated setup", { setup: { attempts: 2 }, teardown: { attempts: 1 } }, "passed, setup repeated!"],
  ["tells of a repeated teardown", { teardown: { attempts: 2 } }, "passed, teardown repeated!"],
  ["tells of a failed renewal", { renewals: { passed: 1, failed: 1 } }, "passed, renewal!"],
  [
    "tells of allowed drops over 1 %",
    { iterations: iterations({ max_vus: 11 }), thresholds: [held("dropped_iterations", "count<99")] },
    "passed, limited by the plan!",
  ],
  ["does not tell of 1 %", { iterations: iterations({ max_vus: 10 }) }, "passed"],
  ["tells of skipped numbers", { scenarios: { a: scenario({ unusedNumbers: 1 }) } }, "passed, numbers skipped!"],
  ["tells of an agent that was left out", { unready: [{ agent: "b", reason: "why" }] }, "passed, left out!"],
  [
    "tells of unreported results",
    { unreported: [{ agent: "b", afterSeconds: 1, maxSeconds: 1 }] },
    "passed, results missing!",
  ],
  ["tells of agents that were short of CPU", agents({ shortOfCpu: ["b"] }), "passed, short of CPU!"],
  ["tells of a late subscriber", delivery({ unobserved: 1 }), "passed, not received!"],
  ["tells of another run's messages", delivery({ foreign: 1 }), "passed, from another run!"],
  ["tells of failed scrapes", { observed: { scrapes: 9, failed: 1, error: "why" } }, "passed, not observed!"],
  ["tells of an absent backend header", { addresses: [] }, "passed, not measured!"],
  [
    "tells of a threshold that only warns",
    { thresholds: [crossed("checks", "rate==1", { level: "warn" })] },
    "passed, warn threshold!",
  ],
  ["tells of too many series", { overflow: { tag: "url" } }, "passed, too many series!"],
  ["tells of a changed load", { changes: [{ atSeconds: 1, factor: 2 }] }, "passed, load changed!"],
]);

const rule = (topic, more) => ({ topic, claim: null, weight: "doubt", find: () => [topic], ...more });
const denial = (topic, exitCode, more) =>
  rule(topic, { claim: "target", weight: "decides", exitCode, label: topic, ...more });
const FAILS = denial("fails", 99, { about: ["times"] });
const LACKS = denial("lacks", 111, { about: ["times"] });
const UNTESTED = denial("untested", 111, { weight: "untested" });
const cause = (topic, about) => rule(topic, { weight: "cause of failure", about });
const judgedBy = (rules, change) => withOutcome(healthy(change), {}, rules).outcome;

cases("the reasons of a run", (...rules) => judgedBy(rules).reasons, [
  ["are none if it passed", rule("cause", { weight: "cause" }), []],
  ["include a cause, but no doubt", LACKS, rule("cause", { weight: "cause" }), rule("doubt"), ["lacks", "cause"]],
  ["leave out that a failed run was untested", FAILS, UNTESTED, ["fails"]],
  ["say that an incomplete one was", LACKS, UNTESTED, ["lacks", "untested"]],
  ["include a cause of failure with the same subject", FAILS, cause("slow", ["load", "times"]), ["fails", "slow"]],
  ["leave out one with another subject", FAILS, cause("errors", ["failures"]), ["fails"]],
  [
    "take no subject from a mere cause",
    FAILS,
    rule("c", { weight: "cause", about: ["load"] }),
    cause("late", ["load"]),
    ["fails", "c"],
  ],
  ["leave it out if the run is incomplete", LACKS, cause("slow", ["times"]), ["lacks"]],
  [
    "leave out what an earlier rule explains, but not its own findings",
    { ...FAILS, explains: ["decides"], find: () => ["a", "b"] },
    LACKS,
    ["a", "b"],
  ],
  ["have each text once", FAILS, FAILS, { ...LACKS, find: () => ["fails"] }, ["fails"]],
]);

const named = (length) => rule("t", { isNamed: true, find: () => ["x".repeat(length - "t: ".length)] });

cases("the brief form of a finding", (one) => find(healthy(), {}, [one])[0].brief, [
  ["is the test's own message up to 240 characters", named(240), /^t: x+$/],
  ["is only the topic beyond that", named(241), "t"],
]);

const letters = (make) => ["a", "b", "c", "d"].map((topic) => make(topic, 99));
const OWN = { thresholds: [held("checks", "rate>0")] };
const LOST = { timeline: [period("agent_lost", "generator", { names: ["b"], count: 1 })] };

const THREE = {
  timeline: [
    period("agent_lost", "generator", { names: ["a"], count: 1 }),
    period("agent_lost", "generator", { names: ["b"], count: 1 }),
    period("agent_lost", "generator", { names: ["c"], count: 1, seconds: 1, missedIterations: 9 }),
  ],
};

cases("the headline", (rules, change = {}) => judgedBy(rules, change).headline, [
  ["has three reasons", letters(denial), "a; b; c"],
  ["has two doubts of a passed run", letters((topic) => rule(topic)), "the default thresholds held; a; b"],
  [
    "says that none failed only without doubts",
    [rule("a", { clause: "" })],
    OWN,
    "1 threshold held; 1000 requests, none failed",
  ],
  [
    "does not say so without requests or thresholds",
    [],
    { requests: requests(0, { total: 0 }), thresholds: [] },
    "no thresholds were set",
  ],
  [
    "counts the thresholds without data",
    [],
    { thresholds: [...OWN.thresholds, held("m", "max>=0", { value: null })] },
    /^1 of 2 thresholds held, 1 had no data;/,
  ],
  [
    "names a period for any of its subjects",
    [denial("a", 99, { about: ["times", "load"] })],
    LOST,
    "a; agent b was lost at 10s",
  ],
  [
    "prefers the period that cost load if that has decided",
    [denial("a", 111, { about: ["load"] })],
    THREE,
    /agent c was lost/,
  ],
  [
    "prefers the more serious ones otherwise",
    [denial("a", 99)],
    THREE,
    /^a; agent a was lost at 10s; agent b was lost at 10s; 1 more/,
  ],
  [
    "leaves a doubt to the period that tells of it",
    [rule("a", { toldBy: ["agent_lost"] })],
    LOST,
    "the default thresholds held; agent b was lost at 10s",
  ],
  [
    "leaves a reason to it, but not the first",
    ["a", "b"].map((topic) => denial(topic, 99, { toldBy: ["agent_lost"] })),
    LOST,
    "a; agent b was lost at 10s",
  ],
]);

const SUBJECTS = ["failures", "checks", "times", "load", "unknown"];
const ofTarget = (kind, more) => period(kind, "target", { slowMs: 900, usualMs: 9, ...more });

cases(
  "the headline names a period only for what it can have caused",
  (one) =>
    SUBJECTS.filter(
      (about) => judgedBy([denial("a", 99, { about: [about] })], { timeline: [one] }).headline !== "a",
    ).join(" "),
  [
    ["a status", ofTarget("errors", { detail: "status 500" }), "failures checks unknown"],
    ["timeouts", ofTarget("errors", { detail: "timeout" }), "failures checks times unknown"],
    ["no answer", ofTarget("no_answer"), "failures checks times unknown"],
    ["slow answers that cost nothing", ofTarget("slow", { withoutVu: 0, missedVuSeconds: 0 }), "times unknown"],
    ["a rise that cost iterations", ofTarget("slowing", { missedIterations: 1 }), "times load unknown"],
    [
      "slow answers that kept the VUs busy",
      ofTarget("slow", { missedIterations: 1, withoutVu: 1 }),
      "times load unknown",
    ],
    ["slow answers that cost VU time", ofTarget("slow", { missedVuSeconds: 1 }), "times load unknown"],
    [
      "an agent without a route",
      period("unreachable", "generator", { count: 1 }),
      "failures checks times load unknown",
    ],
    ["an overload", period("overloaded", "generator"), "times load unknown"],
    ["a lost agent", LOST.timeline[0], "load unknown"],
    ["a renewal", period("renewal", "test"), "failures checks load unknown"],
    ["another run", period("overlap", "other_run"), "times load unknown"],
  ],
);

cases(
  "a crossed threshold is about",
  (metric, more = {}) => crossedReasons(healthy({ thresholds: [crossed(metric, "rate<0.1", more)] }))[0].about,
  [
    ["checks", "checks{check:a}", ["checks"]],
    ["failures", "http_req_failed", ["failures"]],
    ["failures if it is on calls", "call_failed", ["failures"]],
    ["both if it is on iterations", "iteration_failed", ["failures", "checks"]],
    ["times if it is on a phase", "http_req_waiting", ["times"]],
    ["times if it is on any duration", "iteration_duration", ["times"]],
    ["anything, and times, if it is a count", "http_reqs", ["times", "unknown"]],
    ["anything, and failures, if it counts a status", "http_reqs{status:500}", ["failures", "unknown"]],
    [
      "anything, and failures, if it is a tool's condition",
      "http_req_duration",
      { isCondition: true },
      ["failures", "unknown"],
    ],
  ],
);

cases("a run is shown", (change) => ({ ...outcomeOf(healthy(change)), banner: verdictOf(healthy(change)).tone }), [
  ["as good if all is well", {}, { text: "passed", tone: "good", banner: "good" }],
  ["as finished without thresholds", { thresholds: [] }, { text: "finished", tone: "", banner: "good" }],
  [
    "as passed if only a baseline judged it",
    { thresholds: [], baseline: { result: "passed", runs: ["r"], worse: [], notes: [] } },
    { text: "passed" },
  ],
  [
    "as bad if it failed, with the label of its rule",
    { state: "aborted" },
    { text: "aborted by a threshold", tone: "bad", banner: "bad" },
  ],
  ["with doubt if failures had no threshold", { thresholds: [], requests: requests(1) }, { banner: "warn" }],
  ["as good if a threshold judged them", { requests: requests(1) }, { banner: "good" }],
  [
    "with warnings if it has one",
    { overflow: { tag: "url" } },
    { text: "passed with warnings", tone: "warn", banner: "warn" },
  ],
  ["with warnings if the target had a period", { timeline: [ofTarget("slow")] }, { tone: "warn", banner: "warn" }],
  [
    "with doubt if a threshold had no data",
    { thresholds: [held("m", "max>=0", { value: null })] },
    { text: "finished", banner: "warn" },
  ],
  ["by the label of what decided it", { skipped: ["x"] }, { text: "incomplete", tone: "bad", banner: "warn" }],
  ["by its state while it is active", { state: "running" }, { text: "running", tone: "", banner: "warn" }],
]);

cases(
  "a command that joined a run",
  (change) => {
    const summary = asJoined(healthy(change));
    return { ...summary.outcome, warnings: warningsOf(summary) };
  },
  [
    [
      "keeps its verdict, and says that it joined",
      { exitCodeOfTest: 3 },
      { exitCode: 3, headline: /; this command joined an existing run$/, warnings: [{ topic: "joined" }] },
    ],
  ],
);

cases("the hint for what failures share", (kind, status, common) => commonHintFor({ kind, status, common }), [
  ["is absent if they share nothing", "status", 500, undefined, null],
  [
    "names the credentials of a row for 401",
    "status",
    401,
    { row: ROW, instance: "i" },
    /credentials in users.csv line 39/,
  ],
  ["does so for 403", "status", 403, { row: ROW }, /credentials/],
  ["names the values of a row for an exception", "exception", 0, { row: ROW }, /values in users.csv line 39/],
  ["does not blame an agent for an exception", "exception", 0, { agent: "b" }, null],
  ["does not blame a row for a blocked request", "blocked", 0, { row: ROW }, null],
  ["names an instance before an agent", "reset", 0, { instance: "i", agent: "b" }, /instance i/],
  ["names a VU for a wrong answer", "check", 200, { vu: 7 }, /VU 7/],
  ["does not for a connection", "reset", 0, { vu: 7 }, null],
  ["names an agent's secrets for 401", "status", 401, { agent: "b" }, /secrets and variables of agent b/],
  ["names its address for 403", "status", 403, { agent: "b" }, /blocks that address/],
  ["names the rate limit for 429", "status", 429, { agent: "b" }, /rate limit/],
  ["names what differs for another status", "status", 500, { agent: "b" }, /what differs for agent b/],
  ["names a zone's network", "timeout", 0, { zone: "eu" }, /network of the agents in zone eu/],
  ["names the name server for DNS", "dns", 0, { agent: "b" }, /name server of agent b/],
]);
