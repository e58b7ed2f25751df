// Windows: what a target that widens them wrongly costs, a stream or the connection (RFC 9113, 6.9), and long requests that fill them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { IDLE_FRAMES, UNREAD_BYTES } from "../../../../../node/load/protocols/http/h2/limits.ts";
import { clientOf, listen } from "../h1/servers.ts";
import {
  DATA,
  END_STREAM,
  frame,
  type Frame,
  GOAWAY,
  ok,
  PING,
  request2,
  RST_STREAM,
  settings,
  speaking,
  u32,
  WINDOW_UPDATE,
} from "./servers.ts";

const PROTOCOL_ERROR = 1;
const FLOW_CONTROL_ERROR = 3;
const MOST = 0x7fff_ffff;

describe("of a stream, by too much or by nothing", () => {
  for (const [by, code] of [
    [MOST, FLOW_CONTROL_ERROR],
    [0, PROTOCOL_ERROR],
  ] as const) {
    it(`by ${by}: the stream is reset, and the connection goes on`, async () => {
      const frames: Frame[] = [];
      const server = speaking({
        onFrame: (_, got) => void frames.push(got),
        onRequest: (peer, stream, nth) => peer.send(nth === 1 ? frame(WINDOW_UPDATE, 0, stream, u32(by)) : ok(stream)),
      });
      await using target = await listen(server);
      using client = clientOf();
      assert.equal((await client.settle(request2(target.origin))).error, "protocol");
      assert.equal((await client.settle(request2(target.origin))).error, null);
      assert.equal(target.connections(), 1);
      const resets = frames.filter(({ type }) => type === RST_STREAM);
      assert.deepEqual(
        resets.map(({ stream, payload }) => [stream, payload.readUInt32BE(0)]),
        [[1, code]],
      );
    });
  }
});

describe("of the connection by too much or by nothing, or of a stream that never was", () => {
  const rows = [
    [0, MOST, FLOW_CONTROL_ERROR],
    [0, 0, PROTOCOL_ERROR],
    [99, 1, PROTOCOL_ERROR],
  ] as const;
  for (const [stream, by, code] of rows) {
    it(`stream ${stream} by ${by}: the connection is given up, and the target is told why`, async () => {
      const told = Promise.withResolvers<number>();
      const server = speaking({
        onFrame: (_, { type, payload }) => void (type === GOAWAY && told.resolve(payload.readUInt32BE(4))),
        onRequest: (peer) => peer.send(frame(WINDOW_UPDATE, 0, stream, u32(by))),
      });
      await using target = await listen(server);
      using client = clientOf();
      assert.equal((await client.settle(request2(target.origin))).error, "protocol");
      assert.equal(await told.promise, code);
    });
  }
});

describe("long requests are no flood of the target's", () => {
  it("though it gives back their windows in small pieces", async () => {
    const pieceBytes = 512;
    const server = speaking({
      onFrame: (peer, { type, flags, stream, payload }) => {
        if (type !== DATA) return;
        const pieces = Array.from({ length: Math.ceil(payload.length / pieceBytes) }, () =>
          [0, stream].map((of) => frame(WINDOW_UPDATE, 0, of, u32(pieceBytes))),
        );
        peer.send(...pieces.flat(), ...((flags & END_STREAM) === 0 ? [] : [ok(stream)]));
      },
    });
    await using target = await listen(server);
    using client = clientOf();
    const body = "x".repeat(2 * IDLE_FRAMES * pieceBytes);
    assert.equal((await client.settle(request2(target.origin, { method: "POST", body }))).error, null);
  });

  it("though many of them wait to be written when it asks for answers", async () => {
    const streams = 200;
    const body = "x".repeat(60_000);
    const server = speaking({
      greeting: Buffer.concat([settings(), frame(WINDOW_UPDATE, 0, 0, u32(streams * body.length))]),
      onFrame: (peer, { type, flags, stream }) => {
        if (type === DATA)
          peer.send(frame(PING, 0, 0, "12345678"), ...((flags & END_STREAM) === 0 ? [] : [ok(stream)]));
      },
    });
    assert.ok(streams * body.length > 10 * UNREAD_BYTES);
    await using target = await listen(server);
    using client = clientOf();
    const request = request2(target.origin, { method: "POST", body, http: { version: 2, streams } });
    const all = await Promise.all(Array.from({ length: streams }, () => client.settle(request)));
    assert.deepEqual(
      all.map(({ error }) => error),
      new Array(streams).fill(null),
    );
  });
});
