// Tests the selectors of `response.json()`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { select } from "../../../../node/tools/k6/runtime/http/gjson.ts";
import { forSeeds } from "../../../support/random.ts";

const SHOP = {
  owner: { first: "Ada", last: "Byron" },
  "opening.hour": 9,
  tills: ["north", "south"],
  grid: [
    [1, 2],
    [3, [4]],
  ],
  items: [
    { sku: "tea", price: 4, tags: ["hot", "leaf"], sale: true },
    { sku: "toast", price: 12, tags: ["hot"], sale: false },
    { sku: "jam", price: 7, tags: [] },
  ],
};

/** Real k6 gives these results. */
const CASES = {
  "owner.last": "Byron",
  "opening\\.hour": 9,
  "till*.1": "south",
  "t?lls.#": 2,
  "tills.2": undefined,
  "tills.length": undefined,
  "owner.constructor": undefined,
  "items.#.sku": ["tea", "toast", "jam"],
  "items.#.sale": [true, false],
  "items.#.tags.#": [2, 1, 0],
  "items.#.sku|1": "toast",
  'items.#(sku=="jam").price': 7,
  "items.#(price>5)#.sku": ["toast", "jam"],
  "items.#(price<=7)#|#": 2,
  "items.#(price>99)#": [],
  "items.#(price>99).sku": undefined,
  'items.#(sku%"t*")#.price': [4, 12],
  'items.#(sku!%"t*").sku': "jam",
  'items.#(tags.#(=="hot"))#.sku': ["tea", "toast"],
  "items.#(sale==true).sku": "tea",
  "items.#(sale==~false)#.sku": ["toast", "jam"],
  "items.#(sale)#.sku": ["tea", "toast"],
  'tills.#(!="north")': "south",
  "tills.@reverse.0": "south",
  "owner.@keys": ["first", "last"],
  "owner|@values": ["Ada", "Byron"],
  "grid.@flatten": [1, 2, 3, [4]],
  'grid.@flatten:{"deep":true}': [1, 2, 3, 4],
  "[owner.first,missing,tills.#]": ["Ada", 2],
  '{owner.first,"count":items.#}': { first: "Ada", count: 3 },
  "@dig:price": [4, 12, 7],
};

test("a selector gives what it gives in k6", () => {
  for (const [path, expected] of Object.entries(CASES)) assert.deepEqual(select(SHOP, path), expected, path);
});

test("no selector throws or changes the data, and an escaped name finds its member", () => {
  const pieces = [...'.|#()[]{}"\\*?@!=<%~,:', "items", "sku", "0", "@reverse", "@group", "@join", "#(", ")#"];
  const before = structuredClone(SHOP);
  forSeeds(3000, (random) => {
    const text = Array.from({ length: random.integer(1, 9) }, () => random.pick(pieces)).join("");
    select(SHOP, text);
    select(SHOP, `items.${text}`);
    assert.equal(select({ [text]: { id: 1 } }, `${text.replace(/\W/g, "\\$&")}.id`), 1, text);
  });
  assert.deepEqual(SHOP, before);
});
