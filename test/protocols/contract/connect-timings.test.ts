// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { ConnectTimings } from "../../../node/protocols/contract/connect-timings.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { notedNowMs, stalledBetween } from "../../../node/timing/stalls.ts";

let [nowMs, idleMs] = [1e6, 0];
Object.defineProperty(performance.nodeTiming, "idleTime", { get: () => idleMs });

/** Returns a function that ends a turn of the event loop, and says whether the turns are still timed. */
function holdLoop(t) {
  const due = [];
  t.mock.method(performance, "now", () => nowMs);
  t.mock.method(globalThis, "setImmediate", (callback) => ({ unref: () => due.push(callback) }));
  return () => {
    for (const callback of due.splice(0)) callback();
    return due.length > 0;
  };
}

function sleep(ms) {
  nowMs += ms;
  idleMs += ms;
}

test("a handshake is delayed by the short work for those before it, and not by the wait for the target", (t) => {
  const endTurn = holdLoop(t);
  const startMs = monotonicMs();
  const sockets = Array.from({ length: 20 }, () => new EventEmitter());
  const setups = [];
  for (const socket of sockets) {
    socket.on("connect", () => (nowMs += 0.5));
    const timings = new ConnectTimings(socket, true, () => setups.push(timings.setupOf(startMs, monotonicMs())));
    socket.emit("connectionAttempt");
  }
  endTurn();
  sleep(50);
  for (const socket of sockets) socket.emit("connect");
  endTurn();
  sleep(50);
  for (const socket of sockets) {
    nowMs += 1.5;
    socket.emit("secureConnect");
  }
  assert.equal(stalledBetween(startMs, monotonicMs()), 0);
  assert.deepEqual(
    setups.map(({ addedMs }) => Math.round(addedMs)),
    sockets.map((_, i) => 2 * (i + 1)),
  );
  assert.equal(endTurn(), false);
});

test("a stall counts if a step without an event has waited for it, and not while the target has its turn", (t) => {
  const endTurn = holdLoop(t);
  const socket = Object.assign(new EventEmitter(), { _handle: { bytesWritten: 0 } });
  const timings = new ConnectTimings(socket, true, () => {});
  const turn = (stallMs, work = () => {}) => {
    sleep(20);
    nowMs += stallMs;
    work();
    notedNowMs();
    endTurn();
  };
  turn(0, () => socket.emit("connect"));
  turn(100);
  turn(30, () => (socket._handle.bytesWritten += 90));
  turn(100);
  turn(4, () => socket.emit("secureConnect"));
  assert.equal(Math.round(timings.addedUntil(monotonicMs())), 34);
});

test("a failed connection ends the timing of turns", (t) => {
  const endTurn = holdLoop(t);
  const socket = new EventEmitter();
  const timings = new ConnectTimings(socket, true, assert.fail);
  assert.deepEqual([timings.tlsMs, endTurn()], [0, true]);
  socket.emit("close");
  assert.equal(endTurn(), false);
});
