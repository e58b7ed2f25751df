// Defines the base class of an in-flight request in any protocol. It holds the timings, enforces the timeout and size
// limits, and notifies the caller's `Sink` when the request ends.

import { MAX_KEPT_BODY_BYTES } from "../../budget/limits.ts";
import { CLOSED, closedDuring, type ErrorDetail, HELD_BACK, TIMED_OUT } from "../../metrics/errors/error-details.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import type { Peer } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Deadlines, Expiring, Queue } from "../../timing/deadlines.ts";
import { type EndDoubt, endResponse, receivedMs, sentByMs } from "../../timing/receive-times.ts";
import { hasStalledSince, MIN_STALL_MS, noteWork, stalledBetween } from "../../timing/stalls.ts";
import { beforeEventMs } from "../../timing/turns.ts";
import type { Call, Exchange, PreparedRequest, Setup, Sink } from "../contract/driver.ts";
import { KeptBody, sizeErrorOf } from "./body.ts";
import { extendedStart, FIRST_SAMPLED_STATUS, reasonOfStatus, sampleOf } from "./response-text.ts";

/** The kernel of a frozen target still takes the start of an upload, so only what moves after this time is a sign of life. */
const UPLOAD_BUFFERED_MS = 1000;

const NO_BODY = Buffer.alloc(0);

export abstract class HttpCall implements Call, Exchange, Expiring {
  status = 0;
  error: ErrorKind | null = null;
  readonly startMs: number;
  setup: Setup | null | undefined = null;
  peer: Peer | null = null;
  writtenMs = 0;
  sentByMs = 0;
  firstByteMs = 0;
  firstByteDoubtMs = 0;
  endMs = 0;
  endDoubt: EndDoubt | undefined = undefined;
  bytesSent = 0;
  traceId: string | undefined = undefined;
  actor: Exchange["actor"] = undefined;
  instance: Exchange["instance"] = undefined;
  isFailed = false;
  bytesReceived = 0;
  bodyBytes = 0;
  bodyText: string | null = null;
  before: Expiring | null = null;
  after: Expiring | null = null;
  readonly request: PreparedRequest;
  /** True if the request is being retried because the target reported that it did not process the first attempt. */
  isRetry = false;
  #isSettled = false;
  /** The part of an upload that the target's machine has taken without the target. */
  #bufferedBytes = 0;
  #body: KeptBody | null = null;
  /** The first bytes of an error response. They are saved for the failure report even if the body is discarded. */
  #start: Buffer = NO_BODY;
  #errorDetail: ErrorDetail | null = null;
  readonly #sink: Sink;
  readonly #deadline: Queue;

  constructor(request: PreparedRequest, sink: Sink, deadlines: Deadlines, startMs = monotonicMs()) {
    this.startMs = startMs;
    this.request = request;
    this.#sink = sink;
    this.#deadline = deadlines.add(this, request.timeoutMs);
  }

  get isSettled(): boolean {
    return this.#isSettled;
  }

  get hasHeaders(): boolean {
    return this.status > 0;
  }

  get progress(): number {
    if (this.status > 0) return this.status + this.bodyBytes;
    if (this.request.body === null || monotonicMs() - this.startMs < UPLOAD_BUFFERED_MS) return 0;
    const takenBytes = this.takenBytes();
    if (this.#bufferedBytes === 0) this.#bufferedBytes = takenBytes;
    // The sign keeps the number apart from those of the response.
    return this.#bufferedBytes - takenBytes;
  }

  /** Returns a number that grows while the target takes the request's body, or 0 if that is not known. */
  protected takenBytes(): number {
    return this.bytesSent;
  }

  get body(): Buffer {
    if (this.bodyText !== null) return Buffer.from(this.bodyText, "latin1");
    return this.#body === null ? NO_BODY : this.#body.bytes();
  }

  /** The error to report when the response has exceeded a size limit. */
  get sizeError(): ErrorDetail {
    return sizeErrorOf(this.#body);
  }

  get errorCode(): string | undefined {
    return this.#errorDetail?.errorCode;
  }

  reason(): string {
    return this.#errorDetail?.reason ?? reasonOfStatus(this.status, this.#body === null ? this.#start : this.body);
  }

  sample(): Buffer {
    return sampleOf(this.#body === null ? this.#start : this.body, this);
  }

  header(name: string): string | null {
    const values = this.values(name);
    return values.length > 1 ? values.join(", ") : (values[0] ?? null);
  }

  abstract values(name: string): readonly string[];

  /** Asks the caller's `Sink` whether the request may be written now. If not, ends the call and returns false. */
  mayBegin(): boolean {
    if (this.#sink.mayBegin()) return true;
    // Fail a retry instead of deferring it, because deferring tells the caller that nothing was written.
    if (this.isRetry) this.fail(HELD_BACK);
    else if (this.settle(null)) this.#sink.onDeferred();
    return false;
  }

  /** Records the time spent waiting for a free connection, then returns the result of `mayBegin`. */
  resumeAfterWait(): boolean {
    this.setUp({ blockedMs: monotonicMs() - this.startMs, connectingMs: 0, tlsMs: 0 });
    return this.mayBegin();
  }

  /** A retry keeps the setup of its first attempt, or k6's duration would leave that attempt out. */
  setUp(setup: Setup): void {
    if (!this.isRetry) this.setup = setup;
  }

  /** Call this before a write. After it, the target may already be at work, and the thread may have lost its core. */
  beginWrite(): void {
    this.writtenMs = monotonicMs();
    this.sentByMs = 0;
  }

  /** Call this once the socket is known to have taken the whole request. */
  endWrite(nowMs = monotonicMs()): void {
    this.sentByMs = nowMs;
    if (nowMs - this.startMs >= MIN_STALL_MS) noteWork(nowMs);
  }

  /** Call this from the callback of a write that the socket may have taken long after `beginWrite`. */
  endLongWrite(): void {
    if (this.firstByteMs > 0 || this.#isSettled) return;
    this.sentByMs = monotonicMs();
    this.writtenMs = Math.max(this.writtenMs, beforeEventMs(this.sentByMs));
  }

  /** Call this for the read that has the first byte of the response. */
  beginResponse(latestMs: number, doubtMs: number): void {
    this.firstByteMs = latestMs;
    this.firstByteDoubtMs = Math.max(0, Math.min(doubtMs, latestMs - Math.max(this.startMs, this.writtenMs)));
    if (!hasStalledSince(this.writtenMs)) return;
    this.sentByMs = Math.min(this.sentByMs || latestMs, latestMs);
    // A stall that came after the request had left has added nothing, and the kernel can tell roughly when that was.
    if (stalledBetween(this.writtenMs, this.sentByMs) >= MIN_STALL_MS)
      this.sentByMs = Math.min(this.sentByMs, sentByMs());
  }

  /** Ends the call successfully once the complete response has arrived. `endDoubt` is that of the read that gave `endMs`. */
  succeed(endMs: number, endDoubt?: EndDoubt): void {
    // A stalled thread reads before it looks for timeouts, so it can find a response that came too late.
    const isLate = endDoubt?.isOfKernel === true && endMs - endDoubt.lateMs - this.startMs > this.request.timeoutMs;
    if (isLate) return this.fail(TIMED_OUT.waiting);
    if (!this.settle(null, endMs, endDoubt)) return;
    this.#body?.complete();
    if (this.request.compactsBody === true) this.bodyText = this.#body?.compact() ?? null;
    this.#sink.onSettled(this);
    // Do not recycle a redirect's body, because the failure report quotes it if following the redirect fails.
    if (this.request.borrowsBody === true && this.status < 300) this.#body?.recycle();
  }

  fail(errorDetail: ErrorDetail): void {
    if (!this.settle(errorDetail.kind, receivedMs(), endResponse())) return;
    this.#errorDetail = errorDetail === CLOSED ? closedDuring(this, (this.setup?.connectingMs ?? 0) > 0) : errorDetail;
    this.#sink.onSettled(this);
  }

  abstract expire(): void;

  abstract abort(): Exchange;

  /** Takes a piece of the response body. Returns false if the response exceeds a size limit. */
  protected acceptBody(bytes: Buffer, from: number, to: number): boolean {
    this.bodyBytes += to - from;
    const { onBody } = this.request;
    if (onBody !== undefined && this.isStreamed) {
      if (this.status >= FIRST_SAMPLED_STATUS) this.#start = extendedStart(this.#start, bytes, from, to);
      onBody(this, bytes, from, to);
      return true;
    }
    if (this.request.keepBody) {
      this.#body ??= new KeptBody(this.request.borrowsBody === true || this.request.compactsBody === true);
      if (!this.#body.append(bytes, from, to)) return false;
    } else if (this.status >= FIRST_SAMPLED_STATUS) this.#start = extendedStart(this.#start, bytes, from, to);
    return true;
  }

  /** True if the request's `onHead` and `onBody` are meant for a response with this status. */
  protected get isStreamed(): boolean {
    return this.status < 300 || this.request.streamsAnyStatus === true;
  }

  /** The size limit for the response body. A body that is discarded has no size limit, only the request's timeout. */
  protected get maxBodyBytes(): number {
    return this.request.keepBody ? MAX_KEPT_BODY_BYTES : Number.POSITIVE_INFINITY;
  }

  /** Ends the call without calling `Sink.onSettled`. Returns false if the call had already ended. */
  protected settle(kind: ErrorKind | null, endMs = receivedMs(), endDoubt?: EndDoubt): boolean {
    if (this.#isSettled) return false;
    this.#isSettled = true;
    this.error = kind;
    // A stalled thread notices a timeout late, and a message can have arrived before the call that takes it began.
    const latestMs = kind === "timeout" ? this.startMs + this.request.timeoutMs : endMs;
    this.endMs = Math.max(this.startMs, Math.min(endMs, latestMs));
    if (this.endMs === endMs) this.endDoubt = endDoubt;
    // A retry that found no connection was written once, and a script gives no duration to a request that never was.
    if (this.isRetry) this.writtenMs ||= this.endMs;
    // The target can respond before it has the whole request.
    if (this.firstByteMs > 0) this.firstByteMs = Math.max(this.startMs, Math.min(this.firstByteMs, this.endMs));
    this.writtenMs = Math.min(this.writtenMs, this.firstByteMs || this.endMs);
    this.#deadline.remove(this);
    this.#body?.release();
    return true;
  }
}
