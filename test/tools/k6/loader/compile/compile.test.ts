// Checks how scripts are bundled: their modules, their errors, their globals and the files that they open.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { pathToFileURL } from "node:url";
import { compileScript } from "../../../../../node/tools/k6/loader/compile/compile.ts";
import { download, MAX_MODULE_BYTES } from "../../../../../node/tools/k6/loader/compile/download.ts";
import { isAsyncFunction } from "../../../../../node/tools/k6/runtime/contract.ts";
import { compile, makeVu, run, scriptOf, write } from "./harness.ts";

const effectsOf = async (files, options?) => (await run(await compile(files), options)).effects;

describe("a script's modules", () => {
  it("may be TypeScript, CommonJS, JSON and installed packages, and may block in each other", async () => {
    const entry = write({
      "main.ts": `import { visit } from "./lib/visit.ts"; import * as all from "./lib/visit.ts"; import old from "./old.js";
        import data from "./data.json"; import twice from "twice"; import type { Options } from "k6/options";
        enum Page { Home = "home" }
        export const options: Options = {};
        export default function (): void { visit(Page.Home); all["visit"](data.page); old(twice(2)); }`,
      "lib/visit.ts": `import { get } from "k6/http"; export const visit = <T>(page: T) => get(page);`,
      "old.js": `const { sleep } = require("k6"); exports.default = (seconds) => sleep(seconds);`,
      "data.json": `{ "page": "cart" }`,
      "node_modules/twice/index.js": `module.exports = (x) => 2 * x;`,
    });
    const { bundle, files } = await compileScript(entry);
    assert.deepEqual(bundle.modules, ["k6", "k6/http"]);
    assert.equal(files.length, 5);
    assert.ok(files.includes(join(dirname(entry), "lib/visit.ts")));
    assert.ok(!JSON.stringify(bundle).includes(dirname(entry)), "the bundle does not depend on the folder");
    const { Program } = await import("../../../../../node/tools/k6/runtime/program/program.ts");
    const { effects } = await run(new Program(bundle));
    assert.deepEqual(effects, ["get home", "end home", "get cart", "end cart", "sleep 4", "end 4"]);
  });

  for (const [form, text] of Object.entries({
    "exports.default": `const http = require("k6/http"); exports.default = () => { log(http.get(1).body); };`,
    "module.exports": `#!/usr/bin/env k6\nmodule.exports = function () { log(require("k6/http").get(1).body); };`,
    "a bundler's output": `(() => { const modules = { 1(m) { m.exports = require("k6/http"); } }; const m = {};
      modules[1](m); Object.defineProperty(exports, "default", { enumerable: true, get: () => main });
      function main() { log((0, m.exports.get)(1).body); } })();`,
  })) {
    it(`may be CommonJS with ${form}`, async () => {
      assert.deepEqual(await effectsOf({ "main.js": text, "package.json": `{ "type": "module" }` }), [
        "get 1",
        "end 1",
        'log "1"',
      ]);
    });
  }

  it("may await and sleep at the top level", async () => {
    const effects = await effectsOf({
      "main.js": `import { x } from "./x.js"; import { sleep } from "k6"; sleep(x); export default () => log(x + 1);`,
      "x.js": `export const x = await Promise.resolve(1);`,
    });
    assert.deepEqual(effects, ["sleep 1", "end 1", "log 2"]);
  });

  it("have variables and globals of their own in each VU", async () => {
    const program = await compile({
      "main.js": `let n = 0; globalThis.total = 0; export default () => log([++n, ++total, { __VU }, typeof nothing]);`,
    });
    const vus = [1, 2].map((__VU) => makeVu(program, { globals: { __VU } }));
    for (const { instance } of vus) instance.init();
    for (const { instance } of [vus[0], vus[1], vus[0]]) instance.call(instance.exports.default);
    assert.deepEqual(vus[0].effects, ['log [1,1,{"__VU":1},"undefined"]', 'log [2,2,{"__VU":1},"undefined"]']);
    assert.deepEqual(vus[1].effects, ['log [1,1,{"__VU":2},"undefined"]']);
  });

  it("may add to the standard objects, and change Math and Date for their own VU", async () => {
    const program = await compile({
      "main.js": `Array.prototype.second = function () { return this[1]; }; Math.random = () => __VU;
        Object.defineProperty(Array.prototype, "third", { get() { return this[2]; } });
        if (!String.prototype.trim) String.prototype.trim = () => "";
        export default () => { log([[1, 2].second(), Math.random(), new Date(Date.now()).getTime()]); };
        Date.now = () => __VU * 10;`,
    });
    const runs = await Promise.all([1, 2].map((__VU) => run(program, { globals: { __VU } })));
    delete Array.prototype.second;
    delete Array.prototype.third;
    assert.deepEqual(
      runs.map(({ effects }) => effects[0]),
      ["log [2,1,10]", "log [2,2,20]"],
    );
    assert.ok(Date.now() > 20);
    assert.ok(Math.random() < 1 && Date.now() > 0);
  });

  it("keep the names of functions and classes that clash", async () => {
    const effects = await effectsOf({
      "main.js": `import * as a from "./a.js"; function step() {} class Page {}
        export default () => log([step.name, a.step.name, Page.name, a.Page.name]);`,
      "a.js": `export function step() {} export class Page { static self = Page; }`,
    });
    assert.deepEqual(effects, ['log ["step","step","Page","Page"]']);
  });

  it("open files relative to the module that is being loaded, or to what import.meta.resolve names", async () => {
    const files = {
      "main.js": `import { later, url } from "./lib/a.js"; import "./old/b.js"; open("main.txt"); later(); open("/abs.txt");
        export default () => log(url.endsWith("/lib/x%20y.txt"));`,
      "lib/a.js": `open("./a.txt"); export const url = import.meta.resolve("./x y.txt");
        export function later() { open("later.txt"); open(url); }`,
      "old/b.js": `exports.text = open("../b.txt", "b");`,
    };
    const opened = [];
    const effects = await effectsOf(files, { globals: { open: (...args) => opened.push(args.join(" ")) } });
    assert.deepEqual(opened, ["lib/a.txt", "b.txt b", "main.txt", "later.txt", "lib/x y.txt", "/abs.txt"]);
    assert.deepEqual(effects, ["log true"]);
  });

  it("open files relative to themselves even if their own source map names another folder", async () => {
    const map = { version: 3, sources: ["../src/main.ts"], mappings: "AAAA;AACA" };
    const files = {
      "dist/main.js": `log(open("a.txt"));\nexport default () => null.x;\n//# sourceMappingURL=main.js.map`,
      "dist/main.js.map": JSON.stringify(map),
    };
    const { effects, error } = await run(await compile(files), { globals: { open: (path) => path } });
    assert.equal(effects[0], 'log "a.txt"');
    assert.match(error, /\.\.\/src\/main\.ts:2:/);
  });

  it("may be saved as Windows saves them", async () => {
    const text = `export default () =>\r\n  log("é");`;
    for (const bytes of [Buffer.from(`\ufeff${text}`, "utf16le"), Buffer.from(text, "latin1")]) {
      assert.deepEqual(await effectsOf({ "MAIN.JS": bytes }), ['log "é"']);
    }
  });

  it("may be imported by a file URL", async () => {
    const url = pathToFileURL(write({ "a.js": "export default () => log(1);" }));
    assert.deepEqual(await effectsOf({ "main.js": `export { default } from "${url}";` }), ["log 1"]);
  });

  for (const [line, code, message] of [
    [`import "k6/htp";`, "PLAN_INVALID", /"k6\/htp" is not a supported module/],
    [`import "child_process";`, "PLAN_INVALID", /module child_process is not available/],
    [`import "no-such-package";`, "SCRIPT_FAILED", /cannot be found/],
    [`import "./missing.js";`, "SCRIPT_FAILED", /missing\.js/],
    [`import "http://example.test/a.js";`, "SCRIPT_FAILED", /without TLS/],
    [`const = 1;`, "SCRIPT_FAILED", /Expected identifier/],
    [`exports.f = function () { eval = 1; };`, "SCRIPT_FAILED", /strict mode/],
  ]) {
    it(`are refused with file and line: ${line}`, async () => {
      const compiling = compile({ "main.js": `import "./lib/a.js";`, "lib/a.js": `\n\n${line}` });
      await assert.rejects(compiling, { code, message: /^lib\/a\.js:3:\d+: / });
      await assert.rejects(compiling, { message });
    });
  }

  it("are refused if the script cannot be read", async () => {
    await assert.rejects(compileScript(`${write({ "a.js": "" })}x`), {
      code: "PLAN_UNREADABLE",
      message: /no such file/,
    });
  });
});

describe("an error at run time", () => {
  it("shows the original places, in TypeScript and across modules", async () => {
    const program = await compile({
      "main.ts": `import { pay } from "./lib/pay é.ts";\n\ninterface Unused {}\nexport default function () {\n  pay(1);\n}`,
      "lib/pay é.ts": `import http from "k6/http";\ntype N = number;\nexport function pay(n: N) {\n  log(http.get(n).a.b);\n}`,
    });
    const { error } = await run(program);
    assert.match(error, /^TypeError: Cannot read .*\n {4}at lib\/pay é\.ts:4:21\n {4}at main\.ts:5:\d$/);
    const early = await run(await compile({ "main.js": scriptOf("function pay() {\nnull.x;\nsleep(1);\n}\npay();") }));
    assert.match(early.error, /\n {4}at pay \(main\.js:3:6\)\n {4}at main_default \(main\.js:6:1\)$/);
  });

  for (const [body, expected] of [
    ["nothing;", /^ReferenceError: nothing is not defined\n.*main\.js:2:1/],
    ["log({ ...log }); log([{ ...log }, null.x, 1, 2, 3, 4]);", /main\.js:2:40/],
    ["nothing = 1;", /^ReferenceError: nothing is not defined/],
    ["require('fs');", /"fs" is not available[^]*main\.js:2:1/],
    ["throw 'text';", /^text\n {4}at main\.js:2:1$/],
    ["throw { code: 1 };", /^{"code":1}\n {4}at main\.js:2:1$/],
    ["throw Object.create(null);", /cannot be shown/],
  ]) {
    it(`is described: ${body}`, async () => {
      assert.match((await run(await compile({ "main.js": scriptOf(body) }))).error, expected);
    });
  }
});

describe("an instance", () => {
  it("leaves functions as they are if no blocking function can reach them", async () => {
    const program = await compile({
      "main.js": `${scriptOf(`const visit = (n) => http.get(apply(String, n)); [1].forEach(visit);
        group("g", () => check(visit(2), { ok: () => visit(3) }));`)} export const apply = (f, x) => f(x);`,
    });
    const { instance } = makeVu(program);
    instance.init();
    assert.equal(String(instance.exports.apply), "(f, x) => f(x)");
  });

  it("stays synchronous while no callback of check or group blocks", async () => {
    const body = `const page = { load: () => http.get(1), ok: () => true };
      return group("g", () => check(1, { a: page.ok, b: () => page.ok() }));`;
    const { instance } = makeVu(await compile({ "main.js": scriptOf(body) }));
    assert.equal(instance.init(), undefined);
    assert.equal(instance.call(instance.exports.default), true);
    assert.equal(instance.idle(), undefined);
  });

  it("holds up a timer's callback until the blocking code has returned, but not other VUs", async () => {
    const program = await compile({
      "main.js": `${scriptOf("sleep(1); sleep(2);")} export const timer = () => log("timer");`,
    });
    const [vu, other] = [makeVu(program), makeVu(program)];
    for (const { instance } of [vu, other]) instance.init();
    const calls = [vu.instance.call(vu.instance.exports.default), vu.instance.call(vu.instance.exports.timer)];
    other.instance.call(other.instance.exports.timer);
    assert.deepEqual(other.effects, ['log "timer"']);
    await Promise.all(calls);
    assert.deepEqual(vu.effects, ["sleep 1", "end 1", "sleep 2", "end 2", 'log "timer"']);
  });

  for (const body of [
    `try { sleep(1); stop(); } catch { log("catch"); } finally { log("finally"); }`,
    `(async () => { sleep(1); stop(); })().catch(log); log("caller");`,
    `// async\n await Promise.resolve().then(() => { sleep(1); stop(); }).catch(log); log("after");`,
  ]) {
    it(`runs no more of the script once it is halted: ${body}`, async () => {
      const stopped = Promise.withResolvers();
      const stop = () => {
        stopped.resolve();
        throw instance.halt(new Error("stopped"));
      };
      const { instance, effects } = makeVu(await compile({ "main.js": scriptOf(body) }), { globals: { stop } });
      instance.init();
      instance.call(instance.exports.default).catch(() => {});
      await stopped.promise;
      await new Promise(setImmediate);
      assert.deepEqual(effects, ["sleep 1", "end 1"]);
    });
  }

  it("tells the user's async functions from those that block", async () => {
    const { instance } = makeVu(
      await compile({ "main.js": `${scriptOf("sleep(1);")} export const own = async () => 1;` }),
    );
    instance.init();
    assert.deepEqual([instance.exports.default, instance.exports.own].map(isAsyncFunction), [false, true]);
  });
});

describe("a module at a URL", () => {
  const requested = [];
  const server = createServer((request, response) => {
    requested.push(request.url);
    if (request.url === "/latest.js") response.writeHead(302, { location: "/v2/index.js" }).end();
    else if (request.url === "/v2/index.js") response.end(`export { visit } from "./visit.ts";`);
    else if (request.url === "/v2/visit.ts")
      response.end(`import { get } from "k6/http";\nexport const visit = (x: 1) => get(x).a.b;`);
    else if (request.url === "/local.js") response.end(`import "${pathToFileURL(write({ "a.js": "" }))}";`);
    else if (request.url === "/large.js") response.end(Buffer.alloc(MAX_MODULE_BYTES + 1, " "));
    else if (request.url !== "/slow.js") response.writeHead(404).end();
  });
  let origin;
  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    origin = `http://127.0.0.1:${server.address().port}`;
  });
  after(() => server.close().closeAllConnections());

  it("is downloaded with its relative imports", async () => {
    const { effects, error } = await run(
      await compile({ "main.js": `import { visit } from "${origin}/latest.js"; export default () => visit(1);` }),
    );
    assert.deepEqual(requested, ["/latest.js", "/v2/index.js", "/v2/visit.ts"]);
    assert.deepEqual(effects.slice(0, 2), ["get 1", "end 1"]);
    assert.ok(error.includes(`${origin}/v2/visit.ts:2:`), error);
  });

  it("cannot import a local file", async () => {
    await assert.rejects(compile({ "main.js": `import "${origin}/local.js";` }), {
      message: /local\.js:1:.*cannot be found/,
    });
  });

  it("is refused if it is missing, too large, too slow or out of reach", async () => {
    const importing = (url) => compile({ "main.js": `\nimport "${url}";` });
    await assert.rejects(importing(`${origin}/no.js`), { message: /^main\.js:2:8: .*the server answered 404/ });
    await assert.rejects(importing(`${origin}/large.js`), { message: /larger than 16 MiB/ });
    await assert.rejects(download(`${origin}/slow.js`, 50), { message: /did not arrive within/ });
    const closed = createServer();
    await once(closed.listen(0, "127.0.0.1"), "listening");
    const { port } = closed.address();
    await once(closed.close(), "close");
    await assert.rejects(importing(`https://127.0.0.1:${port}/a.js`), {
      message: /cannot be reached \(ECONNREFUSED\)/,
      hint: /save the module/,
    });
  });
});

describe("a mistake that k6 meets only when the code runs", { concurrency: 4 }, () => {
  const files = { "ok.js": "export let a = 1;", "broken.js": "\nlet = = 1;", "imports.js": `import "./absent.js";` };
  for (const [mistake, error] of [
    [`const é = 1; é++; [é] = [2];`, /^TypeError: Assignment to constant/],
    [`a = 2;`, /^TypeError: Assignment to constant/],
    [`all.a = 2;`, /^TypeError: Assignment to constant/],
    [`import("./ok.js");`, /^TypeError: import\(\) is not supported/],
    [`require("./absent.js");`, /absent\.js" is not available/],
    [`require("k6/absent");`, /k6\/absent" is not available/],
    [`require("./broken.js");`, /^SyntaxError: broken\.js:2:7: /],
    [`require("./imports.js");`, /^SyntaxError: imports\.js:1:8: /],
  ]) {
    it(`throws only then: ${mistake}`, async () => {
      const main = `import { a } from "./ok.js"; import * as all from "./ok.js";
        function wrong() { ${mistake} }
        export default function () { log(a); wrong(); }`;
      const ran = await run(await compile({ "main.js": main, ...files }));
      assert.equal(ran.effects[0], "log 1");
      assert.match(ran.error, error);
    });
  }
});
