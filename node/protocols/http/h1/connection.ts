// Implements one HTTP/1.1 connection. It writes requests in order, reads their responses, and fails or retries the
// pending requests when it closes.

import type { OnReadOpts, Socket } from "node:net";
import {
  CLOSED,
  type ErrorDetail,
  isTlsAlert,
  PLAIN_TO_TLS,
  TIMED_OUT,
} from "../../../metrics/errors/error-details.ts";
import { errorOf } from "../../../metrics/errors/outcome.ts";
import type { Renewable } from "../../../net/address-book.ts";
import { type Peer, type Endpoint, isClosedByTarget, openingTimeoutOf, peerOf } from "../../../net/socket.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { doubtMs, type EndDoubt, endResponse, receivedMs, takenBytesOf } from "../../../timing/receive-times.ts";
import { watchWrite } from "../../../timing/turns.ts";
import { ConnectTimings } from "../../contract/connect-timings.ts";
import { writePieces } from "../../contract/request-body.ts";
import { takeSocket } from "../declined-socket.ts";
import type { ReapableConnection } from "../idle-reaper.ts";
import { type IdleTimeout, IdleTracker } from "../idle-timeout.ts";
import type { Carrier, Http1Call } from "./call.ts";
import { readAfterFailedWrite } from "./early-response.ts";
import { BEHIND_FAILED, malformed, UNSOLICITED } from "./error-details.ts";
import type { HeadCache } from "./head-cache.ts";
import { BIG_REQUEST_BYTES, FINISH_UPLOAD_MS, SILENT_CLOSE_MS, MAX_UNREAD_BYTES } from "./limits.ts";
import { ResponseParser } from "./parser.ts";

/** The connection pool that an HTTP/1.1 connection belongs to. */
export interface ConnectionOwner {
  readonly endpoint: Endpoint;
  /** The buffer that the socket reads into. */
  readonly readBuffer: Buffer;
  /** All connections to the same origin share this cache. */
  readonly headCache: HeadCache;
  readonly idleTimeout: IdleTimeout;
  /** Creates the socket and starts to connect. */
  open(onread: OnReadOpts): Socket;
  /** Called when the connection can take another request. */
  hasRoom(connection: Connection): void;
  /** Retries a request that the target ignored because it was pipelined behind a `connection: close` response. */
  retry(call: Http1Call): void;
  /** Called when the connection has been closed. */
  forget(connection: Connection): void;
}

interface Finishing {
  readonly call: Http1Call;
  readonly endMs: number;
  readonly endDoubt: EndDoubt | undefined;
  readonly timer: NodeJS.Timeout;
}

export class Connection implements Carrier, ReapableConnection, Renewable {
  /** True once the connection has been closed. It is false while the connection is still being opened. */
  isClosed = false;
  /** True if the connection takes no more requests, because `renew` was called or a response may never arrive. */
  isRetired = false;
  /** True once the socket is connected and any TLS handshake is complete. */
  isReady = false;
  /** True while the connection is in its pool's free list. */
  isFree = false;
  /** True if no other request may be pipelined behind the connection's current request. */
  isExclusive = false;
  wasIdle = false;
  bagIndex = -1;
  readonly idle: IdleTracker;
  readonly #owner: ConnectionOwner;
  readonly #isTls: boolean;
  readonly #socket: Socket;
  readonly #parser: ResponseParser;
  /** The requests that are waiting for the connection to open or for their response, in order. */
  readonly #calls: Http1Call[] = [];
  readonly #timings: ConnectTimings;
  #isReadingResponse = false;
  #isCorked = false;
  #hasUploaded = false;
  /** True while the connection stays unused to show whether the target closes it. */
  #isWatched = false;
  /** The error of a failed upload. It is reported only if no response is left to read. */
  #writeError: ErrorDetail | null = null;
  /** The request that has already had its response, but is still being written. */
  #finishing: Finishing | null = null;
  #peer: Peer | null = null;

  constructor(owner: ConnectionOwner, isTls: boolean) {
    this.#owner = owner;
    this.#isTls = isTls;
    this.idle = new IdleTracker(owner.idleTimeout);
    this.#parser = new ResponseParser(owner.headCache);
    const callback = (count: number, bytes: Uint8Array): boolean => {
      this.#read(count, bytes as Buffer);
      return true;
    };
    const declined = takeSocket(owner.endpoint);
    const socket = declined?.socket ?? owner.open({ buffer: owner.readBuffer, callback });
    this.#socket = socket;
    this.#timings = declined?.timings ?? new ConnectTimings(socket, isTls, () => this.#ready());
    if (declined !== null) {
      declined.readWith(callback);
      process.nextTick(() => this.#ready());
    }
    socket.once("end", () => this.#end());
    socket.on("error", (error) => this.#onLost(errorOf(error)));
    socket.once("close", () => this.#onLost(CLOSED));
  }

  get load(): number {
    return this.#calls.length;
  }

  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? TIMED_OUT.queued;
  }

  get isFinishing(): boolean {
    return this.#finishing !== null;
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  renew(): void {
    this.isRetired = true;
    if (this.#calls.length === 0) this.close();
  }

  /** Returns true if a request can be written to the connection, as far as the client can know. */
  isUsable(nowMs: number, idleTimeoutMs?: number): boolean {
    if (this.isClosed || this.isRetired || !this.idle.isFresh(nowMs, idleTimeoutMs)) return false;
    return !this.idle.findsClosed(this.#socket, nowMs);
  }

  /** Assigns the request to this connection and writes it as soon as the connection is open. */
  carry(call: Http1Call, batches: boolean): void {
    call.carrier = this;
    this.wasIdle = false;
    this.#calls.push(call);
    if (!this.isReady) return;
    if (batches && !this.#isCorked) this.#cork();
    this.#write(call);
  }

  /**
   * Gives up a request that timed out or was aborted. The connection is closed, unless other requests on it still await
   * responses. In that case the abandoned request's response is read and discarded.
   */
  abandon(call: Http1Call): void {
    let isInFront = true;
    for (const other of this.#calls) {
      if (other === call) isInFront = false;
      else if (!other.isSettled) {
        if (!isInFront) this.isRetired = true;
        return;
      }
    }
    this.#calls.length = 0;
    this.#isReadingResponse = false;
    this.close();
    this.#finishUpload();
  }

  /** Closes the connection and fails pending requests. If `resets` is true, sends a TCP reset to avoid TIME_WAIT. */
  close(resets = false): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.idle.onClosed();
    this.#owner.forget(this);
    if (resets && !this.#isTls) this.#socket.resetAndDestroy();
    else this.#socket.destroy();
  }

  /** Writes the waiting requests once the socket is open. Requests added during the loop are written after them. */
  #ready(): void {
    const nowMs = monotonicMs();
    this.idle.onConnected(this.#timings.handshakeMs);
    let i = 0;
    while (i < this.#calls.length && !this.isClosed) {
      const call = this.#calls[i]!;
      if (call.isSettled || !call.mayBegin()) {
        const at = this.#calls.indexOf(call);
        if (at >= 0) this.#calls.splice(at, 1);
        continue;
      }
      call.setUp(this.#timings.setupOf(call.startMs, nowMs));
      this.#write(call);
      i++;
    }
    this.isReady = true;
    if (this.#calls.length === 0) this.idle.onIdle(nowMs);
    if (!this.isClosed) this.#owner.hasRoom(this);
  }

  takenBytes(): number {
    return takenBytesOf(this.#socket);
  }

  #write(call: Http1Call): void {
    const { head, body, sizeBytes } = call.message;
    const socket = this.#socket;
    const isBig = sizeBytes > BIG_REQUEST_BYTES;
    const written = isBig ? () => this.#written(call) : undefined;
    if (isBig && !this.#hasUploaded) readAfterFailedWrite(socket, (error) => (this.#writeError = errorOf(error)));
    this.#hasUploaded ||= isBig;
    call.bytesSent += sizeBytes;
    call.peer = this.#peer ??= peerOf(socket, this.#isTls, "HTTP/1.1");
    // TLS holds a write back until the handshake's last message, or the write before it, has left.
    const leavesAtOnce = !isBig && !this.#isCorked && socket.writableLength === 0 && (this.isReady || !this.#isTls);
    call.beginWrite();
    if (body !== null) {
      socket.cork();
      socket.write(head as string, "latin1");
      writePieces(socket, body, written);
      socket.uncork();
    } else if (typeof head === "string") socket.write(head, "latin1", written);
    else socket.write(head, written);
    call.isWritten = !isBig;
    if (leavesAtOnce) call.endWrite();
    else if (isBig) watchWrite(socket);
    this.idle.onWritten(call.writtenMs, call.request.http?.idleTimeoutMs);
  }

  #written(call: Http1Call): void {
    call.isWritten = true;
    call.endLongWrite();
    this.#finishUpload();
  }

  /** Reports an early response once nothing more of its request is sent, because the caller may then change the body. */
  #finishUpload(): void {
    if (this.#finishing === null) return;
    const { call, endMs, endDoubt, timer } = this.#finishing;
    clearTimeout(timer);
    this.#finishing = null;
    if (!this.isClosed) this.#owner.hasRoom(this);
    call.succeed(endMs, endDoubt);
  }

  /** Corks the socket, so that all requests of the current tick go out in one write. */
  #cork(): void {
    this.#isCorked = true;
    this.#socket.cork();
    process.nextTick(() => {
      this.#isCorked = false;
      this.#socket.uncork();
    });
  }

  #read(count: number, bytes: Buffer): void {
    const nowMs = receivedMs();
    let at = 0;
    while (at < count) {
      if (this.isClosed) return;
      const call = this.#calls[0];
      // The target sent unsolicited data, which must not be mistaken for the response to the next request.
      if (call === undefined || call.writtenMs === 0) return this.#onLost(UNSOLICITED);
      if (!this.#isReadingResponse) this.#begin(call, nowMs);
      call.bytesReceived += count - at;
      at = this.#parser.parse(bytes, at, count);
      call.bytesReceived -= count - at;
      const { parseError } = this.#parser;
      if (parseError !== null) return this.#onLost(isTlsAlert(bytes) ? PLAIN_TO_TLS : malformed(parseError, bytes));
      if (this.#parser.isRefused) return this.#onLost(call.sizeError);
      if (this.#parser.isEnd) this.#complete(call, nowMs, at < count);
    }
  }

  #begin(call: Http1Call, nowMs: number): void {
    this.#isReadingResponse = true;
    call.beginResponse(nowMs, doubtMs());
    this.idle.onResponse(Math.max(0, nowMs - call.writtenMs));
    this.#parser.begin(call, call.request.method);
  }

  /** Finishes a response. The connection is released before `call.succeed`, so that the next request can reuse it. */
  #complete(call: Http1Call, nowMs: number, isMore: boolean): void {
    const { persists, keepAliveSeconds } = this.#parser;
    const endDoubt = endResponse(isMore);
    this.#isReadingResponse = false;
    // Unlike `shift`, `pop` is compiled inline and keeps the array's memory for the next request.
    if (this.#calls.length === 1) this.#calls.pop();
    else this.#calls.shift();
    if (this.#calls.length === 0) this.idle.onIdle(nowMs, keepAliveSeconds);
    // A target that refuses an upload does not want the rest of it (RFC 9112, 9.5).
    const stopsUpload = !call.isWritten && (!this.isExclusive || call.status >= 300);
    // A small request counts as written at once, so those to a target that answers without reading would add up.
    const isUnread = call.isWritten && this.#calls.length === 0 && this.#socket.writableLength > MAX_UNREAD_BYTES;
    const isOver =
      !persists ||
      isUnread ||
      call.message.closes ||
      stopsUpload ||
      ((isMore || this.isRetired) && this.#calls.length === 0);
    if (isOver) {
      const isAnnounced = this.#parser.saysClose || call.message.closes;
      this.close(call.request.http?.close === "rst");
      this.#failOrRetryPending(BEHIND_FAILED, isAnnounced);
    } else if (call.isWritten) {
      if (call.request.mayCloseSilently?.() === true) this.#releaseAfterStream();
      else this.#owner.hasRoom(this);
    } else {
      const timer = setTimeout(() => this.abandon(call), FINISH_UPLOAD_MS);
      this.#finishing = { call, endMs: nowMs, endDoubt, timer };
      return;
    }
    call.succeed(nowMs, endDoubt);
  }

  /**
   * llama.cpp closes a connection just after a stream, although it has announced keep-alive. A POST that crosses this close
   * fails and may not be repeated, so such connections are reused only once one of them has been seen to stay open.
   */
  #releaseAfterStream(): void {
    const target = this.#owner.idleTimeout;
    if (target.afterStream === "keeps") return this.#owner.hasRoom(this);
    if (target.afterStream !== "unknown") return this.close();
    target.afterStream = "watching";
    this.#isWatched = true;
    setTimeout(() => {
      this.#isWatched = false;
      if (target.afterStream === "closes") return;
      const isOpen = !this.isClosed && !isClosedByTarget(this.#socket, true);
      target.afterStream = isOpen ? "keeps" : "unknown";
      if (isOpen) this.#owner.hasRoom(this);
      else this.close();
    }, SILENT_CLOSE_MS).unref();
  }

  /** Handles the target's FIN. This completes a response of unknown length, and fails any other response. */
  #end(): void {
    const [call] = this.#calls;
    if (this.isClosed || call === undefined || !this.#isReadingResponse || !this.#parser.close())
      return this.#onLost(this.#writeError ?? CLOSED);
    this.#complete(call, monotonicMs(), false);
  }

  /** Handles the loss of the connection by failing the response in progress and all requests behind it. */
  #onLost(cause: ErrorDetail): void {
    if (this.#isWatched && !this.isClosed) this.#owner.idleTimeout.afterStream = "closes";
    const errorDetail = this.idle.errorOnLost(cause, monotonicMs());
    const hadResponseStarted = this.#isReadingResponse;
    this.#isReadingResponse = false;
    this.close();
    this.#finishUpload();
    if (hadResponseStarted) this.#calls.shift()?.fail(errorDetail);
    this.#failOrRetryPending(hadResponseStarted ? BEHIND_FAILED : errorDetail, false);
  }

  /**
   * Fails or retries the remaining requests. A written request is normally not sent again: the target may have
   * processed it, and would then see more requests than are reported. The exception is an idempotent request behind a
   * `connection: close` response, which the target must not process (RFC 9112, 9.6).
   */
  #failOrRetryPending(errorDetail: ErrorDetail, isUnread: boolean): void {
    for (const call of this.#calls.splice(0)) {
      const mayRetry = isUnread && call.isIdempotent && !call.isRetry && call.writtenMs > 0;
      if (mayRetry && !call.isSettled) this.#owner.retry(call);
      else call.fail(errorDetail);
    }
  }
}
