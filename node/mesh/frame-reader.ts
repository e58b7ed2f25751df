// Reads frames from a stream one at a time, with backpressure: a peer that sends faster than its limit has to wait.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Stream } from "@libp2p/interface";
import { type ByteStream, byteStream } from "@libp2p/utils";
import { MAX_FRAME_BYTES } from "../wire/codec.ts";
import { READ_BUFFER_BYTES } from "./host.ts";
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
  const incoming = byteStream(stream, { maxBufferSize: READ_BUFFER_BYTES });
  let turnEndsMs = performance.now() + TURN_MS;
  for (;;) {
    const sizeBytes = await readLength(incoming);
    const waitMs = sink.waitMs(sizeBytes);
    const entering = sink.enter(sizeBytes);
    if (entering === null) await deliver(stream, await incoming.read({ bytes: sizeBytes }), sink);
    else await readLarge(stream, incoming, sizeBytes, entering, sink);
    if (waitMs > 0 || performance.now() > turnEndsMs) {
      await (waitMs > 0 ? sleep(waitMs) : nextTurn());
      turnEndsMs = performance.now() + TURN_MS;
    }
    resume(stream);
  }
}

/** Passes a frame to the sink. The stream is paused meanwhile, so that the sender can get only a little ahead. */
async function deliver(stream: Stream, bytes: { subarray(): Uint8Array }, sink: FrameSink): Promise<void> {
  pause(stream);
  await sink.frame(bytes.subarray());
}

/**
 * Reads a large frame. Its bytes stay at the sender until memory is reserved, and must then arrive within a timeout.
 */
async function readLarge(
  stream: Stream,
  incoming: ByteStream<Stream>,
  sizeBytes: number,
  entering: Promise<() => void>,
  sink: FrameSink,
): Promise<void> {
  pause(stream);
  const leave = await entering;
  try {
    resume(stream);
    const signal = AbortSignal.timeout(LARGE_FRAME_MS);
    const read = incoming.read({ bytes: sizeBytes, signal }).catch((cause: unknown) => {
      throw signal.aborted
        ? new MalformedStream(`a frame of ${sizeBytes} bytes did not arrive within ${LARGE_FRAME_MS} ms`)
        : cause;
    });
    await deliver(stream, await read, sink);
  } finally {
    leave();
  }
}

async function readLength(incoming: ByteStream<Stream>): Promise<number> {
  const read: number[] = [];
  for (;;) {
    read.push((await incoming.read({ bytes: 1 })).get(0));
    try {
      return decodeLength({ byteLength: read.length, get: (index) => read[index]! });
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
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

/** Decodes a frame's length prefix (unsigned LEB128). Throws a RangeError if more bytes are needed. */
export function decodeLength(data: { readonly byteLength: number; get(index: number): number }): number {
  let length = 0;
  for (let i = 0; i < data.byteLength; i++) {
    const byte = data.get(i);
    length += (byte & 127) * 2 ** (7 * i);
    if (byte >= 128) continue;
    if (length > MAX_FRAME_BYTES) throw new MalformedStream(`a frame of ${length} bytes exceeds the size limit`);
    return length;
  }
  if (data.byteLength >= LENGTH_BYTES) throw new MalformedStream("the length prefix of a frame is too long");
  throw new RangeError("the length prefix of a frame is incomplete");
}
