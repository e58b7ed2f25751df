// The loop that never gives up: it holds links to the wanted members and knocks where other agents may be found.

import { peerIdFromString } from "@libp2p/peer-id";
import { type Multiaddr, multiaddr } from "@multiformats/multiaddr";
import type { MemberRecord } from "../core/records.ts";
import { discover, type HostPort, hostPortText } from "./discovery.ts";
import { CONNECT_TIMEOUT_MS, type Host } from "./host.ts";
import type { Links } from "./links.ts";
import type { Logger } from "./logger.ts";
import type { Reachable } from "./network.ts";

/** Between two rounds, +-50 %: a shorter one mends links sooner, a longer one spares the network after a mass crash. */
const ROUND_MS = 1000;
/** How often places where agents may be found are tried again while there are links: heals swarms that have not met. */
const REDISCOVER_MS = 5000;
/** The same where DNS has to be asked: 3,000 pods asking for 3,000 addresses must not be a load of their own. */
const REDISCOVER_NAMES_MS = 60_000;
/** Places knocked at per round while there is no link: a random few of thousands of pods. */
const KNOCKS = 8;
/**
 * How often, +-50 %, a shared place is knocked at again though it led to a member, or to ourselves: agents behind one load
 * balancer would stay several swarms for ever. A handshake with ourselves takes 20 ms.
 */
const RECHECK_MS = 60_000;
const RECHECK_ALONE_MS = 5000;
/** Places of which it is remembered who answered there. */
const MAX_FOUND = 10_000;
/** How often an unanswered join list is mentioned in the log. */
const COMPLAIN_MS = 10_000;
/** For one address. */
const DIAL_TIMEOUT_MS = 3000;
/** Longer than an agent lets newcomers wait for their turn (admission.ts): of a crowd, all whose turn comes would be gone by then. */
const KNOCK_TIMEOUT_MS = 5000;

export interface DialerOptions {
  readonly join: readonly HostPort[];
  readonly joinNames: readonly HostPort[];
  readonly log: Logger;
  /** Asked: whether the peer sits in the agreed view. */
  isMember(peer: string): boolean;
  /** Asked: whether it tells others to find it at this address. */
  isAt(peer: string, address: string): boolean;
  /** A wanted member was dialled after its link had closed, and its host refused the connection. */
  refused(peer: string): void;
}

export class Dialer {
  readonly #host: Host;
  readonly #links: Links;
  readonly #options: DialerOptions;
  #wanted = new Map<string, MemberRecord>();
  readonly #dialling = new Map<string, Promise<void>>();
  /** Addresses that led to ourselves. */
  readonly #own = new Set<string>();
  /** Who answered at which place of those where agents may be found. */
  readonly #found = new Map<string, string>();
  /** `H:P` of places where something answers with which no handshake succeeds. */
  readonly #deaf = new Set<string>();
  #discovering = false;
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;
  #nextDiscoveryMs = 0;
  #nextRecheckMs = 0;
  #nextComplaintMs = performance.now() + COMPLAIN_MS / 4;

  constructor(host: Host, links: Links, options: DialerOptions) {
    this.#host = host;
    this.#links = links;
    this.#options = options;
  }

  start(): void {
    this.#round();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  hold(members: readonly MemberRecord[]): void {
    this.#wanted = new Map(members.map((member) => [member.id, member]));
    for (const member of members) if (!this.#links.has(member.id)) void this.dial(member);
  }

  /** One attempt to reach a member at its addresses, or the one under way. Tells `refused` if every address refused. */
  dial(member: Reachable): Promise<void> {
    const underWay = this.#dialling.get(member.id);
    if (underWay !== undefined) return underWay;
    if (this.#stopped || member.addresses.length === 0) return Promise.resolve();
    const dialling = this.#attempt(member).finally(() => this.#dialling.delete(member.id));
    this.#dialling.set(member.id, dialling);
    return dialling;
  }

  async #attempt(member: Reachable): Promise<void> {
    await this.#links.closed(member.id);
    // They are tried one after the other: the last one is to have its time though all before it are silent.
    const timeoutMs = DIAL_TIMEOUT_MS + (member.addresses.length - 1) * CONNECT_TIMEOUT_MS;
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const peer = peerIdFromString(member.id);
      const addresses = member.addresses.map((address) => withPeer(address, peer.toString()));
      await this.#host.dial(addresses, { signal });
    } catch (cause) {
      if (wasRefused(cause)) return this.#options.refused(member.id);
      this.#options.log.debug({ peer: member.id, err: cause }, "member not reached");
    }
  }

  #round(): void {
    for (const member of this.#wanted.values()) if (!this.#links.has(member.id)) void this.dial(member);
    if (!this.#discovering) void this.#discoverOnce();
    this.#timer = setTimeout(() => this.#round(), ROUND_MS * (0.5 + Math.random()));
  }

  /** Beside the rounds: DNS that does not answer takes minutes, in which links must be mended all the same. */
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
    const { join, joinNames, log } = this.#options;
    const now = performance.now();
    const alone = this.#links.count() === 0;
    if (join.length + joinNames.length === 0 || (!alone && now < this.#nextDiscoveryMs)) return;
    const every = joinNames.length > 0 ? REDISCOVER_NAMES_MS : REDISCOVER_MS;
    this.#nextDiscoveryMs = now + every * (0.5 + Math.random());
    const { addresses, failed } = await discover(join, joinNames);
    if (this.#stopped) return;
    const strangers = addresses.filter((address) => !this.#own.has(address) && !this.#isKnown(address));
    const chosen = new Set(sample(strangers, KNOCKS));
    if (now >= this.#nextRecheckMs) {
      this.#nextRecheckMs = now + (alone ? RECHECK_ALONE_MS : RECHECK_MS) * (0.5 + Math.random());
      for (const address of sample(
        addresses.filter((one) => this.#isShared(one)),
        1,
      ))
        chosen.add(address);
    }
    await Promise.all(Array.from(chosen, (address) => this.#knock(address)));
    if (this.#links.count() > 0 || now < this.#nextComplaintMs) return;
    this.#nextComplaintMs = now + COMPLAIN_MS;
    const places = [...join, ...joinNames].map(hostPortText);
    const message = `no agent answers at ${places.join(", ")} yet; serving alone and still trying${this.#doubt()}`;
    log.warn({ join: places, unresolved: failed }, message);
  }

  #doubt(): string {
    if (this.#deaf.size === 0) return "";
    const some = [...this.#deaf].slice(0, 3).join(", ");
    const question = "has it the same swarm key, and is that its --listen address?";
    return `; what answers there, at ${some}, does not understand this agent: ${question}`;
  }

  async #knock(address: string): Promise<void> {
    try {
      const signal = AbortSignal.timeout(KNOCK_TIMEOUT_MS);
      const { remotePeer } = await this.#host.dial(multiaddr(address), { signal });
      if (this.#found.size > MAX_FOUND) this.#found.clear();
      this.#found.set(address, remotePeer.toString());
      this.#own.delete(address);
      this.#deaf.delete(hostPortOf(address));
    } catch (cause) {
      if (this.#deaf.size < MAX_FOUND && isDeaf(cause)) this.#deaf.add(hostPortOf(address));
      else this.#deaf.delete(hostPortOf(address));
      if (cause instanceof Error && /dial self|own peer/i.test(cause.message)) this.#own.add(address);
    }
  }

  /**
   * Linked by its address, or the peer that answered there is: by another one of its addresses, or over others, as a
   * member. Once that is lost it is knocked at again, whoever has come to its place.
   */
  #isKnown(address: string): boolean {
    const peer = this.#found.get(address);
    if (peer !== undefined && (this.#links.has(peer) || this.#isNear(peer))) return true;
    return this.#host.getConnections().some((one) => `${one.remoteAddr.toString()}/`.startsWith(`${address}/`));
  }

  /** Who answered there does not listen at that very address: something between us chose it, and may choose another one. */
  #isShared(address: string): boolean {
    if (this.#own.has(address))
      return !this.#host.getMultiaddrs().some((own) => `${own.toString()}/`.startsWith(`${address}/`));
    const peer = this.#found.get(address);
    return peer !== undefined && !this.#options.isAt(peer, address);
  }

  /** A member, unless all of them seem to be gone. */
  #isNear(peer: string): boolean {
    return this.#links.count() > 0 && this.#options.isMember(peer);
  }
}

function withPeer(address: string, peer: string): Multiaddr {
  return multiaddr(address.includes("/p2p/") ? address : `${address}/p2p/${peer}`);
}

/** What the kernel says of a port where nothing listens, and noise of a stranger (libp2p keeps its message only). */
const GONE = /ECONNREFUSED|does not match expected remote identity key/;

/** True if the process is gone: at each of its addresses nothing listens, or somebody else does. */
export function wasRefused(cause: unknown): boolean {
  const leaves = leavesOf(cause);
  return leaves.length > 0 && leaves.every((leaf) => leaf.name === "UnexpectedPeerError" || GONE.test(leaf.message));
}

/** Somebody took the connection, and not what was said over it. */
function isDeaf(cause: unknown): boolean {
  return leavesOf(cause).some((leaf) => leaf.name === "EncryptionFailedError");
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
