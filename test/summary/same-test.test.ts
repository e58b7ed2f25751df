// Tests when two runs are of the same test and load, and which of a test's last runs become its baselines.

import { baselineKeyOf, judgeByLast, LastRuns } from "../../node/summary/comparing/last-runs.ts";
import { hasAsMuchLoad, isSameLoad, isSameTest, loadText } from "../../node/summary/comparing/same-test.ts";
import { cases } from "../support/cases.ts";
import { crossed, healthy, iterations, requests, scenario } from "./healthy.ts";

const pair = (compare) => (a, b) => compare(healthy(a), healthy(b));
const steps = (...names) => ({ steps: Object.fromEntries(names.map((name) => [name, {}])) });
const test = (file, target, step) => ({
  baseline: { source: [file, `${file}${target}`] },
  targets: [target, `${target}${file}`],
  ...steps(step),
});
const FIRST = test("f", "t", "s");

cases("two runs are of the same test", pair(isSameTest), [
  ["not with another name", {}, { plan: "other" }, false],
  ["if it was moved", FIRST, test("g", "t", "s"), true],
  ["if it has a new host", FIRST, test("f", "u", "s"), true],
  ["if it was edited", FIRST, test("f", "t", "z"), true],
  ["not with only the file in common", FIRST, test("f", "u", "z"), false],
  ["not with only the target", FIRST, test("g", "t", "z"), false],
  ["not with only the requests", FIRST, test("g", "u", "s"), false],
  ["by the requests if one file is unknown", FIRST, steps("s"), true],
  ["by the requests if the other is", steps("s"), FIRST, true],
  ["with most steps of the smaller one in common", steps("a", "b", "c"), steps("a", "b", "x", "y", "z"), true],
  ["not with half of them", steps("a", "b"), steps("a", "x"), false],
  [
    "whatever their hosts, queries and ids",
    steps("http://a.test/items/12?q=1"),
    steps("https://b.test/items/x-9"),
    true,
  ],
  [
    "by their checks if they have no steps",
    { ...steps(), checks: { a: {} } },
    { ...steps(), checks: { b: {} } },
    false,
  ],
  ["if nothing in them has a name", steps(), steps(), true],
  ["not with another method for a bare URL", { request: "GET /" }, { request: "POST /" }, false],
  ["by their steps if only one is a bare URL", { request: "GET /" }, {}, true],
  ["by their steps if only the other is a bare URL", {}, { request: "GET /" }, true],
]);

const withId = (loadId, scheduled = 1000) => ({
  scenarios: { a: scenario({ loadId, iterations: { ...iterations(), scheduled } }) },
});
const atRate = (scheduled, peak = 10) => ({
  ...withId(undefined, scheduled),
  durationSeconds: 100,
  series: [{ target: 1 }, { target: peak }],
});
const withUsers = (users, peak = users) => ({
  scenarios: { a: scenario({ executor: "constant-vus" }) },
  durationSeconds: 100,
  vuTime: { plannedSeconds: 100 * users },
  series: [{ plannedVUs: peak }],
});
const fixed = (vus, points = 3, rate = 10) => ({
  scenarios: { a: scenario({ executor: "shared-iterations" }) },
  series: Array(points).fill({ vus }),
  requests: requests(0, { rate }),
});

cases("two runs had the same load", pair(isSameLoad), [
  ["with the same ids, whatever they sent", withId("x"), { ...withId("x", 9), series: [{ target: 99 }] }, true],
  ["not with other ids", withId("x"), withId("y"), false],
  ["by their amounts if one has no id", withId("x"), withId(undefined), true],
  ["not if those differ then", withId("x"), { ...withId(undefined), series: [{ target: 99 }] }, false],
  ["not if one was scaled", {}, { changes: [{ factor: 2 }] }, false],
  ["not with another factor", {}, { factor: 2 }, false],
  ["with a tenth more arrivals", atRate(1000), atRate(1100), true],
  ["not with more", atRate(1000), atRate(1101), false],
  ["not with another peak", atRate(1000, 12), atRate(1000), false],
  ["not with another executor", atRate(1000), withUsers(10), false],
  ["not with other VU time", withUsers(10, 20), withUsers(12, 20), false],
  ["not with other VUs for fixed iterations", fixed(10), fixed(12), false],
  ["if too few points show those VUs", fixed(10, 2), fixed(12), true],
]);

cases("a run had as much load as another", pair(hasAsMuchLoad), [
  ["with a mean that is 2 % lower", atRate(1000), atRate(1020), true],
  ["not with a lower one", atRate(1000), atRate(1021), false],
  ["with a higher peak", atRate(1000, 20), atRate(1000), true],
  ["with a peak that is a little lower", atRate(1000), atRate(1000, 11), true],
  ["not with a lower one still", atRate(2000), atRate(1000, 12), false],
  ["not with fewer users", withUsers(10), withUsers(11, 10), false],
  ["not with fewer users at the peak", withUsers(10), withUsers(10, 20), false],
  [
    "by its requests if it had users and the other a rate",
    fixed(5, 3, 100),
    { ...atRate(1000), requests: requests(0, { rate: 102 }) },
    true,
  ],
  [
    "by its requests if only it had users beside a rate",
    { ...atRate(500), vuTime: { plannedSeconds: 400 } },
    atRate(1000),
    true,
  ],
  ["not with fewer requests then", fixed(5, 3, 100), { ...atRate(1000), requests: requests(0, { rate: 103 }) }, false],
  ["not with fewer requests if no load is known", fixed(0, 3, 10), fixed(0, 3, 20), false],
]);

cases("the mean load", (change) => loadText(healthy(change)), [
  ["is a rate, without its busy VUs", { ...atRate(1234), series: [{ vus: 5 }] }, "12.3/s"],
  ["keeps the digits of a low rate", atRate(5), "0.05/s"],
  ["is the users of fixed iterations", fixed(5), "5 users"],
  ["may be both", { ...atRate(1000), vuTime: { plannedSeconds: 400 } }, "10/s and 4 users"],
  ["is the requests if nothing else is known", fixed(0), "10 requests/s"],
]);

const compared = (result, more) => ({ baseline: { result, runs: [], worse: [], notes: [], ...more } });
const breaking = (metric, more) => ({ ...compared("passed"), thresholds: [crossed(metric, "rate<0.01", more)] });
const STRICT = breaking("http_req_failed", { default: true });
const FAR_SLOWER = {
  metrics: {
    http_req_duration: Object.fromEntries(
      Object.entries(healthy().metrics.http_req_duration).map(([key, value]) => [key, 3 * value]),
    ),
  },
};

/** These are the earlier runs of which a history is made. */
const RUNS = {
  passed: compared("passed"),
  failed: compared("failed"),
  unsure: compared("incomplete"),
  first: compared("incomplete", { first: true }),
  narrow: compared("failed", { narrow: true }),
  accepted: { ...compared("failed"), accepted: true },
  unjudged: {},
  slower: FAR_SLOWER,
  stopped: { ...compared("passed"), state: "stopped" },
  crossed: breaking("http_req_failed"),
  strict: STRICT,
  twice: { ...STRICT, exitCodeOfTest: 3 },
  broken: { ...STRICT, requests: requests(500) },
  scaled: { factor: 2 },
  foreign: steps("other"),
};
const historyOf = (text) => text.split(" ").map((name, i) => healthy({ ...RUNS[name], run: `${name}${i}` }));
const NO_BASELINE = { runs: [], result: "incomplete", first: true };
const NONE_LEFT = { runs: [], result: "incomplete", first: undefined, notes: [/loadswarm accept/] };

cases(
  "the baselines of a run",
  (text, change = {}, maxWorse = 10) => judgeByLast(healthy(change), historyOf(text), maxWorse),
  [
    [
      "are the runs that passed",
      "passed failed unsure stopped crossed passed",
      { runs: ["passed0", "passed5"], result: "passed" },
    ],
    ["include a first run", "first", { runs: ["first0"] }],
    ["begin again with an accepted run", "passed accepted passed", { runs: ["accepted1", "passed2"] }],
    ["do not include a narrow failure", "passed narrow", { runs: ["passed0"] }],
    [
      "include unjudged runs only if they would have passed",
      "unjudged slower unjudged",
      { runs: ["unjudged0", "unjudged2"] },
    ],
    ["do not trust an unjudged run after a baseline", "passed slower", { runs: ["passed0"] }],
    ["do not begin with an unjudged run after a failure", "failed unjudged", NONE_LEFT],
    ["are gone after a narrow failure alone", "narrow", NONE_LEFT],
    ["are gone after a run that could not be judged", "unsure", NONE_LEFT],
    ["are not needed without a limit", "failed", {}, null, { result: "none", first: true }],
    ["leave out a run that broke a strict rule", "strict", NO_BASELINE],
    ["include it if this run breaks the same", "strict", STRICT, { runs: ["strict0"] }],
    ["leave it out if it broke another one too", "twice", STRICT, NO_BASELINE],
    ["leave it out if half of its requests failed", "broken", STRICT, NO_BASELINE],
    ["leave out a crossed threshold although this run has one", "crossed", RUNS.crossed, NO_BASELINE],
    [
      "leave out another load, and say so",
      "foreign scaled",
      { ...NO_BASELINE, notes: [/no earlier run/, /scaled1 .* different load/] },
    ],
    ["leave out another test, and say so", "foreign", { notes: [/no earlier run/, /foreign0 .* another test/] }],
    [
      "leave out a spoiled run, and say so",
      "stopped",
      { ...NO_BASELINE, notes: [/no earlier run/, /stopped0 .* did not finish/] },
    ],
  ],
);

cases(
  "of 21 runs alike, a history needs",
  (name) => {
    const last = new LastRuns(healthy(STRICT));
    const needed = historyOf(Array(21).fill(name).join(" ")).filter((one) => last.add(one)).length;
    return [needed, last.add(healthy(RUNS.accepted))];
  },
  [
    ["20 baselines, and then nothing older", "passed", [20, false]],
    ...["unjudged", "strict"].map((name) => [`20 ${name} ones`, name, [20, true]]),
    ...["narrow", "failed", "stopped", "crossed"].map((name) => [`five ${name} ones`, name, [5, true]]),
    ["all of another load", "scaled", [21, true]],
  ],
);

cases("a run is kept as a baseline", (name) => baselineKeyOf(historyOf(name)[0]) !== null, [
  ...["passed", "first", "accepted"].map((name) => [`if it is ${name}`, name, true]),
  ...["unjudged", "failed", "narrow", "stopped", "strict"].map((name) => [`but not if it is ${name}`, name, false]),
]);
