// Finds the connection pool for a request. Requests share a pool if they have the same origin, TLS server name and
// connection settings.

import type { HttpOptions, PreparedRequest } from "../../base/driver.ts";
import type { Pool } from "./idle-reaper.ts";
import { MAX_POOLS } from "./limits.ts";
import { hostHeaderOf, serverNameOf } from "./virtual-host.ts";

const NO_OPTIONS: HttpOptions = {};

export class Pools<P extends Pool> {
  readonly #variantOf: (http: HttpOptions) => string;
  readonly #create: (origin: string, serverName: string | null, http: HttpOptions) => P;
  readonly #pools = new Map<string, P>();
  /** Finds a pool by options, origin and `host` header as they are written, so that a request builds no key. */
  #index = new WeakMap<HttpOptions, Map<string, Map<string | null, P>>>();
  #sweepAtSize = MAX_POOLS;

  /** `variantOf` returns a text that differs between options whose requests cannot share connections. */
  constructor(
    variantOf: (http: HttpOptions) => string,
    create: (origin: string, serverName: string | null, http: HttpOptions) => P,
  ) {
    this.#variantOf = variantOf;
    this.#create = create;
  }

  of(request: PreparedRequest): P {
    const { origin, http = NO_OPTIONS } = request;
    // Without TLS a connection is not tied to a name. The fifth character tells "https:" from "http:".
    const host = origin[4] === "s" ? hostHeaderOf(request.headers) : null;
    return this.#index.get(http)?.get(origin)?.get(host) ?? this.#add(request, http, host);
  }

  all(): Iterable<P> {
    return this.#pools.values();
  }

  clear(): void {
    this.#pools.clear();
    this.#index = new WeakMap();
  }

  #add(request: PreparedRequest, http: HttpOptions, host: string | null): P {
    const { origin } = request;
    if (this.#pools.size >= this.#sweepAtSize) this.#sweep();
    const serverName = serverNameOf(request);
    const key = `${origin} ${serverName ?? ""} ${this.#variantOf(http)}`;
    const pool = this.#pools.get(key) ?? this.#create(origin, serverName, http);
    this.#pools.set(key, pool);
    const byOrigin = this.#index.get(http) ?? new Map<string, Map<string | null, P>>();
    const byHost = byOrigin.get(origin) ?? new Map<string | null, P>();
    if (byHost.size >= this.#sweepAtSize) byHost.clear();
    this.#index.set(http, byOrigin.set(origin, byHost.set(host, pool)));
    return pool;
  }

  /** Drops the pools without connections, because a `host` header with a variable can name any number of sites. */
  #sweep(): void {
    for (const [key, pool] of this.#pools) if (pool.connections().length === 0) this.#pools.delete(key);
    this.#index = new WeakMap();
    this.#sweepAtSize = Math.max(MAX_POOLS, 2 * this.#pools.size);
  }
}
