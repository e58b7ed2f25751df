// Implements `version: auto`: a request uses HTTP/2 if the target selects it by ALPN, and HTTP/1.1 otherwise.

import { monotonicMs } from "../../../engine/base/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Setup, Sink } from "../../../engine/base/driver.ts";
import { LastExchange } from "../last-exchange.ts";

const NO_SETUP: Setup = { blockedMs: 0, connectingMs: 0, tlsMs: 0 };

/** Reports an HTTP/2 attempt and its HTTP/1.1 fallback as one request. The time lost on HTTP/2 is `blockedMs`. */
export class NegotiatedCall extends LastExchange implements Call, Sink {
  readonly #http1: Driver;
  readonly #onDeclined: () => void;
  readonly #request: PreparedRequest;
  #call: Call | null = null;
  #isDeclined = false;

  constructor(http2: Driver, http1: Driver, onDeclined: () => void, request: PreparedRequest, sink: Sink) {
    super(sink);
    this.#http1 = http1;
    this.#onDeclined = onDeclined;
    this.#request = request;
    this.#send(http2, request);
  }

  override get setup(): Setup | null {
    // Even if the HTTP/1.1 connection was already open, the declined HTTP/2 attempt took time that must be reported.
    const setup = this.last?.setup ?? (this.#isDeclined ? NO_SETUP : null);
    if (setup === null) return null;
    return { ...setup, blockedMs: setup.blockedMs + this.last!.startMs - this.startMs };
  }

  onSettled(exchange: Exchange): void {
    this.#call = null;
    this.last = exchange;
    if (!this.#isDeclined) this.startMs = exchange.startMs;
    if (this.#isDeclined || exchange.error !== "version") return this.sink.onSettled(this);
    this.#isDeclined = true;
    this.#onDeclined();
    if (!this.sink.mayBegin()) return this.sink.onDeferred();
    const timeoutMs = Math.max(1, Math.ceil(this.startMs + this.#request.timeoutMs - monotonicMs()));
    this.#send(this.#http1, { ...this.#request, timeoutMs });
  }

  onDeferred(): void {
    this.sink.onDeferred();
  }

  abort(): Exchange {
    if (this.#call !== null) this.last = this.#call.abort();
    this.#call = null;
    return this;
  }

  #send(driver: Driver, request: PreparedRequest): void {
    const before = this.last;
    const call = driver.send(request, this);
    // Keep the call for `abort`, unless it has already ended synchronously inside `send`.
    if (this.last === before) this.#call = call;
  }
}
