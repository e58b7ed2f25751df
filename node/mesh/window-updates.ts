// Changes how yamux sends window updates: fewer of them, and none that throws on a closed connection.

import type { Stream, StreamMuxer, StreamMuxerFactory } from "@libp2p/interface";

/** The internal fields of libp2p's yamux stream that this file relies on. */
interface Windowed {
  /** The sender may have `recvWindow` bytes in flight. `recvWindowCapacity` is how many of those are still unused. */
  recvWindow: number;
  recvWindowCapacity: number;
  sendWindowUpdate(): void;
}

/**
 * Makes a stream send a window update only when half its window is used, as the original yamux does (hashicorp/yamux,
 * Stream.sendWindowUpdate). libp2p's yamux sends one per frame, which costs a packet and a wake-up on each side.
 * Returns false, and changes nothing, if the stream lacks the expected internals.
 */
export function batchWindowUpdates(stream: Stream): boolean {
  const windowed = stream as unknown as Partial<Windowed>;
  if (typeof windowed.sendWindowUpdate !== "function" || typeof windowed.recvWindowCapacity !== "number") return false;
  const update = windowed.sendWindowUpdate;
  windowed.sendWindowUpdate = () => {
    if (windowed.recvWindowCapacity! <= windowed.recvWindow! / 2) update.call(windowed);
  };
  return true;
}

/** The frame type of a window update in yamux's specification. */
const WINDOW_UPDATE = 1;

interface Framing extends StreamMuxer {
  sendFrame(header: { readonly type: number }, data?: unknown): boolean;
}

/**
 * Ignores the error of a window update on a closed connection. yamux sends the first update from a microtask, where the
 * error could not be caught and would crash the agent. The stream's first write reports the failure anyway.
 */
export function withSafeWindowUpdates(factory: StreamMuxerFactory): StreamMuxerFactory {
  const create = factory.createStreamMuxer.bind(factory);
  factory.createStreamMuxer = (connection) => {
    const muxer = create(connection) as Framing;
    const send = muxer.sendFrame.bind(muxer);
    muxer.sendFrame = (header, data) => {
      try {
        return send(header, data);
      } catch (cause) {
        if (header.type === WINDOW_UPDATE && (cause as Error).name === "StreamStateError") return false;
        throw cause;
      }
    };
    return muxer;
  };
  return factory;
}
