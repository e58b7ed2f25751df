// Tests that the client keeps an agent that is late, as one that is short of CPU is, if it knows no other.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { FailoverClient, SlowError } from "../../node/client/failover.ts";

it("a stall of the command itself is not the agent's silence, also in its first request", async (t) => {
  const server = createServer((_, response) => setTimeout(() => response.end('{"ok":true}'), 100));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  server.once("request", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3200));
  const client = new FailoverClient([`http://127.0.0.1:${server.address().port}`], { token: "t" });
  assert.deepEqual([await client.call({ method: "GET", path: "/api/v1/runs" }), client.failures], [{ ok: true }, 0]);
});

describe("an agent that needs more than the usual timeout for everything", { concurrency: 2 }, () => {
  for (const [what, more] of [
    ["a request", {}],
    ["a request for which it queries its swarm", { isGathered: true }],
  ]) {
    it(`still serves ${what}`, async (t) => {
      let delayMs = 0;
      const server = createServer((_, response) => setTimeout(() => response.end('{"ok":true}'), delayMs).unref());
      await once(server.listen(0, "127.0.0.1"), "listening");
      t.after(() => server.close().closeAllConnections());
      const client = new FailoverClient([`http://127.0.0.1:${server.address().port}`], { token: "t" });
      const request = { method: "GET", path: "/api/v1/runs", ...more };
      await client.call(request);
      delayMs = 4500;
      assert.deepEqual(await client.call(request), { ok: true });
    });
  }
});

it("an agent that accepts connections is slow, and one that refuses them is gone", async (t) => {
  const server = createServer((request, response) => request.url === "/quick" && response.end("{}"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const client = new FailoverClient([`http://127.0.0.1:${server.address().port}`], { token: "t", giveUpMs: 50 });
  await client.call({ method: "GET", path: "/quick" });
  const request = { method: "GET", path: "/never", timeoutMs: 200 };
  await assert.rejects(client.call(request), SlowError);
  server.close().closeAllConnections();
  await assert.rejects(client.call(request), (error) => error.exitCode === 112 && !(error instanceof SlowError));
});
