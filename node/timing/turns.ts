// Tells how early an event without a timestamp can have happened, such as the end of a large write or a step of a handshake.
//
// Node learns of such an event from the kernel, and calls back when the thread gets to it. By then the thread may have been
// paused, or may have served hundreds of other sockets, each too briefly to count as a stall. But the callback comes in the
// same turn of the event loop or in the next, and the thread does not sleep in between.

import type { Socket } from "node:net";
import { monotonicMs } from "./clock.ts";
import { asleepUntilMs, noteWork } from "./stalls.ts";

/** The turns are timed while any socket is being opened, or any of these sockets has bytes left to write. */
const writing = new Set<Socket>();
let opening = 0;
let isTiming = false;
let lastTurnMs = 0;
let turnBeforeMs = 0;

/** Call this after a large write. A thread that is too busy to sleep would have no other bound for its end. */
export function watchWrite(socket: Socket): void {
  writing.add(socket);
  timeTurns();
}

/** Call this when a socket begins to connect, and `endOpening` when it is open or has failed. */
export function beginOpening(): void {
  opening++;
  timeTurns();
}

export function endOpening(): void {
  opening--;
}

function timeTurns(): void {
  if (!isTiming) setImmediate(onTurn).unref();
  isTiming = true;
}

function onTurn(): void {
  turnBeforeMs = lastTurnMs;
  lastTurnMs = monotonicMs();
  isTiming = false;
  if (isAnyWriting() || opening > 0) timeTurns();
}

function isAnyWriting(): boolean {
  for (const socket of writing) {
    if (socket.writableLength > 0 && !socket.destroyed) return true;
    writing.delete(socket);
  }
  return false;
}

/** Returns a time before the event whose callback is running. */
export function beforeEventMs(nowMs: number): number {
  noteWork(nowMs);
  return Math.max(asleepUntilMs, turnBeforeMs);
}
