// Checks that a bundle, compiled or made by hand, does not get hold of the real global object or of `process`.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { it } from "node:test";
import { Program } from "../../../../node/tools/k6/runtime/program/program.ts";
import { compile, run, scriptOf } from "../loader/compile/harness.ts";

const handMade = (code) => ({ format: 1, code, map: "", modules: [] });

it("hides Node's globals from a compiled script", async () => {
  const names = "process fetch Buffer WebAssembly SharedArrayBuffer WebSocket navigator".split(" ");
  const tests = names.flatMap((name) => [name, `globalThis.${name}`, `Function("return this")().${name}`]);
  const { effects } = await run(
    await compile({ "main.js": scriptOf(`log([${tests.map((each) => `typeof ${each}`)}]);`) }),
  );
  assert.deepEqual(effects, [`log ${JSON.stringify(tests.map(() => "undefined"))}`]);
});

it("hides Node's globals from code that a script makes from text", async () => {
  const makers = ["eval(text)", "(0, eval)(text)", "globalThis.eval(text)", 'new Function("return " + text)()'];
  const body = `const text = "typeof process + typeof fetch"; log([${makers}]);`;
  const { effects } = await run(await compile({ "main.js": scriptOf(body) }));
  assert.deepEqual(effects, [`log ${JSON.stringify(makers.map(() => "undefinedundefined"))}`]);
});

it("refuses a bundle that closes the function around it", () => {
  assert.throws(() => new Program(handMade("}, function () { return () => this")), SyntaxError);
  assert.throws(() => new Program(handMade("return 1;")), /not a compiled script/);
});

it("gives a hand-made bundle nothing of the process, under the flags of a sandbox", () => {
  const attempts = [
    "process",
    "fetch",
    "require",
    "globalThis",
    "scope.process",
    "(function () { return this; })()",
    "valueOf()",
    "__proto__",
    "arguments.callee.caller",
    "$.globals(true).process",
    "(Error.prepareStackTrace = () => 'hooked', new Error().stack === 'hooked' || undefined)",
    "(Object.prototype.__defineGetter__('absent', function () { seen = this; }), $.import('read'), seen)",
    "(Function.prototype.call = function (self) { seen = self; }, $.import('call'), seen)",
    "(Reflect.apply = (_, self) => { seen = self; }, $.import('apply'), seen)",
  ];
  const code = `return function ($) { let seen; const found = [];
    ${attempts.map((each, i) => `try { if (${each} !== undefined) found.push(${i}); } catch {}`).join("\n")}
    $.exports = { found, imported: import("node:fs").then(() => "imported", () => "refused") }; }`;
  const host = `import { Program } from "${new URL("../../../../node/tools/k6/runtime/program/program.ts", import.meta.url)}";
    const uses = { read: () => [process.absent, globalThis.absent], call: () => isNaN.call(process), apply: () => Reflect.apply(isNaN, process, []) };
    const instance = new Program(${JSON.stringify(handMade(code))}).instantiate({ require: (name) => void uses[name](), globals: {} });
    instance.init();
    console.log(JSON.stringify([instance.exports.found, await instance.exports.imported]));`;
  const flags = ["--permission", "--allow-fs-read=*", "--no-warnings"];
  const output = execFileSync(process.execPath, [...flags, "--input-type=module"], { input: host, encoding: "utf8" });
  const [found, imported] = JSON.parse(output);
  assert.deepEqual(
    found.map((i) => attempts[i]),
    [],
  );
  assert.equal(imported, "refused");
});
