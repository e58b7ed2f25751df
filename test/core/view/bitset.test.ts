// These tests check that bitsets behave like sets of numbers, including at the boundaries of their 32-bit words.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  count,
  emptyBitset,
  fits,
  has,
  hashOf,
  insert,
  insertAll,
  isEmpty,
  isSame,
  isWithin,
  listed,
  EMPTY_BITSET,
  positionsOf,
} from "../../../node/core/view/bitset.ts";
import { forSeeds, type Random } from "../../support/random.ts";

const SIZES = [1, 31, 32, 33, 63, 64, 65, 100];

function some(random: Random, size: number): number[] {
  return Array.from({ length: size }, (_, i) => i).filter(() => random.next() < 0.4);
}

describe("bitsets", () => {
  it("behave like a set of numbers for every view size", () => {
    for (const size of SIZES) {
      forSeeds(20, (random) => {
        const model = new Set(some(random, size));
        const positions = emptyBitset(size);
        for (const one of model) insert(positions, one);
        assert.deepEqual(listed(positions), [...model]);
        assert.equal(count(positions), model.size);
        assert.equal(isEmpty(positions), model.size === 0);
        assert.deepEqual(positions, positionsOf(model, size));
        for (let i = -1; i <= size + 40; i++) assert.equal(has(positions, i), model.has(i), `${i} of ${size}`);
      });
    }
  });

  it("of all positions have a count equal to the view size", () => {
    for (const size of SIZES) assert.equal(count(positionsOf(Array(size).keys(), size)), size);
  });

  it("are united by insertAll, which returns whether anything was added", () => {
    forSeeds(100, (random) => {
      const size = random.pick(SIZES);
      const [one, other] = [some(random, size), some(random, size)];
      const union = positionsOf(one, size);
      const isNew = other.some((position) => !one.includes(position));
      assert.equal(insertAll(union, positionsOf(other, size)), isNew);
      assert.deepEqual(new Set(listed(union)), new Set([...one, ...other]));
      assert.equal(insertAll(union, positionsOf(other, size)), false, "a duplicate changes nothing");
    });
  });

  it("are recognised as subsets by isWithin", () => {
    forSeeds(100, (random) => {
      const [size, sizeB] = [random.pick(SIZES), random.pick(SIZES)];
      const [one, other] = [some(random, size), some(random, sizeB)];
      const isIn = other.every((position) => one.includes(position));
      assert.equal(isWithin(positionsOf(other, sizeB), positionsOf(one, size)), isIn);
    });
  });

  it("ignore inserted positions beyond their length", () => {
    const small = emptyBitset(32);
    assert.equal(insertAll(small, positionsOf([3, 40], 64)), true);
    assert.deepEqual(listed(small), [3]);
    assert.equal(insertAll(small, positionsOf([40], 64)), false);
  });

  const same: readonly [string, number[], number, number[], number, boolean][] = [
    ["trailing zero words are ignored", [1], 32, [1], 96, true],
    ["a bit in the last word of the second set makes a difference", [1], 32, [1, 95], 96, false],
    ["a bit in the last word of the first set makes a difference", [1, 95], 96, [1], 32, false],
    ["empty sets of different lengths are equal", [], 1, [], 65, true],
  ];
  for (const [name, a, sizeA, b, sizeB, expected] of same) {
    const [setA, setB] = [positionsOf(a, sizeA), positionsOf(b, sizeB)];
    it(`are compared as sets: ${name}`, () => assert.equal(isSame(setA, setB), expected));
    it(`are hashed as sets: ${name}`, () => assert.equal(hashOf(setA) === hashOf(setB), expected));
  }

  it("fit a view exactly if all their positions are inside it", () => {
    for (const size of SIZES) {
      for (let position = 0; position < size + 70; position++) {
        assert.equal(fits(positionsOf([position], size + 70), size), position < size, `${position} in ${size}`);
      }
      assert.equal(fits(EMPTY_BITSET, size), true);
    }
  });
});
