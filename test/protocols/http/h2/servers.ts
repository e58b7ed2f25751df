// Provides a frame-level HTTP/2 target for the client's tests, so that a test can send any frame it likes.

import { createServer, type Server, type Socket } from "node:net";
import type { PreparedRequest } from "../../../../node/protocols/contract/driver.ts";
import { HpackDecoder } from "../../../../node/protocols/http/h2/hpack.ts";
import { requestTo } from "../h1/servers.ts";

export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;
export const END_STREAM = 1;
export const END_HEADERS = 4;
const PREFACE_BYTES = 24;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

type Payload = Buffer | string | readonly number[];

const bytesOf = (payload: Payload): Buffer =>
  typeof payload === "string" ? Buffer.from(payload, "latin1") : Buffer.from(payload);

export function frame(type: number, flags: number, stream: number, payload: Payload = []): Buffer {
  const bytes = bytesOf(payload);
  const head = Buffer.alloc(9);
  head.writeUIntBE(bytes.length, 0, 3);
  head.writeUInt8(type, 3);
  head.writeUInt8(flags, 4);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, bytes]);
}

export const u32 = (...values: readonly number[]): Buffer => {
  const bytes = Buffer.alloc(values.length * 4);
  values.forEach((value, i) => bytes.writeUInt32BE(value, i * 4));
  return bytes;
};

/** Builds a SETTINGS frame from alternating identifiers and values. */
export function settings(...pairs: readonly number[]): Buffer {
  const bytes = Buffer.alloc(pairs.length * 3);
  for (let i = 0; i < pairs.length; i += 2) {
    bytes.writeUInt16BE(pairs[i]!, i * 3);
    bytes.writeUInt32BE(pairs[i + 1]!, i * 3 + 2);
  }
  return frame(SETTINGS, 0, 0, bytes);
}

const literal = (text: string): Buffer => {
  const bytes = Buffer.from(text, "latin1");
  const byteValues: number[] = [];
  let rest = bytes.length;
  if (rest >= 127) {
    byteValues.push(127);
    for (rest -= 127; rest >= 128; rest >>= 7) byteValues.push((rest & 127) | 128);
  }
  return Buffer.concat([Buffer.from([...byteValues, rest]), bytes]);
};

/** Builds a header block from alternating names and values, without using any HPACK table. */
export function block(...fields: readonly string[]): Buffer {
  return Buffer.concat(fields.map((text, i) => Buffer.concat([Buffer.from(i % 2 === 0 ? [0] : []), literal(text)])));
}

export const head = (stream: number, flags = END_HEADERS, ...fields: readonly string[]): Buffer =>
  frame(HEADERS, flags, stream, block(":status", "200", ...fields));
export const data = (stream: number, payload: Payload, flags = END_STREAM): Buffer =>
  frame(DATA, flags, stream, payload);
export const ok = (stream: number, body = "ok"): Buffer => Buffer.concat([head(stream), data(stream, body)]);
export const reset = (stream: number, code: number): Buffer => frame(RST_STREAM, 0, stream, u32(code));
export const goaway = (last: number, code = 0): Buffer => frame(GOAWAY, 0, 0, u32(last, code));

/** The target's side of one connection. */
export interface Peer {
  readonly socket: Socket;
  /** The frames received so far, after the connection preface. */
  readonly frames: readonly Frame[];
  /** Returns the number of bytes received so far. */
  readonly received: () => number;
  send(...parts: readonly Buffer[]): void;
}

export interface Behaviour {
  /** The bytes that the target sends first. The default is an empty SETTINGS frame. */
  readonly greeting?: Buffer;
  /** Called when a request's headers arrive. `nth` counts the requests on all connections. */
  readonly onRequest?: (peer: Peer, stream: number, nth: number, fields: readonly string[]) => void;
  readonly onFrame?: (peer: Peer, frame: Frame) => void;
}

export function scriptedServer(behaviour: Behaviour): Server {
  const server = createServer();
  let nth = 0;
  server.on("connection", (socket) => serveHttp2(socket, behaviour, () => ++nth));
  return server;
}

/** Serves HTTP/2 with the given behaviour on a socket that is already accepted. */
export function serveHttp2(socket: Socket, behaviour: Behaviour, count: () => number): void {
  const frames: Frame[] = [];
  const decoder = new HpackDecoder(1_000_000);
  let bytes: Buffer = Buffer.alloc(0);
  let received = 0;
  const peer: Peer = {
    socket,
    frames,
    received: () => received,
    send: (...parts) => void (socket.destroyed || socket.write(Buffer.concat(parts))),
  };
  const greeting = behaviour.greeting ?? settings();
  if (greeting.length > 0) socket.write(greeting);
  let isPrefaced = false;
  socket.on("data", (chunk: Buffer) => {
    received += chunk.length;
    bytes = Buffer.concat([bytes, chunk]);
    if (!isPrefaced) {
      if (bytes.length < PREFACE_BYTES) return;
      isPrefaced = true;
      bytes = bytes.subarray(PREFACE_BYTES);
    }
    while (bytes.length >= 9 && bytes.length >= 9 + bytes.readUIntBE(0, 3)) {
      const end = 9 + bytes.readUIntBE(0, 3);
      const got = { type: bytes[3]!, flags: bytes[4]!, stream: bytes.readUInt32BE(5), payload: bytes.subarray(9, end) };
      bytes = bytes.subarray(end);
      frames.push(got);
      behaviour.onFrame?.(peer, got);
      if (got.type !== HEADERS) continue;
      behaviour.onRequest?.(peer, got.stream, count(), decoder.decode(got.payload, 0, got.payload.length) ?? []);
    }
  });
}

/** Creates a target that responds to every request with the bytes that `respond` returns for its stream. */
export const responding = (respond: (stream: number, nth: number) => Buffer, greeting?: Buffer): Server =>
  scriptedServer({
    ...(greeting === undefined ? {} : { greeting }),
    onRequest: (peer, stream, nth) => peer.send(respond(stream, nth)),
  });

export function request2(origin: string, more: Partial<PreparedRequest> = {}): PreparedRequest {
  return requestTo(origin, { ...more, http: { version: 2, ...more.http } });
}

/** Returns the value of the first field with this name in a list of alternating names and values. */
export const fieldOf = (fields: readonly string[], name: string): string | undefined =>
  fields.find((_, i) => i % 2 === 1 && fields[i - 1] === name);
