// Passes the socket on which a target has declined HTTP/2 to the HTTP/1.1 client. Opening another would cost the target
// a second handshake, which k6 and browsers do not.

import type { OnReadOpts, Socket } from "node:net";
import type { Endpoint } from "../../net/socket.ts";
import type { ConnectTimings } from "../contract/connect-timings.ts";

export interface DeclinedSocket {
  readonly socket: Socket;
  readonly timings: ConnectTimings;
  /** Gives the socket's reads to its new owner. */
  readWith(callback: OnReadOpts["callback"]): void;
}

let offered: { readonly endpoint: Endpoint; readonly declined: DeclinedSocket } | null = null;

/** Offers the socket for as long as `fallBack` runs, which sends its requests again. Closes it if nobody takes it. */
export function offerSocket(endpoint: Endpoint, declined: DeclinedSocket, fallBack: () => void): void {
  offered = { endpoint, declined };
  try {
    fallBack();
  } finally {
    offered?.declined.socket.destroy();
    offered = null;
  }
}

/** Returns the offered socket if a new connection to `endpoint` would lead to the same place in the same way. */
export function takeSocket(endpoint: Endpoint): DeclinedSocket | null {
  if (offered === null) return null;
  const { host, port, target, serverName, network } = endpoint;
  const { endpoint: its, declined } = offered;
  const isSameTarget = its.target.host === target.host && its.target.port === target.port;
  const isSameRoute = its.host === host && its.port === port && its.network?.key === network?.key;
  if (!isSameTarget || !isSameRoute || its.serverName !== serverName) return null;
  offered = null;
  return declined;
}
