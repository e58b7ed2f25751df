// The base class of the HTTP/1.1 and HTTP/2 pools for one origin (scheme, host and port). It opens, counts and closes
// connections, and the subclass decides which connection takes a request.

import type { OpenCount } from "../../budget/open-count.ts";
import { Bag } from "../../common/bag.ts";
import { CLIENT_CLOSED } from "../../metrics/errors/error-details.ts";
import type { RequestError } from "../../metrics/errors/outcome.ts";
import type { Renewable } from "../../net/address-book.ts";
import type { TargetGuard } from "../../net/guard.ts";
import { type Endpoint, endpointOf, type Route } from "../../net/socket.ts";
import type { HttpCall } from "./call.ts";
import { ConnectQueue } from "./connect-queue.ts";
import { forgetAge, limitAge } from "./connection-age.ts";
import type { IdleReaper, Pool, ReapableConnection } from "./idle-reaper.ts";
import { IdleTimeout } from "./idle-timeout.ts";

export interface PoolOptions {
  readonly guard: TargetGuard;
  readonly count: OpenCount;
  readonly idleReaper: IdleReaper;
  readonly readBuffer: Buffer;
  readonly route: Route;
}

type Pooled = ReapableConnection & Renewable & { readonly isClosed: boolean };

export abstract class OriginPool<Connection extends Pooled, Call extends HttpCall> implements Pool {
  readonly readBuffer: Buffer;
  readonly idleTimeout: IdleTimeout;
  readonly refusal: RequestError | null;
  readonly endpoint: Endpoint;
  protected readonly url: URL;
  protected readonly connectQueue: ConnectQueue<Call>;
  /** The connections that can take a request. Those that have filled up or closed are removed lazily. */
  protected free: Connection[] = [];
  protected isClosed = false;
  readonly #options: PoolOptions;
  /** All open connections to the origin. The shared pool and the per-VU pools use the same list. */
  readonly #open: Bag<Connection>;
  /** The connections that belong to this per-VU pool, or null if this is the shared pool. */
  readonly #own: Set<Connection> | null;

  /** If `shared` is given, the new pool serves one VU. It has its own connections, and reuses the state of `shared`. */
  constructor(url: URL, options: PoolOptions, shared: OriginPool<Connection, Call> | null) {
    const { guard, readBuffer, route } = options;
    this.url = url;
    this.#options = options;
    this.#open = shared === null ? new Bag() : shared.#open;
    this.#own = shared === null ? null : new Set();
    this.endpoint = shared?.endpoint ?? endpointOf(url, guard, () => this.connections(), route);
    this.readBuffer = readBuffer;
    this.idleTimeout = shared?.idleTimeout ?? new IdleTimeout();
    this.refusal = this.endpoint.refusal;
    this.connectQueue = new ConnectQueue(this.endpoint.isTls, (call) => this.assign(this.#connect(), call));
  }

  forget(connection: Connection): void {
    forgetAge(connection);
    this.#own?.delete(connection);
    if (this.#open.delete(connection)) this.#options.count.end();
  }

  connections(): readonly Connection[] {
    return this.#open.all();
  }

  prune(): void {
    this.free = this.free.filter(({ isClosed }) => !isClosed);
  }

  close(): void {
    this.isClosed = true;
    this.connectQueue.fail(CLIENT_CLOSED);
    for (const connection of this.#own ?? this.#open.all()) connection.close();
  }

  protected abstract newConnection(): Connection;

  protected abstract assign(connection: Connection, call: Call): void;

  #connect(): Connection {
    const connection = this.newConnection();
    this.#open.add(connection);
    this.#own?.add(connection);
    limitAge(connection, this.endpoint.network);
    this.#options.count.begin();
    this.#options.idleReaper.watch();
    return connection;
  }
}
