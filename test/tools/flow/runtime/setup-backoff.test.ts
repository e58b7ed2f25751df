// Tests how often the VUs of an arrival rate may try a vuSetup that fails.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SharedAttempts } from "../../../../node/tools/flow/runtime/setup-backoff.ts";

/** Counts the attempts of 100 arrivals a second in a minute. `passes` gets the number of the attempt. */
function attemptsOf(passes) {
  const attempts = new SharedAttempts();
  let count = 0;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 10)
    if (attempts.take(nowMs)) attempts[passes(count++) ? "pass" : "fail"]();
  return count;
}

for (const [what, passes, least, most] of [
  ["that always fails is tried a few times", () => false, 11, 15],
  ["that has passed once and then fails is tried a few times", (n) => n === 0, 12, 16],
  ["that fails now and then is always tried", (n) => n % 3 === 0, 6000, 6000],
  ["is always tried again once it has passed", (n) => n > 4, 5700, 5800],
])
  test(`a setup ${what}`, () => {
    const count = attemptsOf(passes);
    assert.ok(count >= least && count <= most, `${count} attempts`);
  });
