// Parses HTTP/1.1 responses (head, body in any framing, and trailers) from input that may be split at any byte.

import { ChunkParser } from "./chunks.ts";
import type { HeadCache } from "./head-cache.ts";
import type { SharedHead } from "./head-text.ts";
import { type ParseError, HeadParser } from "./head.ts";

/** Receives the parser's output. If a method returns false, parsing stops and the connection cannot be reused. */
export interface ResponseSink {
  /** Called when the head of the final response is complete. The parser's `status` and `length` are then valid. */
  onHead(parser: ResponseParser): boolean;
  /** Called with each piece of the body. The buffer is reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean;
}

const HEAD = 0;
const LENGTH = 1;
const CHUNKS = 2;
const TRAILER = 3;
const UNTIL_CLOSE = 4;
const END = 5;
const STOPPED = 6;

const SWITCHING_PROTOCOLS = 101;

export class ResponseParser {
  /** The reason why the response is malformed, if it is. The connection then cannot be reused. */
  parseError: ParseError | null = null;
  /** The body length in bytes that the headers announce, or -1 if they announce none. */
  length = -1;
  /** True if the connection can be reused after this response. */
  persists = false;
  /** True if the target reads no more requests on this connection, as its headers or its HTTP version indicate. */
  saysClose = false;
  /** The raw status line and headers, if they are kept. The value is only valid during `onHead`. */
  head = "";
  /** The cached head that this response matched, or null if there was no match or the headers are not kept. */
  sharedHead: SharedHead | null = null;
  readonly #head: HeadParser;
  readonly #cache: HeadCache;
  readonly #chunks = new ChunkParser();
  readonly #onData = (bytes: Buffer, from: number, to: number): boolean => this.#emitBody(bytes, from, to);
  #sink: ResponseSink | null = null;
  #phase = END;
  #isHeadRequest = false;
  #remaining = 0;

  constructor(headCache: HeadCache) {
    this.#head = new HeadParser(headCache);
    this.#cache = headCache;
  }

  get status(): number {
    return this.#head.status;
  }

  /** The target's keep-alive timeout in seconds, or -1 if it announced none. */
  get keepAliveSeconds(): number {
    return this.#head.keepAliveSeconds;
  }

  get setsCookies(): boolean {
    return this.#head.setsCookies;
  }

  /** True if parsing stopped because a method of the `ResponseSink` returned false. */
  get isRefused(): boolean {
    return this.#phase === STOPPED && this.parseError === null;
  }

  get isEnd(): boolean {
    return this.#phase === END;
  }

  /** Prepares for the response to a request with this method. */
  begin(sink: ResponseSink, method: string): void {
    this.#sink = sink;
    this.#isHeadRequest = method === "HEAD";
    this.#phase = HEAD;
    this.parseError = null;
    this.persists = false;
    this.saysClose = false;
    this.length = -1;
    this.head = "";
    this.#head.begin();
  }

  /** Parses input and returns the offset at which parsing stopped. The caller must check `parseError` and `isEnd`. */
  parse(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to && this.#phase < END) at = this.#step(bytes, at, to);
    // Drop `#sink`, so that an idle connection does not keep the last response and its body in memory.
    if (this.#phase >= END) this.#sink = null;
    return at;
  }

  /** Handles a close by the target. Returns true if the close completes the response, and false if it cuts it short. */
  close(): boolean {
    if (this.#phase !== UNTIL_CLOSE) return false;
    this.#phase = END;
    return true;
  }

  #step(bytes: Buffer, at: number, to: number): number {
    switch (this.#phase) {
      case HEAD:
        return this.#readHead(bytes, at, to);
      case LENGTH: {
        const end = Math.min(to, at + this.#remaining);
        this.#remaining -= end - at;
        if (this.#emitBody(bytes, at, end) && this.#remaining === 0) this.#phase = END;
        return end;
      }
      case CHUNKS: {
        const end = this.#chunks.parse(bytes, at, to, this.#onData);
        if (this.#chunks.parseError !== null) this.#fail(this.#chunks.parseError);
        else if (this.#chunks.isLast) {
          this.#head.beginTrailer();
          this.#phase = TRAILER;
        }
        return end;
      }
      case TRAILER: {
        const end = this.#head.parse(bytes, at, to);
        if (this.#head.parseError !== null) this.#fail(this.#head.parseError);
        else if (this.#head.isDone) this.#phase = END;
        return end;
      }
      default:
        this.#emitBody(bytes, at, to);
        return to;
    }
  }

  #readHead(bytes: Buffer, from: number, to: number): number {
    const cache = this.#cache;
    const { hitParity } = cache;
    const end = this.#head.parse(bytes, from, to);
    const isCached = cache.hitParity !== hitParity;
    this.head += (isCached ? cache.text : null) ?? bytes.toString("latin1", from, end);
    this.sharedHead = isCached ? cache.sharedHead : null;
    if (this.#head.parseError !== null) this.#fail(this.#head.parseError);
    else if (this.#head.isDone) this.#frame();
    return end;
  }

  /** Determines from the complete head how the body is framed (RFC 9112, 6.3). */
  #frame(): void {
    const { status, contentLength, isChunked, minor, closes, persists } = this.#head;
    if (status === SWITCHING_PROTOCOLS) return this.#fail("switching protocols");
    if (status < 200) {
      this.#head.begin(true);
      this.head = "";
      return;
    }
    if (isChunked && minor === 0) return this.#fail("transfer-encoding");
    this.saysClose = closes || (minor === 0 && !persists);
    this.persists = !this.saysClose;
    if (this.#isHeadRequest || status === 204 || status === 304) {
      // Do not reuse the connection if a body is announced where none is allowed: it could be mistaken for the next
      // response. In a 304 or a response to HEAD, `content-length` is harmless, because it only gives the length of the
      // full response (RFC 9110, 8.6).
      if (!this.#isHeadRequest && (isChunked || (status === 204 && contentLength > 0))) this.persists = false;
      this.length = 0;
      this.#phase = END;
    } else if (isChunked) {
      this.#chunks.begin();
      this.#phase = CHUNKS;
    } else if (contentLength >= 0) {
      this.length = this.#remaining = contentLength;
      this.#phase = contentLength === 0 ? END : LENGTH;
    } else {
      this.persists = false;
      this.#phase = UNTIL_CLOSE;
    }
    if (!this.#sink!.onHead(this)) this.#phase = STOPPED;
    this.head = "";
  }

  #emitBody(bytes: Buffer, from: number, to: number): boolean {
    if (this.#sink!.onData(bytes, from, to)) return true;
    this.#phase = STOPPED;
    return false;
  }

  #fail(parseError: ParseError): void {
    this.parseError = parseError;
    this.#phase = STOPPED;
  }
}
