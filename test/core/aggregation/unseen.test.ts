// Tests when a threshold on a gauge of the target has seen too little of the run.

import { Readings } from "../../../node/core/aggregation/readings.ts";
import { unseenOf } from "../../../node/core/aggregation/unseen.ts";
import { READINGS } from "../../../node/metrics/series/observed.ts";
import { INTERNAL_PREFIX } from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { counter, gauge, trend } from "./recorded.ts";

const START_MS = 1_000_000;

/** By default, a query was read each second of a run of 100 s that has finished. `counts` are those of `READINGS`. */
function unseen({ got = 100, firstS = 0, lastS = 100, counts = {}, state = "finished", isQueried = true, ...rest }) {
  const { metric = isQueried ? "queue" : "target_cpu", intervalMs = 1000, plan, control } = rest;
  const threshold = { metric, isQueried };
  const tags = { gauge: metric };
  const values = [
    gauge(metric, {}, 1, 1, START_MS + 1000 * lastS),
    gauge(READINGS.at, tags, 1000 * firstS, 1000 * lastS),
    trend(INTERNAL_PREFIX + metric, {}, 1, got),
  ];
  const others = Object.entries({ ofEnd: 1, ...counts }).map(([name, sum]) => counter(READINGS[name], tags, sum));
  const run = {
    spec: { plan: { observe: { intervalMs }, thresholds: [threshold], ...plan } },
    control: { startAtMs: START_MS, ...control },
  };
  const readings = new Readings([...(got > 0 ? values : []), ...others]);
  return unseenOf(threshold, { run, readings, state, elapsedMs: 100_000 }).unseen;
}

const lacks = (missing, due) => ({ missing, due, end: undefined });
const END = { end: true };

cases("a query of a run that has finished", unseen, [
  ["may lack a tenth of its readings", { got: 90 }, undefined],
  ["may not lack more", { got: 89 }, lacks(11, 100)],
  ["gets nothing for readings after the load", { got: 90, counts: { late: 1 } }, lacks(11, 100)],
  ["needs the end of the run", { got: 101, counts: { ofEnd: 0 } }, { missing: 0, due: 100, end: true }],
  ["needs no readings of the warm-up", { got: 40, plan: { warmUpMs: 50_000 } }, lacks(10, 50)],
  ["needs none if the run only warmed up", { got: 0, counts: { ofEnd: 0 }, plan: { warmUpMs: 100_000 } }, undefined],
  ["may be NaN until its first value", { got: 40, firstS: 50, counts: { notANumber: 50 } }, lacks(10, 50)],
  ["may not be NaN after it", { got: 40, firstS: 10, counts: { notANumber: 50 } }, lacks(50, 90)],
  ["may not fail until its first value", { got: 50, firstS: 50 }, lacks(50, 100)],
  [
    "may be NaN from the warm-up's end until its first value",
    { got: 10, firstS: 60, counts: { notANumber: 30 }, plan: { warmUpMs: 50_000 } },
    lacks(30, 40),
  ],
  ["is not judged if the run observes nothing", { got: 0, plan: { observe: undefined } }, undefined],
  ["is not awaited after a stop", { counts: { ofEnd: 0 }, control: { stopReason: "stopped" } }, undefined],
]);

cases("a scraped gauge", (change) => unseen({ isQueried: false, ...change }), [
  ["is not due in the first and the last interval", { got: 50 }, lacks(48, 98)],
  ["is not due while a slow scrape goes on", { got: 50, counts: { spanned: 7.5 } }, lacks(40, 90)],
  ["needs no mark of the end", { counts: { ofEnd: 0 } }, undefined],
  [
    "needs none beside a query either",
    { counts: { ofEnd: 0 }, plan: { thresholds: [{ metric: "queue", isQueried: true }] } },
    undefined,
  ],
  ["is blind after 10 s without a value", { lastS: 90 }, END],
  ["is not blind sooner", { lastS: 90.1 }, undefined],
  ["is blind after three long intervals", { lastS: 85, intervalMs: 5000 }, END],
  ["is not blind after fewer", { lastS: 85.1, intervalMs: 5000 }, undefined],
  ["is not blind for the time of the warm-up", { got: 0, state: "running", plan: { warmUpMs: 91_000 } }, undefined],
  ["is a metric of the target", { got: 0, metric: "http_reqs" }, undefined],
]);

cases("a query of a run that has not finished", (change) => unseen({ state: "running", ...change }), [
  ["may still get its missing readings", { got: 10 }, undefined],
  ["says that it is blind now", { lastS: 90 }, END],
  ["is blind if it never had a value", { got: 0 }, { missing: 100, end: true }],
  ["is not blind while it has only been NaN", { got: 0, counts: { notANumber: 95 } }, undefined],
  ["says so if that has aborted the run", { lastS: 90, state: "aborted", control: { abort: { cause: "blind" } } }, END],
  ["does not if something else has ended the run", { lastS: 90, state: "stopped" }, undefined],
]);
