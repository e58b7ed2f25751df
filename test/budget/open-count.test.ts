// Tests a thread's counts of connections and requests. A reused connection counts once.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, it } from "node:test";
import { OpenCount } from "../../node/budget/open-count.ts";
import { TargetGuard } from "../../node/net/guard.ts";
import { HttpDriver } from "../../node/protocols/http/driver.ts";

let server: Server;
let origin = "";

before(async () => {
  server = createServer((request, response) => {
    if (request.url === "/close") response.setHeader("connection", "close");
    response.end("ok");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

after(() => new Promise((resolve) => server.close(resolve)));

it("opened and closed connections are counted, and the counts are visible through shared memory", async () => {
  const count = new OpenCount();
  const elsewhere = new OpenCount(count.memory);
  const driver = new HttpDriver(new TargetGuard({ loopbackOnly: true }), count);
  const get = (path: string) =>
    new Promise<void>((resolve, reject) => {
      const request = { method: "GET", origin, path, headers: [], body: null, timeoutMs: 5000, keepBody: false };
      driver.send(request, {
        onSettled: () => resolve(),
        mayBegin: () => true,
        onDeferred: () => reject(new Error("deferred")),
      });
    });
  const numbers = () => [elsewhere.made, elsewhere.open];
  assert.deepEqual(numbers(), [0, 0]);
  await get("/");
  await get("/");
  assert.deepEqual(numbers(), [1, 1]);
  await Promise.all([get("/"), get("/"), get("/")]);
  assert.deepEqual(numbers(), [3, 3]);
  await Promise.all([get("/close"), get("/close"), get("/")]);
  assert.deepEqual(numbers(), [3, 1]);
  driver.close();
  assert.deepEqual(numbers(), [3, 0]);
});

it("a crashed thread has no open connections", () => {
  const count = new OpenCount();
  for (let i = 0; i < 5; i++) count.begin();
  count.end();
  count.endAll();
  assert.deepEqual([count.made, count.open], [5, 0]);
});

it("a request is in flight from when it is sent until it settles or its thread exits", () => {
  const count = new OpenCount();
  const elsewhere = new OpenCount(count.memory);
  for (let i = 0; i < 3; i++) count.send();
  count.settle();
  assert.equal(elsewhere.requests, 2);
  count.endAll();
  assert.deepEqual([elsewhere.requests, elsewhere.open], [0, 0]);
});
