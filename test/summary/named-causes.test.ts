// Tests which failure, check or change against a baseline the verdict names, if several could be.

import { baselineClause, baselineReasons, failedChecks, failedRequests } from "../../node/summary/judging/causes.ts";
import { cases } from "../support/cases.ts";
import { crossed, failure, healthy, held, period, requests } from "./healthy.ts";

const textOf = (find) => (change) => find(healthy(change))[0]?.text;
const status = (code, count, more) => failure("status", count, { status: code, reason: "", ...more });
const failing = (failures, errors = {}) => ({
  requests: requests(10),
  failures,
  errors: Object.entries(errors).map(([kind, count]) => ({ kind, count })),
});
const ON_B = { common: { count: 10, agent: "b" } };
const TIMEOUTS = failing([failure("check", 99), failure("timeout", 10, ON_B)], { timeout: 10 });

cases("failed requests", textOf(failedRequests), [
  [
    "are the target's silence if all timed out",
    TIMEOUTS,
    "the target did not answer 10 of 1000 requests (all on agent b)",
  ],
  [
    "do not blame the target if agents could not reach it",
    { ...TIMEOUTS, timeline: [period("unreachable", "generator")] },
    /^10 of 1000 requests timed out/,
  ],
  [
    "name a timeout like any cause if one had another",
    failing([failure("timeout", 9), status(500, 1)], { timeout: 9 }),
    /^10 of 1000 requests failed, .*timeout/,
  ],
  [
    "name the cause that is most frequent over all steps",
    failing([status(500, 4), status(401, 3), status(401, 3, { name: "cart" })]),
    /status 401$/,
  ],
  ["name an error, and no check", failing([failure("check", 99), failure("reset", 10)], { reset: 10 }), /reset/],
]);

const CHECKS = { checks: { a: { fails: 1 }, b: { fails: 5 }, c: { fails: 0 } } };
const ofCheck = (name, reason, more) => failure("check", 10, { name, reason, ...more });
const B = 'the check "b" failed 5 times';
const OTHER = ", and 1 other check failed";

cases("failed checks", (change) => textOf(failedChecks)({ ...CHECKS, ...change }), [
  ["name the most frequent, and count the others", {}, B + OTHER],
  [
    "name one first that a crossed threshold selects",
    { thresholds: [crossed("checks", "rate==1"), crossed("checks{check:a}", "rate==1")] },
    /^the check "a"/,
  ],
  ["do not if that threshold held", { thresholds: [held("checks{check:a}", "rate>0")] }, B + OTHER],
  [
    "have the step of that check alone",
    { failures: [ofCheck("/x", "a", ON_B), status(500, 9, { reason: "b" }), ofCheck("/y", "b")] },
    `${B} at /y${OTHER}`,
  ],
  ["have what its failures share", { failures: [ofCheck("", "b", ON_B)] }, `${B} (all on agent b)${OTHER}`],
]);

const change = (after, more) => ({
  metric: "http_req_duration",
  statistic: "med",
  before: 100,
  after,
  change: after / 100 - 1,
  noise: 0.1,
  isWorse: after > 100,
  isChance: false,
  ...more,
});
const compared = (more) => ({ result: "passed", runs: ["r1"], worse: [], notes: [], ...more });
const NO_WORSE = "no worse than 1 baseline";
const UNSURE = { isChance: true };

cases("a comparison is told", (more) => baselineClause(compared(more)), [
  ["as missing without a baseline", { runs: [] }, "there was no baseline"],
  ["as worse before a drift", { worse: [change(200)], drift: [change(150)] }, "worse than 1 baseline"],
  ["as a drift otherwise", { drift: [change(150)] }, /over several runs$/],
  ["with an improvement by a quarter", { changes: [change(75)] }, /^no worse than 1 baseline, and /],
  ["without a smaller one", { changes: [change(81)] }, NO_WORSE],
  ["without one that may be chance", { changes: [change(50, UNSURE)] }, NO_WORSE],
  ["without a rise within the limit", { changes: [change(150)] }, NO_WORSE],
  [
    "as too noisy if it could not show a doubling",
    { blind: true, changes: [change(50, { ...UNSURE, metric: "http_req_duration{name:a}" })] },
    /^the baselines are too few/,
  ],
  [
    "with the seeming gain of the whole run then",
    { blind: true, changes: [change(50, UNSURE)] },
    /, but the baselines are too few/,
  ],
]);

cases("a comparison's reason", (more) => baselineReasons({ baseline: compared(more) })[0]?.brief, [
  ["is absent if it passed", { first: true }, undefined],
  ["says that a first run had no baseline", { result: "incomplete", first: true }, "there was no baseline"],
  ["says that another could not be judged", { result: "incomplete" }, /cannot be judged/],
  ["names a busy machine", { result: "incomplete", busyMachine: true }, /machine was busy/],
  [
    "says that a narrow failure may be chance",
    { result: "failed", worse: [change(120)], narrow: true },
    /maybe by chance$/,
  ],
]);
