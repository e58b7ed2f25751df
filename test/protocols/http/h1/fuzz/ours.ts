// Runs the built-in HTTP/1.1 connection on a fake socket, which covers the parser and the limits without a network.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { OnReadOpts, Socket } from "node:net";
import { Http1Call } from "../../../../../node/protocols/http/h1/call.ts";
import { Connection, type ConnectionOwner } from "../../../../../node/protocols/http/h1/connection.ts";
import { HeadCache } from "../../../../../node/protocols/http/h1/head-cache.ts";
import { RequestEncoder } from "../../../../../node/protocols/http/h1/request.ts";
import { IdleTimeout } from "../../../../../node/protocols/http/idle-timeout.ts";
import { READ_BYTES } from "../../../../../node/protocols/http/limits.ts";
import { monotonicMs } from "../../../../../node/timing/clock.ts";
import { Deadlines } from "../../../../../node/timing/deadlines.ts";
import { type FuzzCase, headOf, type Outcome } from "./outcome.ts";

class FakeSocket extends EventEmitter {
  destroyed = false;
  write(): boolean {
    return true;
  }
  cork(): void {}
  uncork(): void {}
  destroy(): this {
    this.destroyed = true;
    return this;
  }
}

const readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);
const encoder = new RequestEncoder("127.0.0.1:1");
const step = {};
const headers: string[] = [];
const deadlines = new Deadlines();

/** Parses the input whole and in pieces, with a cold and a warm head cache, and asserts that the outcomes are equal. */
export function ours(conversation: FuzzCase): Outcome {
  const headCache = new HeadCache();
  const whole = evaluate({ ...conversation, pieces: [Buffer.concat(conversation.pieces)] }, headCache);
  const cut = evaluate(conversation, headCache);
  assert.deepEqual(cut, whole, "the outcome depends on how the input is split");
  assert.deepEqual(
    evaluate({ ...conversation, pieces: [Buffer.concat(conversation.pieces)] }, headCache),
    whole,
    "the outcome changes with a warm head cache",
  );
  return cut;
}

function evaluate({ method, pieces }: FuzzCase, headCache: HeadCache): Outcome {
  let socket: FakeSocket | null = null;
  let read: OnReadOpts["callback"] | null = null;
  const owner: ConnectionOwner = {
    readBuffer,
    headCache,
    idleTimeout: new IdleTimeout(),
    open(onread: OnReadOpts): Socket {
      read = onread.callback;
      socket = new FakeSocket();
      return socket as unknown as Socket;
    },
    hasRoom() {},
    retry() {
      throw new Error("the first request on a connection was retried");
    },
    forget() {},
  };
  const connection = new Connection(owner, false);
  const request = {
    method,
    origin: "http://127.0.0.1:1",
    path: "/",
    headers,
    body: null,
    timeoutMs: 60_000,
    keepBody: true,
    step,
  };
  let settled = 0;
  const call = new Http1Call(
    request,
    encoder.encode(request)!,
    { onSettled: () => settled++, mayBegin: () => true, onDeferred() {} },
    deadlines,
  );
  connection.carry(call, false);
  socket!.emit("connect");
  for (const piece of pieces) {
    for (let at = 0; at < piece.length && !connection.isClosed; at += READ_BYTES) {
      const count = piece.copy(readBuffer, 0, at, at + READ_BYTES);
      read!(count, readBuffer);
      // The buffer is overwritten, to catch code that keeps a reference to it after the read.
      readBuffer.fill(0x3f, 0, count);
    }
  }
  const kept = settled === 1 && call.error === null && connection.isUsable(monotonicMs());
  if (!connection.isClosed) socket!.emit("end");
  socket!.emit("close");
  if (settled !== 1) throw new Error(`the request was settled ${settled} times`);
  if (call.error !== null) return { error: call.error, status: 0, head: "", body: "", kept: false };
  const received = call.headers();
  const fields = received.flatMap((name, i) => (i % 2 === 0 ? [[name, received[i + 1]!] as const] : []));
  return { error: null, status: call.status, head: headOf(fields), body: call.body.toString("latin1"), kept };
}
