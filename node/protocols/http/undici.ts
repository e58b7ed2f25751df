// Sends HTTP/1.1 requests with undici. Each in-flight request has its own undici client and thus its own connection,
// and the most recently used one is reused first.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { buildConnector, Client, Dispatcher } from "undici";
import { Bag } from "../../common/bag.ts";
import { CLOSED, closedDuring, TIMED_OUT } from "../../metrics/errors/error-details.ts";
import { classify, errorOf, RequestError } from "../../metrics/errors/outcome.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import type { Renewable } from "../../net/address-book.ts";
import type { TargetGuard } from "../../net/guard.ts";
import {
  type Peer,
  type Endpoint,
  endpointOf,
  openingTimeoutOf,
  openSocket,
  peerOf,
  type Route,
} from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { Deadlines } from "../../timing/deadlines.ts";
import { type EndDoubt, SocketReads, takenBytesOf } from "../../timing/receive-times.ts";
import { beforeEventMs } from "../../timing/turns.ts";
import { ConnectTimings } from "../contract/connect-timings.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { piecesOf, sizeOf, SLICE_BYTES, slicesOf } from "../contract/request-body.ts";
import { Unsent } from "../contract/unsent-exchange.ts";
import { UserPools } from "../contract/user-pools.ts";
import { HttpCall } from "./call.ts";
import { forgetAge, limitAge } from "./connection-age.ts";
import type { IdleReaper, Pool, ReapableConnection } from "./idle-reaper.ts";
import { IdleTimeout, IdleTracker, keepAliveSecondsOf } from "./idle-timeout.ts";
import { Pools } from "./pools.ts";
import { closesAfterResponse, StepCache } from "./step-cache.ts";
import { withUserAgent } from "./user-agent.ts";

const undici = createRequire(import.meta.url)("undici") as typeof import("undici");

/** Response headers in the form in which undici delivers them. */
type Headers = Readonly<Record<string, string | string[] | undefined>>;
const NO_HEADERS: Headers = {};

/** Node's longest timer delay. It disables undici's idle timer, so that `IdleTracker` and `IdleReaper` decide instead. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export class UndiciDriver implements Driver {
  readonly #origins: Pools<Origin>;
  readonly #deadlines = new Deadlines();
  readonly #steps = new StepCache((request) => ({
    method: request.method,
    headers: request.headers,
    closesAfter: closesAfterResponse(request),
    sent: withUserAgent(request.headers, request.http),
  }));

  constructor(guard: TargetGuard, users = new UserPools()) {
    this.#origins = new Pools(
      users,
      () => "",
      (url, { route, idleReaper }) => new Origin(url, route, guard, idleReaper),
    );
  }

  send(request: PreparedRequest, sink: Sink): Call {
    const origin = this.#origins.of(request, sink);
    if (origin.endpoint.refusal !== null) return new Unsent(origin.endpoint.refusal, sink);
    const startMs = monotonicMs();
    const connection = origin.take(startMs, request.http?.idleTimeoutMs);
    connection.load = 1;
    connection.wasIdle = false;
    const { sent } = this.#steps.of(request)!;
    const headers = request.traceparent === undefined ? sent : [...sent, "traceparent", request.traceparent];
    return new UndiciCall(connection, request, sink, this.#deadlines, startMs).dispatch(headers);
  }

  close(): void {
    this.#origins.close();
  }
}

/** The connections to one origin (scheme, host and port) that use the same TLS server name. */
class Origin implements Pool {
  readonly url: string;
  readonly endpoint: Endpoint;
  readonly idleTimeout: IdleTimeout;
  /** All open connections to the origin. The shared pool and the per-VU pools use the same list. */
  readonly open: Bag<Connection>;
  /** The connections that belong to this per-VU pool, or null if this is the shared pool. */
  readonly own: Set<Connection> | null;
  /** The idle connections. Closed ones are removed lazily. */
  free: Connection[] = [];
  readonly #idleReaper: IdleReaper;
  /** Caches the last `keep-alive` header and its parsed timeout, because a target sends the same value every time. */
  #keepAlive = "";
  #keepAliveSeconds = -1;

  /** If `shared` is given, the new pool serves one VU. It has its own connections, and reuses the state of `shared`. */
  constructor(url: string, route: Route, guard: TargetGuard, idleReaper: IdleReaper, shared: Origin | null = null) {
    this.url = url;
    this.endpoint = shared?.endpoint ?? endpointOf(new URL(url), guard, () => this.connections(), route);
    this.idleTimeout = shared?.idleTimeout ?? new IdleTimeout();
    this.open = shared?.open ?? new Bag();
    this.own = shared === null ? null : new Set();
    this.#idleReaper = idleReaper;
  }

  forUser(): Origin {
    return new Origin(this.url, {}, this.endpoint.guard, this.#idleReaper, this);
  }

  close(): void {
    for (const connection of this.own ?? this.open.all()) connection.close();
  }

  /** Returns the most recently used connection that is still fresh, or a new one. */
  take(nowMs: number, idleTimeoutMs: number | undefined): Connection {
    for (let connection = this.free.pop(); connection !== undefined; connection = this.free.pop()) {
      if (connection.bagIndex < 0) continue;
      const { idle, socket } = connection;
      if (idle.isFresh(nowMs, idleTimeoutMs) && !idle.findsClosed(socket!, nowMs)) return connection;
      if (!connection.idle.becomesWitness()) connection.close();
    }
    const connection = new Connection(this);
    this.open.add(connection);
    this.own?.add(connection);
    limitAge(connection, this.endpoint.network);
    this.#idleReaper.watch();
    return connection;
  }

  keepAliveSecondsIn(headers: Headers): number {
    const value = headers["keep-alive"];
    if (typeof value !== "string") return -1;
    if (value !== this.#keepAlive) this.#keepAliveSeconds = keepAliveSecondsOf((this.#keepAlive = value));
    return this.#keepAliveSeconds;
  }

  connections(): readonly Connection[] {
    return this.open.all();
  }

  prune(): void {
    this.free = this.free.filter(({ bagIndex }) => bagIndex >= 0);
  }
}

/** An undici client with its current socket, whose counters give the bytes sent and received. */
class Connection implements ReapableConnection, Renewable {
  load = 0;
  wasIdle = false;
  bagIndex = -1;
  socket: Socket | null = null;
  readonly reads = new SocketReads();
  peer: Peer | null = null;
  /** Tracks the idle time of the current socket. It is replaced whenever undici reconnects. */
  idle: IdleTracker;
  readonly client: Client;
  readonly origin: Origin;
  #isRetired = false;

  constructor(origin: Origin) {
    this.origin = origin;
    this.idle = new IdleTracker(origin.idleTimeout);
    this.client = new undici.Client(origin.url, {
      pipelining: 1,
      // By default undici negotiates HTTP/2, which is slower here and is not what the plan specifies.
      allowH2: false,
      // The request's own timeout covers all phases.
      headersTimeout: 0,
      bodyTimeout: 0,
      keepAliveTimeout: MAX_TIMER_MS,
      keepAliveMaxTimeout: MAX_TIMER_MS,
      keepAliveTimeoutThreshold: 0,
      connect: (_options, callback) => this.#connect(callback),
    });
  }

  get address(): string | undefined {
    return this.socket?.remoteAddress;
  }

  renew(): void {
    this.#isRetired = true;
    if (this.load === 0) this.close();
  }

  /** Returns the connection to the pool after a response with these headers. */
  release(nowMs: number, headers: Headers): void {
    if (this.bagIndex < 0) return;
    if (this.#isRetired) return this.close();
    this.load = 0;
    this.idle.onIdle(nowMs, this.origin.keepAliveSecondsIn(headers));
    this.origin.free.push(this);
  }

  /** Closes a connection that is surplus or in an unknown state. The next request opens a new one if needed. */
  close(): void {
    if (!this.origin.open.delete(this)) return;
    this.origin.own?.delete(this);
    forgetAge(this);
    this.idle.onClosed();
    this.client.destroy().catch(() => {
      // Ignore the error, which only means that the client is already destroyed.
    });
    // Destroy the socket too, because undici has not been given a socket that is still connecting.
    this.socket?.destroy();
  }

  #connect(callback: buildConnector.Callback): void {
    const { endpoint, idleTimeout } = this.origin;
    const socket = (this.socket = openSocket(endpoint, null, undefined, this.reads));
    this.idle.onClosed();
    const idle = (this.idle = new IdleTracker(idleTimeout));
    let isOpen = false;
    const timings = new ConnectTimings(socket, endpoint.isTls, () => {
      isOpen = true;
      this.peer = peerOf(socket, endpoint.isTls, "HTTP/1.1");
      idle.onConnected(timings.handshakeMs);
      callback(null, socket);
    });
    const onLost = (kind: ErrorKind): void => {
      if (this.load > 0 || this.socket !== socket) return;
      idle.onLost(kind, monotonicMs());
      this.close();
    };
    socket.once("end", () => onLost("reset"));
    socket.once("close", () => {
      // Do not mark `idle` as closed while a request is in flight, because undici reports that request's error later.
      if (this.load === 0) idle.onClosed();
    });
    socket.on("error", (error) => (isOpen ? onLost(classify(error)) : callback(error, null)));
  }
}

/** An in-flight request, which also acts as undici's dispatch handler. */
class UndiciCall extends HttpCall implements Dispatcher.DispatchHandler {
  /** undici does not say which request a connection was opened for, so no phases are recorded. */
  override setup = undefined;
  #headers: Headers = NO_HEADERS;
  #beganMs = 0;
  #sentBefore = 0;
  #receivedBefore = 0;
  /** True once undici's `dispatch` has returned. If the request starts after that, it has waited for a connection. */
  #isDispatched = false;
  #isComplete = false;
  readonly #connection: Connection;

  constructor(connection: Connection, request: PreparedRequest, sink: Sink, deadlines: Deadlines, startMs: number) {
    super(request, sink, deadlines, startMs);
    this.#connection = connection;
  }

  dispatch(headers: readonly string[]): this {
    const { client, origin } = this.#connection;
    client.dispatch(dispatchOptionsOf(this.request, headers, origin), this);
    this.#isDispatched = true;
    return this;
  }

  headers(): string[] {
    return Object.keys(this.#headers).flatMap((name) => this.values(name).flatMap((value) => [name, value]));
  }

  override values(name: string): readonly string[] {
    const value = this.#headers[name];
    return value === undefined ? [] : typeof value === "string" ? [value] : value;
  }

  override abort(): Exchange {
    this.settle(null);
    return this;
  }

  override expire(): void {
    if (this.writtenMs > 0) return this.fail(this.firstByteMs > 0 ? TIMED_OUT.reading : TIMED_OUT.waiting);
    const { socket } = this.#connection;
    this.fail(socket === null ? TIMED_OUT.connecting : (openingTimeoutOf(socket) ?? TIMED_OUT.sending));
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    const { socket } = this.#connection;
    if (this.isSettled || socket === null) return;
    if (this.#isDispatched && !this.mayBegin()) return controller.abort(new RequestError("other", "held back"));
    this.#sentBefore = socket.bytesWritten;
    this.#receivedBefore = socket.bytesRead;
    this.#beganMs = monotonicMs();
  }

  onRequestSent(): void {
    // undici calls this after its last write. A body in slices takes several turns of the event loop until then.
    const nowMs = monotonicMs();
    this.writtenMs = Math.max(this.#beganMs, beforeEventMs(nowMs));
    if (this.#connection.socket?.writableLength === 0) this.endWrite(nowMs);
    this.#connection.idle.onWritten(this.writtenMs, this.request.http?.idleTimeoutMs);
  }

  onResponseStarted(): void {
    const { receivedMs, doubtMs } = this.#connection.reads.latest;
    this.beginResponse(receivedMs, doubtMs);
    this.#connection.idle.onResponse(Math.max(0, this.firstByteMs - this.writtenMs));
  }

  onResponseStart(_controller: unknown, status: number, headers: Headers): void {
    // Interim (1xx) responses precede the final response and are ignored.
    if (status < 200) return;
    this.status = status;
    this.#headers = headers;
  }

  onResponseData(_controller: unknown, chunk: Buffer): void {
    if (!this.isSettled && !this.acceptBody(chunk, 0, chunk.length)) this.fail(this.sizeError);
  }

  onResponseEnd(): void {
    this.#isComplete = true;
    // The end of a response without a length is the end of the connection, which has no timestamp.
    if (this.#connection.socket?.readableEnded !== false) return this.succeed(monotonicMs());
    const read = this.#connection.reads.latest;
    this.succeed(read.receivedMs, read.endResponse());
  }

  onResponseError(_controller: unknown, error: Error): void {
    if (this.isSettled) return;
    const errorDetail = this.#connection.idle.errorOnLost(errorOf(error), monotonicMs());
    this.fail(errorDetail === CLOSED ? closedDuring(this, this.#receivedBefore === 0) : errorDetail);
  }

  protected override takenBytes(): number {
    const { socket } = this.#connection;
    return socket === null ? 0 : takenBytesOf(socket);
  }

  /** Also counts the bytes, and gives up the connection. Only a complete response leaves it fit for another request. */
  protected override settle(kind: ErrorKind | null, endMs?: number, endDoubt?: EndDoubt): boolean {
    if (!super.settle(kind, endMs, endDoubt)) return false;
    const { socket, peer } = this.#connection;
    this.peer = peer;
    if (socket !== null && this.writtenMs > 0) {
      this.bytesSent = socket.bytesWritten - this.#sentBefore;
      this.bytesReceived = socket.bytesRead - this.#receivedBefore;
    }
    if (this.#isComplete) this.#connection.release(this.endMs, this.#headers);
    else this.#connection.close();
    return true;
  }
}

function dispatchOptionsOf(
  { method, path, body }: PreparedRequest,
  sent: readonly string[],
  { url, endpoint: { forwardingProxy: proxy } }: Origin,
): Dispatcher.DispatchOptions {
  const authorization = proxy?.authorization ?? null;
  const headers = authorization === null ? (sent as string[]) : [...sent, "proxy-authorization", authorization];
  const target = proxy === null ? path : url + path;
  if (body === null || typeof body === "string" || (body instanceof Uint8Array && body.length <= SLICE_BYTES))
    return { method, path: target, body, headers };
  // Set `content-length`, because undici cannot know an iterable's length and would use chunked encoding.
  const hasLength = headers.some((name, i) => i % 2 === 0 && name.toLowerCase() === "content-length");
  const length = hasLength ? [] : ["content-length", String(sizeOf(body))];
  // undici takes any iterable, although its types do not say so.
  const slices = slicesOf(piecesOf(body)) as unknown as Uint8Array;
  return { method, path: target, body: slices, headers: [...headers, ...length] };
}
