// Sends requests with the built-in HTTP/2 client. With `version: auto`, it falls back to HTTP/1.1 for targets that
// decline HTTP/2.

import type { OpenCount } from "../../../budget/open-count.ts";
import type { TargetGuard } from "../../../net/guard.ts";
import type { Network } from "../../../net/network.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../contract/driver.ts";
import type { UserPools } from "../../contract/user-pools.ts";
import { MAX_POOLS } from "../limits.ts";
import { hostHeaderOf } from "../virtual-host.ts";
import { Http2Client } from "./client.ts";
import { NegotiatedCall } from "./negotiation.ts";

/** Maps an origin to the `host` headers for which it declined HTTP/2. Virtual hosts can differ in HTTP/2 support. */
type Declined = Map<string, Set<string | null>>;

export class Http2Driver implements Driver {
  readonly #client: Http2Client;
  /** The HTTP/1.1 driver for targets that decline HTTP/2. It is shared, so this driver does not close it. */
  readonly #http1: Driver;
  readonly #declined: Declined = new Map();
  readonly #declinedByNetwork = new WeakMap<Network, Declined>();

  constructor(guard: TargetGuard, count: OpenCount, http1: Driver, users?: UserPools) {
    this.#client = new Http2Client(guard, count, users);
    this.#http1 = http1;
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    if (request.http?.version !== "auto") return this.#client.send(request, sink, nowMs);
    const { origin, network } = request;
    // Without TLS there is no ALPN to negotiate a version, so `auto` means HTTP/1.1.
    if (!origin.startsWith("https:")) return this.#http1.send(request, sink, nowMs);
    const host = hostHeaderOf(request.headers);
    // Remember refusals of HTTP/2 per `network`, because other network settings may lead to another server.
    const declined =
      network === undefined ? this.#declined : this.#declinedByNetwork.getOrInsertComputed(network, () => new Map());
    if (declined.get(origin)?.has(host) === true) return this.#http1.send(request, sink, nowMs);
    return new NegotiatedCall(this.#client, this.#http1, () => onDeclined(declined, origin, host), request, sink);
  }

  close(): void {
    this.#declined.clear();
    this.#client.close();
  }
}

function onDeclined(declined: Declined, origin: string, host: string | null): void {
  const hosts = declined.get(origin) ?? new Set<string | null>();
  if (hosts.size >= MAX_POOLS) hosts.clear();
  declined.set(origin, hosts.add(host));
}
