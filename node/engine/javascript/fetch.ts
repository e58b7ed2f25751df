// Implements `fetch` for k6 scripts, Artillery processors and their packages. Requests go through the VU's session, so
// they are counted, and all limits on sending apply. As in k6, each redirect is a request.

import type { Call, Exchange, PreparedRequest, Sink } from "../../protocols/contract/driver.ts";
import { isRedirect, redirected } from "../../protocols/http/redirect.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { wakeInTurn } from "../../timing/wake-ups.ts";
import type { Caller } from "../session/call.ts";
import { FetchBody, type Outcome } from "./fetch-body.ts";
import { FetchCall, type FetchListener } from "./fetch-call.ts";
import { isEndless } from "./open-responses.ts";
import { INTERRUPTED, type Owner, type RequestSender } from "./owners.ts";
import { whenAllowed } from "./sockets.ts";
import { readBody, typeOfForm } from "./streamed-body.ts";

/** The Fetch standard sets this limit. */
const MAX_REDIRECTS = 20;
const WITHOUT_BODY = [204, 205, 304];
/** The agent's allow-list alone decides where a redirect may lead. */
const HTTP_ORIGINS = { has: (origin: string) => origin.startsWith("http") };

/** The default headers of Node's own `fetch`. */
const DEFAULT_HEADERS = {
  accept: "*/*",
  "accept-encoding": "gzip, deflate",
  "accept-language": "*",
  "sec-fetch-mode": "cors",
};

const ofNode = globalThis.fetch;

export async function fetchFor(owner: Owner, input: unknown, init?: RequestInit): Promise<Response> {
  // Only undici has these options. Its requests are observed (http-clients.ts), which needs a test with packages.
  const dispatcher = init?.dispatcher ?? owner.packages?.dispatcher;
  const needsUndici = dispatcher !== undefined || Boolean(init?.integrity);
  if (needsUndici && owner.connections !== null) return ofNode(input as string, { ...init, dispatcher } as RequestInit);
  if (needsUndici) throw failed("the options dispatcher and integrity need a processor that imports undici");
  const asked = new Request(input as string, { duplex: "half", ...init });
  const url = new URL(asked.url);
  if (url.protocol === "data:" || url.protocol === "blob:") return ofNode(asked);
  if (!/^https?:$/.test(url.protocol)) throw failed("the URL is not an HTTP URL");
  if (asked.headers.has("transfer-encoding")) throw failed("the header transfer-encoding is not supported");
  asked.signal.throwIfAborted();
  if (owner.sender() === null) await new Promise<void>((resolve) => whenAllowed(owner, resolve));
  const sender = owner.sender()!;
  const release = sender.hold();
  try {
    // The tags are those of the moment of the call, and reading a body takes a moment.
    const endpoint = sender.endpointOf(asked.method, url);
    const isAbortable = Boolean(init?.signal) || input instanceof Request;
    let request = await preparedOf(asked, url, init?.body, sender);
    for (let followed = 0; ; followed++) {
      const hop = new Hop(owner, sender, [asked, input], isAbortable);
      const head = await hop.send(request, followed === 0 ? endpoint : undefined);
      const isLeading = isRedirect(head) && head.header("location") !== null;
      if (!isLeading || asked.redirect === "manual") return hop.responseTo(request, followed > 0);
      if (asked.redirect === "error") throw failed("unexpected redirect");
      if (followed >= MAX_REDIRECTS) throw failed("too many redirects");
      const next = redirected(request, head, HTTP_ORIGINS);
      if ("reason" in next) throw failed(next.reason);
      request = next;
    }
  } finally {
    release();
  }
}

/** Clients look at the `code` of the cause to decide whether they try again. */
function failed(reason: string, code?: string, message = "fetch failed"): TypeError {
  return new TypeError(message, { cause: Object.assign(new Error(reason), { code }) });
}

async function preparedOf(asked: Request, url: URL, given: unknown, sender: RequestSender): Promise<PreparedRequest> {
  const { http, network, timeoutMs, headersFor } = sender.fetchSettings;
  const formType = typeOfForm(Object(given));
  const headers = {
    ...DEFAULT_HEADERS,
    ...headersFor?.(url),
    ...impliedBy(asked, url),
    ...(formType !== null && { "content-type": formType }),
    ...Object.fromEntries(asked.headers),
  };
  // The client writes these itself.
  const isOwn = ([name, value]: [string, string]): boolean =>
    name === "content-length" || name === "host" || (name === "connection" && value.toLowerCase() !== "close");
  let body: PreparedRequest["body"] = null;
  if (typeof given === "string") body = given;
  else if (asked.body !== null) body = (await readBody(asked.body, timeoutMs, asked.signal)).bytes;
  return {
    method: asked.method,
    origin: url.origin,
    path: url.href.slice(url.origin.length).split("#", 1)[0]!,
    headers: Object.entries(headers).flatMap((header) => (isOwn(header) ? [] : header)),
    body,
    timeoutMs,
    keepBody: true,
    http,
    network,
  };
}

/** Returns the headers that the options of a request stand for (WHATWG Fetch, "HTTP-network-or-cache fetch"). */
function impliedBy({ cache, referrer, headers }: Request, url: URL): Record<string, string> {
  const from = referrer.startsWith("http") ? new URL(referrer) : null;
  return {
    ...(headers.has("range") && { "accept-encoding": "identity" }),
    ...(cache === "no-cache" && { "cache-control": "max-age=0" }),
    ...((cache === "no-store" || cache === "reload") && { pragma: "no-cache", "cache-control": "no-cache" }),
    ...(from !== null && { referer: from.origin + (from.origin === url.origin ? from.pathname + from.search : "/") }),
  };
}

/** One request and its response. */
class Hop implements Caller, FetchListener {
  readonly driver = { send: (request: PreparedRequest, sink: Sink): Call => this.#begin(request, sink) };
  readonly #owner: Owner;
  readonly #sender: RequestSender;
  /** A `Request` passes an abort on to its own signal only until it is collected, so the chain of them is kept here. */
  readonly #requests: readonly [asked: Request, input: unknown];
  readonly #isAbortable: boolean;
  readonly #body = new FetchBody();
  readonly #answer = Promise.withResolvers<Exchange>();
  #origin = "";
  #head: Exchange | null = null;
  #call: FetchCall | null = null;
  #onRecorded: ((exchange: Exchange) => void) | undefined;
  #release: (() => void) | null = null;

  constructor(owner: Owner, sender: RequestSender, requests: readonly [Request, unknown], isAbortable: boolean) {
    this.#owner = owner;
    this.#sender = sender;
    this.#requests = requests;
    this.#isAbortable = isAbortable;
  }

  get #signal(): AbortSignal {
    return this.#requests[0].signal;
  }

  /** Resolves when the response has begun. It never settles for a VU that has left, which stops its code. */
  send(request: PreparedRequest, known?: ReturnType<RequestSender["endpointOf"]>): Promise<Exchange> {
    const { method, origin, path } = request;
    this.#signal.throwIfAborted();
    if (this.#sender.hasEnded || this.#owner.connections?.isClosed) return this.#answer.promise;
    const { operation, onRecorded } = known ?? this.#sender.endpointOf(method, new URL(origin + path));
    this.#origin = origin;
    this.#onRecorded = onRecorded;
    this.#signal.addEventListener("abort", this.#onAbort);
    this.#sender.session.send(operation, request, this, monotonicMs());
    return this.#answer.promise;
  }

  responseTo({ method, origin, path }: PreparedRequest, isRedirected: boolean): Response {
    const head = this.#head!;
    const received = head.headers!();
    const init = {
      // The constructor takes fewer statuses than a server may send.
      status: Math.min(head.status, 599),
      statusText: head.statusLine!().split(" ").slice(2).join(" "),
      headers: received.flatMap((name, i) => (i % 2 === 0 ? [[name, received[i + 1]!] as [string, string]] : [])),
    };
    const onCancel = (isTooLarge: boolean): void => (isTooLarge ? this.#call!.failOverBudget() : this.#call!.cancel());
    const response =
      method === "HEAD" || WITHOUT_BODY.includes(head.status)
        ? new Response(null, init)
        : this.#body.responseOf(
            init,
            head.header("content-encoding") ?? "",
            onCancel,
            this.#isAbortable ? () => this.#signal : null,
          );
    return withFields(response, { url: origin + path, redirected: isRedirected, status: head.status, type: "basic" });
  }

  onHead(response: Exchange): void {
    this.#head = response;
    // A subscription must not keep the iteration from ending.
    if (!isEndless(response)) this.#release = this.#sender.hold();
    wakeInTurn({ wake: () => this.#answer.resolve(response) });
  }

  onBody(bytes: Buffer): boolean {
    return this.#body.write(bytes);
  }

  onDone(_endMs: number, exchange?: Exchange): void {
    if (exchange === undefined) return;
    this.#onRecorded?.(exchange);
    const message = this.#head === null ? "fetch failed" : "terminated";
    this.#end(exchange.error === null ? "complete" : { error: failed(exchange.reason(), codeOf(exchange), message) });
  }

  onRefused(refusal: Exchange): void {
    this.#owner.onRefused(this.#origin, refusal);
    this.#end({ error: failed(refusal.reason(), "EACCES") });
  }

  onInterrupted(): void {
    this.#end({ error: INTERRUPTED });
  }

  onCapture(): void {}

  onCutShort(): void {}

  readonly #onAbort = (): void => {
    const { isAwaited } = this.#body;
    this.#end({ error: this.#signal.reason });
    this.#call?.cancel(this.#signal.reason, isAwaited);
  };

  #begin(request: PreparedRequest, sink: Sink): Call {
    const { protocols, observer } = this.#sender.session.context;
    // The signal may have fired while the request waited for the lease.
    if (!this.#signal.aborted)
      return (this.#call = new FetchCall(protocols.driverOf("http"), request, sink, this, observer !== null));
    sink.onSkipped!();
    return this.#call!;
  }

  #end(outcome: Outcome): void {
    this.#signal.removeEventListener("abort", this.#onAbort);
    this.#body.end(outcome);
    const release = this.#release;
    this.#release = null;
    // An error that comes at once must not let a loop of retries block the thread.
    wakeInTurn({
      wake: () => {
        if (outcome !== "complete") this.#answer.reject(outcome.error);
        release?.();
      },
    });
  }
}

/** Node's `fetch` gives these codes for a timeout and for a connection that the target has closed. */
function codeOf({ error, errorCode }: Exchange): string | undefined {
  if (error === "timeout") return "UND_ERR_HEADERS_TIMEOUT";
  return errorCode?.endsWith("EOF") ? "UND_ERR_SOCKET" : errorCode;
}

/** Sets what the constructor of a response cannot. */
function withFields(response: Response, fields: Partial<Response>): Response {
  const clone = (): Response => withFields(Response.prototype.clone.call(response), fields);
  for (const [name, value] of Object.entries({ ...fields, clone }))
    Object.defineProperty(response, name, { value, writable: true, configurable: true });
  return response;
}
