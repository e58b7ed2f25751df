// Sends one HTTP request of a script through the VU's session, and handles cookies, redirects and authentication. As in
// k6, each redirect or authentication step is recorded as a separate request.

import { type CompactBody, lentBytesOf } from "../../../../bodies/compact-body.ts";
import type { Caller } from "../../../../engine/session/call.ts";
import type { Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { resumeInStage, type Staged } from "../vu/stages.ts";
import { type Authenticator, authenticatorOf, basicOf } from "./auth.ts";
import type { Hop } from "./client.ts";
import { cookieHeaderOf, keep } from "./cookies.ts";
import { logRequest, logResponse } from "./debug-log.ts";
import { type Failure, GENERIC, InvalidRequest, TIMED_OUT } from "./errors.ts";
import { ExpectedStatuses } from "./expected.ts";
import { headerOf, setHeader } from "./headers.ts";
import type { ScriptOperation } from "./operation.ts";
import { locationOf, redirectOf } from "./redirect.ts";
import type { ScriptRequest } from "./request.ts";
import { sampleRequest } from "./samples.ts";

const DEFAULT_REDIRECTS = 10;
const UNAUTHORIZED = 401;

export class Transfer implements Caller, Staged {
  readonly request: ScriptRequest;
  /** The next fields describe the most recently sent request. `headers` excludes cookies and credentials. */
  hop: Hop;
  headers: readonly string[];
  operation: ScriptOperation | null = null;
  prepared: PreparedRequest | null = null;
  exchange: Exchange | null = null;
  decodedBody: CompactBody | null = null;
  failure: Failure | null = null;
  /** The `cookie` header of the first request, before any redirect. */
  firstCookie: string | null = null;
  readonly #onEnd: (transfer: Transfer) => void;
  readonly #epoch: number;
  #deadlineMs = 0;
  #followed = 0;
  #isSending = false;
  #authenticator: Authenticator | null = null;
  #authorization: string | null = null;

  /** `onEnd` is never called before `start` returns, nor after the VU's iteration has ended. */
  constructor(request: ScriptRequest, onEnd: (transfer: Transfer) => void) {
    this.request = request;
    this.hop = request;
    this.headers = request.headers;
    this.#onEnd = onEnd;
    this.#epoch = request.sender.vu.loop.epoch;
  }

  get isStale(): boolean {
    return this.#epoch !== this.request.sender.vu.loop.epoch;
  }

  resume(): void {
    this.request.sender.vu.loop.markActive();
    this.#onEnd(this);
  }

  start(): void {
    const { auth, target, timeoutMs } = this.request;
    const nowMs = monotonicMs();
    this.#deadlineMs = nowMs + timeoutMs;
    if (auth !== "") this.#authenticator = authenticatorOf(auth, target.url.credentials);
    this.#send(timeoutMs, nowMs);
  }

  onCapture(): void {}

  onDone(_endMs: number, exchange?: Exchange): void {
    const operation = this.operation!;
    this.exchange = exchange!;
    this.failure = operation.failure;
    this.decodedBody = operation.decodedBody;
    operation.decodedBody = null;
    if (this.request.sender.vu.script.options.httpDebug !== "")
      logResponse(this.request.sender.vu, exchange!, lentBytesOf(this.decodedBody ?? exchange!.body));
    this.#sample();
    if (this.failure !== null) return this.#end();
    const cookies = exchange!.values!("set-cookie");
    if (cookies.length > 0) keep(this.request.jar ?? this.request.sender.vu.jar(), this.hop.target.site, cookies);
    if (exchange!.status < 300 || !(this.#answersChallenge(exchange!) || this.#follows(exchange!))) return this.#end();
    const nowMs = monotonicMs();
    if (nowMs < this.#deadlineMs) return this.#send(Math.ceil(this.#deadlineMs - nowMs), nowMs);
    this.failure = TIMED_OUT;
    this.#end();
  }

  /** For scripts, the session only calls this when a request was refused, so `refusal` is always set. */
  onCutShort(_endMs: number, _isRefused: boolean, refusal?: Exchange): void {
    const { vu } = this.request.sender;
    vu.halt({ kind: "refused", text: vu.scope!.recordRefusal(this.hop.target.url.origin, refusal!) });
  }

  #send(timeoutMs: number, nowMs: number): void {
    const { request, hop } = this;
    const { client, vu } = request.sender;
    // A 401 is expected while authentication is in progress. It counts as a failure only after the final credentials.
    const isChallenged = request.expected !== null && this.#authenticator !== null && !isFinal(this.#authorization);
    const expected = isChallenged ? ExpectedStatuses.withChallenge(request.expected!) : request.expected;
    const operation = (this.operation = client.operationOf(hop, request.tags, expected));
    const { flaw } = hop.target.url;
    this.exchange = null;
    this.#isSending = true;
    if (flaw === null) {
      this.prepared = client.prepare(hop, this.#allHeaders(), timeoutMs, request.responseType !== "none");
      if (vu.script.options.httpDebug !== "") logRequest(vu, this.prepared);
      vu.session!.send(operation, this.prepared, this, nowMs);
    } else {
      operation.recordUnsendable((this.failure = { code: GENERIC, message: flaw }), nowMs, vu.session!);
      this.#sample();
      this.#end();
    }
    this.#isSending = false;
  }

  #sample(): void {
    const { sampler } = this.request.tags.table.recorder;
    if (sampler !== null) sampleRequest(sampler, this);
  }

  #allHeaders(): readonly string[] {
    const { request, hop } = this;
    const { credentials } = hop.target.url;
    const stored = (request.jar ?? request.sender.vu.cookies)?.headerFor(hop.target.site) ?? null;
    let cookie = cookieHeaderOf(request.cookies, stored);
    let authorization = this.#authorization;
    // With a scheme that waits for a challenge, the password itself must never travel.
    if (
      credentials !== null &&
      request.auth !== "ntlm" &&
      request.auth !== "digest" &&
      !headerOf(this.headers, "Authorization")
    )
      authorization ??= basicOf(credentials);
    if (cookie === null && authorization === null) return this.headers;
    const headers = this.headers.slice();
    if (authorization !== null) setHeader(headers, "Authorization", authorization);
    if (cookie === null) return headers;
    const own = headerOf(headers, "Cookie");
    if (own) cookie = `${own}; ${cookie}`;
    if (hop === request) this.firstCookie = cookie;
    return setHeader(headers, "Cookie", cookie);
  }

  #answersChallenge(exchange: Exchange): boolean {
    if (exchange.status !== UNAUTHORIZED || this.#authenticator === null) return false;
    this.#authorization = this.#authenticator(exchange.values!("www-authenticate"), this.hop);
    return this.#authorization !== null;
  }

  #follows(exchange: Exchange): boolean {
    const { request } = this;
    const location = locationOf(exchange);
    if (location === null) return false;
    if (this.#followed++ >= (request.redirects ?? DEFAULT_REDIRECTS)) {
      if (request.redirects === null) request.sender.vu.script.logOnce("warn", TOO_MANY_REDIRECTS);
      return false;
    }
    try {
      const { origin } = this.hop.target.url;
      ({ hop: this.hop, headers: this.headers } = redirectOf(request, this, exchange.status, location));
      // Stop answering challenges once a redirect leaves the origin that the credentials are meant for.
      const stays = this.#authenticator !== null && this.hop.target.url.origin === origin;
      this.#authenticator = stays ? authenticatorOf(request.auth, request.target.url.credentials) : null;
      this.#authorization = null;
      return true;
    } catch (error) {
      if (!(error instanceof InvalidRequest)) throw error;
      this.failure = { code: GENERIC, message: `failed to parse Location header: ${error.message}` };
      return false;
    }
  }

  /** Resumes the script. During `#send` this is deferred, or a loop retrying instant failures would block the thread. */
  #end(): void {
    const { scope } = this.request.sender.vu;
    resumeInStage(this, !this.#isSending && scope?.context.protocols.counts.requests === 0);
  }
}

const TOO_MANY_REDIRECTS =
  `Stopped after ${DEFAULT_REDIRECTS} redirects and returned the redirection. ` +
  "Pass { redirects: n } in the request's params or set the option maxRedirects to silence this.";

/** Returns true if the header carries credentials. NTLM's first message, with this Base64 prefix, carries none. */
function isFinal(authorization: string | null): boolean {
  return authorization !== null && !authorization.includes(" TlRMTVNTUAAB");
}
