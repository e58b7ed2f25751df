// Tests that a real agent whose core breaks an invariant logs it, stops its load and ends.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { PRIVATE_FOLDERS } from "../support/cli.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";

const HOOK = fileURLToPath(new URL("../support/mutate.ts", import.meta.url));
/** A change of the rate gives the agent more than the whole circle. */
const FAULT = [
  "control/assignments.ts",
  "this.decisions.narrowed(run, share)",
  "scaling === undefined ? share : [{ fromMs: 0, stripe: { low: 0, width: 2 ** 33 } }]",
];

const withJson = (body) => ({ headers: { "content-type": "application/json" }, body: JSON.stringify(body) });

it("an agent logs a broken invariant, stops even a load that ignores the lease, and exits with 1", async (t) => {
  let requests = 0;
  const target = createServer((_request, response) => response.end(String(++requests))).listen(0, "127.0.0.1");
  await once(target, "listening");
  t.after(() => target.close());
  const args = ["agent", "--json", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--workers", "1"];
  // The agent's shutdown is held up, so that only closing the engine can have stopped the load.
  const slowLeave = ["../agent/agent.ts", "await phase?.untilOver();", "await sleep(2000);"];
  const env = { ...PRIVATE_FOLDERS, MUTATIONS: JSON.stringify([FAULT, slowLeave]) };
  const agent = spawn(process.execPath, ["--import", HOOK, MAIN, ...args], { env });
  t.after(() => agent.kill("SIGKILL"));
  const closed = once(agent, "close");
  let log = "";
  agent.stderr.on("data", (chunk) => (log += chunk));
  const [line] = await Promise.race([once(agent.stdout, "data"), closed.then(() => assert.fail(log))]);
  const { api } = JSON.parse(String(line));
  const send = (method, path, body) => fetch(api + path, { method, ...withJson(body) });
  const published = await send("POST", "/api/v1/runs", {
    name: "p",
    target: `http://127.0.0.1:${target.address().port}`,
    onMinority: "hold",
    scenarios: { hits: { executor: "constant-arrival-rate", rate: 50, duration: "5m", flow: [{ get: "/" }] } },
  });
  const { run, faults } = await published.json();
  assert.equal(published.status, 201, JSON.stringify(faults));
  await until("the target gets load", () => requests > 5);

  // The route catches errors, so this also shows that the caller of the core cannot swallow this one.
  await send("PATCH", `/api/v1/runs/${run}`, { factor: 2 });
  await until("the agent logs the assertion", () => log.includes("an assertion has failed"));
  const before = requests;
  assert.deepEqual(await closed, [1, null]);
  assert.match(log, /"invariant":"an assignment lies within the member's stripe"/);
  assert.ok(requests - before < 25, `${requests - before} requests came afterwards, of 100 that were due`);
});
