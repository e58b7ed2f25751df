// Tests requests whose thread is stalled. On loopback, bytes arrive during their write.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Socket } from "node:net";
import { describe, it } from "node:test";
import { monotonicMs } from "../../../node/engine/base/clock.ts";
import { mayHaveTimestamps } from "../../../node/engine/base/kernel-timestamps.ts";
import { useKernelTimestamps } from "../../../node/engine/base/receive-times.ts";
import { noteWork } from "../../../node/engine/base/stalls.ts";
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

  // The kernel may send the end of a large request only after the target has read its start, and tells only that time.
  for (const sizeBytes of [100, 20_000])
    it(`leaves a stall before the write out of a small request only (${sizeBytes} bytes)`, async (t) => {
      await using target = await listen(
        createServer((request, response) => request.resume().on("end", () => response.end())),
      );
      using client = clientOf();
      await client.settle(requestTo(target.origin));
      const { write } = Socket.prototype;
      const stall = function (...args) {
        block(200);
        return write.apply(this, args);
      };
      t.mock.method(Socket.prototype, "write", stall, { times: 1 });
      const beganMs = monotonicMs();
      noteWork(beganMs);
      const { startMs } = await client.settle(
        requestTo(target.origin, { method: "POST", body: Buffer.alloc(sizeBytes) }),
      );
      assert.equal(startMs - beganMs > 150, sizeBytes === 100);
    });
});
