// Lets a socket read the response of a target that has refused an upload and closed the connection (RFC 9112, 9.5).

import type { Socket } from "node:net";

type Done = (error?: Error | null) => void;

/**
 * Node destroys a socket when a write fails, and with it the response that is still in the kernel. After this call, a
 * failed write goes to `onError` and never completes. Reading goes on, and soon reaches the end of the connection.
 */
export function readAfterFailedWrite(outer: Socket, onError: (error: Error) => void): void {
  // Behind a proxy, the socket that fails is the one inside the `ProxySocket`.
  const socket = (outer as { inner?: Socket }).inner ?? outer;
  const held =
    (done: Done): Done =>
    (error) => {
      const { code } = (error ?? {}) as NodeJS.ErrnoException;
      if (code === "EPIPE" || code === "ECONNRESET") onError(error!);
      else done(error);
    };
  const { _write: write, _writev: writev } = socket;
  Object.assign(socket, {
    _write: (chunk, encoding, done) => write.call(socket, chunk, encoding, held(done)),
    ...(writev && { _writev: (chunks, done) => writev.call(socket, chunks, held(done)) }),
  } satisfies Pick<Socket, "_write" | "_writev">);
}
