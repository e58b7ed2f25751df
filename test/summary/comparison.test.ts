// Two runs are different where they are, and rarely where they are not.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import { type Change, compare } from "../../node/summary/comparison.ts";
import { fullSummary } from "./summaries.ts";

/** Lehmer's generator: the same runs at every test. */
let state = 1;
function chance(): number {
  state = (state * 48_271) % 2_147_483_647;
  return state / 2_147_483_647;
}

const normal = (): number => Math.sqrt(-2 * Math.log(chance())) * Math.cos(2 * Math.PI * chance());

interface Made {
  readonly seconds: number;
  /** Median of the durations. */
  readonly ms: number;
  /** Requests and failures, in all. */
  readonly total?: number;
  readonly failed?: number;
  /** Part of the seconds in which everything takes ten times as long, or fails. */
  readonly pauses?: number;
  readonly bursts?: number;
}

/** Of log-normal durations, 100 a second, where each second resembles the one before it. */
function madeRun({ seconds, ms, total = seconds * 100, failed = 0, pauses = 0, bursts = 0 }: Made): Summary {
  const quantile = (sorted: readonly number[], p: number): number => sorted[Math.floor(p * sorted.length)]!;
  let drift = 0;
  const all: number[] = [];
  const series = Array.from({ length: seconds }, (_, t) => {
    drift = 0.5 * drift + 0.04 * normal();
    // The first half is a ramp, on which everything is slower by the second.
    const level = ms * Math.exp(drift) * (1 + Math.min(t / seconds, 0.5)) * (chance() < pauses ? 10 : 1);
    const durations = Array.from({ length: 100 }, () => level * Math.exp(0.4 * normal())).sort((a, b) => a - b);
    all.push(...durations);
    return {
      t,
      target: 100,
      started: 100,
      failed: chance() < bursts ? 100 : 0,
      p50: quantile(durations, 0.5),
      p95: quantile(durations, 0.95),
      p99: quantile(durations, 0.99),
      agents: 1,
    };
  });
  all.sort((a, b) => a - b);
  const full = fullSummary({ series });
  const duration = {
    ...full.metrics["http_req_duration"]!,
    med: quantile(all, 0.5),
    "p(95)": quantile(all, 0.95),
    "p(99)": quantile(all, 0.99),
  };
  return {
    ...full,
    metrics: { http_req_duration: duration },
    requests: {
      ...full.requests,
      rate: 100,
      total,
      failed: failed + series.reduce((sum, point) => sum + point.failed, 0),
    },
  };
}

const find = (changes: readonly Change[], metric: string, statistic: string): Change =>
  changes.find((each) => each.metric === metric && each.statistic === statistic)!;

/** Of a hundred pairs of runs, those that are told apart by each figure: 2 by chance, and 8 in all but a few of ten thousand tests. */
function toldApart(before: Made, after: Made): Record<string, number> {
  const told: Record<string, number> = {};
  for (let i = 0; i < 100; i++) {
    for (const { statistic, metric, isChance } of compare(madeRun(before), madeRun(after))) {
      const name = `${metric} ${statistic}`;
      told[name] = (told[name] ?? 0) + (isChance === false ? 1 : 0);
    }
  }
  return told;
}

const ALIKE: readonly (readonly [string, Made])[] = [
  ["calm", { seconds: 60, ms: 20 }],
  ["as short as they may be", { seconds: 20, ms: 20 }],
  ["with a pause now and then", { seconds: 120, ms: 20, pauses: 1 / 60 }],
  ["with failures that come together", { seconds: 200, ms: 20, bursts: 1 / 50 }],
];

for (const [name, made] of ALIKE) {
  test(`runs that are alike are hardly ever told apart: ${name}`, () => {
    const told = toldApart(made, made);
    assert.ok(Math.max(...Object.values(told)) <= 8, JSON.stringify(told));
  });
}

test("a tenth slower is seen, and so are failures that are many more", () => {
  const slower = toldApart({ seconds: 60, ms: 20 }, { seconds: 60, ms: 22 });
  assert.ok(slower["http_req_duration med"]! >= 85, JSON.stringify(slower));
  const failing = toldApart({ seconds: 200, ms: 20, bursts: 1 / 50 }, { seconds: 200, ms: 20, bursts: 1 / 5 });
  assert.ok(failing["http_req_failed rate"]! >= 85, JSON.stringify(failing));
});

test("a run that is too short does not say what is chance", () => {
  const { change, noise, isChance } = find(
    compare(madeRun({ seconds: 19, ms: 20 }), madeRun({ seconds: 19, ms: 40 })),
    "http_req_duration",
    "med",
  );
  assert.ok(change! > 0.8);
  assert.deepEqual([noise, isChance], [null, null]);
});

const FAILURES: readonly (readonly [string, Partial<Made>, Partial<Made>, boolean, boolean])[] = [
  ["none, as before", {}, {}, false, true],
  ["one of a thousand", {}, { failed: 1 }, true, true],
  ["twenty of a thousand after none", {}, { failed: 20 }, true, false],
  ["fewer than before", { failed: 50 }, { failed: 10 }, false, false],
  ["a few more than before", { failed: 50 }, { failed: 55 }, true, true],
];

for (const [name, before, after, isWorse, isChance] of FAILURES) {
  test(`failures: ${name}`, () => {
    const [a, b] = [before, after].map((made) => madeRun({ seconds: 10, ms: 1, ...made })) as [Summary, Summary];
    const change = find(compare(a, b), "http_req_failed", "rate");
    assert.deepEqual([change.isWorse, change.isChance], [isWorse, isChance]);
  });
}

test("durations are not compared where one run had no answer", () => {
  const silent = fullSummary({
    metrics: { http_req_duration: { ...fullSummary().metrics["http_req_duration"]!, med: 0, "p(95)": 0, "p(99)": 0 } },
    steps: {},
  });
  for (const changes of [compare(silent, fullSummary()), compare(fullSummary(), silent)]) {
    assert.deepEqual(
      changes.map(({ metric }) => metric),
      ["http_reqs", "http_req_failed"],
    );
  }
});

test("a request may be called like anything", () => {
  const step = fullSummary().steps["search"]!;
  const before = fullSummary({ steps: { toString: step, a: step, b: step } });
  assert.equal(compare(before, fullSummary({ steps: { a: step, b: step } })).length, 7);
});

test("requests by name are compared where both runs have several of them", () => {
  const named = (changes: readonly Change[]) =>
    changes.filter(({ metric }) => metric.includes("{")).map(({ metric }) => metric);
  const full = fullSummary();
  assert.deepEqual(named(compare(full, full)), ["http_req_duration{name:search}", "http_req_duration{name:movie}"]);
  assert.deepEqual(named(compare(full, { ...full, steps: {} })), []);
});
