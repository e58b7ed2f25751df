// Tests that kept response bodies share one memory budget and are released however their requests end.

import assert from "node:assert/strict";
import type { Server } from "node:net";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { MAX_KEPT_BODIES_BYTES, MAX_KEPT_BODY_BYTES } from "../../../node/budget/limits.ts";
import type { ErrorKind } from "../../../node/metrics/results.ts";
import type { Call, HttpOptions } from "../../../node/protocols/contract/driver.ts";
import { KeptBody, keptBytes } from "../../../node/protocols/http/body.ts";
import { responding, type Client, clientOf, listen, OK, onRequest, requestTo } from "./h1/servers.ts";
import { responding as respondingHttp2, data, goaway, head, ok, scriptedServer } from "./h2/servers.ts";

/** The actions that a target can take after it has sent part of a response. */
interface PartialResponse {
  finish(): void;
  hangUp(): void;
  /** Sends a GOAWAY that marks the request as unprocessed. The retry then gets a normal response. */
  sendGoaway(): void;
}

function partialHttp1(onBegun: (begun: PartialResponse) => void): Server {
  return onRequest((socket) => {
    socket.write("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhello");
    onBegun({
      finish: () => socket.write("hello"),
      hangUp: () => socket.destroy(),
      sendGoaway: () => assert.fail("HTTP/1.1 cannot"),
    });
  });
}

function partialHttp2(onBegun: (begun: PartialResponse) => void): Server {
  return scriptedServer({
    onRequest: (peer, stream, nth) => {
      if (nth > 1) return peer.send(ok(stream));
      peer.send(head(stream), data(stream, "hello", 0));
      onBegun({
        finish: () => peer.send(data(stream, "hello")),
        hangUp: () => peer.socket.destroy(),
        sendGoaway: () => peer.send(goaway(0)),
      });
    },
  });
}

type End = (begun: PartialResponse, client: Client, call: Call) => void;

/**
 * Each row holds how the request ends, the action that ends it, and the error kind (undefined if the sink is not
 * called).
 */
const ENDS: readonly (readonly [string, End, ErrorKind | null | undefined])[] = [
  ["succeeds", ({ finish }) => finish(), null],
  ["fails", ({ hangUp }) => hangUp(), "reset"],
  ["times out", () => {}, "timeout"],
  ["is aborted", (_, _client, call) => void call.abort(), undefined],
];
const CLOSED: (typeof ENDS)[number] = ["ends because its client is closed", (_, client) => client.close(), "reset"];
const UNPROCESSED: (typeof ENDS)[number] = [
  "is marked unprocessed by GOAWAY after its response has begun",
  ({ sendGoaway }) => sendGoaway(),
  "protocol",
];

const CLIENTS: readonly (readonly [string, HttpOptions, typeof partialHttp1, typeof ENDS, () => Server])[] = [
  ["HTTP/1.1", {}, partialHttp1, [...ENDS, CLOSED], () => responding(OK)],
  [
    "HTTP/2",
    { version: 2 },
    partialHttp2,
    [...ENDS, CLOSED, UNPROCESSED],
    () => respondingHttp2((stream) => ok(stream)),
  ],
  ["undici", { client: "undici" }, partialHttp1, ENDS, () => responding(OK)],
];

for (const [name, http, begin, ends, respond] of CLIENTS) {
  describe(`${name}: the memory of a kept body`, () => {
    for (const [how, end, kind] of ends) {
      it(`is released when the request ${how}`, { timeout: 20_000 }, async () => {
        const { promise, resolve } = Promise.withResolvers<PartialResponse>();
        await using target = await listen(begin(resolve));
        using client = clientOf();
        const { call, settled } = client.start(
          requestTo(target.origin, { http, timeoutMs: kind === "timeout" ? 1_000 : 10_000 }),
        );
        const begun = await promise;
        while (keptBytes() === 0) await setImmediate();
        end(begun, client, call);
        if (kind !== undefined) assert.equal((await settled).error, kind);
        assert.equal(keptBytes(), 0);
      });
    }

    it("is a limit of the generator while other bodies use the whole budget, and is available again afterwards", async () => {
      await using target = await listen(respond());
      using client = clientOf();
      const longest = Buffer.alloc(MAX_KEPT_BODY_BYTES);
      const others = Array.from({ length: MAX_KEPT_BODIES_BYTES / MAX_KEPT_BODY_BYTES }, () => new KeptBody());
      for (const other of others) assert.ok(other.append(longest, 0, longest.length));
      assert.equal((await client.settle(requestTo(target.origin, { http }))).error, "generator");
      for (const other of others) other.release();
      const { error, body } = await client.settle(requestTo(target.origin, { http }));
      assert.deepEqual([error, body.toString(), keptBytes()], [null, "ok", 0]);
    });
  });
}
