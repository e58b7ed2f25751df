// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { test } from "node:test";
import { monotonicMs } from "../../node/timing/clock.ts";
import { beforeEventMs, watchWrite } from "../../node/timing/turns.ts";

test("a large write is taken to end in the turn before the last, so that no wait seems too short", (t) => {
  const due = [];
  t.mock.method(globalThis, "setImmediate", (callback) => ({ unref: () => due.push(callback) }));
  const sockets = [{ writableLength: 1 }, { writableLength: 1 }];
  for (const socket of sockets) watchWrite(socket);
  const turn = () => {
    for (const callback of due.splice(0)) callback();
    return monotonicMs();
  };
  sockets[0].writableLength = 0;
  const [firstMs, secondMs, thirdMs] = [turn(), turn(), turn()];
  const endMs = beforeEventMs(thirdMs);
  assert.ok(endMs >= firstMs && endMs <= secondMs);
  sockets[1].destroyed = true;
  turn();
  assert.deepEqual(due, [], "the turns are no longer timed");
});
