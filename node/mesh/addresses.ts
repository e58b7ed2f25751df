// Chooses which of its own addresses an agent advertises to other agents.

/**
 * The maximum number of addresses that an agent advertises. A machine may have dozens, mostly on bridges. The complete
 * state of 10,000 members must fit into one frame together with plans; with eight addresses each, no agent could join.
 */
const MAX_ADVERTISED_ADDRESSES = 4;

const LOOPBACK = /^\/ip4\/127\.|^\/ip6\/::1\//;

export function isLoopbackAddress(multiaddr: string): boolean {
  return LOOPBACK.test(multiaddr);
}

/**
 * Returns the multiaddrs to advertise, without the peer id, which would double their size and is in the member record
 * anyway. Loopback comes last, because it leads a remote agent to itself. IPv4 and IPv6 alternate, because a peer may
 * have only one of them.
 */
export function advertisedAddresses(own: readonly string[]): string[] {
  const short = own.map((address) => address.replace(/\/p2p\/.*$/, ""));
  const turns = new Map<string, number>();
  for (const address of short) {
    const sameKind = [...turns.keys()].filter((other) => other.slice(0, 4) === address.slice(0, 4));
    turns.set(address, LOOPBACK.test(address) ? short.length : sameKind.length);
  }
  return short.toSorted((a, b) => turns.get(a)! - turns.get(b)!).slice(0, MAX_ADVERTISED_ADDRESSES);
}
