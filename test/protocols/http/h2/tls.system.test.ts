// Tests ALPN: `version: 2` requires HTTP/2, and `version: auto` lets the target choose.

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { after, before, describe, it } from "node:test";
import { createServer, getCACertificates, setDefaultCACertificates, type TLSSocket } from "node:tls";
import type { Exchange, PreparedRequest } from "../../../../node/protocols/contract/driver.ts";
import { MAX_HANDSHAKES } from "../../../../node/protocols/http/limits.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { clientOf, listen, OK, onRequest, requestTo } from "../h1/servers.ts";
import { serveHttp2, head, ok, request2 } from "./servers.ts";

/** Creates a TLS server that speaks HTTP/2 or HTTP/1.1, whichever ALPN selects. */
function secure(protocols: readonly string[] | null, seen: (socket: TLSSocket) => void = () => {}) {
  const server = createServer({
    key: KEY,
    cert: CERTIFICATE,
    ...(protocols === null ? {} : { ALPNProtocols: [...protocols] }),
  });
  const plain = onRequest((socket) => socket.write(OK));
  let nth = 0;
  server.on("secureConnection", (socket) => {
    seen(socket);
    if (socket.alpnProtocol !== "h2") plain.emit("connection", socket);
    else serveHttp2(socket as Socket, { onRequest: (peer, stream) => peer.send(ok(stream)) }, () => ++nth);
  });
  return server;
}

const auto = (origin: string, more: Partial<PreparedRequest> = {}): PreparedRequest =>
  requestTo(origin, { ...more, http: { version: "auto", streams: 4 } });

describe("over TLS", () => {
  const trusted = getCACertificates("default");
  before(() => setDefaultCACertificates([...trusted, CERTIFICATE]));
  after(() => setDefaultCACertificates(trusted));

  it("version 2 offers only h2, and the host name is sent by SNI", async () => {
    const seen: unknown[] = [];
    await using target = await listen(
      secure(["http/1.1", "h2"], ({ alpnProtocol, servername }) => seen.push([alpnProtocol, servername])),
      "https",
      "localhost",
    );
    using client = clientOf();
    for (let i = 0; i < 3; i++) assert.equal((await client.settle(request2(target.origin))).body.toString(), "ok");
    assert.deepEqual(seen, [["h2", "localhost"]]);
  });

  for (const [what, protocols] of [
    ["offers HTTP/1.1 only", ["http/1.1"]],
    ["does not support ALPN", null],
  ] as const) {
    it(`with version 2, a target that ${what} causes an error of kind version, and nothing is sent`, async () => {
      await using target = await listen(secure(protocols), "https", "localhost");
      using client = clientOf();
      const { error, writtenMs, bytesSent } = await client.settle(request2(target.origin));
      assert.deepEqual([error, writtenMs, bytesSent], ["version", 0, 0]);
    });

    it(`with version auto, a target that ${what} gets HTTP/1.1 and is offered HTTP/2 only once`, async () => {
      await using target = await listen(secure(protocols), "https", "localhost");
      using client = clientOf();
      const all: Exchange[] = [];
      for (let i = 0; i < 3; i++) all.push(await client.settle(auto(target.origin)));
      assert.deepEqual(
        all.map(({ error, body }) => [error, body.toString()]),
        new Array(3).fill([null, "ok"]),
      );
      assert.equal(target.connections(), 1);
      const { setup, startMs, writtenMs, firstByteMs, endMs } = all[0]!;
      assert.ok(setup!.blockedMs > 0 && setup!.tlsMs > 0 && setup!.connectingMs > 0);
      const times = [
        startMs,
        startMs + setup!.blockedMs + setup!.connectingMs + setup!.tlsMs,
        writtenMs,
        firstByteMs,
        endMs,
      ];
      assert.deepEqual(
        times.toSorted((a, b) => a - b),
        times,
      );
    });
  }

  it("with version auto, a target that supports both versions gets multiplexed HTTP/2", async () => {
    const seen: unknown[] = [];
    await using target = await listen(
      secure(["h2", "http/1.1"], ({ alpnProtocol }) => seen.push(alpnProtocol)),
      "https",
      "localhost",
    );
    using client = clientOf();
    const all = await Promise.all(Array.from({ length: 8 }, () => client.settle(auto(target.origin))));
    assert.deepEqual(
      all.map(({ error, body }) => [error, body.toString()]),
      new Array(8).fill([null, "ok"]),
    );
    assert.deepEqual(seen, ["h2", "h2"]);
  });

  it("concurrent requests all fall back to HTTP/1.1 when HTTP/2 is declined", async () => {
    await using target = await listen(secure(["http/1.1"]), "https", "localhost");
    using client = clientOf();
    const all = await Promise.all(Array.from({ length: 8 }, () => client.settle(auto(target.origin))));
    assert.deepEqual(
      all.map(({ error, body }) => [error, body.toString()]),
      new Array(8).fill([null, "ok"]),
    );
  });

  it("queued requests do not offer HTTP/2 again after it was declined", async () => {
    let offers = 0;
    const ALPNCallback = ({ protocols }: { protocols: readonly string[] }): string => {
      if (protocols.includes("h2")) offers++;
      return "http/1.1";
    };
    const server = createServer({ key: KEY, cert: CERTIFICATE, ALPNCallback });
    const plain = onRequest((socket) => socket.write(OK));
    server.on("secureConnection", (socket) => plain.emit("connection", socket));
    await using target = await listen(server, "https", "localhost");
    using client = clientOf();
    const request = requestTo(target.origin, { timeoutMs: 120_000, http: { version: "auto" } });
    const all = await Promise.all(Array.from({ length: 6 * MAX_HANDSHAKES }, () => client.settle(request)));
    assert.ok(all.every(({ status }) => status === 200));
    // The bound allows for the handshakes already in progress, plus some more if the first one was slow.
    assert.ok(offers < 3 * MAX_HANDSHAKES, `${offers} offers`);
  });

  it("a declined request does not fall back if it may no longer begin, and its sink is notified once", async () => {
    await using target = await listen(secure(["http/1.1"]), "https", "localhost");
    using client = clientOf();
    await new Promise<void>((onDeferred) => {
      client.send(auto(target.origin), { onSettled: () => assert.fail("settled"), mayBegin: () => false, onDeferred });
    });
    assert.equal(target.connections(), 1);
  });

  it("a request with version auto can be aborted, and one timeout covers both of its attempts", async () => {
    const silent = createServer({ key: KEY, cert: CERTIFICATE, ALPNProtocols: ["http/1.1"] });
    await using target = await listen(silent, "https", "localhost");
    using client = clientOf();
    const { call, settled } = client.start(auto(target.origin));
    void settled.then(() => assert.fail("settled"));
    assert.equal(call.abort().status, 0);
    const late = await client.settle(auto(target.origin, { timeoutMs: 300 }));
    assert.equal(late.error, "timeout");
    const lastedMs = late.endMs - late.startMs;
    assert.ok(lastedMs >= 300, `${lastedMs} ms`);
  });

  it("later connections resume the TLS session", async () => {
    const resumed: boolean[] = [];
    await using target = await listen(
      secure(["h2"], (socket) => resumed.push(socket.isSessionReused())),
      "https",
      "localhost",
    );
    using client = clientOf();
    for (let i = 0; i < 3; i++)
      assert.equal(
        (await client.settle(request2(target.origin, { http: { version: 2, close: "close" } }))).error,
        null,
      );
    assert.deepEqual(resumed, [false, true, true]);
  });

  it("forty connections that share the read buffer each get their own response", async () => {
    const server = createServer({ key: KEY, cert: CERTIFICATE, ALPNProtocols: ["h2"] });
    server.on("secureConnection", (socket) =>
      serveHttp2(
        socket,
        {
          onRequest: (peer, stream, _, fields) => {
            const body = fields[fields.indexOf(":path") + 1]!.repeat(20_000);
            const pieces: Buffer[] = [];
            for (let from = 0; from < body.length; from += 16_384) {
              const part = Buffer.from(body.slice(from, from + 16_384));
              const start = Buffer.alloc(9);
              start.writeUIntBE(part.length, 0, 3);
              start.writeUInt8(from + 16_384 >= body.length ? 1 : 0, 4);
              start.writeUInt32BE(stream, 5);
              pieces.push(start, part);
            }
            peer.send(head(stream), ...pieces);
          },
        },
        () => 0,
      ),
    );
    await using target = await listen(server, "https", "localhost");
    using client = clientOf();
    const paths = Array.from({ length: 80 }, (_, i) => `/${i}`);
    const all = await Promise.all(
      paths.map((path) =>
        client.settle(request2(target.origin, { path, timeoutMs: 120_000, http: { version: 2, streams: 2 } })),
      ),
    );
    all.forEach(({ body }, i) => assert.ok(body.toString() === paths[i]!.repeat(20_000), `response ${i}`));
    assert.equal(target.connections(), 40);
  });

  for (const [version, request] of [
    ["1.1", requestTo],
    ["2", request2],
  ] as const) {
    it(`400 concurrent requests over HTTP/${version} all succeed and report how long they waited for a connection`, async () => {
      await using target = await listen(secure(["h2", "http/1.1"]), "https", "localhost");
      using client = clientOf();
      const all = await Promise.all(
        Array.from({ length: 400 }, () => client.settle(request(target.origin, { timeoutMs: 120_000 }))),
      );
      assert.deepEqual(
        all.map(({ error, status }) => [error, status]),
        new Array(400).fill([null, 200]),
      );
      for (const { setup, startMs, writtenMs } of all) {
        const times = [
          startMs,
          startMs + setup!.blockedMs,
          startMs + setup!.blockedMs + setup!.connectingMs + setup!.tlsMs,
          writtenMs,
        ];
        assert.deepEqual(
          times.toSorted((a, b) => a - b),
          times,
        );
      }
      assert.ok(
        all.some(({ setup }) => setup!.connectingMs === 0),
        "every request opened its own connection",
      );
      assert.ok(target.connections() < 400, `${target.connections()} connections`);
    });
  }
});

it("without TLS, version auto uses HTTP/1.1", async () => {
  await using target = await listen(onRequest((socket) => socket.write(OK)));
  using client = clientOf();
  assert.equal((await client.settle(auto(target.origin))).body.toString(), "ok");
});
