// Brings the sockets of packages to sockets.ts, and decides nothing itself. Packages reach sockets through many of Node's
// modules, so this patches the prototypes that all of them end in.

import dgram from "node:dgram";
import { errorMonitor } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { isIP, type LookupFunction, Server, Socket } from "node:net";
import { type Duplex, PassThrough } from "node:stream";
import tls from "node:tls";
import { nodeHook } from "../../common/node-hook.ts";
import { hidden } from "../../net/hidden-fields.ts";
import { type Address, authorityOf } from "../../net/hosts.ts";
import { OF_DRIVER } from "../../net/socket.ts";
import { deliverByFrame, type StreamHandle } from "./http2-frames.ts";
import { owners } from "./owners.ts";
import { currentOwner, linkOf, PackageSocket } from "./sockets.ts";

/** The state of a UDP socket that has connected. `remoteAddress` tells that only by an exception, which is slow. */
const CONNECTED = 2;

type Method<This> = (this: This, ...args: unknown[]) => unknown;

/**
 * Permanently patches this thread's sockets. `caller` returns words for the package whose code is running, and `onTls` is
 * called before a package makes a TLS context.
 */
export function hookSockets(caller: () => string, onTls: () => void): void {
  wrap<object>(tls, "createSecureContext", (create) => {
    return function (...args) {
      onTls();
      return create.apply(this, args);
    };
  });
  hookStreams();
  hookHttp2();
  hookDatagrams();
  wrap<Server>(Server.prototype, "listen", (listen) => {
    return function (...args) {
      if (owners.getStore() === undefined) return listen.apply(this, args);
      throw new Error(`A test cannot listen on a port, but ${caller()} tries to.`);
    };
  });
}

function wrap<This>(target: object, name: string, around: (original: Method<This>) => Method<This>): void {
  Reflect.set(target, name, around(nodeHook(target, name, "its sockets")));
}

function hookStreams(): void {
  wrap<Socket>(Socket.prototype, "connect", (connect) => {
    return function (...args) {
      // `net.connect` passes its arguments as one array.
      const given: unknown[] = Array.isArray(args[0]) ? args[0] : args;
      const [first, second] = given;
      if (OF_DRIVER in Object(first)) return connect.apply(this, args);
      const options = typeof first === "object" ? Object(first) : { port: first, host: second };
      const host = typeof options.host === "string" && options.host !== "" ? options.host : "localhost";
      const named = { host, port: Number(options.port) };
      const dial = (target: Address | Error): void => {
        if (target === named) return void connect.apply(this, args);
        // Clients listen for errors only a moment later, so the socket fails as one whose name does not resolve.
        const lookup: LookupFunction = (_host, _options, done) => setImmediate(done, target as Error, "");
        const changed = target instanceof Error ? { host: "none", lookup } : target;
        connect.call(this, { ...options, ...changed }, ...given.filter((each) => typeof each === "function"));
        // If TLS is started later, it verifies this name.
        Reflect.set(this, "_host", host);
      };
      const link = owners.run(currentOwner(), () => PackageSocket.connect(this, named, dial));
      link.offersHttp = Array.isArray(options.ALPNProtocols) && options.ALPNProtocols.includes("http/1.1");
      return this;
    };
  });
  wrap<Socket>(Socket.prototype, "_writeGeneric", (write) => {
    return function (...args) {
      const link = linkOf(this);
      return link === undefined ? write.apply(this, args) : link.write(this, () => write.apply(this, args));
    };
  });
}

/**
 * An HTTP/2 session takes over its socket's descriptor, and writes to it from native code. It is given the wrapper that
 * Node uses for a stream without a descriptor instead, so that it writes to the socket as any other client does.
 */
function hookHttp2(): void {
  const session = connectHttp2("http://localhost", { createConnection: () => new PassThrough() }).on("error", () => {});
  const Wrapper = hidden<Socket>(session, "socket").constructor as unknown as new (stream: Duplex) => Socket;
  wrap<object>(Object.getPrototypeOf(hidden(session, "kHandle")), "consume", (consume) => {
    return function (handle) {
      const socket = hidden<Socket>(handle as object, "owner_symbol");
      const link = linkOf(socket);
      if (link !== undefined) link.httpClient ??= "http2";
      if (link === undefined || socket instanceof Wrapper) return consume.call(this, handle);
      // The session gets the errors from the socket itself.
      const wrapper = new Wrapper(socket).on("error", () => {});
      const wrapped = Reflect.get(wrapper, "_handle") as StreamHandle;
      link.socket.on(
        errorMonitor,
        deliverByFrame(wrapped, () => !wrapper.destroyed),
      );
      return consume.call(this, wrapped);
    };
  });
  session.destroy();
}

function hookDatagrams(): void {
  for (const name of ["bind", "connect", "send"])
    wrap<dgram.Socket>(dgram.Socket.prototype, name, (original) => {
      return function (...args) {
        const link = linkOf(this) ?? adopted(this);
        const addressed =
          name === "bind" ? args : readdressed(link, args, name === "connect" ? 0 : portIndexOf(this, args));
        if (!(addressed instanceof Error) && (name !== "send" || link.maySendDatagram()))
          return original.apply(this, addressed);
        const paused = "The datagram was not sent, because the agent may send no load now.";
        const error = addressed instanceof Error ? addressed : new Error(paused);
        const done = args.at(-1);
        if (typeof done === "function") return process.nextTick(done, error);
        return name === "connect" ? process.nextTick(() => this.emit("error", error)) : undefined;
      };
    });
}

function adopted(socket: dgram.Socket): PackageSocket {
  const link = PackageSocket.ofDatagrams(socket);
  wrap<object>(hidden<{ handle: object }>(socket, "state symbol").handle, "lookup", (lookup) => {
    return function (host, done) {
      const checked = (error: Error | null, address: string): unknown =>
        (done as Method<void>)(error ?? link.refusalOf(address), address);
      return lookup.call(this, host, typeof host === "string" && isIP(host) === 0 ? checked : done);
    };
  });
  return link;
}

/** Finds the port among the arguments of `send` as Node does. Returns -1 for a connected socket, which takes none. */
function portIndexOf(socket: dgram.Socket, [, , , port, host]: readonly unknown[]): number {
  if (hidden<{ connectState: number }>(socket, "state symbol").connectState === CONNECTED) return -1;
  return host || (port && typeof port !== "function") ? 3 : 1;
}

function readdressed(link: PackageSocket, args: readonly unknown[], at: number): unknown[] | Error {
  if (at < 0) return [...args];
  const host = args[at + 1];
  const named = { host: (typeof host === "string" && host) || "localhost", port: Number(args[at]) };
  link.origin = `udp://${authorityOf(named)}`;
  const target = link.destinationOf(named);
  if (target instanceof Error) return target;
  return target === named
    ? [...args]
    : args.toSpliced(at, typeof host === "function" ? 1 : 2, target.port, target.host);
}
