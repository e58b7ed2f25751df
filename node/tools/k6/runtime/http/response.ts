// The response object that a script sees. Most scripts read little but the status, so other fields are built lazily.

import { createRequire } from "node:module";
import { type CompactBody, lentBytesOf, textOfBody } from "../../../../bodies/compact-body.ts";
import { decodedPart } from "../../../../bodies/decoding.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { startOf } from "../../../../protocols/contract/request-body.ts";
import { receivingMsOf } from "../../../../timing/receive-times.ts";
import { LazyFields, responses } from "../contract.ts";
import { arrayBufferOf } from "../crypto/bytes.ts";
import type { Selection } from "../html/selection.ts";
import type { Vu } from "../vu/vu.ts";
import { pairsOf, responseCookiesOf } from "./cookies.ts";
import { DECOMPRESSION, errorCodeOf, type Failure } from "./errors.ts";
import { formRequestOf, linkRequestOf, type Navigation } from "./forms.ts";
import { select } from "./gjson.ts";
import { headerOf, receivedText, responseHeadersOf, setHeader } from "./headers.ts";
import { JsonBody, readOf } from "./json-body.ts";
import { jsonErrorOf } from "./json-error.ts";
import { ocspOf } from "./ocsp.ts";
import { durationOf, protoOf, tlsVersionOf } from "./operation.ts";
import type { ScriptRequest, Sender } from "./request.ts";
import type { Transfer } from "./transfer.ts";

// An import would make Node load its own client for WebSockets too.
const { STATUS_CODES } = process.getBuiltinModule("node:http");

const require = createRequire(import.meta.url);

export type Navigate = (sender: Sender, ...request: Navigation) => unknown;

const UNREAD = Symbol("unread");

/** The response of which a script has last read the body, for a check such as `check(response.json(), …)`. */
let lastRead: Response | null = null;

/** Returns the getter that reading a property would call, if any. */
const getterOf: (object: object, name: string) => unknown = Function.prototype.call.bind(
  Reflect.get(Object.prototype, "__lookupGetter__") as () => unknown,
);

const REQUEST_KEYS = ["method", "url", "headers", "body", "cookies"];

/** The object that a script sees as `response.request`. */
class RequestView extends LazyFields {
  method: string;
  url: string;
  readonly #transfer: Transfer;
  #headers: object | undefined;

  constructor(transfer: Transfer) {
    super();
    this.method = transfer.request.method;
    this.url = transfer.request.target.url.href;
    this.#transfer = transfer;
  }

  get body(): string {
    const { plainBody } = this.#transfer.request;
    return typeof plainBody === "string" ? plainBody : startOf(plainBody).toString();
  }

  get headers(): object {
    const { request, firstCookie } = this.#transfer;
    const all = firstCookie === null ? request.headers : setHeader([...request.headers], "Cookie", firstCookie);
    return (this.#headers ??= Object.fromEntries(
      all.flatMap((name, i) => (i % 2 === 0 && name !== "Content-Length" ? [[name, [all[i + 1]]]] : [])),
    ));
  }

  get cookies(): object {
    const { request, firstCookie } = this.#transfer;
    const pairs = pairsOf(firstCookie ?? headerOf(request.headers, "Cookie"));
    const cookies = pairs.map(([name, value]) => ({ name, value, replace: false }));
    return { ...Object.groupBy(cookies, ({ name }) => name) };
  }

  listFields(): void {
    if (#transfer in this) makePlain(this, REQUEST_KEYS);
  }

  toJSON(): object {
    return { method: this.method, url: this.url, headers: this.headers, body: this.body, cookies: this.cookies };
  }
}

/**
 * Makes the named fields and methods ordinary own properties, in that order, as they are in k6. It also resets the
 * object's prototype, because a clone with that prototype would lack the private fields.
 */
function makePlain(object: object, names: readonly string[]): void {
  if (Object.getPrototypeOf(object) === Object.prototype) return;
  const values = names.map((name) => Reflect.get(object, name));
  // A frozen object can only be left as it is.
  if (!Reflect.setPrototypeOf(object, Object.prototype)) return;
  for (const name of names) Reflect.deleteProperty(object, name);
  names.forEach((name, i) => Reflect.set(object, name, values[i]));
}

type Reader = (answer: Exchange | null, transfer: Transfer | null) => unknown;

/** Computes the rarely used fields of a response. `answer` is null unless a complete response arrived. */
const FIELDS: Readonly<Record<string, Reader>> = {
  remote_ip: (_, transfer) => transfer?.exchange?.peer?.address ?? "",
  remote_port: (_, transfer) => transfer?.exchange?.peer?.port ?? 0,
  url: (_, transfer) => transfer?.hop.target.url.href ?? "",
  status_text: (answer) => (answer === null ? "" : statusTextOf(answer)),
  proto: (answer) => (answer === null ? "" : protoOf(answer)),
  cookies: (answer) => responseCookiesOf(answer?.values!("set-cookie") ?? []),
  tls_version: (answer) => (answer === null ? "" : tlsVersionOf(answer)),
  tls_cipher_suite: (answer) => answer?.peer?.cipherSuite.replace(/(?<=_WITH_CHACHA20_POLY1305)_SHA256$/, "") ?? "",
  ocsp: (answer) => ({ ...ocspOf(answer?.peer) }),
};

/** The fields and the methods are in k6's order. */
const KEYS = `remote_ip remote_port url status status_text proto headers cookies body timings tls_version
  tls_cipher_suite ocsp error error_code request`.split(/\s+/);
const METHODS = ["clickLink", "html", "json", "submitForm"] as const;

export class Response extends LazyFields {
  status: number;
  error: string;
  error_code: number;
  /** The transfer is null if the arguments of the request were invalid. */
  readonly #transfer: Transfer | null;
  readonly #navigate: Navigate;
  /** The body, if it was decompressed or was taken from the exchange. */
  readonly #content: CompactBody | null;
  readonly #isTaken: boolean;
  #body: unknown = UNREAD;
  #json: unknown = UNREAD;
  /** The document for the selectors that no scan serves. The script gets only copies of its parts. */
  #selectable: unknown = UNREAD;
  #jsonBody: JsonBody | null = null;
  /** True once the script may have replaced the body, so that the bytes that were received no longer count. */
  #mayBeReplaced = false;
  #headers: unknown = UNREAD;
  #timings: unknown = UNREAD;
  #request: unknown = UNREAD;
  #lastPart: unknown = UNREAD;

  constructor(transfer: Transfer | null, failure: Failure | null, navigate: Navigate) {
    super();
    this.status = failure === null ? (transfer?.exchange?.status ?? 0) : 0;
    this.error = failure === null ? "" : failure.message;
    this.error_code = errorCodeOf(this.status, failure);
    this.#transfer = transfer;
    this.#navigate = navigate;
    const answer = this.#answer();
    this.#isTaken = typeof answer?.bodyText === "string" && transfer!.decodedBody === null;
    this.#content = transfer?.decodedBody ?? answer?.bodyText ?? null;
    // The transfer and the exchange are older, so only a full garbage collection might free the body there.
    if (transfer !== null) transfer.decodedBody = null;
    if (this.#isTaken) answer!.bodyText = null;
  }

  static {
    for (const [name, read] of Object.entries(FIELDS)) {
      const set = function (this: Response, value: unknown): unknown {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
        return value;
      };
      const get = function (this: Response): unknown {
        return set.call(this, read(this.#answer(), this.#transfer));
      };
      Object.defineProperty(this.prototype, name, { get, set, enumerable: true, configurable: true });
    }
    for (const name of ["body", "headers", "timings", "request"])
      Object.defineProperty(this.prototype, name, { enumerable: true });
    for (const name of REQUEST_KEYS.slice(2)) Object.defineProperty(RequestView.prototype, name, { enumerable: true });
    // As in k6, a method stays bound to its response when a script takes it out, as in `const { json } = response`.
    for (const name of METHODS) {
      const method: (argument?: unknown) => unknown = this.prototype[name];
      const get = function (this: Response): unknown {
        return method.bind(this);
      };
      const set = function (this: Response, value: unknown): void {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
      };
      Object.defineProperty(this.prototype, name, { get, set, enumerable: true });
    }
    const [getBody, getJson] = [getterOf(this.prototype, "body"), getterOf(this.prototype, "json")];
    responses.outlineOf = (response, text) => {
      if (typeof response !== "object" || response === null || !(#transfer in response)) return null;
      const read = readOf(text);
      // A document that has been parsed needs no scan, and the script may have changed that of `json()`.
      const parsed = read.source === true ? response.#json : response.#selectable;
      if (read.source !== false && (parsed !== UNREAD || getterOf(response, "json") !== getJson)) return null;
      return getterOf(response, "body") === getBody ? (response.#scannable()?.outline(read) ?? null) : null;
    };
  }

  /**
   * Lists a failed check with the response that it has judged. `value` is that response, or the document or the body that
   * the script has just taken from it. Returns false if it is neither.
   */
  static explainFailedCheck(value: unknown, name: string, { session }: Vu): boolean {
    const response = Response.#sourceOf(value, session);
    if (response === null) return false;
    const answer = response.#answer();
    const transfer = response.#transfer!;
    if (answer === null || answer.isFailed) return true;
    // The list may quote the body, so the exchange gets it back meanwhile.
    if (response.#isTaken) answer.bodyText = response.#content as string;
    transfer.operation!.explainFailedCheck(name, transfer.prepared!, answer);
    if (response.#isTaken) answer.bodyText = null;
    return true;
  }

  /** Returns the exchange of a response, or of the part of its body that was read last. */
  static exchangeOf(value: unknown, { session }: Vu): Exchange | null {
    const response = Response.#sourceOf(value, session);
    return response === null ? null : (response.#transfer?.exchange ?? null);
  }

  static #sourceOf(part: unknown, session: Vu["session"]): Response | null {
    const isObject = typeof part === "object" && part !== null;
    if (isObject && #transfer in part) return part;
    if (!isObject && typeof part !== "string") return null;
    const isOwn = lastRead !== null && lastRead.#transfer?.exchange?.actor === session?.actor;
    return isOwn && part === lastRead!.#lastPart ? lastRead : null;
  }

  static #taken(response: Response, part: unknown): unknown {
    if (lastRead !== response) lastRead = response;
    return (response.#lastPart = part);
  }

  get body(): unknown {
    if (this.#body !== UNREAD) return Response.#taken(this, this.#body);
    const answer = this.#answer();
    this.#body = answer === null ? partOf(this.#transfer) : bodyOf(answer, this.#content, this.#transfer!.request);
    return Response.#taken(this, this.#body);
  }

  set body(value: unknown) {
    this.#body = value;
    this.#json = UNREAD;
    this.#selectable = UNREAD;
    this.#jsonBody = null;
    this.#mayBeReplaced = true;
  }

  get headers(): unknown {
    return this.#headers === UNREAD
      ? (this.#headers = responseHeadersOf(this.#answer()?.headers!() ?? []))
      : this.#headers;
  }

  set headers(value: unknown) {
    this.#headers = value;
  }

  get timings(): unknown {
    return this.#timings === UNREAD ? (this.#timings = timingsOf(this.#transfer?.exchange ?? null)) : this.#timings;
  }

  set timings(value: unknown) {
    this.#timings = value;
  }

  get request(): unknown {
    if (this.#request === UNREAD) this.#request = this.#transfer === null ? null : new RequestView(this.#transfer);
    return this.#request;
  }

  set request(value: unknown) {
    this.#request = value;
  }

  /** As in k6, all calls without a selector share one document, and a selector gives a new value from the body. */
  json(selector?: unknown): unknown {
    if (selector !== undefined) return Response.#taken(this, this.#select(String(selector)));
    if (this.#jsonBody?.document) this.#json = this.#jsonBody.document.whole();
    if (this.#json === UNREAD) this.#json = documentOf(this.#text("JSON"), true);
    return Response.#taken(this, this.#json);
  }

  html(selector?: unknown): Selection {
    const { parseHTML } = require("../html/selection.ts") as typeof import("../html/selection.ts");
    const page = parseHTML(this.#text("HTML"), this.#url());
    return selector === undefined ? page : page.find(String(selector));
  }

  submitForm(args?: unknown): unknown {
    const request = formRequestOf(this.html(), this.#url(), args);
    return this.#navigate(this.#transfer!.request.sender, ...request);
  }

  clickLink(args?: unknown): unknown {
    const request = linkRequestOf(this.html(), this.#url(), args);
    return this.#navigate(this.#transfer!.request.sender, ...request);
  }

  listFields(): void {
    if (!(#transfer in this)) return;
    this.#mayBeReplaced = true;
    makePlain(this, [...KEYS, ...METHODS]);
  }

  override hasOwnProperty(name: PropertyKey): boolean {
    this.listFields();
    return Object.hasOwn(this, name);
  }

  toJSON(): object {
    return { ...Object.fromEntries(KEYS.map((key) => [key, Reflect.get(this, key)])), ...(this as object) };
  }

  #answer(): Exchange | null {
    return this.#transfer?.failure === null ? this.#transfer.exchange : null;
  }

  #select(selector: string): unknown {
    const scanned = this.#selectable === UNREAD && this.#scannable()?.select(selector);
    if (scanned) return scanned[0];
    if (this.#selectable === UNREAD) this.#selectable = documentOf(this.#text("JSON"), false);
    return copyOf(select(this.#selectable, selector));
  }

  /** Returns null unless the body is the text of the bytes that were received. */
  #scannable(): JsonBody | null {
    const answer = this.#answer();
    if (answer === null || this.#mayBeReplaced || this.#transfer!.request.responseType !== "text") return null;
    return hasNoContent(answer) ? null : (this.#jsonBody ??= new JsonBody(this.#content ?? answer.body));
  }

  #url(): string {
    return String(Reflect.get(this, "url"));
  }

  #text(format: string): string {
    const { body } = this;
    if (typeof body === "string") return body;
    if (body instanceof ArrayBuffer) return Buffer.from(body).toString();
    throw new Error(
      `the body is null so we can't transform it to ${format} - this likely was because of a request error getting the response`,
    );
  }
}

// Delete `constructor` from these prototypes, so that reading it reaches the getter on `LazyFields.prototype`.
for (const { prototype } of [Response, RequestView]) Reflect.deleteProperty(prototype, "constructor");

function bodyOf(answer: Exchange, content: CompactBody | null, { responseType }: ScriptRequest): unknown {
  if (responseType === "none" || hasNoContent(answer)) return null;
  const body = content ?? answer.body;
  return responseType === "text" ? textOfBody(body) : arrayBufferOf(lentBytesOf(body));
}

function hasNoContent({ status }: Exchange): boolean {
  return status === 204 || status === 304;
}

/** Returns the part of a broken response's body that has arrived, or null if not even its headers have. */
function partOf(transfer: Transfer | null): unknown {
  const exchange = transfer?.exchange;
  if (!exchange || exchange.status < 200 || exchange.error === "too_large" || exchange.error === "generator")
    return null;
  if (exchange.error === null && transfer.failure?.code !== DECOMPRESSION) return null;
  const bytes = decodedPart(exchange.body, exchange.header("content-encoding") ?? "");
  return exchange.error === null && bytes.length === 0 ? null : bodyOf(exchange, bytes, transfer.request);
}

/** Returns the status with its reason phrase. HTTP/2 sends no phrase, so the standard one is used, as in k6. */
function statusTextOf(answer: Exchange): string {
  const line = answer.statusLine!();
  if (!line.startsWith("HTTP/2")) return receivedText(line.slice(line.indexOf(" ") + 1));
  return `${answer.status} ${STATUS_CODES[answer.status] ?? ""}`;
}

function timingsOf(exchange: Exchange | null): object {
  const { setup, writtenMs = 0, firstByteMs = 0, endMs = 0 } = exchange ?? {};
  const { blockedMs = 0, connectingMs = 0, tlsMs = 0 } = setup ?? {};
  const duration = exchange === null ? 0 : durationOf(exchange);
  const receiving = writtenMs > 0 && firstByteMs > 0 ? receivingMsOf(exchange!) : 0;
  const waiting = writtenMs > 0 ? (firstByteMs || endMs) - writtenMs : 0;
  return {
    duration,
    // As in k6, `blocked` includes the time for connecting and for the TLS handshake.
    blocked: blockedMs + connectingMs + tlsMs,
    looking_up: 0,
    connecting: connectingMs,
    tls_handshaking: tlsMs,
    sending: writtenMs > 0 ? Math.max(0, duration - (endMs - writtenMs)) : 0,
    waiting,
    receiving,
  };
}

/** As in k6, invalid JSON throws only if `isRequired`, and otherwise gives undefined. */
function documentOf(text: string, isRequired: boolean): unknown {
  // Skip parsing HTML error pages, because an exception from `JSON.parse` costs half as much as a whole request.
  let flaw = "Unexpected token '<'";
  try {
    if (text[0] !== "<") return JSON.parse(text);
  } catch (error) {
    flaw = (error as Error).message;
  }
  if (isRequired) throw jsonErrorOf(text, flaw);
  return undefined;
}

/** Copies parsed JSON, several times faster than `structuredClone`. */
function copyOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) if (typeof copy[key] === "object" && Object.hasOwn(copy, key)) copy[key] = copyOf(copy[key]);
  return copy;
}
