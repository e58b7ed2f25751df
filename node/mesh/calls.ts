// Request and response calls between agents, each on its own stream. They carry the history of runs and samples.
//
// A message is sent as its length followed by chunks. The receiver asks for each chunk after the first with one byte,
// so a heartbeat on the same connection never waits behind more than one chunk.

import { Duplex } from "node:stream";
import type { Stream } from "@libp2p/interface";
import { byteStream } from "@libp2p/utils";
import type { Host } from "./host.ts";
import { MAX_CALL_BYTES, type Reachable, type StreamNetwork } from "./network.ts";
import { abort, type Channel, inTime, openStream, readByte, type StreamEvents, writeByte } from "./streams.ts";

const CHUNK_BYTES = 128 * 1024;
/** An agent receives at most this many bytes of requests at once. It refuses more, and the senders retry. */
const MAX_RECEIVING_BYTES = 2 * MAX_CALL_BYTES;

export class Calls implements StreamNetwork {
  readonly #host: Host;
  readonly #events: StreamEvents;
  readonly #protocol: string;
  #receivingBytes = 0;

  constructor(host: Host, events: StreamEvents, protocol = "/loadswarm/history/1") {
    this.#protocol = protocol;
    this.#host = host;
    this.#events = events;
  }

  serve(respond: (request: Buffer) => Promise<Uint8Array>): Promise<void> {
    return this.#handle(this.#protocol, (stream) => this.#respond(stream, respond));
  }

  accept(take: (request: Buffer, stream: Duplex) => void): Promise<void> {
    return this.#handle(`${this.#protocol}/stream`, async (stream) => {
      const channel = channelOf(stream);
      const request = await receive(channel, await readLength(channel, CHUNK_BYTES));
      take(request, duplexOf(channel.unwrap()));
    });
  }

  async open(to: Reachable, request: Uint8Array): Promise<Duplex> {
    const channel = channelOf(await openStream(this.#host, this.#events, to, `${this.#protocol}/stream`));
    await send(channel, request);
    return duplexOf(channel.unwrap());
  }

  async call(to: Reachable, request: Uint8Array): Promise<Buffer> {
    const stream = await openStream(this.#host, this.#events, to, this.#protocol);
    try {
      const channel = channelOf(stream);
      await send(channel, request);
      return await receive(channel, await readLength(channel));
    } finally {
      // The requester ends the stream, because only it knows that everything has arrived.
      abort(stream, new Error("the call has ended"));
    }
  }

  #handle(protocol: string, take: (stream: Stream) => Promise<void>): Promise<void> {
    return this.#host.handle(protocol, (stream, { remotePeer }) => {
      if (!this.#events.isMember(remotePeer.toString())) return abort(stream, new Error("the peer is no member"));
      take(stream).catch((cause: unknown) => abort(stream, cause));
    });
  }

  async #respond(stream: Stream, respond: (request: Buffer) => Promise<Uint8Array>): Promise<void> {
    const channel = channelOf(stream);
    const sizeBytes = await readLength(channel);
    if (this.#receivingBytes + sizeBytes > MAX_RECEIVING_BYTES) throw new Error("too many requests are under way");
    this.#receivingBytes += sizeBytes;
    try {
      await send(channel, await respond(await receive(channel, sizeBytes)));
    } finally {
      this.#receivingBytes -= sizeBytes;
    }
    // Wait for the requester to end the stream, which makes this read throw. So does a timeout.
    await readByte(channel);
    throw new Error("the peer sent more than its request");
  }
}

function channelOf(stream: Stream): Channel {
  return byteStream(stream, { maxBufferSize: 2 * CHUNK_BYTES });
}

/** Wraps a libp2p stream as a Node.js `Duplex`. It expects little data, and aborts if a read or write buffer fills. */
function duplexOf(stream: Stream): Duplex {
  const end = (): void => abort(stream, new Error("the stream has ended"));
  const duplex = new Duplex({
    readableHighWaterMark: 4 * CHUNK_BYTES,
    read() {},
    write(bytes: Buffer, _encoding, done) {
      try {
        stream.send(bytes);
      } catch {
        duplex.destroy();
      }
      done();
    },
  });
  stream.maxWriteBufferLength = 4 * CHUNK_BYTES;
  stream.addEventListener("message", ({ data }) => duplex.push(data.subarray()) || end());
  stream.addEventListener("close", () => duplex.destroy());
  return duplex.on("finish", end).on("close", end);
}

async function send(channel: Channel, message: Uint8Array): Promise<void> {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(message.length);
  await inTime((signal) => channel.write(length, { signal }));
  for (let at = 0; at < message.length; at += CHUNK_BYTES) {
    if (at > 0) await readByte(channel);
    // The chunk is copied, so that no layer below can encrypt the caller's memory in place.
    await inTime((signal) => channel.write(new Uint8Array(message.subarray(at, at + CHUNK_BYTES)), { signal }));
  }
}

async function readLength(channel: Channel, maxBytes = MAX_CALL_BYTES): Promise<number> {
  const sizeBytes = (await inTime((signal) => channel.read({ bytes: 4, signal }))).getUint32(0);
  if (sizeBytes > maxBytes) throw new Error("the message is too large");
  return sizeBytes;
}

async function receive(channel: Channel, sizeBytes: number): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < sizeBytes; at += CHUNK_BYTES) {
    if (at > 0) await writeByte(channel, 1);
    const bytes = Math.min(CHUNK_BYTES, sizeBytes - at);
    parts.push(...(await inTime((signal) => channel.read({ bytes, signal }))));
  }
  return Buffer.concat(parts);
}
