// Runs the real commands on a plan, a script and an agent whose names are full of control characters.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { parse } from "yaml";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { FakeIo, runCli } from "../cli/fake-io.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { HOSTILE, RAW_CONTROL, SHOWN } from "../support/controls.ts";
import { until } from "../support/until.ts";

const FOLDER = temporaryFolder();
const SUMMARY = join(FOLDER, "summary.json");
const received: string[] = [];
const target = createServer((request, response) => {
  received.push(request.url!);
  response.end("{}");
});
const processes = new AgentProcesses();
let url: string;

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${target.address().port}`;
});

after(async () => {
  await processes.killAll();
  target.close();
});

/** Writes a document into a file whose own name is hostile too. */
function file(name: string, document: unknown): string {
  const path = join(FOLDER, `${HOSTILE}-${name}.json`);
  writeFileSync(path, JSON.stringify(document));
  return path;
}

function plan(more = {}) {
  const flow = [{ get: "/a", name: HOSTILE, expect: { status: 200 } }, { get: "/b" }];
  const scenario = { executor: "shared-iterations", vus: 1, iterations: 2, flow };
  return { name: "hostile", target: url, scenarios: { one: scenario }, ...more };
}

function assertShown(output: string): void {
  assert.doesNotMatch(output, RAW_CONTROL);
  assert.ok(output.includes(SHOWN), output);
}

it("run shows a name as text, and its JSON keeps the name", async () => {
  const [xml, page] = [join(FOLDER, "a.xml"), join(FOLDER, "a.html")];
  const outputs = ["--json", "-", "--junit", xml, "--html", page];
  const { code, stdout, stderr } = await loadswarm("run", file("plan", plan()), "--workers", "1", ...outputs);
  assert.equal(code, 0, stderr);
  assert.deepEqual(received, ["/a", "/b", "/a", "/b"]);
  for (const output of [stderr, readFileSync(xml, "utf8"), readFileSync(page, "utf8")]) assertShown(output);
  assert.doesNotMatch(stdout, RAW_CONTROL);
  assert.equal(JSON.parse(stdout).steps[HOSTILE].requests, 2);
  writeFileSync(SUMMARY, stdout);
});

it("a terminal gets our colours, but not those of a name", async () => {
  const io = new FakeIo();
  Object.assign(io.stdout, { isTTY: true });
  const { out } = await runCli(["report", SUMMARY, "--summary-mode", "full"], io);
  assert.ok(out.includes(`\x1b[32m✓\x1b[39m ${SHOWN}`), out);
  assertShown(out.replace(/\x1b\[\d+m/g, ""));
});

it("tables, descriptions, diagnostics and errors show names as text", async () => {
  const invalid = file("invalid", plan({ [HOSTILE]: 1, target: HOSTILE }));
  const labelled = file("labelled", { ...JSON.parse(readFileSync(SUMMARY, "utf8")), label: HOSTILE });
  for (const argv of [
    ["compare", SUMMARY, labelled],
    ["validate", file("plan", plan())],
    ["validate", invalid],
    ["report", invalid],
    [HOSTILE],
  ]) {
    const { out, err } = await runCli(argv);
    assertShown(out + err);
  }
  const { out } = await runCli(["validate", invalid, "--json"]);
  assert.doesNotMatch(out, RAW_CONTROL);
  assert.equal(JSON.parse(out).ok, false);
});

it("convert shows its notes as text, and its plan keeps every value", async () => {
  const bodies = [HOSTILE, "plain\u202etext", "two\n\tlines"];
  const config = { target: url, phases: [{ duration: 1, arrivalRate: 1 }], [HOSTILE]: 1 };
  const flow = bodies.map((body, i) => ({ post: { url: `/${i}`, body } }));
  const { out, err } = await runCli(["convert", file("script", { config, scenarios: [{ flow }] })]);
  assertShown(err);
  assert.doesNotMatch(out, RAW_CONTROL);
  const [scenario] = Object.values(parse(out).scenarios);
  assert.deepEqual(
    scenario.flow.map(({ body }) => body),
    bodies,
  );
});

it("an agent's log and pages show a name as text, and the pages say when the quorum is gone", async () => {
  const start = (name: string, join: string[]) =>
    processes.start({ env: process.env, name, join, flags: ["--workers", "1"] });
  const first = await start("first", []);
  const others = await Promise.all([HOSTILE, "third"].map((name) => start(name, [first.listen])));
  const hostile = others[0]!;
  await untilMembers(first.apiUrl, 3, 60_000);
  await hostile.untilLogged(/FORGED\\u009b2J\\u202e/);
  const pages = () =>
    Promise.all(
      ["*/*", "text/html"].map(async (accept) => (await fetch(first.apiUrl, { headers: { accept } })).text()),
    );
  assertShown((await runCli(["status", "--to", first.apiUrl])).out);
  for (const page of await pages()) assertShown(page);
  // On a busy machine a member may be unreachable for a moment.
  await until("the pages show a healthy swarm", async () => !/no quorum|unreachable/.test((await pages()).join()));

  // An agent without a run would soon form a new swarm, which has a quorum again.
  const scenarios = {
    one: { executor: "constant-vus", vus: 3, duration: "5m", flow: [{ get: "/c" }, { think: "1s" }] },
  };
  const published = await runCli(["publish", file("long", plan({ scenarios })), "--to", first.apiUrl, "--detach"]);
  assert.equal(published.code, 0, published.err);
  await until("the load arrives", () => received.includes("/c"));
  for (const other of others) other.kill();
  const saysAll = (page: string) => /no quorum/.test(page) && page.match(/unreachable/g)?.length === 2;
  await until("the pages show the loss", async () => (await pages()).every(saysAll));
  const report = await fetch(`${first.apiUrl}/api/v1/runs/${published.out.trim()}/report.html`);
  assert.match(await report.text(), /<title>hostile: running, no quorum<\/title>/);
});

it("a program that reads k6's CSV from a pipe gets the text as it is", async () => {
  const script = join(FOLDER, "pipe.js");
  writeFileSync(
    script,
    String.raw`import { Counter } from "k6/metrics"; const counter = new Counter("c");
    export default () => counter.add(1, { t: "a\x01b" });`,
  );
  const { stdout } = await loadswarm("k6", "run", "--quiet", script, "--out", "csv=-");
  assert.ok(stdout.includes("t=a\x01b"), stdout);
});
