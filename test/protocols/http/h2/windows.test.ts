// Tests HTTP/2 flow control: invalid WINDOW_UPDATE frames (RFC 9113, 6.9), and large uploads that fill the windows.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_IDLE_FRAMES, MAX_UNREAD_BYTES } from "../../../../node/protocols/http/h2/limits.ts";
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
  scriptedServer,
  u32,
  WINDOW_UPDATE,
} from "./servers.ts";

const PROTOCOL_ERROR = 1;
const FLOW_CONTROL_ERROR = 3;
const MAX = 0x7fff_ffff;

describe("an invalid WINDOW_UPDATE on an open stream", () => {
  for (const [by, code] of [
    [MAX, FLOW_CONTROL_ERROR],
    [0, PROTOCOL_ERROR],
  ] as const) {
    it(`with increment ${by} resets the stream and keeps the connection`, async () => {
      const frames: Frame[] = [];
      const server = scriptedServer({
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

describe("an invalid WINDOW_UPDATE on the connection or on a stream that was not opened", () => {
  const rows = [
    [0, MAX, FLOW_CONTROL_ERROR],
    [0, 0, PROTOCOL_ERROR],
    [99, 1, PROTOCOL_ERROR],
  ] as const;
  for (const [stream, by, code] of rows) {
    it(`on stream ${stream} with increment ${by} closes the connection with the matching GOAWAY code`, async () => {
      const events = Promise.withResolvers<number>();
      const server = scriptedServer({
        onFrame: (_, { type, payload }) => void (type === GOAWAY && events.resolve(payload.readUInt32BE(4))),
        onRequest: (peer) => peer.send(frame(WINDOW_UPDATE, 0, stream, u32(by))),
      });
      await using target = await listen(server);
      using client = clientOf();
      assert.equal((await client.settle(request2(target.origin))).error, "protocol");
      assert.equal(await events.promise, code);
    });
  }
});

describe("large uploads do not trigger the flood protection", () => {
  it("if the target returns the windows in small increments", async () => {
    const pieceBytes = 512;
    const server = scriptedServer({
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
    const body = "x".repeat(2 * MAX_IDLE_FRAMES * pieceBytes);
    assert.equal((await client.settle(request2(target.origin, { method: "POST", body }))).error, null);
  });

  it("if many of them wait to be written while the target sends PINGs", async () => {
    const streams = 200;
    const body = "x".repeat(60_000);
    const server = scriptedServer({
      greeting: Buffer.concat([settings(), frame(WINDOW_UPDATE, 0, 0, u32(streams * body.length))]),
      onFrame: (peer, { type, flags, stream }) => {
        if (type === DATA)
          peer.send(frame(PING, 0, 0, "12345678"), ...((flags & END_STREAM) === 0 ? [] : [ok(stream)]));
      },
    });
    assert.ok(streams * body.length > 10 * MAX_UNREAD_BYTES);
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
