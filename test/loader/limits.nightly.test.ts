// Tests that a test which is too large or too deeply nested is refused with one diagnostic.

import assert from "node:assert/strict";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { MAX_NESTING, tooDeepAt } from "../../node/common/code-limits.ts";
import { load } from "../../node/loader/load.ts";
import { pack } from "../../node/tools/k6/loader/archive.ts";
import "../../node/tools/table.ts";
import { temporaryFolder } from "../support/cli.ts";

const folder = temporaryFolder();
/** The file is filled up with zero bytes, which take no room on the disk. */
function file(name, content, sizeMiB = 0) {
  writeFileSync(join(folder, name), content);
  if (sizeMiB > 0) truncateSync(join(folder, name), sizeMiB * 2 ** 20);
  return join(folder, name);
}
const nested = (depth) => "[".repeat(depth) + "]".repeat(depth);
const script = (text) => `${text}\nexport default function () {}\n`;
const artillery = (processor) =>
  `config: { target: "http://127.0.0.1:1", processor: ./${processor} }\nscenarios: [{ flow: [{ get: { url: / } }] }]`;
const archive = (text, options = {}) =>
  pack({ entry: "/a.js", script: Buffer.from(text), options, env: {}, files: new Map() }, "2.2.0");

const DEEP = nested(3000);
const COMMENT = `//${" ".repeat(70_000)}`;
file("deep.json", DEEP);
file("deep.cjs", `\nexports.a = ${DEEP}`);
file("large.json", "{}", 65);
for (const name of ["half.js", "other-half.js"]) file(name, Buffer.alloc(33 * 2 ** 20, " "));
file("json.cjs", 'exports.a = require("./deep.json");');
file("large.cjs", 'exports.a = require("./large.json");');

describe("a test beyond a limit gets one diagnostic", async () => {
  const [yaml, code, size] = [/nested more than 32 levels/, /nested more than 1000 levels/, /more than 64 MiB/];
  const inMetadata = await archive(script(""), { ext: JSON.parse(nested(1001)) });
  for (const [what, source, said, place] of [
    ["a deep plan in YAML", file("a.yaml", `${"- ".repeat(3000)}a`), yaml],
    ["a deep plan in JSON", file("a.json", `${'{"a":'.repeat(3000)}1${"}".repeat(3000)}`), yaml],
    ["a large plan", file("b.yaml", `#${" ".repeat(2 ** 20)}`), /larger than 1048576 bytes/],
    ["a deep Artillery file", file("a.yml", `config: {}\nscenarios: ${DEEP}`), yaml],
    ["a deep script", file("a.js", script(`\nconst a = ${DEEP}`)), code, /a\.js:2:1011$/],
    ["a deep import", file("b.js", script('import "./deep.json"')), code, /deep\.json:1:1001$/],
    ["a large script", file("c.js", COMMENT, 300), size],
    ["a large import", file("d.js", script('import "./large.json"')), size],
    ["imports that are large together", file("e.js", script('import "./half.js"; import "./other-half.js"')), size],
    ["a deep script in an archive", file("a.tar", await archive(script(DEEP))), code],
    ["deep options in an archive", file("b.tar", inMetadata), code],
    ["a deep processor", file("b.yml", artillery("deep.cjs")), code, /deep\.cjs:2:1013$/],
    ["a deep import of a processor", file("c.yml", artillery("json.cjs")), code],
    ["a large import of a processor", file("d.yml", artillery("large.cjs")), size],
    ["a large locustfile", file("a.py", `#${" ".repeat(70_000)}`, 300), size],
  ])
    it(what, async () => {
      const { ok, diagnostics, cause } = await load(source, {});
      assert.deepEqual([ok, diagnostics.length], [false, 1]);
      const [{ message, file, line, column }] = diagnostics;
      assert.match(message, said);
      assert.notEqual(cause.hint, "");
      if (place) assert.match(`${file}:${line}:${column}`, place);
    });
});

it("loads a script that is nested as deeply as a generated validator", async () => {
  const text = script(`function check(a) { ${"if (a) { ".repeat(500)}${"}".repeat(500)} }`);
  assert.equal((await load(file("valid.js", text), {})).ok, true);
});

it("counts only the brackets of code, in any mix of texts, comments and patterns", () => {
  const parts = [
    '"(\\"["',
    "'{\\''",
    "`(${[`{`]}\\`[`",
    "/[(/]\\(/",
    "/* ( \n */ 1",
    "1 // '(\n",
    "(a) / [b] / 2",
    '"\\\n("',
  ];
  let seed = 1;
  const pick = () => parts[(seed = (seed * 48_271) % 2_147_483_647) % parts.length];
  for (let round = 0; round < 20; round++) {
    const before = Array.from({ length: MAX_NESTING - 2 }, () => `[${pick()}, `).join("");
    assert.equal(tooDeepAt(`${before}[[`), null);
    assert.equal(tooDeepAt(`${before}[[[`), before.length + 2);
  }
});
