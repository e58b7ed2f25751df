// Tests that small frames do not each trigger a window update, and that a large transfer still completes.

import assert from "node:assert/strict";
import { it } from "node:test";
import type { Stream } from "@libp2p/interface";
import { createHost } from "../../node/mesh/host.ts";
import { batchWindowUpdates } from "../../node/mesh/window-updates.ts";
import "../../node/tools/table.ts";

const PROTOCOL = "/test/1";

/** Writes `sizeBytes` to a stream in pieces. Returns the bytes received and the number of window updates sent. */
async function received(sizeBytes: number, pieceBytes: number): Promise<{ bytes: number; updates: number }> {
  const server = await createHost(["/ip4/127.0.0.1/tcp/0"], null);
  const client = await createHost([], null);
  const done = Promise.withResolvers<{ bytes: number; updates: number }>();
  await server.handle(PROTOCOL, async (stream) => {
    assert.ok(batchWindowUpdates(stream), "the muxer's streams have the expected internals");
    const inner = stream as unknown as { sendFrame(frame: { type: number }): void };
    const send = inner.sendFrame;
    let updates = 0;
    inner.sendFrame = (frame) => {
      if (frame.type === 1) updates++;
      send(frame);
    };
    let bytes = 0;
    for await (const chunk of stream) {
      bytes += chunk.byteLength;
      if (bytes >= sizeBytes) break;
    }
    done.resolve({ bytes, updates });
  });
  const stream = await client.dialProtocol(server.getMultiaddrs(), PROTOCOL);
  const piece = new Uint8Array(pieceBytes);
  for (let sent = 0; sent < sizeBytes; sent += pieceBytes) if (!stream.send(piece)) await stream.onDrain();
  const result = await done.promise;
  await Promise.all([client.stop(), server.stop()]);
  return result;
}

it("a thousand frames of 78 bytes need no update", async () => {
  assert.deepEqual(await received(78_000, 78), { bytes: 78_000, updates: 0 });
});

it("eight MiB pass through a smaller window", async () => {
  const { bytes, updates } = await received(8 * 2 ** 20, 64 * 1024);
  assert.equal(bytes, 8 * 2 ** 20);
  assert.ok(updates > 0 && updates < 100, `${updates} updates`);
});

it("a stream without the expected internals is left unchanged", () => {
  const stream = { sendWindowUpdate: "?" } as unknown as Stream;
  assert.equal(batchWindowUpdates(stream), false);
  assert.deepEqual(stream, { sendWindowUpdate: "?" });
});

it("a stream that is opened as its connection closes fails without an uncaught exception", async (t) => {
  const [server, client] = await Promise.all([createHost(["/ip4/127.0.0.1/tcp/0"], null), createHost([], null)]);
  t.after(() => Promise.all([client.stop(), server.stop()]));
  const connection = await client.dial(server.getMultiaddrs());
  // The encrypted stream below the muxer closes before the connection hears of it.
  connection.muxer.maConn.writeStatus = "closed";
  await assert.rejects(connection.newStream(PROTOCOL));
});
