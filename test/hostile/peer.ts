// A hostile test peer: a real libp2p host that has the swarm key and sends arbitrary data over the agents' protocol.

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { generateKeyPair } from "@libp2p/crypto/keys";
import type { Connection, Ed25519PrivateKey, Stream } from "@libp2p/interface";
import { multiaddr } from "@multiformats/multiaddr";
import type { Chain, Frame, PeerStatus } from "../../node/core/frame.ts";
import type { MemberRecord, RunRecord } from "../../node/core/records.ts";
import { readFrames } from "../../node/mesh/frame-reader.ts";
import { createHost, type Host, TOPIC } from "../../node/mesh/host.ts";
import "../../node/tools/table.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { type Authority, SignedMembers } from "../../node/wire/signing.ts";

const PROTOCOL = "/loadswarm/frames/1";
/** The peer gives up after this long if its connection is refused or its frames are no longer read. */
const TIMEOUT_MS = 3000;

export class HostilePeer {
  readonly id: string;
  readonly #host: Host;
  readonly #at: string;
  readonly signed: SignedMembers;
  #connection: Connection | null = null;
  #stream: Stream | null = null;
  /** The raw frames received from the agents, kept for replay attacks. */
  readonly heard: Uint8Array[] = [];
  readonly members = new Map<string, MemberRecord>();
  readonly runs = new Map<string, RunRecord>();
  peerStatus: PeerStatus | null = null;
  chain: Chain | null = null;
  /**
   * `sent` counts the frames written to the connection, and `refusals` the connections that agents closed or refused.
   */
  sent = 0;
  refusals = 0;

  private constructor(host: Host, key: Ed25519PrivateKey, at: string) {
    this.#host = host;
    this.#at = at;
    this.id = host.peerId.toString();
    this.signed = new SignedMembers(this.id, key);
  }

  /** Starts a peer that will connect to the agent at the multiaddr `at`. */
  static async start(swarmKey: Uint8Array, at: string): Promise<HostilePeer> {
    const privateKey = await generateKeyPair("Ed25519");
    const peer = new HostilePeer(await createHost(["/ip4/127.0.0.1/tcp/0"], swarmKey, { privateKey }), privateKey, at);
    await peer.#host.handle(PROTOCOL, (stream) => void peer.#listen(stream).catch(() => {}), {
      maxInboundStreams: 100,
    });
    peer.#host.services.pubsub.subscribe(TOPIC);
    return peer;
  }

  get address(): string {
    return this.#host.getMultiaddrs()[0]!.toString();
  }

  /** Opens a stream to the agent if there is none. Resolves to true if a writable stream exists. */
  async connect(): Promise<boolean> {
    if (this.#stream?.status === "open" && this.#stream.writeStatus === "writable") return true;
    try {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      if (this.#connection?.status !== "open")
        this.#connection = await this.#host.dial(multiaddr(this.#at), { signal });
      this.#stream = await this.#connection.newStream(PROTOCOL, { signal });
      return true;
    } catch {
      this.refusals++;
      await this.disconnect();
      return false;
    }
  }

  async disconnect(): Promise<void> {
    this.#stream = null;
    const connection = this.#connection;
    this.#connection = null;
    try {
      connection?.abort(new Error("done"));
    } catch {
      // The connection was already closed.
    }
  }

  /** Sends a frame with its length prefix. Resolves to false if the link is gone or the agent has stopped reading. */
  async send(frame: Frame | Uint8Array, by: Authority | null = this.signed): Promise<boolean> {
    const bytes = frame instanceof Uint8Array ? frame : encodeFrame(frame, by);
    return this.sendRaw(Buffer.concat([varint(bytes.length), bytes]));
  }

  async sendRaw(bytes: Uint8Array): Promise<boolean> {
    if (!(await this.connect())) return false;
    const stream = this.#stream!;
    try {
      this.sent++;
      if (!stream.send(bytes)) {
        await Promise.race([
          once(stream, "drain"),
          once(stream, "close").then(() => Promise.reject(new Error("closed"))),
          sleep(TIMEOUT_MS, null, { ref: false }).then(() => Promise.reject(new Error("not read"))),
        ]);
      }
      return true;
    } catch {
      await this.disconnect();
      return false;
    }
  }

  /** Publishes bytes on the gossipsub topic. */
  async gossip(bytes: Uint8Array): Promise<void> {
    await this.connect();
    await this.#host.services.pubsub.publish(TOPIC, bytes).catch(() => {});
    this.sent++;
  }

  /** Requests the complete state, and resolves when the agent has sent its views and runs. */
  async learn(): Promise<void> {
    for (let i = 0; i < 100 && (this.chain === null || this.runs.size === 0); i++) {
      await this.send({ ...(this.peerStatus === null ? {} : { peerStatus: this.peerStatus }), pull: true });
      await sleep(100);
    }
    if (this.chain === null) throw new Error("no agent has sent its state");
  }

  async stop(): Promise<void> {
    await this.disconnect();
    await this.#host.stop();
  }

  async #listen(stream: Stream): Promise<void> {
    await readFrames(stream, {
      enter: () => null,
      frame: async (bytes) => this.#heard(bytes),
      waitMs: () => 0,
    });
  }

  #heard(bytes: Uint8Array): void {
    const frame = decodeFrame(bytes, this.signed);
    if (this.heard.length < 500) this.heard.push(Uint8Array.from(bytes));
    this.peerStatus = frame.peerStatus ?? this.peerStatus;
    this.chain = frame.chain ?? this.chain;
    for (const member of frame.members ?? []) this.members.set(member.id, member);
    for (const run of frame.runs ?? []) this.runs.set(run.spec.id, run);
  }
}

export function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return Uint8Array.from([...bytes, rest]);
    bytes.push((rest % 128) + 128);
  }
}
