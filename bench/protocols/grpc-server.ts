// Runs a gRPC server that does as little as it can, and counts the calls.

import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { framed } from "../../node/protocols/grpc/framing.ts";
import * as h2 from "../../node/protocols/http/h2/frames.ts";
import { blockOf } from "../../node/protocols/http/h2/request.ts";

/** The connection's window grows in steps of this size. */
const WINDOW_BYTES = 2 ** 28;

export const PROTO = `syntax = "proto3"; package bench;
  message Note { string text = 1; int32 number = 2; }
  service Notes { rpc Get (Note) returns (Note); rpc Put (stream Note) returns (Note); }`;
export const TEXT = "my invoice is wrong";
const REPLY = framed(Buffer.concat([Buffer.of(0x0a, TEXT.length), Buffer.from(TEXT), Buffer.of(0x10, 7)]));

function frame(type: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(h2.FRAME_HEADER_BYTES);
  h2.writeFrameHeader(header, 0, payload.length, type, flags, stream);
  return Buffer.concat([header, payload]);
}

const RESPONSE = [
  frame(h2.HEADERS, h2.END_HEADERS, 0, blockOf([":status", "200", "content-type", "application/grpc"])),
  frame(h2.DATA, 0, 0, REPLY),
  frame(h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, 0, blockOf(["grpc-status", "0"])),
];
const RESPONSE_BYTES = Buffer.concat(RESPONSE);

function responseOn(stream: number): Buffer {
  const bytes = Buffer.from(RESPONSE_BYTES);
  let at = 0;
  for (const { length } of RESPONSE) {
    bytes.writeUInt32BE(stream, at + 5);
    at += length;
  }
  return bytes;
}

/** Gives every call the same response. A complete server would be slower than the generators, which would then idle. */
function serve(socket: Socket, onCall: () => void): void {
  let rest: Buffer = Buffer.alloc(0);
  let at = h2.PREFACE.length;
  let unacknowledgedBytes = 0;
  const widen = (bytes: number): Buffer => frame(h2.WINDOW_UPDATE, 0, 0, Buffer.of(bytes >> 24, 0, 0, 0));
  socket.on("error", () => {});
  socket.write(Buffer.concat([frame(h2.SETTINGS, 0, 0), widen(2 * WINDOW_BYTES)]));
  socket.on("data", (piece: Buffer) => {
    const bytes = rest.length === 0 ? piece : Buffer.concat([rest, piece]);
    while (at + h2.FRAME_HEADER_BYTES <= bytes.length) {
      const end = at + h2.FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const [type, isFlagged] = [bytes[at + 3]!, (bytes[at + 4]! & 1) === 1];
      if (type === h2.DATA) unacknowledgedBytes += end - at - h2.FRAME_HEADER_BYTES;
      if (unacknowledgedBytes >= WINDOW_BYTES) {
        unacknowledgedBytes -= WINDOW_BYTES;
        socket.write(widen(WINDOW_BYTES));
      }
      if (type === h2.DATA && isFlagged) {
        onCall();
        socket.write(responseOn(bytes.readUInt32BE(at + 5)));
      } else if (type === h2.SETTINGS && !isFlagged) socket.write(frame(type, h2.ACK, 0));
      else if (type === h2.PING && !isFlagged) socket.write(frame(type, h2.ACK, 0, bytes.subarray(end - 8, end)));
      at = end;
    }
    rest = bytes.subarray(at);
    at = Math.max(0, at - bytes.length);
  });
}

export interface GrpcServer extends Disposable {
  readonly address: string;
  readonly counts: { calls: number };
}

export async function startGrpcServer(): Promise<GrpcServer> {
  const counts = { calls: 0 };
  const server = createServer({ noDelay: true }, (socket) => serve(socket, () => counts.calls++));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, counts, [Symbol.dispose]: () => server.close() };
}
