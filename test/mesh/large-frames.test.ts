// Tests the memory budget for large frames from non-members, and the order in which waiting frames are admitted.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LARGE_FRAMES_BYTES, LargeFrames, SMALL_FRAME_BYTES } from "../../node/mesh/large-frames.ts";
import "../../node/tools/table.ts";
import { MAX_FRAME_BYTES } from "../../node/wire/codec.ts";

const MIB = 1024 * 1024;

/**
 * Requests reservations for frames of these sizes. Returns functions to list the admitted frames and to release one.
 */
async function entering(...sizes: number[]) {
  const frames = new LargeFrames();
  const inside: (() => void)[] = [];
  for (const [at, size] of sizes.entries()) void frames.enter(size)?.then((leave) => (inside[at] = leave));
  await nextTurn();
  const leave = async (at: number): Promise<void> => {
    inside[at]!();
    delete inside[at];
    await nextTurn();
  };
  return { leave, inside: () => Object.keys(inside).map(Number) };
}

describe("the budget for large frames", () => {
  it("is not used by small frames", () => {
    const frames = new LargeFrames();
    assert.equal(frames.enter(SMALL_FRAME_BYTES), null);
    assert.notEqual(frames.enter(SMALL_FRAME_BYTES + 1), null);
  });

  it("admits one frame of the maximum size at a time", async () => {
    const { inside, leave } = await entering(MAX_FRAME_BYTES, MAX_FRAME_BYTES, SMALL_FRAME_BYTES + 1);
    assert.deepEqual(inside(), [0]);
    await leave(0);
    assert.deepEqual(inside(), [1], "frames are admitted in order");
    await leave(1);
    assert.deepEqual(inside(), [2]);
  });

  it("admits several frames that together fit", async () => {
    const sizes = Array.from({ length: 12 }, () => MIB);
    const { inside, leave } = await entering(...sizes);
    const room = LARGE_FRAMES_BYTES / MIB;
    assert.equal(inside().length, room);
    await leave(0);
    await leave(1);
    assert.deepEqual(
      inside(),
      Array.from({ length: room }, (_, i) => i + 2),
    );
  });

  it("is fully available again when all frames are released", async () => {
    const { inside, leave } = await entering(3 * MIB, 3 * MIB, 3 * MIB, MAX_FRAME_BYTES);
    for (const at of [0, 1, 2]) await leave(at);
    assert.deepEqual(inside(), [3]);
  });
});
