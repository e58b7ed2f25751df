// Memory of bodies that are kept: bounded for all requests together, and given back however they end.

import assert from "node:assert/strict";
import type { Server } from "node:net";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Call, HttpOptions } from "../../../../node/load/base/driver.ts";
import { KEPT_BODIES_BYTES, KEPT_BODY_BYTES } from "../../../../node/load/limits.ts";
import { KeptBody, keptBytes } from "../../../../node/load/protocols/http/body.ts";
import type { ErrorKind } from "../../../../node/metrics/results.ts";
import { answering, type Client, clientOf, listen, OK, onRequest, requestTo } from "./h1/servers.ts";
import { answering as answering2, data, goaway, head, ok, speaking } from "./h2/servers.ts";

/** What a target may do that has sent a part of its answer. */
interface Begun {
  finish(): void;
  hangUp(): void;
  /** It says that it has not looked at the request; to the next one it gives an answer. */
  giveBack(): void;
}

function begun1(onBegun: (begun: Begun) => void): Server {
  return onRequest((socket) => {
    socket.write("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhello");
    onBegun({
      finish: () => socket.write("hello"),
      hangUp: () => socket.destroy(),
      giveBack: () => assert.fail("HTTP/1.1 cannot"),
    });
  });
}

function begun2(onBegun: (begun: Begun) => void): Server {
  return speaking({
    onRequest: (peer, stream, nth) => {
      if (nth > 1) return peer.send(ok(stream));
      peer.send(head(stream), data(stream, "hello", 0));
      onBegun({
        finish: () => peer.send(data(stream, "hello")),
        hangUp: () => peer.socket.destroy(),
        giveBack: () => peer.send(goaway(0)),
      });
    },
  });
}

type End = (begun: Begun, client: Client, call: Call) => void;

/** [how a request ends, what makes it end so, kind of error; undefined if nobody is told] */
const ENDS: readonly (readonly [string, End, ErrorKind | null | undefined])[] = [
  ["is answered", ({ finish }) => finish(), null],
  ["fails", ({ hangUp }) => hangUp(), "reset"],
  ["times out", () => {}, "timeout"],
  ["is aborted", (_, _client, call) => void call.abort(), undefined],
];
const CLOSED: (typeof ENDS)[number] = ["ends with its client", (_, client) => client.close(), "reset"];
const GIVEN_BACK: (typeof ENDS)[number] = [
  "is given back though its answer had begun",
  ({ giveBack }) => giveBack(),
  "protocol",
];

const CLIENTS: readonly (readonly [string, HttpOptions, typeof begun1, typeof ENDS, () => Server])[] = [
  ["HTTP/1.1", {}, begun1, [...ENDS, CLOSED], () => answering(OK)],
  ["HTTP/2", { version: 2 }, begun2, [...ENDS, CLOSED, GIVEN_BACK], () => answering2((stream) => ok(stream))],
  ["undici", { client: "undici" }, begun1, ENDS, () => answering(OK)],
];

for (const [name, http, begin, ends, answer] of CLIENTS) {
  describe(`${name}: the memory of a body`, () => {
    for (const [how, end, kind] of ends) {
      it(`is given back when the request ${how}`, { timeout: 20_000 }, async () => {
        const { promise, resolve } = Promise.withResolvers<Begun>();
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

    it("is refused as too_large when others take all there is, and there again when they have ended", async () => {
      await using target = await listen(answer());
      using client = clientOf();
      const longest = Buffer.alloc(KEPT_BODY_BYTES);
      const others = Array.from({ length: KEPT_BODIES_BYTES / KEPT_BODY_BYTES }, () => new KeptBody());
      for (const other of others) assert.ok(other.append(longest, 0, longest.length));
      assert.equal((await client.settle(requestTo(target.origin, { http }))).error, "too_large");
      for (const other of others) other.release();
      const { error, body } = await client.settle(requestTo(target.origin, { http }));
      assert.deepEqual([error, body.toString(), keptBytes()], [null, "ok", 0]);
    });
  });
}
