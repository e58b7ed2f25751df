// Tests that lineage ids are unique and that exactly one of two lineages takes precedence.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Lineage } from "../../../node/core/frame.ts";
import { comesFirst, newLineage } from "../../../node/core/membership/lineage.ts";
import { NOW } from "../support.ts";

describe("a new lineage", () => {
  it("has a unique id for each founder and founding, and the given founding time", () => {
    const founded = ["a", "b", "a/1"].flatMap((founder) =>
      [1, 2, 11].map((founding) => newLineage(founder, founding, NOW)),
    );
    assert.equal(new Set(founded.map(({ id }) => id)).size, founded.length);
    for (const { id, bornMs } of founded) assert.deepEqual([/^[0-9a-f]{16}$/.test(id), bornMs], [true, NOW]);
  });
});

describe("the order of lineages", () => {
  const rows: readonly [string, Lineage, Lineage][] = [
    ["puts the older one first, whatever its id", { id: "b", bornMs: 1 }, { id: "a", bornMs: 2 }],
    ["puts the lower id first at equal age", { id: "a", bornMs: 1 }, { id: "b", bornMs: 1 }],
  ];
  for (const [name, first, second] of rows) {
    it(name, () => assert.deepEqual([comesFirst(first, second), comesFirst(second, first)], [true, false]));
  }

  it("does not put a lineage before itself", () => {
    assert.equal(comesFirst({ id: "a", bornMs: 1 }, { id: "a", bornMs: 1 }), false);
  });
});
