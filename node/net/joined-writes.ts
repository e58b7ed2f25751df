// Joins the pieces of a large TLS write in one buffer that all sockets of a thread share.
//
// Node would allocate a buffer for each such write. Unless its heap has a gap of that size, malloc maps one anew each time,
// and the page faults then cost twice as much as encrypting. The shared buffer is free again at once, because Node encrypts or copies a write
// before it returns.

import { TLSSocket } from "node:tls";

/** malloc has room for a smaller write in memory that is already mapped (cli/heap.ts). */
const MIN_JOINED_BYTES = 32 * 1024;
/** This holds a head and two slices of a body (protocols/contract/request-body.ts). Node joins a larger write itself. */
const MAX_JOINED_BYTES = 640 * 1024;

type Pieces = Parameters<NonNullable<TLSSocket["_writev"]>>[0];

let joined: Buffer | undefined;

export function joinWrites(socket: TLSSocket): void {
  socket._writev = writeJoined;
}

function writeJoined(this: TLSSocket, pieces: Pieces, done: (error?: Error | null) => void): void {
  let sizeBytes = 0;
  for (const { chunk, encoding } of pieces) sizeBytes += Buffer.byteLength(chunk, encoding);
  // A socket that is connecting keeps the write for later.
  if (sizeBytes < MIN_JOINED_BYTES || sizeBytes > MAX_JOINED_BYTES || this.connecting)
    return TLSSocket.prototype._writev!.call(this, pieces, done);
  joined ??= Buffer.allocUnsafeSlow(MAX_JOINED_BYTES);
  let at = 0;
  for (const { chunk, encoding } of pieces)
    at += typeof chunk === "string" ? joined.write(chunk, at, encoding) : (chunk as Buffer).copy(joined, at);
  this._write(joined.subarray(0, at), "buffer" as BufferEncoding, done);
}
