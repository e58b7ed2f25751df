// Tests what a command says when the swarm refuses its test.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { KEY_REUSED } from "../../../node/agent/refusals.ts";
import { startAgent } from "../../../node/api/start.ts";
import { withAdditions } from "../../../node/cli/publish/plan-additions.ts";
import { publishPlan } from "../../../node/cli/publish/publish-plan.ts";
import { uploadFiles } from "../../../node/cli/publish/upload-files.ts";
import { RefusedError } from "../../../node/client/client.ts";
import { FailoverClient } from "../../../node/client/failover.ts";
import { load } from "../../../node/loader/load.ts";
import { AUTHORITIES, PYTHON_PACKAGES, TIME_ZONE } from "../../../node/plan/own-files.ts";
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

for (const [addition, name, env] of [
  ["authorities", AUTHORITIES, { SSL_CERT_FILE: write("authority.pem", CERTIFICATE) }],
  ["time zone", TIME_ZONE, { TZ: "Asia/Kathmandu" }],
])
  it(`a refusal is shown, and the test is not published again without this machine's ${addition}`, async (t) => {
    const publish = t.mock.method(served.agent.commands, "publish", async () => ({ ok: false, faults: [KEY_REUSED] }));
    const script = write("added.js", "export default () => {};");
    const { code, err } = await runCli(["publish", script, "--to", served.apiUrl, "--detach"], new FakeIo(env));
    assert.match(err, /key was used for another plan/);
    const hasAddition = publish.mock.calls.map((call) => JSON.stringify(call.arguments).includes(name));
    assert.deepEqual([code, hasAddition], [104, [true]]);
  });

it("a test is not published without its packages if the agent fails to list its own", async () => {
  const loaded = { plan: { program: "python", targets: [] }, withInstalled: assert.fail };
  const refusing = (status) => ({ call: () => Promise.reject(new RefusedError("", status, "no list", "", [])) });
  await assert.rejects(withAdditions(refusing(500), loaded, undefined, {}, assert.fail), /no list/);
  // This agent has no Python, and says so when it gets the plan.
  assert.equal(await withAdditions(refusing(400), loaded, undefined, {}, assert.fail), loaded);
});

it("a swarm of an older release is not given a script, which it could accept and run wrongly", async (t) => {
  const [self] = served.agent.members();
  t.mock.method(served.agent, "members", () => [{ ...self, name: "old", protocolLevel: self.protocolLevel - 1 }]);
  const publish = t.mock.method(served.agent.commands, "publish");
  const { code, err } = await runCli(["publish", write("old.js", "export default () => {};"), "--to", served.apiUrl]);
  assert.match(err, /older release than this command; upgrade old,/);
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
  ["another plan", { faults: [KEY_REUSED] }, false],
  ["no scripts", { faults: [{ ...KEY_REUSED, message: "it runs no scripts", topic: "script-refused" }] }, true],
])
  it(`a refusal with "${why}" ${advises ? "advises" : "does not advise"} allowScripts`, async (t) => {
    t.mock.method(served.agent.commands, "publish", async () => ({ ok: false, ...refusal }));
    const { err } = await runCli(["publish", write("script.js", "export default () => {};"), "--to", served.apiUrl]);
    assert.match(err, RegExp(`${why}.*Nothing was started`, "s"));
    assert.equal(err.includes("allowScripts"), advises, err);
  });

it("an agent that refuses a script or lacks a secret gets the advice for that alone", async (t) => {
  const strict = await startAgent(configOf({ name: "strict", allowTargets: ["127.0.0.1"] }));
  t.after(() => strict.leave());
  const flow = '[{ get: /, headers: { x-key: "{{ secret.absent }}" } }]';
  const scenario = `{ executor: shared-iterations, vus: 1, iterations: 1, flow: ${flow} }`;
  const plan = `{ name: p, target: "http://127.0.0.1:9", scenarios: { s: ${scenario} } }`;
  for (const [file, advice] of [
    [write("refused.js", "export default () => {};"), "allowScripts"],
    [write("secret.yml", plan), "runSecrets"],
  ]) {
    const { code, err } = await runCli(["publish", file, "--to", strict.apiUrl]);
    assert.deepEqual([code, err.match(/allowScripts|runSecrets/g)], [104, [advice]], err);
  }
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
