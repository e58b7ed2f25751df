// Tests with fake sandboxes that neither a stalled nor a restarted one sends what another has sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptRun } from "../../../node/engine/sandbox/script-run.ts";
import { NOTHING_HELD } from "../../../node/plan/schedule/moving-vus.ts";
import { cut } from "../../../node/plan/schedule/stripe.ts";
import { ALL, planOf, rate, scenario } from "../support.ts";

const [LOW, HIGH] = cut([1, 1]);
const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, 60_000), []));
const ASSIGNMENT = { run: "run-1", plan, startAtMs: 0, endAtMs: 60_000, segments: [{ fromMs: 0, stripe: LOW }] };
const change = (fromMs, stripe) => ({ segments: [{ fromMs, stripe }] });

function setUp(t) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const seen = { sent: [], awaited: [] };
  const listener = {
    onReleasing: (untilMs) => seen.awaited.push(untilMs),
    onHolds: (_, holds) => (seen.holds = holds),
    onSnapshot: ({ done }) => (seen.isDone = done),
    onAbort: () => (seen.isAborted = true),
    onError() {},
  };
  function newSandbox() {
    const { promise: ended, resolve } = Promise.withResolvers();
    const process = { ended, send: (message) => seen.sent.push(message), kill: async () => resolve("it was killed") };
    return (seen.sandbox = { process, leasedUntilMs: 3_000, catchUp: (untilMs) => untilMs });
  }
  const run = new ScriptRun("run-1", { member: "a", clock: { nowMs: () => 100 }, listener, newSandbox, onIdle() {} });
  const assign = (more) => run.assign({ ...ASSIGNMENT, ...more }, {});
  assign();
  return { seen, assign, crash: () => seen.sandbox.process.kill() };
}

for (const [what, more, awaited] of [
  ["a loss within its lease", change(3_000, HIGH), [3_000]],
  ["a loss after its lease", change(3_001, HIGH), []],
  ["any loss in a run that ignores leases", { ...change(9_000, HIGH), ignoresLease: true }, [Infinity]],
  ["a gain", change(200, ALL), []],
  ["a change of the rate", { factors: [{ fromMs: 200, factor: 0.5 }] }, [3_000]],
]) {
  test(`a sandbox ${awaited.length > 0 ? "must" : "need not"} confirm ${what}`, (t) => {
    const { seen, assign } = setUp(t);
    assign(more);
    assert.deepEqual(seen.awaited, awaited);
  });
}

test("a dead sandbox holds no VUs, and the next resumes with the same start and all shares", async (t) => {
  const { seen, assign, crash } = setUp(t);
  await crash();
  assign({ ...change(50, HIGH), startAtMs: 70 });
  assert.deepEqual([seen.holds, seen.sent.length, seen.isDone], [NOTHING_HELD, 1, false]);
  t.mock.timers.tick(500);
  const { isResumed, assignment } = seen.sent[1];
  assert.deepEqual(
    [isResumed, assignment.startAtMs, assignment.segments.map(({ stripe }) => stripe)],
    [true, 0, [LOW, HIGH]],
  );
});

for (const [what, act] of [
  ["a stop", ({ assign }) => assign({ endAtMs: 100 })],
  ["an abort", ({ seen }) => seen.sandbox.onMessage({ kind: "abort" })],
]) {
  test(`a sandbox that dies after ${what} ends the run`, async (t) => {
    const run = setUp(t);
    act(run);
    await run.crash();
    assert.equal(run.seen.isDone, true);
  });
}

test("a run whose sandboxes keep dying is aborted", async (t) => {
  const { seen, crash } = setUp(t);
  for (let i = 0; i < 5; i++) {
    await crash();
    t.mock.timers.tick(10_000);
  }
  assert.deepEqual([seen.sent.length, seen.isAborted, seen.isDone], [5, true, true]);
});
