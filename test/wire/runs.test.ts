// Tests received run records: the cache of their plans, and their protocol level.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { Operators } from "../../node/wire/permit.ts";
import { RUN } from "./frames.ts";

it("a plan is parsed once, and is garbage-collected when no run refers to it", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const frame = encodeFrame({ runs: [RUN] });
  const decodePlan = () => decodeFrame(frame).runs![0]!.spec.plan;
  assert.equal(decodePlan(), decodePlan());
  const plan = new WeakRef(decodePlan());
  // A WeakRef keeps its target alive until the end of the current job, so the test waits for the next one.
  await new Promise(setImmediate);
  collectGarbage();
  assert.equal(plan.deref(), undefined);
  assert.deepEqual(decodePlan(), RUN.spec.plan);
});

it("a run keeps its level, document and hash, and is dropped by an agent of a lower level", () => {
  const at = (level) => ({ ...RUN, spec: { ...RUN.spec, level } });
  assert.deepEqual(decodeFrame(encodeFrame({ runs: [at(PROTOCOL_LEVEL)] })).runs, [at(PROTOCOL_LEVEL)]);
  const operators = new Operators([], "local", null, () => {});
  assert.deepEqual(decodeFrame(encodeFrame({ runs: [at(PROTOCOL_LEVEL + 1), RUN] }), null, operators).runs, [RUN]);
});
