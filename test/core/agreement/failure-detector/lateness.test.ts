// Tests when the delays of an agent's turns count as a shortage of CPU.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Lateness } from "../../../../node/core/agreement/failure-detector/lateness.ts";

/** Returns the factor after turns with these delays, which have `gapMs` of punctual time between them. */
function factorAfter(delaysMs, gapMs = 100, laterMs = 0) {
  const lateness = new Lateness();
  let nowMs = 0;
  for (const lateMs of delaysMs) lateness.note(lateMs, (nowMs += gapMs + lateMs));
  return lateness.factorAt(nowMs + laterMs);
}

it("one stall, small delays and rare delays are no shortage", () => {
  assert.equal(factorAfter([60_000]), 1);
  assert.equal(factorAfter(Array(100).fill(90)), 1);
  assert.equal(factorAfter(Array(100).fill(400), 5000), 1);
});

it("repeated delays ask for a factor that grows with them, and only while they last", () => {
  const factors = [200, 500, 1000, 60_000].map((lateMs) => factorAfter(Array(5).fill(lateMs)));
  assert.deepEqual(factors, [2, 4, 8, 16]);
  assert.equal(factorAfter([500, 500], 100, 3000), 1);
});
