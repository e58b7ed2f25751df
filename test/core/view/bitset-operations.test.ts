// These tests cover the complement of a bitset.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complement, listed, EMPTY_BITSET, positionsOf } from "../../../node/core/view/bitset.ts";

describe("the complement", () => {
  for (const size of [0, 1, 31, 32, 33, 64, 65]) {
    const all = Array.from({ length: size }, (_, i) => i);

    it(`in a view of ${size} holds all other positions and none beyond the view`, () => {
      assert.deepEqual(listed(complement(EMPTY_BITSET, size)), all);
      assert.deepEqual(listed(complement(positionsOf(all, size), size)), []);
      const odd = all.filter((one) => one % 2 === 1);
      assert.deepEqual(
        listed(complement(positionsOf(odd, size), size)),
        all.filter((one) => one % 2 === 0),
      );
    });

    it(`in a view of ${size} overwrites the set that it is given`, () => {
      const set = positionsOf(all, size);
      assert.equal(complement(positionsOf(all, size), size, set), set);
      assert.deepEqual(listed(set), []);
    });
  }
});
