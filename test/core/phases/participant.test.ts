// Tests when an agent runs a phase, and from when it may send load.

import assert from "node:assert/strict";
import { it } from "node:test";
import { RETURN_LEAD_MS } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { Participant } from "../../../node/core/phases/participant.ts";
import { NOW, runOf } from "../support.ts";
import { PASSED, scriptPlan } from "./solo.ts";

function agent(startAtMs) {
  const [out, run] = [new Outbox(), runOf(scriptPlan(), startAtMs)];
  const a = new Participant("a", out, { setUnready() {} }, run);
  out.take();
  const follow = (member, attempt) => {
    run.control.setup = { member, attempt, beganAtMs: NOW };
    a.follow(run, NOW);
    return out.take().map(({ kind }) => kind);
  };
  return { a, run, follow };
}

it("runs an attempt once, and only when it is ready", () => {
  const { a, run, follow } = agent(null);
  assert.deepEqual(follow("a", 1), []);
  a.prepared(run, null, NOW);
  assert.deepEqual([follow("a", 1), follow("a", 2)], [["runPhase"], []]);
  assert.equal(a.ended(run, "setup", PASSED, NOW).setup.attempt, 2);
  assert.deepEqual([follow("a", 2), follow("a", 3)], [[], ["runPhase"]]);
});

it("cancels a phase that another member has taken over, and discards its result", () => {
  const { a, run, follow } = agent(null);
  a.prepared(run, null, NOW);
  follow("a", 1);
  assert.deepEqual([follow("b", 2), a.ended(run, "setup", PASSED, NOW)], [["cancelPhase"], null]);
});

it("sends nothing while the others may act on its answer that it is not ready", () => {
  const { a, run } = agent(NOW);
  a.answer(run, NOW);
  a.prepared(run, null, NOW + 100);
  assert.deepEqual([a.answer(run, NOW + 200), a.readyFromMs(run)], [false, NOW + RETURN_LEAD_MS]);
  run.control.absences = [{ member: "a", fromMs: 0, untilMs: Infinity }];
  assert.deepEqual([a.answer(run, NOW + 200), a.readyFromMs(run)], [true, NOW + 100]);
});
