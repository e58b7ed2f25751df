// Gives the run's TLS settings to the clients that start the handshake themselves.

import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from "node:tls";
import type { Endpoint } from "../../engine/base/socket.ts";

/** The certificate must have `name`, which is also sent by SNI unless it is an IP address. */
export function tlsOptionsOf(endpoint: Endpoint, name: string): ConnectionOptions {
  return {
    secureContext: (endpoint.context ??= createSecureContext()),
    servername: isIP(name) === 0 ? name : "",
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    rejectUnauthorized: endpoint.network?.isInsecure !== true,
  };
}
