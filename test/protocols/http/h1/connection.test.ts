// Tests HTTP/1.1 connections: reuse, closing, keep-alive timeouts, pipelining, and which requests are retried.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { createServer, type Socket } from "node:net";
import { describe, it } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Exchange, HttpOptions } from "../../../../node/protocols/contract/driver.ts";
import type { Http1Call } from "../../../../node/protocols/http/h1/call.ts";
import { FINISH_UPLOAD_MS } from "../../../../node/protocols/http/h1/limits.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { holdClock, timeOutWhen } from "../../../support/held-clock.ts";
import { clientOf, listen, OK, onRequest, READY, requestTo } from "./servers.ts";

const CLOSING = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok";
const seconds = (text: string, count: number): string =>
  `HTTP/1.1 200 OK\r\nkeep-alive: timeout=${count}\r\ncontent-length: ${text.length}\r\n\r\n${text}`;
const statuses = (all: readonly Exchange[]): number[] => all.map(({ status }) => status);

describe("a connection that the target closes while it is idle", () => {
  for (const method of ["GET", "DELETE", "POST", "PATCH"]) {
    for (const [how, end] of [
      ["closed", (socket: Socket) => socket.end()],
      ["reset", (socket: Socket) => socket.resetAndDestroy()],
    ] as const) {
      it(`fails a ${method} that is already on its way when the connection is ${how}, and never retries it`, async () => {
        // A stall between the requests would make the close look like an idle timeout.
        using _clock = holdClock();
        let seen = 0;
        // The target reads the second request on a connection and then closes, as if the request had arrived just too
        // late.
        await using target = await listen(
          onRequest((socket, _, nth) => {
            seen++;
            if (nth === 2) end(socket);
            else socket.write(OK);
          }),
        );
        using client = clientOf();
        const request = requestTo(target.origin, { method });
        const first = await client.settle(request);
        const second = await client.settle(request);
        assert.deepEqual([first.error, second.error, second.bytesSent], [null, "reset", first.bytesSent]);
        assert.equal((await client.settle(request)).error, null);
        assert.equal(seen, 3);
      });
    }
  }

  it("is not reused once the client has seen the close", async () => {
    await using target = await listen(onRequest((socket) => socket.write(OK)));
    using client = clientOf();
    await client.settle(requestTo(target.origin));
    await target.hangUp();
    const { error } = await client.settle(requestTo(target.origin, { method: "POST" }));
    assert.equal(error, null);
    assert.equal(target.connections(), 2);
  });
});

describe("a connection", () => {
  it("is reused for the next request, most recently used first", async () => {
    const ports: number[] = [];
    await using target = await listen(
      onRequest((socket) => {
        ports.push(socket.remotePort!);
        socket.write(OK);
      }),
    );
    using client = clientOf();
    await Promise.all([client.settle(requestTo(target.origin)), client.settle(requestTo(target.origin))]);
    for (let i = 0; i < 3; i++) await client.settle(requestTo(target.origin));
    assert.equal(target.connections(), 2);
    assert.equal(new Set(ports.slice(2)).size, 1);
  });

  for (const [what, response, requests] of [
    ["sends connection: close", CLOSING, 1],
    ["speaks HTTP/1.0", "HTTP/1.0 200 OK\r\ncontent-length: 2\r\n\r\nok", 1],
    [
      "speaks HTTP/1.0 and sends keep-alive",
      "HTTP/1.0 200 OK\r\nconnection: Keep-Alive\r\ncontent-length: 2\r\n\r\nok",
      3,
    ],
    ["sends keep-alive: timeout=0", seconds("ok", 0), 1],
    ["sends keep-alive: timeout=60", seconds("ok", 60), 3],
    ["sends two responses to one request", OK + OK, 1],
    ["adds a line end after its response", `${OK}\r\n`, 1],
  ] as const) {
    it(`to a target that ${what} carries ${requests} of 3 requests`, async () => {
      const counts = new Map<Socket, number>();
      await using target = await listen(
        onRequest((socket) => {
          counts.set(socket, (counts.get(socket) ?? 0) + 1);
          socket.write(response);
        }),
      );
      using client = clientOf();
      for (let i = 0; i < 3; i++) assert.equal((await client.settle(requestTo(target.origin))).body.toString(), "ok");
      assert.equal(Math.max(...counts.values()), requests);
    });
  }

  it("is reused after a 304 with a content-length", async () => {
    await using target = await listen(
      onRequest((socket) => socket.write("HTTP/1.1 304 Not Modified\r\ncontent-length: 43\r\n\r\n")),
    );
    using client = clientOf();
    const all = [await client.settle(requestTo(target.origin)), await client.settle(requestTo(target.origin))];
    assert.deepEqual([statuses(all), target.connections()], [[304, 304], 1]);
  });

  it("is closed when unsolicited data arrives, and the data is not taken for a response", async () => {
    let later: Socket | null = null;
    await using target = await listen(
      onRequest((socket, head) => {
        later ??= socket;
        socket.write(head.includes("/2") ? OK.replace("ok", "me") : OK);
      }),
    );
    using client = clientOf();
    await client.settle(requestTo(target.origin));
    const closed = new Promise((resolve) => later!.once("close", resolve));
    later!.write(OK);
    await closed;
    assert.equal((await client.settle(requestTo(target.origin, { path: "/2" }))).body.toString(), "me");
    assert.equal(target.connections(), 2);
  });

  for (const [close, header, closeEvent] of [
    ["keep", "keep-alive", null],
    ["close", "close", "end"],
    ["rst", "close", "ECONNRESET"],
  ] as const) {
    it(`with close: ${close} sends connection: ${header} and ${closeEvent === null ? "stays open" : `closes with ${closeEvent}`}`, async () => {
      const heads: string[] = [];
      const { promise: gone, resolve } = Promise.withResolvers<string>();
      const server = onRequest((socket, head) => {
        heads.push(head);
        socket.write(OK);
      });
      server.on("connection", (socket: Socket) => {
        socket.once("error", (error: NodeJS.ErrnoException) => resolve(error.code!));
        socket.once("end", () => resolve("end"));
      });
      await using target = await listen(server);
      using client = clientOf();
      const http: HttpOptions = { close };
      for (let i = 0; i < 2; i++)
        assert.equal((await client.settle(requestTo(target.origin, { http, step: heads }))).error, null);
      assert.match(heads[1]!, new RegExp(`\r\nconnection: ${header}(\r\n|$)`));
      assert.equal(target.connections(), closeEvent === null ? 1 : 2);
      if (closeEvent !== null) assert.equal(await gone, closeEvent);
    });
  }

  it("is reused for consecutive large requests", async () => {
    const body = "x".repeat(1024 * 1024);
    const server = onRequest(() => {});
    server.removeAllListeners("connection");
    server.on("connection", (socket) => {
      let bytes = 0;
      socket.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes <= body.length) return;
        bytes = 0;
        socket.write(OK);
      });
    });
    await using target = await listen(server);
    using client = clientOf();
    for (let i = 0; i < 3; i++)
      assert.equal((await client.settle(requestTo(target.origin, { method: "POST", body }))).status, 200);
    assert.equal(target.connections(), 1);
  });

  it("tries the next address of a name if the first one refuses", async () => {
    await using target = await listen(onRequest((socket) => socket.write(OK)));
    const addresses = [
      { address: "::1", family: 6 },
      { address: "127.0.0.2", family: 4 },
      { address: "127.0.0.1", family: 4 },
    ];
    using client = clientOf({ loopbackOnly: true }, (_, done) => done(null, addresses));
    for (let i = 0; i < 2; i++)
      assert.equal((await client.settle(requestTo(`http://shop.test:${target.port}`))).body.toString(), "ok");
    assert.equal(target.connections(), 1);
  });

  it("is closed if the response arrives before a large request is fully written", async () => {
    await using target = await listen(onRequest((socket) => socket.write(OK.replace("200 OK", "413 Too Large"))));
    using client = clientOf();
    const request = requestTo(target.origin, { method: "POST", body: "x".repeat(64 * 1024 * 1024) });
    const { status, error } = await client.settle(request);
    assert.deepEqual([status, error], [413, null]);
    assert.equal((await client.settle(requestTo(target.origin))).status, 413);
    assert.equal(target.connections(), 2);
  });

  it("reports an early response with the read that ended it, although other sockets were read since", async () => {
    const sockets: Socket[] = [];
    await using target = await listen(
      createServer((socket) => {
        sockets.push(socket);
        socket.once("data", () => socket.pause().write(OK));
      }),
    );
    using client = clientOf();
    const [answered, reported] = [Promise.withResolvers(), Promise.withResolvers()];
    const upload = { method: "POST", body: Buffer.alloc(32 * 1024 * 1024), onHead: answered.resolve };
    const onSettled = ({ endDoubt }: Exchange) => reported.resolve(endDoubt!.readMs);
    client.send(requestTo(target.origin, upload), { ...READY, onSettled });
    await answered.promise;
    const answeredMs = monotonicMs();
    assert.equal((await client.settle(requestTo(target.origin))).status, 200);
    sockets[0]!.resume();
    assert.ok((await reported.promise) <= answeredMs);
  });

  for (const rest of ["reads", "ignores", "ignores until the timeout", "resets"]) {
    it(`reports an early response once the upload has ended, if the target ${rest}`, async (t) => {
      if (rest !== "ignores until the timeout") t.mock.timers.enable({ apis: ["setTimeout"] });
      const body = Buffer.alloc(32 * 1024 * 1024, "x");
      const sockets: Socket[] = [];
      let isChanged = false;
      await using target = await listen(
        createServer((socket) => {
          sockets.push(socket);
          socket.on("data", (bytes) => {
            const start = bytes.toString("latin1", 0, 4);
            if (start === "POST") socket.pause();
            if (start === "POST" || bytes.includes("GET ")) socket.write(OK);
            isChanged ||= bytes.includes("!");
          });
        }),
      );
      using client = clientOf();
      const answered = Promise.withResolvers<Http1Call>();
      const request = requestTo(target.origin, { method: "POST", body, onHead: answered.resolve });
      const settled = client.settle(request).finally(() => body.fill("!"));
      const call = await answered.promise;
      if (rest === "reads") sockets[0]!.resume();
      else if (rest === "ignores") t.mock.timers.tick(FINISH_UPLOAD_MS);
      else if (rest === "resets") sockets[0]!.resetAndDestroy();
      else call.expire();
      const { status, error, endMs, firstByteMs, body: text } = await settled;
      assert.deepEqual([status, error, endMs, text.toString()], [200, null, firstByteMs, "ok"]);
      sockets[0]!.resume();
      assert.equal((await client.settle(requestTo(target.origin))).status, 200);
      assert.deepEqual([target.connections(), isChanged], [rest === "reads" ? 1 : 2, false]);
    });
  }
});

it("an idle connection does not keep the last response and its body in memory", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  await using target = await listen(onRequest((socket) => socket.write(OK)));
  using client = clientOf();
  const response = new WeakRef(await client.settle(requestTo(target.origin)));
  // The target of a WeakRef cannot be collected until the current job has ended.
  await new Promise(setImmediate);
  collectGarbage();
  assert.equal(response.deref(), undefined);
  await client.settle(requestTo(target.origin));
  assert.equal(target.connections(), 1);
});

it("closing the client fails each in-flight request once and retries none", async () => {
  await using target = await listen(onRequest((socket, head) => void (head.includes("/slow") || socket.write(OK))));
  const client = clientOf();
  await client.settle(requestTo(target.origin));
  const reused = client.settle(requestTo(target.origin, { path: "/slow" }));
  const fresh = client.settle(requestTo(target.origin, { path: "/slow" }));
  client.close();
  assert.deepEqual(
    (await Promise.all([reused, fresh])).map(({ error }) => error),
    ["reset", "reset"],
  );
  using again = clientOf();
  assert.equal((await again.settle(requestTo(target.origin))).error, null);
  assert.ok(target.connections() <= 3);
});

it("the built-in client does not load undici", () => {
  const loaded = Object.keys(createRequire(import.meta.url).cache).filter((file) => file.includes("/undici/"));
  assert.deepEqual(loaded, []);
});

describe("pipelining", () => {
  const http: HttpOptions = { pipelining: 4 };

  it("pipelines requests up to the configured depth and gives each its own response", async () => {
    const waiting: [Socket, string][] = [];
    await using target = await listen(
      onRequest((socket, head) => {
        waiting.push([socket, head.split(" ")[1]!.slice(1)]);
        if (waiting.length === 10)
          for (const [to, n] of waiting) to.write(`HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n${n}`);
      }),
    );
    using client = clientOf();
    const all = await Promise.all(
      Array.from({ length: 10 }, (_, i) => client.settle(requestTo(target.origin, { path: `/${i}`, http }))),
    );
    assert.deepEqual(
      all.map(({ body }) => body.toString()),
      [..."0123456789"],
    );
    assert.equal(target.connections(), 3);
  });

  /** Creates a target that ignores all requests after its `connection: close` response, as RFC 9112, 9.6 requires. */
  const closing = () => onRequest((socket, _, nth) => void (nth === 1 && socket.write(CLOSING)));

  it("retries each request behind a connection: close response once, and counts the traffic of both attempts", async () => {
    await using target = await listen(closing());
    using client = clientOf();
    const all = await Promise.all([1, 2].map(() => client.settle(requestTo(target.origin, { http }))));
    assert.deepEqual(statuses(all), [200, 200]);
    assert.equal(all[1]!.bytesSent, 2 * all[0]!.bytesSent);
    assert.equal(target.connections(), 2);
  });

  it("fails a retry that may no longer begin, instead of deferring it", async () => {
    await using target = await listen(closing());
    using client = clientOf();
    let mayBegin = true;
    const [, behind] = await Promise.all(
      [1, 2].map(
        () =>
          new Promise<Exchange>((onSettled) =>
            client.send(requestTo(target.origin, { http }), {
              ...READY,
              onSettled: (one) => {
                mayBegin = false;
                onSettled(one);
              },
              mayBegin: () => mayBegin,
            }),
          ),
      ),
    );
    assert.equal(behind!.error, "reset");
  });

  for (const [what, bytes, kind] of [
    ["closes", "HTTP/1.1 2", "reset"],
    ["responds with garbage", "nonsense\r\n", "protocol"],
  ] as const) {
    it(`retries nothing if the target just ${what}, because it may have read every request`, async () => {
      let seen = 0;
      await using target = await listen(onRequest((socket) => void (++seen % 3 === 0 && socket.end(bytes))));
      using client = clientOf();
      const all = await Promise.all([1, 2, 3].map(() => client.settle(requestTo(target.origin, { http }))));
      assert.deepEqual(
        all.map(({ error }) => error),
        [kind, "reset", "reset"],
      );
      assert.equal(seen, 3);
    });
  }

  it("closes the connection after an oversized response", async () => {
    await using target = await listen(
      onRequest(
        (socket, _, nth) =>
          void (nth === 2 && socket.write(`HTTP/1.1 200 OK\r\ncontent-length: 1073741825\r\n\r\n${OK}`)),
      ),
    );
    using client = clientOf();
    const all = await Promise.all([1, 2].map(() => client.settle(requestTo(target.origin, { http }))));
    assert.deepEqual(
      all.map(({ error }) => error),
      ["generator", "reset"],
    );
  });

  it("keeps the responses behind a request that timed out, and adds no more requests to that connection", async () => {
    const { promise: isLate, resolve: late } = Promise.withResolvers<void>();
    let seen = 0;
    await using target = await listen(
      onRequest(
        (socket) =>
          void (++seen <= 3
            ? seen === 3 && isLate.then(() => socket.write(OK.replace("ok", "no") + OK + OK))
            : socket.write(OK)),
      ),
    );
    using client = clientOf();
    const slow = timeOutWhen(
      () => seen === 3,
      50,
      (timeoutMs) => client.settle(requestTo(target.origin, { http, timeoutMs })),
    );
    const behind = [1, 2].map(() => client.settle(requestTo(target.origin, { http })));
    assert.equal((await slow).error, "timeout");
    assert.equal((await client.settle(requestTo(target.origin, { http }))).status, 200);
    assert.equal(target.connections(), 2);
    late();
    assert.deepEqual(
      (await Promise.all(behind)).map(({ body }) => body.toString()),
      ["ok", "ok"],
    );
    assert.equal(seen, 4);
  });

  it("ends each request at its own timeout if the first one never gets a response", async () => {
    await using target = await listen(onRequest((socket, head) => void (head.includes("/good") && socket.write(OK))));
    using client = clientOf();
    const all = [50, 100, 150].map((timeoutMs) => client.settle(requestTo(target.origin, { http, timeoutMs })));
    assert.deepEqual(
      (await Promise.all(all)).map(({ error }) => error),
      ["timeout", "timeout", "timeout"],
    );
    assert.equal((await client.settle(requestTo(target.origin, { path: "/good", http }))).status, 200);
    assert.equal(target.connections(), 2);
  });

  it("still delivers the earlier response if a request behind it is aborted", async () => {
    let response = (): void => {};
    const { promise: requested, resolve } = Promise.withResolvers<void>();
    await using target = await listen(
      onRequest((socket, _, nth) => {
        if (nth !== 2) return;
        response = () => socket.write(OK + OK);
        resolve();
      }),
    );
    using client = clientOf();
    const front = client.start(requestTo(target.origin, { http }));
    const back = client.start(requestTo(target.origin, { http }));
    await requested;
    assert.ok(back.call.abort().bytesSent > 0);
    response();
    assert.equal((await front.settled).status, 200);
    assert.equal((await client.settle(requestTo(target.origin, { http, timeoutMs: 300 }))).error, "timeout");
    assert.equal(target.connections(), 1);
  });

  for (const close of ["close", "rst"] as const) {
    it(`with close: ${close} pipelines nothing behind a request that closes the connection`, async () => {
      const places: number[] = [];
      await using target = await listen(
        onRequest((socket, _, nth) => {
          places.push(nth);
          setImmediate(() => socket.write(CLOSING));
        }),
      );
      using client = clientOf();
      const all = await Promise.all(
        Array.from({ length: 8 }, () => client.settle(requestTo(target.origin, { http: { ...http, close } }))),
      );
      assert.deepEqual([statuses(all), places], [new Array(8).fill(200), new Array(8).fill(1)]);
    });
  }

  it("pipelines no request before or behind a non-idempotent request", async () => {
    const heads: string[] = [];
    await using target = await listen(
      onRequest((socket, head) => {
        heads.push(head);
        setImmediate(() => socket.write(OK));
      }),
    );
    using client = clientOf();
    const methods = ["GET", "POST", "POST", "GET"];
    await Promise.all(methods.map((method) => client.settle(requestTo(target.origin, { method, http }))));
    assert.equal(heads.length, 4);
    assert.equal(target.connections(), 3);
  });

  it("pipelines nothing on a connection that was opened for a non-idempotent request", async () => {
    const { promise: requested, resolve } = Promise.withResolvers<Socket>();
    await using target = await listen(
      onRequest((socket, head) => void (head.startsWith("POST") ? resolve(socket) : socket.write(OK))),
    );
    using client = clientOf();
    const effect = client.settle(requestTo(target.origin, { method: "POST", http }));
    const socket = await requested;
    assert.equal((await client.settle(requestTo(target.origin, { http }))).status, 200);
    socket.write(OK);
    assert.equal((await effect).status, 200);
    assert.equal(target.connections(), 2);
  });
});
