// Checks generated code, the order and patching of modules, and what the compiler says that a script requires.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { compileScript } from "../../../../../node/tools/k6/loader/compile/compile.ts";
import { Program } from "../../../../../node/tools/k6/runtime/program/program.ts";
import { compile, run, scriptOf, write } from "./harness.ts";

const effectsOf = async (files, options?) => (await run(await compile(files), options)).effects;

describe("code that is made from text", () => {
  it("sees the variables around a direct eval, and the globals of its own VU", async () => {
    const program = await compile({
      "main.js": scriptOf(`const local = 5, Maker = Function, visit = () => http.get(__VU);
        const fill = new Maker("data", "with (data) { return a + __VU; }");
        eval("visit")();
        log([eval("local + __VU"), fill({ a: 1 }), (0, eval)("typeof local + __VU"), fill instanceof Function]);`),
    });
    const runs = await Promise.all([1, 2].map((__VU) => run(program, { globals: { __VU } })));
    assert.deepEqual(runs[0].effects, ["get 1", "end 1", 'log [6,2,"undefined1",true]']);
    assert.deepEqual(runs[1].effects, ["get 2", "end 2", 'log [7,3,"undefined2",true]']);
  });

  it("throws a SyntaxError if a part does not parse on its own", async () => {
    assert.match(
      (await run(await compile({ "main.js": scriptOf(`Function("}, function () {");`) }))).error,
      /SyntaxError/,
    );
  });
});

describe("modules", () => {
  it("are evaluated in the order of the imports, whatever their format", async () => {
    const effects = await effectsOf({
      "main.js": `import "./a.js"; import b from "./b.js"; import "./c.js"; import "./f.js"; export default () => log(b);`,
      "a.js": `log("a"); export {};`,
      "b.js": `log("b"); module.exports = 1;`,
      "c.js": `import "./d.js"; import "./e.js"; log("c");`,
      "d.js": `log("d"); exports.d = 1;`,
      "e.js": `log("e"); export {};`,
      "f.js": `log("f"); exports.f = 1;`,
    });
    assert.deepEqual(effects, [...[..."abdecf"].map((name) => `log "${name}"`), "log 1"]);
  });

  for (const patch of [
    `import http from "k6/http"; const { get } = http; http.get = (url) => get(url + "!");`,
    `const http = require("k6/http"); const { get } = http; http.get = (url) => get(url + "!");`,
    `import http from "k6/http"; for (const m of ["get"]) { const f = http[m]; http[m] = (url) => f(url + "!"); }`,
  ]) {
    it(`see a patch through every kind of import: ${patch}`, async () => {
      const effects = await effectsOf({
        "main.js": `import http, { get } from "k6/http"; import * as all from "k6/http"; import "./patch.js";
          export default () => { http.get(1); get(2); all.get(3); ({ get }).get(4); require("k6/http").get(5); };`,
        "patch.js": patch,
      });
      assert.deepEqual(
        effects,
        ["1!", "2!", "3!", "4!", "5!"].flatMap((url) => [`get ${url}`, `end ${url}`]),
      );
    });
  }

  it("may be required by a pattern that also matches other files", async () => {
    const entry = write({
      "main.js": `const name = "a.js"; const a = require("./" + name); export default () => log(a);`,
      "a.js": "module.exports = 7;",
      "notes.txt": "This is no script.",
    });
    const { bundle } = await compileScript(entry, { required: ["./a.js"] });
    assert.deepEqual((await run(new Program(bundle))).effects, ["log 7"]);
  });
});

it("lets each VU wrap the original of a standard method", async (t) => {
  const { toJSON } = Date.prototype;
  // oxlint-disable-next-line no-extend-native -- This restores what the script replaces.
  t.after(() => Object.defineProperty(Date.prototype, "toJSON", { value: toJSON }));
  const program = await compile({
    "main.js": `const { toJSON } = Date.prototype;
      Date.prototype.toJSON = function () { return toJSON.call(this).slice(0, 4) + "+"; };
      export default () => log([new Date(0), toJSON.call(new Date(0)).length]);`,
  });
  for (let vu = 0; vu < 2; vu++) assert.deepEqual((await run(program)).effects, ['log ["1970+",24]']);
});

describe("a module that agents lack", () => {
  const files = {
    "main.js": `import { browser } from "k6/experimental/browser"; import { count, plain } from "./lib.js";
      export default () => log(plain()); export const db = () => count(); export const ui = () => browser.newPage();`,
    "lib.js": `\nimport sql from "k6/x/ledger"; const db = sql.open("x");
      export const count = () => db.query(); export const plain = () => 1;`,
  };

  it("is refused only for the exports that use it", async () => {
    const { bundle, checkExtensions } = await compileScript(write(files));
    checkExtensions(["default", "ui"]);
    assert.throws(() => checkExtensions(["db"]), { message: /^lib\.js:2:\d+: "k6\/x\/ledger" is an extension/ });
    assert.deepEqual((await run(new Program(bundle))).effects, ["log 1"]);
  });

  it("is refused if the init code calls it for its effect", async () => {
    const script = `import sql from "k6/x/ledger"; sql.prepare(); export default () => {};`;
    const { checkExtensions } = await compileScript(write({ "main.js": script }));
    assert.throws(() => checkExtensions(["default"]), /is an extension/);
  });

  it("throws if it is an earlier browser module and is called", async () => {
    const script = `import { browser } from "k6/experimental/browser"; export default () => browser.newPage();`;
    assert.match((await run(await compile({ "main.js": script }))).error, /Import k6\/browser instead/);
  });
});
