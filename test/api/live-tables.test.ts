// Tests that a live summary of a run with many series comes without tables on request, and a final one never does.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startAgent } from "../../node/api/start.ts";
import { configOf } from "../agent/support.ts";
import { startTarget } from "../engine/support.ts";
import { until } from "../support/until.ts";

it("a client with recent tables gets exact totals without them, until the run has ended", async (t) => {
  await using target = await startTarget();
  const served = await startAgent(configOf({ targetUrl: `${target.url}/hit` }));
  t.after(() => served.leave());
  const call = (path, init) => fetch(`${served.apiUrl}/api/v1/runs${path}`, init);
  const flow = [{ get: "/", name: "hit", tags: { id: "{{ iterationInTest }}" } }];
  const scenarios = {
    ids: { executor: "shared-iterations", vus: 5, iterations: 200, flow },
    rest: { executor: "constant-arrival-rate", rate: 1, duration: "1s", startTime: "1h", flow: [{ get: "/" }] },
  };
  const body = JSON.stringify({ name: "ids", target: target.url, scenarios });
  const { run, faults } = await (await call("", { method: "POST", body })).json();
  assert.equal(faults, undefined);
  const summaryOf = async (query) => (await call(`/${run}${query}`)).json();
  await until("all requests are reported", async () => (await summaryOf("")).requests.total === 200);

  const live = await summaryOf("?tablesAt=3600");
  assert.deepEqual([live.requests.total, live.steps, live.tablesAtSeconds], [200, {}, 3600]);
  assert.equal((await call(`/${run}?tablesAt=soon`)).status, 400);

  await call(`/${run}/stop`, { method: "POST" });
  await until("the run has ended", async () => (await summaryOf("")).state === "stopped");
  const final = await summaryOf("?tablesAt=3600");
  assert.deepEqual([final.steps.hit.requests, final.tablesAtSeconds], [200, undefined]);
});
