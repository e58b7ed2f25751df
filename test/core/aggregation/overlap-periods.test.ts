// Tests the periods in which other runs were active, and which shortages are put down to them.

import { overlapPeriodsOf } from "../../../node/core/aggregation/overlap-periods.ts";
import { OVERLAPS } from "../../../node/metrics/series/other-runs.ts";
import { PER_SECOND } from "../../../node/metrics/series/per-second.ts";
import { ORIGINS, OTHER } from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { counter, gauge, inputOf, period, perSecond, span } from "./recorded.ts";

const active = (run, fromS, untilS, tags) => gauge(OVERLAPS, { run, ...tags }, 1000 * fromS, 1000 * untilS);
const taken = (key, fromS, untilS) => perSecond(PER_SECOND.taken, fromS, untilS, 1, key);

cases("another run", (series, options) => overlapPeriodsOf(inputOf(series, options), []).overlaps, [
  [
    "has one period for all its reports, with its owner",
    [active("r", 10, 20, { owner: "ann" }), active("r", 15, 30)],
    [
      period("overlap", 10, 30, {
        names: ["r"],
        owner: "ann",
        share: 0,
        ongoing: false,
        sameTarget: undefined,
        took: undefined,
      }),
    ],
  ],
  ["is cut to this run", [active("r", -5, 70)], [{ ...span(0, 60), ongoing: true, owner: undefined }]],
  ["has no length if it began after the end", [active("r", 61, 70)], [span(61, 61)]],
  ["has no name if there were too many", [active(OTHER, 10, 20)], [{ names: undefined }]],
  [
    "may have the plan's target among others",
    [active("r", 10, 20), active("r", 10, 20, { target: "shop.test:80" })],
    [{ sameTarget: true }],
  ],
  [
    "may have a target that a script asked",
    [active("r", 10, 20, { target: "api.test:443" }), counter(ORIGINS, { origin: "https://api.test" }, 1)],
    [{ sameTarget: true }],
  ],
  [
    "has another target on another port",
    [active("r", 10, 20, { target: "shop.test:81" })],
    [{ sameTarget: undefined }],
  ],
  [
    "does not share a target that is unknown",
    [active("r", 10, 20)],
    { plan: { targets: ["*"] } },
    [{ sameTarget: undefined }],
  ],
  ["took the CPU if it had it for half of the run", [active("r", 0, 60), taken("cpu r", 0, 30)], [{ took: ["cpu"] }]],
  [
    "took none if it had it for less",
    [active("r", 0, 60), taken("cpu r", 0, 29)],
    { errors: { generator: 1 } },
    [{ took: undefined }],
  ],
  [
    "took memory if requests were given up",
    [active("r", 0, 60), taken("memory r", 0, 1)],
    { errors: { generator: 1 } },
    [{ took: ["memory"] }],
  ],
  ["took none if nothing was given up", [active("r", 0, 60), taken("memory r", 0, 60)], [{ took: undefined }]],
  [
    "ranks by its target, then by what it took, then by its length",
    [
      active("a", 0, 5),
      active("b", 10, 40),
      active("c", 0, 2),
      taken("cpu c", 0, 60),
      active("d", 0, 1, { target: "shop.test:80" }),
    ],
    ["d", "c", "b", "a"].map((run) => ({ names: [run] })),
  ],
]);

const short = (detail, untilS = 20) => period("overloaded", 10, untilS, { detail });

cases(
  "a shortage from 10 s to 20 s is caused by another run",
  (one, seconds) => {
    const { overlaps, causedBy } = overlapPeriodsOf(inputOf([active("r", 0, 60), seconds]), [one]);
    return [causedBy.get(one), ...(overlaps[0].took ?? [])].filter(Boolean);
  },
  [
    ["that had the CPU for half of it", short(), taken("cpu r", 12, 17), ["r", "cpu"]],
    ["but not for less", short(), taken("cpu r", 12, 16), []],
    ["counting the second before", short(), taken("cpu r", 9, 14), ["r", "cpu"]],
    ["but not the one before that", short(), taken("cpu r", 8, 13), []],
    ["counting the second after", short(), taken("cpu r", 16, 21), ["r", "cpu"]],
    ["but not the one after that", short(), taken("cpu r", 17, 22), []],
    ["but not one without a length at another time", short(undefined, 10), taken("cpu r", 30, 31), []],
    ["that had the connections", short("no_connection"), taken("connections r", 10, 20), ["r", "connections"]],
    ["but not by one that had another resource", short(), taken("memory r", 10, 20), []],
    ["nor if it was a pause", short("paused"), taken("cpu r", 10, 20), []],
    ["nor if an agent was lost", period("agent_lost", 10, 20), taken("cpu r", 10, 20), []],
    ["nor by a run that took nothing itself", short(), taken("cpu q", 10, 20), []],
  ],
);
