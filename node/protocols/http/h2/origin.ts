// Pools the HTTP/2 connections to one origin (scheme, host and port). The most recently used connection is reused
// first.

import type { OnReadOpts, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { Bag } from "../../../engine/base/bag.ts";
import { CLIENT_CLOSED, type ErrorDetail } from "../../../engine/base/error-details.ts";
import type { TargetGuard } from "../../../engine/base/guard.ts";
import type { OpenCount } from "../../../engine/base/open-count.ts";
import type { RequestError } from "../../../engine/base/outcome.ts";
import { type Endpoint, endpointOf, openSocket, type Route } from "../../../engine/base/socket.ts";
import { ConnectQueue } from "../connect-queue.ts";
import type { Pool, IdleReaper } from "../idle-reaper.ts";
import { IdleTimeout } from "../idle-timeout.ts";
import type { Http2Call } from "./call.ts";
import { Connection, type ConnectionOwner } from "./connection.ts";
import { MAX_MOVES } from "./limits.ts";
import { NO_ALPN } from "./outcome.ts";
import { RequestEncoder } from "./request.ts";

export interface OriginOptions {
  readonly guard: TargetGuard;
  readonly count: OpenCount;
  readonly idleReaper: IdleReaper;
  readonly readBuffer: Buffer;
  readonly route: Route;
  /** The number of concurrent streams that the plan allows on one connection. */
  readonly streams: number;
  /** The protocols to offer by ALPN in the TLS handshake. */
  readonly protocols: readonly string[];
}

export class Origin implements ConnectionOwner, Pool {
  readonly readBuffer: Buffer;
  readonly encoder: RequestEncoder;
  readonly idleTimeout: IdleTimeout;
  readonly refusal: RequestError | null;
  streams: number;
  readonly #url: URL;
  readonly #options: OriginOptions;
  readonly #endpoint: Endpoint;
  /** The connections that can take a request. Those that have filled up or closed are removed lazily. */
  #free: Connection[] = [];
  /** The pool of a VU also enters its connections here, in the list of the shared pool. */
  readonly #open: Bag<Connection>;
  /** The connections of a VU's pool. It is null in the shared pool. */
  readonly #own: Set<Connection> | null;
  readonly #connectQueue: ConnectQueue<Http2Call>;
  #isClosed = false;

  /** The pool of a VU takes everything but its connections from the `shared` pool. */
  constructor(url: URL, options: OriginOptions, shared: Origin | null = null) {
    const { guard, route } = options;
    this.#url = url;
    this.#options = options;
    this.readBuffer = options.readBuffer;
    this.streams = options.streams;
    this.#open = shared === null ? new Bag() : shared.#open;
    this.#own = shared === null ? null : new Set();
    this.#endpoint = shared === null ? endpointOf(url, guard, () => this.connections(), route) : shared.#endpoint;
    this.idleTimeout = shared?.idleTimeout ?? new IdleTimeout();
    this.encoder = shared?.encoder ?? new RequestEncoder(url);
    this.refusal = this.#endpoint.refusal;
    this.#connectQueue = new ConnectQueue(this.#endpoint.isTls, (call) => this.#assign(this.#connect(), call));
  }

  forUser(): Origin {
    return new Origin(this.#url, this.#options, this);
  }

  send(call: Http2Call): void {
    const connection = this.#take(call);
    if (connection === null) this.#connectQueue.enqueue(call);
    else this.#assign(connection, call);
  }

  move(call: Http2Call, errorDetail: ErrorDetail): void {
    if (call.isSettled) return;
    // What has been written to an open body is not kept, so it cannot be sent again.
    const isSpent = call.duplex !== null && call.stream !== 0;
    if (this.#isClosed || isSpent || call.moves >= MAX_MOVES) return call.fail(errorDetail);
    call.move();
    // The next connection may write the request at once, so the blocked time is recorded and `mayBegin` is checked
    // here.
    if (!call.resumeAfterWait()) return;
    this.send(call);
  }

  open(onread: OnReadOpts): Socket {
    const { protocols } = this.#options;
    const socket = openSocket(this.#endpoint, onread, protocols);
    // If the target declines HTTP/2, all queued requests fall back at once, before the queue starts another handshake.
    if (protocols.length > 1) {
      socket.once("secureConnect", () => {
        if ((socket as TLSSocket).alpnProtocol !== "h2") this.#connectQueue.fail(NO_ALPN);
      });
    }
    this.#connectQueue.trackHandshake(socket);
    return socket;
  }

  hasRoom(connection: Connection): void {
    if (connection.isFree) return;
    while (connection.hasRoom) {
      const call = this.#connectQueue.next();
      if (call === null) break;
      if (!connection.isReady || call.resumeAfterWait()) connection.carry(call);
    }
    if (connection.isFree || !connection.hasRoom) return;
    connection.isFree = true;
    this.#free.push(connection);
  }

  applyStreamLimit(streams: number): number {
    const max = Math.min(this.#options.streams, streams);
    this.streams = Math.max(1, max);
    return max;
  }

  forget(connection: Connection): void {
    this.#own?.delete(connection);
    if (this.#open.delete(connection)) this.#options.count.end();
  }

  connections(): readonly Connection[] {
    return this.#open.all();
  }

  prune(): void {
    this.#free = this.#free.filter(({ isClosed }) => !isClosed);
  }

  close(): void {
    this.#isClosed = true;
    this.#connectQueue.fail(CLIENT_CLOSED);
    for (const connection of this.#own ?? this.#open.all()) connection.close();
  }

  #assign(connection: Connection, call: Http2Call): void {
    connection.carry(call);
    this.hasRoom(connection);
  }

  #take({ startMs, setup, request }: Http2Call): Connection | null {
    const nowMs = startMs + (setup?.blockedMs ?? 0);
    for (let connection = this.#free.pop(); connection !== undefined; connection = this.#free.pop()) {
      connection.isFree = false;
      if (!connection.hasRoom) continue;
      if (connection.idle.isFresh(nowMs, request.http?.idleTimeoutMs)) return connection;
      if (connection.idle.becomesWitness()) connection.isRetired = true;
      else connection.close();
    }
    return null;
  }

  #connect(): Connection {
    const connection = new Connection(this, this.#endpoint.isTls);
    this.#open.add(connection);
    this.#own?.add(connection);
    this.#options.count.begin();
    this.#options.idleReaper.watch();
    return connection;
  }
}
