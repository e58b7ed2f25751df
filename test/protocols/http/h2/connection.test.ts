// Tests HTTP/2 connections: multiplexing, cancellation, byte counts, request bodies and timings.

import assert from "node:assert/strict";
import { createServer as createHttp2 } from "node:http2";
import { createServer, type Server } from "node:net";
import { describe, it } from "node:test";
import { OpenCount } from "../../../../node/budget/open-count.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import type { Exchange } from "../../../../node/protocols/contract/driver.ts";
import { HttpDriver } from "../../../../node/protocols/http/driver.ts";
import { timeOutWhen } from "../../../support/held-clock.ts";
import { clientOf, listen } from "../h1/servers.ts";
import {
  responding,
  data,
  DATA,
  END_STREAM,
  frame,
  type Frame,
  head,
  HEADERS,
  ok,
  type Peer,
  PING,
  request2,
  RST_STREAM,
  SETTINGS,
  settings,
  scriptedServer,
  u32,
  WINDOW_UPDATE,
} from "./servers.ts";

const streams = (max: number) => ({ http: { version: 2, streams: max } }) as const;
const kinds = (all: readonly Exchange[]): (string | null)[] => all.map(({ error }) => error);
const none = (count: number): null[] => new Array<null>(count).fill(null);

describe("streams", () => {
  it("are multiplexed up to the plan's limit, and further requests open more connections", async () => {
    const open = new Map<Peer, number[]>();
    let requested = 0;
    await using target = await listen(
      scriptedServer({
        greeting: settings(3, 128),
        onRequest: (peer, stream) => {
          open.set(peer, [...(open.get(peer) ?? []), stream]);
          if (++requested < 25) return;
          for (const [each, all] of open) for (const one of all.toReversed()) each.send(ok(one, String(one)));
        },
      }),
    );
    using client = clientOf();
    const all = await Promise.all(
      Array.from({ length: 25 }, () => client.settle(request2(target.origin, streams(10)))),
    );
    assert.deepEqual(kinds(all), none(25));
    assert.deepEqual([...open.values()].map(({ length }) => length).sort(), [10, 10, 5]);
    // The responses arrive in reverse order and must still match their requests.
    assert.deepEqual(all.map(({ body }) => Number(body.toString())).slice(0, 10), [1, 3, 5, 7, 9, 11, 13, 15, 17, 19]);
  });

  it("default to one at a time, and the connection is reused", async () => {
    await using target = await listen(responding((stream) => ok(stream, String(stream)), settings(3, 128)));
    using client = clientOf();
    const bodies: string[] = [];
    for (let i = 0; i < 3; i++) bodies.push((await client.settle(request2(target.origin))).body.toString());
    assert.deepEqual([bodies, target.connections()], [["1", "3", "5"], 1]);
    await Promise.all([client.settle(request2(target.origin)), client.settle(request2(target.origin))]);
    assert.equal(target.connections(), 2);
  });

  it("stay within the target's limit, and the remaining requests get other connections", async () => {
    let max = 0;
    const server = scriptedServer({
      greeting: settings(3, 2),
      onRequest: (peer, stream) => {
        const requested = peer.frames.filter(({ type }) => type === HEADERS).length;
        max = Math.max(max, requested);
        // The target responds only when the connection has reached its stream limit.
        if (requested === 2) peer.send(ok(stream - 2), ok(stream));
      },
    });
    await using target = await listen(server);
    using client = clientOf();
    const all = await Promise.all(
      Array.from({ length: 10 }, () => client.settle(request2(target.origin, streams(10)))),
    );
    assert.deepEqual([kinds(all), max, target.connections()], [none(10), 2, 5]);
  });

  it("are not opened until the target raises its limit from zero", async () => {
    await using target = await listen(
      scriptedServer({
        greeting: settings(3, 0),
        onFrame: (peer, { type, flags }) =>
          void (type === SETTINGS && flags === 1 && peer.frames.length < 4 && peer.send(settings(3, 1))),
        onRequest: (peer, stream) => peer.send(ok(stream)),
      }),
    );
    using client = clientOf();
    assert.equal((await client.settle(request2(target.origin))).error, null);
  });

  it("respect a limit that the target lowers later", async () => {
    let open = 0;
    let max = 0;
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, nth) => {
          max = nth > 4 ? Math.max(max, ++open) : 0;
          if (nth === 4) peer.send(settings(3, 1), ok(1), ok(3), ok(5), ok(7));
          if (nth > 4)
            setImmediate(() => {
              open--;
              peer.send(ok(stream));
            });
        },
      }),
    );
    using client = clientOf();
    const four = (): Promise<Exchange[]> =>
      Promise.all(Array.from({ length: 4 }, () => client.settle(request2(target.origin, streams(4)))));
    assert.deepEqual(kinds(await four()), none(4));
    assert.deepEqual(kinds(await four()), none(4));
    assert.ok(max <= 4 && target.connections() === 4, `${max} at a time on ${target.connections()} connections`);
  });
});

describe("an abandoned request", () => {
  const cancelled = ({ type, payload }: Frame): boolean => type === RST_STREAM && payload.readUInt32BE(0) === 8;

  it("has its stream cancelled at the timeout, while other streams continue", async () => {
    let peer: Peer | null = null;
    await using target = await listen(
      scriptedServer({
        onRequest: (each, stream) => {
          peer = each;
          if (stream > 1) each.send(ok(stream));
        },
      }),
    );
    using client = clientOf();
    let isAnswered = false;
    const send = (timeoutMs) => client.settle(request2(target.origin, { ...streams(2), timeoutMs }));
    const slow = timeOutWhen(() => isAnswered, 200, send);
    const fast = send(60_000).finally(() => (isAnswered = true));
    assert.deepEqual(kinds(await Promise.all([slow, fast])), ["timeout", null]);
    assert.equal((await client.settle(request2(target.origin, streams(2)))).error, null);
    assert.equal(target.connections(), 1);
    assert.deepEqual(
      peer!.frames.filter(cancelled).map(({ stream }) => stream),
      [1],
    );
  });

  it("retires its connection at the timeout if nothing has arrived on it since the request", async () => {
    let requests = 0;
    await using target = await listen(
      scriptedServer({ onRequest: (peer, stream) => void (++requests > 1 && peer.send(ok(stream))) }),
    );
    using client = clientOf();
    const send = (timeoutMs) => client.settle(request2(target.origin, { timeoutMs }));
    assert.equal((await timeOutWhen(() => requests > 0, 100, send)).error, "timeout");
    assert.equal((await client.settle(request2(target.origin))).error, null);
    assert.equal(target.connections(), 2);
  });

  it("is cancelled on abort and reports what was sent, and its sink is never called", async () => {
    const { promise: requested, resolve } = Promise.withResolvers<void>();
    const { promise: seen, resolve: hears } = Promise.withResolvers<void>();
    await using target = await listen(
      scriptedServer({ onRequest: () => resolve(), onFrame: (_, each) => void (cancelled(each) && hears()) }),
    );
    using client = clientOf();
    const { call, settled } = client.start(request2(target.origin));
    void settled.then(() => assert.fail("settled"));
    await requested;
    const exchange = call.abort();
    assert.ok(exchange.writtenMs > 0 && exchange.bytesSent > 0);
    await seen;
  });

  it("closes an otherwise unused connection on which the target has sent nothing yet", async () => {
    const { promise: closed, resolve } = Promise.withResolvers<unknown>();
    const server = createServer((socket) => socket.once("close", resolve).resume());
    await using target = await listen(server);
    using client = clientOf();
    const send = (timeoutMs) => client.settle(request2(target.origin, { timeoutMs }));
    assert.equal((await timeOutWhen(target.connections, 100, send)).error, "timeout");
    await closed;
  });

  it("is not sent if it may no longer begin when its connection opens, and its sink is notified once", async () => {
    let requested = 0;
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream) => {
          requested++;
          peer.send(ok(stream));
        },
      }),
    );
    using client = clientOf();
    const events: string[] = [];
    await new Promise<void>((held) => {
      client.send(request2(target.origin), {
        onSettled: () => events.push("settled"),
        mayBegin: () => false,
        onDeferred: () => {
          events.push("held");
          held();
        },
      });
    });
    assert.equal((await client.settle(request2(target.origin))).status, 200);
    assert.deepEqual([events, requested], [["held"], 1]);
  });
});

it("all bytes of a connection are attributed to its requests, and the timestamps are in order", async () => {
  const peers = new Set<Peer>();
  let sent = settings().length;
  const respond = (stream: number): Buffer => Buffer.concat([frame(PING, 0, 0, "12345678"), ok(stream)]);
  await using target = await listen(
    scriptedServer({
      onRequest: (peer, stream) => {
        peers.add(peer);
        sent += respond(stream).length;
        peer.send(respond(stream));
      },
    }),
  );
  using client = clientOf();
  const all: Exchange[] = [];
  for (let i = 0; i < 5; i++) all.push(await client.settle(request2(target.origin)));
  const [peer] = peers;
  // The acknowledgement of the last PING may still be in transit.
  while (peer!.frames.at(-1)!.type !== PING) await new Promise(setImmediate);
  const sum = (count: (exchange: Exchange) => number): number => all.reduce((total, each) => total + count(each), 0);
  assert.equal(
    sum(({ bytesSent }) => bytesSent),
    peer!.received(),
  );
  assert.equal(
    sum(({ bytesReceived }) => bytesReceived),
    sent,
  );
  for (const { startMs, writtenMs, firstByteMs, endMs, setup } of all) {
    const parts = setup == null ? [] : [setup.blockedMs, setup.connectingMs, setup.tlsMs];
    assert.ok(
      parts.every((part) => part >= 0),
      parts.join(),
    );
    const times = [startMs, startMs + parts.reduce((a, b) => a + b, 0), writtenMs, firstByteMs, endMs];
    assert.deepEqual(
      times.toSorted((a, b) => a - b),
      times,
    );
  }
  assert.deepEqual(
    all.map(({ setup }) => setup == null),
    [false, true, true, true, true],
  );
});

describe("bodies", () => {
  const SIZE = 300_000;

  it("of requests are sent no faster than the flow-control windows allow", async () => {
    let received = 0;
    let open = 10_000;
    await using target = await listen(
      scriptedServer({
        greeting: settings(4, 10_000),
        onFrame: (peer, { type, stream, payload, flags }) => {
          if (type !== DATA) return;
          received += payload.length;
          assert.ok(received <= open, `${received} bytes in a window of ${open}`);
          if ((flags & END_STREAM) !== 0) return peer.send(ok(stream, String(received)));
          if (received < open) return;
          open += 30_000;
          peer.send(frame(WINDOW_UPDATE, 0, stream, u32(30_000)), frame(WINDOW_UPDATE, 0, 0, u32(30_000)));
        },
      }),
    );
    using client = clientOf();
    const exchange = await client.settle(request2(target.origin, { method: "POST", body: "x".repeat(SIZE) }));
    assert.deepEqual([exchange.error, exchange.body.toString()], [null, String(SIZE)]);
    assert.ok(exchange.bytesSent > SIZE);
  });

  it("of requests share the connection's window, however large their stream windows are", async () => {
    let received = 0;
    let open = 65_535;
    await using target = await listen(
      scriptedServer({
        greeting: settings(4, 1_000_000),
        onFrame: (peer, { type, stream, payload, flags }) => {
          if (type !== DATA) return;
          received += payload.length;
          assert.ok(received <= open, `${received} bytes in a window of ${open}`);
          if ((flags & END_STREAM) !== 0) peer.send(ok(stream));
          if (received < open) return;
          open += 50_000;
          peer.send(frame(WINDOW_UPDATE, 0, 0, u32(50_000)));
        },
      }),
    );
    using client = clientOf();
    const post = () =>
      client.settle(request2(target.origin, { ...streams(2), method: "POST", body: "x".repeat(SIZE) }));
    assert.deepEqual(kinds(await Promise.all([post(), post()])), none(2));
    assert.deepEqual([received, target.connections()], [2 * SIZE, 1]);
  });

  it("of requests stop being sent when the target responds early", async () => {
    const frames: Frame[] = [];
    await using target = await listen(
      scriptedServer({
        onFrame: (_, each) => frames.push(each),
        onRequest: (peer, stream) => peer.send(head(stream), data(stream, "enough")),
      }),
    );
    using client = clientOf();
    const first = await client.settle(request2(target.origin, { method: "POST", body: "x".repeat(SIZE) }));
    assert.deepEqual([first.error, first.body.toString()], [null, "enough"]);
    assert.equal((await client.settle(request2(target.origin))).error, null);
    assert.ok(frames.some(({ type, stream }) => type === RST_STREAM && stream === 1));
    assert.equal(target.connections(), 1);
  });

  it("of responses that are not kept are counted and discarded", async () => {
    await using target = await listen(responding((stream) => ok(stream, "x".repeat(10_000))));
    using client = clientOf();
    const { body, bytesReceived } = await client.settle(request2(target.origin, { keepBody: false }));
    assert.ok(body.length === 0 && bytesReceived > 10_000);
  });
});

it("a connection is closed after each response with close: close and close: rst", async () => {
  for (const close of ["close", "rst"] as const) {
    await using target = await listen(responding((stream) => ok(stream)));
    using client = clientOf();
    for (let i = 0; i < 3; i++)
      assert.equal((await client.settle(request2(target.origin, { http: { version: 2, close } }))).error, null);
    assert.equal(target.connections(), 3);
  }
});

it("concurrent requests with connection: close all succeed, each on its own connection", async () => {
  await using target = await listen(responding((stream) => ok(stream)));
  using client = clientOf();
  const closing = { ...streams(12), headers: ["connection", "close"] };
  const all = await Promise.all(Array.from({ length: 12 }, () => client.settle(request2(target.origin, closing))));
  assert.deepEqual([kinds(all), target.connections()], [none(12), 12]);
});

it("the client never connects to a target that the guard refuses, and never sends an invalid request", async () => {
  let requested = 0;
  await using target = await listen(scriptedServer({ onRequest: () => requested++ }));
  using closed = clientOf({ allow: ["192.0.2.1"] });
  assert.equal((await closed.settle(request2(target.origin))).error, "blocked");
  assert.equal(target.connections(), 0);
  using client = clientOf();
  const INVALID = [
    ["x", "a\r\nb: c"],
    ["a b", "c"],
    ["transfer-encoding", "chunked"],
    ["te", "gzip"],
    ["connection", "x"],
    ["content-length", "5"],
  ];
  for (const headers of INVALID)
    assert.equal((await client.settle(request2(target.origin, { headers }))).error, "other", headers.join());
  assert.equal((await client.settle(request2(target.origin, { path: "/a b" }))).error, "other");
  assert.equal(requested, 0);
});

it("the open count rises when a connection is started and falls when it closes", async () => {
  await using target = await listen(
    scriptedServer({ onRequest: (peer, stream) => (stream === 5 ? peer.socket.destroy() : peer.send(ok(stream))) }),
  );
  const count = new OpenCount();
  const driver = new HttpDriver(new TargetGuard({ loopbackOnly: true }), count);
  const settle = (): Promise<Exchange> =>
    new Promise((onSettled) =>
      driver.send(request2(target.origin), { onSettled, mayBegin: () => true, onDeferred: () => assert.fail("held") }),
    );
  assert.deepEqual(kinds([await settle(), await settle(), await settle()]), [null, null, "reset"]);
  assert.deepEqual([count.made, count.open], [1, 0]);
  await settle();
  assert.deepEqual([count.made, count.open], [2, 1]);
  driver.close();
  assert.deepEqual([count.made, count.open], [2, 0]);
});

it("requests succeed if the target limits the HPACK table size, because the client sets its table to zero", async () => {
  const server = createHttp2({ settings: { headerTableSize: 100 } }, (_, response) => response.end("ok"));
  await using target = await listen(server as unknown as Server);
  using client = clientOf();
  for (let i = 0; i < 3; i++) assert.equal((await client.settle(request2(target.origin))).error, null);
  assert.equal(target.connections(), 1);
});
