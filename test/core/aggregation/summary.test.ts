// Tests the summary of a run: its counts, states, verdicts and accounting of agents.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { reservedTags } from "../../../node/core/aggregation/series-table.ts";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { DRAIN_MS } from "../../../node/core/limits.ts";
import type { MemberRecord, RunRecord } from "../../../node/core/records.ts";
import type { Snapshot } from "../../../node/metrics/results.ts";
import { compareSeries } from "../../../node/metrics/series/merge.ts";
import { NUMBERS_READ } from "../../../node/metrics/series/series.ts";
import { FAILURES } from "../../../node/metrics/series/series.ts";
import {
  member,
  membersOf,
  NOW,
  plan,
  point,
  runOf,
  scenarioTotals,
  sketch,
  snapshot,
  stepSeries,
  threshold,
  totals,
} from "../support.ts";

const RATE = 10;
const SECONDS = 10;
const END = NOW + SECONDS * 1000;
const RUN = runOf(plan(RATE, SECONDS), NOW);
const LIVING = [member("a"), member("b")];

function counted(of: string, scheduled: number, dropped: readonly number[] = [], done = true): Snapshot {
  const started = scheduled - dropped.reduce((sum, count) => sum + count, 0);
  const scenario = scenarioTotals({ scheduled, started, completed: started, dropped });
  return snapshot(of, 1, {
    done,
    totals: totals({ scenarios: [scenario], series: stepSeries([{ requests: started }]) }),
  });
}

const summary = (snapshots: Snapshot[], nowMs: number, run: RunRecord = RUN, members: MemberRecord[] = LIVING) =>
  summarise(run, membersOf(...members), snapshots, nowMs);

describe("counts", () => {
  it("scheduled = started + dropped + lost, over all agents", () => {
    const { iterations } = summary([counted("a", 50, [2, 3]), counted("b", 30)], END + 5000);
    assert.deepEqual(iterations, {
      scheduled: 100,
      started: 75,
      completed: 75,
      dropped: { late: 2, max_vus: 3 },
      lost: 20,
    });
  });

  it("a script's drops are the generator's as far as slow iterations cannot explain them", () => {
    const [scenario] = RUN.spec.plan.scenarios;
    const executor = { ...scenario.executor, preAllocatedVUs: 4, maxVUs: 4 };
    const run = runOf({ ...RUN.spec.plan, scenarios: [{ ...scenario, executor }] }, NOW);
    const dropsOf = (longestMs, completed) => {
      const busy = counted("a", 50, [0, 3]);
      Object.assign(busy.totals.scenarios[0], { completed, iterationDuration: sketch(100, longestMs) });
      return summary([busy, counted("b", 50)], END + 5000, run).iterations.dropped;
    };
    assert.deepEqual(dropsOf(340, 47), { late: 0, vus_elsewhere: 3 });
    assert.deepEqual(dropsOf(410, 47), { late: 0, max_vus: 1, vus_elsewhere: 2 });
    for (const drops of [dropsOf(2000, 47), dropsOf(340, 46)]) assert.deepEqual(drops, { late: 0, max_vus: 3 });
  });

  it("a script's drops are the generator's if one k6 would have sent over 5 % more with VUs as slow", () => {
    const [scenario] = RUN.spec.plan.scenarios;
    const executor = { ...scenario.executor, preAllocatedVUs: 4, maxVUs: 4 };
    const run = runOf({ ...RUN.spec.plan, scenarios: [{ ...scenario, executor }] }, NOW);
    const dropsOf = (each) => {
      const reports = ["a", "b"].map((member) => counted(member, 50, [0, each]));
      for (const { totals } of reports)
        totals.scenarios[0].iterationDuration = sketch(...new Array(50 - each).fill(450));
      return summary(reports, END + 5000, run).iterations.dropped;
    };
    // Five arrivals fall due during an iteration, so k6 sends 80 of the 100.
    assert.deepEqual(dropsOf(11), { late: 0, max_vus: 22 });
    assert.deepEqual(dropsOf(18), { late: 0, max_vus: 20, vus_elsewhere: 16 });
  });

  it("the numbers up to the highest that a script read are never used, as far as no iteration had them", () => {
    const { name } = RUN.spec.plan.scenarios[0];
    const unusedOf = (highest, nowMs, done) => {
      const reports = ["a", "b"].map((member) => counted(member, 50, [], done));
      const value = { type: "gauge", value: 0, atMs: 0, min: 0, max: highest };
      reports[1].totals.series = [
        { metric: NUMBERS_READ, tags: [{ name: "scenario", value: name, isReserved: true }], value },
      ];
      return summary(reports, nowMs).scenarios[name].unusedNumbers;
    };
    const ended = [99, 129].map((highest) => unusedOf(highest, END + 5000, true));
    assert.deepEqual([...ended, unusedOf(129, NOW + 5000, false)], [undefined, 30, undefined]);
  });

  it("nothing counts as lost while the run is running, because reports are up to a second apart", () => {
    const { iterations } = summary([counted("a", 20, [], false)], NOW + 5000);
    assert.deepEqual([iterations.scheduled, iterations.lost], [20, 0]);
  });

  it("a stopped run counts as lost only what was due before the stop", () => {
    const stopped = { ...RUN, control: { ...RUN.control, stopAtMs: NOW + 3000, stopReason: "stopped" as const } };
    const found = summary([counted("a", 15), counted("b", 10)], END, stopped);
    assert.deepEqual([found.iterations.scheduled, found.iterations.lost, found.durationSeconds], [30, 5, 3]);
  });

  it("without a single report everything is lost, and nothing divides by zero", () => {
    const found = summary([], END + 5000);
    assert.deepEqual([found.iterations.scheduled, found.iterations.lost, found.agents.coverage], [100, 100, 0]);
    assert.doesNotMatch(JSON.stringify(found), /null,"p\(|NaN/);
  });

  it("the request rate is based on the elapsed time of the run", () => {
    assert.equal(summary([counted("a", 40, [], false)], NOW + 4000).requests.rate, 10);
    assert.equal(summary([counted("a", 100)], END + 60_000).requests.rate, 10);
  });
});

describe("the generator's verdict", () => {
  const failing = (of: string, generator: number): Snapshot => {
    const errors = Object.entries({ generator, refused: 40 }).map(([kind, count]) => ({
      metric: FAILURES,
      tags: reservedTags({ kind, name: "hit", reason: "", status: "0" }),
      value: { type: "failures", count, sample: "" },
    }));
    const base = counted(of, 50);
    return { ...base, totals: { ...base.totals, series: [...errors, ...base.totals.series].sort(compareSeries) } };
  };

  it("is bottleneck when the generator ran out of ports or files, but not when the target refused connections", () => {
    assert.equal(summary([failing("a", 0), failing("b", 0)], END + 5000).generator.verdict, "ok");
    assert.equal(summary([failing("a", 1), failing("b", 0)], END + 5000).generator.verdict, "bottleneck");
  });
});

describe("the generator's per-second verdict", () => {
  const second = (index: number, verdict: "ok" | "strained" | "bottleneck") => ({
    ...point(index, 5),
    strained: verdict === "strained" ? 1 : 0,
    bottleneck: verdict === "bottleneck" ? 1 : 0,
  });
  const seconds = (of: string, ...verdicts: ("ok" | "strained" | "bottleneck")[]): Snapshot => ({
    ...counted(of, 50),
    points: Array.from({ length: 10 }, (_, index) => second(index, verdicts[index] ?? "ok")),
  });

  it("the series shows the verdict of the worst agent", () => {
    const { series } = summary(
      [seconds("a", "ok", "strained", "ok"), seconds("b", "ok", "bottleneck", "strained")],
      END + 5000,
    );
    assert.deepEqual(
      series.slice(0, 4).map(({ generator }) => generator),
      ["ok", "bottleneck", "strained", "ok"],
    );
  });

  const cases = [
    [[seconds("a", "strained"), seconds("b")], "ok"],
    [[seconds("a", "strained", "strained"), seconds("b")], "ok"],
    [[seconds("a", "bottleneck"), seconds("b")], "ok"],
    [[seconds("a", "bottleneck", "strained"), seconds("b")], "ok"],
    [[seconds("a", "bottleneck"), seconds("b", "bottleneck")], "bottleneck"],
  ] as const;
  cases.forEach(([snapshots, verdict], i) => {
    it(`the run's verdict is ${verdict}: only being a bottleneck in more than 5 % of agent seconds counts (${i + 1})`, () => {
      assert.equal(summary([...snapshots], END + 5000).generator.verdict, verdict);
    });
  });

  it("a bad second counts as one second even if other seconds are idle or intervals are longer than a second", () => {
    const idle = { ...second(0, "ok"), started: 0 };
    const pauses = Array.from({ length: 30 }, (_, index) =>
      index % 10 === 0 ? second(index, "ok") : { ...idle, index },
    );
    const long = Array.from({ length: 300 }, (_, index) => ({
      ...second(index, index < 30 ? "bottleneck" : "ok"),
      judged: 3,
    }));
    for (const [seconds, points] of [
      [30, [second(0, "bottleneck"), ...pauses.slice(1)]],
      [900, long],
    ] as const) {
      const run = runOf(plan(RATE, seconds), NOW);
      const found = summary([{ ...counted("a", RATE * seconds), points }], NOW + seconds * 1000 + 5000, run, [
        member("a"),
      ]);
      assert.equal(found.generator.verdict, "ok");
    }
  });

  it("seconds after the end of the run do not count", () => {
    const late: Snapshot = {
      ...counted("a", 100),
      points: [second(0, "ok"), second(10, "bottleneck"), second(11, "bottleneck")],
    };
    assert.equal(summary([late], END + 5000).generator.verdict, "ok");
  });
});

describe("states", () => {
  const waiting = runOf(plan(RATE, SECONDS), null);
  const stop = (run: RunRecord, stopAtMs: number, stopReason: "stopped" | "aborted") => ({
    ...run,
    control: { ...run.control, stopAtMs, stopReason },
  });
  const all = [counted("a", 50), counted("b", 50)];
  const open = [counted("a", 50), counted("b", 50, [], false)];
  const cases: readonly [string, RunRecord, Snapshot[], number, string, boolean, boolean][] = [
    ["waits for agents", waiting, [], NOW, "scheduled", false, false],
    ["was stopped while waiting", stop(waiting, NOW, "stopped"), [], NOW + 1, "stopped", false, true],
    ["has not begun", RUN, [], NOW - 1, "scheduled", false, false],
    ["is in progress", RUN, [], NOW + 1, "running", true, false],
    ["has ended with iterations in flight", RUN, open, END + 1, "running", true, false],
    ["has ended on all agents", RUN, all, END, "finished", true, true],
    ["has ended without a final report from one agent", RUN, open, END + 2000, "finished", true, true],
    ["was stopped", stop(RUN, NOW + 5, "stopped"), all, NOW + 6, "stopped", true, true],
    ["was aborted", stop(RUN, NOW + 5, "aborted"), all, NOW + 6, "aborted", true, true],
    ["was aborted with iterations in flight", stop(RUN, NOW + 5, "aborted"), open, NOW + 6, "running", true, false],
    ["was stopped before it began", stop(RUN, NOW - 5, "stopped"), [], NOW + 1, "stopped", false, true],
  ];
  for (const [name, run, snapshots, nowMs, state, begun, ended] of cases) {
    it(`a run that ${name} is ${state}`, () => {
      const found = summary(snapshots, nowMs, run);
      assert.deepEqual([found.state, found.startedAt !== null, found.endedAt !== null], [state, begun, ended]);
    });
  }

  it("a stopped run waits for iterations for the longest graceful stop, counted from the stop", () => {
    const of = (name: string, seconds: number, gracefulStopMs: number) => {
      const [scenario] = plan(RATE, seconds).scenarios;
      return { ...scenario!, name, gracefulStopMs };
    };
    const run = stop(
      runOf(plan(RATE, 60, { scenarios: [of("short", 10, 30_000), of("long", 60, 0)] }), NOW),
      NOW + 5000,
      "stopped",
    );
    for (const [afterMs, state] of [
      [36_999, "running"],
      [37_000, "stopped"],
    ] as const) {
      assert.equal(summary([counted("a", 50, [], false)], NOW + afterMs, run).state, state);
    }
  });

  it("a run does not wait for a lost member", () => {
    const members = [member("a"), member("b", { state: "lost", untilMs: NOW + 5000 })];
    assert.equal(summary(open, END, RUN, members).state, "finished");
  });

  it("a run waits for the last report of a member that has just left, for as long as draining may take", () => {
    for (const [snapshots, untilMs, state] of [
      [open, END - 1000, "running"],
      [all, END - 1000, "finished"],
      [open, END - DRAIN_MS, "finished"],
    ] as const) {
      const members = [member("a"), member("b", { state: "left", untilMs })];
      assert.equal(summary([...snapshots], END, RUN, members).state, state);
    }
  });
});

describe("agents", () => {
  it("coverage is the fraction of members with a share that reported", () => {
    const members = [
      member("a"),
      member("b"),
      member("crashed", { state: "lost", untilMs: NOW + 5000 }),
      member("left", { state: "left", untilMs: NOW + 1000 }),
      member("too-late", { fromMs: END + 1 }),
      member("gone-before", { state: "lost", untilMs: NOW - 1 }),
    ];
    const found = summary([counted("a", 1), counted("left", 1), counted("crashed", 1)], END + 5000, RUN, members);
    assert.deepEqual(found.agents, { planned: 4, reported: 3, lost: 2, coverage: 0.75 });
    assert.deepEqual(found.unreported, [{ agent: "b", afterSeconds: 0, maxSeconds: 10 }]);
  });

  it("a lost agent's results are missing from its last report on, also after its swarm has dissolved", () => {
    const last = { ...counted("crashed", 1), done: false, atMs: NOW + 4000 };
    const lost = member("crashed", { state: "lost", untilMs: NOW + 5500 });
    const unreported = (members) => summary([counted("a", 1), last], END + 60_000, RUN, members).unreported;
    assert.deepEqual(unreported([member("a"), lost]), [{ agent: "crashed", afterSeconds: 4, maxSeconds: 1.5 }]);
    assert.deepEqual(unreported([]), [{ agent: "crashed", afterSeconds: 4, maxSeconds: 6 }]);
  });

  it("a member without a final report is lost once the run has closed, even if no view has removed it", () => {
    const lost = (nowMs: number) => summary([counted("a", 1), counted("b", 1, [], false)], nowMs).agents.lost;
    assert.deepEqual([lost(END + 1000), lost(END + 5000)], [0, 1]);
  });

  it("an agent that reported is accounted for even if its record is forgotten", () => {
    assert.deepEqual(summary([counted("x", 1)], END, RUN, []).agents, {
      planned: 1,
      reported: 1,
      lost: 0,
      coverage: 1,
    });
  });

  it("a forgotten agent counts as lost if its final report never arrived", () => {
    const run = runOf(
      { ...RUN.spec.plan, scenarios: [{ ...RUN.spec.plan.scenarios[0], gracefulStopMs: 30_000 }] },
      NOW,
    );
    const reports = [{ ...counted("x", 1, [], false), atMs: END - 1000 }, counted("y", 1)];
    const found = [END, END + 2500, END + 60_000].map((nowMs) => summary(reports, nowMs, run, []));
    assert.deepEqual(
      found.map(({ state, agents }) => `${state} ${agents.lost}`),
      ["running 0", "finished 1", "finished 1"],
    );
  });
});

describe("verdicts and series", () => {
  const withThreshold = (expression: string) => ({
    ...RUN,
    spec: { ...RUN.spec, plan: { ...RUN.spec.plan, thresholds: [threshold(expression, "iterations")] } },
  });
  const verdicts: readonly [RunRecord, string][] = [
    [RUN, "none"],
    [withThreshold("count>9"), "pass"],
    [withThreshold("count>10"), "fail"],
  ];
  for (const [run, verdict] of verdicts) {
    it(`the thresholds give the verdict ${verdict}`, () =>
      assert.equal(summary([counted("a", 10)], END + 5000, run).verdict, verdict));
  }

  // Reports may be two seconds old, so they certainly cover only earlier work, and only of the agents that reported.
  const half = [counted("a", 50, [], false)];
  const both = [...half, counted("b", 0, [], false)];
  const early: readonly [string, Snapshot[], number, number, number][] = [
    ["half done", both, 5000, 0, 0.6],
    ["half done and was queried a second ago", both, 5000, 1000, 0.4],
    ["half done with one of two agents yet to report", half, 5000, 0, 0.1],
    ["done except for iterations in flight", both, 11_000, 0, 0.8],
    ["finished", both, 15_000, 0, 1],
  ];
  for (const [name, snapshots, atMs, askedMs, reportedFraction] of early) {
    it(`in a run that is ${name}, thresholds assume that ${reportedFraction} of all counts has been reported`, () => {
      const verdict = (count: number) => {
        const [run, nowMs] = [withThreshold(`count>=${count}`), NOW + atMs];
        return summarise(run, membersOf(...LIVING), snapshots, nowMs, undefined, nowMs - askedMs).verdict;
      };
      const maxCount = Math.floor(50 / reportedFraction);
      assert.deepEqual([verdict(maxCount), verdict(maxCount + 1)], ["pass", "fail"]);
    });
  }

  const pacing = (ms: number) => [
    snapshot("a", 1, {
      totals: totals({
        scenarios: [scenarioTotals({ scheduled: 100, started: 100, pacing: sketch(...Array(100).fill(ms)) })],
      }),
    }),
  ];
  const generators: readonly [string, Snapshot[], string][] = [
    ["nothing is dropped and pacing is on time", pacing(0.5), "ok"],
    ["nothing is dropped and pacing is a little late", pacing(5), "ok"],
    ["nothing is dropped but pacing is late", pacing(60), "strained"],
    ["iterations are dropped as late", [counted("a", 100, [5])], "bottleneck"],
    ["only a handful are dropped as late", [counted("a", 100, [4])], "ok"],
    ["a handful out of very few are dropped as late", [counted("a", 6, [4])], "bottleneck"],
    ["iterations are dropped because the plan limits VUs", [counted("a", 100, [0, 9])], "ok"],
    ["iterations are dropped for lack of connections", [counted("a", 100, [0, 0, 5])], "bottleneck"],
  ];
  for (const [name, snapshots, verdict] of generators) {
    it(`the generator's verdict is ${verdict} when ${name}`, () =>
      assert.equal(summary(snapshots, END).generator.verdict, verdict));
  }

  it("unmet is the rate of iterations that the agents themselves could not start", () => {
    const both = [counted("a", 70, [12, 9]), counted("b", 30, [3, 0, 5])];
    assert.equal(summary(both, END).generator.unmet, 2);
    assert.equal(summary(both, NOW + 4000).generator.unmet, 5);
    assert.equal(summary([], NOW - 1000).generator.unmet, 0, "before it begins");
  });

  it("the series counts members whether or not they start iterations, includes intervals without reports, and ends with the run", () => {
    const series = summary(
      [
        snapshot("a", 1, { points: [point(0, 4), point(1, 5)] }),
        snapshot("b", 1, { points: [point(1, 5), point(10, 1)] }),
      ],
      END + 5000,
    ).series;
    assert.deepEqual(
      series.map(({ t, started, target, agents }) => [t, started, target, agents]),
      [[0, 4, 10, 2], [1, 10, 10, 2], ...[2, 3, 4, 5, 6, 7, 8, 9].map((t) => [t, 0, 10, 2])],
    );
  });
});
