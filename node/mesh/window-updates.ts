// Reduces the number of yamux window updates, and so of packets, on streams that carry small frames.

import type { Stream } from "@libp2p/interface";

/** The internal fields of libp2p's yamux stream that this file relies on. */
interface Windowed {
  /**
   * `recvWindow` is how many bytes the sender may have in flight, and `recvWindowCapacity` how many of them are unused.
   */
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
