// Tests the built-in HTTP/1.1 client and undici against well-behaved and misbehaving targets.

import assert from "node:assert/strict";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { test as testOnce } from "node:test";
import { type GuardPolicy, type Resolve, TargetGuard } from "../../../node/net/guard.ts";
import type { Exchange, PreparedRequest } from "../../../node/protocols/contract/driver.ts";
import { HttpDriver } from "../../../node/protocols/http/driver.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { holdClock } from "../../support/held-clock.ts";

/** Listens on a free port. Disposing of the result closes the server and all its connections. */
async function listen(server: Server): Promise<{ port: number } & AsyncDisposable> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    // Socket errors are expected, because some tests make the driver close or reset the connection.
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((closed) => server.close(closed));
    },
  };
}

/** Creates a target that responds to every request with these bytes. */
const responding = (bytes: string) => createServer((socket) => socket.on("data", () => socket.write(bytes)));
/** Creates a target that runs `act` when the first bytes of a request arrive. */
const onData = (act: (socket: Socket) => void) => createServer((socket) => socket.once("data", () => act(socket)));
const http = (listener: RequestListener) => createHttpServer(listener);

/** The client under test. Every test in this file runs once with each client. */
let client: "own" | "undici" = "own";

function requestTo(origin: string, more: Partial<PreparedRequest> = {}): PreparedRequest {
  const http = { client };
  return { method: "GET", origin, path: "/", headers: [], body: null, timeoutMs: 5_000, keepBody: true, http, ...more };
}

function test(name: string, run: () => Promise<void>): void {
  for (const each of ["own", "undici"] as const) {
    testOnce(`${each}: ${name}`, () => {
      client = each;
      return run();
    });
  }
}

/** These sink methods always allow a request to begin. */
const READY = { mayBegin: () => true, onDeferred: () => assert.fail("held") };

function settle(driver: HttpDriver, request: PreparedRequest): Promise<Exchange> {
  return new Promise((onSettled) => driver.send(request, { ...READY, onSettled }));
}

function setUp(policy: GuardPolicy = { loopbackOnly: true }, resolve?: Resolve): HttpDriver & Disposable {
  const driver = new HttpDriver(new TargetGuard(policy, resolve));
  return Object.assign(driver, { [Symbol.dispose]: () => driver.close() });
}

const FAILURES: readonly (readonly [string, () => Server, string])[] = [
  ["resets the connection", () => onData((socket) => socket.resetAndDestroy()), "reset"],
  ["closes the connection", () => onData((socket) => socket.end()), "reset"],
  ["never responds", () => createServer(), "timeout"],
  ["stalls in the middle of a body", () => responding("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nabc"), "timeout"],
  ["responds with garbage", () => responding("SSH-2.0-OpenSSH_9.6\r\n"), "protocol"],
  ["sends an endless header", () => responding(`HTTP/1.1 200 OK\r\nx: ${"y".repeat(100_000)}`), "protocol"],
  [
    "truncates its response",
    () => onData((socket) => socket.end("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nabc")),
    "reset",
  ],
];

for (const [what, server, kind] of FAILURES) {
  test(`a target that ${what} causes an error of kind "${kind}"`, async () => {
    await using target = await listen(server());
    using driver = setUp();
    const timeoutMs = kind === "timeout" ? 300 : 60_000;
    const exchange = await settle(driver, requestTo(`http://127.0.0.1:${target.port}`, { timeoutMs }));
    assert.equal(exchange.error, kind);
    assert.ok(exchange.endMs >= exchange.startMs);
  });
}

test("a target that does not listen causes an error of kind refused", async () => {
  const target = await listen(createServer());
  await target[Symbol.asyncDispose]();
  using driver = setUp();
  const exchange = await settle(driver, requestTo(`http://127.0.0.1:${target.port}`));
  assert.equal(exchange.error, "refused");
  assert.equal(exchange.writtenMs, 0);
  assert.equal(exchange.status, 0);
});

test("a response with any status is not an error, and the connection is reused", async () => {
  let connections = 0;
  const server = http((request, response) => {
    response.writeHead(Number(request.url!.slice(1)), { "X-Two": ["a", "b"] }).end("body");
  });
  server.on("connection", () => connections++);
  await using target = await listen(server);
  using driver = setUp();
  for (const status of [200, 404, 500, 302]) {
    const exchange = await settle(driver, requestTo(`http://127.0.0.1:${target.port}`, { path: `/${status}` }));
    assert.equal(exchange.error, null);
    assert.equal(exchange.status, status);
    assert.equal(exchange.body.toString(), "body");
    assert.equal(exchange.header("x-two"), "a, b");
    assert.equal(exchange.header("absent"), null);
  }
  assert.equal(connections, 1);
});

test("after a failure, the next request gets a new connection", async () => {
  let first = true;
  await using target = await listen(
    http((request, response) => {
      if (first) request.socket.destroy();
      else response.end("fine");
      first = false;
    }),
  );
  using driver = setUp();
  const request = requestTo(`http://127.0.0.1:${target.port}`);
  assert.equal((await settle(driver, request)).error, "reset");
  assert.equal((await settle(driver, request)).body.toString(), "fine");
});

test("concurrent requests use separate connections and are not pipelined", async () => {
  const waiting: (() => void)[] = [];
  await using target = await listen(
    http((_, response) => {
      waiting.push(() => response.end());
      if (waiting.length === 5) for (const respond of waiting) respond();
    }),
  );
  using driver = setUp();
  const request = requestTo(`http://127.0.0.1:${target.port}`);
  const all = await Promise.all(Array.from({ length: 5 }, () => settle(driver, request)));
  assert.ok(all.every(({ status }) => status === 200));
});

test("byte counts match the bytes on the socket, and the timestamps are in order", async () => {
  const received: Buffer[] = [];
  const rawResponse = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n";
  await using target = await listen(
    createServer((socket) =>
      socket.on("data", (chunk: Buffer) => {
        received.push(chunk);
        if (Buffer.concat(received).toString().endsWith("hello")) socket.write(rawResponse);
      }),
    ),
  );
  using driver = setUp();
  const request = requestTo(`http://127.0.0.1:${target.port}`, {
    method: "POST",
    path: "/x?y=1",
    headers: ["content-type", "text/plain", "x-a", "1"],
    body: "hello",
  });
  for (const round of [1, 2]) {
    received.length = 0;
    const exchange = await settle(driver, request);
    const bytes = Buffer.concat(received);
    assert.equal(exchange.bytesSent, bytes.length, `round ${round}`);
    assert.equal(exchange.bytesReceived, rawResponse.length, `round ${round}`);
    assert.match(bytes.toString(), /^POST \/x\?y=1 HTTP\/1\.1\r\n/);
    assert.match(bytes.toString(), /\r\nx-a: 1\r\n/);
    assert.equal(exchange.body.toString(), "abc");
    const times = [exchange.startMs, exchange.writtenMs, exchange.firstByteMs, exchange.endMs];
    assert.deepEqual(
      times.toSorted((a, b) => a - b),
      times,
    );
  }
});

test("a body that is not kept is only counted, while a kept body has a size limit", async () => {
  const size = 17 * 1024 * 1024;
  await using target = await listen(http((_, response) => response.end(Buffer.alloc(size))));
  using driver = setUp();
  const request = requestTo(`http://127.0.0.1:${target.port}`, { timeoutMs: 20_000 });
  const counted = await settle(driver, { ...request, keepBody: false });
  assert.equal(counted.error, null);
  assert.equal(counted.body.length, 0);
  assert.ok(counted.bytesReceived > size);
  assert.equal((await settle(driver, request)).error, "generator");
});

test("a 204 response has an empty body for any method", async () => {
  await using target = await listen(http((_, response) => response.writeHead(204).end()));
  using driver = setUp();
  for (const method of ["HEAD", "GET", "DELETE"]) {
    const exchange = await settle(driver, requestTo(`http://127.0.0.1:${target.port}`, { method }));
    assert.deepEqual([exchange.error, exchange.status, exchange.body.length], [null, 204, 0], method);
  }
});

test("an invalid request fails and is not sent", async () => {
  let requests = 0;
  await using target = await listen(http(() => requests++));
  using driver = setUp();
  const origin = `http://127.0.0.1:${target.port}`;
  const injected = await settle(driver, requestTo(origin, { headers: ["x", "a\r\nx-injected: 1"] }));
  assert.equal(injected.error, "other");
  assert.equal((await settle(driver, requestTo(origin, { path: "/a b" }))).error, "other");
  assert.equal(requests, 0);
});

test("an aborted request reports what was sent, and its sink is never called", async () => {
  const { promise: requested, resolve } = Promise.withResolvers<void>();
  await using target = await listen(createServer((socket) => socket.once("data", () => resolve())));
  using driver = setUp();
  using clock = holdClock();
  let settled = false;
  const call = driver.send(requestTo(`http://127.0.0.1:${target.port}`, { timeoutMs: 200 }), {
    ...READY,
    onSettled: () => (settled = true),
  });
  await requested;
  const exchange = call.abort();
  assert.ok(exchange.writtenMs > 0);
  assert.ok(exchange.bytesSent > 0);
  // This waits past the request's timeout, which the abort must have cancelled.
  clock.advance(300);
  await new Promise((later) => setTimeout(later, 300));
  assert.equal(settled, false);
});

test("a request that may no longer begin when its connection opens is not sent, and its sink is notified once", async () => {
  let requests = 0;
  await using target = await listen(
    http((_, response) => {
      requests++;
      response.end("ok");
    }),
  );
  using driver = setUp();
  const request = requestTo(`http://127.0.0.1:${target.port}`);
  const events: string[] = [];
  await new Promise<void>((held) => {
    driver.send(request, {
      onSettled: () => events.push("settled"),
      mayBegin: () => false,
      onDeferred: () => {
        events.push("held");
        held();
      },
    });
    assert.deepEqual(events, [], "before it was connected");
  });
  const { status } = await settle(driver, request);
  assert.equal(status, 200);
  assert.equal(requests, 1);
  assert.deepEqual(events, ["held"]);
});

test("an untrusted certificate causes an error of kind tls", async () => {
  const server = createHttpsServer({ key: KEY, cert: CERTIFICATE }, (_, response) => response.end());
  await using target = await listen(server);
  using driver = setUp();
  const exchange = await settle(driver, requestTo(`https://localhost:${target.port}`));
  assert.equal(exchange.error, "tls");
});

test("a target that does not speak TLS on an https URL causes an error of kind tls", async () => {
  await using target = await listen(http((_, response) => response.end()));
  using driver = setUp();
  assert.equal((await settle(driver, requestTo(`https://127.0.0.1:${target.port}`))).error, "tls");
});

test("the client never connects to a target that the guard refuses, by address or by name", async () => {
  let connections = 0;
  const server = createServer(() => connections++);
  await using target = await listen(server);
  using closed = setUp({ allow: ["192.0.2.1"] });
  assert.equal((await settle(closed, requestTo(`http://127.0.0.1:${target.port}`))).error, "blocked");
  using tricked = setUp({ allow: ["192.0.2.1"] }, (_, done) => done(null, [{ address: "127.0.0.1", family: 4 }]));
  assert.equal((await settle(tricked, requestTo(`http://rebound.test:${target.port}`))).error, "blocked");
  assert.equal(connections, 0);
});

test("the client connects to the resolved address that the guard checked", async () => {
  await using target = await listen(http((request, response) => response.end(request.headers.host)));
  using driver = setUp({ loopbackOnly: true }, (_, done) => done(null, [{ address: "127.0.0.1", family: 4 }]));
  const exchange = await settle(driver, requestTo(`http://shop.test:${target.port}`));
  assert.equal(exchange.body.toString(), `shop.test:${target.port}`);
});

test("a name that does not resolve causes an error of kind dns", async () => {
  const missing = Object.assign(new Error("getaddrinfo ENOTFOUND"), { code: "ENOTFOUND" });
  using driver = setUp({ loopbackOnly: true }, (_, done) => done(missing, []));
  assert.equal((await settle(driver, requestTo("http://nowhere.test"))).error, "dns");
});
