// Asserts the tolerance of "seamless scaling". Clocks differ by milliseconds, so a few arrivals may fall into an
// adjacent second.

import assert from "node:assert/strict";

/** Asserts that the count of every second is within 1 % of the rate. */
export function assertHeld(perSecond: readonly number[], rate: number): void {
  const worst = Math.max(...perSecond.map((count) => Math.abs(count - rate)));
  assert.ok(perSecond.length > 0 && worst <= rate / 100, perSecond.join(" "));
}
