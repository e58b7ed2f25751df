// Tests the loader's one public function: what it recognises, and that it answers with data.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { cli } from "../../node/cli/cli.ts";
import { load } from "../../node/loader/load.ts";
import { FakeIo, runCli } from "../cli/fake-io.ts";
import { temporaryFolder } from "../support/cli.ts";

const folder = temporaryFolder();
function file(name, content) {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}
const planOf = (flow) =>
  `name: p\ntarget: http://127.0.0.1:1\nscenarios:\n  s:\n    executor: constant-vus\n    vus: 1\n    duration: 1s\n    flow:\n${flow}`;

describe("a file that cannot run gets one sentence", () => {
  const har = JSON.stringify({ log: { entries: [{ response: "x".repeat(2e6) }] } });
  for (const [what, name, content, said] of [
    ["a HAR file that is larger than a plan may be", "visit.json", har, /HAR recording.*loadswarm convert/],
    ["a HAR file in UTF-16", "utf16.json", Buffer.from('\ufeff{ "log": {} }', "utf16le"), /HAR recording/],
    ["Gatling in Java", "Shop.java", "package a;\nimport static io.gatling.javaapi.core.CoreDsl.*;", /Gatling/],
    ["Gatling in JavaScript", "shop.js", 'import {\n  simulation,\n} from "@gatling.io/core";', /Gatling/],
    ["Postman", "shop.json", '{ "info": { "_postman_id": "1" }, "item": [] }', /Postman/],
    ["OpenAPI in YAML", "api.yaml", "# The API.\nopenapi: 3.0.0\n", /OpenAPI description.*loadswarm convert/],
    ["Swagger with sorted keys", "api.json", `{"consumes":[],"x":"${"x".repeat(1e5)}","swagger":"2.0"}`, /OpenAPI/],
    [
      "an access log",
      "access.log",
      '127.0.0.1 - - [01/Jan/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 5\n',
      /access log/,
    ],
    ["a manifest", "job.yaml", "# A job.\r\n---\r\napiVersion: batch/v1\r\nkind: Job\r\n", /Kubernetes.*kubectl/],
    ["a curl command", "request.txt", "# Copied.\ncurl 'http://localhost/'", /curl command/],
    ["gzip", "plan.yaml.gz", gzipSync("name: p"), /binary/],
    ["a program", "program", Buffer.from("\x7fELF\x02\x01\x01\0\0\0"), /binary/],
  ])
    it(what, async () => {
      const { ok, diagnostics } = await load(file(name, content), {});
      assert.deepEqual([ok, diagnostics.length, diagnostics[0].code], [false, 1, "PLAN_INVALID"]);
      assert.match(diagnostics[0].message, said);
      if (!/OpenAPI|HAR|curl|binary/.test(said.source))
        assert.match((await runCli(["convert", file(name, content)])).err, said);
    });

  it("a folder, even with the name of a script", async () => {
    mkdirSync(join(folder, "tests.js"));
    assert.match((await load(join(folder, "tests.js"), {})).diagnostics[0].message, /is a folder; name the/);
  });

  it("but a plan that sends such files runs", async () => {
    const body = ["apiVersion: v1", "import locust", "<jmeterTestPlan>", '{"log": {}, "_postman_id": 1}'];
    const flow = `      - post: /\n        body: |\n${body.map((line) => `          ${line}\n`).join("")}`;
    assert.equal((await load(file("sends.yaml", planOf(flow)), {})).kind, "plan");
  });

  it("and so does a plan in JSON with a variable called openapi", async () => {
    const scenarios = { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ get: "/" }] } };
    const plan = { env: { openapi: "3.0" }, name: "p", target: "http://127.0.0.1:9", scenarios };
    assert.equal((await load(file("named.json", JSON.stringify(plan)), {})).kind, "plan");
  });
});

describe("diagnostics", () => {
  it("are at most 20, and the last one counts the rest", async () => {
    const path = file("many.yaml", planOf("      - { get: /, nothing: 1 }\n".repeat(150)));
    const { diagnostics } = await load(path, {});
    assert.deepEqual([diagnostics.length, diagnostics.at(-1).message], [20, "and 131 more errors, not listed"]);
    const io = new FakeIo();
    assert.equal(await cli(["validate", path], io), 104);
    assert.match(io.stderr.text, /many\.yaml has 150 errors/);
  });

  it("give the place of a syntax error in a module of a script, also in validate --json", async () => {
    file("broken.js", "\nexport const a = (;");
    const io = new FakeIo();
    const script = file("imports.js", 'import "./broken.js"; export default () => {};');
    assert.equal(await cli(["validate", "--json", script], io), 107);
    const [{ file: named, line, column, severity }] = JSON.parse(io.stdout.text).faults;
    assert.deepEqual([named, line, column, severity], ["broken.js", 2, 19, "error"]);
  });

  it("give the warnings of a script in validate --json", async () => {
    const io = new FakeIo();
    const script = file("warns.js", "export const options = { vus: 5, stages: [] }; export default () => {};");
    assert.equal(await cli(["validate", "--json", script], io), 0);
    assert.match(JSON.parse(io.stdout.text).warnings[0].message, /vus has no effect/);
  });
});

it("a JMeter plan reaches its own reader although it is larger than a plan may be, and a plan does not", async () => {
  const messageOf = async (name, text) =>
    (await load(file(name, text), {}, { scriptRefusal: "it has code" })).diagnostics[0].message;
  const xml = `<?xml version="1.0"?>\n<jmeterTestPlan>${" ".repeat(2e6)}</jmeterTestPlan>`;
  for (const name of ["large.jmx", "large.xml"]) assert.equal(await messageOf(name, xml), "it has code");
  assert.match(await messageOf("large.yaml", `name: ${"a".repeat(2e6)}`), /is larger than 1048576 bytes/);
});
