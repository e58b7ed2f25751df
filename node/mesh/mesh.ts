// Implements the Network interface on libp2p by combining the host, links, dialer and gossip topic.

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { generateKeyPair } from "@libp2p/crypto/keys";
import type { Ed25519PrivateKey } from "@libp2p/interface";
import { LoadswarmError } from "../common/errors.ts";
import { returnFreedMemory } from "../common/own-memory.ts";
import type { Frame } from "../core/frame.ts";
import { needsRelay, publicAddressOf } from "../core/membership/relays.ts";
import type { MemberRecord } from "../core/records.ts";
import { decodeInSlices, encodeFrame } from "../wire/codec.ts";
import type { Operators } from "../wire/permit.ts";
import { SignedMembers } from "../wire/signing.ts";
import { advertisedAddresses, type Advertise, withAdvertised } from "./addresses.ts";
import { Admission } from "./admission.ts";
import { BlobStreams } from "./blob-streams.ts";
import { Calls } from "./calls.ts";
import { Circuits } from "./circuits.ts";
import { Dialer } from "./dialer.ts";
import { type HostPort, multiaddrOf } from "./discovery.ts";
import { createHost, type Host, TOPIC } from "./host.ts";
import { LargeFrames } from "./large-frames.ts";
import { Links } from "./links.ts";
import type { Logger } from "./logger.ts";
import type { Network, NetworkCounters, NetworkEvents, Reachable } from "./network.ts";
import { OldPeers } from "./old-peers.ts";
import { PeerLimits } from "./peer-limits.ts";
import type { StreamEvents } from "./streams.ts";
import { keepTopicPeers } from "./topic-peers.ts";
import { listenToTopic, peersOfTopic } from "./topic.ts";
import { Traffic } from "./traffic.ts";

export interface MeshOptions {
  readonly listen: HostPort;
  readonly advertise?: Advertise | null;
  readonly join: readonly HostPort[];
  readonly joinNames: readonly HostPort[];
  readonly swarmKey: Uint8Array | null;
  readonly log: Logger;
  /** Runs that none of these operators permits are marked as refused. If absent, all runs are accepted. */
  readonly operators?: Operators;
}

/** The maximum number of frames queued for a link that is still being dialled. */
const MAX_WAITING_FRAMES = 64;
/**
 * A non-member's frames are read for this long after its connection has closed. Its limits are not enough for that, because
 * they count CPU time, which an agent on a busy machine does not get.
 */
const MAX_UNREAD_MS = 1000;
/**
 * The memory that a flood has used is returned once no non-member has disconnected for this long. Doing so regularly would
 * hold up the load threads for nothing.
 */
const AFTER_FLOOD_MS = 10_000;
/** How often queued frames are checked for whether a connection still exists that could become their link. */
const LINK_POLL_MS = 500;

export class Mesh implements Network {
  readonly self: string;
  readonly key: Ed25519PrivateKey;
  /** The listen address, which no other process in this network namespace can hold. Null if the system chose the port. */
  boundTo: string | null = null;
  readonly addresses: readonly string[];
  readonly blobs: BlobStreams;
  readonly calls: Calls;
  readonly samples: Calls;
  readonly values: Calls;
  readonly messages: Calls;
  readonly pushes: Calls;
  readonly stops: Calls;
  readonly checks: Calls;
  readonly #host: Host;
  readonly #options: MeshOptions;
  readonly #links: Links;
  #dialer: Dialer | null = null;
  /** The frames queued for members without a link. They are sent as soon as the link is up. */
  readonly #waiting = new Map<string, Uint8Array[]>();
  #events: NetworkEvents | null = null;
  #encoded: { readonly frame: Frame; readonly bytes: Uint8Array } | null = null;
  readonly #limits: PeerLimits;
  readonly #admission: Admission;
  readonly #oldPeers: OldPeers;
  readonly #largeFrames = new LargeFrames();
  readonly #signed: SignedMembers;
  readonly #traffic = new Traffic();
  #afterFlood: NodeJS.Timeout | undefined;
  #refusedFrames = 0;
  #droppedMessages = 0;
  #repeatedMessages = 0;

  private constructor(
    host: Host,
    key: Ed25519PrivateKey,
    limits: PeerLimits,
    admission: Admission,
    options: MeshOptions,
  ) {
    this.#host = host;
    this.#options = options;
    this.#limits = limits;
    this.#admission = admission;
    this.self = host.peerId.toString();
    this.key = key;
    this.#signed = new SignedMembers(this.self, key);
    this.addresses = withAdvertised(advertisedAddresses(host.getMultiaddrs().map(String)), options.advertise ?? null);
    this.#links = new Links(host, {
      up: (peer) => this.#up(peer),
      down: (peer) => this.#down(peer),
      enter: (peer, sizeBytes) => (this.#isMember(peer) ? null : this.#largeFrames.enter(sizeBytes)),
      frame: (peer, bytes) => this.#frame(peer, bytes),
      waitMs: (peer, sizeBytes) => limits.frame(peer, sizeBytes, performance.now()),
      // Only open connections are limited in number, so the delayed frames of closed ones would pile up without bound.
      discardsUnread: (peer, closedForMs) =>
        !this.#wasMember(peer) && (closedForMs > MAX_UNREAD_MS || limits.isOverLimit(peer, performance.now())),
      malformed: (peer, cause) => this.#malformed(peer, 0, cause),
    });
    const isMember = (peer: string): boolean => this.#isMember(peer);
    this.#oldPeers = new OldPeers({ links: this.#links, log: options.log, isMember });
    const streamEvents: StreamEvents = {
      dial: async (member) => this.#dialer?.dial(member),
      isMember,
      malformed: (peer, cause) => this.#malformed(peer, 0, cause),
    };
    this.blobs = new BlobStreams(host, streamEvents);
    this.calls = new Calls(host, streamEvents);
    this.samples = new Calls(host, streamEvents, "/loadswarm/samples/1");
    this.values = new Calls(host, streamEvents, "/loadswarm/values/1");
    this.stops = new Calls(host, streamEvents, "/loadswarm/stops/1");
    this.checks = new Calls(host, streamEvents, "/loadswarm/checks/1");
    this.messages = new Calls(host, streamEvents, "/loadswarm/messages/1");
    const wasMember = (peer: string): boolean => this.#wasMember(peer);
    this.pushes = new Calls(host, { ...streamEvents, isMember: wasMember }, "/loadswarm/pushes/1");
  }

  /** Creates a mesh that listens but processes no frames until `start` is called. Throws ADDRESS_IN_USE. */
  static async create(options: MeshOptions): Promise<Mesh> {
    const { host, port } = options.listen;
    try {
      const ip = isIP(host) === 0 ? (await lookup(host)).address : host;
      const key = await generateKeyPair("Ed25519");
      const limits = new PeerLimits((peer) => mesh.#refuse(peer));
      const admission = new Admission();
      // libp2p binds `::` for IPv6 only, so IPv4 is added. That is skipped for port 0, which would give two different
      // ports.
      const ips = ip === "::" && port !== 0 ? [ip, "0.0.0.0"] : [ip];
      const libp2p = await createHost(
        ips.map((one) => multiaddrOf(one, port)),
        options.swarmKey,
        {
          privateKey: key,
          identifiesAll: false,
          isRefused: (peer) => limits.isRefused(peer, performance.now()),
          wasMember: (peer) => mesh.#wasMember(peer),
          mayConnect: (from) => admitAfter(admission.connects(from, performance.now())),
          hasRoom: (peer) => mesh.#hasRoom(peer),
        },
      );
      const mesh: Mesh = new Mesh(libp2p, key, limits, admission, options);
      if (port !== 0) mesh.boundTo = multiaddrOf(ip, port);
      return mesh;
    } catch (cause) {
      const hint = "choose another address with --listen HOST:PORT, or use port 0 for any free port";
      throw new LoadswarmError(
        "ADDRESS_IN_USE",
        `cannot listen for agents on ${host}:${port}: ${reason(cause)}`,
        hint,
        cause,
      );
    }
  }

  async start(events: NetworkEvents): Promise<void> {
    this.#events = events;
    listenToTopic(this.#host.services.pubsub, this.#limits, this.#options.operators ?? null, {
      isMember: (peer) => events.isMember(peer),
      heard: (sizeBytes) => this.#traffic.count("runs", "in", sizeBytes),
      frame: (frame) => events.topic(frame),
      malformed: (peer, sizeBytes, cause) => this.#malformed(peer, sizeBytes, cause),
      dropped: () => this.#droppedMessages++,
      repeated: () => this.#repeatedMessages++,
    });
    if (publicAddressOf(this) !== undefined) await new Circuits(this.#host).serve();
    await this.#links.start();
    keepTopicPeers(this.#host);
    const { join, joinNames, log, swarmKey } = this.#options;
    const options = { join, joinNames, log, hasKey: swarmKey !== null, needsRelay: needsRelay(this) };
    this.#dialer = new Dialer(this.#host, this.#links, events, options);
    this.#dialer.start();
  }

  send(to: Reachable, frame: Frame): void {
    const bytes = this.#encode(frame);
    if (this.#sendNow(to.id, bytes)) return;
    const waiting = this.#waiting.getOrInsert(to.id, []);
    if (waiting.length >= MAX_WAITING_FRAMES) {
      waiting.shift();
      this.#links.droppedFrames++;
    }
    waiting.push(bytes);
    void this.#dialer?.dial(to).finally(() => this.#dropWaiting(to.id));
  }

  broadcast(frame: Frame): void {
    const bytes = this.#encode(frame);
    this.#traffic.count("runs", "out", bytes.length);
    this.#host.services.pubsub.publish(TOPIC, bytes).catch((cause: unknown) => {
      this.#options.log.warn(
        { err: cause },
        "gossip could not be published; the update is sent over the links instead",
      );
    });
  }

  hold(members: readonly MemberRecord[]): void {
    this.#dialer?.hold(members);
  }

  probe(member: Reachable): void {
    void this.#dialer?.dial(member, true);
  }

  unlink(peer: string): void {
    void this.#links.close(peer);
  }

  counters(): NetworkCounters {
    return {
      framesDropped: this.#links.droppedFrames + this.#droppedMessages,
      framesRefused: this.#refusedFrames,
      membersRefused: this.#signed.refused,
      peersRefused: this.#limits.refusals,
      connectionsRefused: this.#admission.refused,
      links: this.#links.count(),
      traffic: this.#traffic.counts(),
      gossip: { duplicates: this.#repeatedMessages, ...peersOfTopic(this.#host.services.pubsub) },
    };
  }

  async stop(): Promise<void> {
    this.#dialer?.stop();
    await this.#links.closeAll();
    await this.#host.stop();
  }

  #down(peer: string): void {
    this.#events?.linkDown(peer);
    if (this.#wasMember(peer)) return;
    clearTimeout(this.#afterFlood);
    this.#afterFlood = setTimeout(returnFreedMemory, AFTER_FLOOD_MS).unref();
  }

  /** Sends a frame over an existing link. Returns false if there is no link to the peer. */
  #sendNow(peer: string, bytes: Uint8Array): boolean {
    if (!this.#links.send(peer, bytes)) return false;
    this.#traffic.count("frames", "out", bytes.length);
    return true;
  }

  /** Encodes a frame and caches the result, because an update is sent to all neighbours as the same frame object. */
  #encode(frame: Frame): Uint8Array {
    if (this.#encoded?.frame !== frame) this.#encoded = { frame, bytes: encodeFrame(frame, this.#signed) };
    return this.#encoded.bytes;
  }

  async #frame(peer: string, bytes: Uint8Array): Promise<void> {
    this.#traffic.count("frames", "in", bytes.length);
    await this.#untilTurnOf(peer);
    let frame: Frame;
    try {
      const decoding = decodeInSlices(bytes, this.#signed, this.#options.operators);
      let step = this.#chargeCpu(peer, () => decoding.next());
      for (; step.done !== true; step = this.#chargeCpu(peer, () => decoding.next())) await nextTurn();
      frame = step.value;
    } catch (cause) {
      return this.#malformed(peer, bytes.length, cause);
    }
    if (this.#oldPeers.refuses(peer, frame)) return;
    try {
      this.#chargeCpu(peer, () => this.#events?.frame(peer, frame));
    } catch (cause) {
      this.#options.log.error({ peer, err: cause }, "a frame could not be processed; its link is closed");
      throw cause;
    }
  }

  /**
   * Waits until a peer's frame may be processed. All non-members share one budget of main-thread time; members do not
   * wait.
   */
  async #untilTurnOf(peer: string): Promise<void> {
    while (!this.#isMember(peer)) {
      const waitMs = this.#limits.nonMemberWaitMs(performance.now());
      if (waitMs === 0) return;
      await sleep(waitMs, null, { ref: false });
    }
  }

  #chargeCpu<T>(peer: string, work: () => T): T {
    return this.#limits.charge(peer, this.#isMember(peer), work);
  }

  #isMember(peer: string): boolean {
    return this.#events?.isMember(peer) ?? false;
  }

  #wasMember(peer: string): boolean {
    return this.#events?.wasMember(peer) ?? false;
  }

  #malformed(peer: string, sizeBytes: number, cause: unknown): void {
    this.#refusedFrames++;
    this.#options.log.warn({ peer, err: cause, sizeBytes }, "frame refused");
    this.#limits.malformed(peer, performance.now());
  }

  #refuse(peer: string): void {
    this.#options.log.warn(
      { peer },
      "the peer sent too many invalid or excessive messages; it is refused for a minute",
    );
    this.#links.abort(peer);
  }

  /**
   * Returns true if the peer may connect. At the non-member limit, it evicts the oldest non-member whose grace period
   * is over.
   */
  #hasRoom(peer: string): boolean {
    if (this.#isMember(peer)) return true;
    const linked = this.#host.getConnections().filter(({ direction, remotePeer }) => {
      return direction === "inbound" && !this.#isMember(remotePeer.toString());
    });
    const { isAdmitted, evictIndex } = this.#admission.arrives(linked.map((one) => this.#links.ageMs(one)));
    if (evictIndex !== null) this.#links.abort(linked[evictIndex]!.remotePeer.toString());
    return isAdmitted;
  }

  #up(peer: string): void {
    if (this.#oldPeers.refuses(peer)) return;
    this.#events?.linkUp(peer);
    for (const bytes of this.#waiting.get(peer) ?? []) this.#sendNow(peer, bytes);
    this.#waiting.delete(peer);
  }

  /** Runs after a dial has ended. The queued frames are dropped unless a link comes up and sends them. */
  async #dropWaiting(peer: string): Promise<void> {
    const waiting = this.#waiting.get(peer);
    if (waiting === undefined) return;
    // Keep waiting while a connection exists, because it may still become a link. links.ts drops connections that fail.
    while (this.#host.getConnections().some((one) => one.remotePeer.toString() === peer)) {
      await sleep(LINK_POLL_MS, null, { ref: false });
      if (this.#waiting.get(peer) !== waiting) return;
    }
    this.#links.droppedFrames += waiting.length;
    this.#waiting.delete(peer);
  }
}

/** Waits for `waitMs` and resolves to true. Resolves to false at once if `waitMs` is null, which means refused. */
async function admitAfter(waitMs: number | null): Promise<boolean> {
  if (waitMs !== null && waitMs > 0) await sleep(waitMs, null, { ref: false });
  return waitMs !== null;
}

function reason(cause: unknown): string {
  const text =
    cause instanceof Error ? `${cause.message} ${String((cause as { errors?: unknown }).errors ?? "")}` : String(cause);
  return /EADDRINUSE/.test(text)
    ? "the address is in use"
    : /EADDRNOTAVAIL/.test(text)
      ? "no such local address"
      : text.trim();
}
