// Tests that the store holds only verified files, stays within its bound, and drops what no run needs.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { it } from "node:test";
import { BlobStore } from "../../../node/agent/files/blob-store.ts";

const SIZE = 10_000;
const bytesOf = (fill: number, size = SIZE) => Buffer.alloc(size, fill);
const refOf = (bytes: Buffer) => ({
  sha256: createHash("sha256").update(bytes).digest("hex"),
  sizeBytes: bytes.length,
});

it("a file is held once, in shared memory, under its SHA-256", async () => {
  const store = new BlobStore(4 << 20);
  const bytes = Buffer.alloc((3 << 20) + 1, "abcdefg");
  assert.deepEqual(await Promise.all([store.add(bytes), store.add(bytes)]), [refOf(bytes), refOf(bytes)]);
  const memory = store.get(refOf(bytes).sha256);
  assert.ok(memory instanceof SharedArrayBuffer && bytes.equals(Buffer.from(memory)));
  assert.equal(store.usedBytes, bytes.length);
});

it("wrong or missing bytes are not stored, and their room is given back", () => {
  const store = new BlobStore(SIZE);
  for (const bytes of [bytesOf(2), bytesOf(1, SIZE - 1)]) {
    const draft = store.draft(refOf(bytesOf(1)));
    draft.append(bytes);
    assert.equal(draft.finish(), false);
    draft.discard();
    assert.deepEqual([store.has(refOf(bytesOf(1))), store.usedBytes], [false, 0]);
  }
});

it("a second upload of a file is verified, and takes no memory", async () => {
  const store = new BlobStore(SIZE);
  const file = await store.add(bytesOf(1));
  for (const fill of [1, 2]) {
    const draft = store.draft(file);
    draft.append(bytesOf(fill));
    assert.deepEqual([store.usedBytes, draft.finish()], [SIZE, fill === 1]);
  }
  assert.ok(bytesOf(1).equals(Buffer.from(store.get(file.sha256))));
});

it("a full store drops its oldest unclaimed file, and refuses when all are claimed", async () => {
  const store = new BlobStore(SIZE);
  const [a, b] = [await store.add(bytesOf(1)), await store.add(bytesOf(2))];
  store.claim("one", [a]);
  const c = await store.add(bytesOf(3));
  assert.deepEqual(
    [a, b, c].map((file) => store.has(file)),
    [true, false, true],
  );
  store.claim("two", [c]);
  await assert.rejects(store.add(bytesOf(4)), /no room/);
  await assert.rejects(store.add(bytesOf(4, SIZE + 1)), { code: "PLAN_TOO_LARGE" });
});

it("a file goes with its last run, unless it was uploaded again meanwhile", async () => {
  const store = new BlobStore(SIZE, 60_000, 0);
  const files = [await store.add(bytesOf(1)), await store.add(bytesOf(2))];
  store.claim("one", files);
  store.claim("two", files);
  store.settle(files);
  store.release("one");
  assert.equal(store.usedBytes, 2 * SIZE);
  await store.add(bytesOf(2));
  store.release("two");
  assert.deepEqual(
    files.map((file) => store.has(file)),
    [false, true],
  );
});

it("an upload expires unless a run claims it", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const store = new BlobStore(SIZE, 1000, 0);
  const files = [await store.add(bytesOf(1)), await store.add(bytesOf(2))];
  store.claim("one", [files[1]]);
  t.mock.timers.tick(1000);
  assert.deepEqual(
    files.map((file) => store.has(file)),
    [false, true],
  );
  store.release("one");
  assert.equal(store.usedBytes, 0);
});

it("small files outlast their run, so that it can be run again, and make room when the store is full", async () => {
  const store = new BlobStore(SIZE);
  const file = await store.add(bytesOf(1));
  store.claim("one", [file]);
  store.settle([file]);
  store.release("one");
  assert.ok(store.has(file));
  for (const fill of [2, 3]) await store.add(bytesOf(fill));
  assert.ok(!store.has(file));
});

it("plug-ins outlast their run although they are large, and leave the room of the small files", async () => {
  const store = new BlobStore(100 * SIZE, undefined, 2 * SIZE);
  const [plugIn, data, script] = await Promise.all([10, 9, 1].map((size) => store.add(bytesOf(size, size * SIZE))));
  store.claim("run", [plugIn, data, script], [plugIn]);
  store.settle([plugIn, data, script]);
  store.release("run");
  assert.deepEqual([store.has(plugIn), store.has(data), store.has(script)], [true, false, true]);
});
