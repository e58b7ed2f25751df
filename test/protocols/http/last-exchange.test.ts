import assert from "node:assert/strict";
import { test } from "node:test";
import { MeteredStream } from "../../../node/protocols/sse/metered-stream.ts";

test("the time before a stream's request began, as for loading its driver, counts as blocked", () => {
  const stream = new MeteredStream({ send: () => ({}) }, {}, { onSettled() {} }, {});
  const setup = { blockedMs: 1, connectingMs: 2, tlsMs: 3, addedMs: 4 };
  stream.startMs = 100;
  stream.onSettled({ startMs: 150, setup, error: "reset" });
  assert.deepEqual(stream.setup, { ...setup, blockedMs: 51 });
});
