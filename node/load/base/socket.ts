// Opens plain and TLS sockets. Names are always resolved through the target guard, and a caller can supply a shared
// read buffer.

import { connect as connectPlain, isIP, type OnReadOpts, type Socket, type TcpNetConnectOpts } from "node:net";
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type SecureContext,
  TLSSocket,
} from "node:tls";
import { AddressBook, type Renewable } from "./address-book.ts";
import { type ErrorDetail, TIMED_OUT } from "./error-details.ts";
import type { TargetGuard } from "./guard.ts";

const HTTP_1_1 = ["http/1.1"];
const OVER_TLS = ["https:", "tls:", "mqtts:"];

/** The sockets that are waiting for a DNS lookup. A socket itself only tells that it is not connected yet. */
const resolving = new WeakSet<Socket>();

/** The destination of connections, and the TLS state that they share. */
export interface Endpoint {
  readonly isTls: boolean;
  /** True if the endpoint uses UDP. */
  readonly isDatagram: boolean;
  /** The host is an IP address, or a name that the guard resolves for each connection. */
  readonly host: string;
  readonly port: number;
  /**
   * The name that is sent by SNI and that the certificate must have. If it is empty, the certificate must have `host`.
   */
  readonly serverName: string;
  readonly addresses: AddressBook;
  /** The latest TLS session, which the next connection resumes to shorten its handshake (RFC 8446, 2.2). */
  session: Buffer | null;
  /**
   * All connections share one TLS context. Node's default of one per connection costs 25 kB and a third of the
   * handshake's CPU time.
   */
  context: SecureContext | null;
}

/** `connections` lists the open connections to the endpoint, which are renewed when its addresses change. */
export function endpointOf(
  url: URL,
  guard: TargetGuard,
  connections: () => Iterable<Renewable>,
  serverName: string | null = null,
): Endpoint {
  const isTls = OVER_TLS.includes(url.protocol);
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  return {
    isTls,
    isDatagram: url.protocol === "udp:",
    host,
    port: url.port === "" ? (isTls ? 443 : 80) : Number(url.port),
    serverName: (serverName ?? (isIP(host) === 0 ? host : "")).replace(/\.$/, ""),
    addresses: new AddressBook(host, guard, connections),
    session: null,
    context: null,
  };
}

/**
 * Opens a socket. If `onread` is null, the socket emits "data" events. `protocols` lists the ALPN protocols to offer,
 * in order of preference.
 */
export function openSocket(
  endpoint: Endpoint,
  onread: OnReadOpts | null,
  protocols: readonly string[] = HTTP_1_1,
): Socket {
  const { isTls, host, port, session } = endpoint;
  const options: TcpNetConnectOpts = {
    host,
    port,
    lookup: endpoint.addresses.lookup,
    noDelay: true,
    ...(onread === null ? {} : { onread }),
  };
  if (!isTls) return watchLookup(connectPlain(options), host);
  const secure: ConnectionOptions & TcpNetConnectOpts = {
    ...options,
    secureContext: (endpoint.context ??= createSecureContext()),
    // Only these protocols are offered, because any other would differ from what the plan specifies.
    ...(protocols.length === 0 ? {} : { ALPNProtocols: protocols as string[] }),
    servername: endpoint.serverName,
    rejectUnauthorized: true,
    ...(session === null ? {} : { session }),
  };
  const socket = connectTls(secure);
  socket.on("session", (latest) => (endpoint.session = latest));
  return watchLookup(socket, host);
}

function watchLookup(socket: Socket, host: string): Socket {
  if (isIP(host) !== 0) return socket;
  resolving.add(socket);
  return socket.once("lookup", () => resolving.delete(socket));
}

/** Returns the error of a request that times out while this socket is being opened, or null if the socket is open. */
export function openingTimeoutOf(socket: Socket): ErrorDetail | null {
  if (socket.connecting) return resolving.has(socket) ? TIMED_OUT.resolving : TIMED_OUT.connecting;
  return socket instanceof TLSSocket && !socket.authorized ? TIMED_OUT.handshaking : null;
}
