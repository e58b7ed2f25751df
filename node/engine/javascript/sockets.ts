// Decides on every socket that a package opens: where it may lead, when it may send, and when it closes. socket-hooks.ts
// brings Node's sockets here, whichever module opens them. The allow-list lies below all sockets (net/confinement.ts).

import { errorMonitor, type EventEmitter } from "node:events";
import { isIPv6, Socket } from "node:net";
import { threadBudget } from "../../budget/thread-budget.ts";
import { refusalListeners } from "../../net/confinement.ts";
import { type Address, authorityOf, mapped } from "../../net/hosts.ts";
import type { Network } from "../../net/network.ts";
import { budgeted } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { type ByteCounter, currentCall } from "../session/measured-call.ts";
import { type Connections, type Link, type Owner, owners } from "./owners.ts";

/** An extension marks a socket with this. It is compiled into the test, and so cannot import the symbol. */
const COUNTS_OWN_BYTES = Symbol.for("loadswarm.countsOwnBytes");

/**
 * What a client writes later than this after its first held write would arrive as a burst, so its socket is closed
 * instead. With less, a short lapse of the lease would close connections.
 */
const MAX_PILING_MS = 250;
/** Init code that has not ended this long after it asked for a connection is taken to be waiting for it. */
const INIT_WAIT_MS = 2000;
/** At most this many addresses are remembered with their host names, for the message about a refused one. */
const MAX_NAMES = 1000;

/** The loaded packages, as far as their sockets need them. */
export interface SocketSite {
  /** Owns what is opened outside any VU, as when a package is loaded. */
  readonly owner: Owner;
  /** The test's `hosts`, `blockHostnames` and `blacklistIPs`. They are known once a VU has begun. */
  readonly network: Pick<Network, "hosts" | "rules"> | undefined;
  /** Returns words for the package whose code is running, such as `the package pg`. */
  caller(): string;
  /** Called for each connection that a package has made, and for each of its UDP sockets. */
  onConnect(): void;
  /** Called before each attempt to connect, with an origin such as `tcp://db:5432`. */
  onDial(origin: string): void;
  /** Called when a connection could not be opened, or a datagram was blocked. */
  onUnreached(link: PackageSocket, error: Error): void;
  /** Called for each write that is neither a request nor a part of a measured call. */
  onUncounted(origin: string): void;
}

/** This is a property, and not a WeakMap, because an HTTP/2 session shows only a proxy of its socket. */
const LINK = Symbol("link");

const namesByAddress = new Map<string, string>();
let site: SocketSite | undefined;

/** A sandbox has one run, so only tests call this more than once. */
export function useSite(latest: SocketSite): void {
  if (site === undefined)
    refusalListeners.add((address, { errorCode, reason }) => {
      const host = namesByAddress.get(address) ?? (isIPv6(address) ? `[${address}]` : address);
      currentOwner().onRefused(`http://${host}`, { errorCode, reason: () => reason });
    });
  site = latest;
}

export function currentOwner(): Owner {
  const owner = owners.getStore();
  return owner?.connections ? owner : site!.owner;
}

/** Returns undefined for a socket of the engine. A client may have wrapped its socket, to start TLS or HTTP/2 on it. */
export function linkOf(socket: object | null | undefined): PackageSocket | undefined {
  if (!socket) return undefined;
  return Reflect.get(socket, LINK) ?? linkOf(Reflect.get(socket, "_parent") ?? Reflect.get(socket, "stream"));
}

/** Runs `start` once the owner may send. Init code gets no network before its VU's first iteration, so it must not wait. */
export function whenAllowed(owner: Owner, start: () => void, isWanted = (): boolean => true): void {
  const connections = owner.connections!;
  if (connections.isInit) {
    const error = new Error(
      `The init code waits for a connection of ${site!.caller()}, but init code has no network. Create the client ` +
        "there, and connect in setup or in a function that the test calls.",
    );
    setTimeout(() => connections.isInit && isWanted() && owner.onInitBlocked?.(error), INIT_WAIT_MS);
  }
  connections.whenAllowed(start);
}

/** Returns true if a measured call stands for what is sent now. */
export function isMeasured(): boolean {
  // A client may write from a callback of its socket, which does not know the call that it serves.
  return currentCall.getStore() !== undefined || currentOwner().sender()?.session.isMeasuring === true;
}

export function noteUncounted(origin: string): void {
  if (!isMeasured()) site!.onUncounted(origin);
}

export class PackageSocket implements Link, ByteCounter {
  readonly users = new Set<Connections>();
  readonly socket: EventEmitter;
  readonly close: () => void;
  /** The address that the package has asked for, such as `tcp://db:5432`. */
  origin = "";
  /** Names the client whose requests on this socket are counted one by one (http-clients.ts). */
  httpClient: "http" | "http2" | "undici" | null = null;
  /** True if the socket offers HTTP/1.1 in its TLS handshake. */
  offersHttp = false;
  /** The monotonic times at which the address was known, the target accepted, and the TLS handshake ended. */
  resolvedMs = 0;
  connectedMs = 0;
  securedMs = 0;
  #takenSentBytes = 0;
  #takenReceivedBytes = 0;

  /** Gives the socket to the VU whose code is running. */
  constructor(socket: EventEmitter, close: () => void) {
    this.socket = socket;
    const owner = currentOwner();
    // A client may connect again when its socket closes, which must fail as that of a VU that has left.
    this.close = () => owners.run(owner, close);
    Reflect.set(socket, LINK, this);
    owner.connections!.add(this);
    socket.once("close", () => this.users.forEach((user) => user.delete(this)));
  }

  /** Once the VU may send, calls `dial` with the address that `named` stands for, or with the error that the socket gets. */
  static connect(socket: Socket, named: Address, dial: (target: Address | Error) => void): PackageSocket {
    // A client may connect a closed socket again, which only `connect` itself can prepare.
    const isReused = socket.destroyed;
    if (!(LINK in socket)) watchOpening(socket);
    const link = new PackageSocket(socket, () => socket.destroy());
    link.origin = `tcp://${authorityOf(named)}`;
    // Node keeps the writes of a socket in this state until it has connected.
    Object.assign(socket, { connecting: true });
    const start = (): void => {
      if (socket.destroyed && !isReused) return;
      Object.assign(socket, { connecting: false });
      if (named.port > 0) site!.onDial(link.origin);
      const target = link.destinationOf(named);
      const refusal = target instanceof Error ? target : shortage();
      link.resolvedMs = monotonicMs();
      dial(refusal ?? target);
      if (refusal === null) budgeted(socket).once("connect", () => site!.onConnect());
    };
    whenAllowed(currentOwner(), start, () => !socket.destroyed);
    return link;
  }

  static ofDatagrams(socket: EventEmitter & AsyncDisposable): PackageSocket {
    const close = (): void => void socket[Symbol.asyncDispose]();
    socket.once("close", threadBudget.hold({ destroy: close }));
    site!.onConnect();
    return new PackageSocket(socket, close);
  }

  /** Applies `hosts`, and returns the error of a failed connection if the test blocks the name or the address. */
  destinationOf(named: Address): Address | Error {
    const target = mapped(site!.network?.hosts, named);
    return this.refusalOf(named.host) ?? this.refusalOf(target.host) ?? target;
  }

  refusalOf(host: string): Error | null {
    const refusal = site!.network?.rules?.refusalOf(host) ?? null;
    if (refusal === null) return null;
    const error = Object.assign(new Error(refusal.message, { cause: refusal }), { code: "EACCES", syscall: "connect" });
    // A stream reports its errors itself.
    if (!(this.socket instanceof Socket)) site!.onUnreached(this, error);
    return error;
  }

  /** Calls `write` now, when the VU may send again, or never. A stream passes on no further write before that. */
  write(socket: Socket, write: () => void): void {
    // Node repeats a write once the socket has connected.
    if (this.httpClient === null && !socket.connecting) noteUncounted(this.origin);
    if (this.httpClient === null) currentCall.getStore()?.addSocket(this);
    const connections = this.#writer();
    if (connections?.maySend) write();
    // What init code writes is its first request, however long the VU then waits to start.
    else if (connections?.isInit) connections.whenAllowed(write);
    else if (connections !== undefined) hold(socket, connections, write);
  }

  /** As in k6, the bytes include those of TLS. HTTP clients and some extensions count their own. */
  takeBytes(): [sent: number, received: number] {
    if (this.httpClient !== null || COUNTS_OWN_BYTES in this.socket) return [0, 0];
    const { bytesWritten = 0, bytesRead = 0 } = Reflect.get(this.socket, "_handle")?._parent ?? this.socket;
    const sent = Math.max(0, bytesWritten - this.#takenSentBytes);
    const received = Math.max(0, bytesRead - this.#takenReceivedBytes);
    this.#takenSentBytes += sent;
    this.#takenReceivedBytes += received;
    return [sent, received];
  }

  /** A datagram may be lost anyway, so one that must not be sent now is dropped. */
  maySendDatagram(): boolean {
    noteUncounted(this.origin);
    return this.#writer()?.maySend === true;
  }

  /** Returns the VU that a write counts for. It is undefined if all users of the socket have left. */
  #writer(): Connections | undefined {
    const connections = owners.getStore()?.connections;
    if (!connections || connections.isClosed) return this.users.values().next().value;
    if (!this.users.has(connections)) connections.add(this);
    return connections;
  }
}

function shortage(): Error | null {
  const refusal = threadBudget.refusalOfConnection();
  return refusal && Object.assign(new Error(refusal.message), { code: refusal.errorCode });
}

function watchOpening(socket: Socket): void {
  socket.on("lookup", (error: Error | null, address: string, _family: unknown, host: string) => {
    if (error) return;
    if (namesByAddress.size < MAX_NAMES) namesByAddress.set(address, host);
    linkOf(socket)!.resolvedMs = monotonicMs();
    const refusal = linkOf(socket)!.refusalOf(address);
    if (refusal !== null) socket.destroy(refusal);
  });
  socket.on(errorMonitor, (error: Error) => {
    const link = linkOf(socket)!;
    if (("encrypted" in socket ? link.securedMs : link.connectedMs) === 0) site!.onUnreached(link, error);
  });
  socket.prependListener("connect", () => (linkOf(socket)!.connectedMs = monotonicMs()));
  socket.prependListener("secureConnect", () => (linkOf(socket)!.securedMs = monotonicMs()));
}

function hold(socket: Socket, connections: Connections, write: () => void): void {
  let allowedLength = Number.POSITIVE_INFINITY;
  const sinceMs = monotonicMs();
  const timer = setTimeout(() => (allowedLength = socket.writableLength), MAX_PILING_MS).unref();
  connections.whenAllowed(() => {
    clearTimeout(timer);
    if (socket.writableLength <= allowedLength) return write();
    const seconds = ((monotonicMs() - sinceMs) / 1000).toFixed(1);
    socket.destroy(new Error(`The agent closed this connection, because it could not send load for ${seconds} s.`));
  });
}
