// Encodes HTTP/1.1 requests. The part that is the same in all requests of one plan step is built only once.

import type { ProxyServer } from "../../../net/proxy-choice.ts";
import { HEADER_VALUE_PATTERN, UNSENDABLE_HEADERS } from "../../../plan/syntax/headers.ts";
import type { PreparedRequest } from "../../contract/driver.ts";
import { type Body, piecesOf, sizeOf } from "../../contract/request-body.ts";
import { IS_PATH, IS_TOKEN, listOf, METHODS_WITH_BODY } from "../grammar.ts";
import { closesAfterResponse, type StepFacts, StepCache } from "../step-cache.ts";
import { passesHeader } from "../unsendable.ts";
import { withUserAgent } from "../user-agent.ts";

/** An encoded HTTP/1.1 request, ready to be written. */
export interface Message {
  /** The whole request if `body` is null, and otherwise the part before the body. A string is written as Latin-1. */
  readonly head: Buffer | string;
  readonly body: readonly Uint8Array[] | null;
  readonly sizeBytes: number;
  /** True if the request carries `connection: close`. */
  readonly closes: boolean;
}

/** The parts that all requests of a step share, together with the step's most recent request. */
interface StepParts extends StepFacts {
  readonly before: string;
  /** The text from the HTTP version up to the last header that does not depend on the body. */
  readonly after: string;
  readonly closes: boolean;
  /** The value of the step's own `content-length` header, or -1 if it has none. */
  readonly contentLength: number;
  path: string | null;
  body: Body | null;
  message: Message | null;
  /**
   * The most recent request with a `traceparent` header. `start` is the text before that header's value, and `end` is
   * the text after it.
   */
  traced: (Message & { path: string; source: Body | null; start: string; end: string }) | null;
}

/** Encodes the requests to one origin. */
export class RequestEncoder {
  readonly #host: string;
  readonly #proxy: ProxyServer | null;
  readonly #steps = new StepCache<StepParts>((request) => this.#compose(request));
  /** The last request that was encoded twice in a row. A step without variables reuses one request object. */
  #constant: PreparedRequest | null = null;
  #message: Message | null = null;

  /** `host` includes the port unless it is the default. With a `proxy`, the request line carries the absolute URL. */
  constructor(host: string, proxy: ProxyServer | null = null) {
    this.#proxy = proxy;
    this.#host = host;
  }

  /** Returns null if the request is invalid in HTTP or sets a header that is reserved for the client. */
  encode(request: PreparedRequest): Message | null {
    if (request === this.#constant) return this.#message;
    const { path, body } = request;
    const common = this.#steps.of(request);
    if (common === null) return null;
    if (request.traceparent !== undefined) return tracedMessageOf(common, path, body, request.traceparent);
    if (common.path === path && common.body === body) {
      // A request that is encoded twice is probably constant, so it is converted to a buffer and cached.
      if (common.message !== null && typeof common.message.head !== "string") return common.message;
      common.message = inBytes(messageOf(common, path, body));
      this.#constant = request;
      this.#message = common.message;
      return common.message;
    }
    if (!IS_PATH.test(path)) return null;
    const message = messageOf(common, path, body);
    if (message === null) return null;
    common.path = path;
    common.body = body;
    common.message = message;
    return message;
  }

  #compose(request: PreparedRequest): StepParts | null {
    const { method, headers } = request;
    if (!IS_TOKEN.test(method)) return null;
    const closesAfter = closesAfterResponse(request);
    let host = this.#host;
    let closes = closesAfter;
    let connection: string | null = null;
    let contentLength = -1;
    const authorization = this.#proxy?.authorization ?? null;
    let fields = authorization === null ? "" : `proxy-authorization: ${authorization}\r\n`;
    const sent = withUserAgent(headers, request.http);
    for (let i = 0; i + 1 < sent.length; i += 2) {
      const name = sent[i]!;
      const value = sent[i + 1]!;
      const key = keyOf(name) ?? (passesHeader(request, name) ? name : null);
      if (key === null || !HEADER_VALUE_PATTERN.test(value)) return null;
      if (key === "host") host = value;
      else if (key === "connection") {
        const options = listOf(value);
        if (options.some((option) => option !== "close" && option !== "keep-alive")) {
          if (request.http?.passesHeaders !== true) return null;
          connection = value;
        }
        if (request.http?.addsKeepAlive === false && !closesAfter) connection = value;
        closes ||= options.includes("close");
      } else if (key === "content-length") {
        if (!/^\d{1,15}$/.test(value)) return null;
        contentLength = Number(value);
      } else {
        fields += `${name}: ${value}\r\n`;
      }
    }
    if (connection !== null && closesAfter) connection += ", close";
    connection ??= closes ? "close" : request.http?.addsKeepAlive === false ? null : "keep-alive";
    const after = ` HTTP/1.1\r\nhost: ${host}\r\n${connection === null ? "" : `connection: ${connection}\r\n`}${fields}`;
    return {
      method,
      headers,
      closesAfter,
      before: this.#proxy === null ? `${method} ` : `${method} http://${this.#host}`,
      after,
      closes,
      contentLength,
      path: null,
      body: null,
      message: null,
      traced: null,
    };
  }
}

const MAX_KNOWN_NAMES = 1000;
/** Caches header names that were validated and lower-cased, as headers with variables are encoded for every request. */
const keys = new Map<string, string>();

/** Returns a header's name in lower case, or null if the header may not be sent. */
function keyOf(name: string): string | null {
  const known = keys.get(name);
  if (known !== undefined) return known;
  const key = name.toLowerCase();
  if (!IS_TOKEN.test(name) || UNSENDABLE_HEADERS.has(key)) return null;
  if (keys.size < MAX_KNOWN_NAMES) keys.set(name, key);
  return key;
}

/** Builds the request. Returns null if the step's `content-length` header does not match the body. */
function messageOf(common: StepParts, path: string, body: Body | null): Message | null {
  const { before, after, closes, contentLength, method } = common;
  const length = sizeOf(body);
  if (contentLength >= 0 && contentLength !== length) return null;
  const sendsLength = length > 0 || contentLength >= 0 || METHODS_WITH_BODY.has(method);
  const head = `${before}${path}${after}${sendsLength ? `content-length: ${length}\r\n` : ""}\r\n`;
  const sizeBytes = head.length + length;
  // If the body has as many bytes as characters, it is ASCII and can go into the same write as the headers.
  if (typeof body === "string" && length === body.length) return { head: head + body, body: null, sizeBytes, closes };
  return { head, body: length === 0 ? null : piecesOf(body), sizeBytes, closes };
}

function tracedMessageOf(common: StepParts, path: string, source: Body | null, value: string): Message | null {
  if (common.traced === null || common.traced.path !== path || common.traced.source !== source) {
    const plain = IS_PATH.test(path) ? messageOf(common, path, source) : null;
    if (plain === null) return null;
    // `join` makes a flat string, whereas V8 would walk the pieces of a concatenated one for every write.
    const at = common.before.length + path.length + common.after.length;
    const head = plain.head as string;
    const start = [head.slice(0, at), "traceparent: "].join("");
    const end = ["\r\n", head.slice(at)].join("");
    const sizeBytes = plain.sizeBytes - head.length + start.length + end.length;
    common.traced = { head, body: plain.body, sizeBytes, closes: plain.closes, path, source, start, end };
  }
  const { start, end, body, sizeBytes, closes } = common.traced;
  return { head: start + value + end, body, sizeBytes: sizeBytes + value.length, closes };
}

function inBytes(message: Message | null): Message | null {
  if (message === null || typeof message.head !== "string") return message;
  return { ...message, head: Buffer.from(message.head, "latin1") };
}
