// Sends the last bytes of a connection cheaply, which matters where each request has a connection of its own.

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/**
 * Does what `write` and then `destroy` do. Node reports a TLS write as done only in a later turn, so it takes this one for
 * cancelled, and its stream would format the stack of an error that nobody gets.
 */
export function writeAndDestroy(socket: Socket, bytes: Buffer): void {
  // A write past the stream aborts the process if another is pending.
  const isIdle = socket.writable && socket.writableLength === 0 && socket.writableCorked === 0;
  if (isIdle && socket instanceof TLSSocket) socket._write(bytes, "buffer" as BufferEncoding, () => {});
  else socket.write(bytes);
  socket.destroy();
}
