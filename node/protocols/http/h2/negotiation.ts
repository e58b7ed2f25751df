// Implements `version: auto`: a request uses HTTP/2 if the target selects it by ALPN, and HTTP/1.1 otherwise.

import { monotonicMs } from "../../../timing/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Setup, Sink } from "../../contract/driver.ts";
import { LastExchange } from "../last-exchange.ts";

const NO_SETUP: Setup = { blockedMs: 0, connectingMs: 0, tlsMs: 0 };

/** Reports an HTTP/2 attempt and its HTTP/1.1 fallback as one request. */
export class NegotiatedCall extends LastExchange implements Call, Sink {
  readonly #http1: Driver;
  readonly #onDeclined: () => void;
  readonly #request: PreparedRequest;
  #call: Call | null = null;
  /** The phases of the connection on which HTTP/2 was declined, or null if it was not. */
  #declined: Setup | null = null;

  constructor(http2: Driver, http1: Driver, onDeclined: () => void, request: PreparedRequest, sink: Sink) {
    super(sink);
    this.#http1 = http1;
    this.#onDeclined = onDeclined;
    this.#request = request;
    this.#send(http2, request);
  }

  override get setup(): Setup | null {
    // Even if the HTTP/1.1 connection was already open, the declined HTTP/2 attempt took time that must be reported.
    const setup = this.last?.setup ?? (this.#declined && NO_SETUP);
    if (setup === null) return null;
    const { connectingMs, tlsMs, addedMs = 0 } = this.#declined ?? NO_SETUP;
    return {
      blockedMs: Math.max(0, setup.blockedMs + this.last!.startMs - this.startMs - connectingMs - tlsMs),
      connectingMs: setup.connectingMs + connectingMs,
      tlsMs: setup.tlsMs + tlsMs,
      addedMs: (setup.addedMs ?? 0) + addedMs,
    };
  }

  onSettled(exchange: Exchange): void {
    this.#call = null;
    this.last = exchange;
    if (this.#declined === null) this.startMs = exchange.startMs;
    if (this.#declined !== null || exchange.error !== "version") return this.sink.onSettled(this);
    this.#declined = exchange.setup ?? NO_SETUP;
    this.#onDeclined();
    if (!this.sink.mayBegin()) return this.sink.onDeferred();
    const timeoutMs = Math.max(1, Math.ceil(this.startMs + this.#request.timeoutMs - monotonicMs()));
    this.#send(this.#http1, { ...this.#request, timeoutMs });
  }

  onDeferred(): void {
    this.sink.onDeferred();
  }

  get hasHeaders(): boolean {
    return this.#call?.hasHeaders ?? true;
  }

  get progress(): number {
    return this.#call?.progress ?? 0;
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
