// Tests that a Bag holds exactly the items that were added and not removed, in any order of operations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Bag, type Bagged } from "../../node/common/bag.ts";
import { forSeeds } from "../support/random.ts";

test("a bag holds the same items as a Set, and each item's index shows whether it is in the bag", () => {
  forSeeds(200, (random) => {
    const items: Bagged[] = Array.from({ length: 20 }, () => ({ bagIndex: -1 }));
    const bag = new Bag<Bagged>();
    const set = new Set<Bagged>();
    for (let i = 0; i < 200; i++) {
      const item = random.pick(items);
      if (set.has(item) || random.next() < 0.2) assert.equal(bag.delete(item), set.delete(item));
      else {
        bag.add(item);
        set.add(item);
      }
      assert.equal(bag.size, set.size);
      assert.deepEqual(new Set(bag.all()), set);
      assert.ok(items.every((each) => each.bagIndex >= 0 === set.has(each)));
    }
  });
});

test("items can be removed while iterating over the bag", () => {
  const bag = new Bag<Bagged>();
  for (let i = 0; i < 5; i++) bag.add({ bagIndex: -1 });
  let seen = 0;
  for (const item of bag.all()) {
    seen++;
    bag.delete(item);
  }
  assert.deepEqual([seen, bag.size], [5, 0]);
});
