// Pools the HTTP/1.1 connections to one origin (scheme, host and port). The most recently used connection is reused
// first.

import type { OnReadOpts, Socket } from "node:net";
import { CLIENT_CLOSED } from "../../../metrics/errors/error-details.ts";
import { openSocket } from "../../../net/socket.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { SLICE_BYTES } from "../../contract/request-body.ts";
import { OriginPool, type PoolOptions } from "../origin-pool.ts";
import type { Http1Call } from "./call.ts";
import { Connection, type ConnectionOwner } from "./connection.ts";
import { HeadCache } from "./head-cache.ts";
import { RequestEncoder } from "./request.ts";

export interface OriginOptions extends PoolOptions {
  /** The pipelining depth: how many requests on one connection may await their responses at the same time. */
  readonly depth: number;
}

export class Origin extends OriginPool<Connection, Http1Call> implements ConnectionOwner {
  readonly headCache: HeadCache;
  readonly encoder: RequestEncoder;
  readonly #options: OriginOptions;
  readonly #depth: number;

  constructor(url: URL, options: OriginOptions, shared: Origin | null = null) {
    super(url, options, shared);
    this.#options = options;
    this.headCache = shared?.headCache ?? new HeadCache();
    this.encoder = shared?.encoder ?? new RequestEncoder(url.host, this.endpoint.forwardingProxy);
    this.#depth = options.depth;
  }

  forUser(): Origin {
    return new Origin(this.url, this.#options, this);
  }

  send(call: Http1Call): void {
    const connection = this.#take(call, this.#needsOwnConnection(call));
    if (connection === null) this.connectQueue.enqueue(call);
    else this.assign(connection, call);
  }

  retry(call: Http1Call): void {
    if (this.isClosed) return call.fail(CLIENT_CLOSED);
    call.retry();
    this.connectQueue.enqueue(call);
  }

  open(onread: OnReadOpts): Socket {
    const socket = openSocket(this.endpoint, onread);
    this.connectQueue.trackHandshake(socket);
    return socket;
  }

  hasRoom(connection: Connection): void {
    if (!this.connectQueue.isEmpty && this.#serveQueue(connection)) return;
    if (connection.isFree || !this.#takesMore(connection)) return;
    connection.isFree = true;
    this.free.push(connection);
  }

  /**
   * Offers the connection to the queued requests, and returns true if one of them took it. Also returns true if the
   * first request cannot be pipelined: the connection is then reserved for that request until earlier requests finish.
   */
  #serveQueue(connection: Connection): boolean {
    while (this.#takesMore(connection) && connection.isUsable(monotonicMs())) {
      this.#withhold(connection);
      const isEmpty = connection.load === 0;
      const call = this.connectQueue.next((first) => isEmpty || !this.#needsOwnConnection(first));
      if (call === null) return !this.connectQueue.isEmpty;
      // A connection that is still opening calls `mayBegin` itself once it is open.
      if (connection.isReady && !call.resumeAfterWait()) continue;
      this.assign(connection, call);
      return true;
    }
    return false;
  }

  /** Removes the connection from the free list, so that no newer request takes it. */
  #withhold(connection: Connection): void {
    if (!connection.isFree) return;
    connection.isFree = false;
    this.free.splice(this.free.indexOf(connection), 1);
  }

  #takesMore({ isClosed, isRetired, isExclusive, load }: Connection): boolean {
    return !isClosed && !isRetired && (load === 0 || (!isExclusive && load < this.#depth));
  }

  #needsOwnConnection(call: Http1Call): boolean {
    return this.#depth === 1 || !call.isIdempotent || call.message.sizeBytes > SLICE_BYTES;
  }

  protected newConnection(): Connection {
    return new Connection(this, this.endpoint.isTls);
  }

  protected assign(connection: Connection, call: Http1Call): void {
    // Pipeline nothing behind a request with `connection: close`, as the target would ignore it (RFC 9112, 9.6).
    connection.isExclusive = this.#needsOwnConnection(call) || call.message.closes;
    connection.carry(call, this.#depth > 1);
    if (!connection.isExclusive) this.hasRoom(connection);
  }

  /** Takes the most recently used free connection. If `isExclusive`, skips connections with requests in flight. */
  #take({ startMs, request }: Http1Call, isExclusive: boolean): Connection | null {
    const free = this.free;
    for (let i = free.length - 1; i >= 0; i--) {
      const connection = free[i]!;
      const isUsable = connection.isUsable(startMs, request.http?.idleTimeoutMs);
      if (isUsable && isExclusive && connection.load > 0) continue;
      if (i === free.length - 1) free.pop();
      else free.splice(i, 1);
      connection.isFree = false;
      if (isUsable) return connection;
      if (!connection.isRetired && !connection.idle.becomesWitness()) connection.close();
    }
    return null;
  }
}
