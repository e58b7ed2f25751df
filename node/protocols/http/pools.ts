// Finds the connection pool for a request. Requests share a pool if they have the same origin, TLS server name and
// connection settings, unless the scenario asks for a pool per VU.

import type { Network } from "../../net/network.ts";
import type { Route } from "../../net/socket.ts";
import type { HttpOptions, PreparedRequest, Sink } from "../contract/driver.ts";
import type { Divisible, UserPools } from "../contract/user-pools.ts";
import { IdleReaper, type Pool } from "./idle-reaper.ts";
import { MAX_POOLS } from "./limits.ts";
import { hostHeaderOf, serverNameOf } from "./virtual-host.ts";

const NO_OPTIONS: HttpOptions = {};

/** Maps options, origin and `host` header to a connection pool. Nested maps avoid building a key for each request. */
type Index<P> = WeakMap<HttpOptions, Map<string, Map<string | null, P>>>;

type Create<P> = (origin: string, given: { route: Route; idleReaper: IdleReaper }, http: HttpOptions) => P;

export class Pools<P extends Pool & Divisible<P>> {
  readonly #users: UserPools;
  readonly #variantOf: (http: HttpOptions) => string;
  readonly #create: Create<P>;
  /** The shared pools. Their `connections()` include the connections of the per-VU pools. */
  readonly #pools = new Map<string, P>();
  readonly #idleReaper = new IdleReaper(() => this.#pools.values());
  /** The index for requests without `network` settings. `#networkIndexes` has a separate index for each `Network`. */
  #index: Index<P> = new WeakMap();
  #networkIndexes = new WeakMap<Network, Index<P>>();
  /** Caches the last lookup, because most requests use the same pool as the previous request. */
  #latest: { origin: string; http: HttpOptions; host: string | null; network: Network | undefined; shared: P } | null =
    null;
  #sweepAtSize = MAX_POOLS;

  /** `variantOf` turns options into a key. Requests only share connections if their keys are equal. */
  constructor(users: UserPools, variantOf: (http: HttpOptions) => string, create: Create<P>) {
    this.#users = users;
    this.#variantOf = variantOf;
    this.#create = create;
  }

  of(request: PreparedRequest, sink: Sink): P {
    const { origin, http = NO_OPTIONS, network } = request;
    // The `host` header selects the pool only for HTTPS. Testing `origin[4]` tells "https:" from "http:".
    const host = origin[4] === "s" ? hostHeaderOf(request.headers) : null;
    let latest = this.#latest;
    if (
      latest === null ||
      latest.origin !== origin ||
      latest.http !== http ||
      latest.host !== host ||
      latest.network !== network
    ) {
      const found = this.#indexOf(network).get(http)?.get(origin)?.get(host) ?? this.#add(request, http, host);
      latest = this.#latest = { origin, http, host, network, shared: found };
    }
    const { shared } = latest;
    const { pool = "shared" } = http;
    return pool === "shared" ? shared : this.#users.of(shared, sink, pool === "per-iteration");
  }

  close(): void {
    for (const pool of this.#pools.values()) pool.close();
    this.#pools.clear();
    this.#clearIndexes();
    this.#idleReaper.stop();
  }

  #indexOf(network: Network | undefined): Index<P> {
    return network === undefined ? this.#index : this.#networkIndexes.getOrInsertComputed(network, () => new WeakMap());
  }

  #add(request: PreparedRequest, http: HttpOptions, host: string | null): P {
    const { origin, network } = request;
    if (this.#pools.size >= this.#sweepAtSize) this.#sweep();
    const serverName = serverNameOf(request);
    const key = `${origin} ${serverName ?? ""} ${this.#variantOf(http)} ${network?.key ?? ""}`;
    const given = { route: { serverName, network }, idleReaper: this.#idleReaper };
    const pool = this.#pools.getOrInsertComputed(key, () => this.#create(origin, given, http));
    const index = this.#indexOf(network);
    const byOrigin = index.get(http) ?? new Map<string, Map<string | null, P>>();
    const byHost = byOrigin.get(origin) ?? new Map<string | null, P>();
    if (byHost.size >= this.#sweepAtSize) byHost.clear();
    index.set(http, byOrigin.set(origin, byHost.set(host, pool)));
    return pool;
  }

  /** Drops the pools without connections, because a `host` header with a variable can name any number of sites. */
  #sweep(): void {
    for (const [key, pool] of this.#pools) if (pool.connections().length === 0) this.#pools.delete(key);
    this.#clearIndexes();
    this.#sweepAtSize = Math.max(MAX_POOLS, 2 * this.#pools.size);
  }

  #clearIndexes(): void {
    this.#latest = null;
    this.#index = new WeakMap();
    this.#networkIndexes = new WeakMap();
  }
}
