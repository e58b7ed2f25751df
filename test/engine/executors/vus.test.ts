// Tests the VU executors with fake iterations: how many VUs run, in which worker, and when they stop.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_IN_FLIGHT_PER_WORKER } from "../../../node/budget/limits.ts";
import type { InFlight } from "../../../node/engine/executors/scenario.ts";
import { ScriptNumbers } from "../../../node/engine/executors/script-numbers.ts";
import { VusLoad } from "../../../node/engine/executors/vus.ts";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import type { Gate } from "../../../node/engine/session/gate.ts";
import type { Iteration } from "../../../node/engine/session/runner.ts";
import { DROP_REASONS } from "../../../node/metrics/results.ts";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";
import { vusAt } from "../../../node/plan/schedule/vu-time.ts";
import type { ConstantVusExecutor, RampingVusExecutor } from "../../../node/plan/types.ts";
import { ALL, gateOf, planOf, scenario, step } from "../support.ts";

const constant = (vus: number, durationMs: number): ConstantVusExecutor => ({ kind: "constant-vus", vus, durationMs });
const COUNTED = step("/{{ vu }}/{{ iterationInTest }}");

const RAMP: RampingVusExecutor = {
  kind: "ramping-vus",
  startVUs: 2,
  stages: [
    { durationMs: 1_000, target: 10 },
    { durationMs: 0, target: 4 },
    { durationMs: 500, target: 0 },
  ],
  gracefulRampDownMs: 0,
};

for (const [elapsedMs, vus] of [
  [0, 2],
  [500, 6],
  [999, 10],
  [1_000, 4],
  [1_250, 2],
  [1_500, 0],
  [9_999, 0],
] as const) {
  test(`${elapsedMs} ms into the ramp there are ${vus} VUs`, () => assert.equal(vusAt(RAMP, elapsedMs), vus));
}

/** Creates a VU executor whose iterations end only when the test ends them. */
function setUp(executor: ConstantVusExecutor | RampingVusExecutor, gate: Gate, scriptNumbers = null) {
  const shape = shapeOf(planOf("http://127.0.0.1", scenario(executor, [COUNTED])));
  const open = new Map<number, (iteration: Iteration) => void>();
  const started: number[] = [];
  const forgotten: number[] = [];
  const rows: number[] = [];
  const clock = { nowMs: 0 };
  const worker = { inFlight: 0, starts: 0 };
  const arena = new Arena(shape, allocateArena(shape));
  const inFlight = {
    get size() {
      return open.size;
    },
    start(
      _k: number,
      vu: number,
      _intended: null,
      onEnd: (iteration: Iteration) => void,
      _startMs: number,
      row: number,
    ) {
      started.push(vu);
      rows.push(row);
      worker.inFlight++;
      open.set(vu, onEnd);
    },
    release: (vus: readonly number[]) => void forgotten.push(...vus),
    interrupt(which: (iteration: { vu: number }) => boolean) {
      for (const vu of Array.from(open.keys())) if (which({ vu })) end(vu);
    },
  } as unknown as InFlight;
  const load = new VusLoad({
    scenario: 0,
    executor,
    factors: [],
    span: { startMs: 0, endMs: 10_000, hardEndMs: 11_000 },
    segments: [{ fromMs: 0, stripe: ALL }],
    arena,
    inFlight,
    worker,
    gate,
    clock: { swarmOf: () => clock.nowMs, monotonicMs: () => clock.nowMs },
    intervalAt: () => 0,
    scriptNumbers,
  });
  function end(vu: number): void {
    const onEnd = open.get(vu)!;
    open.delete(vu);
    worker.inFlight--;
    onEnd({ vu } as Iteration);
  }
  const turn = (nowMs: number, limit = 64): boolean => {
    clock.nowMs = nowMs;
    return load.turn(nowMs, limit);
  };
  const missed = () => arena.totals().scenarios[0]!.dropped[DROP_REASONS.indexOf("no_connection")];
  return { load, turn, end, open, started, forgotten, rows, worker, missed, arena };
}

test("a script's VU that has moved since the last turn does not start again here", () => {
  const scriptNumbers = { mustWait: () => false, isEmpty: false, take: (k) => k };
  const { load, turn, end, started } = setUp(constant(2, 10_000), gateOf(), scriptNumbers);
  const [kept] = cut([1, 1]);
  turn(0);
  load.retarget({ factors: [], segments: [{ fromMs: 0, stripe: kept }], endAtMs: 10_000 });
  for (const vu of [0, 1]) end(vu);
  assert.deepEqual(started, [0, 1, ...[0, 1].filter((vu) => owns(kept, vu))]);
});

test("the time that ready VUs wait for their thread is recorded, but not their wait for the lease", (t) => {
  let isOpen = true;
  const { turn, arena } = setUp(
    constant(5, 10_000),
    gateOf(() => isOpen),
  );
  const add = t.mock.method(arena.series, "add");
  turn(1_000, 1);
  turn(1_500, 1);
  turn(1_501, 1);
  isOpen = false;
  turn(1_502, 1);
  isOpen = true;
  turn(8_000, 1);
  for (const atMs of [12_000, 13_000]) turn(atMs);
  assert.deepEqual(
    add.mock.calls.map((call) => call.arguments[1]),
    [5 * 1_000, 4 * 500, 1 * 2_000],
  );
});

test("the VUs that a ramp adds during a pause count as waiting, and those of a punctual thread do not", (t) => {
  const stages = [1_000, 9_000].map((durationMs) => ({ durationMs, target: 20 }));
  const waitedMs = (turnsMs: number[]) => {
    const { turn, arena } = setUp({ ...RAMP, startVUs: 0, stages }, gateOf());
    const add = t.mock.method(arena.series, "add");
    for (const atMs of turnsMs) turn(atMs);
    return add.mock.calls.reduce((sum, call) => sum + call.arguments[1], 0);
  };
  // The ramp adds one VU every 50 ms, so its second has 190 of those periods.
  assert.equal(waitedMs([0, 3_000]), 190 * 50 + 20 * 2_000);
  assert.equal(waitedMs(Array.from({ length: 60 }, (_, i) => 50 * i)), 0);
});

test("a script's VU without a range gets one spare number in each millisecond", () => {
  const { turn, end, rows } = setUp(
    constant(1, 10_000),
    gateOf(),
    new ScriptNumbers({ take: () => -1, askForMore() {} }),
  );
  for (const atMs of [0, 500, 1_000, 1_500, 2_100]) turn(atMs);
  end(0);
  turn(2_100.5);
  assert.equal(rows.length, 1);
  turn(2_101.5);
  assert.ok(rows.length === 2 && rows[0] < rows[1] && rows[1] < 1e7 + 50_000, `${rows}`);
});

test("VUs that have moved to another worker are released once they are idle", () => {
  const { load, turn, end, forgotten } = setUp(constant(8, 10_000), gateOf());
  turn(10);
  end(0);
  const [half] = cut([1, 1]);
  load.retarget({ factors: [], segments: [{ fromMs: 0, stripe: half! }], assigned: half!, endAtMs: 10_000 });
  turn(20);
  const others = [0, 1, 2, 3, 4, 5, 6, 7].filter((vu) => !owns(half!, vu));
  for (const vu of others) if (!forgotten.includes(vu)) end(vu);
  assert.deepEqual(forgotten.sort(), others);
});

test("the VU count follows scaling up and down, and iterations in progress finish normally", () => {
  const { load, turn, end, started, open } = setUp(constant(4, 10_000), gateOf());
  turn(10);
  const factors = [
    { fromMs: 100, factor: 1.5 },
    { fromMs: 200, factor: 0.01 },
    { fromMs: 300, factor: 0 },
  ];
  load.retarget({ factors, segments: [{ fromMs: 0, stripe: ALL }], assigned: ALL, endAtMs: 10_000 });
  turn(100);
  assert.deepEqual(started, [0, 1, 2, 3, 4, 5]);
  turn(200);
  for (const vu of [0, 1, 2, 3, 4, 5]) end(vu);
  turn(210);
  assert.deepEqual([...open.keys()], [0], "one VU remains, however small the factor");
  turn(300);
  end(0);
  turn(310);
  assert.deepEqual([...open.keys()], []);
});

test("each VU advances through the data rows in steps of the current VU count", () => {
  const { load, turn, end, open, rows } = setUp(constant(2, 10_000), gateOf());
  const factors = [
    { fromMs: 100, factor: 2 },
    { fromMs: 200, factor: 1 },
  ];
  load.retarget({ factors, segments: [{ fromMs: 0, stripe: ALL }], assigned: ALL, endAtMs: 10_000 });
  const roundAt = (nowMs: number): number[] => {
    rows.length = 0;
    for (const vu of Array.from(open.keys())) end(vu);
    turn(nowMs);
    return rows.toSorted((a, b) => a - b);
  };
  for (const atMs of [10, 20, 100, 110, 200]) roundAt(atMs);
  const [first, second] = [roundAt(210), roundAt(220)];
  assert.deepEqual(
    second,
    first.map((row) => row + 2),
  );
});

test("no VU starts an iteration while the gate is closed, and each idle VU starts one when it opens", () => {
  let isClosed = false;
  const gate = gateOf(() => !isClosed);
  const { load, turn, end, started, open } = setUp(constant(4, 10_000), gate);
  turn(10);
  assert.deepEqual(started, [0, 1, 2, 3]);
  isClosed = true;
  end(1);
  end(3);
  assert.equal(gate.wakes, 2);
  assert.equal(turn(20), false);
  assert.deepEqual([started.length, [...open.keys()]], [4, [0, 2]]);
  assert.equal(load.nextAtMs(20), 20);
  isClosed = false;
  turn(30);
  assert.deepEqual(started.slice(4), [1, 3]);
  end(0);
  assert.equal(gate.wakes, 3, "with the gate open, the thread is woken at once");
  turn(30);
  assert.deepEqual(started.slice(6), [0]);
});

test("VUs blocked by the in-flight limit miss as many iterations as running VUs start, and start once unblocked", () => {
  const { load, turn, end, started, worker, missed } = setUp(constant(6, 10_000), gateOf());
  turn(10, 4);
  worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
  turn(20);
  turn(30);
  assert.deepEqual([started, missed()], [[0, 1, 2, 3], 2]);
  assert.ok(load.nextAtMs(30) > 30 && load.nextAtMs(30) < 1_000);
  for (const vu of [0, 1, 2, 3, 0, 1, 2, 3, 0, 1, 2, 3]) {
    end(vu);
    turn(40);
  }
  assert.equal(missed(), 2 + 3 * 2);
  worker.inFlight = 0;
  turn(50);
  turn(60);
  assert.deepEqual([started.slice(-2), missed()], [[4, 5], 8]);
});

test("VUs blocked by another scenario's iterations miss iterations at that scenario's pace", () => {
  const { turn, started, worker, missed } = setUp(constant(5, 10_000), gateOf());
  worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
  turn(10);
  worker.starts = 20 * MAX_IN_FLIGHT_PER_WORKER;
  turn(20);
  assert.deepEqual([started, missed()], [[], 5 + 20 * 5]);
});

test("VUs that are still blocked after others have started are not counted as missed again", () => {
  const { turn, worker, missed } = setUp(constant(200, 10_000), gateOf());
  turn(5, 100);
  worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
  turn(10);
  for (let nowMs = 20; nowMs < 100; nowMs += 20) {
    worker.inFlight = 0;
    turn(nowMs, 5);
    worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
    turn(nowMs + 10);
  }
  assert.ok(missed()! >= 100 && missed()! < 200, String(missed()));
});

test("a batch stops as soon as the gate closes", () => {
  let gateChecks = 0;
  const { turn, started } = setUp(
    constant(5, 10_000),
    gateOf(() => ++gateChecks !== 3),
  );
  assert.equal(turn(10), false);
  assert.deepEqual(started, [0, 1]);
  turn(20);
  assert.deepEqual(started, [0, 1, 2, 3, 4]);
});

test("VUs ramped down while the gate is closed do not restart, and their iterations are interrupted on time", () => {
  let isClosed = false;
  const ramp: RampingVusExecutor = {
    kind: "ramping-vus",
    startVUs: 4,
    stages: [
      { durationMs: 100, target: 4 },
      { durationMs: 0, target: 1 },
      { durationMs: 900, target: 1 },
    ],
    gracefulRampDownMs: 50,
  };
  const { turn, end, started, open } = setUp(
    ramp,
    gateOf(() => !isClosed),
  );
  turn(10);
  isClosed = true;
  end(0);
  end(3);
  turn(110);
  turn(170);
  assert.deepEqual([...open.keys()], []);
  isClosed = false;
  turn(200);
  assert.deepEqual(started, [0, 1, 2, 3, 0]);
});

test("ramped-down VUs get exactly gracefulRampDown, even if the scenario ends in the meantime", () => {
  const ramp: RampingVusExecutor = {
    kind: "ramping-vus",
    startVUs: 3,
    stages: [
      { durationMs: 9_950, target: 3 },
      { durationMs: 0, target: 1 },
      { durationMs: 50, target: 1 },
    ],
    gracefulRampDownMs: 100,
  };
  const { turn, open, load } = setUp(ramp, gateOf());
  turn(10);
  turn(9_960);
  turn(10_010);
  assert.deepEqual([[...open.keys()], load.isOver(10_010)], [[0, 1, 2], true]);
  turn(10_060);
  assert.deepEqual([...open.keys()], [0], "the graceful stop applies only to VUs that were not ramped down");
});
