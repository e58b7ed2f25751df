// Tests with real agents that a stop between two steps of a search holds, although it finds no run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../../engine/support.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { until } from "../../support/until.ts";

it("a step sends neither its setup nor its load after a graceful stop through another agent", async (t) => {
  await using target = await startTarget();
  const agents = new AgentProcesses();
  t.after(() => agents.end());
  const start = (name, join) =>
    agents.start({ env: withoutSettings(process.env), name, join, flags: ["--workers", "1"] });
  const one = await start("one", []);
  const other = await start("other", [one.listen].flat());
  const ask = async ({ apiUrl }, path, request) => (await fetch(`${apiUrl}/api/v1/${path}`, request)).json();
  await until("both agents", async () => (await ask(other, "members")).members.length === 2);
  const hits = { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ get: "/" }] };
  const step = async (name, headers) => {
    const body = JSON.stringify({ name, target: target.url, setup: [{ get: "/setup" }], scenarios: { hits } });
    const { run } = await ask(one, "runs", { method: "POST", body, headers });
    await until("the end", async () => ["finished", "stopped"].includes((await ask(one, `runs/${run}`)).state));
    return run;
  };
  const first = await step("first", {});
  assert.deepEqual((await ask(other, "stop", { method: "POST", body: '{"graceful":true}' })).unreached, []);
  await step("second", { "loadswarm-after": first });
  assert.deepEqual(target.seen, ["/setup", "/"]);
});
