// The interface that every protocol driver implements: it takes a prepared request and calls back once.

import type { Actor } from "../../common/actor.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import type { Network } from "../../net/network.ts";
import type { Peer } from "../../net/socket.ts";
import type { Rpc } from "../../plan/schema/protos.ts";
import type { MessageSettings } from "../../plan/types.ts";
import type { EndDoubt } from "../../timing/receive-times.ts";
import type { Body } from "./request-body.ts";

/** Options for sending an HTTP request. An absent option takes the default of the plan's HTTP settings. */
export interface HttpOptions {
  readonly client?: "own" | "undici";
  /**
   * With 2, HTTP/2 is negotiated over TLS, and is used without negotiation ("prior knowledge") on plain connections.
   * With "auto", the target chooses the version over TLS, and plain connections use HTTP/1.1.
   */
  readonly version?: 1.1 | 2 | "auto";
  /** The maximum number of concurrent requests on an HTTP/2 connection, if the target allows it. The default is 1. */
  readonly streams?: number;
  /** If true, requests share an HTTP/2 connection only once the pool has `MAX_UNSHARED_CONNECTIONS` connections. */
  readonly sharesLast?: boolean;
  /** The pipeline depth for HTTP/1.1. Only methods that are safe to repeat are pipelined. */
  readonly pipelining?: number;
  /**
   * "keep" reuses the connection. "close" announces in the request that the connection closes after the response. "rst"
   * does the same with a TCP reset, which leaves no port in TIME_WAIT. Over TLS, "rst" acts like "close".
   */
  readonly close?: "keep" | "close" | "rst";
  /** A connection that has been idle for this long is not used again. */
  readonly idleTimeoutMs?: number;
  /** At most `max` redirects are followed, and only to `origins`. A redirect that is not followed fails the request. */
  readonly redirects?: { readonly max: number; readonly origins: Pick<ReadonlySet<string>, "has"> };
  /** If false, a request without a `user-agent` header is sent without one. */
  readonly addsUserAgent?: boolean;
  /** If false, the built-in HTTP/1.1 client omits `connection: keep-alive`, which is the default in HTTP/1.1 anyway. */
  readonly addsKeepAlive?: boolean;
  /** The delays before each retry of a request whose HTTP/2 stream the target has refused. */
  readonly refusalWaitsMs?: readonly number[];
  /**
   * If true, the built-in clients send the `upgrade`, `expect` and `connection` headers unchanged. The body is still
   * sent at once, and a 101 response still fails the request.
   */
  readonly passesHeaders?: boolean;
  /** If true, an HTTP/2 response may have the connection-specific headers of HTTP/1.1, as it may in Go. */
  readonly toleratesHeaders?: boolean;
  /** Says who shares connections: all VUs of the thread, which is the default, one VU, or one iteration. */
  readonly pool?: "shared" | "per-vu" | "per-iteration";
}

/** A cookie store for the sender of the requests. The URL arguments are the URLs that were requested. */
export interface Cookies {
  /** Returns the value of the `cookie` header, or null if there is no cookie to send. */
  headerFor(url: URL): string | null;
  /** Stores the cookies from the values of `set-cookie` headers. */
  store(url: URL, values: readonly string[]): void;
}

/** Adds the credentials that depend on the request, and on the time at which it is sent. */
export interface Signer {
  sign(request: PreparedRequest): PreparedRequest;
  /** Returns the `authorization` that answers the `www-authenticate` values of a 401 response, or null. */
  answer(request: PreparedRequest, challenges: readonly string[]): string | null;
}

/** A request in which all templates have been rendered. */
export interface PreparedRequest {
  readonly method: string;
  /** The scheme, host and port, in the format of URL.origin. */
  readonly origin: string;
  /** The path, including the query string. */
  readonly path: string;
  /** Header names and values alternate in this list. */
  readonly headers: readonly string[];
  /** The HTTP clients send this header last. It is separate from `headers`, so that the encoded `headers` can be cached. */
  readonly traceparent?: string | undefined;
  /** A binary body is not copied, so it must not be modified until the request has ended. */
  readonly body: Body | null;
  /** The timeout covers the time from the call to `send` until the last byte of the response. */
  readonly timeoutMs: number;
  /** If true, the response body is kept for `onSettled`. Otherwise its bytes are counted and discarded. */
  readonly keepBody: boolean;
  /** If true, nothing reads the response body after `onSettled` returns, so the driver may reuse its memory. */
  readonly borrowsBody?: boolean;
  /** If true, the response body may be read much later, and the driver may move it to `Exchange.bodyText`. */
  readonly compactsBody?: boolean;
  /** The same object for all requests of one step. Drivers use it as the key for caching per-step data. */
  readonly step?: object;
  readonly http?: HttpOptions;
  readonly cookies?: Cookies | undefined;
  /** Signs this request and the redirects that follow it, until a redirect leads to another origin. */
  readonly signer?: Signer | undefined;
  /** The run's `tls`, `proxy` and `hosts` settings, if it has any. */
  readonly network?: Network | undefined;
  /** The method of a gRPC call. `body` then holds the request message, as JSON text or as encoded bytes. */
  readonly rpc?: Rpc;
  /** The status check of a gRPC call accepts these codes. */
  readonly expectedCodes?: readonly number[] | undefined;
  /** The settings of a step that is not a plain HTTP request, with all templates rendered. */
  readonly message?: MessageSettings;
  /** The built-in HTTP clients call this when the head of a successful response has arrived. */
  readonly onHead?: (exchange: Exchange) => void;
  /** If set, the built-in HTTP clients pass each chunk of a successful response's body here instead of keeping it. */
  readonly onBody?: (exchange: Exchange, bytes: Buffer, from: number, to: number) => void;
  /** If true, `onHead` and `onBody` get every response, and not only a successful one. */
  readonly streamsAnyStatus?: boolean;
  /** True if a package's own client sends the request. Its bodies are not known, and it can be neither changed nor repeated. */
  readonly isObserved?: boolean;
  /** Called after an HTTP/1.1 response. True means that the target may now close the connection without announcing it. */
  readonly mayCloseSilently?: () => boolean;
}

/** The durations of the phases of opening a connection. */
export interface Setup {
  /**
   * The time before connecting began. It covers name resolution and earlier attempts (redirects, a lost connection).
   */
  readonly blockedMs: number;
  readonly connectingMs: number;
  /** The duration of the TLS handshake, or 0 without TLS. */
  readonly tlsMs: number;
  /** The most that the generator may have added to connecting and the handshake. If absent, all its stalls count. */
  readonly addedMs?: number | undefined;
}

/** An instance of the target, as engine/session/instances.ts knows it. */
export interface ServingInstance {
  readonly name: string;
  /** It is unique among the instances of a scenario in a load thread. */
  readonly index: number;
  readonly isNamedByHeader: boolean;
  /** True if the thread has also reached another instance of the same origin. */
  readonly hasSiblings: boolean;
  recordFailedCheck(exchange: Exchange): void;
}

/**
 * The outcome of a request. Times are monotonic milliseconds (clock.ts). A request first sets up its connection, then
 * sends until `writtenMs`, waits until `firstByteMs` and receives until `endMs`.
 */
export interface Exchange {
  /** The trace id, if the request is traced. The caller sets it, so that a check that fails later can name the trace. */
  traceId?: string | undefined;
  /** The caller also sets who has sent the request, and which instance of the target has served it. */
  actor?: Actor | undefined;
  instance?: ServingInstance | undefined;
  /** The caller sets these when it has counted the request as failed, and one of its checks as its instance's. */
  isFailed?: boolean;
  hasFailedCheck?: boolean;
  /** The request as it was sent, with its cookies and its signature. After redirects, it is the last one. */
  readonly request?: PreparedRequest | undefined;
  /** The response status, or 0 if there was no response. */
  readonly status: number;
  /** The kind of error, or null if a complete response arrived, whatever its status. */
  readonly error: ErrorKind | null;
  /**
   * Returns why the request failed: an errno, a TLS verification error, a gRPC status with its message, an MQTT reason
   * code or the reason phrase of the status. It is called only for a failure, so the text is built only then.
   */
  reason(): string;
  /** The `ErrorDetail.errorCode` of the failure. Only HTTP and WebSocket requests provide it. */
  readonly errorCode?: string | undefined;
  /**
   * Returns the first bytes of the response body, already decompressed, if the body was kept or the status was 400 or
   * above. For a gRPC error it returns the whole status message. Otherwise the result is empty.
   */
  sample(): Buffer;
  /** Returns the names and values of all response headers, alternating. */
  headers?(): readonly string[];
  /** Returns the first line of the response. For HTTP/2 it is like `HTTP/2.0 200`. */
  statusLine?(): string;
  /** The other end of the connection. It is set once an HTTP request has been written. */
  readonly peer?: Peer | null | undefined;
  /** The time at which the driver was called, so any time spent connecting counts as part of the request. */
  readonly startMs: number;
  /**
   * The timings of opening the connection. Null if an open connection was reused. Absent if the driver cannot measure
   * them, in which case no timing phases are recorded.
   */
  readonly setup?: Setup | null | undefined;
  /** The earliest time at which the socket can have taken the last byte of the request, or 0 if it was never written. */
  readonly writtenMs: number;
  /** The latest such time, or 0 if it is not known. */
  readonly sentByMs?: number | undefined;
  /** The latest time at which the first byte of the response can have arrived, or 0 if none did. */
  readonly firstByteMs: number;
  /** The first byte may have arrived up to this much earlier (receive-times.ts). */
  readonly firstByteDoubtMs?: number | undefined;
  /** The most by which a time that was recorded for an event of a stream may be too long. */
  readonly eventDoubtMs?: number | undefined;
  /** The time at which the response ended or the request failed. */
  readonly endMs: number;
  /** It is absent if `endMs` is not the time of a read, as that of a timeout or a close is not. */
  readonly endDoubt?: EndDoubt | undefined;
  /**
   * Byte counts include headers and framing, but not TLS overhead. They cover all attempts if a connection was lost or
   * a redirect was followed.
   */
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Returns a response header by its lower-case name, or null if it is absent. Repeated headers are joined by ", ". */
  header(name: string): string | null;
  /** Returns each value of a response header separately. Not every driver provides this method. */
  values?(name: string): readonly string[];
  /** Returns a trailer field by name. Drivers that do not keep trailers omit this method. */
  trailer?(name: string): string | null;
  /** This is the error code with which the target reset the HTTP/2 stream, if it did. */
  readonly resetCode?: number | undefined;
  /** The response body, which is empty unless the request set `keepBody`. Responses may share it, so nobody may change it. */
  readonly body: Buffer;
  /**
   * If this is set, it has a character for each byte of the body (compact-body.ts), and reading `body` makes a copy. The
   * caller may take it away, which leaves the body empty.
   */
  bodyText?: string | null;
  /** The HTTP clients count the bytes of the response body, whether it is kept or not. */
  readonly bodyBytes?: number;
}

/** Records a driver's own counters and trends. They get the tags of the step whose `Sink` provided this object. */
export interface DriverSeries {
  add(metric: string, amount: number): void;
  observe(metric: string, value: number): void;
  /** Says that the next values are of a request that began at this monotonic time, which a warm-up goes by. */
  requestBegan?(atMs: number): void;
  /** Adds bytes that belong to no request to `data_sent` and `data_received`. */
  traffic(bytesSent: number, bytesReceived: number): void;
}

export interface Sink {
  /** A driver may keep this object after the request has ended, to record unsolicited messages. */
  readonly series?: DriverSeries;
  /** The VU that sends. A VU has its own TCP, UDP and MQTT connections. For HTTP, `HttpOptions.pool` decides that. */
  readonly vu?: number | undefined;
  /** Identifies the run and the scenario that `vu` belongs to. */
  readonly scenarioKey?: string | undefined;
  /** The start of the run in swarm time, and a clock for swarm time. Absent for requests outside a run's load. */
  readonly timing?: { readonly startAtMs: number; readonly clock: { nowMs(): number } } | undefined;
  /** The driver calls this instead of `onSettled` if there was nothing to send. No request is recorded. */
  onSkipped?(): void;
  /** The driver calls this exactly once for a request that was not aborted, possibly before `send` returns. */
  onSettled(exchange: Exchange): void;
  /** Returns true if the exchange's body is a message that the step waits for. */
  matches?(exchange: Exchange): boolean;
  /** Reports an `error` event of a stream, which does not fail the request. */
  onErrorEvent?(reason: string): void;
  /** Returns whether a delayed request, such as one that had to connect first, may still be written. */
  mayBegin(): boolean;
  /** Returns true if the agent has had no lease for so long that another agent may be running this VU. */
  isCutOff?(): boolean;
  /**
   * The driver calls this if `mayBegin` returned false. Nothing was written, the call has ended, and `onSettled` will
   * not be called.
   */
  onDeferred(): void;
  /**
   * If redirects, cookies or a signer are in use, the driver calls this for each request in a chain of redirects,
   * including the last request. `request` includes the cookies that were sent.
   */
  onHop?(request: PreparedRequest, exchange: Exchange): void;
}

export interface Call {
  /** True for a gRPC call that streams, which may stay open for as long as it likes. */
  readonly isStream?: boolean;
  /**
   * A call that may stay open on purpose gives the time since which the target has owed it an answer, or null if it
   * owes none. Any other call has waited since it was sent.
   */
  readonly waitingSinceMs?: number | null | undefined;
  /** An HTTP call says here whether its response has begun, which is all that the target owes an event stream. */
  readonly hasHeaders?: boolean;
  /** This is 0 at first, and changes when headers arrive, when the body moves, and when the target reads an upload. */
  readonly progress?: number;
  /** Ends the request without calling the sink, and returns the exchange so far. An overdue one counts as a timeout. */
  abort(isOverdue?: boolean): Exchange;
}

export interface Driver {
  /**
   * Releases the resources of VUs that have moved to another thread or agent. Drivers without per-VU state omit this.
   */
  forget?(scenarioKey: string, vus: readonly number[]): void;
  /** Closes what a VU has opened for one iteration. */
  endIteration?(scenarioKey: string, vu: number): void;
  /** Sends a request. A caller that has just read the monotonic clock can pass `nowMs` to save another read. */
  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call;
  /** Closes all connections immediately. */
  close(): void;
}
