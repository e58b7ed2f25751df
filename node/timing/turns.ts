// Tells how early an event without a timestamp can have happened, such as the end of a large write or a step of a handshake.
//
// Node learns of such an event from the kernel, and calls back when the thread gets to it. By then the thread may have been
// paused, or may have served hundreds of other sockets, each too briefly to count as a stall. But the callback comes in the
// same turn of the event loop or in the next, and the thread does not sleep in between.

import type { Socket } from "node:net";
import { monotonicMs } from "./clock.ts";
import { lastSleepEndMs, noteWork } from "./stalls.ts";

/** With thousands of connections under way, some turns skip `afterTurn`, so that it takes only a small part of the time. */
const MIN_INTERVAL_PER_OPENING_MS = 0.002;

/** A connection that is being opened. */
export interface Opening {
  afterTurn(): void;
}

/** The turns are timed while any connection is being opened, or any of these sockets has bytes left to write. */
const writing = new Set<Socket>();
const openings = new Set<Opening>();
let openingsCalledMs = 0;
let isTiming = false;
let lastTurnMs = 0;
let turnBeforeMs = 0;

/** Call this after a large write. A thread that is too busy to sleep would have no other bound for its end. */
export function watchWrite(socket: Socket): void {
  writing.add(socket);
  timeTurns();
}

export function watchOpening(opening: Opening): void {
  openings.add(opening);
  timeTurns();
}

export function unwatchOpening(opening: Opening): void {
  openings.delete(opening);
}

function timeTurns(): void {
  if (!isTiming) setImmediate(onTurn).unref();
  isTiming = true;
}

function onTurn(): void {
  const nowMs = monotonicMs();
  if (nowMs - openingsCalledMs >= openings.size * MIN_INTERVAL_PER_OPENING_MS) {
    openingsCalledMs = nowMs;
    for (const opening of openings) opening.afterTurn();
  }
  turnBeforeMs = lastTurnMs;
  lastTurnMs = nowMs;
  isTiming = false;
  if (isAnyWriting() || openings.size > 0) timeTurns();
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
  return Math.max(lastSleepEndMs(), turnBeforeMs);
}
