// Carries MQTT over WebSocket (MQTT 3.1.1, section 6), on a socket that has already passed the target allow-list.

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { WebSocket, createWebSocketStream } from "ws";

/** `url` always has the scheme `ws:`, because `socket` already handles any TLS. */
export function overWebSocket(socket: Socket, url: string, maxPayload: number): Duplex {
  const options = { createConnection: () => socket, perMessageDeflate: false, maxPayload };
  return createWebSocketStream(new WebSocket(url, "mqtt", options));
}
