// Manages links. A link to a peer is one outgoing stream of length-prefixed frames, plus the streams that the peer
// opens.

import type { Connection, Stream } from "@libp2p/interface";
import { type LengthPrefixedStream, lpStream } from "@libp2p/utils";
import { within } from "../common/within.ts";
import { MAX_FRAME_BYTES } from "../wire/codec.ts";
import { MalformedStream, readFrames } from "./frame-reader.ts";
import { HANDSHAKE_TIMEOUT_MS, type Host } from "./host.ts";
import { abort } from "./streams.ts";
import { batchWindowUpdates } from "./window-updates.ts";

/** The libp2p protocol id of frame streams. Its version is the version of the wire format. */
const PROTOCOL = "/loadswarm/frames/1";
/** If more bytes than this are queued for a slow peer, its link is closed. The peer catches up when it reconnects. */
const MAX_QUEUED_BYTES = 4 * MAX_FRAME_BYTES;
/** Frames up to this size can skip the queue, because their length prefix fits the two bytes that `#write` encodes. */
const MAX_DIRECT_BYTES = 2 ** 14 - 1;
/** How long a stopping agent waits for its last frames to be read. A hung peer must not block the shutdown. */
const FLUSH_TIMEOUT_MS = 2000;
/**
 * When one link is closed, its frames get CLOSE_TIMEOUT_MS to be read and its connection END_TIMEOUT_MS to end. A dead
 * link is therefore gone within a second.
 */
const CLOSE_TIMEOUT_MS = 750;
const END_TIMEOUT_MS = 200;
/** The maximum number of inbound frame streams per connection: the link's stream and, briefly, its replacement. */
const MAX_STREAMS = 2;
/**
 * A connection that has been silent this long is replaced by a new one. Linked agents send at least every two seconds.
 */
const STALE_MS = 3500;

export interface LinkEvents {
  up(peer: string): void;
  /** Called when the connection that carried the link to the peer has closed or was replaced. */
  down(peer: string): void;
  /** Called before a peer's frame is read, to reserve memory for it. See `LargeFrames.enter`. */
  enter(peer: string, sizeBytes: number): Promise<() => void> | null;
  /** Processes a peer's frame. That peer's next frame is read when the returned promise resolves. */
  frame(peer: string, bytes: Uint8Array): Promise<void>;
  /** Returns how many milliseconds reading from this peer must pause after a frame of this size. */
  waitMs(peer: string, sizeBytes: number): number;
  /** Returns true if the frames that are still unread when a connection to this peer has closed should be discarded. */
  discardsUnread(peer: string, closedForMs: number): boolean;
  /** Called when a peer's stream contained bytes that cannot be a frame. */
  malformed(peer: string, cause: MalformedStream): void;
}

interface Link {
  readonly connection: Connection;
  readonly stream: Stream;
  readonly frames: LengthPrefixedStream;
  queuedBytes: number;
  /** This promise resolves when every frame queued so far has been written to the transport. */
  written: Promise<void>;
}

export class Links {
  readonly #host: Host;
  readonly #events: LinkEvents;
  readonly #links = new Map<string, Link>();
  /** The peers whose connections are being closed, each with a promise that resolves when that is done. */
  readonly #closing = new Map<string, Promise<void>>();
  /** The monotonic time at which each connection opened. libp2p records the wall clock, which can jump. */
  readonly #openedAtMs = new WeakMap<Connection, number>();
  /** The monotonic time at which each connection last delivered a frame, or opened if it has delivered none. */
  readonly #heardAtMs = new WeakMap<Connection, number>();
  /** The number of frames that were dropped because they were too large, the link was gone or the peer was too slow. */
  droppedFrames = 0;

  constructor(host: Host, events: LinkEvents) {
    this.#host = host;
    this.#events = events;
  }

  async start(): Promise<void> {
    this.#host.addEventListener("connection:open", (event) => void this.#opened(event.detail));
    this.#host.addEventListener("connection:close", (event) => this.#closed(event.detail));
    await this.#host.handle(PROTOCOL, (stream, connection) => void this.#receive(stream, connection), {
      maxInboundStreams: MAX_STREAMS,
    });
    // The host is already listening, so some connections may have opened before the listeners were added.
    for (const connection of this.#host.getConnections()) void this.#opened(connection);
  }

  has(peer: string): boolean {
    return this.#links.has(peer);
  }

  isRelayed(peer: string): boolean {
    return this.#links.get(peer)?.connection.direct === false;
  }

  count(): number {
    return this.#links.size;
  }

  /** Returns how long a connection has been open, in milliseconds. */
  ageMs(connection: Connection): number {
    const nowMs = performance.now();
    return nowMs - (this.#openedAtMs.get(connection) ?? nowMs);
  }

  /** Queues a frame for a peer. Returns false only if there is no link, and true even if the frame has to be dropped. */
  send(peer: string, bytes: Uint8Array): boolean {
    const link = this.#links.get(peer);
    if (link === undefined) return false;
    if (bytes.length > MAX_FRAME_BYTES) {
      this.droppedFrames++;
      return true;
    }
    if (link.queuedBytes > MAX_QUEUED_BYTES) {
      this.droppedFrames++;
      abort(link.connection, new Error("the peer reads frames too slowly"));
      return true;
    }
    if (link.queuedBytes === 0 && bytes.length <= MAX_DIRECT_BYTES && !link.stream.writableNeedsDrain) {
      this.#write(link.stream, bytes);
      return true;
    }
    link.queuedBytes += bytes.length;
    link.written = link.written
      .then(() => link.frames.write(bytes))
      .catch(() => {
        this.droppedFrames++;
      })
      .finally(() => {
        link.queuedBytes -= bytes.length;
      });
    return true;
  }

  /** Writes a small frame at once and in one piece, which saves the promises of the queue and a copy in each layer. */
  #write(stream: Stream, bytes: Uint8Array): void {
    const prefix = bytes.length < 128 ? [bytes.length] : [(bytes.length & 127) | 128, bytes.length >> 7];
    const framed = Buffer.allocUnsafe(prefix.length + bytes.length);
    framed.set(prefix);
    framed.set(bytes, prefix.length);
    try {
      stream.send(framed);
    } catch {
      this.droppedFrames++;
    }
  }

  /** Aborts every connection to a peer immediately, discarding frames in flight. */
  abort(peer: string): void {
    for (const one of this.#connections(peer)) abort(one, new Error("the peer is refused"));
  }

  /**
   * Flushes the queued frames and closes every connection to a peer. This takes at most a second, even if the peer is
   * dead. `down` is called as for any other closed link.
   */
  close(peer: string, timeoutMs = CLOSE_TIMEOUT_MS): Promise<void> {
    const close = () => this.#close(peer, timeoutMs).finally(() => this.#closing.delete(peer));
    return this.#closing.getOrInsertComputed(peer, close);
  }

  /** Closes the links to all peers like `close`, but allows more time to flush queued frames. */
  async closeAll(): Promise<void> {
    await Promise.all(Array.from(this.#links.keys(), (peer) => this.close(peer, FLUSH_TIMEOUT_MS)));
  }

  /** Resolves when no connection to the peer is being closed. Until then, a dial would reuse the closing connection. */
  async closed(peer: string): Promise<void> {
    await this.#closing.get(peer);
  }

  /**
   * Closes only the outgoing stream at first, and waits for the peer to drop the connection once it has read
   * everything. If this agent dropped it, libp2p on the peer would discard data that it had received but not yet
   * delivered.
   */
  async #close(peer: string, timeoutMs: number): Promise<void> {
    const link = this.#links.get(peer);
    if (link !== undefined) {
      const dropped = new Promise<void>((resolve) => {
        link.connection.addEventListener("close", () => resolve(), { once: true });
      });
      const finished = link.written.then(() => link.stream.close()).then(() => dropped, ignored);
      await within(timeoutMs, finished);
    }
    const connections = this.#host.getConnections().filter((one) => one.remotePeer.toString() === peer);
    await Promise.all(connections.map((one) => end(one)));
  }

  async #opened(connection: Connection): Promise<void> {
    const peer = connection.remotePeer.toString();
    this.#openedAtMs.set(connection, performance.now());
    this.#heardAtMs.set(connection, performance.now());
    const surplus = this.#surplusOf(peer);
    for (const one of surplus) void end(one);
    if (surplus.includes(connection)) return;
    await this.#establish(peer, connection);
  }

  /**
   * Returns the duplicate connections to a peer, which arise when two agents dial each other at once. Both keep the
   * oldest connection that the lower peer id dialled. A stale connection loses to a new one, because the peer has
   * evidently lost it, and a relayed one loses to a direct one.
   */
  #surplusOf(peer: string): Connection[] {
    const self = this.#host.peerId.toString();
    const lower = peer < self ? "inbound" : "outbound";
    const staleMs = performance.now() - STALE_MS;
    const rank = (one: Connection) =>
      Number((this.#heardAtMs.get(one) ?? 0) < staleMs) * 4 + Number(!one.direct) * 2 + Number(one.direction !== lower);
    const open = this.#connections(peer).sort((a, b) => rank(a) - rank(b) || a.timeline.open - b.timeline.open);
    return open.slice(1);
  }

  #connections(peer: string): Connection[] {
    return this.#host.getConnections().filter((one) => one.remotePeer.toString() === peer && one.status === "open");
  }

  async #establish(peer: string, connection: Connection): Promise<void> {
    if (this.#links.get(peer)?.connection === connection) return;
    try {
      const signal = AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS);
      const stream = await connection.newStream(PROTOCOL, { signal });
      // The connection may have closed while the stream was negotiated, and no further close event would follow.
      if (connection.status !== "open") return;
      const frames = lpStream(stream, { maxDataLength: MAX_FRAME_BYTES });
      // Report a new connection as a new link. Frames queued on the old one may be lost, and the peers then
      // resynchronise.
      const replaces = this.#links.has(peer);
      this.#links.set(peer, { connection, stream, frames, queuedBytes: 0, written: Promise.resolve() });
      stream.addEventListener("close", () => this.#streamClosed(peer, stream), { once: true });
      if (replaces) this.#events.down(peer);
      this.#events.up(peer);
    } catch (cause) {
      abort(connection, cause);
    }
  }

  /**
   * Drops the connection when a peer resets only the outgoing stream, which would otherwise leave a link that cannot
   * send.
   */
  #streamClosed(peer: string, stream: Stream): void {
    const link = this.#links.get(peer);
    if (link?.stream === stream && link.connection.status === "open") {
      abort(link.connection, new Error("the frame stream was closed"));
    }
  }

  #closed(connection: Connection): void {
    const peer = connection.remotePeer.toString();
    if (this.#links.get(peer)?.connection !== connection) return;
    this.#links.delete(peer);
    const other = this.#connections(peer)[0];
    this.#events.down(peer);
    if (other !== undefined) void this.#establish(peer, other);
  }

  async #receive(stream: Stream, connection: Connection): Promise<void> {
    const peer = connection.remotePeer.toString();
    batchWindowUpdates(stream);
    let closedAtMs: number | undefined;
    try {
      await readFrames(stream, {
        enter: (sizeBytes) => this.#events.enter(peer, sizeBytes),
        frame: (bytes) => {
          const nowMs = performance.now();
          if (connection.status !== "open") closedAtMs ??= nowMs;
          if (closedAtMs !== undefined && this.#events.discardsUnread(peer, nowMs - closedAtMs))
            throw new Error("the connection has closed");
          this.#heardAtMs.set(connection, nowMs);
          return this.#events.frame(peer, bytes);
        },
        waitMs: (sizeBytes) => this.#events.waitMs(peer, sizeBytes),
      });
    } catch (cause) {
      if (cause instanceof MalformedStream) this.#events.malformed(peer, cause);
      // Without this stream the link cannot receive, so drop the whole connection. If a local bug caused the failure,
      // the state exchange after reconnecting restores what the lost frame carried.
      abort(connection, cause);
    }
  }
}

/** Closes a connection gracefully, or aborts it if that takes too long. */
async function end(connection: Connection): Promise<void> {
  try {
    await connection.close({ signal: AbortSignal.timeout(END_TIMEOUT_MS) });
  } catch (cause) {
    abort(connection, cause);
  }
}

/** Ignores a failure to close a stream, because its connection is closed next anyway. */
function ignored(): void {}
