// Tests HTTP/1.1 over TLS (certificate checks, ALPN, session resumption, the handshake limit) and the timing phases of
// a request.

import assert from "node:assert/strict";
import { createServer as createPlainServer } from "node:net";
import { after, afterEach, before, beforeEach, describe, it, mock } from "node:test";
import { createServer, getCACertificates, setDefaultCACertificates, type TLSSocket } from "node:tls";
import type { Resolve } from "../../../../node/net/guard.ts";
import type { Exchange } from "../../../../node/protocols/contract/driver.ts";
import { MAX_HANDSHAKES } from "../../../../node/protocols/http/limits.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { until } from "../../../support/until.ts";
import { clientOf, listen, OK, onRequest, requestTo } from "./servers.ts";

const CLOSING = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok";

function secure(response: string, seen: (socket: TLSSocket) => void = () => {}) {
  const server = createServer({ key: KEY, cert: CERTIFICATE, ALPNProtocols: ["h2", "http/1.1"] });
  const plain = onRequest((socket) => socket.write(response));
  server.on("secureConnection", (socket) => {
    seen(socket);
    plain.emit("connection", socket);
  });
  return server;
}

/**
 * Creates a server that completes only its first TLS handshake and stalls all others. It records the requested paths.
 */
function singleHandshakeServer(response: string) {
  const paths: string[] = [];
  const plain = onRequest((socket, head) => {
    paths.push(head.split(" ")[1]!);
    socket.write(response);
  });
  const secured = createServer({ key: KEY, cert: CERTIFICATE });
  secured.on("secureConnection", (socket) => plain.emit("connection", socket));
  const server = createPlainServer();
  server.once("connection", (socket) => secured.emit("connection", socket));
  return { server, paths };
}

/** Returns the durations of an exchange's phases: blocked, connecting, TLS, sending, waiting and receiving. */
function phases({ setup, startMs, writtenMs, firstByteMs, endMs }: Exchange): number[] {
  const { blockedMs, connectingMs, tlsMs } = setup ?? { blockedMs: 0, connectingMs: 0, tlsMs: 0 };
  const sendingMs = writtenMs - startMs - blockedMs - connectingMs - tlsMs;
  return [blockedMs, connectingMs, tlsMs, sendingMs, firstByteMs - writtenMs, endMs - firstByteMs];
}

describe("over TLS", () => {
  const trusted = getCACertificates("default");
  before(() => setDefaultCACertificates([...trusted, CERTIFICATE]));
  after(() => setDefaultCACertificates(trusted));

  it("http/1.1 is negotiated even if the target prefers h2, and the host name is sent by SNI", async () => {
    const seen: unknown[] = [];
    const server = secure(OK, ({ alpnProtocol, servername }) => seen.push([alpnProtocol, servername]));
    await using target = await listen(server, "https", "localhost");
    using client = clientOf();
    for (let i = 0; i < 3; i++) assert.equal((await client.settle(requestTo(target.origin))).body.toString(), "ok");
    assert.deepEqual(seen, [["http/1.1", "localhost"]]);
  });

  it("later connections resume the TLS session", async () => {
    const resumed: boolean[] = [];
    const server = secure(CLOSING, (socket) => resumed.push(socket.isSessionReused()));
    await using target = await listen(server, "https", "localhost");
    using client = clientOf();
    for (let i = 0; i < 3; i++) assert.equal((await client.settle(requestTo(target.origin))).error, null);
    assert.deepEqual(resumed, [false, true, true]);
  });

  it("a certificate for another name is rejected, even if it was accepted for its own name before", async () => {
    const resolve: Resolve = (_, done) => done(null, [{ address: "127.0.0.1", family: 4 }]);
    await using target = await listen(secure(CLOSING), "https", "localhost");
    using client = clientOf({ loopbackOnly: true }, resolve);
    assert.equal((await client.settle(requestTo(target.origin))).error, null);
    assert.equal((await client.settle(requestTo(`https://shop.test:${target.port}`))).error, "tls");
  });

  it("fifty connections that share the read buffer each get their own response", async () => {
    // The body is long enough to need several reads, which interleave with those of the other connections.
    const bodyOf = (path: string): string => path.repeat(20_000);
    const plain = onRequest((socket, head) => {
      const body = bodyOf(head.split(" ")[1]!);
      socket.write(`HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    });
    const server = createServer({ key: KEY, cert: CERTIFICATE });
    server.on("secureConnection", (socket) => plain.emit("connection", socket));
    await using target = await listen(server, "https", "localhost");
    using client = clientOf();
    const paths = Array.from({ length: 50 }, (_, i) => `/${i}`);
    for (let round = 0; round < 2; round++) {
      const send = (path: string) => client.settle(requestTo(target.origin, { path, timeoutMs: 20_000 }));
      const all = await Promise.all(paths.map(send));
      all.forEach(({ body }, i) => assert.ok(body.toString() === bodyOf(paths[i]!), `response ${i} of round ${round}`));
    }
    assert.equal(target.connections(), 50);
  });

  describe("while the handshake limit is reached", () => {
    // The clock is frozen and the thread is never idle, so every handshake counts against the limit.
    beforeEach(() => {
      const nowMs = performance.now();
      mock.method(performance, "now", () => nowMs);
      mock.method(performance, "eventLoopUtilization", () => ({ idle: 0, active: 0, utilization: 0 }));
    });
    afterEach(() => mock.restoreAll());

    for (const method of ["GET", "POST"]) {
      it(`a queued ${method} is sent before later requests and opens no unnecessary connection`, async () => {
        const { server, paths } = singleHandshakeServer(OK);
        await using target = await listen(server, "https", "localhost");
        using client = clientOf();
        const http = { pipelining: 2 };
        const send = (path: string, more = {}) => client.settle(requestTo(target.origin, { path, http, ...more }));
        const all = Array.from({ length: 2 * MAX_HANDSHAKES }, (_, i) => send(`/${i}`));
        // Two requests go to the handshake that starts when the first one ends, and three wait for a free connection.
        all.push(send("/two"), send("/more"), send("/first", { method }), send("/second"), send("/third"));
        await Promise.race(all);
        assert.equal((await send("/later")).error, null);
        assert.deepEqual(paths.slice(2), ["/first", "/second", "/third", "/later"]);
        // The other connections may still be looking up the host name.
        await until("the target has accepted them", () => target.connections() > MAX_HANDSHAKES);
        assert.equal(target.connections(), MAX_HANDSHAKES + 1);
      });
    }

    it("a queued request is not put on a connection that the target is about to close", async () => {
      const { server } = singleHandshakeServer(OK.replace("content-length", "keep-alive: timeout=0\r\ncontent-length"));
      await using target = await listen(server, "https", "localhost");
      using client = clientOf();
      // One of the two queued requests starts a new handshake when the first one ends.
      const all = Array.from({ length: MAX_HANDSHAKES + 2 }, () => client.settle(requestTo(target.origin)));
      assert.equal((await Promise.race(all)).error, null);
      client.close();
      const sent = (await Promise.all(all)).filter(({ bytesSent }) => bytesSent > 0);
      assert.equal(sent.length, 1);
    });
  });

  it("close: rst closes the connection after each response", async () => {
    await using target = await listen(secure(OK), "https", "localhost");
    using client = clientOf();
    const request = requestTo(target.origin, { http: { close: "rst" } });
    for (let i = 0; i < 2; i++) assert.equal((await client.settle(request)).error, null);
    assert.equal(target.connections(), 2);
  });

  it("the phases of a request are non-negative and add up to its duration", async () => {
    await using target = await listen(secure(OK), "https", "localhost");
    using client = clientOf();
    const first = await client.settle(requestTo(target.origin));
    const second = await client.settle(requestTo(target.origin));
    assert.ok(first.setup!.tlsMs > 0 && first.setup!.connectingMs > 0 && first.setup!.blockedMs > 0);
    assert.equal(second.setup, null);
    for (const exchange of [first, second]) {
      const parts = phases(exchange);
      assert.ok(
        parts.every((part) => part >= 0),
        parts.join(),
      );
      const sum = parts.reduce((a, b) => a + b, 0);
      assert.ok(Math.abs(sum - (exchange.endMs - exchange.startMs)) < 1e-6);
    }
  });
});

describe("without TLS", () => {
  it("the TLS time is zero, and a reused connection has no setup phases", async () => {
    await using target = await listen(onRequest((socket) => socket.write(OK)));
    using client = clientOf();
    const first = await client.settle(requestTo(target.origin));
    assert.equal(first.setup!.tlsMs, 0);
    assert.ok(first.setup!.connectingMs > 0);
    assert.equal((await client.settle(requestTo(target.origin))).setup, null);
  });

  it("a retried request counts the time of its first attempt as sending", async () => {
    const closing = OK.replace("content-length", "connection: close\r\ncontent-length");
    const server = onRequest((socket, _, nth) => void (nth === 1 && setTimeout(() => socket.write(closing), 50)));
    await using target = await listen(server);
    using client = clientOf();
    const request = requestTo(target.origin, { http: { pipelining: 2 } });
    const [, again] = await Promise.all([client.settle(request), client.settle(request)]);
    assert.equal(again!.error, null);
    assert.ok(phases(again!)[3]! >= 45, phases(again!).join());
    assert.ok(phases(again!).every((part) => part >= 0));
  });

  it("a large request counts as written when its last byte is handed to the operating system", async () => {
    const size = 32 * 1024 * 1024;
    const server = onRequest(() => {});
    server.removeAllListeners("connection");
    // The server reads nothing for 100 ms and then reads everything.
    server.on("connection", (socket) => {
      let bytes = 0;
      socket.pause();
      setTimeout(() => socket.resume(), 100);
      socket.on("data", (chunk: Buffer) => void ((bytes += chunk.length) > size && socket.write(OK)));
    });
    await using target = await listen(server);
    using client = clientOf();
    const request = requestTo(target.origin, { method: "POST", body: "x".repeat(size), timeoutMs: 20_000 });
    const exchange = await client.settle(request);
    assert.equal(exchange.error, null);
    assert.ok(phases(exchange)[3]! >= 90, phases(exchange).join());
  });
});
