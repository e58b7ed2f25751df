// Tests how the load that no agent has reported is divided among the periods that can account for it.

import { arrivalsIn, fractionOf, lostLoadOf } from "../../../node/core/aggregation/lost-load.ts";
import { cases } from "../../support/cases.ts";
import { arrivals, constantVus, FIXED, inputOf, period, span } from "./recorded.ts";

const agents = (kind, count, fromS = 10, untilS = 12, facts = {}) => period(kind, fromS, untilS, { count, ...facts });
const waiting = (fromS, untilS) =>
  period("renewal", 0, 60, { wait: { ...span(fromS, untilS), after: agents("no_quorum", 1) } });

cases("the part of the load that a period's agents had, of four", (one) => fractionOf(one, inputOf()), [
  ...["agent_lost", "no_quorum", "overloaded", "unreachable"].map((kind) => [
    `is their share for ${kind}`,
    agents(kind, 1),
    0.25,
  ]),
  ["is at most all", agents("agent_lost", 5), 1],
  ["is all if no agent had a quorum", agents("no_quorum", 2, 10, 12, { total: true }), 1],
  ["is all if the agents are unknown", agents("overloaded", undefined), 1],
  ["is all if the count is one of requests", agents("errors", 1), 1],
  ["is that of the agents that waited for a renewal", waiting(10, 12), 0.25],
  ["is all for another renewal", agents("renewal", 1), 1],
]);

const starting = (executor, startS) => ({ executor, startTimeMs: 1000 * startS });

cases("the planned arrivals", (one, options) => arrivalsIn(one, inputOf([], options)), [
  ["follow the rate", span(10, 12), 200],
  ["end at the present", span(10, 40), { seconds: 20, executor: arrivals(100) }, 1000],
  [
    "add up the scenarios from their starts, without those of VUs",
    span(10, 20),
    { scenarios: [starting(arrivals(10), 0), starting(arrivals(1), 15), starting(constantVus(5), 0)] },
    105,
  ],
]);

const missed = (periods, lost, options) =>
  lostLoadOf(periods, [], inputOf([], { lost, ...options })).map(({ missedIterations }) => missedIterations);

/** A period may take twice its estimate, which is its agents' part of one arrival and those from a second before it to one after. */
const MANY = 100_000;

cases("lost iterations", missed, [
  ["belong to a lost agent", [agents("agent_lost", 1)], 80, [80]],
  ["are none if none were lost", [agents("agent_lost", 1)], 0, [0]],
  [
    "are divided by the load that the agents had",
    [agents("agent_lost", 1), agents("agent_lost", 3, 30, 32)],
    80,
    [20, 60],
  ],
  [
    "are divided into whole parts that add up",
    [10, 20, 30].map((atS) => agents("agent_lost", 1, atS, atS + 2)),
    10,
    [3, 4, 3],
  ],
  ["belong to a pause", [agents("overloaded", 1, 10, 12, { detail: "paused" })], 80, [80]],
  ["do not belong to a busy agent or to a limit of VUs", [agents("overloaded", 1), period("vu_limit", 10, 12)], 80, []],
  ["are at most twice the period's load", [agents("agent_lost", 2)], MANY, [401]],
  ["have no limit if they are fixed", [agents("agent_lost", 2)], MANY, { executor: FIXED }, [MANY]],
  ["end after 8 s for a minority, which is taken over", [agents("no_quorum", 1, 10, 40)], MANY, [501]],
  ["end sooner if the minority comes back", [agents("no_quorum", 1)], MANY, [201]],
  ["go on for half of the agents", [agents("no_quorum", 2, 10, 40)], MANY, [3201]],
  ["go on until a lost agent is removed", [agents("agent_lost", 1, 10, 40)], MANY, [1601]],
  ["are only those of its wait for a renewal", [waiting(10, 12)], MANY, [101]],
]);

/** The run has `vus` VUs, of which `lostVus` are missing in each second of `lost`. */
function vuSeconds(periods, lost, { vus = 40, lostVus = 10, dropped = [], seconds = 60 } = {}) {
  const lengthsMs = Array.from({ length: Math.ceil(seconds) }, (_, i) => 1000 * Math.min(1, seconds - i));
  const vuLedger = {
    plannedMs: lengthsMs.map((ms) => vus * ms),
    lostMs: lengthsMs.map((ms, i) => (i >= lost[0] && i < lost[1] ? lostVus * ms : 0)),
  };
  const input = inputOf([], { executor: constantVus(vus), vuLedger, seconds });
  return lostLoadOf(periods, dropped, input).flatMap(({ missedVuSeconds }) => missedVuSeconds ?? []);
}

const ONE_LOST = agents("agent_lost", 1);
const dropping = (cost) => ({ dropped: [{ period: period("no_answer", 10, 12), ...cost }] });

cases("lost VU time", vuSeconds, [
  ["belongs to a period from a second before it until the takeover", [ONE_LOST], [0, 60], [80]],
  ["does not belong to a period at another time", [ONE_LOST], [30, 40], [0]],
  ["is divided by the VUs that the agents had", [ONE_LOST, agents("no_quorum", 3)], [10, 12], [5, 15]],
  ["is divided by the time of each period", [ONE_LOST, agents("no_quorum", 1, 30, 32)], [14, 31], [30, 20]],
  ["is at most twice that of the agents", [ONE_LOST], [10, 11], { lostVus: 40 }, [20]],
  ["may be that of the only VU", [ONE_LOST], [10, 12], { vus: 1, lostVus: 1 }, [2]],
  ["counts the VUs of a short last interval in full", [ONE_LOST], [10, 11], { lostVus: 40, seconds: 10.25 }, [10]],
  ["belongs only to the wait of a renewal", [waiting(10, 12)], [0, 60], [80]],
  ["belongs to a period in which an agent had no room", [], [10, 12], dropping({ missedIterations: 1 }), [20]],
  ["does not belong to one that only lacked VUs", [], [10, 12], dropping({ missedIterations: 1, withoutVu: 1 }), []],
  ["does not belong to one that dropped nothing", [], [10, 12], dropping({ missedIterations: 0 }), []],
]);
