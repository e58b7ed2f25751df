// Records an HTTP request that a package sends with a client of its own. It goes through the VU's session as any other,
// but its driver sends nothing, and only reports what that client does. Its times are those at which the thread read.

import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { closedDuring, type ErrorDetail } from "../../metrics/errors/error-details.ts";
import { errorOf, RequestError } from "../../metrics/errors/outcome.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { type Peer, peerOf } from "../../net/socket.ts";
import type { Call, Exchange, PreparedRequest, Setup, Sink } from "../../protocols/contract/driver.ts";
import { extendedStart, FIRST_SAMPLED_STATUS, reasonOfStatus, sampleOf } from "../../protocols/http/response-text.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Caller } from "../session/call.ts";
import { ObservedBody } from "./observed-body.ts";
import { cancellationOf, Delivery, isEndless, Pace } from "./open-responses.ts";
import type { RequestSender } from "./owners.ts";
import { currentOwner, linkOf } from "./sockets.ts";

const NO_BODY = Buffer.alloc(0);
/** A client takes at least this much of a body that nobody reads. Beyond that, it may have stopped reading by itself. */
const MIN_BUFFERED_BYTES = 16 * 1024;
const COUNTED = Symbol("counted bytes");

export class ObservedRequest implements Caller, Call, Exchange {
  readonly driver = this;
  readonly body = NO_BODY;
  status = 0;
  error: ErrorKind | null = null;
  errorCode: string | undefined;
  startMs = monotonicMs();
  setup: Setup | null = null;
  peer: Peer | null = null;
  writtenMs = 0;
  firstByteMs = 0;
  endMs = 0;
  bytesSent = 0;
  bytesReceived = 0;
  bodyBytes = 0;
  readonly #delivery = new Delivery();
  readonly #pace = new Pace();
  #sender: RequestSender | null = null;
  /** Null if the client shows no stream, as undici does to a handler of the package's own. */
  #stream: ObservedBody | null = null;
  #hasReturned = false;
  #release: (() => void) | null = null;
  #sink: Sink | null = null;
  #onRecorded: ((exchange: Exchange) => void) | undefined;
  #socket: Socket | null = null;
  #assignedMs = 0;
  #statusLine = "";
  #headers: readonly string[] = [];
  #start: Buffer = NO_BODY;
  #reason: string | null = null;

  /** `headers` has names and values in turn. They are shown by `loadswarm debug`, and tell which texts to mask. */
  constructor(method: string, url: URL, headers: readonly string[]) {
    const owner = currentOwner();
    const path = url.pathname + url.search;
    const request = {
      method,
      origin: url.origin,
      path,
      headers,
      body: null,
      timeoutMs: 0,
      keepBody: false,
      isObserved: true,
    };
    // Its socket waits for the lease too, and that wait is no part of the request.
    owner.connections!.whenAllowed(() => {
      if (this.endMs > 0) return;
      const sender = (this.#sender = owner.sender()!);
      const { operation, onRecorded } = sender.endpointOf(method, url);
      this.#onRecorded = onRecorded;
      sender.session.send(operation, request, this, monotonicMs());
    });
  }

  get waitingSinceMs(): number | null {
    return this.isStream || this.#mayBeUnread ? null : this.startMs;
  }

  get progress(): number {
    return this.status + this.bodyBytes;
  }

  get isStream(): boolean {
    return this.status > 0 && isEndless(this);
  }

  get #mayBeUnread(): boolean {
    if (this.bodyBytes < MIN_BUFFERED_BYTES || this.isStream) return false;
    return this.#stream === null || !(this.#hasReturned || this.#stream.isAwaited);
  }

  send(_request: PreparedRequest, sink: Sink, nowMs = monotonicMs()): Call {
    this.startMs = nowMs;
    if (this.endMs > 0) sink.onSkipped!();
    else this.#sink = sink;
    return this;
  }

  /** The client goes on, because a package may need the answer for its other VUs. */
  abort(): Exchange {
    this.#sink = null;
    this.#end(null);
    return this;
  }

  onDone(_endMs: number, exchange?: Exchange): void {
    if (exchange !== undefined) this.#onRecorded?.(exchange);
  }

  onCapture(): void {}

  onCutShort(): void {}

  /** The client has chosen a socket, which may still be connecting. */
  onSocket(socket: Socket): void {
    this.#socket = socket;
    this.#assignedMs = monotonicMs();
  }

  onWritten(): void {
    if (this.endMs === 0) this.writtenMs = monotonicMs();
  }

  onHead(protocol: Peer["protocol"], status: number, headers: readonly string[]): void {
    if (this.endMs > 0) return;
    this.firstByteMs = monotonicMs();
    this.status = status;
    this.#statusLine = `${protocol} ${status}`;
    this.#headers = headers;
    this.#delivery.begin();
    if (this.#sink !== null && !this.isStream) this.#release = this.#sender!.hold(() => this.#onReturned());
    // A proxy's agent may supply a socket that is none of Node's.
    if (linkOf(this.#socket) !== undefined) this.peer = peerOf(this.#socket!, "getCipher" in this.#socket!, protocol);
  }

  /** The client will read the body from this stream. With `reports`, the stream also tells what arrives. */
  watch(stream: Readable, reports: boolean): void {
    this.#stream = new ObservedBody(stream, (chunk) => {
      if (!reports) return;
      if (chunk !== null) this.onBody(chunk);
      else if (!stream.destroyed && this.status > 0) this.onComplete();
    });
    if (this.#hasReturned) this.#stream.readAhead();
  }

  onBody(chunk: Buffer): void {
    this.bodyBytes += chunk.length;
    this.#pace.addPiece();
    this.#delivery.begin();
    this.#releaseIfStuck();
    if (this.status >= FIRST_SAMPLED_STATUS) this.#start = extendedStart(this.#start, chunk, 0, chunk.length);
  }

  onComplete(): void {
    this.#end(null);
  }

  onError(error: unknown): void {
    const cause: unknown = Object(error).cause;
    this.#end(cause instanceof RequestError ? cause : errorOf(error));
  }

  /** The connection has ended before the response. */
  onClosed(): void {
    this.#end(closedDuring({ writtenMs: this.#readyMs(), firstByteMs: this.firstByteMs }, false));
  }

  onCancelled(reason: unknown): void {
    const wasWaiting = !this.#delivery.isUnderWay && (this.#stream?.isAwaited ?? true);
    this.#end(cancellationOf(this, reason, wasWaiting, this.#pace));
  }

  reason(): string {
    return this.#reason ?? reasonOfStatus(this.status, this.#start);
  }

  sample(): Buffer {
    return sampleOf(this.#start, this);
  }

  statusLine(): string {
    return this.#statusLine;
  }

  headers(): readonly string[] {
    return this.#headers;
  }

  values(name: string): string[] {
    return this.#headers.filter((_, i, all) => i % 2 === 1 && all[i - 1]!.toLowerCase() === name);
  }

  header(name: string): string | null {
    const values = this.values(name);
    return values.length === 0 ? null : values.join(", ");
  }

  /** A test that only wants the status would never let a large body end. */
  #onReturned(): void {
    this.#hasReturned = true;
    this.#stream?.readAhead();
    this.#releaseIfStuck();
  }

  /** Without a stream, nothing can make a client go on that has stopped reading, so the iteration must not wait for it. */
  #releaseIfStuck(): void {
    if (this.#hasReturned && this.#mayBeUnread) this.#release?.();
  }

  #end(error: ErrorDetail | null): void {
    if (this.endMs > 0) return;
    this.endMs = monotonicMs();
    this.error = error?.kind ?? null;
    this.errorCode = error?.errorCode;
    this.#reason = error?.reason ?? null;
    this.#setPhases();
    if (this.#socket !== null) this.#takeBytes(this.#socket);
    this.#sink?.onSettled(this);
    this.#release?.();
  }

  /** Returns when the request had an open connection, or 0 if it never had one. */
  #readyMs(): number {
    const link = linkOf(this.#socket);
    if (link !== undefined && link.connectedMs === 0) return 0;
    return this.#assignedMs && Math.max(this.startMs, this.#assignedMs, link?.connectedMs ?? 0, link?.securedMs ?? 0);
  }

  #setPhases(): void {
    const untilMs = this.firstByteMs || this.endMs;
    const readyMs = Math.min(untilMs, this.#readyMs() || (this.status > 0 ? this.startMs : 0));
    this.writtenMs = readyMs && Math.min(untilMs, Math.max(readyMs, this.writtenMs));
    if (readyMs === 0) return;
    const { resolvedMs = 0, connectedMs = 0, securedMs = 0 } = linkOf(this.#socket) ?? {};
    const between = (fromMs: number, toMs: number): number => Math.max(0, toMs - Math.max(this.startMs, fromMs));
    const [connectingMs, tlsMs] = [between(resolvedMs, connectedMs), between(connectedMs, securedMs)];
    this.setup = { blockedMs: Math.max(0, readyMs - this.startMs - connectingMs - tlsMs), connectingMs, tlsMs };
  }

  /** The requests of an HTTP/2 connection overlap, so each takes the bytes that no earlier one has. The sums are exact. */
  #takeBytes(socket: Socket): void {
    const counted: [sent: number, received: number] = Reflect.get(socket, COUNTED) ?? [0, 0];
    const now = [this.writtenMs > 0 ? (socket.bytesWritten ?? 0) : 0, socket.bytesRead ?? 0] as const;
    this.bytesSent = Math.max(0, now[0] - counted[0]);
    this.bytesReceived = Math.max(0, now[1] - counted[1]);
    Reflect.set(socket, COUNTED, [counted[0] + this.bytesSent, counted[1] + this.bytesReceived]);
  }
}
