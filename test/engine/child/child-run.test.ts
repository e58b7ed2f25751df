// Tests with fake processes when a tool's process is replaced or killed, and what its run then reports.

import assert from "node:assert/strict";
import processes from "node:child_process";
import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { ChildEngine } from "../../../node/engine/child/child-engine.ts";
import { MessageProcess } from "../../../node/engine/child/process.ts";
import { NO_INPUTS } from "../../../node/engine/resources.ts";
import { PROCESS_CRASH } from "../../../node/metrics/series/series.ts";
import { UNBOUNDED } from "../../../node/plan/schedule/lease.ts";
import { replaceBuiltin, virtualTime } from "../fakes.ts";
import { ALL, planOf, rate, scenario } from "../support.ts";

const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, 60_000), []));
const ASSIGNMENT = { run: "run-1", plan, startAtMs: 0, endAtMs: 60_000, segments: [{ fromMs: 0, stripe: ALL }] };
const TOOL = {
  subject: "the tool",
  processes: 1,
  command: {},
  metered: [],
  shown: String,
  setup() {},
  remove() {},
  recorderOf() {},
  usersAt: () => ({}),
};

class FakeProcess extends EventEmitter {
  exitCode = null;
  signalCode = null;
  kinds = [];
  stdio = [null, null, null, null, new PassThrough()];
  say = (message) => this.stdio[4].write(`${JSON.stringify(message)}\n`);
  exit = () => ["exit", "close"].forEach((event) => this.emit(event, 1));
}

async function setUp(t) {
  const children = [];
  replaceBuiltin(t, processes, "spawn", () => {
    children.push(new FakeProcess());
    children.at(-1).say({ kind: "ready", hosts: [], atMs: 0 });
    return children.at(-1);
  });
  t.mock.method(MessageProcess.prototype, "send", ({ kind }) => children.at(-1).kinds.push(kind));
  t.mock.method(MessageProcess.prototype, "sendKill", () => children.at(-1).emit("killed"));
  const pass = virtualTime(t);
  const seen = { isAborted: false, isDone: false };
  const engine = new ChildEngine(
    {
      member: "a",
      guard: { loopbackOnly: true },
      clock: { nowMs: () => Date.now(), monotonicOf: (ms) => ms, lease: () => UNBOUNDED },
      onSnapshot: ({ done, totals }) =>
        Object.assign(seen, { isDone: done, hasCrash: JSON.stringify(totals).includes(PROCESS_CRASH) }),
      onAbort: () => (seen.isAborted = true),
      onError() {},
    },
    () => TOOL,
  );
  await engine.prepare("run-1", plan, NO_INPUTS);
  return { engine, children, seen, pass, assign: (more) => engine.assign({ ...ASSIGNMENT, ...more }, NO_INPUTS) };
}

test("a crashed process is reported and replaced, and one that keeps crashing aborts the run", async (t) => {
  const { children, seen, pass, assign } = await setUp(t);
  assign();
  for (let i = 0; i < 5; i++) {
    assert.ok(children[i].kinds.includes("lease") && !seen.isAborted);
    children[i].exit();
    await pass(5000);
  }
  assert.deepEqual([children.length, seen], [5, { isAborted: true, isDone: true, hasCrash: true }]);
});

test("a stop cancels the restart of a crashed process", async (t) => {
  const { children, seen, pass, assign } = await setUp(t);
  assign();
  children[0].exit();
  await pass(100);
  assign({ endAtMs: 100, graceMs: 0 });
  await pass(5000);
  assert.deepEqual([children.length, seen.isDone], [1, true]);
});

test("a process that ignores a stop is killed at the first deadline, and that fails nothing", async (t) => {
  const { children, seen, pass, assign } = await setUp(t);
  children[0].once("killed", children[0].exit);
  assign({ endAtMs: 0, graceMs: 0 });
  await pass(1990);
  assert.equal(seen.isDone, false);
  assign({ endAtMs: 0, graceMs: 0 });
  await pass(20);
  assert.deepEqual(seen, { isAborted: false, isDone: true, hasCrash: false });
});

test("a process that crashes while its users finish is reported, and not replaced", async (t) => {
  const { children, seen, pass, assign } = await setUp(t);
  assign({ endAtMs: 0, graceMs: 30_000 });
  await pass(1000);
  children[0].exit();
  await pass(5000);
  assert.deepEqual([children.length, seen], [1, { isAborted: false, isDone: true, hasCrash: true }]);
});

test("a tool's run takes another start time only until it has begun", async (t) => {
  const { engine, pass, assign } = await setUp(t);
  assign({ startAtMs: 100 });
  assign({ startAtMs: 200 });
  await pass(200);
  assign({ startAtMs: 300 });
  assert.equal(engine.measure()[0].assignment.startAtMs, 200);
});

test("a released run goes on getting its lease, and an abort ends it without waiting for the swarm", async (t) => {
  const { engine, children, seen, pass, assign } = await setUp(t);
  children[0].once("killed", children[0].exit);
  assign();
  engine.release("run-1");
  await pass(3000);
  children[0].kinds = [];
  engine.sendClock();
  children[0].say({ kind: "abort", reason: "why" });
  await pass();
  assert.deepEqual([children[0].kinds, seen.isAborted], [["lease", "end"], true]);
});
