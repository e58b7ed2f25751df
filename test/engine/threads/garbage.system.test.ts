// Tests that a thread which has stopped allocating still gets its memory back. Each case has a process of its own, in
// which V8's own collections of an idle heap are turned off.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { it } from "node:test";
import { promisify } from "node:util";

const PRELUDE = `
  import { mock } from "node:test";
  import v8 from "node:v8";
  import * as garbage from "${import.meta.resolve("../../../node/engine/threads/garbage.ts")}";
  const sizeMB = (name) => v8.getHeapSpaceStatistics().find((one) => one.space_name === name).space_size / 2 ** 20;
  mock.timers.enable({ apis: ["setTimeout"] });`;

async function outputOf(source: string) {
  const args = ["--no-memory-reducer", "--input-type=module", "-e", PRELUDE + source];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
  assert.doesNotMatch(stderr, /measureMemory/);
  return JSON.parse(stdout);
}

it("a main thread gives back a young generation that has grown, and its compile cache stays valid", async () => {
  const { grownMB, shrunkMB, isSameTag } = await outputOf(`
    const tag = v8.cachedDataVersionTag();
    garbage.shrinkHeapRegularly();
    const recent = [];
    for (let i = 0; sizeMB("new_space") < 16; i++) recent[i % 50_000] = { i };
    const grownMB = sizeMB("new_space");
    mock.timers.tick(30_000);
    console.log(JSON.stringify({ grownMB, shrunkMB: sizeMB("new_space"), isSameTag: tag === v8.cachedDataVersionTag() }));`);
  assert.ok(shrunkMB < grownMB / 4, `${shrunkMB} of ${grownMB} MB are left`);
  assert.ok(isSameTag);
});

it("a main thread whose heap has not grown is not paused", async () => {
  const isKept = await outputOf(`
    globalThis.old = {};
    const weak = new WeakRef(globalThis.old);
    await new Promise(setImmediate);
    garbage.collectGarbage();
    delete globalThis.old;
    garbage.shrinkHeapRegularly();
    mock.timers.tick(30_000);
    console.log(weak.deref() !== undefined);`);
  assert.equal(isKept, true);
});

it("a main thread with a large heap is not paused", async () => {
  const { beforeMB, afterMB } = await outputOf(`
    garbage.shrinkHeapRegularly();
    globalThis.live = Array.from({ length: 2_000_000 }, (_, i) => ({ i }));
    const beforeMB = sizeMB("new_space");
    mock.timers.tick(30_000);
    console.log(JSON.stringify({ beforeMB, afterMB: sizeMB("new_space") }));`);
  assert.ok(beforeMB >= 4 && afterMB >= beforeMB, `${afterMB} of ${beforeMB} MB are left`);
});

it("a load thread collects old garbage, without a warning", async () => {
  const isCollected = await outputOf(`
    globalThis.registry = new FinalizationRegistry(() => (console.log(true), clearInterval(alive)));
    const alive = setInterval(() => {}, 1000);
    globalThis.old = {};
    registry.register(globalThis.old, null);
    garbage.collectGarbage();
    garbage.collectGarbage();
    delete globalThis.old;
    garbage.collectRegularly();
    mock.timers.tick(30_000);`);
  assert.equal(isCollected, true);
});
