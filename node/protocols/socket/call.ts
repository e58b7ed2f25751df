// Holds the state of one in-flight socket message. The call ends when the message is sent or, if it awaits a reply,
// when the reply arrives.

import { type ErrorDetail, TIMED_OUT, timedOut } from "../../metrics/errors/error-details.ts";
import type { Exchange, Sink } from "../contract/driver.ts";
import type { Body } from "../contract/request-body.ts";
import { HttpCall } from "../http/call.ts";
import type { Stream, Subscriber } from "./ledger.ts";

const UNACKNOWLEDGED = timedOut("waiting for the broker's acknowledgement");
const NO_LINE_END = timedOut("waiting for the line feed that ends the reply");

/** The connection that carries a message. It is notified when the message times out or is aborted. */
export interface Carrier {
  /** The error to report if a message times out while the connection is opening. Null once the connection is open. */
  readonly openingTimeout: ErrorDetail | null;
  abandon(): void;
}

export class MessageCall extends HttpCall {
  carrier: Carrier | null = null;
  /** The bytes to send: the request's body, generated filler, or a copy that carries a send time and sequence number. */
  payload: Body = this.request.body ?? "";
  /**
   * `stream` assigns the sequence number if this message's delivery is tracked.
   * `subscription` is set if the call subscribes to a topic instead of publishing.
   */
  stream: Stream | null = null;
  subscription: { readonly subscriber: Subscriber; receive(payload: Uint8Array): void } | null = null;

  /** A call without a connection only pauses, as a step does whose subscription is already in place. */
  get waitingSinceMs(): number | null {
    return this.carrier === null ? null : this.startMs;
  }

  /** Returns nothing, because socket messages have no headers. */
  override values(): string[] {
    return [];
  }

  /** Takes a piece of the reply. Returns false if the reply exceeds a size limit. */
  receive(bytes: Buffer, from = 0, to = bytes.length): boolean {
    return this.acceptBody(bytes, from, to);
  }

  /** Ends the call after `pauseMs` without sending anything, and reports it as skipped. */
  skip(sink: Sink, pauseMs: number): this {
    this.#after(pauseMs, () => this.settle(null) && sink.onSkipped?.());
    return this;
  }

  failAfter(error: ErrorDetail, pauseMs: number): void {
    this.#after(pauseMs, () => this.fail(error));
  }

  #after(pauseMs: number, end: () => unknown): void {
    if (pauseMs > 0) setTimeout(end, Math.min(pauseMs + 1, this.request.timeoutMs / 2));
    else end();
  }

  override expire(): void {
    const errorDetail = this.carrier?.openingTimeout ?? this.#timeoutError();
    this.carrier?.abandon();
    this.fail(errorDetail);
  }

  override abort(): Exchange {
    if (this.settle(null)) this.carrier?.abandon();
    return this;
  }

  #timeoutError(): ErrorDetail {
    if (this.writtenMs === 0) return TIMED_OUT.sending;
    if (!/^(?:tcp|tls|udp):/.test(this.request.origin)) return UNACKNOWLEDGED;
    return this.firstByteMs > 0 ? NO_LINE_END : TIMED_OUT.waiting;
  }
}
