// A load that is changed while it is on: what the plan says, times a factor from an instant on.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RateCurve } from "../../../node/plan/schedule/curve.ts";
import { executorDurationMs } from "../../../node/plan/schedule/duration.ts";
import { type Factor, factorsOf, scaled, whyNotScaled } from "../../../node/plan/schedule/scaling.ts";
import type { ArrivalRateExecutor, Executor, Scenario } from "../../../node/plan/types.ts";
import { planOf, scenario, step } from "../../load/support.ts";
import { forSeeds, type Random } from "../../support/random.ts";

const arrivals = (startPerSecond: number, ...stages: readonly (readonly [number, number])[]): ArrivalRateExecutor => ({
  kind: "ramping-arrival-rate",
  curve: { startPerSecond, stages: stages.map(([durationMs, targetPerSecond]) => ({ durationMs, targetPerSecond })) },
  maxVUs: null,
});
const of = (executor: Executor, startTimeMs = 0): Scenario => ({ ...scenario(executor, [step("/")]), startTimeMs });
const underFactors = (one: Scenario, factors: readonly Factor[]) =>
  scaled(one.executor as ArrivalRateExecutor, factorsOf(one, factors));
const curveOf = (one: Scenario, factors: readonly Factor[]) => new RateCurve(underFactors(one, factors).curve);
const from = (fromMs: number, factor: number): Factor => ({ fromMs, factor });

/** [what, the plan's rate, factors, arrivals in all, [instant, rate then] …] */
const ROWS = [
  ["no factor", arrivals(10, [10_000, 10]), [], 100, [[5000, 10]]],
  [
    "twice from the middle on",
    arrivals(10, [10_000, 10]),
    [from(5000, 2)],
    150,
    [
      [4999, 10],
      [5000, 20],
      [9999, 20],
    ],
  ],
  ["from before the beginning", arrivals(10, [10_000, 10]), [from(0, 0.5)], 50, [[0, 5]]],
  [
    "a pause",
    arrivals(10, [10_000, 10]),
    [from(2000, 0), from(8000, 1)],
    40,
    [
      [1999, 10],
      [2000, 0],
      [7999, 0],
      [8000, 10],
    ],
  ],
  [
    "in the middle of a ramp",
    arrivals(0, [10_000, 100]),
    [from(5000, 2)],
    875,
    [
      [4000, 40],
      [5000, 100],
      [9000, 180],
    ],
  ],
  [
    "where two stages meet",
    arrivals(10, [5000, 10], [0, 20], [5000, 20]),
    [from(5000, 3)],
    350,
    [
      [4999, 10],
      [5000, 60],
    ],
  ],
  ["after the end", arrivals(10, [10_000, 10]), [from(10_000, 5)], 100, [[9999, 10]]],
  ["two at once: the later one counts", arrivals(10, [10_000, 10]), [from(5000, 9), from(5000, 2)], 150, [[5000, 20]]],
] as const;

describe("a rate under factors", () => {
  for (const [what, executor, factors, total, rates] of ROWS) {
    it(what, () => {
      const curve = curveOf(of(executor), factors);
      assert.deepEqual([curve.total, curve.durationMs], [total, 10_000]);
      for (const [atMs, rate] of rates)
        assert.ok(Math.abs(curve.rateAt(atMs) - rate) < 1e-9, `${curve.rateAt(atMs)} at ${atMs} ms`);
    });
  }

  it("has an arrival that would be due as a pause begins after it: before the pause had an end there was none", () => {
    const executor = arrivals(400, [30_000, 400]);
    const factors = [from(5001, 0.5), from(8157, 2), from(13_575, 0)];
    const [paused, resumed] = [curveOf(of(executor), factors), curveOf(of(executor), [...factors, from(19_000, 1)])];
    assert.equal(paused.total, 6966);
    assert.deepEqual([resumed.timeOfMs(6965), resumed.timeOfMs(6966)], [13_573.75, 19_000]);
  });

  it("counts from the start of the run, whenever the scenario begins", () => {
    assert.equal(curveOf(of(arrivals(10, [10_000, 10]), 3000), [from(5000, 2)]).total, 180);
  });

  it("has the very arrivals of the plan until the first factor: nobody sends one twice because of it", () => {
    forSeeds(300, (random: Random) => {
      const stages = Array.from(
        { length: random.integer(1, 4) },
        () => [random.integer(0, 9000), random.integer(0, 500)] as const,
      );
      const executor = arrivals(random.integer(0, 500), ...stages);
      const atMs = random.integer(0, Math.max(1, executorDurationMs(executor)));
      const factors = [from(atMs, random.integer(0, 5)), from(atMs + 100, 1)];
      const [plain, changed] = [curveOf(of(executor), []), curveOf(of(executor), factors)];
      const first = plain.firstAtOrAfter(atMs - 1e-6);
      assert.ok(changed.total >= first);
      for (let k = 0; k < first; k++)
        assert.ok(Math.abs(plain.timeOfMs(k) - changed.timeOfMs(k)) < 1e-6, `arrival ${k}`);
      assert.equal(executorDurationMs(underFactors(of(executor), factors)), executorDurationMs(executor));
    });
  });
});

describe("a plan cannot be scaled", () => {
  const counted = { kind: "per-vu-iterations", vus: 1, iterations: 1, maxDurationMs: 1000 } as const;
  const rows: readonly (readonly [string, Executor, number, RegExp | null])[] = [
    ["beyond what a plan may ask for", arrivals(1, [1000, 2_000_000]), 1000, /more than any plan/],
    [
      "beyond the virtual users there may be",
      { kind: "constant-vus", vus: 100_000, durationMs: 1 },
      101,
      /more than any plan/,
    ],
    ["if its iterations are counted", counted, 2, /no rate to change/],
    ["but within these bounds it can", arrivals(1, [1000, 1]), 1000, null],
  ];
  for (const [what, executor, factor, message] of rows) {
    it(what, () => {
      const why = whyNotScaled(planOf("http://127.0.0.1", of(executor)), factor);
      if (message === null) assert.equal(why, null);
      else assert.match(why ?? "", message);
    });
  }
});
