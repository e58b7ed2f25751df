// Holds the state of one in-flight HTTP/1.1 request and collects its response.

import type { Deadlines } from "../../../base/deadlines.ts";
import type { Exchange, PreparedRequest, Sink } from "../../../base/driver.ts";
import { type ErrorDetail, TIMED_OUT } from "../../../base/error-details.ts";
import { HttpCall } from "../call.ts";
import { trimmed } from "../grammar.ts";
import { isUsuallyAbsent } from "./head-cache.ts";
import type { ResponseParser, ResponseSink } from "./parser.ts";
import type { Message } from "./request.ts";

/** These methods have the same effect whether they are sent once or twice (RFC 9110, 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"]);

const LINE_END = /\r?\n/;
/** Matches the break in a folded header value, which stands for a space (RFC 9112, 5.2). */
const FOLD = /\r?\n[\t ]+/g;

let lastHead = "";
let lastLowerCased = "";

/** Remembers the last result, because most responses have the same head as the one before. */
function lowerCased(head: string): string {
  if (head !== lastHead) lastLowerCased = (lastHead = head).toLowerCase();
  return lastLowerCased;
}

/** The connection that carries a request. It is notified when the request times out or is aborted. */
export interface Carrier {
  /** The error of a request that times out before it is written. */
  readonly openingTimeout: ErrorDetail;
  abandon(call: Http1Call): void;
}

export class Http1Call extends HttpCall implements ResponseSink {
  readonly message: Message;
  carrier: Carrier | null = null;
  /** True once the last byte of the request has been handed to the operating system. */
  isWritten = false;
  #head = "";
  #isPlain = false;

  constructor(request: PreparedRequest, message: Message, sink: Sink, deadlines: Deadlines, startMs?: number) {
    super(request, sink, deadlines, startMs);
    this.message = message;
  }

  get isIdempotent(): boolean {
    return IDEMPOTENT.has(this.request.method);
  }

  get keepsHead(): boolean {
    return this.request.keepHeaders !== false;
  }

  override values(name: string): string[] {
    // It is far cheaper to see that a header is absent than to split the head.
    if ((this.#isPlain && isUsuallyAbsent(name)) || !lowerCased(this.#head).includes(name)) return [];
    return this.headers().filter((_, i, all) => i % 2 === 1 && all[i - 1]!.toLowerCase() === name);
  }

  /** Returns the response's header names and values in the order received. */
  headers(): string[] {
    const head = this.#head.replace(FOLD, " ");
    const headers: string[] = [];
    // Each line but the status line and the empty one at the end has a colon.
    for (
      let from = head.indexOf("\n") + 1, colon = head.indexOf(":", from);
      colon >= 0;
      colon = head.indexOf(":", from)
    ) {
      const end = head.indexOf("\n", colon);
      headers.push(
        trimmed(head.slice(from, colon)),
        trimmed(head.slice(colon + 1, head[end - 1] === "\r" ? end - 1 : end)),
      );
      from = end + 1;
    }
    return headers;
  }

  statusLine(): string {
    return this.#head.split(LINE_END, 1)[0]!;
  }

  /** Resets the call for a retry after an earlier response closed its connection. Only the byte counts are kept. */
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
    this.#isPlain = parser.isPlain;
    return parser.length <= this.maxBodyBytes;
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    // The body of an abandoned request is still read and discarded, because pipelined responses follow it.
    return this.isSettled || this.acceptBody(bytes, from, to);
  }

  /** Handles a timeout. The connection is updated first, so that a new request from the sink sees the current pool. */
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

  #timeoutError(): ErrorDetail {
    if (this.firstByteMs > 0) return TIMED_OUT.reading;
    if (this.writtenMs > 0) return this.isWritten ? TIMED_OUT.waiting : TIMED_OUT.sending;
    return this.carrier?.openingTimeout ?? TIMED_OUT.queued;
  }
}
