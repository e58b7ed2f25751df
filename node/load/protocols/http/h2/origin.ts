// Pools the HTTP/2 connections to one origin (scheme, host and port). The most recently used connection is reused
// first.

import type { OnReadOpts, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { Bag } from "../../../base/bag.ts";
import { CLIENT_CLOSED, type ErrorDetail } from "../../../base/error-details.ts";
import type { TargetGuard } from "../../../base/guard.ts";
import type { OpenCount } from "../../../base/open-count.ts";
import type { RequestError } from "../../../base/outcome.ts";
import { type Endpoint, endpointOf, openSocket } from "../../../base/socket.ts";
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
  /** The TLS server name, or null if it is the origin's host. */
  readonly serverName: string | null;
  /** The number of concurrent streams that the plan allows on one connection. */
  readonly streams: number;
  /** The protocols to offer by ALPN in the TLS handshake. */
  readonly protocols: readonly string[];
}

export class Origin implements ConnectionOwner, Pool {
  readonly readBuffer: Buffer;
  readonly encoder: RequestEncoder;
  readonly idleTimeout = new IdleTimeout();
  /**
   * The guard's error if the host is a forbidden IP address. Addresses are checked here because they never reach the
   * guard's `lookup`, which checks names.
   */
  readonly refusal: RequestError | null;
  streams: number;
  readonly #options: OriginOptions;
  readonly #endpoint: Endpoint;
  /** The connections that can take a request. Those that have filled up or closed are removed lazily. */
  #free: Connection[] = [];
  readonly #open = new Bag<Connection>();
  readonly #connectQueue: ConnectQueue<Http2Call>;
  #isClosed = false;

  constructor(url: string, options: OriginOptions) {
    const parsed = new URL(url);
    this.#options = options;
    this.readBuffer = options.readBuffer;
    this.streams = options.streams;
    this.encoder = new RequestEncoder(parsed);
    this.refusal = options.guard.refusalOfHost(parsed.hostname);
    this.#endpoint = endpointOf(parsed, options.guard, () => this.connections(), options.serverName);
    this.#connectQueue = new ConnectQueue(this.#endpoint.isTls, (call) => this.#assign(this.#connect(), call));
  }

  send(call: Http2Call): void {
    const connection = this.#take(call);
    if (connection === null) this.#connectQueue.enqueue(call);
    else this.#assign(connection, call);
  }

  move(call: Http2Call, errorDetail: ErrorDetail): void {
    if (call.isSettled) return;
    if (this.#isClosed || call.moves >= MAX_MOVES) return call.fail(errorDetail);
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
    for (const connection of this.#open.all()) connection.close();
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
    this.#options.count.begin();
    this.#options.idleReaper.watch();
    return connection;
  }
}
