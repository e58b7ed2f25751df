// Tells when a socket can have taken the last bytes of a write that did not fit at once.
//
// Node makes that system call by itself, and the thread may be paused before it calls the write's callback. The wait for
// the response would then seem shorter than it was. But the callback comes in the same turn of the event loop or in the
// next, and the thread does not sleep in between.

import type { Socket } from "node:net";
import { monotonicMs } from "./clock.ts";
import { asleepUntilMs, noteWork } from "./stalls.ts";

/** The turns are timed while any of these sockets has bytes left to write. */
const writing = new Set<Socket>();
let lastTurnMs = 0;
let turnBeforeMs = 0;

/** Call this after a large write. A thread that is too busy to sleep would have no other bound for its end. */
export function watchWrite(socket: Socket): void {
  if (writing.size === 0) setImmediate(onTurn).unref();
  writing.add(socket);
}

function onTurn(): void {
  turnBeforeMs = lastTurnMs;
  lastTurnMs = monotonicMs();
  for (const socket of writing) {
    if (socket.writableLength > 0 && !socket.destroyed) return void setImmediate(onTurn).unref();
    writing.delete(socket);
  }
}

/** Returns a time before the last system call of the write whose callback is running. */
export function beforeFinishedWriteMs(nowMs: number): number {
  noteWork(nowMs);
  return Math.max(asleepUntilMs, turnBeforeMs);
}
