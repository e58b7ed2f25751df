// Gives the run's TLS settings to the clients that start the handshake themselves.

import type { ConnectionOptions } from "node:tls";
import { defaultContext, type Endpoint, verifying } from "../../engine/base/socket.ts";

/** The certificate must have `name`, which is also sent by SNI unless it is an IP address. */
export function tlsOptionsOf(endpoint: Endpoint, name: string): ConnectionOptions {
  const { network } = endpoint;
  return { secureContext: (endpoint.context ??= defaultContext(network)), ...verifying(name, network) };
}
