// Sends a small encrypted message in one write. Without a swarm key, libp2p writes its length and its body separately,
// which costs two packets and wakes the peer twice.

import type { Socket } from "node:net";
import type { MultiaddrConnection } from "@libp2p/interface";

/** A larger message would fill the corked socket's buffer, and the connection would wait for it to drain. */
const MAX_CORKED_BYTES = 16 * 1024;

export function writeWhole(connection: MultiaddrConnection): void {
  const { socket } = connection as { readonly socket?: Socket };
  if (socket === undefined) return;
  const send = connection.send.bind(connection);
  connection.send = (data) => {
    if (data.byteLength > MAX_CORKED_BYTES) return send(data);
    socket.cork();
    using _ = { [Symbol.dispose]: () => socket.uncork() };
    return send(data);
  };
}
