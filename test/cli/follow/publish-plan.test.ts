// Tests what a command says when the swarm refuses its test.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { KEY_REUSED, needsUpgrade } from "../../../node/agent/refusals.ts";
import { startAgent } from "../../../node/api/start.ts";
import { publishPlan } from "../../../node/cli/follow/publish-plan.ts";
import { uploadFiles } from "../../../node/cli/follow/upload-files.ts";
import { FailoverClient } from "../../../node/client/failover.ts";
import { load } from "../../../node/loader/load.ts";
import { AUTHORITIES, PYTHON_PACKAGES } from "../../../node/plan/own-files.ts";
import { configOf } from "../../agent/support.ts";
import { CERTIFICATE } from "../../engine/certificate.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const folder = temporaryFolder();
const served = await startAgent(configOf({ allowScripts: true, allowTargets: ["127.0.0.1"] }));
after(async () => {
  await served.leave();
  rmSync(folder, { recursive: true });
});

function write(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

it("an Artillery file whose host the agent does not allow is refused before the start", async (t) => {
  let connections = 0;
  const target = createServer((_, response) => response.end()).on("connection", () => connections++);
  await once(target.listen(0, "127.0.0.2"), "listening");
  t.after(() => target.close());
  const file = write(
    "test.yml",
    `config: { target: "http://127.0.0.2:${target.address().port}" }\nscenarios: [{ flow: [{ get: { url: / } }] }]`,
  );
  const { code, err } = await runCli(["artillery", "run", file, "--to", served.apiUrl]);
  assert.match(err, /127\.0\.0\.2.* does not allow.*Nothing was started; .*--allow-target/s);
  assert.doesNotMatch(err, /runs as a plan/);
  const { runs } = await (await fetch(`${served.apiUrl}/api/v1/runs`)).json();
  assert.deepEqual([code === 0, runs, connections], [false, [], 0]);
});

it("a test that the swarm knows by its hash is published again without this machine's authorities", async (t) => {
  const publish = served.agent.commands.publish.bind(served.agent.commands);
  t.mock.method(served.agent.commands, "publish", async (...all) =>
    JSON.stringify(all).includes(AUTHORITIES) ? { ok: false, faults: [KEY_REUSED] } : publish(...all),
  );
  const io = new FakeIo({ SSL_CERT_FILE: write("authority.pem", CERTIFICATE) });
  const scenario = "{ executor: shared-iterations, vus: 1, iterations: 1, flow: [{ get: / }] }";
  const plan = write("plan.yml", `{ name: p, target: "https://127.0.0.1:9", scenarios: { s: ${scenario} } }`);
  const { code, err } = await runCli(["publish", plan, "--to", served.apiUrl, "--key", "k", "--detach"], io);
  assert.equal(code, 0, err);
  assert.match(err, /only without the certificate authorities/);
});

for (const [release, protocolLevel, source, message] of [
  ["0.7", 6, "export default () => {};", /too old to share a run with this release; upgrade old /],
  [
    "0.8",
    7,
    'export default () => fetch("http://127.0.0.1:9");',
    /too old for this plan, which uses fetch.*upgrade old /,
  ],
])
  it(`an agent of release ${release} is not given a script that it would accept and run wrongly`, async (t) => {
    const [self] = served.agent.members();
    t.mock.method(served.agent, "members", () => [{ ...self, name: "old", protocolLevel }]);
    const publish = t.mock.method(served.agent.commands, "publish");
    const { code, err } = await runCli(["publish", write("old.js", source), "--to", served.apiUrl]);
    assert.match(err, message);
    assert.deepEqual([code, publish.mock.callCount()], [104, 0]);
  });

it("a large file is uploaded only if the agent lacks it", async (t) => {
  const client = new FailoverClient([served.apiUrl]);
  const calls = t.mock.method(client, "call");
  write("large.bin", "x".repeat(300_000));
  const flow = "[{ post: /, bodyFile: large.bin }]";
  const scenario = `{ executor: shared-iterations, vus: 1, iterations: 1, flow: ${flow} }`;
  const plan = await load(
    write("large.yml", `{ name: p, target: "http://127.0.0.1:9", scenarios: { s: ${scenario} } }`),
    {},
    { env: {} },
  );
  assert.ok(plan.ok, JSON.stringify(plan.diagnostics));
  t.mock.method(served.agent.commands, "publish", async () => ({ ok: false, faults: [KEY_REUSED] }));
  const uploads = () => calls.mock.calls.filter(({ arguments: [{ method }] }) => method === "PUT").length;
  for (const round of ["first", "second"]) {
    await assert.rejects(publishPlan(client, { file: "large.yml", plan, key: null, operator: null }, new FakeIo()));
    assert.equal(uploads(), 1, round);
  }
});

for (const [why, refusal, advises] of [
  ["too old", { faults: [needsUpgrade(["k6/x/sse"], ["old"])], needsUpgrade: true }, false],
  ["another plan", { faults: [KEY_REUSED] }, false],
  ["no scripts", { faults: [{ ...KEY_REUSED, message: "it runs no scripts" }] }, true],
])
  it(`a refusal with "${why}" ${advises ? "advises" : "does not advise"} allowScripts`, async (t) => {
    t.mock.method(served.agent.commands, "publish", async () => ({ ok: false, ...refusal }));
    const { err } = await runCli(["publish", write("script.js", "export default () => {};"), "--to", served.apiUrl]);
    assert.match(err, RegExp(`${why}.*Nothing was started`, "s"));
    assert.equal(err.includes("allowScripts"), advises, err);
  });

it("a package that the agent has is not uploaded again, however small it is", async (t) => {
  const client = new FailoverClient([served.apiUrl]);
  const calls = t.mock.method(client, "call");
  const bytes = Buffer.from("a small package");
  const sha256 = hash("sha256", bytes);
  const loaded = {
    plan: { files: { [`${PYTHON_PACKAGES}small`]: { sha256, sizeBytes: bytes.length } } },
    blobs: new Map([[sha256, bytes]]),
  };
  const notes = [];
  for (let i = 0; i < 2; i++) await uploadFiles(client, loaded, (text) => notes.push(text));
  assert.deepEqual(notes, ["Sending 0.1 MiB of Python packages to the agents: small"]);
  assert.equal(calls.mock.calls.filter(({ arguments: [{ method }] }) => method === "PUT").length, 1);
});
