// Tests the fixed-iteration executors: every iteration is either started once or dropped with a reason.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { Worker } from "node:worker_threads";
import { MAX_IN_FLIGHT_PER_WORKER } from "../../../node/budget/limits.ts";
import { FixedIterationsLoad } from "../../../node/engine/executors/fixed-iterations.ts";
import type { InFlight } from "../../../node/engine/executors/scenario.ts";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import type { Gate } from "../../../node/engine/session/gate.ts";
import type { Iteration } from "../../../node/engine/session/runner.ts";
import { DROP_REASONS, type Snapshot } from "../../../node/metrics/results.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { poolsOf } from "../../../node/plan/schedule/pools.ts";
import { allocateRanges, RangeTable } from "../../../node/plan/schedule/range-table.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import type { IterationsExecutor } from "../../../node/plan/types.ts";
import { until } from "../../support/until.ts";
import {
  ALL,
  assignmentOf,
  ENDLESS_MS,
  gateOf,
  planOf,
  run,
  scenario,
  startEngine,
  startTarget,
  step,
} from "../support.ts";

const shared = (vus: number, iterations: number, maxDurationMs = 10_000): IterationsExecutor => ({
  kind: "shared-iterations",
  vus,
  iterations,
  maxDurationMs,
});
const perVu = (vus: number, iterations: number, maxDurationMs = 10_000): IterationsExecutor => ({
  ...shared(vus, iterations, maxDurationMs),
  kind: "per-vu-iterations",
});
const COUNTED = step("/{{ vu }}/{{ iterationInTest }}", { timeoutMs: ENDLESS_MS });
const range = (length: number) => Array.from({ length }, (_, i) => i);
const sorted = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);

const poolOf = (executor) => poolsOf(planOf("http://127.0.0.1", scenario(executor, [COUNTED])))[0];
const memoryOf = (executor) => allocateRanges(poolOf(executor), 1);

/** Creates an executor whose iterations end only when the test ends them. */
function setUp(
  executor: IterationsExecutor,
  gate: Gate = gateOf(),
  progress = memoryOf(executor),
  diesAt = Number.POSITIVE_INFINITY,
) {
  const shape = shapeOf(planOf("http://127.0.0.1", scenario(executor, [COUNTED])));
  const arena = new Arena(shape, allocateArena(shape));
  const open = new Map<number, (iteration: Iteration) => void>();
  const started: { k: number; vu: number }[] = [];
  const moved: number[] = [];
  const clock = { nowMs: 0 };
  const worker = { inFlight: 0, starts: 0 };
  const inFlight = {
    get size() {
      return open.size;
    },
    start(k: number, vu: number, _intended: null, onEnd: (iteration: Iteration) => void) {
      if (started.length === diesAt) throw new Error("the thread ends");
      started.push({ k, vu });
      worker.inFlight++;
      open.set(vu, onEnd);
      arena.started(0, 0, null);
    },
    release: (vus: readonly number[]) => void moved.push(...vus),
  } as unknown as InFlight;
  const span = { startMs: 0, endMs: executor.maxDurationMs, hardEndMs: executor.maxDurationMs + 1_000 };
  const common = {
    scenario: 0,
    executor,
    span,
    assigned: ALL,
    table: new RangeTable(poolOf(executor), progress),
    thread: 0,
    arena,
    inFlight,
    worker,
    gate,
    clock: { swarmOf: () => clock.nowMs, monotonicMs: () => clock.nowMs },
  };
  const load = new FixedIterationsLoad({ ...common, intervalAt: () => 0 });
  const end = (vu: number): void => {
    const onEnd = open.get(vu)!;
    open.delete(vu);
    worker.inFlight--;
    onEnd({ vu } as Iteration);
  };
  const turn = (nowMs: number, limit = 64, lease = UNBOUNDED): boolean => {
    clock.nowMs = nowMs;
    return load.turn(nowMs, limit, lease);
  };
  const ledger = () => arena.totals().scenarios[0]!;
  const drops = () => {
    const { dropped } = ledger();
    return Object.fromEntries(DROP_REASONS.flatMap((reason, i) => (dropped[i]! > 0 ? [[reason, dropped[i]!]] : [])));
  };
  return { load, turn, end, open, started, worker, arena, ledger, drops, progress, moved, table: common.table };
}

test("a faster VU takes more of the shared iterations, and none is taken twice", () => {
  const { load, turn, end, started, drops } = setUp(shared(3, 8));
  turn(1);
  assert.deepEqual(
    started.map(({ vu }) => vu),
    [0, 1, 2],
  );
  for (let i = 0; i < 5; i++) end(1);
  assert.equal(started.filter(({ vu }) => vu === 1).length, 6);
  for (const vu of [0, 1, 2]) end(vu);
  assert.equal(load.isOver(2), false, "only the next turn detects the end");
  turn(2);
  assert.deepEqual([load.isOver(2), load.nextAtMs(2), drops()], [true, Number.POSITIVE_INFINITY, {}]);
  assert.deepEqual(sorted(started.map(({ k }) => k)), range(8));
});

test("a VU that moves away finishes its iteration, and one that is handed over continues at its round", () => {
  const { load, turn, end, started, moved, table, drops } = setUp(perVu(2, 3));
  turn(1);
  assert.deepEqual(table.release(1), { from: 1, to: 3 });
  for (const vu of [1, 0, 0, 0]) end(vu);
  turn(2);
  assert.deepEqual([started.map(({ k }) => k), moved, load.isOver(2)], [[0, 1, 2, 4], [1], true]);
  table.add({ pool: 0, vu: 1, from: 2, to: 3 }, 0);
  assert.equal(load.isOver(3), false);
  turn(3);
  assert.deepEqual([started.at(-1), drops()], [{ k: 5, vu: 1 }, {}]);
});

test("VUs wait at the limit of the reserved rounds, and an agent that leaves drops nothing", () => {
  const { load, turn, end, started, table, drops } = setUp(shared(2, 10));
  table.setLimit(1);
  turn(1);
  for (const vu of [0, 1]) end(vu);
  turn(2);
  assert.deepEqual([started.length, table.isLimited, load.isOver(2)], [2, true, false]);
  table.setLimit(2);
  turn(3);
  table.follow({ orders: [], handsOver: true, isInSwarm: true });
  load.retarget({ endAtMs: 4, assigned: ALL });
  turn(4);
  assert.deepEqual([started.length, drops(), table.left(0) + table.left(1), load.isOver(4)], [4, {}, 6, true]);
});

test("with per-vu-iterations, each VU runs its own iterations however fast it is", () => {
  const { load, turn, end, started } = setUp(perVu(3, 2));
  turn(1);
  for (const vu of [0, 0, 1, 1, 2]) end(vu);
  turn(2);
  assert.deepEqual(
    started.map(({ vu }) => vu),
    [0, 1, 2, 0, 1, 2],
  );
  assert.equal(load.isOver(2), false);
  end(2);
  turn(3);
  assert.ok(load.isOver(2));
  assert.deepEqual(sorted(started.map(({ k }) => k)), range(6));
});

for (const [executor, left] of [
  [shared(2, 10, 100), 7],
  [perVu(2, 5, 100), 7],
] as const) {
  test(`${executor.kind}: iterations not started by the end are dropped once, with the right reason`, () => {
    for (const [endAtMs, reason] of [
      [100, "max_duration"],
      [60, "stopped"],
    ] as const) {
      const { load, turn, end, drops } = setUp(executor);
      turn(1);
      end(0);
      if (endAtMs < 100) load.retarget({ endAtMs, assigned: ALL });
      turn(endAtMs);
      turn(endAtMs + 1);
      end(0);
      end(1);
      turn(endAtMs + 2);
      assert.deepEqual([load.isOver(2), drops()], [true, { [reason]: left }]);
    }
  });

  test(`${executor.kind}: a replacement thread continues where its predecessor stopped`, () => {
    const first = setUp(executor);
    first.turn(1);
    first.end(0);
    const second = setUp(executor, gateOf(), first.progress);
    second.turn(2);
    for (let more = true; more;) {
      more = second.open.size > 0;
      for (const vu of Array.from(second.open.keys())) second.end(vu);
    }
    second.turn(3);
    assert.ok(second.load.isOver(2));
    assert.deepEqual(sorted([...first.started, ...second.started].map(({ k }) => k)), range(10));
    assert.deepEqual(second.drops(), {});
  });

  test(`${executor.kind}: an iteration that was starting when its thread died is interrupted and not repeated`, () => {
    const first = setUp(executor, gateOf(), memoryOf(executor), 3);
    first.turn(1);
    first.end(0);
    assert.throws(() => first.end(0), /the thread ends/);
    first.arena.abandon();
    const second = setUp(executor, gateOf(), first.progress);
    second.turn(2);
    while (second.open.size > 0) for (const vu of Array.from(second.open.keys())) second.end(vu);
    second.turn(3);
    const { scheduled, started, interrupted } = first.ledger();
    assert.deepEqual([scheduled, started, interrupted, second.ledger().scheduled], [4, 4, 4, 6]);
    assert.equal(new Set([...first.started, ...second.started].map(({ k }) => k)).size, 9);
  });
}

test("no iteration starts while the gate is closed, and all start after it opens", () => {
  let isClosed = false;
  const gate = gateOf(() => !isClosed);
  const { load, turn, end, started } = setUp(shared(2, 4), gate);
  turn(1);
  isClosed = true;
  end(0);
  end(1);
  turn(2);
  assert.equal(started.length, 2);
  isClosed = false;
  turn(3);
  end(0);
  end(1);
  turn(4);
  assert.ok(load.isOver(2));
  assert.equal(started.length, 4);
});

test("a worker at its in-flight limit starts the remaining VUs once it is below the limit", () => {
  const { load, turn, started, worker } = setUp(perVu(3, 1));
  worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
  turn(1);
  assert.deepEqual([started, load.isOver(2)], [[], false]);
  assert.ok(load.nextAtMs(1) > 1 && load.nextAtMs(1) < 1_000);
  worker.inFlight = 0;
  turn(11);
  assert.equal(started.length, 3);
});

test("VUs beyond the worker's in-flight limit start when other VUs have finished", () => {
  const vus = MAX_IN_FLIGHT_PER_WORKER + 5;
  const { load, turn, end, open, started, drops } = setUp(perVu(vus, 2));
  turn(1, MAX_IN_FLIGHT_PER_WORKER);
  turn(2);
  assert.equal(started.length, MAX_IN_FLIGHT_PER_WORKER);
  for (const vu of [0, 0, 1, 1]) end(vu);
  turn(3, 2);
  assert.deepEqual(
    started.slice(-2).map(({ vu }) => vu),
    [MAX_IN_FLIGHT_PER_WORKER, MAX_IN_FLIGHT_PER_WORKER + 1],
  );
  for (let nowMs = 4; !load.isOver(nowMs) && nowMs < 100; nowMs++) {
    for (const vu of Array.from(open.keys())) end(vu);
    turn(nowMs, vus);
  }
  assert.deepEqual([started.length, load.isOver(100), drops()], [2 * vus, true, {}]);
});

for (const [executor, expected] of [
  [perVu(5, 3), { no_connection: 6, max_duration: 6 }],
  [shared(5, 15), { no_connection: 2, max_duration: 10 }],
] as const) {
  test(`${executor.kind}: iterations of VUs blocked by the in-flight limit are dropped as no_connection`, () => {
    const { load, turn, end, worker, drops } = setUp(executor);
    turn(1, 3);
    worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
    turn(2);
    turn(executor.maxDurationMs);
    for (const vu of [0, 1, 2]) end(vu);
    assert.deepEqual([load.isOver(2), drops()], [true, expected]);
  });
}

test("if the in-flight limit blocks every VU throughout, all iterations are dropped as no_connection", () => {
  const { turn, worker, drops } = setUp(shared(1, 5_000));
  worker.inFlight = MAX_IN_FLIGHT_PER_WORKER;
  turn(1);
  turn(shared(1, 5_000).maxDurationMs);
  assert.deepEqual(drops(), { no_connection: 5_000 });
});

test("a share change affects the assigned iterations only before the scenario starts", () => {
  const [none, all] = [{ low: 0, width: 0 }, ALL];
  const before = setUp(shared(2, 4));
  before.load.retarget({ endAtMs: 10_000, assigned: none });
  before.turn(1);
  assert.deepEqual([before.load.isOver(2), before.started], [true, []]);
  const after = setUp(shared(2, 4));
  after.turn(1);
  after.load.retarget({ endAtMs: 10_000, assigned: none });
  for (const vu of [0, 1, 0, 1]) after.end(vu);
  assert.equal(after.started.length, 4);
  assert.equal(all.width > 0, true);
});

for (const [what, lease, isAssigned] of [
  ["covers the start", { untilMs: 500, lapsedAtMs: -900, renewedAtMs: -800 }, true],
  ["lapses right after the start", { untilMs: 0, lapsedAtMs: -900, renewedAtMs: -800 }, true],
  ["lapsed before the start and was renewed after it", { untilMs: 9_000, lapsedAtMs: -1, renewedAtMs: 5 }, false],
  ["lapsed after the start and was renewed", { untilMs: 9_000, lapsedAtMs: 1, renewedAtMs: 8 }, true],
] as const) {
  test(`with a lease that ${what}, the worker ${isAssigned ? "runs all of its iterations" : "never gets iterations"}`, () => {
    const { load, turn, end, started, drops, progress } = setUp(shared(2, 4));
    turn(10, 64, { ...UNBOUNDED, generation: 1, ...lease });
    assert.equal(load.isOver(2), !isAssigned);
    turn(20);
    for (const vu of isAssigned ? [0, 1, 0, 1] : []) end(vu);
    turn(30);
    assert.deepEqual([started.length, drops(), load.isOver(2)], [isAssigned ? 4 : 0, {}, true]);
    const successor = setUp(shared(2, 4), gateOf(), progress);
    successor.turn(40);
    assert.deepEqual([successor.started, successor.drops()], [[], {}]);
  });
}

const LAPSED = { ...UNBOUNDED, untilMs: -1 };

for (const [what, shareKeptSinceMs, vus] of [
  ["starts its VUs if it has kept its share", -500, 2],
  ["gets no iterations if its share has changed since the start", 50, 0],
]) {
  test(`a worker without a lease at the start waits for the renewal, and ${what}`, () => {
    const { load, turn, started } = setUp(shared(2, 4));
    turn(10, 64, LAPSED);
    assert.deepEqual([started, load.isOver(10)], [[], false]);
    turn(100, 64, { generation: 1, untilMs: 1_000, lapsedAtMs: -1, renewedAtMs: 90, shareKeptSinceMs });
    assert.deepEqual([started.length, load.isOver(100)], [vus, vus === 0]);
  });
}

test("a worker whose lease never returns ends with the scenario and claims no iterations", () => {
  const { load, turn, started, drops } = setUp(shared(2, 4));
  for (const nowMs of [10, 10_000]) turn(nowMs, 64, LAPSED);
  assert.deepEqual([started, drops(), load.isOver(10_000)], [[], {}, true]);
});

for (const taken of [0, 2]) {
  test(`a replacement for a thread that started ${taken} iterations runs the rest, despite a later lease gap`, () => {
    const before = setUp(
      shared(2, 4),
      gateOf(() => taken > 0),
    );
    before.turn(1);
    assert.equal(before.started.length, taken);
    const { turn, end, load, ledger } = setUp(shared(2, 4), gateOf(), before.progress);
    turn(20, 64, { ...UNBOUNDED, generation: 1, untilMs: 9_000, renewedAtMs: 10 });
    for (let i = taken; i < 4; i++) end(i % 2);
    turn(30);
    const { scheduled, started } = ledger();
    assert.deepEqual([load.isOver(2), scheduled, started], [true, 4 - taken, 4 - taken]);
  });
}

const first = ({ totals }: Snapshot) => totals.scenarios[0]!;
const numbersOf = (urls: readonly string[]) => sorted(urls.map((url) => Number(url.split("/")[2])));

suite("fixed iterations in real load threads", { concurrency: 3 }, () => {
  for (const executor of [shared(5, 83, ENDLESS_MS), perVu(5, 9, ENDLESS_MS)]) {
    test(`${executor.kind}: the target receives each iteration once across several workers, and the run ends early`, async () => {
      await using target = await startTarget();
      const { last } = await run(planOf(target.url, scenario(executor, [COUNTED])), { workers: 2 });
      const due = executor.kind === "shared-iterations" ? 83 : 45;
      assert.deepEqual(numbersOf(target.seen), range(due));
      const { scheduled, started, completed } = first(last);
      assert.deepEqual([scheduled, started, completed], [due, due, due]);
    });
  }

  test("three agents divide the iterations by their shares at the start, regardless of later share changes", async () => {
    const changed = Promise.withResolvers<void>();
    await using target = await startTarget((_, response) => changed.promise.then(() => response.end()));
    const stripes = cut([1, 2, 4]);
    const agents = stripes.map((_, i) => startEngine({ member: `agent-${i}` }));
    await Promise.all(agents.map((agent) => agent.startThreads()));
    const base = assignmentOf(planOf(target.url, scenario(shared(40, 400, ENDLESS_MS), [COUNTED])), 150);
    agents.forEach(({ engine }, i) => engine.assign({ ...base, segments: [{ fromMs: 0, stripe: stripes[i]! }] }));
    await until("all VUs wait", () => target.seen.length >= 40);
    const changeAtMs = base.startAtMs + 20;
    // The first agent's share moves to the other two, and the new assignments no longer list the original shares.
    cut([0, 1, 1]).forEach((stripe, i) => {
      const segments = [{ fromMs: changeAtMs, stripe }];
      agents[i]!.engine.assign({ ...base, segments });
    });
    changed.resolve();
    const totals = (await Promise.all(agents.map(({ done }) => done))).map(first);
    await Promise.all(agents.map(({ engine }) => engine.close()));
    assert.deepEqual(numbersOf(target.seen), range(400));
    assert.equal(
      totals.reduce((sum, { scheduled }) => sum + scheduled, 0),
      400,
    );
  });

  test("a crashed thread is replaced, and no iteration is started twice or left uncounted", async () => {
    const { promise: busy, resolve } = Promise.withResolvers<void>();
    await using target = await startTarget((_, response) => {
      setTimeout(() => response.end(), 5);
      if (target.seen.length > 40) resolve();
    });
    const spawned: Worker[] = [];
    await using harness = startEngine({}, (settings) => {
      const worker = new Worker(new URL("../../../node/engine/threads/thread.mjs", import.meta.url), {
        workerData: settings,
      });
      spawned.push(worker);
      return worker;
    });
    await harness.startThreads();
    harness.engine.assign(assignmentOf(planOf(target.url, scenario(perVu(4, 50, ENDLESS_MS), [COUNTED])), 100));
    await busy;
    await spawned[0]!.terminate();
    const { scheduled, started, completed, interrupted } = first(await harness.done);
    assert.deepEqual([scheduled, started, completed + interrupted], [200, 200, 200]);
    const numbers = numbersOf(target.seen);
    assert.equal(new Set(numbers).size, numbers.length);
    // Iterations that were in flight when the thread died may not have reached the target.
    assert.ok(
      numbers.length >= 200 - interrupted && interrupted <= 4,
      `${numbers.length} seen, ${interrupted} interrupted`,
    );
  });

  test("at maxDuration, unstarted iterations are dropped as max_duration and running ones get their graceful stop", async () => {
    await using target = await startTarget(() => {});
    const plan = planOf(target.url, scenario(shared(3, 10, 600_000), [COUNTED], { gracefulStopMs: 100 }));
    await using harness = startEngine();
    await harness.startThreads();
    // The test moves the clock to the end, and the time that it skips would otherwise count as time without a lease.
    harness.engine.assign(assignmentOf(plan, 0, { ignoresLease: true }));
    await until("all VUs wait", () => target.seen.length >= 3);
    harness.engine.setClockOffset(600_000);
    const { scheduled, started, interrupted, dropped } = first(await harness.done);
    assert.deepEqual([scheduled, started, interrupted], [10, 3, 3]);
    assert.equal(dropped[DROP_REASONS.indexOf("max_duration")], 7);
  });
});
