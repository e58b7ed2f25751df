// Reads frames from a stream one at a time, with backpressure: a peer that sends faster than its limit has to wait.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Stream } from "@libp2p/interface";
import { MAX_FRAME_BYTES } from "../wire/codec.ts";
import { Inbox } from "./inbox.ts";
import { LARGE_FRAME_MS } from "./large-frames.ts";

/** The reader processes buffered frames for at most this long before it yields to the event loop. */
const TURN_MS = 10;

export interface FrameSink {
  /** Called when only the length of a frame has been read, to reserve memory for it. See `LargeFrames.enter`. */
  enter(sizeBytes: number): Promise<() => void> | null;
  /** Processes a frame. The next frame is read when the returned promise resolves. */
  frame(bytes: Uint8Array): Promise<void>;
  /** Returns how many milliseconds the reader must pause after a frame of this size. */
  waitMs(sizeBytes: number): number;
}

/** Thrown when a peer sends bytes that cannot be a frame. Any other read error just means that the stream has ended. */
export class MalformedStream extends Error {
  override readonly name = "MalformedStream";
}

/** Reads frames forever. The promise never resolves; it rejects when the stream ends or the sink throws. */
export async function readFrames(stream: Stream, sink: FrameSink): Promise<never> {
  const inbox = new Inbox(stream);
  let busyMs = 0;
  for (;;) {
    let sizeBytes: number | null;
    while ((sizeBytes = takeLength(inbox)) === null) await inbox.more();
    const waitMs = sink.waitMs(sizeBytes);
    const entering = sink.enter(sizeBytes);
    const leave = entering === null ? null : await whilePaused(stream, entering);
    try {
      if (inbox.byteLength < sizeBytes) await untilArrived(inbox, sizeBytes, leave !== null);
      // Pause the stream while the frame is processed, so that the sender can get only a little ahead.
      pause(stream);
      const sinceMs = performance.now();
      await sink.frame(inbox.take(sizeBytes));
      busyMs += performance.now() - sinceMs;
    } finally {
      leave?.();
    }
    if (waitMs > 0 || busyMs > TURN_MS) {
      await (waitMs > 0 ? sleep(waitMs) : nextTurn());
      busyMs = 0;
    }
    resume(stream);
  }
}

/** Pauses the stream until `entering` resolves, so that a large frame stays at the sender until memory is reserved. */
async function whilePaused<T>(stream: Stream, entering: Promise<T>): Promise<T> {
  pause(stream);
  const result = await entering;
  resume(stream);
  return result;
}

/** Waits for the rest of a frame. `hasTimeout` limits the wait, and is set while memory is reserved for the frame. */
async function untilArrived(inbox: Inbox, sizeBytes: number, hasTimeout: boolean): Promise<void> {
  const giveUp = (): void =>
    inbox.fail(new MalformedStream(`a frame of ${sizeBytes} bytes did not arrive within ${LARGE_FRAME_MS} ms`));
  const timer = hasTimeout ? setTimeout(giveUp, LARGE_FRAME_MS).unref() : undefined;
  try {
    while (inbox.byteLength < sizeBytes) await inbox.more();
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Pauses a stream. libp2p throws from `pause` and `resume` if the stream has ended, which the next read reports anyway.
 */
function pause(stream: Stream): void {
  try {
    stream.pause();
  } catch {
    // The stream has ended, and the next read reports that.
  }
}

function resume(stream: Stream): void {
  try {
    stream.resume();
  } catch {
    // The stream has ended, and the next read reports that.
  }
}

/** The maximum size of a length prefix. Four bytes encode up to 2^28, which exceeds MAX_FRAME_BYTES. */
const LENGTH_BYTES = 4;

/** Takes a frame's length prefix (unsigned LEB128). Returns null, and takes nothing, if more bytes are needed. */
export function takeLength(data: Pick<Inbox, "byteLength" | "get" | "take">): number | null {
  let length = 0;
  for (let i = 0; i < data.byteLength; i++) {
    const byte = data.get(i);
    length += (byte & 127) * 2 ** (7 * i);
    if (byte >= 128 && i + 1 >= LENGTH_BYTES) throw new MalformedStream("the length prefix of a frame is too long");
    if (byte >= 128) continue;
    if (length > MAX_FRAME_BYTES) throw new MalformedStream(`a frame of ${length} bytes exceeds the size limit`);
    data.take(i + 1);
    return length;
  }
  return null;
}
