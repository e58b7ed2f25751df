// Checks the ways in which the compiler saves time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LazyFields } from "../../../../../node/tools/k6/runtime/contract.ts";
import { compile } from "./harness.ts";

async function exportsOf(script) {
  const instance = (await compile({ "main.js": script })).instantiate({ globals: {}, require: () => ({}) });
  await instance.init();
  return instance.exports;
}

it("copies lazy fields in a spread and a rest", async () => {
  class Lazy extends LazyFields {
    listFields() {
      this.field = 1;
    }
  }
  const { copy } = await exportsOf("export const copy = (a, { ...b }) => [{ ...a }, b];");
  assert.deepEqual(copy(new Lazy(), new Lazy()), [{ field: 1 }, { field: 1 }]);
});

it("follows a value through thousands of functions", async () => {
  const chain = Array.from(
    { length: 6000 },
    (_, i) => `function step${i}(value) { return value && step${i + 1}(value); }`,
  );
  const { step6000 } = await exportsOf(`${chain.join("\n")} export function step6000(value) { return { ...value }; }`);
  assert.deepEqual(step6000({ a: 1 }), { a: 1 });
});
