// Tests requests whose thread is stalled. On loopback, bytes arrive during their write.
// Process: its own, because it turns on the kernel's timestamps.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Socket } from "node:net";
import { describe, it } from "node:test";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { mayHaveTimestamps } from "../../../node/timing/kernel-timestamps.ts";
import { useKernelTimestamps } from "../../../node/timing/receive-times.ts";
import { clientOf, listen, requestTo } from "./h1/servers.ts";
import { ok, request2, scriptedServer } from "./h2/servers.ts";

const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe("a stalled thread", { skip: !mayHaveTimestamps() && "it needs Linux and node:ffi" }, () => {
  useKernelTimestamps();

  it("finds no timeout in a response that came in time, although a late one waits behind it", async () => {
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, nth) => {
          if (nth === 1) peer.send(ok(stream));
          if (nth < 3) return;
          peer.send(ok(stream - 2));
          block(600);
          peer.send(ok(stream));
          block(20);
        },
      }),
    );
    using client = clientOf();
    const send = (timeoutMs) => client.settle(request2(target.origin, { http: { version: 2, streams: 2 }, timeoutMs }));
    await send(10_000);
    const [first, second] = await Promise.all([send(500), send(500)]);
    assert.deepEqual([first.error, second.error], [null, "timeout"]);
  });

  it("starts the wait for a response before a stall that follows the write", async (t) => {
    await using target = await listen(createServer((_, response) => response.end()));
    using client = clientOf();
    await client.settle(requestTo(target.origin));
    const { write } = Socket.prototype;
    let writtenMs;
    const stall = function (...args) {
      writtenMs = monotonicMs();
      const result = write.apply(this, args);
      block(200);
      return result;
    };
    t.mock.method(Socket.prototype, "write", stall, { times: 1 });
    const exchange = await client.settle(requestTo(target.origin));
    assert.ok(exchange.writtenMs <= writtenMs && exchange.sentByMs < writtenMs + 150);
  });

  for (const http of [{}, { client: "undici" }])
    it(`opens a new connection if the target's close has arrived (${JSON.stringify(http)})`, async () => {
      const sockets = [];
      await using target = await listen(
        createServer((request, response) => sockets.push(request.socket) && response.end()),
      );
      using client = clientOf();
      await client.settle(requestTo(target.origin, { http }));
      sockets[0].destroy();
      block(20);
      const { status } = await client.settle(requestTo(target.origin, { http, method: "POST" }));
      assert.deepEqual([status, new Set(sockets).size], [200, 2]);
    });
});
