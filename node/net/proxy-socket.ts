// A connection through a proxy, which looks to a driver like a socket that leads to the target. It also stands in
// for a direct connection whose TLS settings are not known yet.

import { STATUS_CODES } from "node:http";
import { isIP, type OnReadOpts, type Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { REASON } from "../common/reasons.ts";
import { type ErrorDetail, TIMED_OUT, timedOut } from "../metrics/errors/error-details.ts";
import { errorOf, RequestError } from "../metrics/errors/outcome.ts";
import { refusalOfProxy, type TargetGuard } from "./guard.ts";
import { type Address, authorityOf } from "./hosts.ts";
import type { ProxyServer } from "./proxy-choice.ts";
import { openSocksTunnel } from "./socks.ts";

/** The maximum size of a proxy's response to CONNECT, which bounds the memory that a proxy can make us use. */
const MAX_HEAD_BYTES = 16 * 1024;
const REACHING_PROXY = timedOut("connecting to the proxy");
const AWAITING_TUNNEL = timedOut("waiting for the proxy's response to CONNECT");

type Callback = (error?: Error | null) => void;

export interface ProxyRoute {
  readonly guard: TargetGuard;
  readonly target: Address;
  readonly proxy: ProxyServer | null;
  /** The connection begins once this has resolved. */
  readonly after?: Promise<void> | undefined;
  /** If false, no CONNECT is sent, and the driver writes requests in absolute form (RFC 9112, 3.2.2). */
  readonly tunnels: boolean;
  readonly onread: OnReadOpts | null;
  /** Starts to connect to the proxy. */
  readonly connect: () => Socket;
  /** Starts the TLS handshake with the target. It is null if the target does not use TLS. */
  readonly secure: ((tunnel: Socket) => TLSSocket) | null;
}

/**
 * A stream with only those members of `Socket` that the drivers use. It emits "connect" when the proxy has reached the
 * target, and then "secureConnect" if the target uses TLS.
 */
export class ProxySocket extends Duplex {
  /** The error to report if a request times out at the current stage of connecting. Null once the connection is open. */
  openingTimeout: ErrorDetail | null = TIMED_OUT.resolving;
  bytesRead = 0;
  bytesWritten = 0;
  readonly #route: ProxyRoute;
  #socket: Socket | null = null;

  constructor(route: ProxyRoute) {
    super({ allowHalfOpen: false });
    this.#route = route;
    const { guard, target } = route;
    // An IP address needs no check here, because `endpointOf` has already checked it against the allow-list.
    const connect = (): void =>
      route.after === undefined ? this.#connect() : void route.after.then(() => this.#connect());
    if (isIP(target.host) !== 0 || route.proxy === null) connect();
    else guard.checkProxied(target.host, (refusal) => (refusal === null ? connect() : this.destroy(refusal)));
    if (route.onread !== null) this.resume();
  }

  get remoteAddress(): string | undefined {
    return this.#socket?.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket?.remotePort;
  }

  get alpnProtocol(): string | false | null {
    return (this.#socket as TLSSocket).alpnProtocol;
  }

  getProtocol(): string | null {
    return (this.#socket as TLSSocket).getProtocol();
  }

  /** The underlying socket, which leads to the target once the connection is open. */
  get inner(): Socket | null {
    return this.#socket;
  }

  getCipher(): ReturnType<TLSSocket["getCipher"]> {
    return (this.#socket as TLSSocket).getCipher();
  }

  ref(): void {
    this.#socket?.ref();
  }

  unref(): void {
    this.#socket?.unref();
  }

  resetAndDestroy(): void {
    if (this.#socket?.connecting === false && !this.#socket.destroyed && this.#route.proxy?.scheme !== "https")
      this.#socket.resetAndDestroy();
    this.destroy();
  }

  override _read(): void {
    if (this.openingTimeout === null) this.#socket!.resume();
  }

  override _writev(chunks: { chunk: Buffer }[], done: Callback): void {
    const socket = this.#socket!;
    socket.cork();
    chunks.forEach(({ chunk }, i) => {
      this.bytesWritten += chunk.length;
      socket.write(chunk, i === chunks.length - 1 ? done : undefined);
    });
    socket.uncork();
  }

  override _final(done: Callback): void {
    this.#socket?.end();
    done();
  }

  override _destroy(error: Error | null, done: Callback): void {
    this.#socket?.destroy();
    done(error);
  }

  #connect(): void {
    if (this.destroyed) return;
    this.openingTimeout = this.#route.proxy === null ? TIMED_OUT.connecting : REACHING_PROXY;
    const socket = (this.#socket = this.#route.connect());
    socket.on("error", (error) => this.#fail(error));
    socket.once("close", () => {
      if (this.openingTimeout === AWAITING_TUNNEL) this.#fail(new RequestError("reset", "closed without a response"));
    });
    const { proxy, target, tunnels } = this.#route;
    socket.once(proxy?.scheme === "https" ? "secureConnect" : "connect", () => {
      if (proxy === null || !tunnels) return this.#reached(socket);
      this.openingTimeout = AWAITING_TUNNEL;
      if (proxy.scheme !== "socks5") return this.#requestTunnel(socket);
      openSocksTunnel(socket, target, proxy.login).then(
        // Wait one turn of the event loop, so that the listeners that read the SOCKS replies are gone.
        () => setImmediate(() => this.destroyed || this.#reached(socket)),
        (error: Error) => this.#fail(error),
      );
    });
  }

  #requestTunnel(socket: Socket): void {
    const { target } = this.#route;
    const { authorization } = this.#route.proxy!;
    const authority = authorityOf(target);
    const credentials = authorization === null ? "" : `proxy-authorization: ${authorization}\r\n`;
    socket.write(`CONNECT ${authority} HTTP/1.1\r\nhost: ${authority}\r\n${credentials}\r\n`);
    let head = "";
    const onData = (bytes: Buffer): void => {
      head = (head + bytes.toString("latin1")).replace(/^(?:HTTP\/1\.1 1\d\d[^]*?\r?\n\r?\n)+/, "");
      const end = /\n\r?\n/.exec(head);
      if (end === null && head.length <= MAX_HEAD_BYTES && "HTTP/1.".startsWith(head.slice(0, 7))) return;
      const status = end === null ? undefined : /^HTTP\/1\.[01] (\d{3})/.exec(head)?.[1];
      if (status?.[0] !== "2") return this.#fail(refusalOf(status));
      socket.off("data", onData).pause();
      // A target that speaks first may have sent bytes right behind the proxy's response.
      socket.unshift(Buffer.from(head.slice(end!.index + end![0].length), "latin1"));
      this.#reached(socket);
    };
    socket.on("data", onData);
  }

  #reached(tunnel: Socket): void {
    // The TLS handshake is timed from this event, so it must come before the handshake's first write.
    if (this.#route.secure !== null) this.emit("connect");
    const secured = this.#route.secure?.(tunnel);
    const socket = (this.#socket = secured ?? tunnel);
    this.openingTimeout = secured === undefined ? null : TIMED_OUT.handshaking;
    secured?.on("error", (error) => this.#fail(error));
    secured?.once("secureConnect", () => {
      this.openingTimeout = null;
      this.emit("secureConnect");
    });
    socket.on("data", (bytes: Buffer) => this.#receive(bytes)).resume();
    socket.once("end", () => this.push(null));
    // After an orderly end, this stream closes by itself once the driver has read everything.
    socket.once("close", () => socket.readableEnded || this.destroy());
    if (secured === undefined) this.emit("connect");
  }

  #receive(bytes: Buffer): void {
    const { onread } = this.#route;
    this.bytesRead += bytes.length;
    if (onread !== null) onread.callback(bytes.length, bytes);
    else if (!this.push(bytes)) this.#socket!.pause();
  }

  /** Destroys the stream. An error that occurs before the tunnel is open is reported as an error of the proxy. */
  #fail(error: Error): void {
    const isOfProxy = this.openingTimeout === REACHING_PROXY || this.openingTimeout === AWAITING_TUNNEL;
    const { kind, reason, errorCode } = errorOf(error);
    if (isOfProxy && kind === "blocked") return void this.destroy(refusalOfProxy(error as RequestError));
    // Keep only TLS error codes. Others, such as ECONNREFUSED, would be mistaken for errors of the target.
    this.destroy(
      isOfProxy ? new RequestError(kind, REASON.proxy + reason, kind === "tls" ? errorCode : undefined) : error,
    );
  }
}

function refusalOf(status: string | undefined): RequestError {
  if (status === undefined) return new RequestError("protocol", "the response to CONNECT is not HTTP");
  return new RequestError("refused", `CONNECT was answered with ${status} ${STATUS_CODES[status] ?? ""}`.trimEnd());
}
