// Sends HTTP/1.1 requests with undici. Each in-flight request has its own undici client and thus its own connection,
// and the most recently used one is reused first.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { buildConnector, Client, Dispatcher } from "undici";
import type { ErrorKind } from "../../../metrics/results.ts";
import { Bag } from "../../base/bag.ts";
import { monotonicMs } from "../../base/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../../base/driver.ts";
import type { TargetGuard } from "../../base/guard.ts";
import { classify, RequestError } from "../../base/outcome.ts";
import { Unsent } from "../../base/unsent-exchange.ts";
import { MAX_RESPONSE_BYTES } from "../../limits.ts";
import { KeptBody } from "./body.ts";
import { type ReapableConnection, type Pool, IdleReaper } from "./idle-reaper.ts";
import { IDLE_SCAN_MS } from "./limits.ts";

const NO_BODY = Buffer.alloc(0);

const require = createRequire(import.meta.url);
/** undici is loaded only when a plan needs it, because loading costs 60 ms and 8 MB in every worker. */
const undici = (): typeof import("undici") => require("undici") as typeof import("undici");

/** Response headers in the form in which undici delivers them. */
type Headers = Readonly<Record<string, string | string[] | undefined>>;
const NO_HEADERS: Headers = {};

/** An undici client with its current socket, whose counters give the bytes sent and received. */
interface Connection extends ReapableConnection {
  load: number;
  readonly client: Client;
  readonly origin: Origin;
  socket: Socket | null;
}

/** An origin (scheme, host and port) with its idle connections. */
interface Origin {
  readonly url: string;
  /**
   * The guard's error if the host is a forbidden IP address. Addresses are checked here because they never reach the
   * guard's `lookup`, which checks names.
   */
  readonly refusal: RequestError | null;
  readonly connect: buildConnector.connector;
  /** The idle connections. Closed ones are removed lazily. */
  idle: Connection[];
}

export class UndiciDriver implements Driver, Pool {
  readonly #guard: TargetGuard;
  readonly #origins = new Map<string, Origin>();
  readonly #open = new Bag<Connection>();
  readonly #idleReaper = new IdleReaper(() => [this]);

  constructor(guard: TargetGuard) {
    this.#guard = guard;
  }

  send(request: PreparedRequest, sink: Sink): Call {
    const origin = this.#origins.get(request.origin) ?? this.#addOrigin(request.origin);
    if (origin.refusal !== null) return new Unsent(origin.refusal.kind, sink);
    const connection = this.#take(origin) ?? this.#connection(origin);
    connection.load = 1;
    connection.wasIdle = false;
    return new UndiciCall(this, connection, request, sink);
  }

  close(): void {
    for (const connection of this.#open.all()) this.discard(connection);
    this.#origins.clear();
    this.#idleReaper.stop();
  }

  /** Returns the connection to the pool for the next request. */
  release(connection: Connection): void {
    if (connection.bagIndex < 0) return;
    connection.load = 0;
    connection.origin.idle.push(connection);
  }

  /** Closes a connection that is surplus or in an unknown state. The next request opens a new one if needed. */
  discard(connection: Connection): void {
    if (this.#open.delete(connection)) destroy(connection.client);
  }

  connections(): readonly Connection[] {
    return this.#open.all();
  }

  prune(): void {
    for (const origin of this.#origins.values()) origin.idle = origin.idle.filter(({ bagIndex }) => bagIndex >= 0);
  }

  #take({ idle }: Origin): Connection | null {
    for (let connection = idle.pop(); connection !== undefined; connection = idle.pop()) {
      if (connection.bagIndex >= 0) return connection;
    }
    return null;
  }

  #addOrigin(url: string): Origin {
    const refusal = this.#guard.refusalOfHost(new URL(url).hostname);
    const connect = undici().buildConnector({
      // By default undici negotiates HTTP/2, which is slower here and is not what the plan specifies.
      allowH2: false,
      lookup: this.#guard.lookup,
      // Connecting needs no timeout of its own, because the request's timeout covers it.
      timeout: 0,
      rejectUnauthorized: true,
    } as buildConnector.BuildOptions);
    const origin: Origin = { url, refusal, connect, idle: [] };
    this.#origins.set(url, origin);
    return origin;
  }

  #connection(origin: Origin): Connection {
    const client = new (undici().Client)(origin.url, {
      pipelining: 1,
      allowH2: false,
      headersTimeout: 0,
      bodyTimeout: 0,
      // Idle connections stay open as long as those of the built-in client.
      keepAliveTimeout: 2 * IDLE_SCAN_MS,
      connect: (options, callback) => {
        origin.connect(options, (...[error, socket]: [null, Socket] | [Error, null]) => {
          connection.socket = socket;
          if (error === null) callback(null, socket);
          else callback(error, null);
        });
      },
    });
    const close = () => this.discard(connection);
    const connection: Connection = { client, origin, socket: null, load: 0, wasIdle: false, bagIndex: -1, close };
    this.#open.add(connection);
    this.#idleReaper.watch();
    return connection;
  }
}

function destroy(client: Client): void {
  client.destroy().catch(() => {
    // This only fails if the client is already destroyed, which is the desired state.
  });
}

/** An in-flight request, which also acts as undici's dispatch handler. */
class UndiciCall implements Call, Exchange, Dispatcher.DispatchHandler {
  status = 0;
  error: ErrorKind | null = null;
  readonly startMs = monotonicMs();
  writtenMs = 0;
  firstByteMs = 0;
  endMs = 0;
  bytesSent = 0;
  bytesReceived = 0;
  #headers: Headers = NO_HEADERS;
  readonly #body: KeptBody | null;
  #bodyBytes = 0;
  #sentBefore = 0;
  #receivedBefore = 0;
  #settled = false;
  /** True once `dispatch` has returned, so a request that starts later has had to wait for its connection. */
  #deferred = false;
  readonly #driver: UndiciDriver;
  readonly #connection: Connection;
  readonly #sink: Sink;
  readonly #timer: NodeJS.Timeout;

  constructor(driver: UndiciDriver, connection: Connection, request: PreparedRequest, sink: Sink) {
    this.#driver = driver;
    this.#connection = connection;
    this.#sink = sink;
    this.#body = request.keepBody ? new KeptBody() : null;
    this.#timer = setTimeout(timeOut, request.timeoutMs, this);
    const { method, path, body } = request;
    connection.client.dispatch({ method, path, body, headers: request.headers as string[] }, this);
    this.#deferred = true;
  }

  get body(): Buffer {
    return this.#body === null ? NO_BODY : this.#body.bytes();
  }

  header(name: string): string | null {
    const values = this.values(name);
    return values.length === 0 ? null : values.join(", ");
  }

  values(name: string): readonly string[] {
    const value = this.#headers[name];
    return value === undefined ? [] : typeof value === "string" ? [value] : value;
  }

  abort(): Exchange {
    this.#end(null);
    return this;
  }

  /** Fails the request and notifies the sink. */
  fail(kind: ErrorKind): void {
    if (this.#settled) return;
    this.#end(kind);
    this.#sink.onSettled(this);
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    const { socket } = this.#connection;
    if (this.#settled || socket === null) return;
    if (this.#deferred && !this.#sink.mayBegin()) {
      this.#settle();
      controller.abort(new RequestError("other", "held back"));
      this.#driver.discard(this.#connection);
      this.#sink.onDeferred();
      return;
    }
    this.#sentBefore = socket.bytesWritten;
    this.#receivedBefore = socket.bytesRead;
  }

  onRequestSent(): void {
    this.writtenMs = monotonicMs();
  }

  onResponseStarted(): void {
    this.firstByteMs = monotonicMs();
  }

  onResponseStart(_controller: unknown, status: number, headers: Headers): void {
    // Interim (1xx) responses precede the final response and are ignored.
    if (status < 200) return;
    this.status = status;
    this.#headers = headers;
  }

  onResponseData(_controller: unknown, chunk: Buffer): void {
    if (this.#settled) return;
    this.#bodyBytes += chunk.length;
    const isTaken = this.#body === null || this.#body.append(chunk, 0, chunk.length);
    if (!isTaken || this.#bodyBytes > MAX_RESPONSE_BYTES) this.fail("too_large");
  }

  onResponseEnd(): void {
    if (this.#settled) return;
    this.#settle();
    this.#driver.release(this.#connection);
    this.#sink.onSettled(this);
  }

  onResponseError(_controller: unknown, error: Error): void {
    this.fail(classify(error));
  }

  #end(kind: ErrorKind | null): void {
    if (this.#settled) return;
    this.error = kind;
    this.#settle();
    this.#driver.discard(this.#connection);
  }

  #settle(): void {
    this.#settled = true;
    this.endMs = monotonicMs();
    clearTimeout(this.#timer);
    this.#body?.release();
    const { socket } = this.#connection;
    if (socket === null || this.writtenMs === 0) return;
    this.bytesSent = socket.bytesWritten - this.#sentBefore;
    this.bytesReceived = socket.bytesRead - this.#receivedBefore;
  }
}

function timeOut(call: UndiciCall): void {
  call.fail("timeout");
}
