// Tests that each member is queried through exactly one neighbour, the nearest, and never through an avoided member.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ranges, routes } from "../../../node/core/results/routes.ts";
import { emptyBitset, has, insert, listed, positionsOf } from "../../../node/core/view/bitset.ts";
import { forSeeds } from "../../support/random.ts";
import { viewOf } from "./query-network.ts";

const view = (size: number) =>
  viewOf(
    Array.from({ length: size }, (_, i) => `m${1000 + i}`),
    1,
  );
const EMPTY_BITSET = emptyBitset(0);

describe("routes", () => {
  it("assign each queried member to exactly one source", () => {
    forSeeds(50, (random) => {
      const of = view(random.integer(2, 300));
      const ask = positionsOf(
        of.ids.map((_, i) => i).filter((i) => i > 0 && random.next() < 0.7),
        of.size,
      );
      const groups = routes(of, ask, of.neighboursOf(0), positionsOf([0], of.size));
      const asked = [...groups.values()].flatMap((group) => listed(group));
      assert.deepEqual(
        asked.sort((a, b) => a - b),
        listed(ask),
      );
      for (const source of of.neighboursOf(0)) if (has(ask, source)) assert.ok(has(groups.get(source)!, source));
    });
  });

  it("take few hops, with at most one group per link at each hop", () => {
    const of = view(1000);
    let [asking, steps] = [[...of.ids.keys()].slice(1), 0];
    for (let at = 0; asking.length > 0; steps++) {
      const groups = routes(of, positionsOf(asking, of.size), of.neighboursOf(at), positionsOf([at], of.size));
      assert.ok(groups.size <= 10);
      const [next, largest] = [...groups].sort((a, b) => listed(b[1]).length - listed(a[1]).length)[0]!;
      assert.ok(listed(largest).length <= asking.length / 2 || asking.length < 10);
      at = next;
      asking = listed(largest).filter((position) => position !== next);
    }
    assert.ok(steps <= 6, `${steps} steps`);
  });

  it("never pass through an avoided member, but reach it if it is queried itself", () => {
    const of = view(100);
    const avoid = positionsOf([0, ...of.neighboursOf(50)], of.size);
    const sources = of.neighboursOf(0).filter((position) => !has(avoid, position));
    const all = emptyBitset(of.size);
    for (let i = 1; i < of.size; i++) insert(all, i);
    const asked = [...routes(of, all, sources, avoid).values()].flatMap((group) => listed(group));
    assert.ok(!asked.includes(50), "all routes to member 50 are avoided");
    for (const position of of.neighboursOf(50)) assert.ok(position === 0 || asked.includes(position));
  });

  it("do not exist without a source", () => {
    assert.equal(routes(view(5), positionsOf([1, 2], 5), [], EMPTY_BITSET).size, 0);
  });
});

describe("ranges", () => {
  const cases: readonly [number, number, number[]][] = [
    [0, 16, []],
    [1, 16, [1]],
    [16, 16, Array<number>(16).fill(1)],
    [35, 16, [2, 2, 2, 2, 2, 3, 2, 2, 2, 2, 2, 2, 2, 3, 2, 3]],
  ];
  for (const [count, maxGroups, sizes] of cases) {
    it(`of ${count} positions in ${maxGroups} groups contain each position once`, () => {
      const all = Array.from({ length: count }, (_, i) => 3 * i);
      assert.deepEqual(ranges(all, maxGroups).flat(), all);
      assert.deepEqual(
        ranges(all, maxGroups)
          .map((range) => range.length)
          .sort(),
        sizes.toSorted(),
      );
    });
  }
});
