// Builds the request that opens a WebSocket connection, and reads the response to it (RFC 6455, 4.1).
//
// The client of `ws` cannot be given our compression (deflate.ts). It also fails a connection whose server chooses none
// of the offered subprotocols, which the RFC allows.

import { hash, randomBytes } from "node:crypto";
import { REASON } from "../../common/reasons.ts";
import { type ErrorDetail, errorDetail, isTlsAlert, PLAIN_TO_TLS } from "../../metrics/errors/error-details.ts";
import { HEADER_VALUE_PATTERN } from "../../plan/syntax/headers.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import { IS_PATH, IS_TOKEN, listOf } from "../http/grammar.ts";
import { malformed } from "../http/h1/error-details.ts";
import { HeadCache } from "../http/h1/head-cache.ts";
import { headersOf } from "../http/h1/head-text.ts";
import { ResponseParser, type ResponseSink } from "../http/h1/parser.ts";
import { withUserAgent } from "../http/user-agent.ts";
import { siteUrlOf } from "../http/virtual-host.ts";
import { MAX_REFUSAL_BODY_BYTES } from "./limits.ts";

export const SWITCHING_PROTOCOLS = 101;
const GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/** Each message is compressed on its own, as in k6, so an idle connection holds no state of zlib. */
const DEFLATE = "permessage-deflate; server_no_context_takeover; client_no_context_takeover";
const OWN_HEADERS =
  /^(?:upgrade|connection|content-length|transfer-encoding|sec-websocket-(?:key|version|extensions))$/;

export interface Offer {
  readonly subprotocols: readonly string[];
  readonly compresses: boolean;
}

/** Turns a ws or wss origin into http or https, because endpoints and cookies are looked up by HTTP origin. */
export function httpOriginOf(origin: string): string {
  return origin.replace(/^ws/, "http");
}

export class Handshake implements ResponseSink {
  status = 0;
  /** The response's headers as a flat list: name, value, name, value, and so on. */
  headers: readonly string[] = [];
  /** This is the start of the body of a response that refuses the upgrade. */
  body: Buffer = Buffer.alloc(0);
  isDone = false;
  /** Set if the response is malformed, or accepts the upgrade in a way that the client must reject. */
  flaw: ErrorDetail | null = null;
  readonly #request: PreparedRequest;
  readonly #offer: Offer;
  readonly #key = randomBytes(16).toString("base64");
  readonly #parser = new ResponseParser(new HeadCache());

  constructor(request: PreparedRequest, offer: Offer) {
    this.#request = { ...request, origin: httpOriginOf(request.origin) };
    this.#offer = offer;
    this.#parser.begin(this, "GET");
  }

  get isAccepted(): boolean {
    return this.isDone && this.status === SWITCHING_PROTOCOLS && this.flaw === null;
  }

  get isCompressed(): boolean {
    return this.values("sec-websocket-extensions").length > 0;
  }

  values(name: string): string[] {
    const isNamed = (given: string): boolean => given.length === name.length && given.toLowerCase() === name;
    return this.headers.filter((_, i) => i % 2 === 1 && isNamed(this.headers[i - 1]!));
  }

  /** Returns the request as Latin-1 text, or the reason why it cannot be sent. */
  encode(): string | ErrorDetail {
    const request = this.#request;
    const { subprotocols, compresses } = this.#offer;
    const sent = [...withUserAgent(request.headers, request.http)];
    if (subprotocols.length > 0) sent.push("sec-websocket-protocol", subprotocols.join(", "));
    if (!IS_PATH.test(request.path)) return unsent(`the path ${REASON.forbiddenCharacter}`);
    const cookies = [request.cookies?.headerFor(siteUrlOf(request)) ?? []].flat();
    let host = new URL(request.origin).host;
    let fields = "";
    for (let i = 0; i < sent.length; i += 2) {
      const [name, value] = [sent[i]!, sent[i + 1]!];
      const key = name.toLowerCase();
      if (!IS_TOKEN.test(name)) return unsent(`a header name ${REASON.forbiddenCharacter}`);
      if (!HEADER_VALUE_PATTERN.test(value)) return unsent(`header ${key} ${REASON.forbiddenCharacter}`);
      if (OWN_HEADERS.test(key)) return unsent(`header ${key} is reserved for the client`);
      if (key === "host") host = value;
      else if (key === "cookie") cookies.unshift(value);
      else fields += `${name}: ${value}\r\n`;
    }
    const cookie = cookies.join("; ");
    if (!HEADER_VALUE_PATTERN.test(cookie)) return unsent(`header cookie ${REASON.forbiddenCharacter}`);
    if (cookie !== "") fields += `Cookie: ${cookie}\r\n`;
    if (compresses) fields += `Sec-WebSocket-Extensions: ${DEFLATE}\r\n`;
    return (
      `GET ${request.path} HTTP/1.1\r\nHost: ${host}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n` +
      `Sec-WebSocket-Key: ${this.#key}\r\nSec-WebSocket-Version: 13\r\n${fields}\r\n`
    );
  }

  /** Parses a piece of the response. Returns the offset where parsing stopped, at which frames may begin. */
  read(bytes: Buffer, to: number): number {
    const parser = this.#parser;
    const end = parser.parse(bytes, 0, to);
    const { parseError } = parser;
    this.isDone = parseError !== null || parser.isEnd || parser.isRefused;
    // The ordinary HTTP parser reports status 101 as an error, but here it is the expected response.
    if (parseError === "switching protocols") {
      this.onHead(parser);
      this.flaw = this.#flawOfUpgrade();
    } else if (parseError !== null) this.flaw = isTlsAlert(bytes) ? PLAIN_TO_TLS : malformed(parseError, bytes);
    return end;
  }

  onHead({ status, head }: ResponseParser): boolean {
    this.status = status;
    this.headers = headersOf(head);
    const cookies = this.values("set-cookie");
    if (cookies.length > 0) this.#request.cookies?.store(siteUrlOf(this.#request), cookies);
    return true;
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    const length = Math.min(MAX_REFUSAL_BODY_BYTES, this.body.length + to - from);
    this.body = Buffer.concat([this.body, bytes.subarray(from, to)], length);
    return length < MAX_REFUSAL_BODY_BYTES;
  }

  #flawOfUpgrade(): ErrorDetail | null {
    const listed = (name: string): string[] => listOf(this.values(name).join());
    const flawed = (flaw: string): ErrorDetail => errorDetail("protocol", `invalid WebSocket handshake: ${flaw}`);
    if (!listed("upgrade").includes("websocket") || !listed("connection").includes("upgrade"))
      return flawed("the response does not upgrade to websocket");
    if (this.values("sec-websocket-accept")[0] !== hash("sha1", this.#key + GUID, "base64"))
      return flawed("sec-websocket-accept is wrong");
    const extensions = listed("sec-websocket-extensions");
    const isOffered = (each: string): boolean => /^permessage-deflate\s*;.*server_no_context_takeover/.test(each);
    if (extensions.length > 0 && !(this.#offer.compresses && extensions.every(isOffered)))
      return flawed("the server chose an extension that was not offered");
    return null;
  }
}

function unsent(flaw: string): ErrorDetail {
  return errorDetail("other", `not sent: ${flaw}`);
}
