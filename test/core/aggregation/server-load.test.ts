// Tests when an endpoint's time has risen steadily, and which growth of the load makes such a rise a ramp.

import { loadIn } from "../../../node/core/aggregation/server-load.ts";
import { slowPeriodsOf } from "../../../node/core/aggregation/slow-periods.ts";
import { SERVER } from "../../../node/metrics/series/answer-times.ts";
import { cases } from "../../support/cases.ts";
import { answers, arrivals, constantVus, FIXED, gauge, inputOf, rampingVus, span } from "./recorded.ts";

/** Returns a minute in twelve parts. Each answers in `usualMs` times the root of two to the power of its step. */
const rising = (steps, usualMs = 64, countAt = () => 20) =>
  steps.map((step, i) =>
    [Math.floor(step), Math.ceil(step)].map((whole) =>
      answers("/a", 5 * i, 5 * i + 5, countAt(i) / 2, usualMs * 2 ** (whole / 2)),
    ),
  );
const upTo = (peak) => Array.from({ length: 12 }, (_, i) => Math.min(peak, Math.max(0, (i - 1) / 2)));
const STEADY = upTo(3);
const RISE = rising(STEADY);
const risesOf = (series, options) => slowPeriodsOf(inputOf(series, options));

cases("a steady rise", risesOf, [
  [
    "begins at the last usual time",
    [RISE],
    [{ kind: "slowing", ...span(5, 60), usualMs: 64, slowMs: 180, count: 1100 }],
  ],
  [
    "ends once the time is nearer to the usual one",
    [rising([0, 0, 0.5, 1, 1.5, 2, 2.5, 3, 2, 1.5, 0, 0])],
    [span(5, 45)],
  ],
  ["is not mostly made of two steps", [rising([0, 0, 1, 1, 2, 2, 3, 3, 3, 3, 3, 3])], []],
  ["doubles the time", [rising(upTo(2), 128)], [{ slowMs: 260 }]],
  ["does not do less", [rising(upTo(1.5), 128)], []],
  ["has 50 ms", [rising(STEADY, 32)], [{ slowMs: 91 }]],
  ["does not have less", [rising(STEADY, 22.6)], []],
  ["lasts ten intervals of the time series", [RISE], { widthMs: 5500 }, [{ kind: "slowing" }]],
  ["does not last fewer", [RISE], { widthMs: 6000 }, []],
  [
    "doubles from the time that had the load of its peak",
    [rising(upTo(3), 256)],
    { executor: { ...rampingVus(0, 50), stages: [{ durationMs: 20_000, target: 50 }] } },
    [],
  ],
  ["is not one that chance gives a wide distribution", [rising(STEADY, 16, () => 2), rising(STEADY, 64, () => 2)], []],
  [
    "is not read from under ten answers",
    [STEADY.map((step, i) => answers("/a", 5 * i, 5 * i + 1, 2, 64 * 2 ** (Math.floor(step) / 2)))],
    [],
  ],
  [
    "does not hide a far slower time within it",
    [rising(upTo(5)), answers("/a", 28, 32, 6, 2048)],
    [{ kind: "slowing" }, { kind: "slow", ...span(28, 32) }],
  ],
  ["is no slow period too", [rising([0, 0, 1, 2, 3, 4, 5, 6, 7, 7, 7, 7])], [{ kind: "slowing" }]],
]);

const on = (endpoint, ...hashes) => gauge(SERVER, { endpoint }, ...hashes);
const scenariosOf = (executor, startTimeMs = 0) => ({
  scenarios: [
    { executor: constantVus(5), startTimeMs: 0 },
    { executor, startTimeMs },
  ],
});
const RAMP = scenariosOf(rampingVus(0, 60));
const OF_RAMP = answers("/b", 0, 60, 20, 16, 1);
const GROWING = STEADY.map((_, i) => answers("/b", 5 * i, 5 * i + 5, 100 * (i + 1)));
const RATE_RAMP = { ...arrivals(100), curve: { ...arrivals(100).curve, startPerSecond: 0 } };
const growing = (field, options) => ({ intervalAt: (i) => ({ started: 0, dropped: 0, [field]: 100 * i }), ...options });

cases("a rise counts", (series, options) => risesOf([RISE, series], options).length === 1, [
  ["not with a ramp of arrivals", [], { executor: RATE_RAMP }, false],
  ["not with a ramp of VUs", [], { executor: rampingVus(0, 60) }, false],
  ["if the VUs grow by under a tenth", [], { executor: rampingVus(100, 120) }, true],
  ["not if they grow by a fifth", [], { executor: rampingVus(100, 150) }, false],
  ["not if a scenario starts during it", [], scenariosOf(FIXED, 20_000), false],
  ["not with a ramp on its server", [on("/a", 1), on("/b", 1), OF_RAMP], RAMP, false],
  ["with a ramp on another server", [on("/a", 1), on("/b", 2), OF_RAMP], RAMP, true],
  ["not with a ramp on several servers", [on("/a", 1), on("/b", 2, 3), OF_RAMP], RAMP, false],
  ["not with a ramp if its own server is unknown", [on("/b", 2), OF_RAMP], RAMP, false],
  ["not with a ramp that has had no answer", [on("/a", 1)], RAMP, false],
  ["not if its server gets ever more requests", [on("/a", 1), on("/b", 1), GROWING], {}, false],
  ["if another server does", [on("/a", 1), on("/b", 2), GROWING], {}, true],
  ["not if the run's VU time grows", [], growing("vuMs"), false],
  ["if that is due to a scenario on another server", [on("/a", 1), on("/b", 2), OF_RAMP], growing("vuMs", RAMP), true],
  ["not if more iterations start", [], growing("started"), false],
  ["not if more are dropped", [], growing("dropped"), false],
  ["not if fixed iterations get more VUs", [], growing("vus", scenariosOf(FIXED)), false],
  [
    "if arrivals keep more VUs busy",
    [],
    growing("vus", { scenarios: [FIXED, arrivals(100)].map((executor) => ({ executor, startTimeMs: 0 })) }),
    true,
  ],
]);

const ASKED = { endpoint: "/a", scenario: 0, stretches: [{ first: 18, end: 22, answers: 200 }] };
const VU_TIMES = { 19: 99, 20: 7, 21: 1, 22: 3, 23: 5, 24: 0, 25: 99, 26: 99 };

cases(
  "the load from 20 s to 25 s is the plan's, the answers of the endpoint and its server, and the medians of the run",
  (executor) => {
    const intervalAt = (i) => ({ vuMs: VU_TIMES[i] ?? 99, vus: 4, started: 7, dropped: 2 });
    const input = inputOf([], { scenarios: [{ executor, startTimeMs: 12_500 }], intervalAt });
    return loadIn(span(20, 25), ASKED, [ASKED], input).map(({ value }) => value);
  },
  [
    ["with VUs", rampingVus(0, 60), [10, 0.02, 0.02, 3, 0, 3]],
    ["with arrivals", RATE_RAMP, [100 / 6, 0.02, 0.02, 3, 0, 3]],
    ["with fixed iterations", FIXED, [1, 0.02, 0.02, 3, 4, 3]],
  ],
);

cases("requests that shift to an endpoint", risesOf, [
  ["make its rise a ramp", [rising(STEADY, 64, (i) => 20 * (i + 1)), answers("/b", 0, 60, 9000)], []],
  ["do not if chance explains them", [rising(STEADY, 64, (i) => (i < 4 ? 20 : 28))], [{ kind: "slowing" }]],
]);
