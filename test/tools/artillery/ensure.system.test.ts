// Tests that `run` judges every condition of `ensure`, also one that no threshold can express.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";

it("the agents evaluate expressions on what the target has answered", async (t) => {
  const server = createServer((request, response) => response.writeHead(request.url === "/b" ? 202 : 200).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const conditions = [
    ["http.codes.202 / http.requests == 0.5", true, 1],
    ["http.codes.500 / http.requests < 0.01", true, 1],
    ["http.codes.200 > http.codes.202 or vusers.failed > 0", false, 0],
    ["http.codes.200 + 1 < 1", false, 0, { strict: false }],
    ["never.p95 * 2 < 1", true, null],
  ];
  const [file, json] = ["test.yml", "summary.json"].map((name) => join(temporaryFolder(), name));
  const ensure = { conditions: conditions.map(([expression, , , more]) => ({ expression, ...more })) };
  const config = { target: `http://127.0.0.1:${server.address().port}`, plugins: { ensure } };
  writeFileSync(
    file,
    JSON.stringify({ config, scenarios: [{ flow: [{ get: { url: "/a" } }, { get: { url: "/b" } }] }] }),
  );
  const { code, stdout, stderr } = await loadswarm("run", file, "--json", json);
  assert.equal(code, 99, stdout + stderr);
  assert.match(stdout, /^FAILED: threshold ensure http\.codes\.200 > http\.codes\.202 or .* \(not met\)$/m);
  const { thresholds } = JSON.parse(readFileSync(json, "utf8"));
  assert.deepEqual(
    thresholds.map(({ ok, value }) => [ok, value]),
    conditions.map(([, ok, value]) => [ok, value]),
  );
  assert.equal(thresholds[3].level, "warn");
});
