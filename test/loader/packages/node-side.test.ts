// Tests which packages get Node, and which stay with a k6 script or an Artillery processor as they did before.

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { describe, it } from "node:test";
import { compileProcessor } from "../../../node/tools/artillery/loader/processor/compile.ts";
import { compileScript } from "../../../node/tools/k6/loader/compile/compile.ts";
import { project } from "../../support/line-client.ts";

const withBrowser = (name, forNode, forBrowsers) => ({
  [`node_modules/${name}/package.json`]: { main: "node.js", browser: "browser.js" },
  [`node_modules/${name}/node.js`]: forNode,
  [`node_modules/${name}/browser.js`]: forBrowsers,
});
const PACKAGES = {
  "node_modules/plain/index.js": "exports.one = 1;",
  "node_modules/lazy/index.js": 'exports.stream = () => require("stream");',
  "node_modules/settings/index.js": 'exports.home = () => require("os").homedir();',
  "node_modules/hasher/index.mjs": 'import { hash } from "node:crypto"; export { hash };',
  "node_modules/hasher/package.json": { exports: { import: "./index.mjs" } },
  "node_modules/drivers/index.js": 'require("net"); exports.oracle = () => require("not-installed");',
  "node_modules/kit/index.js": 'export { measure } from "loadswarm/script"; export { Client } from "line-client";',
  ...withBrowser("chat", 'require("http");', "exports.open = (url) => new WebSocket(url);"),
  ...withBrowser("markup", 'require("http");', "exports.parse = () => 1;"),
  ...withBrowser("axios", 'require("http");', "exports.get = (url) => fetch(url);"),
  "node_modules/sdk/index.js": 'module.exports = require("axios");',
};

const namesOf = (packages) => packages && Object.values(packages.names);
const importing = (name) => project({ "main.js": `import * as all from "${name}"; console.log(all);`, ...PACKAGES });

describe("an import gets Node", () => {
  for (const [name, inScript, inProcessor] of [
    ["plain", undefined, undefined],
    ["lazy", undefined, undefined],
    ["settings", undefined, undefined],
    ["markup", undefined, undefined],
    ["hasher", ["hasher"], undefined],
    ["axios", ["axios"], undefined],
    ["sdk", ["sdk"], undefined],
    ["chat", ["chat"], ["chat"]],
    ["line-client", ["line-client"], ["line-client"]],
    ["drivers", ["drivers"], ["drivers"]],
    ["kit", ["line-client"], ["line-client"]],
    ["os", ["node:os"], ["node:os"]],
    ["node:crypto", ["node:crypto"], undefined],
    ["loadswarm/script", [], []],
  ]) {
    it(`only if it needs it: ${name}`, async () => {
      const file = importing(name);
      const [{ bundle }, processor] = [await compileScript(file), await compileProcessor(file, dirname(file), false)];
      assert.deepEqual([namesOf(bundle.packages), namesOf(processor.packages)], [inScript, inProcessor]);
    });
  }

  it("once the init code has failed for lack of it in one of the package's files", async () => {
    const { bundle } = await compileScript(importing("lazy"), { lackingNode: ["node_modules/lazy/index.js"] });
    assert.deepEqual(namesOf(bundle.packages), ["lazy"]);
  });

  it("in a bundle that is the same in every folder", async () => {
    const [a, b] = await Promise.all([1, 2].map(() => compileScript(importing("line-client"))));
    assert.deepEqual(a.bundle, b.bundle);
    assert.equal(await a.hashSources(), await b.hashSources());
    assert.ok(a.files.some((file) => file.endsWith("line-client/index.js")));
  });

  it("but no file from outside an upload", async () => {
    const outside = project({ "secret.json": "1" });
    const leaking = `require("net"); module.exports = require(${JSON.stringify(outside)});`;
    const file = project({ "main.js": 'require("leak");', "node_modules/leak/index.js": leaking });
    await assert.rejects(compileProcessor(file, dirname(file), true), /only files that were uploaded/);
  });
});

describe("the extensions in package.json", () => {
  const compile = (loadswarm, name = "k6/x/a") =>
    compileScript(
      project({
        "tests/main.js": `import a from "${name}"; export default () => a();`,
        "package.json": { loadswarm },
        "a.ts": 'export default (): string => "from the file";',
      }),
    );

  it("are found above the script, and replace a built-in one", async () => {
    const { bundle, files } = await compile({ extensions: { "k6/x/sse": "./a.ts" } }, "k6/x/sse");
    assert.match(bundle.code, /from the file/);
    assert.deepEqual([bundle.modules, bundle.packages], [[], undefined]);
    assert.ok(files.some((file) => file.endsWith("package.json")));
  });

  it("are shown as the way to supply an unknown one", async () => {
    const { checkExtensions } = await compile({});
    assert.throws(() => checkExtensions(["default"]), { hint: /"extensions": \{"k6\/x\/a": "\.\/a\.ts"\}/ });
  });

  for (const [loadswarm, message] of [
    [[], /"loadswarm" that is not an object/],
    [{ extension: {} }, /unknown key "extension"/],
    [{ extensions: ["./a.ts"] }, /"extensions" that are not an object/],
    [{ extensions: { a: "./a.ts" } }, /"a", which does not begin with k6\/x\//],
    [{ extensions: { "k6/x/a": 1 } }, /gives no file/],
    [{ extensions: { "k6/x/a": "./b.ts" } }, /gives "\.\/b\.ts" for "k6\/x\/a", but there is no such file/],
  ]) {
    it(`are refused as ${JSON.stringify(loadswarm)}`, () =>
      assert.rejects(compile(loadswarm), { code: "PLAN_INVALID", message }));
  }
});
