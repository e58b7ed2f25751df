// Tests the capacity estimate: late arrivals lower the weight, a period without them raises it, and nothing else
// changes it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Capacity } from "../../../node/core/control/capacity.ts";
import { CAPACITY } from "../../../node/core/limits.ts";
import { DROP_REASONS, type DropReason, type ScenarioTotals } from "../../../node/metrics/results.ts";
import { GENERATOR_VERDICTS } from "../../../node/metrics/self-diagnosis.ts";
import { EMPTY_SKETCH } from "../../../node/metrics/sketch.ts";
import type { Scenario } from "../../../node/plan/types.ts";
import { viewMember, viewOf } from "../agreement/support.ts";
import { NOW, plan, scenarioTotals, snapshot, totals } from "../support.ts";

const FULL = 4;

/** Returns a view of agent a, whose capacity is tested, and other members that each have the given weight. */
const among = (others: string, weight: number) =>
  viewOf("", { members: [viewMember("a"), ...[...others].map((id) => viewMember(id, { weight }))] });

/** This fake load engine reports once a second. */
class Engine {
  readonly capacity = new Capacity("a", FULL);
  readonly run: string;
  nowMs = NOW;
  share = 0.2;
  view = among("bc", 100);
  #scheduled = 0;
  readonly #dropped = DROP_REASONS.map(() => 0);

  constructor(run = "r") {
    this.run = run;
  }

  /**
   * Reports one second in which the fraction `lateRate` of the arrivals was dropped. Returns the new weight, or null.
   */
  second(lateRate: number, { arrivals = 1000, reason = "late" as DropReason, stepMs = 1000 } = {}): number | null {
    this.nowMs += stepMs;
    this.#scheduled += arrivals;
    this.#dropped[DROP_REASONS.indexOf(reason)]! += Math.round(arrivals * lateRate);
    const scenario = scenarioTotals({ scheduled: this.#scheduled, dropped: [...this.#dropped] });
    const report = snapshot("a", 1, { run: this.run, totals: totals({ scenarios: [scenario] }) });
    return this.capacity.report(report, plan(1000, 60), this.share, this.view, this.nowMs);
  }

  /** Reports `count` identical seconds and returns the weight changes that they caused. */
  seconds(count: number, lateRate: number): number[] {
    return Array.from({ length: count }, () => this.second(lateRate)).filter((weight) => weight !== null);
  }
}

/** A weight of 100 drops to this value when half of the arrivals are late. */
const LOWERED = Math.round(100 * 0.5 * CAPACITY.margin);

/** Returns an engine whose weight was lowered once because half of its arrivals were late. */
function lowered(): Engine {
  const engine = new Engine();
  assert.equal(engine.seconds(CAPACITY.badReports, 0.5).length, 1);
  engine.share = 0.12;
  return engine;
}

const near = (actual: number | undefined, expected: number) =>
  assert.ok(Math.abs(actual! - expected) < 1e-9, `${actual}, not ${expected}`);

describe("a weight decrease", () => {
  it("happens only after several consecutive reports with too many late arrivals", () => {
    const engine = new Engine();
    const weights = Array.from({ length: CAPACITY.badReports }, () => engine.second(0.1));
    assert.deepEqual(
      weights.slice(0, -1).filter((weight) => weight !== null),
      [],
    );
    assert.notEqual(weights.at(-1), null);
  });

  /** Returns the weights of an agent that drops nothing, and whose starts are on average this late in each second. */
  function weightsWhenBehind(delaysMs: number[], verdict: string): (number | null)[] {
    const capacity = new Capacity("a", 100);
    let [madeUp, sum] = [0, 0];
    return delaysMs.map((delayMs, i) => {
      madeUp += delayMs > 50 ? 1000 : 0;
      sum += 1000 * delayMs;
      const started = 1000 * (i + 1);
      const scenario = scenarioTotals({ scheduled: started, started, madeUp, pacing: { ...EMPTY_SKETCH, sum } });
      const loads = [{ member: "a", percent: 100, verdict: GENERATOR_VERDICTS.indexOf(verdict) }];
      const report = snapshot("a", 1, { atMs: NOW + started, totals: totals({ scenarios: [scenario], loads }) });
      return capacity.report(report, plan(1000, 60), 0.2, among("bc", 100), report.atMs);
    });
  }

  it("follows as soon if a busy agent only falls behind, and has the size of what it cannot send", () => {
    const weights = weightsWhenBehind([1, 150, 450], "bottleneck");
    assert.deepEqual(weights.slice(0, 2), [null, null]);
    near(weights[2], 100 * 0.7 * CAPACITY.margin);
  });

  it("is not caused by stalls, or by a busy agent that catches up", () => {
    assert.deepEqual(weightsWhenBehind([100, 200, 300], "strained"), [null, null, null]);
    assert.deepEqual(weightsWhenBehind([900, 800, 700], "bottleneck"), [null, null, null]);
  });

  const nothing: readonly [string, (engine: Engine) => (number | null)[]][] = [
    ["a single hiccup", (engine) => [engine.second(0.5), engine.second(0), engine.second(0.5), engine.second(0)]],
    ["one stall at a low rate", (engine) => [0, 0, 0, 1, 0, 0, 0].map((rate) => engine.second(rate, { arrivals: 5 }))],
    ["a late rate exactly at the limit", (engine) => engine.seconds(10, CAPACITY.badRate)],
    [
      "too few arrivals",
      (engine) => Array.from({ length: 30 }, () => engine.second(1, { arrivals: CAPACITY.minArrivals / 5 - 1 })),
    ],
  ];
  for (const [name, act] of nothing) {
    it(`is not caused by ${name}`, () =>
      assert.deepEqual(
        act(new Engine()).filter((weight) => weight !== null),
        [],
      ));
  }

  it("happens at a low rate once enough arrivals have accumulated", () => {
    const engine = new Engine();
    const weights = Array.from({ length: 2 * CAPACITY.badReports }, () =>
      engine.second(0.5, { arrivals: CAPACITY.minArrivals / 2 }),
    );
    assert.deepEqual(
      weights.map((weight) => weight !== null),
      [false, false, true, false],
    );
  });

  for (const reason of DROP_REASONS.filter((one) => one !== "late")) {
    it(`is not caused by arrivals dropped for ${reason}, which would hide a slow target`, () => {
      const engine = new Engine();
      for (let i = 0; i < 10; i++) assert.equal(engine.second(0.5, { reason }), null);
    });
  }

  const sizes: readonly [string, number, number][] = [
    ["by little more than the margin if few arrivals were late", 0.03, 0.97 * CAPACITY.margin],
    ["to below the achieved rate if many arrivals were late", 0.5, 0.5 * CAPACITY.margin],
    ["no further than the minimum weight", 1, CAPACITY.minFraction],
  ];
  for (const [name, lateRate, kept] of sizes) {
    it(`lowers the weight ${name}`, () => near(new Engine().seconds(CAPACITY.badReports, lateRate)[0], FULL * kept));
  }

  it("is not made smaller by the second in which the overload began", () => {
    const engine = new Engine();
    const weights = [0, 0.125, 0.5].map((rate) => engine.second(rate, { arrivals: 16 }));
    near(weights[2], FULL * 0.5 * CAPACITY.margin);
  });

  it("brings a large share down to what was sent in one step", () => {
    const engine = Object.assign(new Engine(), { share: 1 / 3 });
    const [weight] = engine.seconds(CAPACITY.badReports, 0.5);
    near(weight / (weight + 2 * FULL), (0.5 * CAPACITY.margin) / 3);
  });

  it("is followed by a pause in which it takes effect", () => {
    const engine = lowered();
    const seconds = CAPACITY.pauseMs / 1000;
    assert.deepEqual(engine.seconds(seconds - 1, 0.5), []);
    assert.equal(engine.seconds(1, 0.5).length, 1);
  });

  it("is not repeated if it was futile because the other members are saturated too", () => {
    const engine = lowered();
    Object.assign(engine, { share: 0.2, view: among("bc", LOWERED) });
    assert.deepEqual(engine.seconds(CAPACITY.retryMs / 1000 - 1, 0.5), []);
    engine.share = 0.12;
    assert.equal(
      engine.seconds(CAPACITY.pauseMs / 1000 + CAPACITY.badReports, 0.5).length,
      1,
      "the decrease is retried later",
    );
  });

  const grown: readonly [string, string, number, boolean][] = [
    ["some members left", "b", 100, true],
    ["new members replaced the old ones", "xy", 100, true],
    ["some members left and the remaining one lowered its weight by less", "b", 80, true],
    ["some members left and the remaining one lowered its weight by as much", "b", LOWERED, false],
    ["all other members left, so none can take over", "", 100, false],
  ];
  for (const [name, others, weight, follows] of grown) {
    it(`${follows ? "is" : "is not"} repeated if the share has grown because ${name}`, () => {
      const engine = lowered();
      Object.assign(engine, { share: 0.9, view: among(others, weight) });
      assert.equal(engine.seconds(CAPACITY.pauseMs / 1000 + CAPACITY.badReports, 0.5).length, follows ? 1 : 0);
    });
  }
});

describe("a weight increase", () => {
  it("starts after a period without late arrivals and repeats until the full weight is restored", () => {
    const engine = lowered();
    // The weight that caused the overload is not tried again for a while.
    const weights = engine.seconds(CAPACITY.retryMs / 1000 + 100, 0);
    near(weights[0], FULL * 0.5 * CAPACITY.margin * (1 + CAPACITY.step));
    assert.deepEqual(
      weights,
      weights.toSorted((a, b) => a - b),
    );
    assert.equal(weights.at(-1), FULL);
    assert.deepEqual(engine.seconds(100, 0), [], "the weight does not exceed the full weight");
  });

  it("waits for the whole good period, which a bad report restarts", () => {
    const engine = lowered();
    const seconds = CAPACITY.goodMs / 1000;
    assert.deepEqual(engine.seconds(seconds, 0), []);
    assert.equal(engine.second(0.5), null);
    assert.deepEqual(engine.seconds(seconds, 0), []);
    assert.equal(engine.seconds(1, 0).length, 1);
  });

  it("does not return to the overloading weight before the retry delay", () => {
    const engine = lowered();
    const before = engine.seconds(CAPACITY.retryMs / 1000 - 2, 0);
    assert.ok(Math.max(...before) < FULL, String(before));
  });
});

describe("the count of late arrivals", () => {
  it("covers only what is new in each report, separately for each run", () => {
    const [one, other] = [new Engine("one"), new Engine("other")];
    const both = (engine: Engine, lateRate: number) => {
      Object.assign(engine, { nowMs: Math.max(one.nowMs, other.nowMs) });
      return engine.second(lateRate);
    };
    const capacity = one.capacity;
    Object.assign(other, { capacity });
    both(one, 0.5);
    assert.equal(both(other, 0), null, "a good report of another run changes nothing");
    assert.equal(both(one, 0), null, "earlier late arrivals are not counted again");
  });

  it("restarts for a run that was forgotten", () => {
    const engine = new Engine();
    engine.seconds(20, 0);
    engine.capacity.forget("r");
    // The next report counts all 21 seconds at once, and only the last one had late arrivals.
    assert.equal(engine.second(0.3), null);
    assert.equal(engine.second(0.3), null, "30 % of one second in 21 is below the limit");
  });
});

describe("an agent that cannot send one run in time", () => {
  const never = DROP_REASONS.map(() => 0);
  const late = (count: number) => DROP_REASONS.map((reason) => (reason === "late" ? count : 0));
  const users: Scenario = {
    ...plan(1, 1).scenarios[0]!,
    name: "users",
    executor: { kind: "constant-vus", vus: 5, durationMs: 60_000 },
  };
  const half = (second: number) => scenarioTotals({ scheduled: 1000 * second, dropped: late(500 * second) });
  const quick = (second: number) => scenarioTotals({ scheduled: 100_000 * second, dropped: never });

  it("lowers its weight even if another run or a VU scenario of the same run is on time", () => {
    const among2 = among("bc", 100);
    const [apart, together] = [new Capacity("a", FULL), new Capacity("a", FULL)];
    const both = plan(1000, 60, { scenarios: [plan(1000, 60).scenarios[0]!, users] });
    const lowered = [false, false];
    for (let second = 1; second <= CAPACITY.badReports; second++) {
      const nowMs = NOW + 1000 * second;
      const of = (run: string, ...scenarios: ScenarioTotals[]) =>
        snapshot("a", second, { run, totals: totals({ scenarios }) });
      lowered[0] ||= apart.report(of("r", half(second)), plan(1000, 60), 0.3, among2, nowMs) !== null;
      apart.report(of("other", quick(second)), plan(100_000, 60), 0.3, among2, nowMs);
      lowered[1] ||= together.report(of("r", half(second), quick(second)), both, 0.3, among2, nowMs) !== null;
    }
    assert.deepEqual(lowered, [true, true]);
  });
});

it("a report for a plan that was replaced under the same key causes no error", () => {
  const scenarios = [scenarioTotals({ scheduled: 50 }), scenarioTotals({ scheduled: 50 })];
  const report = snapshot("a", 1, { totals: totals({ scenarios }) });
  assert.equal(new Capacity("a", 1).report(report, plan(10, 10), 1, among("", 100), NOW), null);
});
