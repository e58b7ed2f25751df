// Tests scaling the load of a running plan by factors that apply from given instants.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RateCurve } from "../../../node/plan/schedule/curve.ts";
import { executorDurationMs } from "../../../node/plan/schedule/duration.ts";
import { type Factor, factorsOf, scaled, whyNotScaled } from "../../../node/plan/schedule/scaling.ts";
import type { ArrivalRateExecutor, Executor, Scenario } from "../../../node/plan/types.ts";
import { planOf, scenario, step } from "../../engine/support.ts";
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

/** Each row holds a name, the planned rate, the factors, the total arrivals, and [instant, expected rate] pairs. */
const ROWS = [
  ["is unchanged without a factor", arrivals(10, [10_000, 10]), [], 100, [[5000, 10]]],
  [
    "doubles from the middle of the run",
    arrivals(10, [10_000, 10]),
    [from(5000, 2)],
    150,
    [
      [4999, 10],
      [5000, 20],
      [9999, 20],
    ],
  ],
  ["is scaled from the start by a factor at 0 ms", arrivals(10, [10_000, 10]), [from(0, 0.5)], 50, [[0, 5]]],
  [
    "pauses while the factor is 0",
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
    "is scaled in the middle of a ramp",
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
    "is scaled at the boundary between two stages",
    arrivals(10, [5000, 10], [0, 20], [5000, 20]),
    [from(5000, 3)],
    350,
    [
      [4999, 10],
      [5000, 60],
    ],
  ],
  ["ignores a factor after the end", arrivals(10, [10_000, 10]), [from(10_000, 5)], 100, [[9999, 10]]],
  [
    "follows the later of two factors for the same instant",
    arrivals(10, [10_000, 10]),
    [from(5000, 9), from(5000, 2)],
    150,
    [[5000, 20]],
  ],
] as const;

describe("a scaled rate", () => {
  for (const [what, executor, factors, total, rates] of ROWS) {
    it(what, () => {
      const curve = curveOf(of(executor), factors);
      assert.deepEqual([curve.total, curve.durationMs], [total, 10_000]);
      for (const [atMs, rate] of rates)
        assert.ok(Math.abs(curve.rateAt(atMs) - rate) < 1e-9, `${curve.rateAt(atMs)} at ${atMs} ms`);
    });
  }

  it("moves an arrival that falls on the start of a pause to the end of the pause", () => {
    const executor = arrivals(400, [30_000, 400]);
    const factors = [from(5001, 0.5), from(8157, 2), from(13_575, 0)];
    const [paused, resumed] = [curveOf(of(executor), factors), curveOf(of(executor), [...factors, from(19_000, 1)])];
    assert.equal(paused.total, 6966);
    assert.deepEqual([resumed.timeOfMs(6965), resumed.timeOfMs(6966)], [13_573.75, 19_000]);
  });

  it("counts factor times from the start of the run, even if the scenario starts later", () => {
    assert.equal(curveOf(of(arrivals(10, [10_000, 10]), 3000), [from(5000, 2)]).total, 180);
  });

  it("keeps the planned arrivals until the first factor, so that none is sent twice", () => {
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

describe("scaling a plan", () => {
  const counted = { kind: "per-vu-iterations", vus: 1, iterations: 1, maxDurationMs: 1000 } as const;
  const rows: readonly (readonly [string, Executor, number, RegExp | null])[] = [
    ["is rejected beyond the maximum rate", arrivals(1, [1000, 2_000_000]), 1000, /more than any plan/],
    [
      "is rejected beyond the maximum number of VUs",
      { kind: "constant-vus", vus: 100_000, durationMs: 1 },
      101,
      /more than any plan/,
    ],
    ["is rejected if it has only fixed iterations", counted, 2, /no rate to change/],
    ["is allowed within the limits", arrivals(1, [1000, 1]), 1000, null],
  ];
  for (const [what, executor, factor, message] of rows) {
    it(what, () => {
      const why = whyNotScaled(planOf("http://127.0.0.1", of(executor)), factor);
      if (message === null) assert.equal(why, null);
      else assert.match(why ?? "", message);
    });
  }
});
