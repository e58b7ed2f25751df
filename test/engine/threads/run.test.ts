// Tests in virtual time that a load thread obeys its lease, a stop and the moves of VUs, with every executor.
// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { RunLoad } from "../../../node/engine/threads/run.ts";
import { StopOrder } from "../../../node/engine/threads/stop-order.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { NO_WAITS } from "../../../node/plan/schedule/moving-vus.ts";
import { RunRanges } from "../../../node/plan/schedule/run-ranges.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { ALL, iterations, planOf, rate, scenario, step } from "../support.ts";

const CONSTANT = { kind: "constant-vus", vus: 2, durationMs: 10_000 };
const WHOLE = [{ fromMs: 0, stripe: ALL }];
/** VU 1 leaves the thread after 500 ms. */
const HALVED = [...WHOLE, { fromMs: 500, stripe: cut([1, 1])[0] }];

/** Creates a run whose iterations end only when they are interrupted, or when the test ends them. */
function setUp(executor, more = {}, ofScenario = {}) {
  const plan = planOf("http://127.0.0.1", scenario(executor, [step("/")], ofScenario));
  plan.numbersIterations = "exec" in ofScenario;
  const shape = shapeOf(plan);
  const lease = { ...UNBOUNDED };
  const open = new Set();
  const ranges = new RunRanges(plan, 1);
  const thread = {
    nowMs: 0,
    lease,
    resources: { isAborted: false, secrets: {} },
    holds: null,
    table: ranges.tables[0],
  };
  const iterationOf = (_k, vu, _row, ended) => ({
    vu,
    begin() {
      open.add(this);
    },
    interrupt() {
      open.delete(this);
      ended(this, thread.nowMs);
    },
  });
  const nowMs = () => thread.nowMs;
  const deps = {
    worker: { inFlight: 0, starts: 0 },
    clock: {
      nowMs,
      swarmOf: nowMs,
      monotonicMs: nowMs,
      monotonicOf: (ms) => ms,
      lease: () => ({ ...lease }),
      isLeased: () => nowMs() <= lease.untilMs,
    },
    loop: { busyMs: () => 0, beforeWork() {}, afterWork: () => 0 },
    wake() {},
    notify: ({ holds }) => (thread.holds = holds ?? thread.holds),
    runners:
      () =>
      ({ gate }) => {
        thread.gate = gate;
        return { iterationOf, release() {} };
      },
  };
  const share = { startAtMs: 0, endAtMs: 10_000, segments: WHOLE, assigned: [ALL], fromMs: [0], isFirst: true };
  const memories = { memory: allocateArena(shape), ranges: ranges.memories, stop: StopOrder.allocate(2) };
  const load = new RunLoad(
    { run: "run-1", plan, shape, thread: 0, ...share, ...memories, ...more },
    deps,
    thread.resources,
  );
  const running = () => [...open].map(({ vu }) => vu).sort((a, b) => a - b);
  return Object.assign(thread, {
    load,
    arena: new Arena(shape, memories.memory),
    stop: new StopOrder(memories.stop),
    endIterations() {
      for (const iteration of Array.from(open)) iteration.interrupt();
    },
    /** Advances the time, and returns the VUs that are running then. */
    runUntil(untilMs) {
      for (; thread.nowMs < untilMs; thread.nowMs += 10) while (load.turn(thread.nowMs, lease));
      return running();
    },
  });
}

for (const [name, executor, ofScenario] of [
  ["constant VUs", CONSTANT],
  ["a script's VUs", CONSTANT, { exec: "default" }],
  ["fixed iterations", iterations(2, 100)],
  ["an arrival rate", rate(50, 50, 10_000, 2)],
  ["connections", { ...rate(50, 50, 10_000, 2), connections: 2 }],
]) {
  const threadOf = (more) => setUp(executor, more, ofScenario);

  for (const [what, act, isLease] of [
    ["the end of the lease", ({ lease }) => (lease.untilMs = 99), true],
    ["a stop's last request", ({ stop }) => (stop.interruptAtMs = 300), false],
    ["an abort", ({ resources }) => (resources.isAborted = true), false],
  ]) {
    test(`${name}: nothing is sent after ${what}, ${isLease ? "unless" : "even if"} the run ignores leases`, () => {
      for (const ignoresLease of [false, true]) {
        const thread = threadOf({ ignoresLease });
        assert.deepEqual(thread.runUntil(100), [0, 1]);
        act(thread);
        thread.endIterations();
        assert.deepEqual(
          [thread.gate.isOpen(), thread.runUntil(200)],
          isLease && ignoresLease ? [true, [0, 1]] : [false, []],
        );
      }
    });
  }

  test(`${name}: a VU starts only when it has ended elsewhere`, () => {
    const { load, runUntil } = threadOf({ waits: { fromMs: Infinity, vus: [[0, 1]] } });
    assert.deepEqual([runUntil(100), load.isFinished(100)], [[], false]);
    load.wait([], { fromMs: Infinity, vus: [[1]] });
    assert.deepEqual(runUntil(200), [0]);
    load.wait([], NO_WAITS);
    assert.deepEqual(runUntil(300), [0, 1]);
  });

  test(`${name}: a VU that moves away is held until its iteration ends, and starts no other`, () => {
    const thread = threadOf({ segments: HALVED });
    assert.deepEqual([thread.runUntil(600), thread.holds], [[0, 1], { sinceMs: 500, vus: [[1]] }]);
    thread.table?.release(1);
    assert.deepEqual([thread.runUntil(700), thread.holds.vus], [[0, 1], [[1]]]);
    thread.endIterations();
    assert.deepEqual([thread.runUntil(800), thread.holds.vus], [[0], [[]]]);
  });

  test(`${name}: a removed agent interrupts the VUs that it has lost`, () => {
    const { load, runUntil, table } = threadOf({ segments: HALVED });
    runUntil(600);
    table?.release(1);
    load.wait([], { ...NO_WAITS, isRemoved: true });
    assert.deepEqual(runUntil(700), [0]);
  });

  test(`${name}: a stop interrupts iterations on time, even without a lease`, () => {
    const { load, runUntil, lease, stop, gate } = threadOf();
    runUntil(100);
    lease.untilMs = 100;
    stop.interruptAtMs = 500;
    load.retarget({ segments: WHOLE, assigned: [ALL], endAtMs: 100, graceMs: 400 }, 100);
    assert.deepEqual(
      [runUntil(500), gate.isStopped, stop.isAcknowledgedBy(0), load.isFinished(499)],
      [[0, 1], true, false, false],
    );
    assert.ok(load.nextAtMs(499) <= 500);
    assert.deepEqual(
      [runUntil(510), stop.isAcknowledgedBy(0), stop.isAcknowledgedBy(1), load.isFinished(510)],
      [[], true, false, true],
    );
  });

  test(`${name}: an iteration that ends at the scenario's end is the VU's last`, () => {
    const { runUntil, endIterations } = threadOf({ endAtMs: 100 });
    runUntil(100);
    endIterations();
    assert.deepEqual(runUntil(200), []);
  });
}

test("a script's VU does not go on if it has moved since the thread's last turn", () => {
  const { runUntil, endIterations } = setUp(CONSTANT, { segments: HALVED }, { exec: "default" });
  runUntil(500);
  endIterations();
  assert.deepEqual(runUntil(600), [0]);
});

test("a request that waits for the lease is sent after the renewal", (t) => {
  const { runUntil, lease, gate } = setUp(CONSTANT);
  const resume = t.mock.fn();
  lease.untilMs = -1;
  gate.wait({ resume });
  runUntil(100);
  assert.equal(resume.mock.callCount(), 0);
  lease.untilMs = 1_000;
  runUntil(200);
  assert.equal(resume.mock.callCount(), 1);
});

test("a script gets its first numbers after the lease's renewal, unless others may have used them", () => {
  for (const [shareKeptSinceMs, isFirst, hasNumbers] of [
    [-50, true, true],
    [50, true, false],
    [-50, false, false],
  ]) {
    const { runUntil, lease, table } = setUp(CONSTANT, { isFirst, fromMs: [1] }, { exec: "default" });
    lease.untilMs = -1;
    runUntil(100);
    Object.assign(lease, { generation: 1, lapsedAtMs: -1, renewedAtMs: 100, untilMs: 900, shareKeptSinceMs });
    runUntil(200);
    assert.equal(table.hasAny(), hasNumbers);
  }
});

test("a thread whose VUs have started leaves no rows to its replacement", () => {
  for (const executor of [CONSTANT, iterations(2, 100)]) {
    const { runUntil, arena } = setUp(executor);
    runUntil(10);
    assert.equal(arena.resumeAtMs(0), Infinity);
  }
});

test("fixed iterations that were missed or may have been taken over for lack of a lease do not count as dropped", () => {
  for (const [untilMs, limit, expected] of [
    [Infinity, 10, 98],
    [25, Infinity, 92],
    [25, 10, 12],
  ]) {
    const { runUntil, lease, table, arena } = setUp({ ...iterations(2, 100), maxDurationMs: 100 });
    lease.untilMs = untilMs;
    table.setLimit(limit);
    runUntil(200);
    assert.deepEqual(arena.totals().scenarios[0].dropped.filter(Boolean), [expected]);
  }
});
