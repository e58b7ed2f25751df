// Adds browser behaviour to a request: it sends and stores cookies, follows redirects and answers 401 challenges.

import { type ErrorDetail, errorDetail, timedOut } from "../../metrics/errors/error-details.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Setup, Sink } from "../contract/driver.ts";
import { LastExchange } from "./last-exchange.ts";
import { isRedirect, redirected } from "./redirect.ts";
import { siteUrlOf } from "./virtual-host.ts";

const OUT_OF_TIME = timedOut("following redirects");
const HELD_BACK = errorDetail("other", "redirect not followed because the agent's lease had lapsed");

/** Presents a chain of requests as one exchange, with the last response, the total duration and the total traffic. */
export class RedirectChain extends LastExchange implements Call, Sink {
  readonly #driver: Driver;
  #request: PreparedRequest;
  #call: Call | null = null;
  /** The latest request as it was sent, with its cookies. */
  #sent: PreparedRequest | null = null;
  #sentBefore = 0;
  #receivedBefore = 0;
  #followed = 0;
  /** The `authorization` header that answers a 401 challenge. It is sent with the current request only. */
  #answer: string | null = null;
  #isFirst = true;
  #isOver = false;

  constructor(driver: Driver, request: PreparedRequest, sink: Sink) {
    super(sink);
    this.#driver = driver;
    this.#request = request;
    this.#send();
  }

  /** The origin of the latest request, which a redirect may have changed. */
  get origin(): string {
    return this.#request.origin;
  }

  /** Returns the connection timings of the last request. The time spent on earlier requests counts as `blockedMs`. */
  override get setup(): Setup | null | undefined {
    const last = this.last;
    if (last === null || this.#isFirst || last.setup === undefined) return last?.setup;
    return super.setup ?? { blockedMs: last.startMs - this.startMs, connectingMs: 0, tlsMs: 0 };
  }

  override get bytesSent(): number {
    return this.#sentBefore + super.bytesSent;
  }

  override get bytesReceived(): number {
    return this.#receivedBefore + super.bytesReceived;
  }

  onSettled(exchange: Exchange): void {
    if (this.#isOver) return;
    this.#take(exchange);
    this.sink.onHop?.(this.#sent!, exchange);
    const next = exchange.error === null ? this.#next(exchange) : null;
    if (next === null) return this.#finish();
    if ("reason" in next) return this.#finish(next);
    const remainingMs = Math.ceil(this.startMs + this.#request.timeoutMs - monotonicMs());
    if (remainingMs <= 0) return this.#finish(OUT_OF_TIME);
    // If the agent may not send load now, fail the whole chain, because it cannot be resumed later.
    if (!this.sink.mayBegin()) return this.#finish(HELD_BACK);
    if (this.#answer === null) this.#followed++;
    this.#isFirst = false;
    this.#request = next;
    this.#send(remainingMs);
  }

  onDeferred(): void {
    if (this.#isOver) return;
    if (this.last !== null) return this.#finish(HELD_BACK);
    this.#isOver = true;
    this.sink.onDeferred();
  }

  get hasHeaders(): boolean {
    return this.#call?.hasHeaders ?? true;
  }

  get progress(): number {
    return this.#call?.progress ?? 0;
  }

  abort(): Exchange {
    if (!this.#isOver) {
      this.#isOver = true;
      if (this.#call !== null) this.#take(this.#call.abort());
    }
    return this;
  }

  #send(timeoutMs = this.#request.timeoutMs): void {
    const request = this.#request;
    const cookie = request.cookies?.headerFor(siteUrlOf(request)) ?? null;
    const headers = cookie === null ? request.headers : withCookie(request.headers, cookie);
    const before = this.last;
    this.#call = null;
    const unsigned = {
      ...request,
      headers: this.#answer === null ? headers : [...headers, "authorization", this.#answer],
      timeoutMs,
    };
    this.#sent = request.signer?.sign(unsigned) ?? unsigned;
    const call = this.#driver.send(this.#sent, this);
    // Keep the call for `abort`, unless it has already ended synchronously inside `send`.
    if (this.last === before) this.#call = call;
  }

  #take(exchange: Exchange): void {
    if (this.last !== null) {
      this.#sentBefore += this.last.bytesSent;
      this.#receivedBefore += this.last.bytesReceived;
    } else this.startMs = exchange.startMs;
    this.last = exchange;
    this.#call = null;
    const { cookies } = this.#request;
    if (cookies === undefined || exchange.status === 0) return;
    const values = exchange.values?.("set-cookie") ?? [];
    if (values.length > 0) cookies.store(siteUrlOf(this.#request), values);
  }

  #next(exchange: Exchange): PreparedRequest | ErrorDetail | null {
    const { signer } = this.#request;
    // Answer a challenge only once. A second 401 means that the credentials are wrong, and is reported.
    const isChallenge = signer !== undefined && exchange.status === 401 && this.#answer === null;
    this.#answer = isChallenge ? signer.answer(this.#request, exchange.values?.("www-authenticate") ?? []) : null;
    if (this.#answer !== null) return this.#request;
    const redirects = this.#request.http?.redirects;
    if (redirects === undefined || !isRedirect(exchange)) return null;
    if (this.#followed >= redirects.max)
      return errorDetail("protocol", `too many redirects (more than ${redirects.max})`);
    return redirected(this.#request, exchange, redirects.origins);
  }

  #finish(cause: ErrorDetail | null = null): void {
    this.errorDetail = cause;
    this.#isOver = true;
    this.sink.onSettled(this);
  }
}

/** Appends the jar's cookies to the step's `cookie` header, because only one such header is allowed (RFC 6265, 5.4). */
function withCookie(headers: readonly string[], cookie: string): string[] {
  const all = [...headers];
  for (let i = 0; i + 1 < all.length; i += 2) {
    if (all[i]!.toLowerCase() !== "cookie") continue;
    all[i + 1] += `; ${cookie}`;
    return all;
  }
  all.push("cookie", cookie);
  return all;
}
