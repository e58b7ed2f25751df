// Tests in virtual time what a child process is told about its lease, its users, its numbers and the end.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ChildLoad } from "../../../node/engine/child/child-load.ts";
import { ChildRanges } from "../../../node/engine/child/child-ranges.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { ALL, ENDLESS_MS, iterations, planOf, scenario } from "../support.ts";

const [LOW] = cut([1, 1]);
const plan = planOf("http://127.0.0.1", scenario(iterations(2, 10), []));
const ASSIGNMENT = { run: "run-1", plan, startAtMs: 0, endAtMs: 10_000, segments: [{ fromMs: 0, stripe: ALL }] };
const IN_SWARM = { orders: [], handsOver: false, isInSwarm: true };
const WANT = { kind: "want", id: 1, pools: [0], vu: 1, count: 2 };

function workerOf() {
  const messages = [];
  const send = (message) => messages.push(message);
  return { send, process: { send }, childMs: (ms) => ms, got: (kind) => messages.filter((one) => one.kind === kind) };
}

function loadOf(t, more, lease = UNBOUNDED) {
  t.mock.timers.enable({ apis: ["setTimeout", "setImmediate", "Date"] });
  const clock = { nowMs: () => Date.now(), monotonicOf: (ms) => ms, lease: () => lease };
  const graces = [];
  const host = {
    member: "a",
    clock,
    listener: { onSnapshot() {} },
    setupData: null,
    onEnding: (ms) => graces.push(ms),
  };
  const tool = { processes: 1, metered: [], isInterruptible: true, recorderOf() {}, usersAt: () => ({}) };
  const load = new ChildLoad({ ...ASSIGNMENT, ...more }, tool, host);
  const worker = workerOf();
  load.attach(0, worker);
  return { load, graces, got: worker.got };
}

function rangesOf(lease = UNBOUNDED, nowMs = 0) {
  const dropped = {};
  const host = { reportSoon() {}, dropped: (_, reason, count) => (dropped[reason] = (dropped[reason] ?? 0) + count) };
  const ranges = new ChildRanges(ASSIGNMENT, host);
  const worker = workerOf();
  ranges.attach(worker);
  ranges.follow(ASSIGNMENT, lease, nowMs);
  return {
    ranges,
    worker,
    dropped,
    served: () => worker.got("numbers").flatMap(({ numbers }) => numbers.map(([, k]) => k)),
  };
}

test("a process gets each of its upcoming arrivals once, and those that have expired count as late", () => {
  const { ranges, worker, dropped } = rangesOf();
  for (const [from, to] of [
    [0, 2],
    [0, 3],
    [6, 8],
  ])
    ranges.take({ kind: "upcoming", pool: 0, from, to });
  ranges.take({ kind: "late", pool: 0, expired: 1, delaysMs: [] });
  const served = worker.got("starts").map(({ numbers }) => numbers.map(([, k]) => k));
  assert.deepEqual([served, dropped], [[[0, 1], [2], [6, 7]], { late: 4 }]);
});

test("a process gets the agent's lease, also when that becomes shorter", (t) => {
  const lease = { ...UNBOUNDED, untilMs: 700 };
  const { load, got } = loadOf(t, {}, lease);
  lease.untilMs = -Infinity;
  load.sendLease();
  assert.deepEqual([got("lease")[0].untilMs, got("lease").at(-1).untilMs], [700, 0]);
});

test("a run that ignores leases still stops within 10 s of its agent's silence", (t) => {
  const beforeMs = monotonicMs();
  const [{ untilMs }] = loadOf(t, { ignoresLease: true }, { ...UNBOUNDED, untilMs: 0 }).got("lease");
  assert.ok(untilMs >= beforeMs + 10_000 && untilMs <= monotonicMs() + 10_000);
});

test("a process learns of a new stripe at its instant, and may start gained users once others have reported", (t) => {
  const segments = [LOW, ALL].map((stripe, i) => ({ fromMs: 30 * i, stripe }));
  const { load, got } = loadOf(t, { segments, waits: { fromMs: 30, vus: [] } });
  t.mock.timers.tick(30);
  assert.partialDeepStrictEqual(got("users").at(-1), { sinceMs: 30, stripe: ALL, open: LOW });
  t.mock.timers.tick(1);
  load.assign({ ...ASSIGNMENT, segments, waits: { fromMs: Infinity, vus: [[3]] } });
  assert.partialDeepStrictEqual(got("users").at(-1), { open: ALL, held: [[3]] });
});

test("a stop after the planned end shortens the grace, and interrupts the users once", (t) => {
  const { load, got, graces } = loadOf(t, { endAtMs: 30 });
  t.mock.timers.tick(30);
  load.assign({ ...ASSIGNMENT, graceMs: 500, interruptAtMs: 530 });
  assert.deepEqual([graces, got("end").length, got("interrupt").length], [[3_000, 500], 1, 0]);
  for (const ms of [500, 200]) {
    t.mock.timers.tick(ms);
    assert.equal(got("interrupt").length, 1);
  }
});

test("a process that becomes ready after the end gets no users", (t) => {
  const { load } = loadOf(t);
  const worker = workerOf();
  load.end(true);
  load.detach(0, null);
  load.attach(0, worker);
  load.assign(ASSIGNMENT);
  assert.deepEqual([worker.got("end").length, worker.got("users")], [1, []]);
});

test("numbers are served only from the start on, and only if the share was certain then", () => {
  assert.equal(rangesOf(UNBOUNDED, -1).ranges.report(false), undefined);
  for (const shareKeptSinceMs of [-50, 50]) {
    const { ranges, served } = rangesOf({ ...UNBOUNDED, untilMs: -1 });
    const renewed = { generation: 1, lapsedAtMs: -1, renewedAtMs: 90, untilMs: 900, shareKeptSinceMs };
    ranges.follow({ ...ASSIGNMENT, segments: [{ fromMs: 80, stripe: LOW }] }, renewed, 100);
    ranges.take(WANT);
    assert.deepEqual(served(), shareKeptSinceMs < 0 ? [1, 3] : []);
  }
});

test("a range moves only after the process has returned its unused numbers, and none is served meanwhile", () => {
  const { ranges, worker, served } = rangesOf();
  ranges.take(WANT);
  const orders = [{ sequence: 1, release: [{ pool: 0, vu: 1 }], limits: [Infinity], add: [] }];
  for (const nowMs of [1, 2]) ranges.follow({ ...ASSIGNMENT, ranges: { ...IN_SWARM, orders } }, UNBOUNDED, nowMs);
  ranges.take({ ...WANT, vu: 0 });
  ranges.take({ kind: "unused", numbers: [] });
  assert.deepEqual([worker.got("recall").length, served(), ranges.report(false).released], [1, [1, 3], []]);
  ranges.take({ kind: "unused", numbers: [[0, 3]], running: [] });
  ranges.follow(ASSIGNMENT, UNBOUNDED, 3);
  assert.deepEqual([served(), ranges.report(false).released], [[1, 3, 0, 2], [{ pool: 0, vu: 1, from: 1, to: 5 }]]);
});

test("an ending process gets no iterations, and they are dropped with their reason unless others take them", () => {
  for (const [handsOver, elapsedMs, expected] of [
    [false, 5, { stopped: 10 }],
    [false, ENDLESS_MS, { max_duration: 10 }],
    [true, 5, {}],
  ]) {
    const { ranges, worker, dropped } = rangesOf();
    worker.isEnding = true;
    ranges.take(WANT);
    ranges.dropAll({ plan, ranges: { handsOver } }, elapsedMs);
    assert.deepEqual([dropped, ranges.report(true).released.length], [expected, handsOver ? 2 : 0]);
  }
});

test("an idle process is done only if it knows the latest ranges, and no agent can hand it more", () => {
  const { ranges, worker } = rangesOf();
  const [{ version }] = worker.got("ranges");
  for (const known of [version - 1, version]) {
    ranges.setIdle(known);
    assert.equal(ranges.isDone(), known === version);
  }
  ranges.follow({ ...ASSIGNMENT, ranges: IN_SWARM }, UNBOUNDED, 1);
  assert.equal(ranges.isDone(), false);
});
