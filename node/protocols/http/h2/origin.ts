// Pools the HTTP/2 connections to one origin (scheme, host and port). The most recently used connection is reused
// first.

import type { OnReadOpts, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { ErrorDetail } from "../../../metrics/errors/error-details.ts";
import { openSocket } from "../../../net/socket.ts";
import { OriginPool, type PoolOptions } from "../origin-pool.ts";
import type { Http2Call } from "./call.ts";
import { Connection, type ConnectionOwner } from "./connection.ts";
import { MAX_MOVES, MAX_UNSHARED_CONNECTIONS } from "./limits.ts";
import { NO_ALPN } from "./outcome.ts";
import { RequestEncoder } from "./request.ts";

export interface OriginOptions extends PoolOptions {
  /** The number of concurrent streams that the plan allows on one connection. */
  readonly streams: number;
  readonly sharesLast: boolean;
  /** The protocols to offer by ALPN in the TLS handshake. */
  readonly protocols: readonly string[];
}

export class Origin extends OriginPool<Connection, Http2Call> implements ConnectionOwner {
  readonly encoder: RequestEncoder;
  streams: number;
  readonly #options: OriginOptions;
  /** The index of the connection that `#share` chose last, for round-robin. */
  #turn = 0;

  constructor(url: URL, options: OriginOptions, shared: Origin | null = null) {
    super(url, options, shared);
    this.#options = options;
    this.streams = options.streams;
    this.encoder = shared?.encoder ?? new RequestEncoder(url);
  }

  get batches(): boolean {
    return this.streams > 1 && !this.#options.sharesLast;
  }

  forUser(): Origin {
    return new Origin(this.url, this.#options, this);
  }

  send(call: Http2Call): void {
    const connection = this.#take(call) ?? this.#share();
    if (connection === null) this.connectQueue.enqueue(call);
    else this.assign(connection, call);
  }

  move(call: Http2Call, errorDetail: ErrorDetail): void {
    if (call.isSettled) return;
    // A streamed body is not kept after it is written, so a duplex request that has begun cannot be sent again.
    const isSpent = call.duplex !== null && call.stream !== 0;
    if (this.isClosed || isSpent || call.moves >= MAX_MOVES) return call.fail(errorDetail);
    call.move();
    // Record the time waited and check that sending is still allowed, as the next connection may write at once.
    if (!call.resumeAfterWait()) return;
    this.send(call);
  }

  open(onread: OnReadOpts): Socket {
    const { protocols } = this.#options;
    const socket = openSocket(this.endpoint, onread, protocols);
    // If the target declines HTTP/2, fail all queued requests at once, before the queue starts another handshake. They
    // then fall back to HTTP/1.1.
    if (protocols.length > 1) {
      socket.once("secureConnect", () => {
        if ((socket as TLSSocket).alpnProtocol !== "h2") this.connectQueue.fail(NO_ALPN);
      });
    }
    this.connectQueue.trackHandshake(socket);
    return socket;
  }

  hasRoom(connection: Connection): void {
    if (connection.isFree) return;
    while (connection.hasRoom) {
      const call = this.connectQueue.next();
      if (call === null) break;
      if (!connection.isReady || call.resumeAfterWait()) connection.carry(call);
    }
    if (connection.isFree || !connection.hasRoom || (this.#options.sharesLast && connection.load > 0)) return;
    connection.isFree = true;
    this.free.push(connection);
  }

  applyStreamLimit(streams: number): number {
    const max = Math.min(this.#options.streams, streams);
    this.streams = Math.max(1, max);
    return max;
  }

  protected newConnection(): Connection {
    return new Connection(this, this.endpoint.isTls);
  }

  protected assign(connection: Connection, call: Http2Call): void {
    connection.carry(call);
    this.hasRoom(connection);
  }

  /** Picks a busy connection by round-robin, if `sharesLast` is set and enough connections are open. Otherwise null. */
  #share(): Connection | null {
    if (!this.#options.sharesLast || this.streams === 1) return null;
    const all = this.connections();
    if (all.length < MAX_UNSHARED_CONNECTIONS) return null;
    for (let left = all.length; left > 0; left--) {
      const connection = all[(this.#turn = (this.#turn + 1) % all.length)]!;
      if (connection.hasRoom) return connection;
    }
    return null;
  }

  #take({ startMs, setup, request }: Http2Call): Connection | null {
    const nowMs = startMs + (setup?.blockedMs ?? 0);
    for (let connection = this.free.pop(); connection !== undefined; connection = this.free.pop()) {
      connection.isFree = false;
      if (!connection.hasRoom) continue;
      if (connection.isUsable(nowMs, request.http?.idleTimeoutMs)) return connection;
      if (connection.idle.becomesWitness()) connection.isRetired = true;
      else connection.close();
    }
    return null;
  }
}
