// Encodes the header block of an HTTP/2 request. The part that all requests of a step share is built only once.
//
// The encoder uses neither Huffman coding nor the dynamic table, so the same bytes are valid on every connection and
// the target's table stays empty. Browsers send somewhat fewer bytes.

import { type ErrorDetail, errorDetail } from "../../../metrics/errors/error-details.ts";
import { HEADER_VALUE_PATTERN, UNSENDABLE_HEADERS } from "../../../plan/syntax/headers.ts";
import type { PreparedRequest } from "../../contract/driver.ts";
import { type Body, Pieces } from "../../contract/request-body.ts";
import { IS_PATH, IS_TOKEN, listOf, trimmed, METHODS_WITH_BODY } from "../grammar.ts";
import { closesAfterResponse, type StepFacts, StepCache } from "../step-cache.ts";
import { passesHeader } from "../unsendable.ts";
import { withUserAgent } from "../user-agent.ts";
import { STATIC } from "./static-table.ts";

export interface Message {
  readonly block: Buffer;
  readonly body: Uint8Array | Pieces | null;
  /** True if the connection is to be closed after the response. */
  readonly closes: boolean;
  /** Set if the request has a header that HTTP/2 forbids. The error is reported only if the target selects HTTP/2. */
  readonly flaw: ErrorDetail | null;
}

interface StepParts extends StepFacts {
  /** The encoded :method, :scheme and :authority pseudo-headers. */
  readonly before: Buffer;
  /** The encoded headers that follow :path and do not depend on the body. */
  readonly after: Buffer;
  readonly closes: boolean;
  readonly flaw: ErrorDetail | null;
  /** The value of the step's own `content-length` header, or -1 if it has none. */
  readonly contentLength: number;
  path: string | null;
  body: Body | null;
  message: Message | null;
}

/** An encoded length up to 2^28 takes at most this many bytes. */
const MAX_LENGTH_BYTES = 5;
/** An encoded `content-length` header always fits into this many bytes. */
const CONTENT_LENGTH_BYTES = 32;
/** No value in the static table is longer than this. */
const MAX_STATIC_VALUE_LENGTH = 13;
const NAME_INDEX = new Map<string, number>();
const FIELD_INDEX = new Map<string, number>();
for (const [i, [name, value]] of STATIC.entries()) {
  NAME_INDEX.getOrInsert(name, i + 1);
  FIELD_INDEX.set(`${name} ${value}`, i + 1);
}

/** Encodes the requests to one origin. */
export class RequestEncoder {
  readonly #scheme: string;
  readonly #authority: string;
  readonly #steps = new StepCache<StepParts>((request) => this.#compose(request));

  constructor(url: URL) {
    this.#scheme = url.protocol.slice(0, -1);
    this.#authority = url.host;
  }

  /** Returns null if the request is invalid in HTTP or sets a header that is reserved for the client. */
  encode(request: PreparedRequest): Message | null {
    const { path, body } = request;
    const common = this.#steps.of(request);
    if (common === null) return null;
    if (common.message !== null && common.path === path && common.body === body) return common.message;
    if (!IS_PATH.test(path)) return null;
    const known = common.path === path ? common.message : null;
    // Reuse the previous header block if the path and the body's length are unchanged.
    const isAlike = body instanceof Uint8Array && known?.body?.length === body.length;
    const message = isAlike
      ? { block: known.block, body, closes: known.closes, flaw: known.flaw }
      : messageOf(common, path, body);
    if (message === null) return null;
    common.path = path;
    common.body = body;
    common.message = message;
    return message;
  }

  /** Encodes a request whose body follows later, and therefore has no known length. */
  encodeHead(request: PreparedRequest): Message | null {
    const common = this.#steps.of(request);
    if (common === null || !IS_PATH.test(request.path)) return null;
    const block = Buffer.concat([common.before, blockOf([":path", request.path]), common.after]);
    return { block, body: null, closes: common.closes, flaw: common.flaw };
  }

  #compose(request: PreparedRequest): StepParts | null {
    const { method, headers } = request;
    if (!IS_TOKEN.test(method)) return null;
    const closesAfter = closesAfterResponse(request);
    let authority = this.#authority;
    let closes = closesAfter;
    let contentLength = -1;
    let flaw: ErrorDetail | null = null;
    const after: string[] = [];
    const sent = withUserAgent(headers, request.http);
    for (let i = 0; i + 1 < sent.length; i += 2) {
      const name = sent[i]!.toLowerCase();
      const value = sent[i + 1]!;
      if (!IS_TOKEN.test(name) || !HEADER_VALUE_PATTERN.test(value)) return null;
      if (UNSENDABLE_HEADERS.has(name) && !passesHeader(request, name)) return null;
      if (name === "upgrade" || (name === "te" && value.toLowerCase() !== "trailers")) {
        if (value !== "") flaw = invalidHeader(sent[i]!, value);
      } else if (name === "host") authority = trimmed(value);
      else if (name === "connection") {
        const options = listOf(value);
        if (options.some((option) => option !== "close" && option !== "keep-alive"))
          flaw ??= invalidHeader(sent[i]!, value);
        closes ||= options.includes("close");
      } else if (name === "content-length") {
        if (!/^\d{1,15}$/.test(value)) return null;
        contentLength = Number(value);
      } else if (name !== "proxy-connection" && name !== "keep-alive") {
        after.push(name, trimmed(value));
      }
    }
    if (flaw !== null && request.http?.passesHeaders !== true) return null;
    const before = blockOf([":method", method, ":scheme", this.#scheme, ":authority", authority]);
    const common = { method, headers, closesAfter, before, after: blockOf(after), closes, flaw, contentLength };
    return { ...common, path: null, body: null, message: null };
  }
}

/** Returns a copy of a message with one more header. */
export function withField({ block, body, closes, flaw }: Message, name: string, value: string): Message {
  const longer = Buffer.allocUnsafe(block.length + maxBytesOf(name, value));
  longer.set(block);
  return { block: longer.subarray(0, writeField(longer, block.length, name, value)), body, closes, flaw };
}

/** Builds the request. Returns null if the step's `content-length` header does not match the body. */
function messageOf(common: StepParts, path: string, written: Body | null): Message | null {
  const { before, after, closes, flaw, contentLength, method } = common;
  const body = written === null ? null : bytesOf(written);
  const length = body?.length ?? 0;
  if (contentLength >= 0 && contentLength !== length) return null;
  const sendsLength = length > 0 || contentLength >= 0 || METHODS_WITH_BODY.has(method);
  const block = Buffer.allocUnsafe(before.length + maxBytesOf(":path", path) + after.length + CONTENT_LENGTH_BYTES);
  let at = before.copy(block);
  at = writeField(block, at, ":path", path);
  at += after.copy(block, at);
  if (sendsLength) at = writeField(block, at, "content-length", String(length));
  return { block: block.subarray(0, at), body: length === 0 ? null : body, closes, flaw };
}

/** Builds the error for a header that HTTP/2 forbids. It uses k6's wording, as only scripts can send such headers. */
function invalidHeader(name: string, value: string): ErrorDetail {
  return errorDetail("other", `invalid ${name} request header: ${JSON.stringify([value])}`);
}

function bytesOf(body: Body): Uint8Array | Pieces {
  if (typeof body === "string") return Buffer.from(body);
  return body instanceof Uint8Array ? body : new Pieces(body);
}

/** Encodes alternating names and values as a header block. */
export function blockOf(fields: readonly string[]): Buffer {
  let max = 0;
  for (let i = 0; i < fields.length; i += 2) max += maxBytesOf(fields[i]!, fields[i + 1]!);
  const block = Buffer.allocUnsafe(max);
  let at = 0;
  for (let i = 0; i < fields.length; i += 2) at = writeField(block, at, fields[i]!, fields[i + 1]!);
  return block.subarray(0, at);
}

/** Returns an upper bound on a field's encoded size: one type byte, two lengths, the name and the value. */
function maxBytesOf(name: string, value: string): number {
  return 1 + name.length + value.length + 2 * MAX_LENGTH_BYTES;
}

/** Writes a field as an index if it is in the static table, and otherwise as a literal without indexing. */
function writeField(to: Buffer, from: number, name: string, value: string): number {
  const whole = value.length <= MAX_STATIC_VALUE_LENGTH ? FIELD_INDEX.get(`${name} ${value}`) : undefined;
  if (whole !== undefined) {
    to[from] = 0x80 | whole;
    return from + 1;
  }
  const index = NAME_INDEX.get(name);
  let at = from;
  if (index !== undefined) at = writeNumber(to, at, index, 0x0f);
  else {
    to[at] = 0;
    at = writeText(to, at + 1, name);
  }
  return writeText(to, at, value);
}

function writeText(to: Buffer, from: number, text: string): number {
  const at = writeNumber(to, from, text.length, 0x7f);
  return at + to.write(text, at, "latin1");
}

/** Writes an integer that starts in the low bits of a byte (RFC 7541, 5.1). */
function writeNumber(to: Buffer, from: number, value: number, mask: number): number {
  if (value < mask) {
    to[from] = value;
    return from + 1;
  }
  to[from] = mask;
  let at = from + 1;
  let rest = value - mask;
  for (; rest >= 128; rest >>>= 7) to[at++] = (rest & 0x7f) | 0x80;
  to[at] = rest;
  return at + 1;
}
