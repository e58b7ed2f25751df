// Keeps a flood from a non-member from blocking the event loop. Node reads up to 2 MiB from each socket in one turn, and
// libp2p decrypts and handles all of it at once. That can take a second, in which the agent sends no heartbeat.

import type { Socket } from "node:net";
import type { MultiaddrConnection } from "@libp2p/interface";

/** A slice of gossip takes up to 20 ms to handle. With smaller slices, a joiner would wait longer for the swarm's state. */
export const SLICE_BYTES = 2 * 1024;

interface SocketConnection {
  readonly socket?: Socket;
  onData(data: Buffer): void;
}

/** The sockets that have more than a slice to read take turns, one in each turn of the event loop. */
export class SlicedReads {
  readonly #paused: Socket[] = [];

  /** A reset discards what a paused socket holds, so the peers whose last frames matter must be exempt. */
  add(connection: MultiaddrConnection, isExempt: () => boolean): void {
    const reader = connection as unknown as SocketConnection;
    const { socket } = reader;
    // A relayed connection has no socket of its own.
    if (socket === undefined) return;
    const onData = reader.onData.bind(reader);
    reader.onData = (data) => {
      if (data.length <= SLICE_BYTES || isExempt()) return onData(data);
      socket.pause();
      socket.unshift(data.subarray(SLICE_BYTES));
      if (this.#paused.push(socket) === 1) setImmediate(this.#resumeNext);
      onData(data.subarray(0, SLICE_BYTES));
    };
  }

  readonly #resumeNext = (): void => {
    this.#paused.shift()!.resume();
    if (this.#paused.length > 0) setImmediate(this.#resumeNext);
  };
}
