// Tests the periods of lost agents, a missing quorum and shortages, and to which period each dropped iteration belongs.

import { absencesOf, shortagesOf } from "../../../node/core/aggregation/generator-periods.ts";
import { cases } from "../../support/cases.ts";
import { drops, inputOf, inState, lostAt, period, span } from "./recorded.ts";

cases("lost agents", (unreported, options) => absencesOf(inputOf([], { unreported, ...options })), [
  [
    "are dated half a second after their last report",
    [lostAt("a", 10)],
    [period("agent_lost", 10.5, 13, { names: ["a"], count: 1, ongoing: false })],
  ],
  ["are dated halfway if they were removed sooner", [lostAt("a", 10, 0.5)], [span(10.25, 10.5)]],
  [
    "are one period within 2 s, until the last removal",
    [lostAt("a", 11.9, 1), lostAt("b", 10)],
    [{ ...span(10.5, 13), names: ["b", "a"], count: 2 }],
  ],
  ["are named in order if they were lost at once", [lostAt("b", 10), lostAt("a", 10)], [{ names: ["a", "b"] }]],
  [
    "are two periods 2 s after the first",
    [lostAt("a", 10), lostAt("b", 11), lostAt("c", 12)],
    [{ count: 2 }, { names: ["c"] }],
  ],
  [
    "are missed until the end if their zone is empty",
    [lostAt("a", 10)],
    { hasEmptyZone: true },
    [{ ...span(10.5, 60), ongoing: true }],
  ],
]);

const cutOff = (...members) => inState("noLease", 10, 20, members);

cases("a missing quorum", (series, options) => absencesOf(inputOf(series, options)).at(-1), [
  [
    "names a minority",
    [cutOff("b", "a")],
    { members: 5 },
    period("no_quorum", 10, 20, { count: 2, names: ["A", "B"], total: undefined }),
  ],
  ["is total for half of the agents", [cutOff("a", "b")], { count: 2, total: true, names: undefined }],
  ["is total with the agents lost then", [cutOff("a")], { unreported: [lostAt("b", 10)] }, { count: 1, total: true }],
  ["is not total with agents lost before", [cutOff("a")], { unreported: [lostAt("b", 5)] }, { total: undefined }],
  [
    "names nobody if agents took turns",
    [inState("noLease", 10, 15), inState("noLease", 15, 20, ["b"])],
    { count: 1, names: [] },
  ],
]);

const shortages = (series, others = []) => shortagesOf(inputOf(series), others).shortages;
const overloaded = (fromS, untilS, facts) => period("overloaded", fromS, untilS, facts);
const BUSY = inState("busy", 10, 15);

cases("a shortage", shortages, [
  [
    "of CPU names its agents",
    [BUSY],
    [overloaded(10, 15, { names: ["A"], count: 1, isEvident: true, detail: undefined })],
  ],
  [
    "is a pause if most of its signs are",
    [BUSY, inState("paused", 10, 16, ["b"])],
    [{ detail: "paused", names: ["B"] }],
  ],
  ["is no pause if half of them are", [BUSY, inState("paused", 10, 15, ["b"])], [{ detail: undefined, names: ["A"] }]],
  ["begins when the generator fell behind", [inState("behind", 7, 10), BUSY], [span(7, 15)]],
  ["does not begin with an earlier time behind", [inState("behind", 5, 9), BUSY], [span(10, 15)]],
  ["does not begin before a pause", [inState("behind", 7, 10), inState("paused", 10, 15)], [span(10, 15)]],
  [
    "does not begin within the one before",
    [inState("behind", 0, 30), BUSY, inState("busy", 20, 25)],
    [span(0, 15), span(15, 25)],
  ],
  [
    "is evident from ten late iterations",
    [drops("late", 10, 12, 5)],
    [overloaded(10, 12, { isEvident: true, count: undefined })],
  ],
  ["is not evident from nine", [drops("late", 10, 13, 3)], [{ isEvident: false }]],
  [
    "of connections is evident",
    [drops("no_connection", 10, 11, 1)],
    [overloaded(10, 11, { detail: "no_connection", isEvident: true })],
  ],
  [
    "of VUs has its most frequent reason",
    [drops("max_vus", 10, 12, 1), drops("vus_elsewhere", 12, 15, 1)],
    [period("vu_limit", 10, 15, { detail: "vus_elsewhere" })],
  ],
  [
    "of VUs is put down to maxVUs in a tie",
    [drops("max_vus", 10, 12, 1), drops("vus_elsewhere", 10, 12, 1)],
    [{ detail: "max_vus" }],
  ],
  ["is not made by a stop", [drops("stopped", 10, 12, 50)], []],
]);

/** Returns the sum of one field of the costs for each kind of period that has any. */
function costsByKind(series, others, field = "missedIterations") {
  const sums = new Map();
  for (const cost of shortagesOf(inputOf(series), others).costs)
    if (cost[field]) sums.set(cost.period.kind, (sums.get(cost.period.kind) ?? 0) + cost[field]);
  return [...sums].map(([kind, count]) => `${kind} ${count}`).sort();
}

const during = (kind, facts) => period(kind, 10, 20, facts);

/** Each row says whether a period gets the drops for lack of VUs, those for lack of connections, and the late ones. */
const WAITS = [true, true, false];
const WITHHOLDS = [true, false, true];
const NONE = [false, false, false];

cases(
  "the drops during a period belong to it",
  (cause) =>
    ["max_vus", "no_connection", "late"].map(
      (reason) => costsByKind([drops(reason, 12, 15, 10)], [cause])[0] === `${cause.kind} 30`,
    ),
  [
    ["if the target did not answer", during("no_answer"), WAITS],
    ["if it was slow", during("slow", { slowMs: 1000 }), WAITS],
    ["if it slowed down", during("slowing", { slowMs: 1000 }), WAITS],
    ["if requests timed out", during("errors", { detail: "timeout" }), WAITS],
    ["if a gateway timed out", during("errors", { detail: "status 504" }), WAITS],
    ["if a status came after a long wait", during("errors", { detail: "status 503", hasWaited: true }), WAITS],
    ["but not if it came at once", during("errors", { detail: "status 503", hasWaited: false }), NONE],
    ["if some agents' requests hung", during("unreachable"), WAITS],
    ["if they timed out", during("unreachable", { detail: "timeout" }), WAITS],
    ["but not if they were refused", during("unreachable", { detail: "refused" }), NONE],
    ["if an agent was lost", during("agent_lost"), WITHHOLDS],
    ["if agents had no quorum", during("no_quorum"), WITHHOLDS],
    ["if load waited for a renewal", during("renewal", { wait: span(10, 15) }), WITHHOLDS],
    ["but not if a renewal was only late", during("renewal"), NONE],
  ],
);

const noVu = (fromS, untilS) => drops("max_vus", fromS, untilS, 1);
const FROZEN = during("no_answer");

cases("a period from 10 s to 20 s gets", costsByKind, [
  ["the drops that begin a second before it", [noVu(9, 15)], [FROZEN], ["no_answer 6"]],
  ["none of those that began earlier", [noVu(8, 15)], [FROZEN], ["vu_limit 7"]],
  ["those of 3 s after it", [noVu(10, 30)], [FROZEN], ["no_answer 13", "vu_limit 7"]],
  [
    "those of a second whose middle that reaches",
    [noVu(10, 30)],
    [period("no_answer", 10, 20.5)],
    ["no_answer 14", "vu_limit 6"],
  ],
  [
    "none of a second whose middle it misses",
    [noVu(10, 30)],
    [period("no_answer", 10, 20.4)],
    ["no_answer 13", "vu_limit 7"],
  ],
  ["those until its last slow answer", [noVu(10, 30)], [during("slow", { slowMs: 2000 })], ["slow 15", "vu_limit 5"]],
  [
    "those until a lost agent's lease has ended",
    [noVu(10, 30)],
    [during("agent_lost")],
    ["agent_lost 18", "vu_limit 2"],
  ],
  [
    "only those of its wait for a renewal",
    [noVu(10, 30)],
    [during("renewal", { wait: span(10, 12) })],
    ["renewal 5", "vu_limit 15"],
  ],
  ["drops with a gap between them", [noVu(10, 12), noVu(13, 15)], [FROZEN], ["no_answer 4"]],
  [
    "no late iterations of a busy second, or of the one before",
    [BUSY, drops("late", 9, 17, 1)],
    [during("agent_lost")],
    ["agent_lost 2", "overloaded 6"],
  ],
]);

cases("iterations without a VU", costsByKind, [
  ["belong to an evident overload", [BUSY, noVu(10, 15)], [], ["overloaded 5"]],
  [
    "do not belong to a few late iterations",
    [drops("late", 10, 15, 1), noVu(10, 15)],
    [],
    ["overloaded 5", "vu_limit 5"],
  ],
  ["belong to the target before the generator", [BUSY, noVu(10, 15)], [FROZEN], ["no_answer 5"]],
  [
    "are counted apart from the other drops",
    [noVu(10, 30), drops("no_connection", 10, 40, 1)],
    [FROZEN],
    "withoutVu",
    ["no_answer 13", "vu_limit 7"],
  ],
]);
