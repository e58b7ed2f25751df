// Tests when an agent, a zone, an instance, a data row or a VU is named as what the failures of one cause share.

import { CommonFinder, withOwnTallies } from "../../../node/core/aggregation/common.ts";
import { BY_AGENT, BY_INSTANCE } from "../../../node/metrics/series/series.ts";
import { WARM_UP_TAG } from "../../../node/metrics/series/warm-up.ts";
import { cases } from "../../support/cases.ts";
import { arrivals, constantVus, gauge, inputOf, rampingVus, requests, seriesOf } from "./recorded.ts";

const START_MS = 1_000_000;
const tally = (kind, name, count, more) => ({ kind, name, number: 0, count, share: 0, requests: 0, ...more });
const row = (count, share) => tally("row", "users.csv", count, { number: 39, share });
const vu = (count) => tally("vu", "", count, { number: 7 });
const ROW = { file: "users.csv", line: 39 };

/** Says that an agent or an instance had some requests of a scenario in the seconds from `first` to `last`. */
function sample(metrics, tags, total, { first = 0, last = 59, scenario = "main" } = {}) {
  return [
    seriesOf(metrics.failed, { ...tags, scenario }, { type: "rate", hits: 0, total }),
    gauge(metrics.intervals, { ...tags, scenario }, first, last),
  ];
}
const agent = (name, total, zone = "", when = {}) => sample(BY_AGENT, { agent: name, zone }, total, when);
const instance = (name, total, origin = "shop") => sample(BY_INSTANCE, { instance: name, origin }, total);

/** The `count` failures are of the step `pay` in the scenario `main`, and began in the seconds from 10 to 19. */
function commonOf(count, tallies, options = {}) {
  const { series = [], iterations = count, executor = constantVus(50), startTimeMs = 0, names = ["main"] } = options;
  const { merged } = inputOf(series, options);
  const scenarios = ["other", "main"].map((name) => ({ scenario: { name, executor, startTimeMs } }));
  const finder = new CommonFinder({ ...merged, scenarios }, { startAtMs: START_MS, widthMs: 1000 });
  const spread = { firstMs: START_MS + 10_000, lastMs: START_MS + 19_000, iterations, tallies };
  return finder.of({ name: "pay", scenarios: new Set(names), count, spread });
}

cases("a row", commonOf, [
  ["of fifty is named for four failures", 4, [row(4, 0.02)], { count: 4, row: ROW }],
  ["of fifty is not named for three", 3, [row(3, 0.02)], null],
  ["is not named for many failures of three iterations", 100, [row(100, 0.02)], { iterations: 3 }, null],
  ["is named if it has nine failures in ten", 100, [row(90, 0.02)], { count: 90, row: ROW }],
  ["is not named with fewer", 100, [row(89, 0.02)], null],
  ["is not named if its share is unknown", 100, [row(100, 0)], null],
  ["of two is named for nine in ten of 27 failures", 27, [row(0.9 * 27, 0.5)], { row: ROW }],
  ["of two is not named for nine in ten of 26", 26, [row(0.9 * 26, 0.5)], null],
]);

const TWO = [agent("a", 600), agent("b", 600)];
const onB = (count, more) => [tally("agent", "b", count, more)];
const STEPS = [requests({ name: "pay", scenario: "main" }, 100), requests({ name: "pay", scenario: "other" }, 900)];

cases("one agent of two", commonOf, [
  [
    "is named for 15 failures, which chance gives it in under 1 of 10,000 runs",
    15,
    onB(15),
    { series: TWO },
    { count: 15, agent: "b" },
  ],
  ["is not named for 14", 14, onB(14), { series: TWO }, null],
  ["is not named if its requests are unknown", 100, onB(100), { series: [agent("a", 600)] }, null],
  [
    "is not named if the other had left",
    100,
    onB(100),
    { series: [agent("a", 600, "", { last: 9 }), agent("b", 600)] },
    null,
  ],
  [
    "is not named if the other had not joined",
    100,
    onB(100),
    { series: [agent("a", 600, "", { first: 20 }), agent("b", 600)] },
    null,
  ],
  [
    "is named if the other had as many requests in one of those seconds",
    15,
    onB(15),
    { series: [agent("a", 100, "", { first: 19, last: 19 }), agent("b", 600)] },
    { agent: "b" },
  ],
  [
    "is not named for fewer failures then",
    14,
    onB(14),
    { series: [agent("a", 100, "", { first: 19, last: 19 }), agent("b", 600)] },
    null,
  ],
  [
    "is not named if the other ran another scenario",
    100,
    onB(100),
    { series: [agent("a", 600, "", { scenario: "other" }), agent("b", 600)] },
    null,
  ],
  ["is not named if only it took the step", 100, onB(100, { requests: 100 }), { series: [TWO, STEPS] }, null],
  ["is named if it had half of the step", 15, onB(15, { requests: 50 }), { series: [TWO, STEPS] }, { agent: "b" }],
]);

const at = (count) => tally("instance", "i1", count);
const inEu = tally("zone", "eu", 100);
const INSTANCES = [instance("i1", 600), instance("i2", 600)];
const NOBODY = { agent: undefined, zone: undefined, instance: undefined, row: undefined, vu: undefined };
const only = (named) => ({ ...NOBODY, ...named });

cases("of several values", commonOf, [
  ["an instance is compared with those of its origin", 100, [at(100)], { series: INSTANCES }, only({ instance: "i1" })],
  [
    "an instance with a tenth of the requests is named for six failures",
    6,
    [at(6)],
    { series: [instance("i1", 100), instance("i2", 900), instance("i3", 9, "api")] },
    only({ instance: "i1" }),
  ],
  ["so is such an agent", 6, onB(6), { series: [agent("a", 900), agent("b", 100)] }, only({ agent: "b" })],
  [
    "an instance is not compared with another origin",
    100,
    [at(100)],
    { series: [instance("i1", 600), instance("i2", 600, "api"), instance("i3", 600, "api")] },
    null,
  ],
  ["a zone is named", 100, [inEu], { series: [agent("a", 600, "us"), agent("b", 600, "eu")] }, only({ zone: "eu" })],
  [
    "an agent stands for its zone",
    100,
    [inEu, ...onB(100)],
    { series: [agent("a", 600, "us"), agent("b", 600, "eu")] },
    only({ agent: "b" }),
  ],
  [
    "the one with the fewest requests is the cause",
    100,
    [...onB(100), row(100, 0.02)],
    { series: TWO },
    only({ row: ROW }),
  ],
  [
    "one with 1.5 times the requests is left out",
    100,
    [...onB(100), row(100, 1 / 3)],
    { series: TWO },
    only({ row: ROW }),
  ],
  [
    "one with fewer is named too, with the lower count",
    100,
    [...onB(95), row(100, 0.34)],
    { series: TWO },
    only({ count: 95, agent: "b", row: ROW }),
  ],
  [
    "an agent stands for its only VU",
    100,
    [vu(100), ...onB(100)],
    { series: TWO, executor: constantVus(2) },
    only({ agent: "b" }),
  ],
  [
    "an instance stands for its only VU",
    100,
    [vu(100), at(100)],
    { series: INSTANCES, executor: constantVus(2) },
    only({ instance: "i1" }),
  ],
  ["a row stands for its VU", 100, [vu(100), row(100, 0.02)], only({ row: ROW })],
]);

/** Only `vus` VUs are active from second 10 to 19, and 50 at other times. */
const active = (vus) => ({ intervalAt: (index) => ({ vuMs: 1000 * (index >= 10 && index <= 19 ? vus : 50) }) });

cases("a VU", commonOf, [
  ["of fifty is named for four failures", 4, [vu(4)], only({ vu: 7 })],
  ["of fifty is not named for three", 3, [vu(3)], null],
  ["is not named with an arrival rate", 100, [vu(100)], { executor: { ...arrivals(100), maxVUs: 50 } }, null],
  ["is not named if the step is in two scenarios", 100, [vu(100)], { names: ["main", "other"] }, null],
  ["is not named if it was the only one then", 100, [vu(100)], active(1), null],
  ["is one of 22 that were active, and named for four failures", 4, [vu(4)], active(22), { vu: 7 }],
  ["is one of 21, and not named for four", 4, [vu(4)], active(21), null],
  ["is one of those that its ramp had reached", 4, [vu(4)], { executor: rampingVus(3, 63) }, { vu: 7 }],
  ["is one of fewer if that ramp began later", 4, [vu(4)], { executor: rampingVus(3, 63), startTimeMs: 1000 }, null],
  ["does not make its own row seem rare while it is alone", 100, [vu(90), row(100, 0.015)], active(1), null],
  ["leaves a row that is far rarer than a VU", 100, [vu(100), row(100, 0.013)], active(1), only({ row: ROW })],
  ["leaves a row whose failures are in other VUs too", 100, [vu(89), row(100, 0.02)], active(1), only({ row: ROW })],
]);

const STEP = { name: "pay", scenario: "main" };
const failed = (more) => seriesOf("failures", STEP, { type: "failures", count: 4, ...more });
const SPREAD = { spread: { tallies: [row(4, 0.02)] } };
const OTHERS = [
  requests(STEP, 30),
  requests({ ...STEP, [WARM_UP_TAG]: "true" }, 5),
  requests({ ...STEP, name: "cart" }, 9),
];
const OWN = { kind: "agent", name: "b", count: 4, requests: 30 };

cases(
  "an agent's report",
  (one, zone) => withOwnTallies([one, ...OTHERS], { name: "b", zone })[0].value.spread?.tallies,
  [
    ["adds the agent, with its requests of the step after the warm-up", failed(SPREAD), "", [OWN, { kind: "row" }]],
    ["adds its zone if it has one", failed(SPREAD), "eu", [OWN, { ...OWN, kind: "zone", name: "eu" }, { kind: "row" }]],
    ["adds nothing to failures without a spread", failed(), "eu", undefined],
  ],
);
