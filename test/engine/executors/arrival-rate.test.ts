// Tests the arrival-rate executor in one worker, including its VU limits and lapses of the lease.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_IN_FLIGHT_PER_WORKER, TIMER_ERROR_MS } from "../../../node/budget/limits.ts";
import { ArrivalRateLoad, type ArrivalRateLoadOptions } from "../../../node/engine/executors/arrival-rate.ts";
import { allocateFreeVus, FreeVus } from "../../../node/engine/executors/free-vus.ts";
import type { InFlight } from "../../../node/engine/executors/scenario.ts";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { Gate } from "../../../node/engine/session/gate.ts";
import type { Iteration } from "../../../node/engine/session/runner.ts";
import { DROP_REASONS } from "../../../node/metrics/results.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { type Lease, UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { cut, EMPTY_STRIPE, owns, type Stripe } from "../../../node/plan/schedule/stripe.ts";
import type { ArrivalRateExecutor } from "../../../node/plan/types.ts";
import { ALL, gateOf, planOf, rate, scenario, step } from "../support.ts";

const START = 1_000_000;
const END = { endAtMs: START + 1_000, hardEndMs: START + 2_000 };
const WHOLE = [{ fromMs: 0, stripe: ALL }];

/**
 * Each row holds a label, the plan's maxVUs, the iterations in flight in the scenario and in the worker, and the
 * expected drop reason.
 */
const ROWS = [
  ["below all limits", 5, 4, 4, null],
  ["at the plan's maxVUs", 5, 5, 5, "max_vus"],
  ["at the worker's in-flight limit with no maxVUs", null, 7, MAX_IN_FLIGHT_PER_WORKER, "no_connection"],
  ["at both maxVUs and the worker's in-flight limit", 5, 5, MAX_IN_FLIGHT_PER_WORKER, "max_vus"],
] as const;

type Ended = Parameters<InFlight["start"]>[3];

/** Creates an executor that begins at START, and records which arrivals it starts and why it drops any. */
function setUp(
  executor: ArrivalRateExecutor,
  more: { size?: number; inFlight?: number; gate?: Gate; nowMs?: () => number; diesAt?: number; stripe?: Stripe } = {},
  shared: Partial<ArrivalRateLoadOptions> = {},
) {
  const endMs = START + executor.curve.stages[0].durationMs;
  const shape = shapeOf(planOf("http://127.0.0.1", scenario(executor, [step("/")])));
  const arena = new Arena(shape, allocateArena(shape));
  const ks: number[] = [];
  const intendedMsOf = new Map<number, number | null>();
  const vus: number[] = [];
  const ends: Ended[] = [];
  const start = (k: number, vu: number, intendedMs: number | null, ended: Ended): void => {
    if (ks.length === more.diesAt) throw new Error("the thread ends");
    worker.starts++;
    ks.push(k);
    intendedMsOf.set(k, intendedMs);
    vus.push(vu);
    ends.push(ended);
    arena.started(0, 0, null);
  };
  const gone: number[] = [];
  const inFlight = {
    size: more.size ?? 0,
    start,
    vus: () => vus,
    release: (some: readonly number[]) => void gone.push(...some),
  } as unknown as InFlight;
  const worker = { inFlight: more.inFlight ?? 0, starts: 0 };
  let turnMs = START;
  const nowMs = more.nowMs ?? (() => turnMs);
  const load = new ArrivalRateLoad({
    scenario: 0,
    executor,
    factors: [],
    span: { startMs: START, endMs, hardEndMs: endMs + 10_000 },
    segments: [{ fromMs: 0, stripe: more.stripe ?? ALL }],
    fromMs: START,
    clock: { monotonicOf: (swarmMs) => swarmMs, swarmOf: nowMs, monotonicMs: nowMs },
    gate: more.gate ?? gateOf(),
    arena,
    inFlight,
    worker,
    intervalAt: () => 0,
    isOverloaded: () => false,
    ...shared,
  });
  const turn = load.turn.bind(load);
  load.turn = (atMs, ...rest) => turn((turnMs = atMs), ...rest);
  let waiting = 0;
  for (const [method, change] of [
    ["deferred", 1],
    ["takeDeferred", -1],
  ]) {
    const call = arena[method].bind(arena);
    arena[method] = (index) => {
      waiting += change;
      call(index);
    };
  }
  const drops = () => {
    const { dropped } = arena.totals().scenarios[0]!;
    const counts = [...DROP_REASONS.map((reason, i) => [reason, dropped[i]!]), ["waiting", waiting]];
    return Object.fromEntries(counts.filter(([, count]) => count !== 0));
  };
  return {
    intendedMsOf,
    load,
    worker,
    inFlight,
    ks,
    vus,
    ends,
    gone,
    drops,
    arena,
    resumeAtMs: () => arena.resumeAtMs(0) - START,
  };
}

for (const [what, maxVUs, size, inFlight, reason] of ROWS) {
  test(`an arrival ${what} is ${reason === null ? "started" : `dropped as ${reason}`}`, () => {
    const { load, ks, drops } = setUp(rate(1, 1, 1_000, maxVUs) as ArrivalRateExecutor, { size, inFlight });
    load.turn(START, 64, UNBOUNDED);
    assert.deepEqual(drops(), reason === null ? {} : { [reason]: 1 });
    assert.deepEqual(ks, reason === null ? [0] : []);
  });
}

test("if a script's arrivals cannot follow its VUs, a drop counts against the generator while other agents have VUs", () => {
  const dropsOf = (stripe: Stripe) => {
    let nowMs = START;
    const executor = { ...rate(10, 10, 1_000, 4), preAllocatedVUs: 4 };
    const { load, inFlight, vus, ends, drops } = setUp(executor, { stripe, nowMs: () => nowMs });
    load.turn(nowMs, 64, UNBOUNDED);
    nowMs += 100;
    ends[0]({ vu: vus[0] }, nowMs);
    inFlight.size = 4;
    for (; nowMs <= START + 200; nowMs += 100) load.turn(nowMs, 64, UNBOUNDED);
    return drops();
  };
  assert.deepEqual([dropsOf(cut([1, 1])[0]), dropsOf(ALL)], [{ vus_elsewhere: 1 }, { max_vus: 2 }]);
});

test("a thread that is too slow to look at every arrival still starts some, and counts the others in their seconds", () => {
  // Each reading of the clock takes as long as ten arrivals.
  let nowMs = START + 100;
  const intervalAt = (atMs) => Math.floor((atMs - START) / 1_000);
  const executor = rate(100_000, 100_000, 2_000, null);
  const { load, ks, drops, arena } = setUp(executor, { nowMs: () => (nowMs += 0.1) }, { intervalAt });
  const handled = [0, 0];
  const dropped = arena.dropped.bind(arena);
  arena.dropped = (index, interval, reason, times = 1) => {
    handled[interval] += times;
    dropped(index, interval, reason, times);
  };
  while (!load.isOver(nowMs)) load.turn(nowMs, 64, UNBOUNDED);
  for (const k of ks) handled[Math.floor(k / 100_000)]++;
  assert.ok(ks.filter((k) => k >= 100_000).length > 1_000, `${ks.length} started`);
  assert.deepEqual([handled, drops()], [[100_000, 100_000], { late: 200_000 - ks.length }]);
});

test("the maxVUs of a stage holds only during that stage", () => {
  const stageVUs = [null, 5, 6].map((maxVUs, i) => ({ untilMs: 1_000 * (i + 1), maxVUs }));
  const { load, ks, drops } = setUp({ ...rate(2, 2, 3_000, null), stageVUs }, { size: 5 });
  for (let atMs = 0; atMs < 3_000; atMs += 500) load.turn(START + atMs, 64, UNBOUNDED);
  assert.deepEqual([ks, drops()], [[0, 1, 4, 5], { max_vus: 2 }]);
});

test("many workers together keep to the maxVUs of each stage, and pass on what finds their VUs busy", () => {
  const stageVUs = [1, 3, null].map((maxVUs, i) => ({ untilMs: 1_000 * (i + 1), maxVUs }));
  const executor = { ...rate(10, 10, 3_000, null), stageVUs, hasStageTurns: true };
  const places = new Set();
  const onPassedToAgent = (place) => places.add(place);
  const workers = cut([1, 1, 1, 1, 1, 1]).map((stripe) => setUp(executor, { stripe }, { onPassedToAgent }));
  const started = stageVUs.map(({ untilMs }) => {
    for (let atMs = untilMs - 1_000; atMs < untilMs; atMs += 100)
      for (const { load } of workers) load.turn(START + atMs, 64, UNBOUNDED);
    return workers.flatMap(({ ks }) => ks).length;
  });
  assert.deepEqual([started, places], [[1, 3, 13], new Set([0, 1, 2])]);
});

/** Returns the two threads of an agent, for stages of one second with these limits. The first thread has VU 0. */
function threadsWithStages(limits) {
  const stageVUs = limits.map((maxVUs, i) => ({ untilMs: 1_000 * (i + 1), maxVUs }));
  const executor = { ...rate(2, 2, 1_000 * limits.length, null), stageVUs, hasStageTurns: true };
  const [memory] = allocateFreeVus(1, 2);
  return cut([1, 1]).map((stripe, i) => {
    const thread = setUp(executor, { stripe: { ...stripe, within: ALL } }, { free: new FreeVus(memory, i) });
    Object.defineProperty(thread.inFlight, "size", { get: () => thread.vus.length });
    const end = (atMs) => thread.ends.pop()({ vu: thread.vus.pop() }, START + atMs);
    return { ...thread, end, turn: (atMs) => thread.load.turn(START + atMs, 64, UNBOUNDED) };
  });
}

test("an iteration of an earlier stage counts against a lower maxVUs in the agent's other threads", () => {
  const [first, second] = threadsWithStages([2, 1]);
  first.turn(0);
  first.end(100);
  second.turn(500);
  first.turn(1_000);
  second.turn(1_000);
  second.end(1_200);
  first.turn(1_500);
  assert.deepEqual([first.ks, second.ks, first.drops()], [[0, 3], [1], { max_vus: 1 }]);
});

test("a thread wakes when a stage begins, so that it offers its new VUs before its first arrival", () => {
  const [, second] = threadsWithStages([1, 2]);
  second.turn(0);
  assert.equal(second.load.nextAtMs(), START + 1_000);
  for (const atMs of [1_000, 1_500, 2_000]) second.turn(atMs);
  assert.equal(second.load.nextAtMs(), Infinity);
});

test("the workers of a swarm use distinct VU numbers, which together are the numbers below maxVUs", () => {
  const executor = rate(1_000, 1_000, 1_000, 20) as ArrivalRateExecutor;
  const workers = cut([1, 1, 2]).map((stripe) => setUp(executor, { stripe }));
  for (const { load } of workers) load.turn(START + 19, 64, UNBOUNDED);
  assert.deepEqual(
    workers.flatMap(({ vus }) => vus).sort((a, b) => a - b),
    range(0, 20),
  );
});

test("with fewer VUs than workers, each worker still gets one VU and starts arrivals", () => {
  const executor = rate(1_000, 1_000, 1_000, 2) as ArrivalRateExecutor;
  const workers = cut([1, 1, 1, 1]).map((stripe) => setUp(executor, { stripe }));
  for (const { load } of workers) load.turn(START + 19, 64, UNBOUNDED);
  assert.deepEqual(
    workers.map(({ drops }) => drops()),
    [{}, {}, {}, {}],
  );
  assert.ok(workers.every(({ ks }) => ks.length > 0));
});

/** This executor has one arrival at every full millisecond. */
const dense = rate(1_000, 1_000, 1_000) as ArrivalRateExecutor;
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
const until = (ms: number, generation = 0, lapsedMs = -1, renewedMs = -1): Lease => ({
  untilMs: START + ms,
  generation,
  lapsedAtMs: START + lapsedMs,
  renewedAtMs: START + renewedMs,
  shareKeptSinceMs: Number.POSITIVE_INFINITY,
});

test("a turn starts only what is due, in order and up to its limit, and says if more is due", () => {
  const { load, ks, resumeAtMs } = setUp(dense);
  assert.deepEqual([load.turn(START - 1, 8, UNBOUNDED), ks, load.nextAtMs()], [false, [], START]);
  for (const count of [8, 16, 21])
    assert.deepEqual([load.turn(START + 20.5, 8, UNBOUNDED), ks], [count < 21, range(0, count)]);
  assert.deepEqual([load.nextAtMs(), resumeAtMs()], [START + 21, 21]);
});

test("overdue arrivals follow a change of the share that is learnt late", () => {
  const [left, right] = cut([1, 1]);
  const { load, ks, drops } = setUp(dense, { stripe: left });
  load.retarget({ ...END, factors: [], segments: [{ fromMs: START + 10.5, stripe: right }] }, START + 20, UNBOUNDED);
  load.turn(START + 20.5, 64, UNBOUNDED);
  assert.deepEqual([ks, drops()], [range(0, 21).filter((k) => owns(k <= 10 ? left : right, k)), {}]);
});

for (const [what, last, expected] of [
  ["start after the end of an agent that leaves", EMPTY_STRIPE, [range(0, 10), {}]],
  ["are dropped by a stop", ALL, [[], { stopped: 10 }]],
])
  test(`overdue arrivals ${what}, whenever the thread learns of it, and later ones do not count`, () => {
    for (const learntMs of [0, 12]) {
      const { load, ks, drops } = setUp({ ...dense, maxVUs: 20 }, {}, { turns: { vus: 20, groups: 20 } });
      const segments = [...WHOLE, { fromMs: START + 10, stripe: last }];
      load.retarget({ ...END, factors: [], segments, endAtMs: START + 10 }, START + learntMs, UNBOUNDED);
      load.turn(START + 600, 64, UNBOUNDED);
      assert.deepEqual([ks, drops()], expected);
    }
  });

test("a stop after the planned end drops what is still overdue", () => {
  const gate = gateOf();
  const { load, ks, drops } = setUp(dense, { gate });
  load.turn(START + 1_000, 64, UNBOUNDED);
  gate.isStopped = true;
  load.turn(START + 1_001, 64, UNBOUNDED);
  assert.deepEqual([ks, drops(), load.isOver(START + 1_001)], [range(0, 64), { stopped: 936 }, true]);
});

test("an arrival that was starting when its thread died counts as interrupted, and the replacement resumes after it", () => {
  const { load, arena, resumeAtMs } = setUp(dense, { diesAt: 3 });
  assert.throws(() => load.turn(START + 9, 64, UNBOUNDED), /the thread ends/);
  arena.abandon();
  const { scheduled, started, interrupted } = arena.totals().scenarios[0]!;
  assert.deepEqual([scheduled, started, interrupted, resumeAtMs()], [4, 4, 4, 4]);
});

test("nothing starts during a lease lapse: earlier arrivals wait, and those in the lapse are skipped", () => {
  const { load, ks, drops, resumeAtMs } = setUp(dense);
  load.turn(START + 10.5, 64, until(20.5));
  for (const ms of [30.5, 100.5, 299.5]) assert.equal(load.turn(START + ms, 64, until(20.5)), false);
  assert.deepEqual([ks, resumeAtMs()], [range(0, 11), 11]);
  load.turn(START + 315.5, 64, until(9_000, 1, 20.5, 310));
  assert.deepEqual([ks, drops()], [[...range(0, 21), ...range(310, 316)], {}]);
});

test("a thread that slept through a lapse starts only the arrivals that it owned", () => {
  const { load, ks, drops } = setUp(dense);
  load.turn(START + 10.5, 64, until(40.5));
  load.turn(START + 420.5, 64, until(9_000, 1, 40.5, 400));
  assert.deepEqual([ks, drops()], [[...range(0, 41), ...range(400, 421)], {}]);
});

test("if the share changes during a lapse, arrivals due before the renewal start under neither share", () => {
  const { load, ks, drops } = setUp(dense);
  load.turn(START + 10.5, 64, until(20.5));
  load.retarget({ factors: [], segments: WHOLE, assigned: ALL, ...END }, START + 60.5, until(20.5));
  load.turn(START + 80.5, 64, until(9_000, 1, 20.5, 70));
  assert.deepEqual([ks, drops()], [[...range(0, 21), ...range(70, 81)], {}]);
});

for (const [what, keptSinceMs, expected] of [
  ["start after the renewal if the share was kept", -5000, range(0, 301)],
  ["are skipped as far as another agent may have owned them", 200, [...range(0, 41), ...range(200, 301)]],
] as const) {
  test(`the arrivals of a short lapse ${what}`, () => {
    const { load, ks, drops } = setUp(dense);
    for (const atMs of [10.5, 100.5, 200.5]) load.turn(START + atMs, 64, until(40.5));
    load.turn(START + 300.5, 999, { ...until(9_000, 1, 40.5, 300), shareKeptSinceMs: START + keptSinceMs });
    assert.deepEqual([ks, drops()], [expected, {}]);
  });
}

for (const [what, turnsMs, expected] of [
  ["is lost sends nothing that was overdue, whatever the limit", [500, 1_600, 2_950], [[0, 30], { late: 4 }]],
  ["has lapsed only because of a pause keeps to the limit", [2_950], [range(0, 31), {}]],
] as const)
  test(`a lease that ${what}`, () => {
    const { load, ks, drops } = setUp({ ...rate(10, 10, 9_000), lateLimitMs: 60_000 });
    for (const atMs of [0, ...turnsMs]) load.turn(START + atMs, 64, until(450));
    load.turn(START + 3_000, 64, { ...until(9_000, 1, 450, 2_990), shareKeptSinceMs: 0 });
    assert.deepEqual([ks, drops()], expected);
  });

test("a batch stops as soon as the lease ends", () => {
  let gateChecks = 0;
  const gate = gateOf(() => ++gateChecks <= 3);
  const { load, ks, drops } = setUp(dense, { gate });
  load.turn(START + 9.5, 64, until(9_000));
  assert.deepEqual([ks, drops()], [[0, 1, 2], { waiting: 7 }]);
});

test("if the process stalls during a batch, arrivals that have expired meanwhile are dropped", () => {
  let started = [];
  const { load, ks, drops } = setUp(dense, { nowMs: () => START + (started.length < 3 ? 9.5 : 1_056.5) });
  started = ks;
  load.turn(START + 9.5, 64, until(9_000));
  assert.deepEqual([ks, drops()], [[0, 1, 2], { late: 7 }]);
});

test("a lapse that lasts until the scenario's end leaves nothing to start", () => {
  const { load, ks, drops } = setUp(dense);
  load.turn(START - 100, 64, until(-200));
  load.turn(START + 1_200, 64, until(-200));
  assert.equal(load.nextAtMs(), Number.POSITIVE_INFINITY);
  assert.deepEqual([ks, drops()], [[], {}]);
});

/**
 * Each row holds a label, the time of the response and whether it triggers a turn. The next arrival is due at 10 ms.
 */
const RESPONSES = [
  ["before the next arrival is due", 9.9, false],
  ["just after the next arrival falls due", 10.2, false],
  ["when the next arrival is overdue", 10.3, true],
] as const;

for (const [what, atMs, triggersTurn] of RESPONSES) {
  test(`a response ${what} ${triggersTurn ? "triggers a turn immediately" : "leaves the arrival to the timer"}`, () => {
    let wakes = 0;
    const gate = new Gate(
      () => true,
      () => wakes++,
    );
    let nowMs = START;
    const { load, ends } = setUp(dense, { gate, nowMs: () => nowMs });
    load.turn(START + 9.5, 64, UNBOUNDED);
    nowMs = START + atMs;
    ends[0]!({ vu: 0 } as Iteration, atMs);
    assert.equal(wakes, triggersTurn ? 1 : 0);
  });
}

test("a response after the last arrival triggers no turn", () => {
  let wakes = 0;
  const gate = new Gate(
    () => true,
    () => wakes++,
  );
  let nowMs = START;
  const { load, ends } = setUp(rate(1, 1, 1_000) as ArrivalRateExecutor, { gate, nowMs: () => nowMs });
  load.turn(START, 64, UNBOUNDED);
  nowMs = START + 900;
  ends[0]!({ vu: 0 } as Iteration, 900);
  assert.equal(wakes, 0);
});

test("a rate change takes effect at its instant, and no arrival is repeated or skipped", () => {
  const { load, ks, drops } = setUp(dense);
  const factors = [
    { fromMs: 100, factor: 2 },
    { fromMs: 150, factor: 0 },
    { fromMs: 180, factor: 1 },
  ];
  const startedBy = new Map<number, number>();
  for (let atMs = 10; atMs <= 190; atMs += 10) {
    if (atMs === 60) load.retarget({ factors, segments: WHOLE, assigned: ALL, ...END }, START + 55.5, until(9_000));
    // The turn stops just short of the arrival that is due at `atMs`.
    while (load.turn(START + atMs - 0.1, 64, until(9_000)));
    startedBy.set(atMs, ks.length);
  }
  assert.deepEqual(
    [100, 150, 180, 190].map((atMs) => startedBy.get(atMs)),
    [100, 200, 200, 210],
  );
  assert.deepEqual([ks, drops()], [range(0, 210), {}]);
});

test("each connection runs only its own arrivals, and stays open for those that were due before a share change", () => {
  const executor = { ...(rate(1_000, 1_000, 1_000, 4) as ArrivalRateExecutor), connections: 4 };
  let nowMs = START + 3.5;
  const { load, vus, ends, gone, drops } = setUp(executor, { size: 99, nowMs: () => nowMs });
  load.turn(nowMs, 64, until(9_000));
  assert.deepEqual(vus, [0, 1, 2, 3]);
  ends[2]!({ vu: 2 } as Iteration, START + 4);
  for (const atMs of [4.5, 5.5, 6.5, 7.5]) load.turn((nowMs = START + atMs), 64, until(9_000));
  assert.deepEqual([vus.slice(4), drops()], [[2], { max_vus: 3 }]);
  const half = cut([1, 1])[0]!;
  load.retarget(
    {
      factors: [],
      segments: [
        { fromMs: 0, stripe: ALL },
        { fromMs: START + 9, stripe: half },
      ],
      assigned: ALL,
      ...END,
    },
    START + 7.6,
    until(9_000),
  );
  for (const [i, vu] of vus.entries()) if (i !== 2) ends[i]!({ vu } as Iteration, START + 8);
  load.turn((nowMs = START + 12.5), 64, until(9_000));
  const others = [0, 1, 2, 3].filter((vu) => !owns(half, vu));
  assert.equal(vus[5], 0, "the arrival was due before the share changed");
  assert.deepEqual(
    gone.filter((vu) => vu !== 0).sort(),
    others.filter((vu) => vu !== 0),
  );
});

/** Runs 1,000 arrivals a second in a thread that takes a turn every `timerMs` and when woken, except during a stall. */
function simulate(limit: object, responseMs: number, { timerMs = 5, stallMs = 0, stopMs = Infinity } = {}) {
  let [nowMs, isWoken] = [START, false];
  const gate = new Gate(
    () => true,
    () => (isWoken = true),
  );
  const { load, inFlight, ks, vus, ends, drops } = setUp({ ...dense, ...limit }, { gate, nowMs: () => nowMs });
  const startsMs: number[] = [];
  let ended = 0;
  Object.defineProperty(inFlight, "size", { get: () => ks.length - ended });
  for (let atMs = stallMs; !load.isOver(nowMs); atMs += 0.125) {
    nowMs = START + atMs;
    if (atMs === stopMs)
      load.retarget(
        { factors: [], segments: WHOLE, assigned: ALL, endAtMs: nowMs, hardEndMs: nowMs },
        nowMs,
        UNBOUNDED,
      );
    while (startsMs[ended] + responseMs <= atMs) ends[ended]({ vu: vus[ended++] }, nowMs);
    if (isWoken || atMs % timerMs === 0) load.turn(nowMs, 64, UNBOUNDED);
    isWoken = false;
    while (startsMs.length < ks.length) startsMs.push(atMs);
  }
  return { ks, drops: drops(), lateMs: ks.map((k, i) => startsMs[i] - k) };
}

for (const key of ["connections", "maxVUs"]) {
  test(`${key} that suffice for the target send all arrivals, although those start in batches`, () => {
    for (const count of [1, 2, 3]) {
      const { ks, drops } = simulate({ [key]: count }, 0.75 * count);
      assert.deepEqual([ks.toSorted((a, b) => a - b), drops], [range(0, 1_000), {}]);
    }
  });

  test(`${key} that do not suffice drop the rest as max_vus, and a stall leaves only a timer's pacing error`, () => {
    for (const responseMs of [3.125, 7.5, 80]) {
      const { ks, drops, lateMs } = simulate({ [key]: 3 }, responseMs, { timerMs: 1, stallMs: 40 });
      assert.deepEqual(drops, { max_vus: 1_000 - ks.length });
      assert.ok(ks.length >= 1_400 / responseMs, `${ks.length} started`);
      // The second iteration of each VU may still have waited for the first, which the stall delayed.
      assert.ok(Math.max(...lateMs.slice(6)) <= TIMER_ERROR_MS);
    }
  });

  test(`a stop drops the arrivals that wait because of ${key}`, () => {
    const { ks, drops } = simulate({ [key]: 1 }, 0.25, { stopMs: 5.125 });
    assert.deepEqual([ks, drops], [[0, 1], { stopped: 4 }]);
  });
}

/** Runs a scenario to its end with a turn in every millisecond outside the stalls. The target responds at once. */
function stalled(executor: ArrivalRateExecutor, stalls: number[][], each = (_atMs: number, _run) => {}) {
  let nowMs = START;
  const run = setUp(executor, { nowMs: () => nowMs });
  const startsMs: number[] = [];
  for (let atMs = 0; !run.load.isOver(nowMs); atMs++) {
    if (stalls.some(([fromMs, forMs]) => atMs >= fromMs && atMs < fromMs + forMs)) continue;
    nowMs = START + atMs;
    each(atMs, run);
    while (run.load.turn(nowMs, 64, UNBOUNDED));
    while (startsMs.length < run.ks.length) startsMs.push(atMs);
  }
  let [first, busiest] = [0, 0];
  startsMs.forEach((atMs, i) => {
    while (startsMs[first] <= atMs - 1_000) first++;
    busiest = Math.max(busiest, i - first + 1);
  });
  return { ...run, startsMs, busiest, madeUp: run.arena.totals().scenarios[0].madeUp ?? 0 };
}

const long = rate(1_000, 1_000, 10_000) as ArrivalRateExecutor;

for (const [what, lateLimitMs, stall, expected] of [
  ["a stall", undefined, [1_000, 700], { late: 0, madeUp: 650, busiest: 1_700 }],
  ["a stall at the start", undefined, [0, 900], { late: 0, madeUp: 850, busiest: 1_900 }],
  ["a stall across the end", undefined, [9_900, 300], { late: 0, madeUp: 100, busiest: 1_000 }],
  ["a stall beyond the limit", undefined, [1_000, 3_000], { late: 2_000, madeUp: 950, busiest: 2_000 }],
  ["a stall beyond a limit of 50 ms", 50, [1_000, 700], { late: 650, madeUp: 0, busiest: 1_050 }],
  ["a stall with a limit of 0, which allows for a timer", 0, [1_000, 700], { late: 698, madeUp: 0, busiest: 1_002 }],
  ["a stall with a limit beyond the run", 60_000, [1_000, 15_000], { late: 0, madeUp: 9_000, busiest: 9_000 }],
  ["a stall beyond the graceful stop", 60_000, [1_000, 25_000], { late: 9_000, madeUp: 0, busiest: 1_000 }],
] as const) {
  test(`after ${what}, each arrival starts at once and in order, or never`, () => {
    const { ks, startsMs, drops, madeUp, busiest } = stalled({ ...long, lateLimitMs }, [stall]);
    const { late = 0, ...others } = drops();
    assert.deepEqual([{ late, madeUp, busiest }, others], [expected, {}]);
    assert.deepEqual(ks, [...range(0, stall[0]), ...range(stall[0] + late, 10_000)]);
    assert.ok(ks.every((k, i) => startsMs[i] === (k < stall[0] ? k : Math.max(k, stall[0] + stall[1]))));
  });
}

test("the wait of an arrival that is over 50 ms late counts as pacing error, and not as latency", () => {
  const { intendedMsOf, arena } = stalled(long, [[1_000, 200]]);
  assert.deepEqual([intendedMsOf.get(1_149), intendedMsOf.get(1_150)], [null, START + 1_150]);
  const late = [...intendedMsOf.values()].filter((intendedMs) => intendedMs === null);
  assert.equal(sketchCount(arena.totals().scenarios[0].pacing), late.length);
});

test("a crash of the thread drops the waiting arrivals as late", () => {
  const { load, arena } = setUp(dense, { gate: gateOf(() => false) });
  load.turn(START + 9.5, 64, UNBOUNDED);
  arena.abandon();
  assert.deepEqual(arena.ledger(), { scheduled: 10, started: 0, missed: 10 });
});

/** Runs a scenario with a turn every 2 ms outside the stalls. An iteration that starts at `atMs` ends at `endOf(atMs)`. */
function withTarget(executor, stalls, endOf: (atMs: number) => number, shared = {}) {
  let nowMs = START;
  const { load, inFlight, ks, vus, ends, drops } = setUp(executor, { nowMs: () => nowMs }, shared);
  const endsMs = [];
  inFlight.vus = () => vus.filter((_, i) => endsMs[i] !== Infinity);
  for (let atMs = 0; !load.isOver(nowMs); atMs += 2) {
    if (stalls.some(([fromMs, forMs]) => atMs >= fromMs && atMs < fromMs + forMs)) continue;
    nowMs = START + atMs;
    for (let more = true; more;) {
      more = load.turn(nowMs, 1, UNBOUNDED);
      if (endsMs.length < ks.length) endsMs.push(endOf(atMs));
      inFlight.size = inFlight.vus().length;
    }
    for (const i of [...endsMs.keys()].filter((each) => endsMs[each] <= atMs)) {
      endsMs[i] = Infinity;
      inFlight.size--;
      ends[i]({ vu: vus[i] }, nowMs);
    }
  }
  return { ks, drops: drops() };
}

const hangs = (atMs: number) => (atMs >= 4_000 && atMs < 19_000 ? 19_000 : atMs + 10);

for (const limit of [{ maxVUs: 40 }, { maxVUs: 40, connections: 40 }])
  for (const stall of [
    [3_000, 500],
    [3_800, 900],
    [6_000, 2_000],
    [9_500, 2_500],
  ])
    test(`with ${Object.keys(limit).at(-1)}, a stall of ${stall[1]} ms at ${stall[0]} ms is not blamed for a target that hangs`, () => {
      const { ks, drops } = withTarget({ ...rate(10, 10, 22_000), ...limit }, [stall], hangs);
      const { late = 0, max_vus: maxVus, ...others } = drops;
      // Only what expired while VUs were free is the generator's.
      assert.deepEqual([late, others, ks.length + late + maxVus], [stall[0] === 6_000 ? 10 : 0, {}, 220]);
      assert.ok(maxVus >= 100, `${maxVus}`);
    });

test("VUs that are barely enough work off a stall, however long their iterations are", () => {
  for (const durationMs of [100, 3_000]) {
    const executor = rate(50, 50, 20_000, Math.ceil((1.1 * 50 * durationMs) / 1000));
    const { ks, drops } = withTarget(executor, [[5_000, 700]], (atMs) => atMs + durationMs);
    assert.deepEqual([ks, drops], [range(0, 1_000), {}]);
  }
});

test("an overdue arrival has the maxVUs of its own stage", () => {
  const stageVUs = [100, 1].map((maxVUs, i) => ({ untilMs: 1_000 * (i + 1), maxVUs }));
  const executor = { ...rate(10, 10, 2_000, null), stageVUs, hasStageTurns: true };
  const { ks, drops } = withTarget(executor, [[250, 900]], (atMs) => atMs + 2_000);
  assert.deepEqual([ks, drops], [range(0, 10), { max_vus: 10 }]);
});

test("the drops of an overloaded thread are its own, although its slow iterations use up the VUs", () => {
  const stalls = range(0, 10).map((i) => [100 + 500 * i, 400]);
  const dropsOf = (isOverloaded) =>
    withTarget(rate(100, 100, 5_000, 2), stalls, (atMs) => atMs + 80, { isOverloaded }).drops;
  const [overloaded, paused] = [true, false].map((answer) => dropsOf(() => answer));
  assert.ok(overloaded.late > 300 && paused.late === undefined, JSON.stringify([overloaded, paused]));
});

test("a thread keeps the VUs that have moved until its overdue arrivals have started, but for at most a second", () => {
  const segments = [...WHOLE, { fromMs: START + 500, stripe: EMPTY_STRIPE }];
  const settledOf = (atMs: number) => {
    const executor = { ...rate(10, 10, 5_000, 10), lateLimitMs: 9_000 };
    const { load, ks, drops } = setUp(executor, {}, { segments, turns: { vus: 10, groups: 10 } });
    load.turn(START + atMs, 2, UNBOUNDED);
    const settledMs = load.settledMs - START;
    load.turn(START + atMs, 64, UNBOUNDED);
    return [settledMs, load.settledMs - START, ks, drops()];
  };
  assert.deepEqual(settledOf(900), [200, 900, range(0, 5), {}]);
  assert.deepEqual(settledOf(2_000), [2_000, 2_000, [], { late: 5 }]);
});

test("a thread that is behind from its first arrival keeps its connections", () => {
  const executor = { ...(rate(1_000, 1_000, 1_000) as ArrivalRateExecutor), connections: 4 };
  const { load, vus, ends, gone } = setUp(executor, { nowMs: () => START + 3 });
  assert.equal(load.turn(START + 3, 1, UNBOUNDED), true);
  ends[0]!({ vu: vus[0] } as Iteration, START + 3);
  assert.deepEqual([vus, gone], [[0], []]);
});

test("a VU that leaves and comes back between two arrivals does not start while it runs elsewhere", () => {
  for (const stripe of [cut([1, 1]).find((half) => !owns(half, 0))!, EMPTY_STRIPE]) {
    let nowMs = START;
    const isHeld = (_: number, vu: number): boolean => vu === 0 && nowMs > START;
    const moves = { isHeld, awaitsReports: () => false, mayStart: (index: number, vu: number) => !isHeld(index, vu) };
    const { load, vus, ends } = setUp(rate(1, 1, 2_000, 5) as ArrivalRateExecutor, { nowMs: () => nowMs }, { moves });
    load.turn(nowMs, 64, UNBOUNDED);
    ends[0]!({ vu: vus.pop() } as Iteration, nowMs);
    const segments = [...WHOLE, { fromMs: START + 100, stripe }, { fromMs: START + 200, stripe: ALL }];
    const end = { endAtMs: START + 2_000, hardEndMs: START + 3_000 };
    load.retarget({ factors: [], segments, assigned: ALL, ...end }, nowMs, UNBOUNDED);
    for (nowMs += 100; nowMs <= START + 1_000; nowMs += 100) load.turn(nowMs, 64, UNBOUNDED);
    assert.deepEqual(vus, [1]);
  }
});

test("a thread that has lost its load offers no VU to the other threads", () => {
  const [memory] = allocateFreeVus(1, 2);
  const other = new FreeVus(memory!, 1);
  const { load } = setUp(rate(1, 1, 1_000, 5) as ArrivalRateExecutor, {}, { free: new FreeVus(memory!, 0) });
  load.turn(START, 64, UNBOUNDED);
  assert.equal(other.claim(), 0);
  const segments = [...WHOLE, { fromMs: START + 100, stripe: EMPTY_STRIPE }];
  load.retarget({ factors: [], segments, assigned: ALL, ...END }, START, UNBOUNDED);
  load.turn(START + 100, 64, UNBOUNDED);
  assert.equal(other.claim(), -1);
});

/** Runs a script on agents of one thread, between which an arrival takes `hopMs`. Returns the starts and the drops. */
function swarmOf(
  agents: number,
  vus: number,
  perSecond: number,
  endOf: (startMs: number) => number,
  hopMs = 1,
  lateLimitMs = 1000,
) {
  let nowMs = START;
  const executor = { ...rate(perSecond, perSecond, 14_000, vus), preAllocatedVUs: vus, lateLimitMs };
  const inTransit = [];
  const onPassedToAgent = (place, arrivals) => inTransit.push({ atMs: nowMs + hopMs, place, arrivals });
  const shared = { turns: { vus, groups: vus }, onPassedToAgent };
  const all = cut(new Array(agents).fill(1)).map((stripe) => {
    return { ...setUp(executor, { stripe, nowMs: () => nowMs }, shared), stripe, endsMs: [] };
  });
  const startsMs = [];
  for (; nowMs < START + 14_200; nowMs++) {
    while (inTransit[0]?.atMs <= nowMs) {
      const { place, arrivals } = inTransit.shift();
      all.find(({ stripe }) => owns(stripe, place)).load.takePassed(arrivals, "agent");
    }
    for (const { load, ks, vus: used, ends, endsMs } of all) {
      for (let i = endsMs.indexOf(nowMs); i >= 0; i = endsMs.indexOf(nowMs, i + 1)) ends[i]({ vu: used[i] }, nowMs);
      load.turn(nowMs, 64, UNBOUNDED);
      while (endsMs.length < ks.length) {
        endsMs.push(START + endOf(nowMs - START));
        startsMs.push(nowMs);
      }
    }
  }
  const ks = all.flatMap((one) => one.ks);
  assert.equal(new Set(ks).size, ks.length);
  const dropsOf = (reason) => all.reduce((sum, { drops }) => sum + (drops()[reason] ?? 0), 0);
  return { ks, startsMs, maxVus: dropsOf("max_vus"), elsewhere: dropsOf("vus_elsewhere") };
}

test("busy VUs on any number of agents send what they send in one thread, and their drops are the plan's", () => {
  for (const agents of [1, 2, 3, 6, 30]) {
    const { startsMs, maxVus, elsewhere } = swarmOf(agents, 6, 6.5, (startMs) => startMs + 1000);
    assert.deepEqual([startsMs.length, maxVus, elsewhere], [78, 13, 0], `${agents} agents`);
  }
});

test("a target that recovers from a stall gets no burst of passed arrivals", () => {
  const { startsMs } = swarmOf(5, 50, 50, (startMs) => (startMs > 3000 && startMs < 6000 ? 6000 : startMs + 900));
  const busiest = Math.max(
    ...startsMs.map((fromMs) => startsMs.filter((ms) => ms >= fromMs && ms < fromMs + 1000).length),
  );
  assert.ok(busiest <= 52 && startsMs.length >= 595, `${busiest} in a second, ${startsMs.length} in all`);
});

test("a script's later iterations get the numbers of the arrivals that found no VU", () => {
  const alone = swarmOf(1, 6, 30, (startMs) => startMs + 290);
  assert.ok(alone.maxVus > 100);
  assert.deepEqual(alone.ks, range(0, alone.ks.length));
  const { ks, maxVus } = swarmOf(3, 6, 30, (startMs) => startMs + 290);
  const unused = Math.max(...ks) + 1 - ks.length;
  assert.ok(unused < maxVus / 2, `${unused} numbers unused after ${maxVus} drops`);
});

test("an arrival that has expired when it reaches another agent is dropped there", () => {
  const { startsMs, maxVus, elsewhere } = swarmOf(3, 6, 6.5, (startMs) => startMs + 1000, 90, 50);
  assert.ok(startsMs.length < 70, `${startsMs.length} started`);
  assert.equal(startsMs.length + maxVus + elsewhere, 91);
});

test("a thread that has missed several lapses keeps no arrival since the last lease that it saw", () => {
  const { load, ks, drops } = setUp(rate(100, 100, 1_000));
  load.turn(START, 64, { ...UNBOUNDED, untilMs: START + 5 });
  load.turn(START + 500, 64, { ...UNBOUNDED, generation: 2, lapsedAtMs: START + 400, renewedAtMs: START + 495 });
  assert.deepEqual([ks, drops()], [[0, 50], {}]);
});

test("arrivals from before a jump of swarm time are dropped, because others may have sent them", () => {
  let offsetMs = 0;
  const clock = {
    monotonicOf: (swarmMs) => swarmMs - offsetMs,
    swarmOf: () => START + offsetMs,
    monotonicMs: () => START,
  };
  const { load, ks, drops } = setUp(rate(100, 100, 1_000), {}, { clock });
  offsetMs = 500;
  load.turn(START + 500, 64, UNBOUNDED);
  assert.deepEqual([ks, drops()], [range(45, 51), { late: 45 }]);
});

test("a stop drops the arrivals whose VUs still run elsewhere", () => {
  const moves = { mayStart: () => false, isHeld: () => true, awaitsReports: () => true };
  const { load, drops } = setUp(rate(1, 1, 1_000, 1), {}, { moves });
  load.turn(START, 64, UNBOUNDED);
  assert.equal(load.isOver(END.endAtMs), false);
  load.retarget({ ...END, factors: [], segments: WHOLE, endAtMs: START + 5 }, START + 5, UNBOUNDED);
  load.turn(START + 5, 64, UNBOUNDED);
  assert.deepEqual([drops(), load.isOver(START + 5)], [{ stopped: 1 }, true]);
});

test("an arrival that is passed too long after the end counts as dropped", () => {
  const { load, ks, drops } = setUp(rate(2, 2, 1_000, 5), {}, { fromMs: END.endAtMs });
  load.turn(END.endAtMs, 64, UNBOUNDED);
  load.takePassed([{ k: 1, passes: 0, busyVus: 0 }], "thread");
  load.turn(END.endAtMs + 5_000, 64, UNBOUNDED);
  assert.deepEqual([ks, drops()], [[], { max_vus: 1 }]);
});

/** Runs one VU of a script at 5/s for 10 s, and pauses it from 2.5 s to 3.2 s. Returns when it was over, too. */
function pausedOnce(durationMsAt: (elapsedMs: number) => number) {
  let nowMs = START;
  let endsAtMs = Infinity;
  const executor = { ...rate(5, 5, 10_000, 1), preAllocatedVUs: 1 };
  const { load, inFlight, ks, ends, drops } = setUp(executor, { nowMs: () => nowMs });
  for (; !load.isOver(nowMs); nowMs += nowMs === START + 2500 ? 700 : 2) {
    if (nowMs >= endsAtMs) {
      inFlight.size = 0;
      endsAtMs = Infinity;
      ends.pop()({ vu: 0 }, nowMs);
    }
    load.turn(nowMs, 1, UNBOUNDED);
    if (ends.length > inFlight.size) endsAtMs = nowMs + durationMsAt(nowMs - START);
    inFlight.size = ends.length;
  }
  return { ks, drops: drops(), overMs: nowMs - START };
}

for (const slowAtMs of [6000, 9_000])
  test(`a slow iteration at ${slowAtMs} ms costs the arrivals of its own time, and not those of an earlier pause`, () => {
    const { ks, drops } = pausedOnce((atMs) => (Math.abs(atMs - slowAtMs) < 100 ? 500 : 10));
    assert.deepEqual([ks.length, drops], [48, { max_vus: 2 }]);
  });

test("a target that hangs keeps no arrival waiting beyond the end", () => {
  for (const [fromMs, maxOverMs] of [
    [2000, 10_000],
    [6000, 10_000],
  ]) {
    const { drops, overMs } = pausedOnce((atMs) => (atMs >= fromMs ? Infinity : 10));
    assert.deepEqual(Object.keys(drops), ["max_vus"]);
    assert.ok(overMs <= maxOverMs, `${overMs}`);
  }
});

test("a script's iteration numbers have no gaps after drops and a pause", () => {
  const { ks } = pausedOnce((atMs) => (atMs === 0 ? 900 : 10));
  assert.deepEqual(
    ks.toSorted((a, b) => a - b),
    range(0, 46),
  );
});

for (const [what, endsAtOnce, reason] of [
  ["whose answers came during it", true, "late"],
  ["that still wait for the target", false, "max_vus"],
] as const)
  test(`a long pause after the VUs have run out costs ${reason} with VUs ${what}`, () => {
    const { load, inFlight, ends, vus, drops } = setUp({ ...rate(10, 10, 20_000), maxVUs: 2 });
    const turns = (fromMs: number, toMs: number): void => {
      for (let atMs = fromMs; atMs < toMs; atMs++) {
        load.turn(START + atMs, 64, UNBOUNDED);
        inFlight.size = ends.length;
      }
    };
    const end = (atMs: number): void => {
      for (const ended of ends.splice(0)) ended({ vu: vus.shift() } as Iteration, START + atMs);
      inFlight.size = 0;
    };
    for (let atMs = 0; atMs < 3000; atMs += 10) {
      turns(atMs, atMs + 10);
      end(atMs + 10);
    }
    turns(3000, 3250);
    assert.deepEqual(drops(), { max_vus: 1 });
    // The thread has a turn before it reads its sockets.
    turns(13_250, 13_251);
    if (endsAtOnce) end(13_251);
    turns(13_251, 13_350);
    assert.ok(drops()[reason] >= 90, JSON.stringify(drops()));
  });
