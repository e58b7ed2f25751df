// Tests that the route of the console's form for a locustfile starts one run for an idempotency key.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import Fastify from "fastify";
import { locustfileRoutes } from "../../node/api/console/locustfile.ts";

it("a key starts one run for each form, also for concurrent requests, and may be tried again after a failure", async () => {
  const server = Fastify();
  let starts = 0;
  const start = async () => {
    const number = starts++;
    await nextTurn();
    if (number === 0) throw new Error("no quorum");
    return `run-${number}`;
  };
  locustfileRoutes(server, { form: {}, start });
  const post = async (vus) => {
    const fields = { vus, "spawn-rate": "1", target: "", duration: "" };
    const body = JSON.stringify({ fields, classes: [], options: {} });
    const headers = { "idempotency-key": "k", "content-type": "text/plain" };
    return (await server.inject({ method: "POST", url: "/api/v1/locustfile", headers, body })).json().run;
  };
  assert.equal(await post("1"), undefined);
  assert.deepEqual(await Promise.all([post("1"), post("1")]), ["run-1", "run-1"]);
  assert.deepEqual([await post("1"), await post("2")], ["run-1", "run-2"]);
});
