// Tests that each batch of runs fits into a frame and that no run is omitted.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { BATCH_CHARACTERS } from "../../../node/core/limits.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import { inBatches } from "../../../node/core/runs/batches.ts";
import { machine, NOW, plan, runOf } from "../support.ts";

/** Returns runs whose plans each take the given fraction of a frame's capacity. */
function runsOf(...parts: readonly number[]): RunRecord[] {
  return parts.map((part, i) => {
    const run = runOf(plan(10, 1), NOW, String(i));
    return { ...run, spec: { ...run.spec, document: "x".repeat(Math.ceil(BATCH_CHARACTERS * part)) } };
  });
}

const ids = (batches: readonly (readonly RunRecord[])[]) =>
  batches.map((batch) => batch.map((run) => run.spec.id).join(""));

describe("batches", () => {
  const rows: readonly [string, number[], string[]][] = [
    ["are empty without runs", [], []],
    ["keep runs together that fit into one frame", [0.3, 0.3, 0.3], ["012"]],
    ["split runs that do not fit into one frame", [0.6, 0.6, 0.6], ["0", "1", "2"]],
    ["hold an oversized run alone and still include the runs after it", [0.1, 1.5, 0.1], ["0", "1", "2"]],
    ["keep runs together that fit exactly", [0.5, 0.5], ["01"]],
  ];
  for (const [name, parts, expected] of rows)
    it(name, () => assert.deepEqual(ids(inBatches(runsOf(...parts))), expected));

  it("have fewer runs than the wire format allows", () => {
    const sizes = inBatches(runsOf(...Array<number>(250).fill(0))).map((batch) => batch.length);
    assert.ok(Math.max(...sizes) <= 100, String(sizes));
    assert.equal(
      sizes.reduce((sum, size) => sum + size, 0),
      250,
    );
  });
});

describe("the full state sent for a pull", () => {
  it("is split into several frames if necessary, with the hello frame last", () => {
    const a = machine("a");
    a.handle({ kind: "linkUp", peer: "b" }, NOW);
    const peerStatus = {
      lineage: "other",
      bornMs: NOW,
      rank: 0,
      view: 1,
      digest: 0,
      sentAtMs: NOW,
      idleFrom: Infinity,
    } as const;
    a.handle({ kind: "frame", from: "b", frame: { runs: runsOf(0.6, 0.6, 0.6) } }, NOW);
    const effects = a.handle({ kind: "frame", from: "b", frame: { peerStatus, pull: true } }, NOW);
    const sent = effects.flatMap((one) => (one.kind === "send" && one.frame.runs !== undefined ? [one.frame] : []));
    assert.deepEqual(
      sent.map((frame) => [frame.hello ?? false, ids([frame.runs!])]),
      [
        [false, ["0"]],
        [false, ["1"]],
        [true, ["2"]],
      ],
    );
    const { chain, members, peerStatus: own } = sent.at(-1)!;
    assert.deepEqual([chain?.base.number, members?.map(({ id }) => id), own?.view], [1, ["a"], 1]);
  });
});
