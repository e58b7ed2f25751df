// Checks the ways in which the compiler saves time, and that the bundle of `agent --publish` does without them.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { it } from "node:test";
import { compileScript } from "../../../../../node/tools/k6/loader/compile/compile.ts";
import { LazyFields } from "../../../../../node/tools/k6/runtime/contract.ts";
import { compile, write } from "./harness.ts";

const SCRIPT = `import http from "k6/http";
function* pages() { yield http.get("a"); }
function visit(first = http.get("b"), { x, ...rest } = {}) { for (const page of pages()) console.log({ ...page, rest }); }
export default () => visit();`;

async function exportsOf(script, options) {
  const instance = (await compile({ "main.js": script }, options)).instantiate({ globals: {}, require: () => ({}) });
  await instance.init();
  return instance.exports;
}

it("gives agents that publish a script the bundle of release 0.6", async () => {
  const { bundle } = await compileScript(write({ "main.js": SCRIPT }), { mustRepeat: true });
  assert.equal(hash("sha256", JSON.stringify(bundle)).slice(0, 16), "ee98114a01b7a953");
});

for (const mustRepeat of [false, true])
  it(`copies lazy fields in a spread and a rest, with mustRepeat: ${mustRepeat}`, async () => {
    class Lazy extends LazyFields {
      listFields() {
        this.field = 1;
      }
    }
    const { copy } = await exportsOf("export const copy = (a, { ...b }) => [{ ...a }, b];", { mustRepeat });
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
