// Tests that a partial aggregate accepts each part whole or not at all, and never counts a member twice.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Part } from "../../../node/core/frame.ts";
import { PartialAggregate, MAX_APART } from "../../../node/core/results/partial-aggregate.ts";
import { EMPTY_BITSET, positionsOf } from "../../../node/core/view/bitset.ts";
import { point, scenarioTotals, totals } from "../support.ts";

const SIZE = 40;
const set = (...positions: number[]) => positionsOf(positions, SIZE);

function part(more: Partial<Part> = {}): Part {
  return {
    heard: set(2, 3, 4),
    reported: set(2, 3),
    done: set(3),
    failed: set(5),
    totals: totals({ scenarios: [scenarioTotals({ started: 20 })] }),
    intervals: [{ ...point(0, 20), agents: 2 }],
    isStale: false,
    atMs: 7,
    ...more,
  };
}

/** Returns an aggregate that holds the member at position 1, which started 5 iterations. */
function collected(): PartialAggregate {
  const one = new PartialAggregate(SIZE);
  const own = {
    totals: totals({ scenarios: [scenarioTotals({ started: 5 })] }),
    points: [point(0, 5)],
    isStale: false,
    isDone: true,
    atMs: 5,
  };
  one.addOwn(1, own);
  return one;
}

describe("a part", () => {
  it("is added to the existing aggregate", () => {
    const one = collected();
    assert.equal(one.add(part(), set(2, 3, 4, 5)), true);
    assert.deepEqual(
      [one.heard, one.reported, one.done, one.failed],
      [set(1, 2, 3, 4), set(1, 2, 3), set(1, 3), set(5)],
    );
    assert.deepEqual([one.totals.scenarios[0]!.started, one.atMs], [25, 7]);
    assert.deepEqual(
      one.intervals.map(({ started, agents }) => [started, agents]),
      [[25, 3]],
    );
  });

  it("that is stale makes the whole aggregate stale", () => {
    const one = collected();
    one.add(part({ isStale: true }), set(2, 3, 4));
    one.add(part({ heard: set(6), reported: EMPTY_BITSET, done: EMPTY_BITSET }), set(6));
    assert.equal(one.isStale, true);
  });

  const refused: readonly [string, Partial<Part>, number[]][] = [
    ["with members that were not queried", {}, [2, 3]],
    ["with a member that is already included", { heard: set(1, 2), reported: set(1) }, [1, 2]],
    ["with reports of members that did not respond", { reported: set(2, 7) }, [2, 3, 4, 7]],
    ["in which a member is done without a report", { done: set(4) }, [2, 3, 4]],
    ["with positions beyond the view", { failed: positionsOf([SIZE], SIZE + 1) }, [2, 3, 4]],
  ];
  for (const [name, more, asked] of refused) {
    it(`${name} is rejected entirely`, () => {
      const one = collected();
      assert.equal(one.add(part(more), set(...asked)), false);
      assert.deepEqual(one, collected());
    });
  }
});

describe("when members are queried twice", () => {
  /** Each member starts 2^position iterations, so the bits of a sum show which members it includes. */
  const startedBy = (members: readonly number[]) => members.reduce((sum, one) => sum + 2 ** one, 0);
  const partOf = (members: readonly number[]): Part => {
    const all = set(...members);
    return part({
      heard: all,
      reported: all,
      done: all,
      totals: totals({ scenarios: [scenarioTotals({ started: startedBy(members) })] }),
    });
  };
  const rows: readonly [string, number[][], number[]][] = [
    ["a larger part replaces smaller ones", [[2], [3], [9], [2, 3, 4]], [2, 3, 4, 9]],
    [
      "a member that was only in a replaced part is missing again",
      [
        [2, 9],
        [2, 3, 4],
      ],
      [2, 3, 4],
    ],
    ["a displaced member is accepted when its results arrive again", [[2, 9], [2, 3, 4], [9]], [2, 3, 4, 9]],
    ["a part does not replace parts that together are as large", [[2, 9], [3], [2, 3, 4]], [2, 3, 9]],
    ["a part replaces nothing if one of its members is already summed", [[2], [1, 2, 3, 4]], [2]],
  ];
  for (const [name, parts, kept] of rows) {
    it(name, () => {
      const one = collected();
      one.keepApart();
      for (const members of parts) one.add(partOf(members), set(...members));
      one.settle();
      for (const members of [one.heard, one.reported, one.done]) assert.deepEqual(members, set(1, ...kept));
      assert.equal(one.totals.scenarios[0]!.started, 5 + startedBy(kept));
    });
  }

  it("a displaced member stays missing after a response without its results", () => {
    const one = collected();
    one.keepApart();
    for (const members of [
      [2, 9],
      [2, 3, 4],
    ])
      one.add(partOf(members), set(...members));
    one.add(part({ heard: set(9), reported: EMPTY_BITSET, done: EMPTY_BITSET }), set(9));
    assert.deepEqual(one.heard, set(1, 2, 3, 4));
  });

  it("at most MAX_APART parts are kept separate", () => {
    const size = MAX_APART + 1;
    const one = new PartialAggregate(size);
    one.keepApart();
    for (let position = 0; position < size; position++) {
      const heard = positionsOf([position], size);
      one.add(part({ heard, reported: heard, done: EMPTY_BITSET }), heard);
    }
    assert.equal(one.totals.scenarios[0]!.started, 20);
    one.settle();
    assert.equal(one.totals.scenarios[0]!.started, 20 * size);
  });
});
