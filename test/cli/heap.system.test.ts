// Tests that an agent's main thread keeps a small heap while its load threads get a larger one.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { MALLOC } from "../../node/cli/heap.ts";

const HEAP = new URL("../../node/cli/heap.ts", import.meta.url).href;
/**
 * This script creates garbage and retains some of it for a while. It sets `young` to the minimum size in MiB of the
 * young generation in its second half, which is the size after a collection. The maximum says nothing, because V8 lets
 * even a bounded young generation grow while it is marking.
 */
const CHURN = `
  const { getHeapSpaceStatistics } = process.getBuiltinModule("node:v8");
  let kept = [];
  let young = Infinity;
  for (let i = 0; i < 2e6; i++) {
    kept.push({ i, list: [i] });
    if (kept.length > 50_000) kept = [];
    if (i < 1e6 || i % 10_000 > 0) continue;
    const { space_size } = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    young = Math.min(young, space_size / 2 ** 20);
  }
`;

/** Measures the young generation of the main thread and of a worker, in a separate process. */
function young(prepare: string): number[] {
  const program = `
    import { Worker } from "node:worker_threads";
    ${prepare}
    ${CHURN}
    const source = ${JSON.stringify(`${CHURN} process.getBuiltinModule("node:worker_threads").parentPort.postMessage(young);`)};
    new Worker(source, { eval: true }).on("message", (ofWorker) => console.log(JSON.stringify([young, ofWorker])));
  `;
  return JSON.parse(String(execFileSync(process.execPath, ["--input-type=module", "-e", program], { env: {} })));
}

describe("the heap of an agent", () => {
  it("stays small on the main thread, but not in the load threads", () => {
    const [main, worker] = young(`const { boundHeap } = await import("${HEAP}"); boundHeap();`);
    assert.ok(main! <= 4, `${main} MiB`);
    assert.ok(worker! >= 16, `${worker} MiB`);
  });

  it("gets the malloc settings from both the launcher and the Dockerfile", () => {
    const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
    const command = read("node/package/program.mjs");
    for (const [name, value] of Object.entries(MALLOC)) {
      assert.match(command, new RegExp(`^ +${name}: "${value}",`, "m"));
      assert.match(read("Dockerfile"), new RegExp(`^ENV .*\\b${name}=${value}\\b`, "m"));
    }
  });

  it("grows without boundHeap", () => {
    const [main] = young("");
    assert.ok(main! > 8, `${main} MiB`);
  });
});
