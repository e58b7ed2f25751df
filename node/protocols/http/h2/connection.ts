// Implements one HTTP/2 connection. It multiplexes requests on streams, and fails or moves the pending requests when it
// closes.

import type { OnReadOpts, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { CLOSED, type ErrorDetail } from "../../../metrics/errors/error-details.ts";
import type { Renewable } from "../../../net/address-book.ts";
import { type Peer, type Endpoint, openingTimeoutOf, peerOf } from "../../../net/socket.ts";
import { WriteBacklog } from "../../../net/write-backlog.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { doubtMs, endResponse, receivedMs } from "../../../timing/receive-times.ts";
import { ConnectTimings } from "../../contract/connect-timings.ts";
import { offerSocket } from "../declined-socket.ts";
import type { ReapableConnection } from "../idle-reaper.ts";
import { type IdleTimeout, IdleTracker } from "../idle-timeout.ts";
import type { Carrier, Http2Call } from "./call.ts";
import { FrameReader } from "./frame-reader.ts";
import {
  CANCEL,
  ENHANCE_YOUR_CALM,
  FLOW_CONTROL_ERROR,
  INITIAL_WINDOW_SIZE,
  NO_ERROR,
  PROTOCOL_ERROR,
  REFUSED_STREAM,
} from "./frames.ts";
import type { FieldList } from "./headers-reader.ts";
import { STREAM_WINDOW_BYTES, MAX_UNREAD_BYTES } from "./limits.ts";
import {
  AWAITING_SETTINGS,
  AWAITING_STREAM,
  errorOfGreeting,
  errorOfSocketError,
  goneAway,
  malformed,
  NO_ALPN,
  NO_STREAM,
  streamReset,
  violation,
} from "./outcome.ts";
import { type ReceiverEvents, Receiver } from "./receiver.ts";
import { Sender } from "./sender.ts";
import { Streams } from "./streams.ts";

/** The connection pool that an HTTP/2 connection belongs to. */
export interface ConnectionOwner {
  readonly endpoint: Endpoint;
  /** The buffer that the socket reads into. */
  readonly readBuffer: Buffer;
  /** The number of concurrent streams to assume for a connection whose SETTINGS have not arrived yet. */
  readonly streams: number;
  /** True if a connection usually carries several requests and should therefore batch their frames into one write. */
  readonly batches: boolean;
  readonly idleTimeout: IdleTimeout;
  /** Creates the socket and starts to connect. */
  open(onread: OnReadOpts): Socket;
  /** Called when the connection may be able to take another request. */
  hasRoom(connection: Connection): void;
  /** Records the target's limit of concurrent streams. Returns that limit or the plan's, whichever is lower. */
  applyStreamLimit(streams: number): number;
  /** Sends the request on another connection, or fails it with `errorDetail` if it has been moved too often. */
  move(call: Http2Call, errorDetail: ErrorDetail): void;
  /** Called when the connection has been closed. */
  forget(connection: Connection): void;
}

export class Connection implements Carrier, ReceiverEvents, ReapableConnection, Renewable {
  /** True once the connection has been closed. It is false while the connection is still being opened. */
  isClosed = false;
  /** True once the target's first SETTINGS frame has arrived. */
  isReady = false;
  /** True while the connection is in its pool's free list. */
  isFree = false;
  /** True if no more streams may be opened on this connection. */
  isRetired = false;
  wasIdle = false;
  bagIndex = -1;
  readonly idle: IdleTracker;
  readonly #owner: ConnectionOwner;
  readonly #isTls: boolean;
  readonly #socket: Socket;
  readonly #sender: Sender;
  readonly #backlog = new WriteBacklog();
  readonly #receiver: Receiver;
  readonly #frames: FrameReader;
  readonly #streams = new Streams();
  /** The requests that have no stream yet, in order. */
  readonly #waiting: Http2Call[] = [];
  readonly #timings: ConnectTimings;
  /** True once the client's connection preface has been sent. */
  #isPrefaceSent = false;
  /** True if the target has declined HTTP/2. The socket's bytes then go to `#nextReader`. */
  #isDeclined = false;
  #nextReader: OnReadOpts["callback"] | null = null;
  #resets = false;
  #peer: Peer | null = null;
  #maxStreams: number;
  /** The time at which the bytes of the most recent read arrived. */
  #readMs = 0;
  /** The request that the current DATA frame belongs to, or null if that request has already ended. */
  #current: Http2Call | null = null;
  #isLast = false;
  /** The error code of the target's GOAWAY frame, or NO_ERROR if there was none. */
  #goawayCode = NO_ERROR;

  constructor(owner: ConnectionOwner, isTls: boolean) {
    this.#owner = owner;
    this.#isTls = isTls;
    this.idle = new IdleTracker(owner.idleTimeout);
    this.#maxStreams = owner.streams;
    this.#receiver = new Receiver(this);
    this.#frames = new FrameReader(this.#receiver);
    const callback = (count: number, bytes: Uint8Array): boolean => {
      this.#read(count, bytes as Buffer);
      return true;
    };
    const socket = owner.open({ buffer: owner.readBuffer, callback });
    this.#socket = socket;
    this.#sender = new Sender(socket, owner.batches, () => this.#receiver.progress());
    this.#timings = new ConnectTimings(socket, isTls, () => this.#sendPreface());
    socket.once("end", () => this.#onLost(CLOSED));
    socket.on("error", (error) => this.#onLost(errorOfSocketError(error)));
    socket.once("close", () => this.#onLost(CLOSED));
  }

  /** The number of requests on this connection, whether they have a stream or are waiting for one. */
  get load(): number {
    return this.#streams.size + this.#waiting.length;
  }

  get hasRoom(): boolean {
    const max = this.isReady ? this.#maxStreams : Math.min(this.#maxStreams, this.#owner.streams);
    // Accept nothing after a request with `connection: close`, because a later request would never get a stream.
    return !this.isClosed && !this.isRetired && this.load < max && this.#waiting.at(-1)?.message.closes !== true;
  }

  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? (this.isReady ? AWAITING_STREAM : AWAITING_SETTINGS);
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  renew(): void {
    this.isRetired = true;
    this.#advance();
  }

  /** Returns false if the connection has been idle for too long, or the target's close has arrived. */
  isUsable(nowMs: number, idleTimeoutMs?: number): boolean {
    return this.idle.isFresh(nowMs, idleTimeoutMs) && !this.idle.findsClosed(this.#socket, nowMs);
  }

  /** Assigns the request to this connection and opens a stream for it as soon as that is allowed. */
  carry(call: Http2Call): void {
    call.carrier = this;
    this.wasIdle = false;
    if (!this.isReady || this.isRetired || this.#streams.size >= this.#maxStreams) return void this.#waiting.push(call);
    this.#begin(call);
    this.#sender.flushSoon();
  }

  /**
   * Cancels a request that timed out or was aborted. After a timeout, the connection takes no more requests if nothing
   * has arrived on it since the request was written.
   */
  abandon(call: Http2Call, isTimeout: boolean): void {
    const at = this.#waiting.indexOf(call);
    if (at >= 0) this.#waiting.splice(at, 1);
    else if (call.place >= 0) {
      this.#sender.reset(call, CANCEL);
      this.#remove(call);
      this.#sender.flushSoon();
      if (isTimeout && this.#readMs < call.writtenMs) this.isRetired = true;
    }
    const isUseless = !this.isReady || this.isRetired || this.#maxStreams === 0;
    if (this.load === 0 && isUseless) this.close();
    else this.#advance();
  }

  /**
   * Closes the connection with GOAWAY, or with a TCP reset (which leaves no port in TIME_WAIT) if the scenario asks for
   * one. Pending requests fail when the socket has closed.
   */
  close(code = NO_ERROR): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.idle.onClosed();
    this.#owner.forget(this);
    if (this.#isDeclined) return;
    if (this.#resets && !this.#isTls) return void this.#socket.resetAndDestroy();
    if (this.#isPrefaceSent) {
      this.#sender.sendGoaway(code);
      this.#sender.flush(true);
    }
    this.#socket.destroy();
  }

  onSetting(id: number, value: number): boolean {
    if (id === INITIAL_WINDOW_SIZE) return this.#sender.setInitialWindow(value, this.#streams.all);
    this.#maxStreams = this.#owner.applyStreamLimit(value);
    return true;
  }

  onSettings(): void {
    this.#sender.acknowledgeSettings();
    this.#watchUnread();
    if (this.isClosed) return;
    if (!this.isReady) this.#ready();
    this.#sender.pump();
    this.#advance();
  }

  onPing(bytes: Buffer, from: number): void {
    this.#sender.acknowledgePing(bytes, from);
    this.#watchUnread();
  }

  onFields(stream: number, list: FieldList, isEnd: boolean, sizeBytes: number): boolean {
    const call = this.#streams.find(stream);
    if (call === null) {
      this.#receiver.overheadBytes += sizeBytes;
      return this.#streams.wasOpened(stream);
    }
    call.bytesReceived += sizeBytes;
    if (call.firstByteMs === 0) call.beginResponse(this.#readMs, doubtMs());
    this.idle.onResponse(Math.max(0, this.#readMs - call.writtenMs));
    const errorDetail = call.onFields(list, isEnd);
    if (errorDetail !== null) this.#failStream(call, errorDetail);
    else if (isEnd) this.#complete(call);
    else if (call.status > 0) this.#receiver.progress();
    return true;
  }

  onBodyFrame(stream: number, isEnd: boolean, sizeBytes: number): boolean {
    const call = (this.#current = this.#streams.find(stream));
    if (call === null) return this.#streams.wasOpened(stream);
    this.#isLast = isEnd;
    call.receiveWindow -= sizeBytes;
    if (call.receiveWindow < 0) return false;
    if (!isEnd) this.#grantWindow(call);
    return true;
  }

  #grantWindow(call: Http2Call): void {
    if (call.receiveWindow >= STREAM_WINDOW_BYTES / 2 || call.duplex?.isPaused === true || call.place < 0) return;
    this.#sender.sendWindowUpdate(call.stream, STREAM_WINDOW_BYTES - call.receiveWindow);
    call.receiveWindow = STREAM_WINDOW_BYTES;
    this.#sender.flushSoon();
  }

  onBody(bytes: Buffer, from: number, to: number): void {
    const call = this.#current;
    if (call === null) return;
    call.bytesReceived += to - from;
    this.#receiver.overheadBytes -= to - from;
    const errorDetail = call.onData(bytes, from, to);
    if (errorDetail === null) this.#receiver.progress();
    else this.#failStream(call, errorDetail);
  }

  onBodyEnd(): void {
    const call = this.#current;
    this.#current = null;
    if (call !== null && this.#isLast) this.#complete(call);
  }

  onReset(stream: number, code: number): boolean {
    const call = this.#streams.find(stream);
    if (call === null) return this.#streams.wasOpened(stream);
    this.#remove(call);
    this.#owner.hasRoom(this);
    const waitMs = code === REFUSED_STREAM ? call.onRefused() : undefined;
    if (waitMs === undefined) {
      call.resetCode = code;
      call.fail(streamReset(code));
    } else setTimeout(() => this.#owner.move(call, streamReset(code)), waitMs).unref();
    this.#advance();
    return true;
  }

  onWindowUpdate(stream: number, bytes: number): boolean {
    const call = stream === 0 ? null : this.#streams.find(stream);
    if (stream !== 0 && call === null) return this.#streams.wasOpened(stream);
    const isValid =
      bytes > 0 &&
      (call === null ? this.#sender.increaseWindow(bytes) : this.#sender.increaseStreamWindow(call, bytes));
    const code = bytes === 0 ? PROTOCOL_ERROR : FLOW_CONTROL_ERROR;
    if (isValid) this.#sender.pump();
    else if (call === null) this.onConnectionError(code);
    else this.#failStream(call, violation(code), code);
    return true;
  }

  /**
   * Handles GOAWAY: the target accepts no new streams and has not processed those after `lastStream` (RFC 9113, 6.8).
   */
  onGoaway(lastStream: number, code: number): void {
    this.isRetired = true;
    this.#goawayCode = code;
    // Mark the idle tracker as closed now, so that the socket's close is not mistaken for an idle timeout. GOAWAY
    // already says which requests were processed.
    if (this.load === 0) this.idle.onLost("reset", this.#readMs);
    this.idle.onClosed();
    const errorDetail = code === NO_ERROR ? NO_STREAM : goneAway(code);
    const unprocessed = [...this.#streams.all].filter(({ stream }) => stream > lastStream);
    for (const call of unprocessed) this.#remove(call);
    const moved = [...unprocessed, ...this.#waiting.splice(0)];
    if (this.load === 0) this.close();
    for (const call of moved) {
      // The target processed some requests, so it is making progress. Do not count earlier moves towards `MAX_MOVES`.
      if (lastStream > 0) call.moves = 0;
      this.#owner.move(call, errorDetail);
    }
  }

  onWindowUsed(bytes: number): void {
    this.#sender.sendWindowUpdate(0, bytes);
  }

  onConnectionError(code: number): void {
    this.close(code);
    this.#onLost(violation(code));
  }

  /** Sends the connection preface once the socket is open. With TLS, ALPN must have selected HTTP/2. */
  #sendPreface(): void {
    if (this.#isTls && (this.#socket as TLSSocket).alpnProtocol !== "h2") return this.#onDeclined();
    this.#isPrefaceSent = true;
    this.idle.onConnected(this.#timings.handshakeMs);
    this.#sender.sendPreface();
    this.#sender.flush();
  }

  /** Fails the requests, so that they fall back to HTTP/1.1, and leaves the socket to that client. */
  #onDeclined(): void {
    const nowMs = monotonicMs();
    for (const call of this.#waiting) call.setup = this.#timings.setupOf(call.startMs, nowMs);
    this.#isDeclined = true;
    const readWith = (callback: OnReadOpts["callback"]): void => void (this.#nextReader = callback);
    const declined = { socket: this.#socket, timings: this.#timings, readWith };
    offerSocket(this.#owner.endpoint, declined, () => this.#onLost(NO_ALPN));
  }

  /** Handles the first SETTINGS frame. Requests beyond the target's stream limit move to other connections. */
  #ready(): void {
    this.isReady = true;
    const surplus = this.#waiting.splice(Math.max(1, this.#maxStreams));
    const readyMs = monotonicMs();
    for (const call of this.#waiting) call.setUp(this.#timings.setupOf(call.startMs, readyMs));
    for (const call of surplus) this.#owner.move(call, NO_STREAM);
  }

  /** Opens streams for as many waiting requests as the stream limit allows. */
  #advance(): void {
    if (!this.isReady) return;
    while (this.#waiting.length > 0 && this.#streams.size < this.#maxStreams && !this.isClosed && !this.isRetired) {
      const call = this.#waiting.shift()!;
      if (!call.isSettled && call.mayBegin()) this.#begin(call);
    }
    if (this.isClosed) return;
    if (this.isRetired) {
      const waiting = this.#waiting.splice(0);
      if (this.load === 0) this.close();
      for (const call of waiting) this.#owner.move(call, NO_STREAM);
    }
    this.#owner.hasRoom(this);
    this.#sender.flushSoon();
  }

  #begin(call: Http2Call): void {
    const { flaw } = call.message;
    if (call.connectsOnly || flaw !== null) {
      if (this.#streams.size === 0) this.idle.onIdle(monotonicMs());
      return flaw === null ? call.succeed(monotonicMs()) : call.fail(flaw);
    }
    const stream = this.#streams.add(call);
    call.peer = this.#peer ??= peerOf(this.#socket, this.#isTls, "HTTP/2.0");
    this.#sender.open(call, stream);
    this.idle.onWritten(call.writtenMs, call.request.http?.idleTimeoutMs);
    if (call.message.closes) {
      this.isRetired = true;
      this.#resets = call.request.http?.close === "rst";
    }
    if (this.#streams.areUsedUp) this.isRetired = true;
    if (call.openBody !== null) call.openBody.readOn = this.#grantWindow.bind(this, call);
    call.duplex?.onOpen(call.openBody!);
  }

  #remove(call: Http2Call): void {
    this.#streams.delete(call);
    if (this.#streams.size === 0) this.idle.onIdle(call.firstByteMs > 0 ? this.#readMs : monotonicMs());
    this.#sender.forget(call);
    if (this.#current === call) this.#current = null;
    // Bytes that belong to no stream are attributed to the next request that ends, so that the totals are complete.
    call.bytesSent += this.#sender.overheadBytes;
    this.#sender.overheadBytes = 0;
    call.bytesReceived += this.#receiver.overheadBytes;
    this.#receiver.overheadBytes = 0;
  }

  /** Finishes a response. The stream is released before `call.succeed`, so that the next request can take its place. */
  #complete(call: Http2Call): void {
    if (!call.isWhole) return this.#failStream(call, malformed("the body is shorter than content-length"));
    this.#receiver.progress();
    if (!call.isWritten) this.#sender.reset(call, NO_ERROR);
    this.#remove(call);
    const isShared = this.#streams.size > 0;
    if (this.isRetired || this.#waiting.length > 0) this.#advance();
    else this.#owner.hasRoom(this);
    call.succeed(this.#readMs, endResponse(isShared));
  }

  /** Fails a malformed or oversized response by resetting its stream. The connection stays open. */
  #failStream(
    call: Http2Call,
    errorDetail: ErrorDetail,
    code = errorDetail.kind === "protocol" ? PROTOCOL_ERROR : CANCEL,
  ): void {
    this.#sender.reset(call, code);
    this.#remove(call);
    this.#advance();
    call.fail(errorDetail);
  }

  #read(count: number, bytes: Buffer): void {
    if (this.isClosed) return void this.#nextReader?.(count, bytes);
    this.#readMs = receivedMs();
    const foreign = this.isReady ? null : errorOfGreeting(bytes.subarray(0, count));
    if (foreign !== null) return this.#onLost(foreign);
    this.#sender.isReading = true;
    this.#frames.read(bytes, 0, count);
    this.#sender.isReading = false;
    this.#sender.flush();
    // A target that sends without reading keeps the connection in use, while headers and window updates add up.
    const unread = this.#backlog.errorAt(this.#sender.unreadBytes);
    if (unread !== null) this.#onLost(unread);
  }

  /** Closes the connection if the target keeps sending PING or SETTINGS but does not read the acknowledgements. */
  #watchUnread(): void {
    if (this.#sender.unreadBytes > MAX_UNREAD_BYTES) this.onConnectionError(ENHANCE_YOUR_CALM);
  }

  /** Handles the loss of the connection: open streams fail, and waiting requests fail or move to another connection. */
  #onLost(cause: ErrorDetail): void {
    const isExplained = cause.kind === "reset" && this.#goawayCode !== NO_ERROR;
    const lost = this.idle.errorOnLost(isExplained ? goneAway(this.#goawayCode) : cause, monotonicMs());
    this.close();
    const waiting = this.#waiting.splice(0);
    const open = [...this.#streams.all];
    for (const call of open) this.#remove(call);
    // Do not retry written requests: the target may have processed them, and would see more requests than we report.
    for (const call of open) call.fail(lost);
    for (const call of waiting) {
      if (this.isReady) this.#owner.move(call, lost.kind === "idle_close" ? CLOSED : lost);
      else call.fail(lost);
    }
  }
}
