// Tests received run records: the cache of their plans, and their protocol level.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { fromLastRelease, toLastRelease } from "../../node/wire/last-release.ts";
import { Operators } from "../../node/wire/permit.ts";
import { planHash } from "../../node/wire/plan-hash.ts";
import { readFrame, writeFrame } from "../../node/wire/schema.ts";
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

it("a run of a newer release is dropped whatever else it holds", () => {
  const frame = writeFrame({ pull: true, runs: [{ id: "r", level: PROTOCOL_LEVEL + 1, control: { stopReason: 99 } }] });
  assert.deepEqual(decodeFrame(frame, null, new Operators([], "local")), { pull: true });
});

for (const level of [8, 9])
  it(`a run of release 0.10 with the level ${level} travels as that release sends it`, () => {
    const abort = { cause: "ceiling", reason: "too fast" };
    const run = {
      spec: { ...RUN.spec, level },
      control: { ...RUN.control, stopAtMs: 1, stopReason: "aborted", abort },
    };
    const bytes = encodeFrame({ runs: [run] });
    const {
      runs,
      lastReleaseRuns: [sent],
    } = readFrame(bytes);
    const document = `{"protocolLevel":${level},${RUN.spec.document.slice(1)}`;
    assert.deepEqual([runs, sent.document, sent.planHash], [[], document, planHash(document)]);
    assert.deepEqual([sent.control.abort.cause, sent.control.abort.ceiling], [2, true]);
    assert.deepEqual(decodeFrame(bytes).runs, [run]);
  });

// Release 0.10 knows the causes up to "unready", which is number 2.
for (const [cause, number, arrives] of [
  ["setup", 1, "setup"],
  ["unready", 2, "unready"],
  ["blind", 2, "blind"],
  ["unsent", 2, "unready"],
])
  it(`the cause "${cause}" of a run of release 0.10 is sent as ${number}, and arrives as "${arrives}"`, () => {
    const control = { ...RUN.control, stopAtMs: 1, stopReason: "aborted", abort: { cause, reason: "why" } };
    const bytes = encodeFrame({ runs: [{ spec: { ...RUN.spec, level: 9 }, control }] });
    const causes = [readFrame(bytes).lastReleaseRuns, decodeFrame(bytes).runs].map(([run]) => run.control.abort.cause);
    assert.deepEqual(causes, [number, arrives]);
  });

it("a run of release 0.10 is refused if its plan lacks the level or does not match its hash", () => {
  const run = { document: '{"a":1}', planHash: planHash('{"a":1}'), control: {} };
  assert.throws(() => fromLastRelease(run), /does not begin with its protocol level/);
  const sent = toLastRelease({ ...run, level: 9 });
  assert.throws(() => fromLastRelease({ ...sent, planHash: run.planHash }), /does not match its hash/);
});

it("a run whose Grafana could not be a link is refused", () => {
  for (const url of ["", "javascript:alert(1)", "https://ana:pw@g.test/"]) {
    const frame = encodeFrame({ runs: [{ ...RUN, spec: { ...RUN.spec, grafana: { url, pushMs: 5000 } } }] });
    assert.throws(() => decodeFrame(frame), { code: "WIRE_INVALID" });
  }
});
