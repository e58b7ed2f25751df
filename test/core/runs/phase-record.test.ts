// Tests that the phases in a run's record merge to the same result on every agent, and survive the wire.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_ABSENCES } from "../../../node/core/limits.ts";
import { inBatches } from "../../../node/core/runs/batches.ts";
import { firstControl, mergeControl } from "../../../node/core/runs/run-record.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { MAX_SETUP_DATA_BYTES } from "../../../node/plan/phase-limits.ts";
import { placedPlan } from "../../../node/plan/schedule/vu-placement.ts";
import "../../../node/tools/table.ts";
import { decodeFrame, encodeFrame, MAX_FRAME_BYTES } from "../../../node/wire/codec.ts";
import { planHash } from "../../../node/wire/plan-hash.ts";
import { Random } from "../../../sim/base/random.ts";
import { NOW, plan, point, runOf, snapshot, totals } from "../support.ts";

function randomPhase(random, data) {
  const attempt = { attempt: 1 + random.below(2), member: random.pick(["a", "b"]), beganAtMs: NOW };
  const outcome = random.pick([null, "passed", "failed"]);
  const result = { outcome, endedAtMs: NOW + 1, data: data && attempt.member, error: "" };
  return outcome === null ? attempt : { ...attempt, result };
}

function randomRenewal(random) {
  const { result, ...begun } = randomPhase(random, null);
  // Only its member ends an attempt, so an attempt has one result.
  const latest = result ? { ...begun, result: { outcome: "passed", endedAtMs: NOW, data: null, error: "" } } : begun;
  const value = { attempt: 1 + random.below(2), beganAtMs: NOW, data: random.pick(["1", "2", null]) };
  const counts = { passed: random.below(2), failed: random.below(2), error: random.pick(["", "p"]) };
  return { latest, ...counts, ...(random.below(2) && { value }) };
}

function randomControl(random) {
  const lineage = random.pick([null, "x", "y"]);
  const control = { ...firstControl(random.pick(["a", "b"]), lineage && random.pick([null, NOW, NOW + 1]), lineage) };
  if (lineage !== null && random.below(2)) control.setup = randomPhase(random, true);
  if (control.startAtMs !== null && random.below(2)) control.renewal = randomRenewal(random);
  if (control.startAtMs !== null && random.below(2))
    control.starts = [
      {
        scenario: 1,
        startTimeMs: random.below(2),
        author: random.pick(["a", "b"]),
        ...random.pick([{}, { isAgreed: true }]),
      },
    ];
  if (random.below(2)) control.teardown = randomPhase(random, null);
  if (random.below(2))
    control.absences = [
      { member: random.pick(["a", "b"]), fromMs: random.below(2), untilMs: random.pick([5, Infinity]) },
    ];
  if (random.below(2))
    Object.assign(control, {
      stopAtMs: NOW + random.below(2),
      stopReason: random.pick(["stopped", "aborted", "finished"]),
    });
  if (control.stopReason === "aborted" && random.below(2))
    control.abort = { cause: "script", reason: random.pick(["p", "q"]), ...random.pick([{}, { exception: true }]) };
  return control;
}

describe("the phases of a run", () => {
  it("merge to the same register in any order", () => {
    const random = new Random(1);
    for (let i = 0; i < 5000; i++) {
      const [a, b, c] = [0, 1, 2].map(() => randomControl(random));
      assert.deepEqual(mergeControl(a, b), mergeControl(b, a));
      assert.deepEqual(mergeControl(mergeControl(a, b), c), mergeControl(a, mergeControl(b, c)));
      assert.deepEqual(mergeControl(a, a), a);
    }
  });

  it("keep the setup that the load uses, even if a later attempt passes too", () => {
    const passed = (attempt) => ({
      attempt,
      member: "a",
      beganAtMs: NOW,
      result: { outcome: "passed", endedAtMs: NOW },
    });
    const started = { ...firstControl("a", NOW, "x"), setup: passed(1) };
    assert.deepEqual(
      mergeControl({ ...firstControl("b", null, "x"), sequence: 9, setup: passed(2) }, started),
      started,
    );
  });

  it("survive the wire, like console lines and what they add to reports", () => {
    const { document, plan: parsed } = parsePlan(
      "name: p\ntarget: http://127.0.0.1:1\nscenarios: { s: { executor: constant-vus, vus: 1, duration: 1s, flow: [{ get: / }] }, " +
        "t: { executor: constant-vus, vus: 1, duration: 1s, startAfter: s, flow: [{ get: / }] } }",
    );
    const spec = { ...runOf(placedPlan(parsed), null).spec, document, planHash: planHash(document) };
    const random = new Random(2);
    const more = { unready: [{ member: "a", reason: "no files" }], refusals: [{ member: "a", target: 0, host: "h" }] };
    const points = [point(0, 1), { ...point(1, 1), vus: 3, targetCpu: 0, targetMemory: 5e9 }];
    const frame = {
      runs: Array.from({ length: 100 }, () => ({ spec, control: randomControl(random) })),
      reports: [{ since: 0, snapshot: snapshot("a", 1, { totals: totals(more), points }) }],
      logs: { run: "r", lines: [{ member: "a", atMs: NOW + 0.001, level: "warn", text: "ünï\n" }] },
    };
    assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
    const result = { outcome: "passed", endedAtMs: NOW, data: "é".repeat(MAX_SETUP_DATA_BYTES / 2 + 1), error: "" };
    const control = { ...firstControl("a", null, "x"), setup: { attempt: 1, member: "a", beganAtMs: NOW, result } };
    assert.throws(() => decodeFrame(encodeFrame({ runs: [{ spec, control }] })), /too large/);
  });

  it("fit into frames at their largest, beside the largest plans", () => {
    const absences = Array.from({ length: MAX_ABSENCES }, (_, i) => ({
      member: `${i}`.padStart(53, "0"),
      fromMs: NOW,
      untilMs: NOW,
    }));
    const result = { outcome: "passed", endedAtMs: NOW, data: "x".repeat(MAX_SETUP_DATA_BYTES), error: "" };
    const { spec, control } = runOf(plan(1, 1), NOW);
    const phases = { absences, setup: { attempt: 1, member: "a", beganAtMs: NOW, result } };
    for (const document of ["{}", "x".repeat(1024 * 1024)]) {
      const run = { spec: { ...spec, document }, control: { ...control, ...phases } };
      for (const runs of inBatches(Array.from({ length: 10 }, () => run)))
        assert.ok(encodeFrame({ runs }).length < MAX_FRAME_BYTES / 2);
    }
  });
});
