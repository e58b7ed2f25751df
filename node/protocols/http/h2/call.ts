// Holds the state of one in-flight HTTP/2 request and of its stream.

import { type ErrorDetail, TIMED_OUT } from "../../../metrics/errors/error-details.ts";
import type { Deadlines } from "../../../timing/deadlines.ts";
import type { Exchange, Setup, Sink } from "../../contract/driver.ts";
import { HttpCall } from "../call.ts";
import { trimmed } from "../grammar.ts";
import { MAX_HEADER_BYTES } from "../limits.ts";
import { type Duplex, type Http2Request, OpenBody } from "./duplex.ts";
import type { FieldList } from "./headers-reader.ts";
import { flawIn, forbiddenIn, type ResponseHeaders } from "./headers.ts";
import { REFUSAL_WAITS_MS, STREAM_WINDOW_BYTES } from "./limits.ts";
import { malformed } from "./outcome.ts";
import type { Message } from "./request.ts";

const NO_CONTENT = 204;
const NOT_MODIFIED = 304;

/** The connection that carries a request. It is notified when the request times out or is aborted. */
export interface Carrier {
  /** The error of a request that times out before it has a stream. */
  readonly openingTimeout: ErrorDetail;
  abandon(call: Http2Call, isTimeout: boolean): void;
}

export class Http2Call extends HttpCall {
  readonly message: Message;
  readonly duplex: Duplex | null;
  /** The streamed request body, or null if the request has no `duplex`. */
  readonly openBody: OpenBody | null;
  readonly connectsOnly: boolean;
  carrier: Carrier | null = null;
  /** The stream identifier, or 0 before the stream is opened. */
  stream = 0;
  /** The call's index in its connection's list of open streams, or -1 if it is not in the list. */
  place = -1;
  /** The number of times that the request was moved to another connection. */
  moves = 0;
  /** The number of request body bytes sent so far. */
  bodySent = 0;
  /** The number of bytes that the target's flow-control window still allows on this stream. */
  sendWindow = 0;
  /** The number of bytes that the target may still send on this stream. */
  receiveWindow = STREAM_WINDOW_BYTES;
  /** This is the error code with which the target reset the stream, if it did. */
  resetCode: number | undefined = undefined;
  #headers: ResponseHeaders | null = null;
  /** The trailer names and values, alternating, or null if no trailers have arrived. */
  #trailers: readonly string[] | null = null;
  #received = 0;
  #refusals = 0;

  constructor(request: Http2Request, message: Message, sink: Sink, deadlines: Deadlines, startMs?: number) {
    super(request, sink, deadlines, startMs);
    this.message = message;
    this.duplex = request.duplex ?? null;
    this.openBody = this.duplex === null ? null : new OpenBody();
    this.connectsOnly = request.connectsOnly === true;
  }

  /** True once the headers and the whole body have been passed on for writing. */
  get isWritten(): boolean {
    if (this.openBody !== null) return this.openBody.isEndSent;
    return this.stream !== 0 && this.bodySent === (this.message.body?.length ?? 0);
  }

  override values(name: string): string[] {
    return valuesIn(this.#headers?.fields ?? [], name);
  }

  /** Returns the headers, followed by the trailers. */
  headers(): readonly string[] {
    const fields = this.#headers?.fields ?? [];
    return this.#trailers ? [...fields, ...this.#trailers] : fields;
  }

  statusLine(): string {
    return this.status === 0 ? "" : `HTTP/2.0 ${this.status}`;
  }

  /** Returns the names and values of the trailers, alternating. */
  trailers(): readonly string[] {
    return this.#trailers ?? [];
  }

  trailer(name: string): string | null {
    const values = valuesIn(this.#trailers ?? [], name);
    return values.length === 0 ? null : values.join(", ");
  }

  /** Resets the call so that it can be sent on another connection. The byte counts are kept. */
  move(): void {
    this.moves++;
    this.isRetry ||= this.writtenMs > 0;
    this.writtenMs = 0;
    this.firstByteMs = 0;
    this.stream = 0;
    this.bodySent = 0;
    this.receiveWindow = STREAM_WINDOW_BYTES;
    this.carrier = null;
  }

  /**
   * Handles REFUSED_STREAM, which says that the target has not processed the request (RFC 9113, 8.7). Returns how long to
   * wait before it is sent again, or undefined if it must fail.
   */
  onRefused(): number | undefined {
    const waitMs = (this.request.http?.refusalWaitsMs ?? REFUSAL_WAITS_MS)[this.#refusals++];
    if (waitMs === undefined || this.duplex !== null || this.firstByteMs > 0) return undefined;
    this.move();
    this.moves = 0;
    return waitMs;
  }

  /** The wait after a refused stream is our own, so it counts as blocked, as in k6. */
  override setUp(setup: Setup): void {
    if (this.#refusals > 0) this.setup = setup;
    else super.setUp(setup);
  }

  get #isStrict(): boolean {
    return this.request.http?.toleratesHeaders !== true;
  }

  /** Handles response headers or trailers. Returns an error if they are not valid at this point in the stream. */
  onFields(list: FieldList, isEnd: boolean): ErrorDetail | null {
    if (list.isTooLong) return malformed(`headers larger than ${MAX_HEADER_BYTES / 1024} KiB`);
    if (this.#headers !== null) {
      if (this.#trailers !== null || !list.areTrailers) return malformed("invalid trailers");
      if (this.#isStrict && forbiddenIn(list.fields) !== undefined) return malformed("invalid trailers");
      this.#trailers = list.fields;
      return null;
    }
    const { headers } = list;
    if (headers === null) return malformed(flawIn(list.fields));
    if (headers.forbidden !== undefined && this.#isStrict)
      return malformed(`HTTP/2 forbids the header ${headers.forbidden}`);
    if (headers.status < 200) return isEnd ? malformed("no final status") : null;
    this.#headers = headers;
    this.status = headers.status;
    if (this.request.onHead === undefined || !this.isStreamed)
      return headers.contentLength > this.maxBodyBytes && !this.#isBodiless() ? this.sizeError : null;
    this.request.onHead(this);
    return null;
  }

  /** Takes a piece of the response body. Returns an error if the piece is not acceptable, and otherwise null. */
  onData(bytes: Buffer, from: number, to: number): ErrorDetail | null {
    if (this.#headers === null || this.#isBodiless()) return malformed("a body where none is allowed");
    this.#received += to - from;
    const { contentLength } = this.#headers;
    if (contentLength >= 0 && this.#received > contentLength)
      return malformed("the body is longer than content-length");
    if (this.duplex !== null && this.status === 200) return this.duplex.onBody(this, bytes, from, to);
    return this.acceptBody(bytes, from, to) ? null : this.sizeError;
  }

  /** True if the stream may end here: the headers have arrived and the body has the announced length. */
  get isWhole(): boolean {
    if (this.#headers === null) return false;
    const { contentLength } = this.#headers;
    return this.#isBodiless() || contentLength < 0 || contentLength === this.#received;
  }

  /** Handles a timeout. The connection is notified before `fail`, whose callback may send a new request at once. */
  override expire(): void {
    const errorDetail = this.#timeoutError();
    this.carrier?.abandon(this, true);
    this.fail(errorDetail);
  }

  override abort(): Exchange {
    const { carrier } = this;
    if (this.settle(null)) carrier?.abandon(this, false);
    return this;
  }

  #timeoutError(): ErrorDetail {
    if (this.firstByteMs > 0) return TIMED_OUT.reading;
    if (this.stream !== 0) return this.isWritten ? TIMED_OUT.waiting : TIMED_OUT.sending;
    return this.carrier?.openingTimeout ?? TIMED_OUT.queued;
  }

  #isBodiless(): boolean {
    return this.request.method === "HEAD" || this.status === NO_CONTENT || this.status === NOT_MODIFIED;
  }
}

function valuesIn(fields: readonly string[], name: string): string[] {
  const values: string[] = [];
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) values.push(trimmed(fields[i + 1]!));
  return values;
}
