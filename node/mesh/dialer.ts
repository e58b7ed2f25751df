// The dial loop, which retries forever. It keeps links to the wanted members and dials seed addresses to find other
// agents.

import { multiaddr } from "@multiformats/multiaddr";
import { needsRelay } from "../core/membership/relays.ts";
import type { MemberRecord } from "../core/records.ts";
import { hash32 } from "../core/view/rings.ts";
import { isLoopbackAddress } from "./addresses.ts";
import { dialTimeout } from "./dial-timeout.ts";
import { discover, type HostPort, hostPortText } from "./discovery.ts";
import type { Host } from "./host.ts";
import { type HandshakeFailure, JoinWarnings } from "./join-warnings.ts";
import type { Links } from "./links.ts";
import type { Logger } from "./logger.ts";
import type { NetworkEvents, Reachable } from "./network.ts";
import { NotAtRelaysError, Routes, type Topology } from "./routes.ts";

/**
 * The interval of the dial loop, with +-50 % jitter. A lower value would repair links sooner, but burden the network
 * after a mass crash.
 */
const ROUND_MS = 1000;
/** How often an agent that has links dials the seed addresses again. This merges swarms that have not met yet. */
const REDISCOVER_MS = 5000;
/** Replaces `REDISCOVER_MS` when all seeds come from DNS. It is long because 3,000 pods each resolve 3,000 addresses. */
const REDISCOVER_NAMES_MS = 60_000;
/** At most this many seed addresses are dialled in one pass. They are picked at random, as there may be thousands. */
const SEEDS_PER_ROUND = 8;
/**
 * One pass over the seeds ends when this many have responded. Each handshake costs both sides about 20 ms, and agents
 * that each link to three random others are almost surely connected (Fenner and Frieze, 1982).
 */
const LINKS_PER_ROUND = 3;
/**
 * These set how often (+-50 %) a load balancer's address is redialled, even if it last led to a member or to this agent
 * itself. Otherwise agents behind one load balancer could remain separate swarms forever. `RECHECK_ALONE_MS` applies
 * while the agent has no links. A handshake with itself costs an agent 20 ms.
 */
const RECHECK_MS = 60_000;
const RECHECK_ALONE_MS = 5000;
/** The maximum number of seed addresses for which the outcome of the last dial is remembered. */
const MAX_FOUND = 10_000;
/**
 * The timeout for dialling a seed address. It exceeds the time for which an agent queues handshakes (admission.ts);
 * otherwise, when many agents join at once, each would give up before its turn.
 */
const SEED_DIAL_TIMEOUT_MS = 5000;
/**
 * When two members become neighbours, one of them waits this long before dialling (longer during a CPU shortage), so
 * that they do not both pay for a handshake. A longer wait would come close to the timeout for a silent neighbour.
 */
const SECOND_DIAL_MS = 200;
/**
 * A newcomer that has no link to a member yet waits one to two times this long (longer during a CPU shortage) before it
 * dials the members. Agents that start together switch swarms several times within seconds.
 */
const FIRST_CONTACT_MS = 300;

type Swarm = Topology & Pick<NetworkEvents, "isMember" | "isAt" | "memberAddresses" | "refused">;

export interface DialerOptions {
  /** True if other networks reach this agent only through a relay. */
  readonly needsRelay?: boolean;
  readonly join: readonly HostPort[];
  readonly joinNames: readonly HostPort[];
  readonly log: Logger;
  /** True if this agent has a swarm key. */
  readonly hasKey: boolean;
}

export class Dialer {
  readonly #host: Host;
  readonly #links: Links;
  readonly #routes: Routes;
  readonly #swarm: Swarm;
  readonly #options: DialerOptions;
  #wanted = new Map<string, MemberRecord>();
  /** Wanted members whose first dial is being delayed. */
  readonly #awaited = new Set<string>();
  readonly #dialling = new Map<string, Promise<void>>();
  /** The seed addresses that led back to this agent. */
  readonly #own = new Set<string>();
  /** Maps each seed address to the peer that last responded there. */
  readonly #found = new Map<string, string>();
  readonly #warnings: JoinWarnings;
  #discovering = false;
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;
  #nextDiscoveryMs = 0;
  #nextRecheckMs = 0;

  constructor(host: Host, links: Links, swarm: Swarm, options: DialerOptions) {
    this.#host = host;
    this.#links = links;
    this.#routes = new Routes(host, swarm);
    this.#swarm = swarm;
    this.#options = options;
    this.#warnings = new JoinWarnings(options.log, options.hasKey, performance.now());
  }

  start(): void {
    this.#round();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  hold(members: readonly MemberRecord[]): void {
    const self = this.#host.peerId.toString();
    const isMember = (peer: string): boolean => this.#swarm.isMember(peer);
    const slowdown = this.#swarm.slowdown();
    const knowsMember = this.#host.getConnections().some(({ remotePeer }) => isMember(remotePeer.toString()));
    for (const { id } of members) {
      if (this.#wanted.has(id) || !isMember(id)) continue;
      if (isMember(self) && dialsFirst(id, self)) this.#await(id, slowdown.scale(SECOND_DIAL_MS));
      else if (!isMember(self) && !knowsMember)
        this.#await(id, slowdown.scale(FIRST_CONTACT_MS, "capped") * (1 + Math.random()));
    }
    this.#wanted = new Map(members.map((member) => [member.id, member]));
    this.#dialWanted();
  }

  #dialWanted(): void {
    const { needsRelay: isBehindRelay, log } = this.#options;
    // If this agent is behind a relay, a relayed link to a directly reachable member does not count, so it is
    // redialled.
    const isLinked = (member: Reachable): boolean =>
      this.#links.has(member.id) && !(isBehindRelay && !needsRelay(member) && this.#links.isRelayed(member.id));
    for (const member of this.#wanted.values())
      if (!isLinked(member) && !this.#awaited.has(member.id)) void this.dial(member);
    if (isBehindRelay && !this.#stopped)
      this.#routes.keepReservations((peer, err) => log.debug({ peer, err }, "relay not reached"));
  }

  #await(peer: string, waitMs: number): void {
    this.#awaited.add(peer);
    setTimeout(() => {
      this.#awaited.delete(peer);
      if (this.#wanted.has(peer) && !this.#links.has(peer)) this.#dialWanted();
    }, waitMs).unref();
  }

  /** Dials a member once, or returns the dial in progress. Calls `refused` if every address refused the connection. */
  dial(member: Reachable, hadLink = false): Promise<void> {
    const inProgress = this.#dialling.get(member.id);
    if (inProgress !== undefined) return inProgress;
    if (this.#stopped || member.addresses.length === 0) return Promise.resolve();
    const dialling = this.#attempt(member, hadLink).finally(() => this.#dialling.delete(member.id));
    this.#dialling.set(member.id, dialling);
    return dialling;
  }

  async #attempt(member: Reachable, hadLink: boolean): Promise<void> {
    await this.#links.closed(member.id);
    try {
      await this.#routes.connect(member);
    } catch (cause) {
      if (cause instanceof NotAtRelaysError && hadLink) return this.#swarm.refused(member.id);
      if (wasRefused(cause)) return this.#swarm.refused(member.id);
      this.#options.log.debug({ peer: member.id, err: cause }, "member not reached");
    }
  }

  #round(): void {
    this.#dialWanted();
    // This does not wait for discovery, because a handshake with the wrong key can hang until its timeout.
    this.#warnings.warnOfHandshakes(this.#links.count() === 0, performance.now());
    if (!this.#discovering) void this.#discoverOnce();
    this.#timer = setTimeout(() => this.#round(), ROUND_MS * (0.5 + Math.random()));
  }

  /** Runs discovery alongside the dial loop. Unresponsive DNS can take minutes, and links must be repaired meanwhile. */
  async #discoverOnce(): Promise<void> {
    this.#discovering = true;
    try {
      await this.#discover();
    } catch (cause) {
      this.#options.log.warn({ err: cause }, "discovery failed; trying again");
    } finally {
      this.#discovering = false;
    }
  }

  async #discover(): Promise<void> {
    const { join, joinNames } = this.#options;
    const now = performance.now();
    const alone = this.#links.count() === 0;
    if (join.length + joinNames.length === 0 || (!alone && now < this.#nextDiscoveryMs)) return;
    const every = join.length === 0 ? REDISCOVER_NAMES_MS : this.#swarm.slowdown().scale(REDISCOVER_MS, "capped");
    this.#nextDiscoveryMs = now + every * (0.5 + Math.random());
    const { addresses, failed } = await discover(join, joinNames);
    if (this.#stopped) return;
    // Skip the addresses of members. Otherwise each agent would eventually do a useless handshake with every other one.
    const ofMembers = alone ? undefined : this.#swarm.memberAddresses();
    // A member on another machine may advertise the same loopback address as a seed on this one.
    const isOfMember = (address: string): boolean => ofMembers?.has(address) === true && !isLoopbackAddress(address);
    const candidates = addresses.filter((one) => !isOfMember(one) && !this.#own.has(one) && !this.#isKnown(one));
    this.#warnings.retain(candidates.map(hostPortOf));
    const chosen = sample(candidates, SEEDS_PER_ROUND);
    if (now >= this.#nextRecheckMs) {
      this.#nextRecheckMs = now + (alone ? RECHECK_ALONE_MS : RECHECK_MS) * (0.5 + Math.random());
      const shared = addresses.filter((one) => this.#isShared(one) && !chosen.includes(one));
      chosen.unshift(...sample(shared, 1));
    }
    // A well-linked agent dials only one more seed. That is enough to merge two swarms, and avoids a flood of dials.
    const length = this.#links.count() < LINKS_PER_ROUND ? LINKS_PER_ROUND : 1;
    await Promise.all(Array.from({ length }, () => this.#dialUntilFound(chosen)));
    if (this.#stopped || this.#links.count() > 0) return;
    this.#warnings.warnOfHandshakes(true, performance.now());
    this.#warnings.warnOfSilence([...join, ...joinNames].map(hostPortText), failed, performance.now());
  }

  /** Removes addresses from the list and dials them one by one, until an agent responds. */
  async #dialUntilFound(addresses: string[]): Promise<void> {
    while (addresses.length > 0 && !this.#stopped) if (await this.#dialSeed(addresses.shift()!)) return;
  }

  async #dialSeed(address: string): Promise<boolean> {
    try {
      const { remotePeer } = await this.#host.dial(multiaddr(address), {
        signal: dialTimeout(SEED_DIAL_TIMEOUT_MS, this.#swarm),
      });
      if (this.#found.size > MAX_FOUND) this.#found.clear();
      this.#found.set(address, remotePeer.toString());
      this.#own.delete(address);
      this.#warnings.dialled(hostPortOf(address), null);
      return true;
    } catch (cause) {
      // Do not warn of a wrong key after a timeout if this address has passed a handshake before, or if the swarm is
      // short of CPU. The agent there is more likely stalled.
      const isStalled = (this.#found.has(address) || this.#swarm.slowdown().isActive) && isTimeout(cause);
      if (!isStalled) this.#warnings.dialled(hostPortOf(address), handshakeFailureOf(cause));
      if (cause instanceof Error && /dial self|own peer/i.test(cause.message)) this.#own.add(address);
      return false;
    }
  }

  /**
   * Returns true if a seed address need not be dialled: this agent is connected to it, or the peer last found there is
   * linked or is a member. Once that peer is lost, the address is dialled again, since another agent may have taken it.
   */
  #isKnown(address: string): boolean {
    const peer = this.#found.get(address);
    if (peer !== undefined && (this.#links.has(peer) || this.#isReachableMember(peer))) return true;
    return this.#host.getConnections().some((one) => `${one.remoteAddr.toString()}/`.startsWith(`${address}/`));
  }

  /**
   * Returns true if the peer found at an address does not listen on it. A proxy or load balancer then chose that peer,
   * and may choose another one next time.
   */
  #isShared(address: string): boolean {
    if (this.#own.has(address))
      return !this.#host.getMultiaddrs().some((own) => `${own.toString()}/`.startsWith(`${address}/`));
    const peer = this.#found.get(address);
    return peer !== undefined && !this.#swarm.isAt(peer, address);
  }

  /** Returns true if the peer is a member and this agent has any link, since the peer is then probably reachable. */
  #isReachableMember(peer: string): boolean {
    return this.#links.count() > 0 && this.#swarm.isMember(peer);
  }
}

/** Picks which of two agents dials first. The hash makes every agent first for about half of its neighbours. */
function dialsFirst(one: string, other: string): boolean {
  return one < other === (((hash32(one, 0) ^ hash32(other, 0)) & 1) === 0);
}

/**
 * Matches the kernel's error for a closed port, and the Noise error for an unexpected peer (libp2p keeps only its
 * message).
 */
const GONE = /ECONNREFUSED|does not match expected remote peer id/;

/** Returns true if the member's process is gone: each of its addresses is either closed or used by a different peer. */
export function wasRefused(cause: unknown): boolean {
  const leaves = leavesOf(cause);
  return leaves.length > 0 && leaves.every((leaf) => leaf.name === "UnexpectedPeerError" || GONE.test(leaf.message));
}

/**
 * Returns null unless the remote side accepted the TCP connection but the handshake failed. With different keys each side
 * reads noise, so it rejects the data, resets the connection, or waits for the rest of a message that never comes.
 */
function handshakeFailureOf(cause: unknown): HandshakeFailure | null {
  const isBroken = ({ name, message }: Error) =>
    name === "EncryptionFailedError" ||
    name === "UnexpectedEOFError" ||
    /^(read|write) E(CONNRESET|PIPE)/.test(message);
  if (isTimeout(cause)) return "unfinished";
  return leavesOf(cause).some(isBroken) ? "broken" : null;
}

/** Returns true if a whole dial timed out. The TCP connect has a shorter timeout, whose error names the connection. */
function isTimeout(cause: unknown): boolean {
  return leavesOf(cause).some(({ name, message }) => name === "TimeoutError" && !/connection/i.test(message));
}

function hostPortOf(address: string): string {
  const [, , host, , port] = address.split("/");
  return hostPortText({ host: host!, port: Number(port) });
}

function leavesOf(cause: unknown): Error[] {
  if (cause instanceof AggregateError) return cause.errors.flatMap(leavesOf);
  if (!(cause instanceof Error)) return [];
  return cause.cause instanceof Error ? leavesOf(cause.cause) : [cause];
}

function sample<T>(from: readonly T[], count: number): T[] {
  const pool = [...from];
  const taken: T[] = [];
  while (taken.length < count && pool.length > 0) {
    taken.push(...pool.splice(Math.floor(Math.random() * pool.length), 1));
  }
  return taken;
}
