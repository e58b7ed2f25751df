// Tests that the headers of a response do not depend on the responses before it, whose object is reused.

import assert from "node:assert/strict";
import { it } from "node:test";
import { responseHeadersOf } from "../../../../node/tools/k6/runtime/http/headers.ts";
import { forSeeds } from "../../../support/random.ts";

const NAMES = ["date", "Date", "content-length", "set-cookie", "transfer-encoding", "__proto__", "constructor", "1"];
const VALUES = ["", "a", "b", "12", "\xc3\xa4"];

it("a response gets the headers that it would get as the first, and an object of its own", () => {
  forSeeds(500, (random) => {
    const namesOf = () => Array.from({ length: random.integer(0, 4) }, () => random.pick(NAMES));
    let names = namesOf();
    const lists = Array.from({ length: 10 }, () => {
      if (random.next() < 0.2) names = namesOf();
      return names.flatMap((name) => [name, random.next() < 0.7 ? "a" : random.pick(VALUES)]);
    });
    const asFirst = lists.map((list) => {
      responseHeadersOf(["another", ""]);
      return Object.entries(responseHeadersOf(list));
    });
    for (const [i, list] of lists.entries()) {
      for (let times = random.pick([1, 1, 12]); times > 0; times--) {
        const headers = responseHeadersOf(list);
        assert.deepEqual(Object.entries(headers), asFirst[i]);
        Object.assign(headers, { Date: "changed by the script", Added: "too" });
      }
    }
  });
});

it("100 responses that differ in one value have their object built twice", (t) => {
  responseHeadersOf([]);
  // Only building looks for a repeated name.
  const lookups = t.mock.method(Object, "hasOwn").mock;
  for (let i = 0; i < 100; i++) responseHeadersOf(["server", "a", "content-length", String(i)]);
  assert.equal(lookups.callCount(), 2 * 2);
});

it("a list that keeps coming is not compared with an earlier one", () => {
  responseHeadersOf(["date", "earlier"]);
  let reads = 0;
  const list = new Proxy(["date", "later"], { get: (target, key) => ++reads && target[key] });
  for (let i = 0; i < 10; i++) responseHeadersOf(list);
  reads = 0;
  assert.deepEqual([responseHeadersOf(list), reads], [{ Date: "later" }, 0]);
});
