// Tests the cache of plans that are parsed from received run records.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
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
