// Tests which items of a Deadlines timer expire, and in which order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { monotonicMs } from "../../../node/load/base/clock.ts";
import { Deadlines, type Expiring } from "../../../node/load/base/deadlines.ts";

/** This interval keeps the process alive while the tests wait for unreferenced timers. */
const holding = setInterval(() => {}, 1_000);
test.after(() => clearInterval(holding));

function item(expire: () => void): Expiring {
  return { startMs: monotonicMs(), before: null, after: null, expire };
}

const later = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

test("each item expires once and never early, and items with equal timeouts expire in order", async () => {
  const deadlines = new Deadlines();
  const expired: string[] = [];
  const done = [80, 20, 50, 20, 0].map(
    (timeoutMs, i) =>
      new Promise<void>((resolve) => {
        const each = item(() => {
          assert.ok(monotonicMs() >= each.startMs + timeoutMs);
          expired.push(`${timeoutMs} (${i})`);
          resolve();
        });
        deadlines.add(each, timeoutMs);
      }),
  );
  await Promise.all(done);
  await later(100);
  assert.deepEqual(expired.toSorted(), ["0 (4)", "20 (1)", "20 (3)", "50 (2)", "80 (0)"]);
  assert.ok(expired.indexOf("20 (1)") < expired.indexOf("20 (3)"));
});

test("a removed item never expires, whatever its position in the queue", async () => {
  for (const removed of [[0], [1], [2], [0, 1], [1, 2], [0, 2], [0, 1, 2], [2, 1, 0]]) {
    const deadlines = new Deadlines();
    const expired: number[] = [];
    const items = [0, 1, 2].map((i) => item(() => expired.push(i)));
    const queues = items.map((each) => deadlines.add(each, 5));
    // Removing an item twice is harmless.
    for (const i of [...removed, ...removed]) queues[i]!.remove(items[i]!);
    deadlines.add(
      item(() => expired.push(9)),
      5,
    );
    await later(30);
    assert.deepEqual(expired, [...[0, 1, 2].filter((i) => !removed.includes(i)), 9], removed.join());
  }
});

/**
 * Returns the order of expiry when the first item's callback removes the second item and adds two more, one of them
 * with a shorter timeout.
 */
async function whileExpiring(): Promise<string[]> {
  const deadlines = new Deadlines();
  const expired: string[] = [];
  const second = item(() => expired.push("second"));
  const first = item(() => {
    expired.push("first");
    queue.remove(second);
    deadlines.add(
      item(() => expired.push("third")),
      10,
    );
    deadlines.add(
      item(() => expired.push("fourth")),
      1,
    );
  });
  const queue = deadlines.add(first, 10);
  deadlines.add(second, 10);
  await later(100);
  return expired;
}

test("an expiring item can add and remove other items", async () => {
  let expired = await whileExpiring();
  // If the machine stalls for 10 ms, both items are due together and their order means nothing, so the test retries.
  for (let again = 0; again < 9 && expired[1] === "third"; again++) expired = await whileExpiring();
  assert.deepEqual(expired, ["first", "fourth", "third"]);
});

test("timeouts still work after 100,000 distinct timeout values have been used", async () => {
  const deadlines = new Deadlines();
  for (let i = 1; i <= 100_000; i++) {
    const each = item(() => assert.fail("expired"));
    deadlines.add(each, 100_000 + i).remove(each);
  }
  let expired = false;
  deadlines.add(
    item(() => (expired = true)),
    1,
  );
  await later(50);
  assert.ok(expired);
});
