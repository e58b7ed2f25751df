// Tests the periods in which the target was slow, and that a cause which shows in several ways is named once.

import { slowPeriodsOf } from "../../../node/core/aggregation/slow-periods.ts";
import { targetPeriodsOf } from "../../../node/core/aggregation/target-periods.ts";
import { OTHER } from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { allFailing, answers, failures, inputOf, period, silence, slowed, span } from "./recorded.ts";

/** Returns 20 answers a second, which take a second in each of `spells`, and otherwise 16 ms. */
function inSpells(...spells) {
  const edges = [0, ...spells.flat(), 60];
  return edges.slice(1).map((untilS, i) => answers("/a", edges[i], untilS, 20, i % 2 === 1 ? 1024 : 16));
}

const partly = (slow) => [
  answers("/a", 0, 10, 100),
  answers("/a", 10, 20, 100 - slow),
  answers("/a", 10, 20, slow, 1024),
  answers("/a", 20, 60, 100),
];
const from = (usualMs, ms) => [
  answers("/a", 0, 10, 20, usualMs),
  answers("/a", 10, 20, 20, ms),
  answers("/a", 20, 60, 20, usualMs),
];

cases("a slow period", (series, options) => slowPeriodsOf(inputOf(series, options)), [
  [
    "has its endpoint, rounded durations, and its share of all answers",
    [slowed("/a", 10, 20), answers("/b", 0, 60, 60)],
    [
      period("slow", 10, 20, {
        names: ["/a"],
        count: 200,
        share: 0.25,
        slowMs: 1000,
        usualMs: 16,
        ongoing: false,
        spells: undefined,
      }),
    ],
  ],
  ["does not name the only endpoint", [slowed("/a", 10, 20)], { endpoints: ["/a"] }, [{ names: [] }]],
  ["does not name the endpoints that were not told apart", [slowed(OTHER, 10, 20)], [{ names: [] }]],
  [
    "of several endpoints has the durations of the one with the most requests",
    [slowed("/a", 10, 22), slowed("/b", 10, 20, 512, 40)],
    [{ ...span(10, 22), names: ["/b", "/a"], count: 640, slowMs: 510 }],
  ],
  [
    "is not made by a scenario that is always slower",
    [answers("/a", 0, 60, 20), answers("/a", 10, 20, 20, 1024, 1)],
    [],
  ],
  ["lasts at least 3 s", [slowed("/a", 10, 13)], [span(10, 13)]],
  ["does not last 2 s", [slowed("/a", 10, 12)], []],
  ["may be three short spells", [inSpells([10, 12], [16, 18], [22, 24])], [{ ...span(10, 24), spells: 3, count: 120 }]],
  ["is not two", [inSpells([10, 12], [16, 18])], []],
  ["may have 30 s between two spells", [inSpells([5, 7], [11, 13], [43, 45])], [{ spells: 3 }]],
  ["may not have more", [inSpells([5, 7], [11, 13], [44, 46])], []],
  ["does not take short spells into a long time", [inSpells([5, 7], [11, 20], [24, 26])], [span(11, 20)]],
  [
    "is not a few slow answers that chance explains",
    [answers("/a", 0, 10, 1), answers("/a", 10, 15, 1, 1024), answers("/a", 15, 20, 1)],
    [],
  ],
  [
    "is not a steady share whose latest slow answers have yet to come",
    [answers("/a", 0, 60, 20), answers("/a", 0, 52, 20, 8192)],
    [],
  ],
  ["has a fifth of the endpoint's requests", [partly(20)], [{ count: 200 }]],
  ["does not have fewer", [partly(19)], []],
  ["takes 250 ms more than usual", [from(4, 256)], [{ slowMs: 260 }]],
  ["does not take less", [from(8, 256)], []],
  ["takes over four times as long as usual", [from(256, 1448)], [{ usualMs: 260 }]],
  ["does not take three times as long", [from(256, 724)], []],
  [
    "goes on in an active run while its answers may be under way",
    [slowed("/a", 40, 56)],
    { isFinal: false },
    [{ ongoing: true }],
  ],
  ["has ended before that", [slowed("/a", 40, 55)], { isFinal: false }, [{ ongoing: false }]],
  ["gets no such time in a run that has ended", [slowed("/a", 40, 58)], [{ ongoing: false }]],
]);

/** The target is silent from 10 s to 30 s, and so has no success. */
const whileFrozen = (...series) => targetPeriodsOf(inputOf([silence("", 10, 30), series], { down: [10, 30] }));
const SILENT = period("no_answer", 10, 30);
const silent = (fromS, untilS) => period("no_answer", fromS, untilS);
const errors = (detail, facts) => ({ kind: "errors", detail, ...facts });

cases("a silence of the whole target", whileFrozen, [
  ["stands for its timeouts", failures("timeout", 15, 30, 50), [SILENT]],
  [
    "does not stand for timeouts at another time",
    failures("timeout", 40, 50, 50),
    [SILENT, errors("timeout", { outage: false, hasWaited: false })],
  ],
  [
    "is explained by refusals, for which nobody waited",
    failures("refused", 10, 30, 50),
    [errors("refused", { outage: true, hasWaited: false })],
  ],
  [
    "is explained by a status that came late",
    failures("status 503", 10, 30, 50),
    [errors("status 503", { hasWaited: true })],
  ],
  [
    "is explained by a status that lasts far longer",
    failures("status 503", 10, 55, 50),
    [errors("status 503", { hasWaited: true, outage: false })],
  ],
  [
    "is not explained by a status that mostly lies outside",
    failures("status 503", 28, 40, 50),
    [SILENT, errors("status 503", { hasWaited: false })],
  ],
  [
    "is explained in part by a gateway's timeouts",
    failures("status 504", 28, 40, 50),
    [silent(10, 28), errors("status 504", { hasWaited: true })],
  ],
  [
    "is not explained by refusals at another time",
    failures("refused", 40, 50, 50),
    [SILENT, errors("refused", { outage: false })],
  ],
  ["keeps 3 s before refusals", failures("refused", 13, 30, 50), [silent(10, 13), errors("refused")]],
  ["does not keep 2 s", failures("refused", 12, 30, 50), [errors("refused")]],
  ["stands for the slow answers that were asked for in it", slowed("/a", 10, 32), [SILENT]],
  ["does not stand for 3 s more of them", slowed("/a", 10, 33), [SILENT, { kind: "slow" }]],
  ["does not stand for slow answers at another time", slowed("/a", 40, 43), [SILENT, { kind: "slow" }]],
  ["stands for no spells if it has one of three", inSpells([28, 30], [34, 36], [40, 42]), [SILENT, { spells: 3 }]],
]);

const periodsOf = (...series) => targetPeriodsOf(inputOf(series, { endpoints: ["/a", "/b", "/c"] }));

cases("a silence of one endpoint", periodsOf, [
  ["is a period from 3 s on", silence("/a", 10, 13), [silent(10, 13)]],
  [
    "is explained by its own status, which is then an outage",
    silence("/a", 10, 30),
    failures("status 503", 10, 30, 50),
    [errors("status 503", { outage: true, hasWaited: true })],
  ],
  [
    "is explained by its status of a short part of it",
    silence("/a", 10, 30),
    failures("status 503", 25, 30, 50),
    [silent(10, 25), errors("status 503")],
  ],
  [
    "is explained by a status that others have too",
    silence("/a", 10, 30),
    failures("status 503", 10, 30, 50, ["/a", "/b"]),
    [errors("status 503")],
  ],
  [
    "stands for its timeouts beside a later silence",
    silence("/a", 10, 30),
    silence("/a", 40, 50),
    failures("timeout", 15, 30, 50),
    [SILENT, silent(40, 50)],
  ],
  [
    "is not needed for an outage of errors",
    allFailing("/a", 10, 30),
    failures("status 503", 10, 30, 50),
    [errors("status 503", { outage: true })],
  ],
  [
    "is not explained by another endpoint's status",
    silence("/b", 10, 30),
    failures("status 503", 10, 30, 50),
    [SILENT, errors("status 503", { outage: false })],
  ],
  [
    "keeps 10 s before refusals",
    silence("/a", 10, 30),
    failures("refused", 20, 30, 50),
    [silent(10, 20), errors("refused")],
  ],
  ["does not keep 9 s", silence("/a", 10, 30), failures("refused", 19, 30, 50), [errors("refused")]],
  [
    "is only the wait for the first slow answer",
    silence("/a", 10, 15.5),
    slowed("/a", 10, 30, 4096),
    [{ kind: "slow" }],
  ],
  [
    "is a period if it is 1.5 s longer than that",
    silence("/a", 10, 15.6),
    slowed("/a", 10, 30, 4096),
    [silent(10, 15.6), { kind: "slow" }],
  ],
  [
    "is a period at another time",
    silence("/a", 40, 44),
    slowed("/a", 10, 30, 4096),
    [silent(40, 44), { kind: "slow" }],
  ],
  [
    "stands for spells if most of them are silences",
    silence("/a", 10, 13),
    silence("/a", 20, 23),
    inSpells([10, 12], [20, 22], [30, 32]),
    [silent(10, 13), silent(20, 23)],
  ],
  [
    "does not if half of them are",
    silence("/a", 10, 13),
    silence("/a", 20, 23),
    inSpells([10, 12], [20, 22], [30, 32], [40, 42]),
    [silent(10, 13), silent(20, 23), { spells: 4 }],
  ],
]);
