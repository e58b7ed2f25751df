// Builds the response and the error that hooks receive. Under Artillery they are objects of Node's HTTP client and of
// the package got.

import { Duplex, Readable } from "node:stream";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { withUserAgent } from "../../../protocols/http/user-agent.ts";
import { DEFAULT_REDIRECTS } from "../plan/client-options.ts";
import type { Loose } from "./bundle.ts";
import { membersOf, withLacking } from "./lacking.ts";
import { phasesOf, type Result, urlOf } from "./transfer.ts";

const words = (text: string): string[] => text.split(/\s+/);

const OF_RESPONSE = words("client connection rawTrailers setTimeout signal socket trailers trailersDistinct");
const OF_CLIENT_REQUEST = words(`abort addTrailers agent appendHeader chunkedEncoding clearTimeout connection
  flushHeaders getRawHeaderNames maxRequestsOnConnectionReached onSocket outputData outputSize removeHeader sendDate
  setHeader setHeaders setNoDelay setSocketKeepAlive setTimeout shouldKeepAlive socket strictContentLength
  upgradeOrConnect useChunkedEncodingByDefault`);
const OF_GOT_REQUEST = words("allowHalfOpen downloadProgress flush isAborted isReadonly socket uploadProgress");
const OF_GOT_OPTIONS = words(`agent cacheOptions context copyPipedHeaders createNativeRequestOptions enableUnixSockets
  freeze getFallbackRequestFunction getRequestFunction hooks ignoreInvalidCookies isStream merge methodRewriting
  pagination parseJson prefixUrl resolveBodyOnly responseType setHost strictContentLength stringifyJson`);

const CLIENT_REQUEST = withLacking({}, "response.req.", [...OF_CLIENT_REQUEST, ...membersOf(Duplex.prototype)]);
const GOT_REQUEST = withLacking({}, "response.request.", [...OF_GOT_REQUEST, ...membersOf(Duplex.prototype)]);
const GOT_OPTIONS = withLacking({ toJSON }, "response.request.options.", OF_GOT_OPTIONS);
const ERROR = withLacking(Object.create(Error.prototype) as object, "error.", ["cause", "request", "timings"]);

/** The members that few hooks read are computed on their first use. */
export class HookResponse {
  readonly statusCode: number;
  readonly statusMessage: string;
  readonly httpVersion: string;
  readonly headers: Loose;
  readonly rawHeaders: string[];
  readonly body: string;
  readonly url: string;
  readonly ip: string | undefined;
  readonly ok: boolean;
  readonly timings: Loose;
  readonly complete = true;
  readonly aborted = false;
  readonly upgrade = false;
  readonly isFromCache = false;
  readonly retryCount = 0;
  readonly #result: Result;
  readonly #params: Loose;
  #req: Loose | undefined;
  #request: Loose | undefined;

  static {
    withLacking(this.prototype, "response.", [...OF_RESPONSE, ...membersOf(Readable.prototype)]);
  }

  constructor(result: Result, params: Loose, body: string) {
    const { request, exchange } = result;
    const { status } = exchange;
    const line = exchange.statusLine!();
    this.#result = result;
    this.#params = params;
    this.statusCode = status;
    this.statusMessage = line.slice("HTTP/1.1 200 ".length);
    this.httpVersion = line.slice("HTTP/".length, "HTTP/1.1".length);
    // Responses with the same headers share the list, and a hook may change it.
    this.rawHeaders = [...exchange.headers!()];
    this.headers = headersOf(this.rawHeaders);
    this.body = body;
    this.url = request.origin + request.path;
    this.ip = exchange.peer?.address;
    this.ok = (status >= 200 && status < (params["followRedirect"] ? 300 : 400)) || status === 304;
    this.timings = timingsOf(exchange, request);
  }

  get httpVersionMajor(): number {
    return Number(this.httpVersion[0]);
  }

  get httpVersionMinor(): number {
    return Number(this.httpVersion[2]);
  }

  get headersDistinct(): Loose {
    const distinct: Loose = Object.create(null);
    for (const [name, value] of pairsOf(this.rawHeaders)) (distinct[name] ??= []).push(value);
    return distinct;
  }

  get requestUrl(): URL {
    return urlOf(this.#result.hops[0]!);
  }

  get redirectUrls(): URL[] {
    return this.#result.hops.slice(1).map(urlOf);
  }

  get req(): Loose {
    return (this.#req ??= clientRequestOf(this.#result, this));
  }

  get request(): Loose {
    const { request, exchange } = this.#result;
    const body = request.body ?? undefined;
    return (this.#request ??= inheriting(GOT_REQUEST, {
      options: gotOptionsOf({ ...this.#params, body }, urlOf(request), headersOf(withUserAgent(request.headers))),
      response: this,
      requestUrl: this.requestUrl,
      redirectUrls: this.redirectUrls,
      retryCount: 0,
      isFromCache: false,
      ip: this.ip,
      timings: this.timings,
      reusedSocket: exchange.setup === null,
    }));
  }
}

/** Returns the first argument of an `onError` hook. */
export function hookErrorOf(code: string, reason: string, params: Loose): Error {
  const name = code === "ETIMEDOUT" ? "TimeoutError" : "RequestError";
  const options = gotOptionsOf(params, URL.parse(params["url"]), params["headers"]);
  const error = Object.assign(Object.setPrototypeOf(new Error(reason), ERROR) as Error, { name, code });
  return Object.defineProperty(error, "options", { value: options });
}

function toJSON(this: Loose): Loose {
  return { ...this };
}

/** An assignment would call the setters of `lacking`. */
function inheriting(lacking: object, own: Loose): Loose {
  return Object.setPrototypeOf(own, lacking);
}

function pairsOf(list: readonly string[]): [name: string, value: string][] {
  return list.flatMap((name, i) => (i % 2 === 0 ? [[name.toLowerCase(), list[i + 1]!] as [string, string]] : []));
}

function headersOf(list: readonly string[]): Loose {
  const headers: Loose = {};
  for (let i = 0; i < list.length; i += 2) {
    const [name, value] = [list[i]!.toLowerCase(), list[i + 1]!];
    if (name === "set-cookie") (headers[name] ??= []).push(value);
    else headers[name] = Object.hasOwn(headers, name) ? `${headers[name]}, ${value}` : value;
  }
  return headers;
}

function timingsOf(exchange: Exchange, { origin }: PreparedRequest): Loose {
  const phases = phasesOf(exchange);
  const end = Date.now();
  const [start, response] = [end - phases.total, end - phases.download];
  const connect = start + phases.dns + phases.tcp;
  const secureConnect = origin.startsWith("https:") ? connect + phases.tls : undefined;
  const upload = response - phases.firstByte;
  return { start, socket: start, lookup: start + phases.dns, connect, secureConnect, upload, response, end, phases };
}

function clientRequestOf({ request, exchange }: Result, res: HookResponse): Loose {
  const { method, path, body } = request;
  const { host, hostname, protocol } = urlOf(request);
  const sizeBytes = [body ?? []].flat().reduce((sum, part) => sum + Buffer.byteLength(part), 0);
  const length = body === null ? {} : { "content-length": String(sizeBytes) };
  const headers: Loose = { host, ...headersOf(withUserAgent(request.headers)), ...length };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return inheriting(CLIENT_REQUEST, {
    method,
    path,
    protocol,
    host: hostname,
    _header: `${method} ${path} HTTP/1.1\r\n${lines.join("")}\r\n`,
    getHeaders: () => ({ ...headers }),
    getHeaderNames: () => Object.keys(headers),
    getHeader: (name: string): unknown => headers[name.toLowerCase()],
    hasHeader: (name: string) => Object.hasOwn(headers, name.toLowerCase()),
    reusedSocket: exchange.setup === null,
    timings: res.timings,
    finished: true,
    headersSent: true,
    aborted: false,
    res,
  });
}

function gotOptionsOf(params: Loose, url: URL | null, headers: Loose): Loose {
  const defaults = { username: "", password: "", http2: false, allowGetBody: false, maxRedirects: DEFAULT_REDIRECTS };
  const timeout = { response: 1000 * params["timeout"] };
  return inheriting(GOT_OPTIONS, { ...defaults, ...params, url, searchParams: url?.searchParams, headers, timeout });
}
