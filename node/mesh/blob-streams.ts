// Transfers the files of runs between agents, each on a stream of its own.
//
// A stream begins with a request of fixed size, to which the peer responds with one status byte. To read a file, the
// requester then sends one byte for each chunk that it wants. Only two chunks are ever on their way, so a heartbeat
// that shares the connection waits behind little data.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Stream } from "@libp2p/interface";
import { byteStream } from "@libp2p/utils";
import type { BlobRef } from "../plan/types.ts";
import type { Host } from "./host.ts";
import type { BlobContent, BlobNetwork, BlobSource, Reachable, ReadOutcome } from "./network.ts";
import { abort, type Channel, inTime, openStream, readByte, type StreamEvents, writeByte } from "./streams.ts";
import { TokenBucket } from "./token-bucket.ts";

const PROTOCOL = "/loadswarm/blobs/1";

/** A request holds its kind, the file's SHA-256 and size, and the offset to read from. */
const REQUEST_BYTES = 1 + 32 + 4 + 4;
const REQUEST = { read: 1, keep: 2 } as const;
const STATUS = { yes: 1, no: 2, busy: 3 } as const;

/** Larger chunks would be faster on links with a long round trip, and would delay heartbeats more on slow ones. */
const CHUNK_BYTES = 128 * 1024;
const CHUNKS_AHEAD = 2;
const NEXT_CHUNK = Uint8Array.of(1);
/** An agent sends at most this many bytes of files a second. Encrypting them takes time from its main thread. */
const BYTES_PER_SECOND = 64 * 1024 * 1024;
/**
 * An agent sends at most this many large files at once, and tells further peers to retry. A few fast copies, which
 * their receivers then pass on, reach a large swarm sooner than many slow copies.
 */
const MAX_UPLOADS = 3;

export class BlobStreams implements BlobNetwork {
  readonly #host: Host;
  readonly #events: StreamEvents;
  readonly #sent = new TokenBucket(BYTES_PER_SECOND, CHUNKS_AHEAD * MAX_UPLOADS * CHUNK_BYTES, 0);
  #uploads = 0;

  constructor(host: Host, events: StreamEvents) {
    this.#host = host;
    this.#events = events;
  }

  serve(source: BlobSource): Promise<void> {
    return this.#host.handle(PROTOCOL, (stream, { remotePeer }) => {
      // On an error, reset the stream, so that the requester tries another peer.
      this.#respond(stream, remotePeer.toString(), source).catch((cause: unknown) => abort(stream, cause));
    });
  }

  linked(): string[] {
    return this.#host.getPeers().map(String);
  }

  read(from: Reachable, file: BlobRef, offset: number, take: (bytes: Uint8Array) => void): Promise<ReadOutcome> {
    return this.#request(from, requestOf(REQUEST.read, file, offset), async (channel) => {
      const status = await readByte(channel);
      if (status !== STATUS.yes) return status === STATUS.busy ? "busy" : "missing";
      let wanted = offset;
      for (let at = offset; at < file.sizeBytes; at += CHUNK_BYTES) {
        for (; wanted < Math.min(file.sizeBytes, at + CHUNKS_AHEAD * CHUNK_BYTES); wanted += CHUNK_BYTES)
          await inTime((signal) => channel.write(NEXT_CHUNK, { signal }));
        const bytes = Math.min(CHUNK_BYTES, file.sizeBytes - at);
        for (const part of await inTime((signal) => channel.read({ bytes, signal }))) take(part);
      }
      return "complete";
    });
  }

  offer(to: Reachable, file: BlobRef, signal: AbortSignal): Promise<boolean> {
    return this.#request(to, requestOf(REQUEST.keep, file, 0), async (channel) => {
      return (await channel.read({ bytes: 1, signal })).get(0) === STATUS.yes;
    });
  }

  reportCorrupt(peer: string): void {
    this.#events.malformed(peer, new Error("a file does not match its hash"));
  }

  async #request<T>(to: Reachable, request: Uint8Array, use: (channel: Channel) => Promise<T>): Promise<T> {
    const stream = await openStream(this.#host, this.#events, to, PROTOCOL);
    try {
      const channel = byteStream(stream, { maxBufferSize: 2 * CHUNKS_AHEAD * CHUNK_BYTES });
      await inTime((signal) => channel.write(request, { signal }));
      return await use(channel);
    } finally {
      // The requester ends the stream, because only it knows that everything has arrived.
      abort(stream, new Error("the transfer has ended"));
    }
  }

  async #respond(stream: Stream, peer: string, source: BlobSource): Promise<void> {
    const channel = byteStream(stream, { maxBufferSize: 1024 });
    const request = Buffer.from((await inTime((signal) => channel.read({ bytes: REQUEST_BYTES, signal }))).subarray());
    const file = { sha256: request.toString("hex", 1, 33), sizeBytes: request.readUInt32BE(33) };
    const offset = request.readUInt32BE(37);
    if (request[0] === REQUEST.keep) {
      const isKept = this.#events.isMember(peer) && (await source.keep(file, peer));
      await writeByte(channel, isKept ? STATUS.yes : STATUS.no);
    } else if (request[0] === REQUEST.read && offset <= file.sizeBytes) {
      const content = source.get(file.sha256);
      if (content?.byteLength === file.sizeBytes) await this.#send(channel, content, offset);
      else await writeByte(channel, STATUS.no);
    } else {
      this.#events.malformed(peer, new Error("a request for a file is invalid"));
      throw new Error("the request is invalid");
    }
    // Wait for the requester to end the stream, which makes this read throw. So does a timeout.
    await readByte(channel);
    throw new Error("the peer wants more than the file");
  }

  async #send(channel: Channel, content: BlobContent, offset: number): Promise<void> {
    const slots = content.byteLength - offset > CHUNK_BYTES ? 1 : 0;
    if (this.#uploads + slots > MAX_UPLOADS) return writeByte(channel, STATUS.busy);
    this.#uploads += slots;
    try {
      await writeByte(channel, STATUS.yes);
      for (let at = offset; at < content.byteLength; at += CHUNK_BYTES) {
        await readByte(channel);
        const sizeBytes = Math.min(CHUNK_BYTES, content.byteLength - at);
        const waitMs = this.#sent.take(sizeBytes, performance.now());
        await (waitMs > 0 ? sleep(waitMs) : nextTurn());
        const chunk = await content.read(at, sizeBytes);
        await inTime((signal) => channel.write(chunk, { signal }));
      }
    } finally {
      this.#uploads -= slots;
    }
  }
}

function requestOf(kind: number, { sha256, sizeBytes }: BlobRef, offset: number): Uint8Array {
  const request = Buffer.alloc(REQUEST_BYTES);
  request[0] = kind;
  request.write(sha256, 1, "hex");
  request.writeUInt32BE(sizeBytes, 33);
  request.writeUInt32BE(offset, 37);
  return request;
}
