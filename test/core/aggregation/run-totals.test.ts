// Tests the small sums of a summary: default thresholds at their limit, the time of a rate, held-back load, and misses.

import { rateSecondsOf, scenarioMsOf } from "../../../node/core/aggregation/counted-time.ts";
import { defaultThresholdsOf, unjudgedOf } from "../../../node/core/aggregation/default-thresholds.ts";
import { heldBackOf } from "../../../node/core/aggregation/held-back.ts";
import { missesOf } from "../../../node/core/aggregation/misses.ts";
import { Readings, zoneKeyOf } from "../../../node/core/aggregation/readings.ts";
import * as names from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { constantVus, counter, gauge, requests, seriesOf } from "./recorded.ts";

const rate = (metric, tags, hits, total) => seriesOf(metric, tags, { type: "rate", hits, total });
const failed = (count, tags) => requests({ expected_response: "false", ...tags }, count);
const outOf1000 = (count, tags) => [failed(count, tags), requests({ ...tags }, 1000 - count)];
const limit = (metric, tags) => ({ metric, tags, comparison: "<", bound: 1 });
const IN_EU = limit("http_req_failed", { zone: "eu" });
const ofEu = (hits, total) => ({ ...zoneKeyOf(IN_EU.metric, IN_EU.tags), value: { type: "rate", hits, total } });
const documents = (hits, tags) => rate("browser_http_req_failed", { resource_type: "Document", ...tags }, hits, 1000);

cases("a default threshold", (series, own = []) => defaultThresholdsOf(own, new Readings(series.flat())), [
  ["holds for under 1 % of failed requests", [outOf1000(9)], [{ metric: "http_req_failed", ok: true }]],
  ["is crossed by 1 %", [outOf1000(10)], [{ ok: false }]],
  ["holds for under 1 % of failed checks", [rate("checks", {}, 991, 1000)], [{ metric: "checks", ok: true }]],
  ["is crossed by 1 % of them", [rate("checks", {}, 990, 1000)], [{ ok: false }]],
  [
    "is crossed by 1 % of the calls",
    [outOf1000(10, { protocol: names.CALL_PROTOCOL })],
    [{ metric: "call_failed", ok: false }],
  ],
  [
    "leaves a script's own call_failed alone",
    [outOf1000(0), rate("call_failed", {}, 1, 1)],
    [{ metric: "http_req_failed" }],
  ],
  ["holds for under 1 % of a browser's documents", [documents(9)], [{ ok: true }]],
  ["is crossed by 1 % of those", [documents(10)], [{ ok: false }]],
  [
    "leaves out the documents that a threshold selects",
    [documents(9), documents(500, { url: "a" })],
    [limit("browser_http_req_failed", { url: "a" })],
    [{ value: 0.009 }],
  ],
  [
    "leaves out the checks that a threshold selects",
    [rate("checks", { check: "a" }, 0, 10), rate("checks", { check: "b" }, 5, 10)],
    [limit("checks", { check: "a" })],
    [{ value: 0.5 }],
  ],
  [
    "leaves out a status that a threshold counts",
    [failed(500, { status: "429" }), outOf1000(5)],
    [limit("http_reqs", { status: "429" })],
    [{ value: 0.005 }],
  ],
  [
    "does not for a limit on that status's times",
    [outOf1000(5, { status: "429" })],
    [limit("http_req_duration", { status: "429" })],
    [{ value: 0.005 }],
  ],
  [
    "leaves out once what the thresholds on a zone have judged",
    [outOf1000(105), ofEu(100, 500)],
    [IN_EU, IN_EU],
    [{ value: 0.01 }],
  ],
  ["is absent if they have judged all", [outOf1000(105), ofEu(100, 1000)], [IN_EU], []],
]);

const refused = (count) => seriesOf("failures", { kind: "refused" }, { type: "failures", count });

cases("the failures that no threshold judges", (series) => unjudgedOf([IN_EU], new Readings(series)).unjudged, [
  [
    "had a response if they have a status",
    [failed(5, { status: "500" }), refused(5)],
    { failed: 5, withoutResponse: 0 },
  ],
  [
    "had none for at most the errors of the network",
    [failed(5, { status: "0" }), refused(3)],
    { failed: 5, withoutResponse: 3 },
  ],
  [
    "include the unanswered requests of a script without a callback",
    [requests({ expected_response: "" }, 4), refused(9)],
    { failed: 0, withoutResponse: 4 },
  ],
  ["are not those of a judged zone", [failed(5), refused(5), ofEu(3, 3)], { failed: 2, withoutResponse: 2 }],
]);

const LATE = { name: "late", startTimeMs: 10_000, executor: constantVus(1) };
const ENDED = new Readings([gauge(names.SCENARIO_END, { scenario: "late" }, 20_000, 30_000)]);

cases("the time of a scenario", (isDone, elapsedMs) => scenarioMsOf(ENDED, LATE, isDone, elapsedMs), [
  ["is 0 before its start", false, 5000, 0],
  ["runs until now", false, 40_000, 30_000],
  ["ends with its duration", false, 90_000, 60_000],
  ["ends with its last iteration once none is left", true, 40_000, 20_000],
]);

cases(
  "in a load of 60 s with a graceful stop of 2 s, a rate is per second of",
  (scenario, lengthMs, warmUpMs) => {
    const readings = new Readings([gauge(names.COUNTED_UNTIL, {}, 62_000)]);
    return rateSecondsOf({ scenarios: [LATE] }, readings, [lengthMs], 60_000, warmUpMs)({ scenario });
  },
  [
    ["the whole run after its warm-up", undefined, 20_000, 5000, 57],
    ["the scenario that it selects", "late", 20_000, 5000, 20],
    ["that scenario after the warm-up", "late", 20_000, 15_000, 15],
    ["no time if the scenario ended in the warm-up", "late", 20_000, 40_000, 0],
    ["the graceful stop too if it lasts to the end", "late", 50_000, 0, 52],
  ],
);

const CEILINGS = ["rate", "vus"].map((kind) => ({ kind, limit: 5, agent: "a" }));
const held = (metric, sum) => [counter(metric, { kind: "vus" }, sum)];

cases(
  "a ceiling",
  (series) => heldBackOf({ control: { ceilings: CEILINGS } }, { readings: new Readings(series) }).heldBack,
  [
    ["that held nothing back is not listed", [], undefined],
    [
      "has the time for which VUs waited",
      held(names.HELD_MS, 1500),
      [{ ...CEILINGS[1], vuSeconds: 1.5, iterations: 0 }],
    ],
    ["has the iterations that it kept back", held(names.HELD_ITERATIONS, 3), [{ iterations: 3, missedIterations: 0 }]],
    ["has the whole iterations that the wait cost", held(names.HELD_MISSED, 2.6), [{ missedIterations: 3 }]],
  ],
);

const unset = (metric, ...all) => all.map((name) => counter(metric, { name }, 1));

cases("unset variables", (series) => missesOf({ readings: new Readings(series) }), [
  ["are absent if there are none", [], {}],
  [
    "are a library's only if the test did not read them too",
    [...unset(names.UNSET_VARIABLES, "B", "A"), ...unset(names.UNSET_LIBRARY_VARIABLES, "B", "C")],
    { unsetVariables: ["A", "B"], unsetLibraryVariables: ["C"] },
  ],
]);
