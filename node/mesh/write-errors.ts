// Keeps a failed write from discarding the frames that a peer sent before it closed the connection.

import type { Socket } from "node:net";
import type { MultiaddrConnection } from "@libp2p/interface";

/** After one of these, the socket still gives the bytes that it has received, and then ends. */
const PEER_HAS_CLOSED = new Set(["EPIPE", "ECONNRESET"]);

type Written = (error?: NodeJS.ErrnoException | null) => void;

/**
 * Node destroys a socket whose write fails, together with the bytes that wait to be read. After a stall, those may be the
 * only copy of the view in which the peer has left. The reading side closes the connection instead.
 */
export function readBeforeClosing(connection: MultiaddrConnection): void {
  const { socket } = connection as { readonly socket?: Socket };
  // A relayed connection has no socket of its own.
  if (socket === undefined) return;
  const lenient =
    (done: Written): Written =>
    (error) =>
      done(PEER_HAS_CLOSED.has(error?.code ?? "") ? null : error);
  const [write, writeAll] = [socket._write.bind(socket), socket._writev!.bind(socket)];
  socket._write = (chunk, encoding, done) => write(chunk, encoding, lenient(done));
  socket._writev = (chunks, done) => writeAll(chunks, lenient(done));
}
