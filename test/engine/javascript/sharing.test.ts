// Tests of which packages the VUs of a thread get copies, as they come and go.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MIB } from "../../../node/budget/sizes.ts";
import { ThreadBudget } from "../../../node/budget/thread-budget.ts";
import { Sharing } from "../../../node/engine/javascript/sharing.ts";

/** Copies may take 100 MiB, unless the last column has other spare memory. In `events`, "+" is a VU that comes, and "-" is the oldest one that goes. */
for (const [name, sizesMib, expectedVus, events, copies, spareMib = 200] of [
  ["copies that just fit", { a: 20, b: 5 }, 4, "++++", "ab ab ab ab"],
  ["the largest package is shared first", { a: 21, b: 5 }, 4, "++++", "b b b b"],
  ["a single VU never shares", { a: 500 }, 1, "+", "a"],
  ["a VU beyond the plan's shares", { a: 40 }, 2, "+++", "a a none"],
  ["a VU that has gone leaves room for another", { a: 40 }, 2, "++-+-+-+", "a a a a a"],
  ["the largest package is shared first wherever it is listed", { a: 5, b: 21, c: 1 }, 4, "+", "ac"],
  ["a VU that has gone is expected again", { a: 500 }, 1, "+-+", "a a"],
  ["a package that takes no memory is never shared", { a: 500, b: 0 }, 1, "++", "ab b"],
  ["a full machine still has room for 32 MiB", { a: 16 }, 2, "+++", "a a none", 0],
])
  it(name, (t) => {
    t.mock.getter(ThreadBudget.prototype, "spareBytes", () => spareMib * MIB);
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

it("the memory counts from when it is measured, and each shared package is recorded with its reason", (t) => {
  let spareBytes = Infinity;
  t.mock.getter(ThreadBudget.prototype, "spareBytes", () => spareBytes);
  const sharing = Object.assign(new Sharing(["a", "b", "unmeasured"]), { expectedVus: 3 });
  sharing.setSize("a", 40 * MIB);
  sharing.share("b", "second_load");
  spareBytes = 200 * MIB;
  assert.deepEqual(sharing.admit().keys, ["unmeasured"]);
  assert.deepEqual(sharing.unrecorded, [
    { key: "b", reason: "second_load" },
    { key: "a", reason: "memory" },
  ]);
});

it("the copies do not lower their own allowance by the memory that they take", (t) => {
  let spareBytes = 200 * MIB;
  t.mock.getter(ThreadBudget.prototype, "spareBytes", () => spareBytes);
  const sharing = Object.assign(new Sharing(["a"]), { expectedVus: 2 });
  sharing.setSize("a", 40 * MIB);
  spareBytes = 0;
  assert.deepEqual(sharing.admit().keys, ["a"]);
});
