// Tests requests whose thread is stalled. The target runs in this thread, so on loopback each arrival is known exactly.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { mayHaveTimestamps } from "../../../node/engine/base/kernel-timestamps.ts";
import { useKernelTimestamps } from "../../../node/engine/base/receive-times.ts";
import { clientOf, listen } from "./h1/servers.ts";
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
});
