// Tests the queue of requests that wait for a connection while the TLS handshake limit is reached.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { describe, it } from "node:test";
import { CLIENT_CLOSED } from "../../../node/metrics/errors/error-details.ts";
import { ConnectQueue } from "../../../node/protocols/http/connect-queue.ts";
import { Http1Call } from "../../../node/protocols/http/h1/call.ts";
import { HANDSHAKE_IDLE_MS, HANDSHAKE_MS, MAX_HANDSHAKES } from "../../../node/protocols/http/limits.ts";
import { Deadlines } from "../../../node/timing/deadlines.ts";
import { requestTo } from "./h1/servers.ts";

const MESSAGE = { head: "", body: null, sizeBytes: 0, closes: false };

/** Creates a connect queue with a manual clock, and records the sockets that it opens. */
function queueOf(isTls = true) {
  const clock = { nowMs: 1_000_000, idleMs: 1_000 };
  const sockets: EventEmitter[] = [];
  const opened: Http1Call[] = [];
  const queue: ConnectQueue<Http1Call> = new ConnectQueue(
    isTls,
    (call) => {
      const socket = new EventEmitter();
      sockets.push(socket);
      opened.push(call);
      queue.trackHandshake(socket as Socket);
    },
    { nowMs: () => clock.nowMs, idleMs: () => clock.idleMs },
  );
  return { clock, sockets, opened, queue };
}

function callOf(kinds: unknown[] = []): Http1Call {
  const onSettled = (call: { error: unknown }) => void kinds.push(call.error);
  const sink = { onSettled, mayBegin: () => true, onDeferred: () => {} };
  return new Http1Call(requestTo("https://shop.test", { timeoutMs: 60_000 }), MESSAGE, sink, new Deadlines());
}

function join(queue: ConnectQueue<Http1Call>, count: number): Http1Call[] {
  const calls = Array.from({ length: count }, () => callOf());
  for (const call of calls) queue.enqueue(call);
  return calls;
}

describe("the connect queue", () => {
  it("limits concurrent handshakes and starts the next one, in order, when one ends", () => {
    const { queue, sockets, opened } = queueOf();
    const calls = join(queue, MAX_HANDSHAKES + 3);
    assert.equal(sockets.length, MAX_HANDSHAKES);
    sockets[5]!.emit("secureConnect");
    sockets[5]!.emit("close");
    sockets[7]!.emit("close");
    assert.deepEqual(opened, calls.slice(0, MAX_HANDSHAKES + 2));
    queue.fail(CLIENT_CLOSED);
  });

  it("queues no request without TLS", () => {
    const { queue, sockets } = queueOf(false);
    join(queue, 3 * MAX_HANDSHAKES);
    assert.equal(sockets.length, 3 * MAX_HANDSHAKES);
  });

  it("gives a free connection to the longest-waiting request that has not ended", () => {
    const { queue } = queueOf();
    const [first, second, third] = join(queue, MAX_HANDSHAKES + 3).slice(MAX_HANDSHAKES);
    second!.abort();
    assert.deepEqual([queue.next(), queue.next(), queue.next()], [first, third, null]);
  });

  it("keeps its order if the first request cannot use the free connection", () => {
    const { queue } = queueOf();
    const [first, second] = join(queue, MAX_HANDSHAKES + 2).slice(MAX_HANDSHAKES);
    assert.deepEqual([queue.next((call) => call !== first), queue.isEmpty], [null, false]);
    first!.abort();
    assert.deepEqual([queue.next((call) => call === second), queue.next(), queue.isEmpty], [second, null, true]);
  });

  it("stops counting a handshake when the thread was idle during it, or after a time limit if the thread is busy", (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const { queue, sockets, clock } = queueOf();
    join(queue, 3 * MAX_HANDSHAKES);
    const after = (ms: number, idleMs: number): number => {
      clock.nowMs += ms;
      clock.idleMs += idleMs;
      t.mock.timers.tick(ms);
      return sockets.length / MAX_HANDSHAKES;
    };
    assert.deepEqual([after(HANDSHAKE_MS - 1, 0), after(HANDSHAKE_IDLE_MS, 0)], [1, 2]);
    assert.deepEqual([after(HANDSHAKE_IDLE_MS, HANDSHAKE_IDLE_MS - 1), after(HANDSHAKE_IDLE_MS, 1)], [2, 3]);
    for (const socket of sockets) socket.emit("close");
    join(queue, MAX_HANDSHAKES + 1);
    assert.equal(sockets.length, 4 * MAX_HANDSHAKES);
    queue.fail(CLIENT_CLOSED);
  });

  it("fails all queued requests when the origin is closed", () => {
    const { queue, sockets } = queueOf();
    join(queue, MAX_HANDSHAKES);
    const kinds: unknown[] = [];
    queue.enqueue(callOf(kinds));
    queue.fail(CLIENT_CLOSED);
    assert.deepEqual([kinds, sockets.length], [["reset"], MAX_HANDSHAKES]);
  });
});
