// Tests that a comparison detects real differences between runs and rarely reports false ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import type { Change } from "../../node/core/summary-type.ts";
import { compare } from "../../node/summary/comparing/comparison.ts";
import { fullSummary } from "./summaries.ts";

/** The state of a Lehmer random number generator, which makes the synthetic runs reproducible. */
let state = 1;
function random(): number {
  state = (state * 48_271) % 2_147_483_647;
  return state / 2_147_483_647;
}

const normal = (): number => Math.sqrt(-2 * Math.log(random())) * Math.cos(2 * Math.PI * random());

interface RunSpec {
  readonly seconds: number;
  /** The median request duration, in milliseconds. */
  readonly ms: number;
  /** `total` and `failed` count the requests of the whole run. */
  readonly total?: number;
  readonly failed?: number;
  /** The fraction of seconds in which requests take ten times as long (`pauses`) or all fail (`bursts`). */
  readonly pauses?: number;
  readonly bursts?: number;
}

/** Builds a run with 100 log-normal durations per second, in which each second is correlated with the previous one. */
function syntheticRun({ seconds, ms, total = seconds * 100, failed = 0, pauses = 0, bursts = 0 }: RunSpec): Summary {
  const quantile = (sorted: Float64Array, p: number): number => sorted[Math.floor(p * sorted.length)]!;
  let drift = 0;
  const all = new Float64Array(seconds * 100);
  const series = Array.from({ length: seconds }, (_, t) => {
    drift = 0.5 * drift + 0.04 * normal();
    // The first half of the run is a ramp, during which requests get slower every second.
    const level = ms * Math.exp(drift) * (1 + Math.min(t / seconds, 0.5)) * (random() < pauses ? 10 : 1);
    const durations = all.subarray(t * 100, (t + 1) * 100);
    for (let i = 0; i < 100; i++) durations[i] = level * Math.exp(0.4 * normal());
    durations.sort();
    return {
      t,
      target: 100,
      started: 100,
      failed: random() < bursts ? 100 : 0,
      p50: quantile(durations, 0.5),
      p95: quantile(durations, 0.95),
      p99: quantile(durations, 0.99),
      agents: 1,
    };
  });
  all.sort();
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

/**
 * Counts, for each figure, how many of 100 pairs of runs are reported as different. Noise alone gives about 2, and more
 * than 8 in only a few of ten thousand tests.
 */
function countDifferences(before: RunSpec, after: RunSpec): Record<string, number> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < 100; i++) {
    for (const { statistic, metric, isChance } of compare(syntheticRun(before), syntheticRun(after))) {
      const name = `${metric} ${statistic}`;
      counts[name] = (counts[name] ?? 0) + (isChance === false ? 1 : 0);
    }
  }
  return counts;
}

const EQUIVALENT_RUNS: readonly (readonly [string, RunSpec])[] = [
  ["calm", { seconds: 60, ms: 20 }],
  ["of the minimum length", { seconds: 20, ms: 20 }],
  ["with occasional pauses", { seconds: 120, ms: 20, pauses: 1 / 60 }],
  ["with bursts of failures", { seconds: 200, ms: 20, bursts: 1 / 50 }],
];

for (const [name, spec] of EQUIVALENT_RUNS) {
  test(`equivalent runs are rarely reported as different: ${name}`, () => {
    const counts = countDifferences(spec, spec);
    assert.ok(Math.max(...Object.values(counts)) <= 8, JSON.stringify(counts));
  });
}

test("a slowdown of 10 % and a large rise in failures are both detected", () => {
  const slower = countDifferences({ seconds: 60, ms: 20 }, { seconds: 60, ms: 22 });
  assert.ok(slower["http_req_duration med"]! >= 85, JSON.stringify(slower));
  const failing = countDifferences({ seconds: 200, ms: 20, bursts: 1 / 50 }, { seconds: 200, ms: 20, bursts: 1 / 5 });
  assert.ok(failing["http_req_failed rate"]! >= 85, JSON.stringify(failing));
});

test("a burst of failures is worse than none or a stray one, and its end is better", () => {
  const outage = syntheticRun({ seconds: 26, ms: 20, failed: 100 });
  for (const point of outage.series.slice(9, 14)) point.failed = 20;
  for (const failed of [0, 1]) {
    const calm = syntheticRun({ seconds: 26, ms: 20, failed });
    calm.series[3]!.failed = failed;
    const [worse, better] = [compare(calm, outage), compare(outage, calm)].map((all) =>
      find(all, "http_req_failed", "rate"),
    );
    assert.deepEqual([worse.isWorse, worse.isChance, better.isWorse, better.isChance], [true, false, false, false]);
  }
});

test("a figure with too few samples is listed without a noise estimate", () => {
  const run = fullSummary({
    metrics: { http_req_duration: { ...fullSummary().metrics.http_req_duration, count: 50 } },
  });
  const { noise, isChance } = find(compare(run, run), "http_req_duration", "p(99)");
  assert.deepEqual([noise, isChance], [null, null]);
});

const FAILURES: readonly (readonly [string, Partial<RunSpec>, Partial<RunSpec>, boolean, boolean])[] = [
  ["none in either run is within noise", {}, {}, false, true],
  ["a rise from 0 to 1 in 1,000 is within noise", {}, { failed: 1 }, true, true],
  ["a rise from 0 to 20 in 1,000 is worse", {}, { failed: 20 }, true, false],
  ["a fall from 50 to 10 in 1,000 is better", { failed: 50 }, { failed: 10 }, false, false],
  ["a rise from 50 to 55 in 1,000 is within noise", { failed: 50 }, { failed: 55 }, true, true],
];

for (const [name, before, after, isWorse, isChance] of FAILURES) {
  test(`failures: ${name}`, () => {
    const [a, b] = [before, after].map((spec) => syntheticRun({ seconds: 10, ms: 1, ...spec })) as [Summary, Summary];
    const change = find(compare(a, b), "http_req_failed", "rate");
    assert.deepEqual([change.isWorse, change.isChance], [isWorse, isChance]);
  });
}

test("durations are not compared if one run had no responses", () => {
  const silent = fullSummary({
    metrics: { http_req_duration: { ...fullSummary().metrics["http_req_duration"]!, med: 0, "p(95)": 0, "p(99)": 0 } },
    steps: {},
    checks: {},
  });
  for (const changes of [compare(silent, fullSummary()), compare(fullSummary(), silent)]) {
    assert.deepEqual(
      changes.map(({ metric }) => metric),
      ["http_reqs", "http_req_failed"],
    );
  }
});

test("a step named toString is not mistaken for a step of the other run", () => {
  const step = fullSummary().steps["search"]!;
  const before = fullSummary({ steps: { toString: step, a: step, b: step } });
  assert.doesNotMatch(JSON.stringify(compare(before, fullSummary({ steps: { a: step, b: step } }))), /toString/);
});
