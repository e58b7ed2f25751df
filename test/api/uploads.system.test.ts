// Tests the routes that validate and start uploads, and that an upload reaches nothing of the agent's.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";

const PRIVATE = "kept0private";
const folder = temporaryFolder();
const outside = join(folder, "outside.txt");
const uploads = join(folder, "uploads");
const received: string[] = [];
const target = createServer(async (request, response) => {
  received.push(`${request.method} ${request.url} ${(await request.toArray()).join("")}`.trim());
  response.end();
});
const agents = new AgentProcesses();
const own = (await installedPackage()).launcher;
let url: string;
let open, closed;

before(async () => {
  writeFileSync(outside, PRIVATE);
  mkdirSync(uploads);
  await once(target.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${target.address().port}`;
  const env = { ...withoutSettings(process.env), ...PRIVATE_FOLDERS, TMPDIR: uploads, AGENT_VARIABLE: PRIVATE };
  const start = (name, ...flags) => agents.start({ env, name, join: [], flags: ["--workers", "1", ...flags] });
  [open, closed] = await Promise.all([start("open", "--allow-scripts"), start("closed")]);
});

after(async () => {
  await agents.killAll();
  target.close();
});

/** The first file is the main one, unless `source` is given. */
async function post(route: string, files: Record<string, string>, { agent = open, source, ...options }: any = {}) {
  const body = new FormData();
  body.set("source", source ?? Object.keys(files)[0]);
  body.set("options", JSON.stringify(options));
  for (const [name, text] of Object.entries(files)) body.append("file", new Blob([text]), name);
  const response = await fetch(`${agent.apiUrl}/api/v1/${route}`, { method: "POST", body });
  return { status: response.status, ...(await response.json()) };
}

const planOf = (step: string, more = "") => `name: uploaded
target: ${url}
scenarios:
  s: { executor: shared-iterations, vus: 1, iterations: 1, flow: [${step}] }
${more}`;

async function untilReceived(request: string) {
  for (let waitedMs = 0; !received.includes(request); waitedMs += 50) {
    assert.ok(waitedMs < 60_000, `the target received only ${received}`);
    await sleep(50);
  }
}

describe("an upload", { concurrency: 4 }, () => {
  it("starts a plan with its files and variables", async () => {
    const plan = planOf(
      '{ put: "/{{ env.AREA }}/{{ id }}", bodyFile: data/body.bin }',
      "data: { ids: { csv: ids.csv } }",
    );
    const files = { "plan.yaml": plan, "ids.csv": "id\n7\n", "data/body.bin": "the body" };
    const started = await post("start", files, { env: ["AREA=shop"] });
    assert.equal(started.status, 201, JSON.stringify(started));
    await untilReceived("PUT /shop/7 the body");
  });

  it("starts a script with its modules and files", async () => {
    const script = `import http from "k6/http"; import { path } from "./lib/path.ts"; const text = open("text.txt");
      export default () => { http.post("${url}" + path, text + (__ENV.AGENT_VARIABLE ?? "")); };`;
    const files = { "test.js": script, "lib/path.ts": 'export const path: string = "/lib";', "text.txt": "opened" };
    const started = await post("start", files);
    assert.equal(started.status, 201, JSON.stringify(started));
    await untilReceived("POST /lib opened");
  });

  it("gives the position of an error in a plan or a script", async () => {
    const [{ line, message }] = (await post("validate", { "a.yaml": planOf("{ gett: / }") })).faults;
    assert.deepEqual([line, /gett/.test(message)], [4, true]);
    const { ok, faults } = await post("validate", { "a.js": "\nexport default (;" });
    assert.deepEqual([ok, faults[0].line], [false, 2]);
  });

  it("refuses a deeply nested plan or script with one fault", async () => {
    const deep = "[".repeat(3000) + "]".repeat(3000);
    for (const name of ["a.yaml", "a.js"]) {
      const { status, faults } = await post("start", { [name]: deep });
      assert.deepEqual([status, faults.length], [422, 1]);
      assert.match(faults[0].message, /nested more than \d+ levels deep/);
    }
  });

  it("runs no code on an agent without --allow-scripts", async () => {
    const result = await post(
      "validate",
      { "a.js": 'console.log("ran"); export default () => {};' },
      { agent: closed },
    );
    assert.match(result.faults[0].message, /without --allow-scripts/);
    assert.deepEqual(result.warnings, []);
  });

  const scriptOf = (init: string) => ({ "a.js": `${init}\nexport default () => {};` });
  const artilleryWith = (processor: string) => ({
    "a.json": JSON.stringify({ config: { target: url, processor }, scenarios: [{ flow: [{ get: { url: "/" } }] }] }),
  });
  for (const [what, files, reason] of [
    ["a module", () => scriptOf('import "./lib.js";'), /lib\.js/],
    ["an opened file", () => scriptOf('open("users.csv");'), /users\.csv/],
    ["a processor", () => artilleryWith("/nowhere/hooks.js"), /hooks\.js/],
    ["a .proto file", () => ({ "a.yaml": planOf("{ get: / }", "protos: [/nowhere/shop.proto]") }), /shop\.proto/],
    [
      "a shared package",
      () => ({ ...scriptOf(""), "package.json": '{"loadswarm":{"shared":["absent"]}}' }),
      /"absent" in "shared", but that package is not installed/,
    ],
  ])
    it(`names ${what} that it lacks`, async () => {
      assert.match((await post("validate", files())).faults[0].message, reason);
    });

  for (const [what, files, reason, options] of [
    ["an absolute path", () => ({ "a.yaml": planOf(`{ put: /, bodyFile: ${outside} }`) }), /not uploaded/],
    ["../", () => ({ "a.yaml": planOf("{ get: / }", "data: { t: { csv: ../../../outside.txt } }") }), /not uploaded/],
    [
      "the program's files",
      () => ({ "a.yaml": planOf(`{ put: /, bodyFile: ${own} }`) }),
      /launcher\.mjs.*not uploaded/,
    ],
    ["env.NAME", () => ({ "a.yaml": planOf('{ get: "/{{ env.AGENT_VARIABLE }}" }') }), /AGENT_VARIABLE/],
    ["open()", () => scriptOf(`throw new Error(open("${outside}"));`), /may not open/],
    ["an import", () => scriptOf(`import "${outside}";`), /not uploaded/],
    ["a source map", () => scriptOf(`//# sourceMappingURL=file://${outside}`), /source map in another folder/],
    ["a download", () => scriptOf(`import "${url}/module.js";`), /downloads nothing/],
    ["the name of a file", () => ({ "../a.yaml": "" }), /cannot be the name/],
    ["the source", () => ({}), /neither a URL nor an uploaded file/, { source: outside }],
    ["a flag", () => ({ "a.yaml": "" }), /cannot set "body-file"/, { "body-file": outside }],
  ])
    it(`reaches nothing of the agent's through ${what}`, async () => {
      const result = await post("start", files(), options);
      assert.equal(result.status, 422, JSON.stringify(result));
      assert.match(result.faults[0].message, reason);
      assert.doesNotMatch(JSON.stringify(result), new RegExp(PRIVATE));
      assert.ok(!received.includes("GET /module.js"));
    });
});

it("refuses a body that is not a form, and leaves no folder behind", async () => {
  const response = await fetch(`${open.apiUrl}/api/v1/start`, { method: "POST", body: "name: x" });
  assert.deepEqual([response.status, (await response.json()).code], [400, "USAGE"]);
  assert.deepEqual(
    readdirSync(uploads).filter((name) => name.startsWith("loadswarm-upload")),
    [],
  );
});
