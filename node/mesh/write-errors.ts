// Keeps a failed write from discarding the frames that a peer sent before it closed the connection.

import type { Socket } from "node:net";
import type { MultiaddrConnection } from "@libp2p/interface";

/** Write errors after which the socket can still deliver the bytes that it has already received. */
const PEER_HAS_CLOSED = new Set(["EPIPE", "ECONNRESET"]);

type Written = (error?: NodeJS.ErrnoException | null) => void;

/**
 * Ignores write errors from a closed peer, so that the reading side closes the connection instead. Otherwise Node would
 * destroy the socket with its unread bytes. After a stall, those bytes may hold the only copy of the view that removes
 * the peer.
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
