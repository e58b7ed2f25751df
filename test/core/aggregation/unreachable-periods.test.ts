// Tests when the way from some agents to the target is at fault, and which periods of the target that explains.

import { isEffectOf, unreachablePeriodsOf } from "../../../node/core/aggregation/unreachable-periods.ts";
import { PER_SECOND } from "../../../node/metrics/series/per-second.ts";
import { OTHER } from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { answers, arrivals, constantVus, failures, inputOf, period, perSecond, span, trouble } from "./recorded.ts";

const SERVED = answers("/a", 0, 60, 30);
const A = trouble("a", 10, 20);
const FOUND = [{ names: ["A"] }];
const OF_VUS = { executor: constantVus(4) };
const ofOthers = (count) => perSecond(PER_SECOND.suffered, 10, 20, count);
const atB = (prompt) => trouble("a", 10, 20, { endpoint: "/b", prompt });

cases("agents whose requests suffer", (series, options) => unreachablePeriodsOf(inputOf([SERVED, series], options)), [
  [
    "have a period while the others are served",
    [A],
    [
      period("unreachable", 10, 20, {
        names: ["A"],
        count: 1,
        suffered: 100,
        share: 0.25,
        detail: undefined,
        ongoing: false,
      }),
    ],
  ],
  [
    "share a period at the same time",
    [trouble("b", 11, 21), A],
    [{ ...span(10, 21), names: ["A", "B"], count: 2, suffered: 200 }],
  ],
  ["count once for several endpoints", [A, atB(0)], [{ count: 1 }]],
  ["have none if they are all agents", [A, trouble("b", 10, 20)], { members: 2 }, []],
  ["have one if another agent is left", [A], { members: 2 }, FOUND],
  ["have none if they are not known", [trouble(OTHER, 10, 20)], []],
  ["have one after waiting for 3 s", [trouble("a", 10, 13)], FOUND],
  ["have none after a shorter wait", [trouble("a", 10, 12.9)], []],
  ["have one after a shorter time of errors", [trouble("a", 10, 12.9), failures("reset", 10, 13, 10)], FOUND],
  ["have the cause of most of those requests", [A, failures("refused", 10, 13, 17)], [{ detail: "refused" }]],
  ["do not have the cause of half of them", [A, failures("refused", 10, 20, 5)], [{ detail: undefined }]],
  ["do not have a status as their cause", [A, failures("status 503", 10, 20, 10)], [{ detail: undefined }]],
  [
    "have none with only one VU each",
    [trouble("a", 10, 20, { atOnce: 1 }), trouble("b", 10, 20, { atOnce: 1 })],
    OF_VUS,
    [],
  ],
  ["have one if an agent had several VUs", [A, trouble("b", 10, 20, { atOnce: 1 })], OF_VUS, [{ count: 2 }]],
  [
    "have one with one VU that got no response",
    [trouble("a", 10, 20, { atOnce: 1 }), failures("reset", 10, 20, 10)],
    OF_VUS,
    FOUND,
  ],
  [
    "have none with one VU beside a scenario of arrivals",
    [trouble("a", 10, 20, { atOnce: 1 })],
    { scenarios: [OF_VUS, { executor: arrivals(1) }] },
    [],
  ],
  ["have one with one arrival at a time", [trouble("a", 10, 20, { atOnce: 1 })], FOUND],
  ["have one if a quarter of the others' requests suffer", [A, answers("/b", 0, 60, 10), ofOthers(10)], FOUND],
  ["have none if more of them do", [A, answers("/b", 0, 60, 10), ofOthers(11)], []],
  ["are compared with their own prompt requests too", [trouble("a", 10, 20, { prompt: 100 }), ofOthers(3)], []],
  ["have none if chance explains them", [trouble("a", 10, 14, { count: 1 })], []],
  ["have none at an endpoint that only they ask", [atB(0)], []],
  ["have one if others had five prompt answers there", [atB(3), answers("/b", 11, 19, 1)], [{ share: 100 / 408 }]],
  ["have none if others had four", [atB(4), answers("/b", 11, 19, 1)], []],
  ["have none for answers in the outer seconds", [atB(0), answers("/b", 10, 11, 9), answers("/b", 19, 20, 9)], []],
  ["have none if the others' answers were slow", [atB(0), answers("/b", 0, 10, 9), answers("/b", 10, 20, 2, 1024)], []],
]);

const UNREACHABLE = [period("unreachable", 10, 20, { suffered: 100 })];
const errors = (detail, facts) => period("errors", 10, 20, { detail, count: 100, ...facts });
const slow = (fromS, untilS, count = 100) => period("slow", fromS, untilS, { count });

cases("100 requests that suffered from 10 s to 20 s explain", (one) => isEffectOf(UNREACHABLE, one), [
  ["the silence of one thread", period("no_answer", 10, 20, { isOfOneThread: true }), true],
  ["no silence of several", period("no_answer", 10, 20, { isOfOneThread: false }), false],
  ["no silence that lies half outside", period("no_answer", 15, 25, { isOfOneThread: true }), false],
  ["errors without a response", errors("refused"), true],
  ["no failure of every request", errors("refused", { total: true }), false],
  ["no status", errors("status 503"), false],
  ["no steady rise", period("slowing", 10, 20, { count: 100 }), false],
  ["under twice as many slow requests", slow(10, 20, 199), true],
  ["not twice as many", slow(10, 20, 200), false],
  ["a slow time that is under twice as long", slow(10, 29.9), true],
  ["none that is twice as long", slow(10, 30), false],
  ["one that is dated a little later", slow(19, 23.9), true],
  ["none that is dated later still", slow(19, 24), false],
  ["one that is dated a little earlier", slow(6.1, 11), true],
  ["none that is dated earlier still", slow(6, 11), false],
]);

cases(
  "requests that suffered at another time",
  (one) => isEffectOf([...UNREACHABLE, period("unreachable", 40, 50, { suffered: 900 })], one),
  [
    ["do not count", slow(10, 20, 200), false],
    ["take nothing from those of its time", period("no_answer", 10, 20, { isOfOneThread: true }), true],
  ],
);
