// Reads the arguments of a script's request: its method, URL, body and params.

import { readDuration } from "../../../../plan/syntax/units.ts";
import type { Body } from "../../../../protocols/contract/request-body.ts";
import type { CookieJar } from "../../../../protocols/http/cookies.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import { codingsOf, compressed, encodeBody } from "./body.ts";
import { clientOf, type Hop, type HttpClient, type Target } from "./client.ts";
import { type RequestCookie, requestCookiesOf, storeOf } from "./cookies.ts";
import { INVALID_URL, InvalidRequest } from "./errors.ts";
import { DEFAULT_STATUSES, ExpectedStatuses } from "./expected.ts";
import { canonicalName, headerOf, setHeader } from "./headers.ts";
import { NamedUrl } from "./url.ts";

const DEFAULT_TIMEOUT_MS = 60_000;

export type ResponseType = "text" | "binary" | "none";

/** The state of the `k6/http` module for one VU. */
export class Sender {
  readonly vu: Vu;
  expected: ExpectedStatuses | null = DEFAULT_STATUSES;
  #scope: Vu["scope"] = null;
  #client: HttpClient | null = null;
  #latest: Target | null = null;

  constructor(vu: Vu) {
    this.vu = vu;
  }

  /** The client of the VU's current scenario. It is not available in the init context. */
  get client(): HttpClient {
    const { scope } = this.vu;
    if (scope !== this.#scope) {
      this.#scope = scope;
      this.#client = clientOf(scope!);
      this.#latest = null;
    }
    return this.#client!;
  }

  /** Throws an InvalidRequest if the text is not a URL. */
  targetOf(url: string): Target {
    const { client } = this;
    return (this.#latest = client.targetOf(url, this.#latest));
  }
}

export class ScriptRequest implements Hop {
  readonly sender: Sender;
  readonly method: string;
  readonly target: Target;
  body: Body | null = null;
  /** The body before compression. */
  plainBody: Body | null = null;
  headers: readonly string[];
  tags: TagSet;
  timeoutMs = DEFAULT_TIMEOUT_MS;
  /** The most redirects to follow, or null if neither the request nor the script sets a limit. */
  redirects: number | null;
  responseType: ResponseType;
  expected: ExpectedStatuses | null;
  throws: boolean;
  auth = "";
  /** The jar from the request's params, or null to use the VU's jar. */
  jar: CookieJar | null = null;
  cookies: readonly RequestCookie[] | null = null;

  /** Throws an InvalidRequest if the URL is not valid. */
  constructor(sender: Sender, tags: TagSet, method: string, url: unknown) {
    const { client, vu } = sender;
    const { options } = vu.script;
    this.sender = sender;
    this.method = method;
    this.tags = tags;
    if (typeof url === "string") this.target = sender.targetOf(url);
    else if (url instanceof NamedUrl) {
      this.target = sender.targetOf(String(url.url));
      if (url.name !== url.clean_url && tags.get("name") === undefined) this.tags = tags.with("name", String(url.name));
    } else throw new InvalidRequest(`invalid URL: a URL must be a string, but is ${typeOf(url)}`, INVALID_URL);
    this.headers = client.defaultHeaders;
    this.redirects = options.maxRedirects;
    this.responseType = options.discardResponseBodies ? "none" : "text";
    this.expected = sender.expected;
    this.throws = options.throws;
  }

  /** Encodes the body. `mayChange` is true for async requests, as the script may change the body before it is sent. */
  setBody(body: unknown, mayChange: boolean): void {
    if (typeof body === "string") return void (this.body = this.plainBody = body);
    const encoded = encodeBody(body, mayChange, (text) => this.sender.vu.script.logOnce("warn", text));
    this.body = this.plainBody = encoded.body;
    if (encoded.contentType !== null) this.headers = [...this.headers, "Content-Type", encoded.contentType];
  }

  setParams(params: Readonly<Record<string, unknown>>): void {
    for (const name of Object.keys(params)) {
      const value = params[name];
      if (name === "responseCallback") this.expected = callbackOf(value);
      else if (value !== undefined && value !== null) this.#setParam(name, value);
    }
    const { compression } = params;
    if (compression !== undefined && compression !== null) this.#compress(codingsOf(String(compression)));
  }

  #setParam(name: string, value: {}): unknown {
    switch (name) {
      case "headers":
        return this.#addHeaders(value as Record<string, unknown>);
      case "tags":
        return this.#addTags(value);
      case "timeout":
        return (this.timeoutMs = timeoutOf(value));
      case "cookies":
        return (this.cookies = requestCookiesOf(value));
      case "jar":
        return (this.jar = storeOf(value) ?? null);
      case "redirects":
        return (this.redirects = Math.trunc(Number(value)) || 0);
      case "responseType":
        if (value === "text" || value === "binary" || value === "none") return (this.responseType = value);
        throw new InvalidRequest(`${String(value)} does not belong to ResponseType values`);
      case "auth":
        return (this.auth = String(value));
      case "throw":
        return (this.throws = Boolean(value));
      case "compression":
        return undefined;
      default:
        return this.sender.vu.script.logOnce("warn", `The request parameter "${name}" has no effect, here or in k6.`);
    }
  }

  #addHeaders(own: Readonly<Record<string, unknown>>): void {
    const headers = this.headers.slice();
    for (const name of Object.keys(own)) setHeader(headers, canonicalName(name), String(own[name]));
    this.headers = headers;
  }

  #addTags(tags: unknown): void {
    try {
      this.tags = this.tags.withAll(tags);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      throw new InvalidRequest(`invalid HTTP request metric tags: ${error.message}`);
    }
  }

  /** Compresses the body. As in k6, a `Content-Encoding` header that the script has set is not overwritten. */
  #compress(codings: readonly string[]): void {
    if (this.body === null || codings.length === 0) return;
    this.body = compressed(this.body, codings);
    if (!headerOf(this.headers, "Content-Encoding"))
      this.headers = setHeader([...this.headers], "Content-Encoding", codings.join(", "));
  }
}

/** Throws an InvalidRequest if an argument is not valid, and an Error if the VU may not send now. */
export function requestOf(
  sender: Sender,
  method: string,
  url: unknown,
  body: unknown,
  params: unknown,
  mayChange = false,
): ScriptRequest {
  const tags = sender.vu.withCall(sender.vu.tagsFor("Making http requests"));
  const request = new ScriptRequest(sender, tags, method || "GET", url);
  if (body !== undefined && body !== null) request.setBody(body, mayChange);
  if (typeof params === "object" && params !== null) request.setParams(params as Record<string, unknown>);
  return request;
}

function typeOf(value: unknown): string {
  return value === null || value === undefined ? String(value) : `of type ${typeof value}`;
}

function callbackOf(value: unknown): ExpectedStatuses | null {
  if (value === null || value === undefined) return null;
  if (value instanceof ExpectedStatuses) return value;
  throw new InvalidRequest("unsupported responseCallback");
}

/** Caches the last parsed timeout, because scripts usually pass the same value with every request. */
let latestTimeout = { written: null as unknown, ms: 0 };

function timeoutOf(written: unknown): number {
  if (written === latestTimeout.written) return latestTimeout.ms;
  const read = readDuration(typeof written === "string" && /^[\d.]+$/.test(written) ? Number(written) : written);
  if (!read.ok)
    throw new InvalidRequest(`invalid timeout value: ${JSON.stringify(written)} is not a duration such as "10s"`);
  latestTimeout = { written, ms: Math.ceil(read.value) };
  return latestTimeout.ms;
}
