// Carries one request of `fetch` through the VU's session, and passes its response on as it arrives.

import { type ErrorDetail, TIMED_OUT } from "../../metrics/errors/error-details.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../../protocols/contract/driver.ts";
import { OVER_BUDGET } from "../../protocols/http/body.ts";
import { LastExchange } from "../../protocols/http/last-exchange.ts";
import { cancellationOf, isEndless, Pace } from "./open-responses.ts";

/** The driver's timeout cannot be extended for a stream, so this file keeps the time. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

export interface FetchListener {
  onHead(response: Exchange): void;
  /** Returns false if the bytes cannot be kept. They are valid only during the call. */
  onBody(bytes: Buffer): boolean;
  /** The allow-list has refused the request, which is not recorded. */
  onRefused(refusal: Exchange): void;
  /** The session has ended the request together with its iteration. */
  onInterrupted(): void;
}

export class FetchCall extends LastExchange implements Call, Sink {
  readonly #listener: FetchListener;
  readonly #timer: NodeJS.Timeout;
  /** The body is kept only for `loadswarm debug`. */
  readonly #chunks: Buffer[] | null;
  readonly #pace = new Pace();
  #call: Call | null = null;
  #isOpen = true;
  #isStream = false;

  constructor(http: Driver, request: PreparedRequest, sink: Sink, listener: FetchListener, keepsBody: boolean) {
    super(sink);
    this.#listener = listener;
    this.#chunks = keepsBody ? [] : null;
    this.#timer = setTimeout(() => this.#endWith(timeoutOf), request.timeoutMs);
    const onHead = (response: Exchange): void => {
      this.#isStream = isEndless(response);
      listener.onHead(response);
    };
    const onBody = (_: Exchange, bytes: Buffer, from: number, to: number): void => this.#take(bytes.subarray(from, to));
    this.#call = http.send({ ...request, timeoutMs: NO_TIMEOUT_MS, streamsAnyStatus: true, onHead, onBody }, this);
  }

  get isStream(): boolean {
    return this.#isStream;
  }

  get waitingSinceMs(): number | null {
    return this.#isStream ? null : this.startMs;
  }

  get progress(): number {
    return this.#call?.progress ?? 0;
  }

  override get errorCode(): string | undefined {
    return this.errorDetail === null ? super.errorCode : this.errorDetail.errorCode;
  }

  override get body(): Buffer {
    return this.#chunks?.length ? Buffer.concat(this.#chunks) : super.body;
  }

  onSettled(exchange: Exchange): void {
    this.#close(exchange);
    if (exchange.error !== "blocked") return this.sink.onSettled(this);
    // The session would drop the iteration, but a package may send while its VU runs none.
    this.sink.onSkipped!();
    this.#listener.onRefused(exchange);
  }

  onDeferred(): void {
    this.#close(null);
    this.sink.onDeferred();
  }

  abort(): Exchange {
    this.#close(this.#call!.abort());
    this.#listener.onInterrupted();
    return this;
  }

  /** Ends the request because its client wants no more of it. `wasWaiting` says that it was waiting for the body. */
  cancel(reason?: unknown, wasWaiting = false): void {
    this.#endWith((exchange) => cancellationOf(exchange, reason, wasWaiting, this.#pace));
  }

  failOverBudget(): void {
    this.#endWith(() => OVER_BUDGET);
  }

  #take(bytes: Buffer): void {
    this.#pace.addPiece();
    if (this.#isStream) this.#timer.refresh();
    else this.#chunks?.push(Buffer.from(bytes));
    // The client's parser is on the stack, so the request must end a moment later.
    if (!this.#listener.onBody(bytes)) queueMicrotask(() => this.failOverBudget());
  }

  #endWith(errorOf: (exchange: Exchange) => ErrorDetail | null): void {
    if (!this.#isOpen) return;
    const exchange = this.#call!.abort();
    this.#close(exchange);
    this.errorDetail = errorOf(exchange);
    this.sink.onSettled(this);
  }

  #close(exchange: Exchange | null): void {
    this.#isOpen = false;
    this.last = exchange;
    this.startMs = exchange?.startMs ?? this.startMs;
    clearTimeout(this.#timer);
  }
}

function timeoutOf({ writtenMs, firstByteMs }: Exchange): ErrorDetail {
  if (firstByteMs > 0) return TIMED_OUT.reading;
  return writtenMs > 0 ? TIMED_OUT.waiting : TIMED_OUT.connecting;
}
