// Tests which results of a renewal may replace the one before.

import assert from "node:assert/strict";
import { it } from "node:test";
import { whyNotRenewed } from "../../../node/engine/session/renewed-value.ts";
import { forSeeds } from "../../support/random.ts";

const LOST = [
  [{ token: "a" }, {}, /lacks token/],
  [{ token: "a" }, { token: null }, /lacks token/],
  [{ token: "a" }, { token: "" }, /lacks token/],
  [{ token: "a" }, { token: { error: "down" } }, /lacks token/],
  [{ token: "a" }, { token: false }, /lacks token/],
  [
    { headers: { authorization: "Bearer a" } },
    { headers: { authorization: "Bearer undefined" } },
    /headers\.authorization/,
  ],
  [{ cookie: "session=a" }, { cookie: "session=null" }, /lacks cookie/],
  [{ users: [{ token: "a" }, { token: "b" }] }, { users: [{ token: "c" }, {}] }, /lacks users\[\]\.token/],
  [{ constructor: "a" }, {}, /lacks constructor/],
  ["a", null, /returned nothing/],
  [{ token: "a" }, "<html>", /another type/],
];

for (const [before, after, message] of LOST)
  it(`refuses ${JSON.stringify(after)} after ${JSON.stringify(before)}`, () =>
    assert.match(whyNotRenewed(before, after), message));

const KEPT = [
  [null, null],
  [{ pending: ["a"] }, { pending: [] }],
  [undefined, { token: "a" }],
  [{ id: 1, next: null, note: "" }, { id: "2" }],
  [
    { count: 5, isNew: true },
    { count: 0, isNew: false, more: 1 },
  ],
  [{ items: [{ id: 1, tag: "a" }, { id: 2 }] }, { items: [{ id: 3 }] }],
  [{ token: "a" }, { token: "annull" }],
];

for (const [before, after] of KEPT)
  it(`takes ${JSON.stringify(after)} after ${JSON.stringify(before)}`, () =>
    assert.equal(whyNotRenewed(before, after), null));

it("takes any document in place of itself, and refuses any nest of maps without one of its values", () =>
  forSeeds(200, (random) => {
    const draw = (depth, withLists) => {
      if (depth === 0) return random.pick(withLists ? ["a", 0, true, null, ""] : ["a", 0, true]);
      const values = Array.from({ length: random.pick([1, 2, 3]) }, () => draw(random.pick([0, depth - 1]), withLists));
      return withLists && random.pick([true, false]) ? values : { ...values };
    };
    const document = draw(4, true);
    assert.equal(whyNotRenewed(document, structuredClone(document)), null);
    const nest = draw(4, false);
    const copy = structuredClone(nest);
    let [map, key] = [copy, random.pick(Object.keys(copy))];
    while (typeof map[key] === "object") {
      map = map[key];
      key = random.pick(Object.keys(map));
    }
    delete map[key];
    assert.notEqual(whyNotRenewed(nest, copy), null);
  }));
