// Tests in virtual time what load threads are told when shares move, a run stops or a thread crashes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../../node/budget/budget.ts";
import { IDLE_THREADS_MS } from "../../../node/budget/limits.ts";
import { Machine } from "../../../node/budget/machine.ts";
import { Arena } from "../../../node/engine/recording/arena.ts";
import { StopOrder } from "../../../node/engine/threads/stop-order.ts";
import { ThreadEngine } from "../../../node/engine/threads/thread-engine.ts";
import { ThreadPool } from "../../../node/engine/threads/thread-pool.ts";
import { LEASE_RENEWAL_MS } from "../../../node/plan/schedule/lease.ts";
import { NO_WAITS } from "../../../node/plan/schedule/moving-vus.ts";
import { stripeAt } from "../../../node/plan/schedule/schedule.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { FakeThread, virtualTime } from "../fakes.ts";
import { ALL, assignmentOf, iterations, planOf, rate, scenario, startEngine, step } from "../support.ts";

const [LOW] = cut([1, 1]);
const plan = planOf("http://127.0.0.1", scenario(rate(10, 10, 60_000), [step("/")]));
const FIXED = planOf("http://127.0.0.1", scenario(iterations(2, 10), []));
const ASSIGNMENT = { run: "run-1", plan, startAtMs: 0, endAtMs: 60_000, segments: [{ fromMs: 0, stripe: ALL }] };
const IN_SWARM = { orders: [], handsOver: false, isInSwarm: true };
const adding = (add) => ({ ranges: { ...IN_SWARM, orders: [{ sequence: 1, release: [], limits: [], add }] } });
const arenaOf = (thread) => new Arena(thread.last("start").shape, thread.last("start").memory);
const orderOf = (thread) => new StopOrder(thread.last("start").stop);
const finish = (thread) => thread.say("finished");

function setUp(t, options) {
  const pass = virtualTime(t);
  const [threads, reports, errors] = [[], [], []];
  const listener = { onSnapshot: (one) => reports.push(one), onError: (one) => errors.push(one) };
  const budget = Budget.allocate(options?.workers ?? 1);
  const engine = new ThreadEngine(
    { member: "a", workers: 1, clock: { nowMs: () => Date.now() }, budget, runsScripts: true, ...listener, ...options },
    (pool) => new ThreadPool(pool, (settings) => threads[threads.push(new FakeThread(settings)) - 1]),
  );
  const assign = (more, isResumed = false) => engine.assign({ ...ASSIGNMENT, ...more }, { inputs: {}, isResumed });
  return { engine, threads, reports, errors, assign, pass };
}

for (const [what, atMs, isResumed, fromMs] of [
  ["comes a little late", 249, false, 0],
  ["comes much too late", 250, false, 250],
  ["is resumed just after its start", 100, true, 100],
])
  test(`a run that ${what} sends the arrivals from ${fromMs} ms on`, async (t) => {
    const { threads, assign, pass } = setUp(t);
    await pass(atMs);
    assign({}, isResumed);
    const start = threads[0].last("start");
    assert.deepEqual([start.fromMs, start.isFirst, start.ignoresLease], [[fromMs], !isResumed, false]);
  });

test("a resumed run repeats no scenario that has begun", async (t) => {
  const { threads, assign, pass } = setUp(t);
  await pass(100);
  const scenarios = [0, 500].map((startTimeMs) => ({ ...plan.scenarios[0], startTimeMs }));
  assign({ plan: { ...plan, scenarios } }, true);
  const [begun, later] = threads[0].last("start").assigned;
  assert.deepEqual([begun.width, later.width], [0, ALL.width]);
});

test("a run takes another start time only until it has begun", async (t) => {
  const { threads, assign, pass } = setUp(t);
  assign({ startAtMs: 100 });
  assign({ startAtMs: 200 });
  await pass(200);
  assign({ startAtMs: 300, endAtMs: 900 });
  assert.deepEqual([threads[0].last("start").startAtMs, threads[0].last("retarget").endAtMs], [200, 900]);
});

test("arrivals change threads only when all must know of it, and fixed iterations keep the first share", async (t) => {
  const { threads, assign, pass } = setUp(t, { workers: 2 });
  const mixed = { ...plan, scenarios: [...plan.scenarios, ...FIXED.scenarios] };
  assign({ plan: mixed });
  await pass(100);
  assign({ plan: mixed, segments: [{ fromMs: 100, stripe: LOW }] });
  const { segments, assigned } = threads[1].last("retarget");
  const widthAt = (ms) => stripeAt(segments, LEASE_RENEWAL_MS + ms).width;
  assert.deepEqual([widthAt(99), widthAt(100), assigned[1].width], [0, LOW.width / 2, LOW.width]);
});

test("a stop bounds the grace period, and can be brought forward but never put off", (t) => {
  const { threads, assign } = setUp(t);
  assign({ endAtMs: 100, interruptAtMs: 1100 });
  assert.equal(threads[0].last("start").graceMs, 1000);
  for (const interruptAtMs of [600, 5000, undefined]) assign({ endAtMs: 100, graceMs: 4000, interruptAtMs });
  assert.deepEqual([orderOf(threads[0]).interruptAtMs, threads[0].last("retarget").graceMs], [600, 500]);
});

test("an abort interrupts all threads at once, and no later assignment undoes it", async (t) => {
  const reasons = [];
  const { threads, assign, pass } = setUp(t, { workers: 2, onAbort: (_, reason) => reasons.push(reason) });
  assign();
  await pass(100);
  for (const reason of ["first", "second"]) threads[0].say("abort", { reason });
  assert.equal(orderOf(threads[1]).interruptAtMs, 100);
  assign({ graceMs: 4000 });
  const { endAtMs, graceMs } = threads[1].last("retarget");
  assert.deepEqual([endAtMs, graceMs, reasons], [100, 0, ["first"]]);
});

test("a stop ends only the thread whose script computes on, and that is no crash", async (t) => {
  const { threads, reports, errors, assign, pass } = setUp(t, { workers: 3 });
  assign({ endAtMs: 0, interruptAtMs: 1000 });
  arenaOf(threads[0]).started(0, 0, 0);
  orderOf(threads[1]).acknowledge(1);
  finish(threads[2]);
  for (let i = 0; i < 9; i++) await pass(100);
  assert.equal(threads[0].hasEnded, false);
  for (let i = 0; i < 6; i++) await pass(100);
  assert.deepEqual(
    threads.map((one) => one.hasEnded),
    [true, false, false],
  );
  finish(threads[1]);
  const { done, totals } = reports.at(-1);
  assert.deepEqual([done, totals.scenarios[0].interrupted, errors], [true, 1, []]);
});

for (const [what, nextMs, earliestMs, latestMs] of [
  ["with the first arrival that was not handled", 400, 399.999, 399.9999],
  ["no later than the crash", 9000, 500, 500],
  ["no earlier than the crashed thread", 0, 300, 300],
])
  test(`a replacement begins ${what}`, async (t) => {
    const { threads, assign, pass } = setUp(t);
    await pass(300);
    assign();
    await pass(200);
    arenaOf(threads[0]).take(0, nextMs);
    await threads[0].terminate();
    assign({ endAtMs: 7000 });
    await pass(801);
    const { fromMs, isFirst, endAtMs } = threads[1].last("start");
    assert.ok(fromMs[0] >= earliestMs && fromMs[0] <= latestMs, String(fromMs));
    assert.deepEqual([isFirst, endAtMs], [false, 7000]);
    // A thread learns from this count that it must read a new share before it sends.
    assert.equal(threads[1].settings.posted[0], threads[1].messages.length);
  });

test("a crash neither fails nor restarts a run that the thread had finished", async (t) => {
  const { threads, reports, assign, pass } = setUp(t, { workers: 2 });
  assign();
  finish(threads[0]);
  await threads[0].terminate();
  await pass(1001);
  finish(threads[1]);
  assert.deepEqual([threads[2].messages, reports.at(-1).done, reports.at(-1).totals.series], [[], true, undefined]);
});

for (const [what, end] of [
  ["finishes", finish],
  ["crashes", (thread) => thread.terminate()],
])
  test(`other threads and agents wait for a held VU until its thread ${what}`, async (t) => {
    let reported;
    const { threads, assign } = setUp(t, { workers: 2, onHolds: (_, { vus }) => (reported = vus) });
    const held = () => [threads[1].last("waits").waits.vus.flat(), reported.flat()];
    assign({ waits: NO_WAITS });
    threads[0].say("holds", { holds: { sinceMs: 0, vus: [[7]] } });
    assert.deepEqual(held(), [[7], [7]]);
    await end(threads[0]);
    assert.deepEqual(held(), [[], []]);
  });

test("an idle agent takes over fixed iterations until the run ends, and gives back the rest", async (t) => {
  const { threads, reports, assign, pass } = setUp(t);
  const range = { pool: 0, vu: 1, from: 2, to: 4 };
  assign({ plan: FIXED, ranges: IN_SWARM });
  finish(threads[0]);
  assert.deepEqual([reports[0].done, reports[0].ranges.isIdle], [false, true]);
  await pass(100);
  assign({ plan: FIXED, endAtMs: 200, ...adding([range]) });
  await pass(100);
  const { fromMs, isFirst } = threads[0].last("start");
  assert.deepEqual([fromMs, isFirst, reports.at(-1).ranges.applied], [[100], false, 1]);
  finish(threads[0]);
  assert.deepEqual([reports.at(-1).done, reports.at(-1).ranges.released], [true, [range]]);
});

test("a change of the clock wakes the threads, and a late assignment does not restart a finished run", async () => {
  const thread = new FakeThread();
  await using harness = startEngine({}, () => thread);
  const assignment = assignmentOf(plan, 0);
  harness.engine.assign(assignment);
  harness.engine.setClockOffset(5);
  finish(thread);
  harness.engine.assign(assignment);
  assert.deepEqual(
    thread.messages.map(({ kind }) => kind),
    ["start", "wake"],
  );
});

/** Returns an agent's engine that has just finished a run. */
function afterRun(t, freeBytes = 2 ** 40) {
  t.mock.method(Machine.prototype, "freeBytes", () => freeBytes);
  const pass = virtualTime(t);
  const threads = [];
  const harness = startEngine({}, () => threads[threads.push(new FakeThread()) - 1]);
  const assign = (run) => harness.engine.assign(assignmentOf(plan, 0, { run }));
  assign("run-1");
  threads[0].say("ready");
  finish(threads[0]);
  return { ...harness, threads, assign, pass };
}

test("idle threads end, which is no crash, and the next run starts new ones", async (t) => {
  await using agent = afterRun(t);
  const { threads, assign, pass, engineErrors } = agent;
  await pass(IDLE_THREADS_MS - 1);
  assert.equal(threads[0].hasEnded, false);
  await pass(1);
  await pass(60_000);
  assert.deepEqual([threads[0].hasEnded, threads.length, engineErrors], [true, 1, []]);
  assign("run-2");
  assert.equal(threads[1].last("start").run, "run-2");
});

test("idle threads that have filled the memory end at once", async (t) => {
  await using agent = afterRun(t, 2 ** 27);
  await agent.pass(1);
  assert.equal(agent.threads[0].hasEnded, true);
});

for (const [what, act] of [
  ["have another run", ({ assign }) => assign("run-2")],
  ["have loaded a plan that waits for its start", ({ engine }) => void engine.preloadFlows(plan)],
])
  test(`threads stay if they ${what}`, async (t) => {
    await using agent = afterRun(t);
    act(agent);
    await agent.pass();
    agent.threads[0].say("preloaded", { vuBytes: 0 });
    await agent.pass(IDLE_THREADS_MS);
    assert.equal(agent.threads[0].hasEnded, false);
  });
