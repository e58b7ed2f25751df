// Tests how a script's `options.ext.loadswarm` is read.

import assert from "node:assert/strict";
import { it } from "node:test";
import { takeOwnOptions, withStartAfter } from "../../../../../node/tools/k6/loader/options/own-options.ts";

const scenarios = { a: {}, b: {}, c: {} };
const read = (loadswarm) => takeOwnOptions({ scenarios, ext: { loadswarm } });

it("leaves what else is under ext, so that only that has no effect", () => {
  assert.deepEqual(read({ renewEvery: "5m" }).rest, { scenarios });
  assert.deepEqual(takeOwnOptions({ ext: { loadswarm: {}, other: 1 } }).rest, { ext: { other: 1 } });
});

it("refuses what would otherwise change the load in silence", () => {
  assert.throws(() => read({ startafter: {} }), /startafter is not an option.*startAfter/);
  assert.throws(() => read({ startAfter: { d: "a" } }), /names the scenario d/);
  assert.throws(() => read({ startAfter: { b: ["a", "d"] } }), /names the scenario d/);
  assert.throws(() => read({ startAfter: { b: 1 } }), /must be the name of a scenario/);
  assert.throws(() => read({ startAfter: "a" }), /must map scenarios/);
  assert.throws(() => read("5m"), /must be an object/);
});

it("keeps the order of the scenarios that a flag has selected, and says which it does not wait for", () => {
  const warnings = [];
  const ordered = withStartAfter({ a: {}, c: {} }, read({ startAfter: { b: "a", c: "b" } }).own, (text) =>
    warnings.push(text),
  );
  assert.deepEqual(ordered, { a: {}, c: { startAfter: ["a"] } });
  assert.deepEqual(warnings, ["scenario c does not wait for b, which is not part of this run"]);
});

it("takes no function for the renewal that a scenario calls", () => {
  assert.deepEqual(
    [read({}).own.mayRenew, takeOwnOptions({ scenarios: { a: { exec: "renew" } } }).own.mayRenew],
    [true, false],
  );
});
