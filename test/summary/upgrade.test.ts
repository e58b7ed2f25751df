// Tests what a summary of an earlier release gets when it is read: a timeline, and the outcome that it had.

import { upgraded } from "../../node/summary/upgrade.ts";
import { cases } from "../support/cases.ts";
import { crossed, ended, failure, healthy, held, period, requests, scenario } from "./healthy.ts";

const read = (change) => upgraded(healthy({ thresholds: [], ...change }));
const points = (...verdicts) => verdicts.map((generator, t) => ({ t, generator, agents: 1 }));
const B = "bottleneck";
const outage = (atSeconds, seconds) => ({ outages: [{ atSeconds, seconds, endpoints: ["/a"] }] });
const overload = (atSeconds, seconds) => ({ kind: "overloaded", side: "generator", atSeconds, seconds });
const SILENT = { kind: "no_answer" };
const lost = (agent, afterSeconds, maxSeconds) => ({ agent, afterSeconds, maxSeconds });

cases(
  "the timeline of a summary before 0.10",
  (change) => read({ timeline: undefined, durationSeconds: 4, ...change }).timeline,
  [
    [
      "has its outages",
      outage(1, 3),
      [{ ...SILENT, side: "target", atSeconds: 1, seconds: 3, outage: true, names: ["/a"] }],
    ],
    [
      "joins the agents that were lost in the same second",
      {
        unreported: [lost("c", 9, 1), lost("a", 1.6, 2), lost("b", 2.4, 3)],
        agents: { planned: 4, reported: 4, lost: 3 },
      },
      [
        { kind: "agent_lost", side: "generator", atSeconds: 2, seconds: 3, names: ["a", "b"], count: 2, share: 0.5 },
        { names: ["c"] },
      ],
    ],
    [
      "joins the intervals of a bottleneck, until the end",
      { series: points(B, "strained", B, B) },
      [overload(0, 1), overload(2, 2)],
    ],
    [
      "leaves out the bottleneck within an outage",
      { series: points(B, B, B, B), ...outage(1, 2) },
      [overload(0, 1), SILENT, overload(3, 1)],
    ],
    ["is left alone if it has one", { timeline: [], series: points(B), ...outage(2, 3) }, []],
  ],
);

cases(
  "an old point without agents",
  (point) =>
    read({
      timeline: undefined,
      series: [
        { t: 0, agents: 3 },
        { t: 1, agents: 0, started: 0, target: 0.5, ...point },
      ],
    }).series[1].agents,
  [
    ["has those of the one before if nothing was due", {}, 3],
    ["has none if an iteration was due", { target: 1 }, 0],
    ["has none if one started", { started: 1 }, 0],
    ["has none if VUs were lost", { lostVUs: 1 }, 0],
  ],
);

const NONE = { failed: 0, withoutResponse: 0 };

cases("the failures that no threshold judged", (change) => read(change).unjudged, [
  ["are none before 0.9 with any threshold on failures", { thresholds: [held("call_failed{name:a}", "rate<1")] }, NONE],
  [
    "stay as they were stored",
    { thresholds: [held("http_req_failed", "rate<1")], unjudged: { ...NONE, failed: 2 } },
    { failed: 2 },
  ],
  [
    "are all if it only warned",
    { thresholds: [held("http_req_failed", "rate<1", { level: "warn" }), held("checks", "rate>0")] },
    undefined,
  ],
]);

const [PASSED, UNTESTED] = ["passed", "incomplete"].map((result) => ({ result, exitCode: 0 }));
const SLOW = { thresholds: [crossed("http_req_duration", "p(95)<1")] };
const ALL_FAILED = { requests: requests(1000) };
const calls = (failed, others) => ({
  failures: [failure("call", failed)],
  metrics: { call_failed: { type: "rate", passes: failed, fails: others } },
});
const checks = (passes, fails) => ({ checks: { a: { passes, fails }, b: { passes: 0, fails: 0 } } });

cases("a summary without an outcome gets that of 0.10", (change) => read(change).outcome, [
  ["which failed a crossed threshold", SLOW, { result: "failed", exitCode: 99 }],
  ["which had no strict rules", { ...ended({ exception: 999 }), requests: requests(999) }, PASSED],
  ["which did not pass if every iteration threw", ended({ exception: 1000 }), UNTESTED],
  ["or if one scenario always threw", { throwingFlows: ["Admin"] }, UNTESTED],
  ["or if nothing was sent", { requests: requests(0, { total: 0, bytesReceived: 0 }) }, UNTESTED],
  ["or if most requests got no answer", { requests: requests(0, { unanswered: 1001 }) }, UNTESTED],
  ["or if every request failed", ALL_FAILED, UNTESTED],
  ["unless a check always passed", { ...ALL_FAILED, ...checks(9, 0) }, PASSED],
  ["which one that failed once does not show", { ...ALL_FAILED, ...checks(9, 1) }, UNTESTED],
  [
    "unless a threshold allowed those failures",
    { ...ALL_FAILED, thresholds: [held("http_req_failed", "rate<=1")] },
    PASSED,
  ],
  ["which did not pass if every call failed", calls(9, 0), UNTESTED],
  ["but did if one succeeded", calls(9, 1), PASSED],
  ["or if a request failed too", { ...calls(9, 0), requests: requests(1) }, PASSED],
  ["or if a threshold judged the calls", { ...calls(9, 0), thresholds: [held("call_failed", "rate<=1")] }, PASSED],
  [
    "which only warned of a shared package",
    { packages: { shared: [{ name: "sdk" }] } },
    { ...PASSED, findings: [{ topic: "packages shared", claim: null }] },
  ],
  [
    "and of a scenario that never started",
    { scenarios: { b: scenario({ waitsFor: ["a"] }) } },
    { ...PASSED, findings: [{ topic: "never started" }] },
  ],
  [
    "and of agents without tokens",
    { agents: { reported: 2, lost: 0, withoutTokens: 1 } },
    { ...PASSED, findings: [{ topic: "tokens missing" }] },
  ],
  ["and none while it is active", { state: "running" }, undefined],
]);

const MARKED = { markedFailed: { reason: "why" } };
const stored = (result, exitCode, ...reasons) => ({ outcome: { result, exitCode, reasons } });
const TROUBLE = { timeline: [period("agent_lost", "generator", { names: ["b"], count: 1 })] };
const [OF_PERIOD] = read({ ...MARKED, ...TROUBLE }).outcome.reasons.slice(1);

cases("an outcome that has only sentences", (change, outcome) => read({ ...change, ...outcome }).outcome, [
  [
    "gets the findings of the rules that agree with it",
    { ...MARKED, ...TROUBLE, overflow: { tag: "url" } },
    stored("failed", 110, "marked as failed: why", OF_PERIOD),
    {
      findings: [
        { topic: "marked as failed", claim: "target", reason: true },
        { topic: "too many series", reason: undefined },
      ],
    },
  ],
  [
    "keeps a reason in older words in place of today's",
    MARKED,
    stored("failed", 110, "old words"),
    {
      reasons: ["old words"],
      findings: [
        { claim: "target", reason: undefined },
        { claim: null, text: "old words", reason: true },
      ],
    },
  ],
  [
    "passes although the rules disagree, and keeps their warnings",
    MARKED,
    stored("passed", 0),
    { ...PASSED, headline: /^no thresholds were set/, findings: [{ claim: null, warning: "why" }] },
  ],
  [
    "keeps another tool's code, with three reasons in the headline",
    { ...MARKED, ...TROUBLE },
    stored("failed", 1, OF_PERIOD, "a", "b", "c", "d"),
    {
      exitCode: 1,
      headline: "a; b; c",
      findings: [{ claim: "target", exitCode: 1, label: "failed" }, ...Array(4).fill({ claim: null })],
    },
  ],
  ["keeps another result with the same code", {}, stored("incomplete", 0, "a"), { ...UNTESTED, headline: "a" }],
  ["names the exit code if it has no reason", {}, stored("failed", 3), { headline: "the test set the exit code 3" }],
  [
    "is not one of today, which stays as it is",
    SLOW,
    { outcome: { ...PASSED, reasons: [], headline: "h", findings: [] } },
    { headline: "h", findings: [] },
  ],
]);
