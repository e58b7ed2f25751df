// Tests which items of a Deadlines timer expire, and in which order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { monotonicMs } from "../../node/timing/clock.ts";
import { Deadlines, type Expiring } from "../../node/timing/deadlines.ts";
import { holdClock } from "../support/held-clock.ts";
import { until } from "../support/until.ts";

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
    await until("the last item expires", () => expired.includes(9));
    assert.deepEqual(expired, [...[0, 1, 2].filter((i) => !removed.includes(i)), 9], removed.join());
  }
});

test("an expiring item can add and remove other items", async () => {
  using clock = holdClock();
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
  for (const [i, ms] of [11, 2, 9].entries()) {
    clock.advance(ms);
    await until("the next item expires", () => expired.length > i);
  }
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
  assert.ok(await until("the item expires", () => expired));
});
