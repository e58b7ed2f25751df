// Lineages: names that nobody gives twice, and one of two that goes on.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Lineage } from "../../../node/core/frame.ts";
import { comesFirst, newLineage } from "../../../node/core/membership/lineage.ts";
import { NOW } from "../support.ts";

describe("a new lineage", () => {
  it("has a name of its own, whoever founds it and however often, and the age that it is given", () => {
    const founded = ["a", "b", "a/1"].flatMap((founder) =>
      [1, 2, 11].map((founding) => newLineage(founder, founding, NOW)),
    );
    assert.equal(new Set(founded.map(({ id }) => id)).size, founded.length);
    for (const { id, bornMs } of founded) assert.deepEqual([/^[0-9a-f]{16}$/.test(id), bornMs], [true, NOW]);
  });
});

describe("of two lineages", () => {
  const rows: readonly [string, Lineage, Lineage][] = [
    ["the older one goes on, whatever its name", { id: "b", bornMs: 1 }, { id: "a", bornMs: 2 }],
    ["as old as each other that with the lower name", { id: "a", bornMs: 1 }, { id: "b", bornMs: 1 }],
  ];
  for (const [name, first, second] of rows) {
    it(name, () => assert.deepEqual([comesFirst(first, second), comesFirst(second, first)], [true, false]));
  }

  it("none comes before itself", () => {
    assert.equal(comesFirst({ id: "a", bornMs: 1 }, { id: "a", bornMs: 1 }), false);
  });
});
