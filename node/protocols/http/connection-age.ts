// Renews connections at the plan's `maxConnectionAge`. A TCP balancer, such as a Kubernetes ClusterIP, chooses a backend
// only for a new connection, so without this a backend that joins during a run gets no load.

import type { Renewable } from "../../net/address-book.ts";
import type { Network } from "../../net/network.ts";

/** Each connection gets a random age between this part of the maximum and all of it, so that they renew one by one. */
const MIN_AGE_FRACTION = 0.5;

type Aging = Renewable & { readonly isReady?: boolean };

const timers = new WeakMap<Aging, NodeJS.Timeout>();

/** Call this for a new connection, and `forgetAge` when it has closed. */
export function limitAge(connection: Aging, network: Network | undefined): void {
  if (network?.maxAgeMs === undefined) return;
  const ageMs = network.maxAgeMs * (MIN_AGE_FRACTION + (1 - MIN_AGE_FRACTION) * Math.random());
  // A connection that is still opening would pass its requests to another one, which a slow target delays just as long.
  const expire = (): void => (connection.isReady === false ? limitAge(connection, network) : connection.renew());
  timers.set(connection, setTimeout(expire, ageMs).unref());
}

export function forgetAge(connection: Aging): void {
  clearTimeout(timers.get(connection));
}
