// Opens plain and TLS sockets. Names are always resolved through the target guard, and a caller can supply a shared
// read buffer.

import { readSync } from "node:fs";
import { createRequire } from "node:module";
import { connect as connectPlain, isIP, type OnReadOpts, type Socket, type TcpNetConnectOpts } from "node:net";
import {
  checkServerIdentity,
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  TLSSocket,
} from "node:tls";
import { threadBudget } from "../budget/thread-budget.ts";
import { type ErrorDetail, TIMED_OUT } from "../metrics/errors/error-details.ts";
import { RequestError } from "../metrics/errors/outcome.ts";
import { connectionOf, fdOf, hasClosed, resetAtClose, SocketReads } from "../timing/receive-times.ts";
import { AddressBook, type Renewable } from "./address-book.ts";
import { refusalOfProxy, type TargetGuard } from "./guard.ts";
import { type Address, addressOf, isOverTls, mapped } from "./hosts.ts";
import { joinWrites } from "./joined-writes.ts";
import type { Network } from "./network.ts";
import type { ProxyServer } from "./proxy-choice.ts";
import { certificateIn, sessionOf } from "./session-certificate.ts";
import { trustSystem } from "./system-trust.ts";
import { tlsOfferOf } from "./tls-offer.ts";

const require = createRequire(import.meta.url);
/** The proxy module, which is loaded only when a run uses a proxy. */
let proxies: typeof import("./proxy-socket.ts") | null = null;

/**
 * Node gives up each address but the last after half a second, which is before the kernel repeats a SYN that an
 * overloaded target has dropped. Only the request's timeout may end a slow connect.
 */
const NO_TIMEOUT_MS = 2 ** 31 - 1;
/**
 * A target's kernel takes this much even if the target does not read. A lower value would reset connections that leave
 * nothing behind, and with a higher one they could.
 */
const MAX_ALWAYS_TAKEN_BYTES = 32 * 1024;
const HTTP_1_1 = ["http/1.1"];
const UDP_BEHIND_PROXY = new RequestError("other", "not sent: UDP cannot pass through an HTTP proxy");

/** The sockets that are waiting for a DNS lookup. `socket.connecting` does not distinguish that from connecting. */
const resolving = new WeakSet<Socket>();
const addressBooks = new WeakMap<Socket, AddressBook>();
const ocspResponses = new WeakMap<Socket, Buffer>();
const certificates = new WeakMap<Endpoint, PeerCertificate>();
const matchedNames = new WeakMap<PeerCertificate, string>();

/** Completes the certificate chains that servers send without their intermediate certificates. */
export interface ChainCompleter {
  /** Returns options that delay a connection until the endpoint's TLS context has the missing certificates. */
  delay(endpoint: Endpoint): Pick<TcpNetConnectOpts, "host" | "lookup">;
  onError(endpoint: Endpoint, error: Error): void;
}

export interface CompletingNetwork extends Network {
  readonly chains?: ChainCompleter | undefined;
  /** Gives the endpoint the context with the client certificate that its server wants. Returns a promise if it must ask. */
  readonly identify?: ((endpoint: Endpoint) => Promise<void> | undefined) | undefined;
}

/** The destination of connections, and the TLS state that they share. */
export interface Endpoint {
  readonly isTls: boolean;
  /** True if the endpoint uses UDP. */
  readonly isDatagram: boolean;
  /** The host to connect to: an IP address, or a name that `addresses` resolves. */
  readonly host: string;
  readonly port: number;
  /** The target, after the replacements of `hosts`. It differs from `host` and `port` only if there is a proxy. */
  readonly target: Address;
  readonly proxy: ProxyServer | null;
  readonly guard: TargetGuard;
  readonly network: CompletingNetwork | undefined;
  /**
   * The reason why no connection may be made, or null. IP addresses are checked when the endpoint is created, because
   * they never reach the guard's `lookup`, which checks names.
   */
  readonly refusal: RequestError | null;
  /** HTTP/1.1 requests go to this proxy in absolute form. It is null without a proxy and if a tunnel is needed. */
  readonly forwardingProxy: ProxyServer | null;
  /** The name or the IP address that the certificate must have. A name is sent by SNI. */
  readonly serverName: string;
  readonly addresses: AddressBook;
  /** The latest TLS session, which the next connection resumes to shorten its handshake (RFC 8446, 2.2). */
  session: Buffer | null;
  /**
   * All connections share one TLS context. By default Node creates a context per connection, which costs 25 kB and a
   * third of the handshake's CPU time.
   */
  context: SecureContext | null;
}

/** The settings that decide where a connection for a URL leads and how it is secured. */
export interface Route {
  /** The name that a `host` header selects for TLS, or null if the URL's host applies. */
  readonly serverName?: string | null;
  readonly network?: CompletingNetwork | undefined;
}

/** `connections` lists the open connections to the endpoint, which are renewed when its addresses change. */
export function endpointOf(
  url: URL,
  guard: TargetGuard,
  connections: () => Iterable<Renewable>,
  { serverName = null, network }: Route = {},
): Endpoint {
  const named = addressOf(url);
  const chosen = network?.proxyFor?.(url) ?? null;
  const proxy = chosen === null ? (network?.proxy ?? null) : { ...chosen, ...mapped(network!.hosts, chosen) };
  // k6 sends the proxy the original host name, without applying `hosts`. We do so only if that name is on the
  // allow-list, because the proxy may resolve the name to any address.
  const target = chosen !== null && guard.listsName(named.host) ? named : mapped(network?.hosts, named);
  const { host, port } = proxy ?? target;
  const ofProxy = proxy && guard.refusalOfHost(host);
  const isDatagram = url.protocol === "udp:";
  const blocked = network?.rules?.refusalOf(named.host) ?? network?.rules?.refusalOf(target.host);
  const flaw = network?.flaw ?? blocked ?? (isDatagram && proxy !== null ? UDP_BEHIND_PROXY : null);
  return {
    isTls: isOverTls(url),
    isDatagram,
    host,
    port,
    target,
    proxy,
    guard,
    network,
    refusal: flaw ?? guard.refusalOfHost(target.host) ?? (ofProxy && refusalOfProxy(ofProxy)),
    // A proxy derives the `host` header from the absolute URL, so a target replaced by `hosts` needs a tunnel.
    forwardingProxy: url.protocol === "http:" && target === named && !proxy?.alwaysTunnels ? proxy : null,
    serverName: (network?.serverName ?? serverName ?? named.host).replace(/\.$/, ""),
    addresses: new AddressBook(host, guard, connections, network?.rules),
    session: null,
    context: network?.context ?? null,
  };
}

/** The options of our own sockets have this key. Any other socket in a sandbox is taken to be a package's. */
export const OF_DRIVER = Symbol("of a driver");
const DRIVERS_OWN = { [OF_DRIVER]: true };

/**
 * Opens a socket whose reads are timed by `reads`. If `reader` is null, the socket emits "data" events.
 * `protocols` lists the ALPN protocols to offer,
 * in order of preference, and an HTTP/1.1 client leaves it out.
 */
export function openSocket(
  endpoint: Endpoint,
  reader: OnReadOpts | null,
  protocols: readonly string[] = HTTP_1_1,
  reads = new SocketReads(),
): Socket {
  const refusal = threadBudget.refusalOfConnection();
  // A socket gets its descriptor only after the lookup, and the drivers handle this like any other failed connect.
  if (refusal !== null)
    return connectPlain({
      ...DRIVERS_OWN,
      host: "none",
      port: 1,
      lookup: (_, __, done) => setImmediate(done, refusal, ""),
    });
  const socket = budgeted(connect(endpoint, reader, protocols, reads));
  if (!endpoint.isTls) return socket;
  const refusalNow = threadBudget.refusalAfterHandshake();
  return socket.prependOnceListener("secureConnect", () => {
    const error = refusalNow();
    if (error !== null) socket.destroy(error);
  });
}

/**
 * Counts a socket in the thread's budget until it is destroyed. Its "close" event would be too late, because the
 * connection that replaces it is often opened before that.
 */
export function budgeted(socket: Socket): Socket {
  const release = threadBudget.hold(socket);
  const { _destroy: destroy } = socket;
  socket._destroy = (error, done) => {
    release();
    // After a usual close, the kernel keeps what the target has not read for minutes, and cgroup v2 charges us for it.
    if (threadBudget.isShortOfMemory && !socket.writableEnded && socket.bytesWritten > MAX_ALWAYS_TAKEN_BYTES)
      resetAtClose(innerOf(socket));
    destroy.call(socket, error, done);
  };
  return socket;
}

function connect(
  endpoint: Endpoint,
  reader: OnReadOpts | null,
  protocols: readonly string[],
  reads: SocketReads,
): Socket {
  const { isTls, host, port, guard, target, proxy, network } = endpoint;
  const after = isTls ? network?.identify?.(endpoint) : undefined;
  const isDirect = proxy === null && after === undefined;
  const onread = reader === null || !isDirect ? null : reads.around(reader);
  const localAddress = network?.rules?.nextLocalAddress();
  const options: TcpNetConnectOpts = {
    ...DRIVERS_OWN,
    host,
    port,
    lookup: endpoint.addresses.lookup,
    autoSelectFamilyAttemptTimeout: NO_TIMEOUT_MS,
    noDelay: true,
    ...(isTls && network?.chains?.delay(endpoint)),
    ...(localAddress === undefined ? {} : { localAddress, family: isIP(localAddress) }),
    ...(onread !== null && { onread }),
  };
  if (isDirect) {
    const socket = isTls ? secure(endpoint, protocols, options) : connectPlain(options);
    return watchLookup(reads.attach(socket, onread !== null), endpoint);
  }
  const { ProxySocket } = (proxies ??= require("./proxy-socket.ts") as typeof import("./proxy-socket.ts"));
  return new ProxySocket({
    guard,
    target,
    onread: reader,
    proxy,
    after,
    tunnels: endpoint.forwardingProxy === null || protocols !== HTTP_1_1,
    connect: () =>
      reads.attach(
        proxy?.scheme === "https"
          ? connectTls({
              ...options,
              ...verifying(host, network),
              secureContext: network?.context ?? defaultContext(network),
            })
          : connectPlain(options),
        false,
      ),
    secure: isTls ? (socket) => reads.attach(secure(endpoint, protocols, { socket }), false) : null,
  }) as unknown as Socket;
}

/** Returns the TLS options that verify the server's certificate against `name`. */
function verifying(name: string, network: Network | undefined): ConnectionOptions {
  return {
    // SNI cannot carry an IP address (RFC 6066, 3), and Node would then verify the address that was dialled.
    servername: isIP(name) === 0 ? name : "",
    checkServerIdentity: (_, certificate) => errorOfName(name, certificate, network?.ignoresCommonName === true),
    rejectUnauthorized: network?.isInsecure !== true,
  };
}

/** `leafCertificate` gives one object for the same bytes, so a name that has matched it is not compared again. */
function errorOfName(name: string, certificate: PeerCertificate, ignoresCommonName: boolean): Error | undefined {
  // Node falls back to the common name only if the certificate has no DNS name.
  if (ignoresCommonName && certificate.subjectaltname?.includes("DNS:") !== true)
    return checkServerIdentity(name, { ...certificate, subject: { ...certificate.subject, CN: "" } });
  if (matchedNames.get(certificate) === name) return undefined;
  const error = checkServerIdentity(name, certificate);
  if (error === undefined) matchedNames.set(certificate, name);
  return error;
}

/** Returns the run's TLS settings for a connection to `endpoint`, whose certificate must have `name`. */
export function tlsOptionsOf(endpoint: Endpoint, name: string): ConnectionOptions {
  const { network } = endpoint;
  return { secureContext: (endpoint.context ??= defaultContext(network)), ...verifying(name, network) };
}

export function defaultContext(network: Network | undefined): SecureContext {
  if (network?.isInsecure !== true) trustSystem();
  return createSecureContext(tlsOfferOf(network?.resumesSessions));
}

/** Parses the certificate authorities, which would otherwise add 20 ms or more to the first connection. */
export function preloadTls(): void {
  defaultContext(undefined);
}

function secure(endpoint: Endpoint, protocols: readonly string[], transport: ConnectionOptions): TLSSocket {
  const { serverName, session, network } = endpoint;
  const socket = connectTls({
    ...transport,
    ...tlsOptionsOf(endpoint, serverName),
    // Offer only `protocols` by ALPN, so that the server cannot choose one that the plan did not ask for.
    ...(protocols.length === 0 ? {} : { ALPNProtocols: protocols as string[] }),
    ...(session === null ? {} : { session }),
    ...(network?.asksForOcsp === true && { requestOCSP: true }),
  });
  joinWrites(socket);
  // Without verification, the chain may be read to find what it lacks (`ChainCompleter`).
  if (network?.isInsecure !== true)
    socket.getPeerCertificate = (() => leafCertificate(socket, endpoint)) as TLSSocket["getPeerCertificate"];
  if (network?.asksForOcsp === true)
    socket.once("OCSPResponse", (response: Buffer | null) => response && ocspResponses.set(socket, response));
  if (network?.chains !== undefined) socket.once("error", (error) => network.chains!.onError(endpoint, error));
  if (network?.resumesSessions !== false) socket.on("session", (latest) => (endpoint.session = latest));
  return socket;
}

/**
 * OpenSSL has verified the chain, and Node asks for the first certificate only to check its name. Describing it takes up to
 * a quarter of a millisecond, so the description is reused while the endpoint presents the same bytes.
 */
function leafCertificate(socket: TLSSocket, endpoint: Endpoint): PeerCertificate {
  const known = certificates.get(endpoint);
  if (known?.raw !== undefined && certificateIn(sessionOf(socket))?.equals(known.raw) === true) return known;
  const certificate = TLSSocket.prototype.getPeerCertificate.call(socket, false);
  certificates.set(endpoint, certificate);
  return certificate;
}

function watchLookup(socket: Socket, { host, addresses }: Endpoint): Socket {
  if (isIP(host) !== 0) return socket;
  addressBooks.set(socket, addresses);
  for (const event of ["connectionAttemptFailed", "connectionAttemptTimeout"])
    socket.on(event, (address: string) => addresses.unreached.add(address));
  resolving.add(socket);
  return socket.once("lookup", () => resolving.delete(socket));
}

/** Returns the error of a request that times out while this socket is being opened, or null if the socket is open. */
export function openingTimeoutOf(socket: Socket): ErrorDetail | null {
  if (proxies !== null && socket instanceof proxies.ProxySocket) return socket.openingTimeout;
  if (socket.connecting) return resolving.has(socket) ? TIMED_OUT.resolving : TIMED_OUT.connecting;
  const isHandshaking = socket instanceof TLSSocket && !socket.authorized && !socket.authorizationError;
  return isHandshaking ? TIMED_OUT.handshaking : null;
}

/**
 * Returns true if the target's close has arrived on an idle connection. Node would report it only in the next turn of the
 * event loop, when a request may already have been written. Without `node:ffi` the socket has to be read, which is slow,
 * so that is done only if `isSuspect` is true. Any byte that this finds spoils the connection too.
 */
export function isClosedByTarget(socket: Socket, isSuspect: boolean): boolean {
  const inner = innerOf(socket);
  const answer = hasClosed(inner);
  if (answer !== null || !isSuspect || fdOf(inner) < 0) return answer === true;
  try {
    return readSync(fdOf(inner), Buffer.alloc(1)) >= 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "EAGAIN";
  }
}

/** Returns all that has been written to the socket's connection, with the handshakes of TLS and of a proxy. */
export function rawBytesWrittenBy(socket: Socket): number {
  // A socket through a proxy has no inner one at first.
  return connectionOf(innerOf(socket) ?? socket)?.bytesWritten ?? 0;
}

function innerOf(socket: Socket): Socket {
  return proxies !== null && socket instanceof proxies.ProxySocket ? socket.inner! : socket;
}

/** The other end of a connection. With a proxy, the address and the port are those of the proxy. */
export interface Peer {
  readonly address: string;
  readonly port: number;
  readonly protocol: "HTTP/1.1" | "HTTP/2.0";
  /** Without TLS, `tlsVersion` (such as "TLSv1.3") and `cipherSuite` (the suite's standard name) are both empty. */
  readonly tlsVersion: string;
  readonly cipherSuite: string;
  /** The OCSP response that the server stapled to the handshake, if `Network.asksForOcsp` is set. */
  readonly ocspResponse?: Buffer | undefined;
  /** Returns the host's other addresses of this family to which a connection has failed. */
  unreached?(): readonly string[];
}

/** Describes the other end of an open socket. */
export function peerOf(socket: Socket, isTls: boolean, protocol: Peer["protocol"]): Peer {
  const tls = isTls ? (socket as TLSSocket) : null;
  const [address, book] = [socket.remoteAddress ?? "", addressBooks.get(socket)];
  return {
    address,
    unreached: () => [...(book?.unreached ?? [])].filter((other) => isIP(other) === isIP(address)),
    port: socket.remotePort ?? 0,
    protocol,
    tlsVersion: tls?.getProtocol() ?? "",
    cipherSuite: tls?.getCipher()?.standardName ?? "",
    ocspResponse: isTls ? ocspResponses.get(innerOf(socket)) : undefined,
  };
}
