// Goes from real runs to their failed requests, and compares those with what the target has received.
// Needs: curl

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, it } from "node:test";
import { withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, loadswarmIn, shell, temporaryFolder } from "../../support/cli.ts";

const [FULL, VIEWER] = ["f".repeat(32), "v".repeat(32)];
const folder = temporaryFolder();
const plan = join(folder, "plan.json");
const processes = new AgentProcesses();
const refused: { id: string; request: unknown[] }[] = [];
const target = createServer(async (request, response) => {
  const body = await text(request);
  if (!request.url!.endsWith("=u7")) return void response.end("{}");
  const id = `req-${refused.length}-of-the-target`;
  // This header belongs to the connection, and is not recorded.
  const { connection: _connection, ...headers } = request.headers;
  refused.push({ id, request: [request.method, request.url, headers, body] });
  response.writeHead(403, { "x-request-id": id, "x-shard": "seven" }).end("this user is locked");
});

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  writeFileSync(join(folder, "users.csv"), `user\n${Array.from({ length: 20 }, (_, i) => `u${i}\n`).join("")}`);
  const step = {
    post: "/orders?of={{ user }}",
    name: "orders",
    json: { note: "it's $(mine)" },
    headers: { "x-a": "b" },
  };
  const scenarios = { s: { executor: "shared-iterations", vus: 3, iterations: 120, flow: [step] } };
  const origin = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  writeFileSync(
    plan,
    JSON.stringify({ name: "rows", target: origin, data: { users: { csv: "users.csv" } }, scenarios }),
  );
});
after(async () => {
  await processes.killAll();
  target.close().closeAllConnections();
});

/** Returns the arguments of the command that a summary ends with. */
const advisedIn = (summary: string): string[] => /requests: loadswarm (failures .*)/.exec(summary)![1]!.split(" ");

it("a local run leads to its failed requests, which curl repeats", async () => {
  const { stdout } = await loadswarm("run", plan);
  assert.match(stdout, /^FAILED: .*all 6 with users\.csv line 9/m);
  const shown = (await loadswarm("failures")).stdout;
  assert.equal((await loadswarm(...advisedIn(stdout))).stdout, shown);
  assert.match(shown, /> POST http:\S+\/orders\?of=u7\n[^]*< x-shard: seven\n[^]*< this user is locked\n/);
  const [first] = refused.splice(0);
  assert.ok(shown.includes(`request id ${first!.id}`));
  const [command] = (await loadswarm("failures", "--curl")).stdout.split("\n\n");
  assert.match((await shell(command!)).stdout, /403 Forbidden/);
  assert.deepEqual(refused.splice(0)[0]!.request, first!.request);
});

it("a swarm gives the exchanges only to a token that may write", async () => {
  writeFileSync(join(folder, "tokens"), `full ${FULL}\nviewer ${VIEWER} read-only\n`);
  const env = { ...withoutSettings(process.env), XDG_STATE_HOME: temporaryFolder() };
  const flags = ["--workers", "1", "--api-token-file", join(folder, "tokens")];
  const { apiUrl } = await processes.start({ env, name: "one", join: [], flags });
  const as = (token: string, ...args: string[]) => loadswarmIn(folder, { LOADSWARM_TOKEN: token }, ...args);
  const advised = advisedIn((await as(FULL, "run", plan, "--to", apiUrl, "--json", "summary.json")).stdout);
  const [full, viewer, ofFile, har] = await Promise.all([
    as(FULL, ...advised),
    as(VIEWER, "failures", "--to", apiUrl),
    as(FULL, "failures", "summary.json", "--to", apiUrl),
    as(FULL, ...advised, "--har"),
  ]);
  assert.match(full.stdout, /< x-shard: seven/);
  assert.equal(ofFile.stdout, full.stdout);
  assert.match(viewer.stdout, /no headers and bodies, because the agent refused them[^]*request id req-/);
  assert.doesNotMatch(viewer.stdout, /x-shard/);
  const download = (token: string) =>
    fetch(`${apiUrl}/api/v1/runs/${advised[1]}/exchanges?format=har`, {
      headers: { authorization: `Bearer ${token}` },
    });
  assert.equal(await (await download(FULL)).text(), har.stdout);
  assert.equal((await download(VIEWER)).status, 403);
});
