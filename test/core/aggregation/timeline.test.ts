// Tests which of the periods that the detectors find reach the summary, with which side, share and cost.

import { timelineOf } from "../../../node/core/aggregation/timeline.ts";
import { OVERLAPS } from "../../../node/metrics/series/other-runs.ts";
import { PER_SECOND } from "../../../node/metrics/series/per-second.ts";
import { cases } from "../../support/cases.ts";
import { answers, constantVus, drops, failures, gauge, inputOf, inState, lostAt } from "./recorded.ts";
import { perSecond, silence, slowed, trouble } from "./recorded.ts";

const summarised = (series, options = {}) => timelineOf(inputOf(series, options), options.ownDelayMs ?? 0);
const told = (series, options) => summarised(series, options).timeline;
const kindsOf = (series, options) => told(series, options).map(({ kind }) => kind);
const other = (run, fromS, untilS, tags) => gauge(OVERLAPS, { run, ...tags }, 1000 * fromS, 1000 * untilS);
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const UNREACHABLE = [answers("/a", 0, 60, 30), trouble("a", 10, 20)];
const RISE = times(12, (i) => answers("/a", 5 * i, 5 * i + 5, 20, 2 ** (4 + Math.floor(i / 1.5) / 2)));

cases("a period has its side and its facts", told, [
  ["none in a healthy run", [], []],
  [
    "no answer",
    [silence("/a", 10.04, 20.26)],
    [{ side: "target", atSeconds: 10, seconds: 10.2, outage: true, share: 0.5, isOfOneThread: undefined }],
  ],
  [
    "errors, without the facts that are false",
    [failures("reset", 10, 20, 50), failures("dns", 10, 20, 25)],
    [
      {
        side: "target",
        detail: "reset",
        otherDetails: ["dns"],
        count: 750,
        share: 0.429,
        names: ["/a"],
        outage: undefined,
        ongoing: undefined,
        missedIterations: undefined,
      },
    ],
  ],
  [
    "errors of all requests",
    [failures("reset", 50, 60, 50)],
    { down: [50, 60] },
    [{ total: true, ongoing: true, names: undefined }],
  ],
  ["slow answers", [slowed("/a", 10, 20)], [{ kind: "slow", side: "target", slowMs: 1000, usualMs: 16 }]],
  ["a steady rise", [RISE], [{ kind: "slowing", side: "target" }]],
  [
    "an agent that cannot reach the target",
    [UNREACHABLE, failures("refused", 10, 20, 10)],
    [{ kind: "unreachable", side: "generator" }],
  ],
  [
    "a lost agent, with its part of that time's load",
    [],
    { unreported: [lostAt("a", 10, 2.5)], lost: 30 },
    [{ side: "generator", missedIterations: 30, share: 0.15 }],
  ],
  [
    "the same in an active run, with the agent's part",
    [],
    { unreported: [lostAt("a", 10)], lost: 30, isFinal: false },
    [{ share: 0.25 }],
  ],
  ["the same with VUs", [], { unreported: [lostAt("a", 10)], executor: constantVus(4) }, [{ share: 0.25 }]],
  [
    "ten of eleven lost agents",
    [],
    { unreported: times(11, (i) => lostAt(`${i}`, 10 + i / 10)) },
    [{ count: 11, names: times(10, String) }],
  ],
  ["a missing quorum", [inState("noLease", 10, 20)], [{ kind: "no_quorum", side: "generator" }]],
  [
    "a limit of VUs, whose share is at most all",
    [drops("max_vus", 10, 12, 150)],
    [{ side: "test", missedIterations: 300, withoutVu: 300, share: 1 }],
  ],
  [
    "a renewal, which takes its errors from the target",
    [inState("overdue", 10, 20), failures("status 401", 10, 20, 50)],
    [{ kind: "renewal", side: "test" }],
  ],
  [
    "another run and the overload that it caused",
    [
      other("r", 5, 30, { owner: "ann", target: "shop.test:80" }),
      perSecond(PER_SECOND.taken, 10, 20, 1, "cpu r"),
      inState("busy", 10, 20),
    ],
    [
      { side: "other_run", owner: "ann", sameTarget: true, took: ["cpu"], causedBy: undefined },
      { kind: "overloaded", side: "generator", causedBy: "r" },
    ],
  ],
]);

const vuLedger = (lostMs) => ({
  plannedMs: times(60, () => 100_000),
  lostMs: times(60, (i) => (i === 10 ? lostMs : 0)),
});

cases("a period of the generator or the test is told", kindsOf, [
  ["if agents were busy for 3 s", [inState("busy", 10, 13)], ["overloaded"]],
  ["but not for 2 s", [inState("busy", 10, 12)], []],
  ["nor for a few late iterations", [drops("late", 10, 15, 1)], []],
  ["if the quorum was missing for 6 s", [inState("noLease", 10, 16)], ["no_quorum"]],
  ["but not for 5 s", [inState("noLease", 10, 15)], []],
  ["if VUs were lacking for 3 s", [drops("max_vus", 10, 13, 1)], ["vu_limit"]],
  ["but not if they were for 2 s", [drops("max_vus", 10, 12, 1)], []],
  ["if a renewal was late for 4 s", [inState("overdue", 10, 13)], ["renewal"]],
  ["but not if it was for 3 s", [inState("overdue", 10, 12)], []],
  [
    "if a short delay of a renewal cost a request",
    [inState("overdue", 10, 11), failures("status 401", 10, 11, 1)],
    ["renewal"],
  ],
  ["if load waited for it", [inState("noLease", 8, 10), inState("overdue", 10, 11)], ["renewal"]],
  ["if an agent was lost, however briefly", [], { unreported: [lostAt("a", 10, 0.2)] }, ["agent_lost"]],
  ["if over 0.1 % of the iterations are missing", [drops("late", 10, 11, 7)], ["overloaded"]],
  ["but not if 0.1 % are", [drops("late", 10, 11, 6)], []],
  [
    "if they are missing in several periods together",
    [drops("late", 10, 11, 4), drops("late", 20, 21, 3)],
    ["overloaded", "overloaded"],
  ],
  ["but not if those are of different sides", [drops("late", 10, 11, 4), drops("max_vus", 20, 21, 3)], []],
  ["but not one that cost nothing beside them", [drops("late", 10, 11, 7), inState("busy", 20, 21)], ["overloaded"]],
  [
    "if over 0.1 % of the VU time is missing",
    [inState("paused", 10, 11)],
    { vuLedger: vuLedger(6100) },
    ["overloaded"],
  ],
  ["but not if 0.1 % of it is", [inState("paused", 10, 11)], { vuLedger: vuLedger(6000) }, []],
]);

const warmUp = (seconds) => ({ plan: { warmUpMs: 1000 * seconds } });
const BUSY = inState("busy", 9, 21);
const SLOW = slowed("/a", 10, 20);

cases("a period of the target is told", kindsOf, [
  ["if it outlasts the warm-up", [silence("/a", 10, 20)], warmUp(19.9), ["no_answer"]],
  ["but not if it ends with it", [silence("/a", 10, 20)], warmUp(20), []],
  ["unless it has cost load", [silence("/a", 10, 20), drops("max_vus", 15, 16, 1)], warmUp(20), ["no_answer"]],
  [
    "but not if an overloaded generator may have added half of the excess",
    [BUSY, SLOW],
    { ownDelayMs: 492 },
    ["overloaded"],
  ],
  [
    "nor if it was overloaded later too",
    [BUSY, inState("busy", 40, 50), SLOW],
    { ownDelayMs: 492 },
    ["overloaded", "overloaded"],
  ],
  ["if it added less", [BUSY, SLOW], { ownDelayMs: 491 }, ["overloaded", "slow"]],
  [
    "if it was overloaded for only half of the time",
    [inState("busy", 9, 15), SLOW],
    { ownDelayMs: 999 },
    ["overloaded", "slow"],
  ],
  ["if only VUs were lacking", [drops("max_vus", 5, 21, 1), SLOW], { ownDelayMs: 999 }, ["vu_limit", "slow"]],
  [
    "if it has errors, whatever the generator did",
    [BUSY, failures("reset", 10, 20, 50)],
    { ownDelayMs: 999 },
    ["overloaded", "errors"],
  ],
  ["if it is a silence, whatever the generator did", [BUSY, silence("/a", 10, 20)], ["overloaded", "no_answer"]],
  ["but not the late answers of an overloaded agent", [BUSY, UNREACHABLE], ["overloaded"]],
  [
    "unless that agent was refused",
    [BUSY, UNREACHABLE, failures("refused", 10, 20, 10)],
    ["overloaded", "unreachable"],
  ],
]);

/** Returns periods of 3 s without a free VU. The earlier ones have cost more. */
const limits = (count) => times(count, (i) => drops("max_vus", 6 * i, 6 * i + 3, 99 - i));

cases(
  "a summary keeps",
  (series, seconds) => {
    const { timeline, timelineOmitted, outages } = summarised(series, { seconds });
    return {
      count: timeline.length,
      lastAt: timeline.at(-1).atSeconds,
      timelineOmitted,
      outages: outages?.map((one) => one.atSeconds),
    };
  },
  [
    ["50 periods", limits(50), 400, { count: 50, timelineOmitted: undefined, outages: undefined }],
    ["the 50 most serious, and counts the others", limits(52), 400, { count: 50, lastAt: 294, timelineOmitted: 2 }],
    ["what is going on now", limits(51), 303, { count: 50, lastAt: 300, timelineOmitted: 1 }],
    ["another run before any other period", [limits(50), other("r", 350, 351)], 400, { count: 50, lastAt: 350 }],
    ["20 other runs", times(21, (i) => other(`r${i}`, 1, 2)), 60, { count: 20, timelineOmitted: 1 }],
    [
      "the 20 longest outages in their order",
      times(21, (i) => silence("/a", 10 * i, 10 * i + 3 + i / 10)),
      400,
      { outages: times(20, (i) => 10 * i + 10) },
    ],
  ],
);

cases("an outage", (series, options) => summarised(series, options).outages, [
  [
    "names its endpoints",
    [silence("/a", 10, 20)],
    [{ atSeconds: 10, seconds: 10, endpoints: ["/a"], total: undefined, ongoing: undefined }],
  ],
  [
    "may be total and go on",
    [failures("reset", 50, 60, 50)],
    { down: [50, 60] },
    [{ total: true, ongoing: true, endpoints: undefined }],
  ],
]);
