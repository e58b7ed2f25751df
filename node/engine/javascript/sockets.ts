// Gives each socket that a package opens to a VU, so that it obeys the lease, a stop and the agent's budget. Packages
// reach sockets through many of Node's modules, so this patches the prototypes that all of them end in.

import dgram from "node:dgram";
import { isIPv6, Server, Socket } from "node:net";
import { threadBudget } from "../../budget/thread-budget.ts";
import { refusalListeners } from "../../net/confinement.ts";
import { budgeted, OF_DRIVER } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { type Connections, type Link, type Owner, owners } from "./owners.ts";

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
  /** Returns words for the package whose code is running, such as `the package pg`. */
  caller(): string;
  /** Called for each connection that a package has made, and for each of its UDP sockets. */
  onConnect(): void;
  /** Called before each attempt to connect, with an origin such as `tcp://db:5432`. */
  onDial(origin: string): void;
}

type Method<This> = (this: This, ...args: unknown[]) => unknown;
interface Writer {
  readonly writableLength: number;
  destroy(error: Error): unknown;
}

const links = new WeakMap<object, Link>();
const namesByAddress = new Map<string, string>();
let site: SocketSite | undefined;

/** Permanently patches this thread's sockets. A sandbox has one run, so only tests call this more than once. */
export function ownSockets(latest: SocketSite): void {
  if (site === undefined) {
    patchStreams();
    patchDatagrams();
    refusalListeners.add((address, { errorCode, reason }) => {
      const host = namesByAddress.get(address) ?? (isIPv6(address) ? `[${address}]` : address);
      currentOwner().onRefused(`http://${host}`, { errorCode, reason: () => reason });
    });
  }
  site = latest;
}

export function currentOwner(): Owner {
  const owner = owners.getStore();
  return owner?.connections ? owner : site!.owner;
}

function wrap<This>(target: object, name: string, around: (original: Method<This>) => Method<This>): void {
  Reflect.set(target, name, around(Reflect.get(target, name)));
}

function patchStreams(): void {
  wrap<Socket>(Socket.prototype, "connect", (connect) => {
    return function (...args) {
      // `net.connect` passes its arguments as one array.
      const [first, second] = Array.isArray(args[0]) ? args[0] : args;
      if (OF_DRIVER in Object(first)) return connect.apply(this, args);
      const { port, host } = typeof first === "object" ? Object(first) : { port: first, host: second };
      const name = typeof host === "string" && host !== "" ? host : "localhost";
      const dial = (): void => {
        if (Number(port) > 0) site!.onDial(`tcp://${isIPv6(name) ? `[${name}]` : name}:${port}`);
        connect.apply(this, args);
      };
      const owner = currentOwner();
      owners.run(owner, () => connectFor(owner, this, dial));
      return this;
    };
  });
  wrap<Socket>(Socket.prototype, "_writeGeneric", (write) => {
    return function (...args) {
      // A client that starts TLS on an open connection writes to a second socket around the first.
      const link = links.get(this) ?? links.get(Reflect.get(this, "_parent"));
      if (link === undefined) return write.apply(this, args);
      const connections = writerTo(link);
      if (connections?.maySend) return write.apply(this, args);
      return connections && hold(this, connections, () => write.apply(this, args));
    };
  });
  wrap<Server>(Server.prototype, "listen", (listen) => {
    return function (...args) {
      if (owners.getStore() === undefined) return listen.apply(this, args);
      throw new Error(`A test cannot listen on a port, but ${site!.caller()} tries to.`);
    };
  });
}

function connectFor(owner: Owner, socket: Socket, connect: () => void): void {
  const connections = owner.connections!;
  if (connections.isInit) watchInit(owner, socket);
  // A client may connect a closed socket again, which only `connect` itself can prepare.
  const isReused = socket.destroyed;
  if (!links.has(socket)) socket.on("lookup", noteName);
  adopt(socket, connections, () => socket.destroy());
  // Node keeps the writes of a socket in this state until it has connected.
  Object.assign(socket, { connecting: true });
  connections.whenAllowed(() => {
    if (socket.destroyed && !isReused) return;
    Object.assign(socket, { connecting: false });
    const refusal = threadBudget.refusalOfConnection();
    connect();
    // Node opens no descriptor before the next tick.
    if (refusal !== null)
      return void socket.destroy(Object.assign(new Error(refusal.message), { code: refusal.errorCode }));
    budgeted(socket).once("connect", () => site!.onConnect());
  });
}

function noteName(_error: unknown, address: string, _family: unknown, host: string): void {
  if (namesByAddress.size < MAX_NAMES) namesByAddress.set(address, host);
}

function adopt(socket: Socket | dgram.Socket, connections: Connections, close: () => void): Link {
  const link: Link = { users: new Set(), close };
  links.set(socket, link);
  connections.add(link);
  (socket as Socket).once("close", () => link.users.forEach((user) => user.delete(link)));
  return link;
}

/** Returns the VU that a write counts for. It is undefined if all users of the socket have left. */
function writerTo(link: Link): Connections | undefined {
  const connections = owners.getStore()?.connections;
  if (!connections || connections.isClosed) return link.users.values().next().value;
  if (!link.users.has(connections)) connections.add(link);
  return connections;
}

/** Holds one write until the gate opens. A stream passes on no further write before this one has ended. */
export function hold(stream: Writer, connections: Connections, write: () => void): void {
  // What init code writes is its first request, however long the VU then waits to start.
  if (connections.isInit) return connections.whenAllowed(write);
  let allowedLength = Number.POSITIVE_INFINITY;
  const sinceMs = monotonicMs();
  const timer = setTimeout(() => (allowedLength = stream.writableLength), MAX_PILING_MS).unref();
  connections.whenAllowed(() => {
    clearTimeout(timer);
    if (stream.writableLength <= allowedLength) return write();
    const seconds = ((monotonicMs() - sinceMs) / 1000).toFixed(1);
    stream.destroy(new Error(`The agent closed this connection, because it could not send load for ${seconds} s.`));
  });
}

/** A client may ask for its connection in the init code, and gets it with the first iteration. It must not wait there. */
function watchInit(owner: Owner, socket: Socket): void {
  const error = new Error(
    `The init code waits for a connection of ${site!.caller()}, but init code has no network. Create the client ` +
      "there, and connect in setup or in a function that the test calls.",
  );
  setTimeout(() => owner.connections!.isInit && !socket.destroyed && owner.onInitBlocked?.(error), INIT_WAIT_MS);
}

/** A datagram may be lost anyway, so those that must not be sent now are dropped. */
function patchDatagrams(): void {
  const linkOf = (socket: dgram.Socket): Link => {
    if (links.has(socket)) return links.get(socket)!;
    socket.once("close", threadBudget.hold({ destroy: () => socket.close() }));
    site!.onConnect();
    return adopt(socket, currentOwner().connections!, () => void socket[Symbol.asyncDispose]());
  };
  wrap<dgram.Socket>(dgram.Socket.prototype, "bind", (bind) => {
    return function (...args) {
      linkOf(this);
      return bind.apply(this, args);
    };
  });
  wrap<dgram.Socket>(dgram.Socket.prototype, "send", (send) => {
    return function (...args) {
      if (writerTo(linkOf(this))?.maySend) return send.apply(this, args);
      const done = args.at(-1);
      if (typeof done !== "function") return undefined;
      return process.nextTick(done, new Error("The datagram was not sent, because the agent may send no load now."));
    };
  });
}
