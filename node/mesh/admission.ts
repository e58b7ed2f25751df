// Admission control: limits how many non-members may be linked at once, and how fast one address may open connections.
//
// A holder of the swarm key can create any number of peer ids. Each gets its own limits (peer-limits.ts) and costs this
// agent a 10 ms handshake. IP addresses cannot be created that way, so the rate is limited by address.

import { isIPv6 } from "node:net";
import { TokenBucket } from "./token-bucket.ts";

/**
 * The connection rate per address. The burst lets all agents on a large machine, or behind one NAT, connect at once.
 */
const CONNECTIONS = { perSecond: 20, burst: 300 };
/**
 * The rate at which handshakes start, over all addresses. Each takes 10 ms over several event-loop turns, so starting
 * many at once would delay all other work.
 */
const HANDSHAKES = { perSecond: 100, burst: 4 };
/**
 * A connection that would wait longer than this for its handshake is refused. The dialler times out at 5 s and retries.
 */
const MAX_WAIT_MS = 3000;
/** The maximum number of addresses whose connection rate is tracked. */
const MAX_ADDRESSES = 4096;
/**
 * The maximum number of linked non-members. Joiners become members within 3 s, and those over the limit retry every
 * second. Each link takes 0.2 MiB, plus another 0.2 MiB for its queued data.
 */
export const MAX_NON_MEMBERS = 128;
/** A non-member keeps its link for at least this long before another non-member can evict it. */
export const NON_MEMBER_GRACE_MS = 10_000;

/** Decides which inbound connections are accepted. All times are milliseconds on one monotonic clock. */
export class Admission {
  readonly #addresses = new Map<string, TokenBucket>();
  readonly #handshakes = new TokenBucket(HANDSHAKES.perSecond, HANDSHAKES.burst, 0);
  /** The number of connections that were refused plus the number of links that were evicted. */
  refused = 0;

  /**
   * Records a connection from an IP address. Returns the delay in ms before its handshake may start, or null to refuse
   * it.
   */
  connects(ip: string, nowMs: number): number | null {
    const network = networkOf(ip);
    let bucket = this.#addresses.get(network);
    if (bucket === undefined) {
      if (this.#addresses.size >= MAX_ADDRESSES) this.#forgetSome(nowMs);
      bucket = new TokenBucket(CONNECTIONS.perSecond, CONNECTIONS.burst, nowMs);
      this.#addresses.set(network, bucket);
    }
    if (this.#handshakes.take(0, nowMs) <= MAX_WAIT_MS && bucket.takeIfAny(1, nowMs))
      return this.#handshakes.take(1, nowMs);
    this.refused++;
    return null;
  }

  /**
   * Decides whether another non-member gets a link, given the ages in ms of the existing non-member links. Returns
   * whether it is admitted, and the index of the link to evict for it, if any.
   */
  arrives(agesMs: readonly number[]): { readonly isAdmitted: boolean; readonly evictIndex: number | null } {
    if (agesMs.length < MAX_NON_MEMBERS) return { isAdmitted: true, evictIndex: null };
    this.refused++;
    const oldest = agesMs.reduce((best, age, i) => (age > agesMs[best]! ? i : best), 0);
    const isAdmitted = agesMs[oldest]! >= NON_MEMBER_GRACE_MS;
    return { isAdmitted, evictIndex: isAdmitted ? oldest : null };
  }

  /** Forgets the addresses whose bucket is full, which loses nothing. If there are none, forgets the oldest address. */
  #forgetSome(nowMs: number): void {
    for (const [network, bucket] of this.#addresses) if (bucket.isFull(nowMs)) this.#addresses.delete(network);
    if (this.#addresses.size >= MAX_ADDRESSES) this.#addresses.delete(this.#addresses.keys().next().value!);
  }
}

/** Returns the key by which an address is rate-limited. For IPv6 it is the /64 prefix, since one host may own a /64. */
function networkOf(ip: string): string {
  if (!isIPv6(ip) || ip.includes(".")) return ip;
  const [head = "", tail] = ip.split("::");
  const first = head === "" ? [] : head.split(":");
  const last = tail === undefined || tail === "" ? [] : tail.split(":");
  const zeros = new Array<string>(tail === undefined ? 0 : 8 - first.length - last.length).fill("0");
  return [...first, ...zeros, ...last]
    .slice(0, 4)
    .map((group) => parseInt(group, 16))
    .join(":");
}
