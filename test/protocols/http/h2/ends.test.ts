// Tests what happens to requests when an HTTP/2 connection ends, with or without GOAWAY.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Exchange } from "../../../../node/protocols/contract/driver.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { clientOf, listen } from "../h1/servers.ts";
import {
  responding,
  fieldOf,
  frame,
  goaway,
  ok,
  type Peer,
  PING,
  request2,
  reset,
  settings,
  scriptedServer,
} from "./servers.ts";

const streams = (max: number) => ({ http: { version: 2, streams: max } }) as const;
const kinds = (all: readonly Exchange[]): (string | null)[] => all.map(({ error }) => error);
const none = (count: number): null[] => new Array<null>(count).fill(null);

describe("a GOAWAY", () => {
  it("lets processed streams finish and moves unprocessed requests of any method to a new connection", async () => {
    const seen: string[] = [];
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, nth, fields) => {
          // The first connection processes two of its four requests.
          if (nth <= 2 || nth > 4) seen.push(fieldOf(fields, ":path")!);
          if (nth === 4) peer.send(goaway(3), ok(1), ok(3));
          if (nth > 4) peer.send(ok(stream));
        },
      }),
    );
    using client = clientOf();
    const all = await Promise.all(
      ["/a", "/b", "/c", "/d"].map((path) =>
        client.settle(request2(target.origin, { ...streams(4), method: "POST", body: "x", path })),
      ),
    );
    assert.deepEqual(kinds(all), none(4));
    assert.deepEqual([seen.sort(), target.connections()], [["/a", "/b", "/c", "/d"], 2]);
  });

  it("in two steps, as in a graceful shutdown, loses no request", async () => {
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, nth) => {
          if (nth === 1) peer.send(goaway(0x7fff_ffff), frame(PING, 0, 0, "12345678"));
          else peer.send(ok(stream));
        },
        onFrame: (peer, { type, flags }) => void (type === PING && flags === 1 && peer.send(ok(1), goaway(1))),
      }),
    );
    using client = clientOf();
    const first = client.settle(request2(target.origin, streams(10)));
    assert.equal((await first).error, null);
    assert.equal((await client.settle(request2(target.origin, streams(10)))).error, null);
    assert.equal(target.connections(), 2);
  });

  it("from a target that then refuses connections leaves the request written, so that a script times it", async () => {
    const server = scriptedServer({
      onRequest: (peer) => {
        server.close();
        peer.send(goaway(0));
      },
    });
    await using target = await listen(server);
    using client = clientOf();
    const { errorCode, writtenMs } = await client.settle(request2(target.origin));
    assert.deepEqual([errorCode, writtenMs > 0], ["ECONNREFUSED", true]);
  });

  it("in response to every request ends it as refused instead of retrying forever", async () => {
    await using target = await listen(scriptedServer({ onRequest: (peer) => peer.send(goaway(0)) }));
    using client = clientOf();
    assert.equal((await client.settle(request2(target.origin))).error, "refused");
    assert.ok(target.connections() < 10, `${target.connections()} connections`);
  });

  it("after two requests on every connection loses no request, however many are in flight", async () => {
    const seen: string[] = [];
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, _, fields) => {
          if (stream > 3) return;
          seen.push(fieldOf(fields, ":path")!);
          peer.send(...(stream === 3 ? [goaway(3)] : []), ok(stream));
        },
      }),
    );
    using client = clientOf();
    const paths = Array.from({ length: 40 }, (_, i) => `/${i}`);
    const all = await Promise.all(
      paths.map((path) => client.settle(request2(target.origin, { ...streams(40), path }))),
    );
    assert.deepEqual(kinds(all), none(40));
    assert.deepEqual([seen.length, new Set(seen).size, target.connections()], [40, 40, 20]);
  });

  it("after a fixed number of requests per connection, as nginx sends it, causes no errors", async () => {
    const served = new Map<Peer, number>();
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream) => {
          const nth = (served.get(peer) ?? 0) + 1;
          served.set(peer, nth);
          if (nth <= 20) peer.send(ok(stream));
          if (nth === 20) peer.send(goaway(stream));
        },
      }),
    );
    using client = clientOf();
    let left = 500;
    const user = async (): Promise<void> => {
      while (left-- > 0)
        assert.equal(
          (await client.settle(request2(target.origin, { ...streams(8), method: "POST", body: "" }))).error,
          null,
        );
    };
    await Promise.all(Array.from({ length: 16 }, user));
    assert.ok(target.connections() >= 25, `${target.connections()} connections`);
  });
});

it("a request that must move to another connection is not sent if it may no longer begin", async () => {
  const seen: string[] = [];
  await using target = await listen(
    scriptedServer({
      greeting: settings(3, 1),
      onRequest: (peer, stream, _, fields) => {
        seen.push(fieldOf(fields, ":path")!);
        peer.send(ok(stream));
      },
    }),
  );
  using client = clientOf();
  const first = client.settle(request2(target.origin, { ...streams(2), path: "/first" }));
  await new Promise<void>((onDeferred) => {
    client.send(request2(target.origin, { ...streams(2), path: "/second" }), {
      onSettled: () => assert.fail("settled"),
      mayBegin: () => false,
      onDeferred,
    });
  });
  assert.equal((await first).error, null);
  assert.deepEqual(seen, ["/first"]);
});

it("a request that GOAWAY marks as unprocessed fails if it may no longer begin, even if a connection is free", async () => {
  const seen: string[] = [];
  let holder: Peer | null = null;
  await using target = await listen(
    scriptedServer({
      onRequest: (peer, stream, _, fields) => {
        seen.push(fieldOf(fields, ":path")!);
        if (seen.at(-1) === "/hold") holder = peer;
        else peer.send(ok(stream));
      },
    }),
  );
  using client = clientOf();
  let isOpen = true;
  const held = new Promise<Exchange>((onSettled) => {
    client.send(request2(target.origin, { path: "/hold" }), {
      onSettled,
      mayBegin: () => isOpen,
      onDeferred: () => assert.fail("held"),
    });
  });
  assert.equal((await client.settle(request2(target.origin, { path: "/other" }))).error, null);
  isOpen = false;
  holder!.send(goaway(0));
  assert.equal((await held).error, "reset");
  assert.equal((await client.settle(request2(target.origin, { path: "/other" }))).error, null);
  assert.deepEqual(seen.toSorted(), ["/hold", "/other", "/other"]);
});

it("the time before GOAWAY moved a request counts as sending, so that a script's duration has it", async () => {
  const { promise: requested, resolve } = Promise.withResolvers<Peer>();
  await using target = await listen(
    scriptedServer({ onRequest: (peer, stream, nth) => void (nth === 1 ? resolve(peer) : peer.send(ok(stream))) }),
  );
  using client = clientOf();
  const held = client.settle(request2(target.origin));
  const holder = await requested;
  await client.settle(request2(target.origin));
  const givenBackMs = monotonicMs();
  holder.send(goaway(0));
  const { error, startMs, setup, writtenMs } = await held;
  assert.deepEqual([error, target.connections()], [null, 2]);
  assert.ok(startMs + setup!.blockedMs + setup!.connectingMs < givenBackMs && writtenMs >= givenBackMs);
});

describe("a connection that is lost", () => {
  it("while idle causes no error", async () => {
    await using target = await listen(responding((stream) => ok(stream)));
    using client = clientOf();
    for (let i = 0; i < 3; i++) {
      assert.equal((await client.settle(request2(target.origin))).error, null);
      await target.hangUp();
    }
    assert.equal(target.connections(), 3);
  });

  it("after a request was written fails the request, which is not retried", async () => {
    let requested = 0;
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream) => {
          ++requested;
          return stream === 1 ? peer.send(ok(1)) : peer.socket.destroy();
        },
      }),
    );
    using client = clientOf();
    assert.equal((await client.settle(request2(target.origin))).error, null);
    assert.equal((await client.settle(request2(target.origin))).error, "reset");
    assert.equal(requested, 2);
  });

  it("fails each of its streams once, and the next request gets a new connection", async () => {
    await using target = await listen(
      scriptedServer({
        onRequest: (peer, stream, nth) => (nth === 8 ? peer.socket.destroy() : nth > 8 && peer.send(ok(stream))),
      }),
    );
    using client = clientOf();
    const all = await Promise.all(Array.from({ length: 8 }, () => client.settle(request2(target.origin, streams(8)))));
    assert.deepEqual(new Set(kinds(all)), new Set(["reset"]));
    assert.equal((await client.settle(request2(target.origin))).error, null);
  });

  it("to a timeout with close: close does not affect a concurrent request, which has its own connection", async () => {
    await using target = await listen(
      scriptedServer({ onRequest: (peer, stream, nth) => void (nth > 1 && peer.send(ok(stream))) }),
    );
    using client = clientOf();
    const closing = (timeoutMs: number) =>
      request2(target.origin, { timeoutMs, http: { version: 2, streams: 2, close: "close" } });
    const all = await Promise.all([client.settle(closing(300)), client.settle(closing(5_000))]);
    assert.deepEqual([kinds(all), target.connections()], [["timeout", null], 2]);
    assert.ok(all[1]!.endMs < all[0]!.endMs);
  });

  it("is not caused by a thousand stream resets: each request fails once, and the next one succeeds", async () => {
    await using target = await listen(
      scriptedServer({ onRequest: (peer, stream, nth) => peer.send(nth > 1_000 ? ok(stream) : reset(stream, 8)) }),
    );
    using client = clientOf();
    const all = await Promise.all(
      Array.from({ length: 1_000 }, () => client.settle(request2(target.origin, streams(100)))),
    );
    assert.deepEqual(new Set(kinds(all)), new Set(["reset"]));
    assert.equal((await client.settle(request2(target.origin, streams(100)))).error, null);
    assert.equal(target.connections(), 10);
  });
});
