// Tests that arrivals map to VUs in round-robin order, including when a VU is busy or the stripe changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { VuRoundRobin } from "../../../node/engine/executors/vu-round-robin.ts";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";

const [half, other] = cut([1, 1]);

test("each arrival belongs to one VU, which misses it while busy with an earlier arrival", () => {
  const turns = new VuRoundRobin(3);
  const take = (k) => (turns.stateFor(k) === "free" ? turns.take(k) : turns.stateFor(k));
  assert.deepEqual([0, 1, 2, 3, 4].map(take), [0, 1, 2, "busy", "busy"]);
  turns.release(1);
  assert.deepEqual([6, 7, 8].map(take), ["busy", 1, "busy"]);
});

test("a VU that has moved to another worker is reported as gone once it is idle", () => {
  const gone: number[] = [];
  const turns = new VuRoundRobin(8, { onGone: (vus) => void gone.push(...vus) });
  turns.follow({ low: 0, width: 2 ** 32 });
  const busy = [turns.take(0)!, turns.take(9)!];
  turns.follow(half!);
  const others = Array.from({ length: 8 }, (_, vu) => vu).filter((vu) => owns(other!, vu));
  assert.deepEqual(
    gone.splice(0).sort(),
    others.filter((vu) => !busy.includes(vu)),
  );
  for (const vu of busy) turns.release(vu);
  assert.deepEqual(
    gone,
    others.filter((vu) => busy.includes(vu)),
  );
});
