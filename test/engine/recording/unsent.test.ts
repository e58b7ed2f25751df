// Tests which reads of a variable that stayed with the user stop a test.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Misses } from "../../../node/engine/recording/misses.ts";
import { missWatcher, UNSENT } from "../../../node/engine/recording/unsent.ts";
import { allIfLocal, withUnsent } from "../../../node/loader/options/environment.ts";

const SHELL = {
  SENT: "http://sent",
  TENANT: "blue",
  "my-var": "1",
  SHOP_HOST: "shop",
  BACKEND: "postgres://db",
  HOME: "/home/ann",
  https_proxy: "http://proxy",
  KUBERNETES_SERVICE_HOST: "10.0.0.1",
};
const list = withUnsent({ SENT: SHELL.SENT }, SHELL, { to: ["http://agent"] })[UNSENT];

for (const [name, stoppedReaders] of Object.entries({
  TENANT: ["test"],
  "my-var": ["test"],
  KUBERNETES_SERVICE_HOST: ["test"],
  SHOP_HOST: ["library", "test"],
  BACKEND: ["library", "test"],
  HOME: [],
  https_proxy: [],
  SENT: [],
  NOBODY_HAS_IT: [],
}))
  it(`a read of ${name} stops ${stoppedReaders.join(" and ") || "nobody"}`, () => {
    const reasons = [];
    const onMiss = missWatcher(list, new Misses(), { abort: (reason) => reasons.push(reason) });
    for (const reader of ["library", "test"])
      if (stoppedReaders.includes(reader)) assert.throws(() => onMiss(name, reader), RegExp(`--include-env ${name}$`));
      else onMiss(name, reader);
    assert.equal(reasons.length, stoppedReaders.length);
  });

it("the list shows no name and no value, and does not depend on the order of the variables", () => {
  assert.match(list, /^(@?[\da-f]{10} ?){5}$/);
  const reversed = Object.fromEntries(Object.entries(SHELL).toReversed());
  assert.equal(withUnsent({ SENT: "" }, reversed, { to: ["http://agent"] })[UNSENT], list);
});

it("only a run on this machine without a console gets all variables", () => {
  const places = [{ agents: 1 }, { agents: 1, ui: true }, { agents: 1, to: ["http://agent"] }, {}];
  const counts = places.map((place) => allIfLocal(SHELL, place).length);
  assert.deepEqual(counts, [Object.keys(SHELL).length, 0, 0, 0]);
});
