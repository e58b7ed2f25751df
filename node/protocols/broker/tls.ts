// Provides the run's TLS settings to broker clients that start the TLS handshake themselves.

import type { ConnectionOptions } from "node:tls";
import { defaultContext, type Endpoint, verifying } from "../../engine/base/socket.ts";

/** `name` is the host name that the certificate must match. It is also sent as SNI, unless it is an IP address. */
export function tlsOptionsOf(endpoint: Endpoint, name: string): ConnectionOptions {
  const { network } = endpoint;
  return { secureContext: (endpoint.context ??= defaultContext(network)), ...verifying(name, network) };
}
