// Virtual users that take turns: each has its own arrivals, also while it is busy and the stripe changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { VuTurns } from "../../../node/load/executors/vu-round-robin.ts";
import { cut, owns } from "../../../node/plan/schedule/stripe.ts";

const [half, other] = cut([1, 1]);

test("an arrival is that of one user, who misses it while another one has yet to end", () => {
  const turns = new VuTurns(3, () => {});
  assert.deepEqual(
    [0, 1, 2, 3, 4].map((k) => turns.take(k)),
    [0, 1, 2, null, null],
  );
  turns.release(1);
  assert.deepEqual(
    [6, 7, 8].map((k) => turns.take(k)),
    [null, 1, null],
  );
});

test("who has gone to another worker is told of, once it has nothing to do", () => {
  const gone: number[] = [];
  const turns = new VuTurns(8, (vus) => void gone.push(...vus));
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
