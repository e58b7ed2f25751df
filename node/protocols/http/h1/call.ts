// Holds the state of one in-flight HTTP/1.1 request and collects its response.

import { type ErrorDetail, TIMED_OUT } from "../../../metrics/errors/error-details.ts";
import type { Deadlines } from "../../../timing/deadlines.ts";
import type { Exchange, PreparedRequest, Sink } from "../../contract/driver.ts";
import { HttpCall } from "../call.ts";
import { headersOf, type SharedHead, valuesOf } from "./head-text.ts";
import type { ResponseParser, ResponseSink } from "./parser.ts";
import type { Message } from "./request.ts";

/** These methods have the same effect whether they are sent once or twice (RFC 9110, 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"]);

const LINE_END = /\r?\n/;

/** The connection that carries a request. It is notified when the request times out or is aborted. */
export interface Carrier {
  /** The error of a request that times out before it is written. */
  readonly openingTimeout: ErrorDetail;
  abandon(call: Http1Call): void;
  takenBytes?(): number;
}

const NO_VALUES: readonly string[] = [];

export class Http1Call extends HttpCall implements ResponseSink {
  readonly message: Message;
  carrier: Carrier | null = null;
  /** True once the last byte of the request has been handed to the operating system. */
  isWritten = false;
  #head = "";
  #sharedHead: SharedHead | null = null;
  #setsCookies = false;

  constructor(request: PreparedRequest, message: Message, sink: Sink, deadlines: Deadlines, startMs?: number) {
    super(request, sink, deadlines, startMs);
    this.message = message;
  }

  get isIdempotent(): boolean {
    return IDEMPOTENT.has(this.request.method);
  }

  override values(name: string): readonly string[] {
    // Every response is asked for its cookies, and most have none.
    if (name === "set-cookie" && !this.#setsCookies) return NO_VALUES;
    const shared = this.#sharedHead;
    return shared === null || name === "content-length" ? valuesOf(this.#head, name) : shared.valuesOf(name);
  }

  /** Returns the response's header names and values in the order received. */
  headers(): readonly string[] {
    return this.#sharedHead?.headersOf(this.#head) ?? headersOf(this.#head);
  }

  statusLine(): string {
    return this.#head.split(LINE_END, 1)[0]!;
  }

  /** Resets the call for a retry, because an earlier response closed the connection. The byte counts are kept. */
  retry(): void {
    this.isRetry = true;
    this.isWritten = false;
    this.writtenMs = 0;
    this.carrier = null;
  }

  onHead(parser: ResponseParser): boolean {
    if (this.isSettled) return true;
    this.status = parser.status;
    this.#head = parser.head;
    this.#sharedHead = parser.sharedHead;
    this.#setsCookies = parser.setsCookies;
    if (this.request.onHead === undefined || !this.isStreamed) return parser.length <= this.maxBodyBytes;
    this.request.onHead(this);
    return true;
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    // The body of an abandoned request is still read and discarded, because pipelined responses follow it.
    return this.isSettled || this.acceptBody(bytes, from, to);
  }

  /** Handles a timeout. The connection is notified before `fail`, whose callback may send a new request at once. */
  override expire(): void {
    if (this.isSettled) return;
    this.error = "timeout";
    const errorDetail = this.#timeoutError();
    this.carrier?.abandon(this);
    this.fail(errorDetail);
  }

  override abort(): Exchange {
    const { carrier } = this;
    if (this.settle(null)) carrier?.abandon(this);
    return this;
  }

  protected override takenBytes(): number {
    return this.carrier?.takenBytes?.() ?? 0;
  }

  #timeoutError(): ErrorDetail {
    if (this.firstByteMs > 0) return TIMED_OUT.reading;
    if (this.writtenMs > 0) return this.isWritten ? TIMED_OUT.waiting : TIMED_OUT.sending;
    return this.carrier?.openingTimeout ?? TIMED_OUT.queued;
  }
}
