// Tests the plan that agents make of the script of their `--publish`: how it is compiled, and what identifies it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { withoutCode } from "../../../../node/plan/script-settings.ts";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { loadScript } from "../../../../node/tools/k6/loader/load-script.ts";
import { Program } from "../../../../node/tools/k6/runtime/program/program.ts";
import "../../../../node/tools/table.ts";
import { run, runPlainly, scriptOf, write } from "./compile/harness.ts";

for (const [what, code] of Object.entries({
  "a loop over a comma expression takes its last value": 'for (const x of ("ab", g())) log(x);',
  "Array.from maps each item before it takes the next": "log(Array.from(g(), (x) => log(x)));",
  "a template in a loop's variable keeps its line break": "for (const { a = `1\n2` } of g()) log(a);",
  "yield* waits for an iterator that is no generator": `
    const wrap = (it) => ({ [Symbol.iterator]: () => ({ next: (x) => it.next(x) }) });
    function* inner() { yield 0; return http.get(3).body; }
    function* outer() { log(yield* wrap(inner())); }
    log([...outer()]);`,
}))
  it(what, async () => {
    const body = `function* g() { yield http.get(1).body; yield http.get(2).body; }\n${code}`;
    const context = { env: {}, warn() {}, log() {} };
    const { document, blobs } = await loadScript(write({ "main.js": scriptOf(body) }), {}, context, {
      mustRepeat: true,
    });
    const bundle = JSON.parse(Buffer.from(blobs.get(withoutCode(document).code.sha256)).toString());
    assert.deepEqual((await run(new Program(bundle))).effects, await runPlainly(body));
  });

it("the hash of the sources follows each file and download, but not the folder", async () => {
  const hashOf = async ({ main = "", lib = "", remote = "" }) => {
    const files = { "main.js": `import "./lib.js"; import "https://a.test/b.js"; ${main}`, "lib.js": lib };
    return (await compileScript(write(files), { fetchUrl: async (url) => ({ url, text: remote }) })).hashSources();
  };
  const [first, ...others] = await Promise.all([{}, {}, { main: "1" }, { lib: "1" }, { remote: "1" }].map(hashOf));
  assert.deepEqual(
    others.map((hash) => hash === first),
    [true, false, false, false],
  );
  // Agents of the next release must find the same value.
  assert.equal(first.slice(0, 16), "6eb4698753eccca6");
});
