// Checks that private keys from data rows and signing secrets reach no output, even if the target echoes them.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { after, test } from "node:test";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { loadswarm, temporaryFolder } from "../../../support/cli.ts";
import { MAIN } from "../../../support/program.ts";
import { until } from "../../../support/until.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

function write(name, content) {
  writeFileSync(join(folder, name), JSON.stringify(content));
  return join(folder, name);
}

function assertHidden(outputs) {
  for (const [name, text] of Object.entries(outputs))
    for (const secret of ["HIDDEN", KEY.split("\n")[2].slice(0, 20)])
      assert.ok(!text.includes(secret), `${name}: ${text}`);
}

const aws = { region: "r", service: "s3", accessKey: "id", secretKey: "HIDDEN-key", sessionToken: "{{ t }}" };
const planOf = (target, flow) => ({
  name: "hidden",
  target,
  data: { d: { fields: ["c", "k", "h", "t"], rows: [[CERTIFICATE, KEY, "HIDDEN-row", "HIDDEN-token"]] } },
  tls: { insecure: true, cert: "{{ c }}", key: "{{ k }}" },
  scenarios: { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow } },
});

test("no summary, response of the API, stored run, log or transcript has a key", async (t) => {
  // Amazon's refusal of a signature quotes the request that it has signed.
  await using server = createServer({ cert: CERTIFICATE, key: KEY }, ({ headers, url }, response) => {
    if (url === "/digest") return response.writeHead(401, { "www-authenticate": 'Digest nonce="n"' }).end();
    response.writeHead(403).end(`The request should have been '${headers["x-amz-security-token"]}'`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const plan = write(
    "plan.json",
    planOf(`https://127.0.0.1:${server.address().port}`, [
      ...["HIDDEN-hook", "{{ h }}"].map((key) => ({ post: "/", body: "a", sign: { hmac: { key, header: "x-s" } } })),
      { get: "/", sign: { aws } },
      { get: "/digest", auth: { digest: { username: "u", password: "HIDDEN-password" } } },
    ]),
  );
  const state = join(folder, "state");
  mkdirSync(state);
  const flags =
    "agent --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --log-level trace --json --history-runs 9 --state-dir";
  const agent = spawn(process.execPath, [MAIN, ...flags.split(" "), state]);
  t.after(() => agent.kill("SIGKILL"));
  const outputs = { log: "" };
  for (const stream of [agent.stdout, agent.stderr]) stream.on("data", (bytes) => (outputs.log += bytes));
  const apiOf = () => /^\{"member".*"api":"(?:http:\/\/)?([^"]+)"/m.exec(outputs.log)?.[1];
  await until("the agent is ready", () => apiOf() !== undefined);

  const summary = join(folder, "summary.json");
  outputs.publish = JSON.stringify(await loadswarm("publish", plan, "--to", apiOf(), "--json", summary));
  outputs.summary = readFileSync(summary, "utf8");
  const stored = () => globSync(join(state, "**/hidden-*.json"));
  await until("the run is stored", () => stored().length > 0);
  outputs.stored = readFileSync(stored()[0], "utf8");
  const run = /hidden-\w+-\w+/.exec(stored()[0])[0];
  for (const route of ["", `/${run}`, `/${run}/plan`, `/${run}/logs`, `/${run}/report.html`]) {
    const response = await fetch(`http://${apiOf()}/api/v1/runs${route}`);
    assert.equal(response.status, 200, route);
    outputs[`runs${route}`] = await response.text();
  }
  outputs.debug = JSON.stringify([await loadswarm("debug", plan), await loadswarm("debug", plan, "--verbose")]);
  assertHidden(outputs);
  assert.match(outputs.summary, /should have been '\*\*\*'/);
  assert.match(outputs.debug, /> x-s: \w{64}.*> x-amz-date: .*sent again with credentials/);
});

test("an error in a plan does not quote a credential that stands in place of a map", async () => {
  const flow = [
    ...[{ hmac: "HIDDEN" }, { aws: "id:HIDDEN" }, "HIDDEN"].map((sign) => ({ get: "/", sign })),
    ...[{ digest: "u:HIDDEN" }, { basic: "u:HIDDEN" }, "Bearer HIDDEN"].map((auth) => ({ get: "/", auth })),
  ];
  const { stdout, stderr } = await loadswarm("validate", write("invalid.json", planOf("https://127.0.0.1:1", flow)));
  assertHidden({ stdout, stderr });
  assert.match(stdout + stderr, /has 6 errors/);
});
