// Tests of which packages the VUs of a thread get copies, as they come and go.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MIB } from "../../../node/budget/sizes.ts";
import { ThreadBudget } from "../../../node/budget/thread-budget.ts";
import { Sharing } from "../../../node/engine/javascript/sharing.ts";

/** Copies may take 100 MiB. In `events`, "+" is a VU that comes, and "-" is the oldest one that goes. */
for (const [name, sizesMib, expectedVus, events, copies] of [
  ["copies that just fit", { a: 20, b: 5 }, 4, "++++", "ab ab ab ab"],
  ["the largest package is shared first", { a: 21, b: 5 }, 4, "++++", "b b b b"],
  ["a single VU never shares", { a: 500 }, 1, "+", "a"],
  ["a VU beyond the plan's shares", { a: 40 }, 2, "+++", "a a none"],
  ["a VU that has gone leaves room for another", { a: 40 }, 2, "++-+-+-+", "a a a a a"],
])
  it(name, (t) => {
    t.mock.getter(ThreadBudget.prototype, "spareBytes", () => 200 * MIB);
    const sharing = Object.assign(new Sharing(Object.keys(sizesMib)), { expectedVus });
    for (const [key, size] of Object.entries(sizesMib)) sharing.setSize(key, size * MIB);
    const vus = [];
    let gone = 0;
    for (const event of events) {
      if (event === "+") vus.push(sharing.admit());
      else vus[gone++].release();
    }
    assert.equal(vus.map(({ keys }) => keys.join("") || "none").join(" "), copies);
  });
