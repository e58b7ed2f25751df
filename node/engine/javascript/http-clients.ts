// Follows the requests of `node:http`, `node:https`, `node:http2` and undici, in whichever copy a package has. All of them
// publish what they do on Node's diagnostics channels. Listeners are added only where they change nothing for the client.

import { subscribe } from "node:diagnostics_channel";
import type { ClientRequest, IncomingMessage } from "node:http";
import type { ClientHttp2Stream, Http2Session, IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import { RequestError } from "../../metrics/errors/outcome.ts";
import { hidden } from "../../net/hidden-fields.ts";
import { addressOf, authorityOf } from "../../net/hosts.ts";
import type { Caller } from "../session/call.ts";
import { ObservedRequest } from "./observed-request.ts";
import { owners } from "./owners.ts";
import { currentOwner, isMeasured, linkOf, noteUncounted, type PackageSocket } from "./sockets.ts";

const NO_ERROR = 0;
const CANCEL = 8;
/** Only this many addresses are remembered. Further ones may be listed as targets twice. */
const MAX_ORIGINS = 1000;

const observed = new WeakMap<object, ObservedRequest>();
const tcpOrigins = new Set<string>();

/** Returns true if requests have gone to an address such as `tcp://shop:443`, which their own origins then stand for. */
export function hasRequests(tcpOrigin: string): boolean {
  return tcpOrigins.has(tcpOrigin);
}

/**
 * Counts a connection that has failed, if no request or call will. Some clients first connect to ask which version of HTTP
 * the target speaks, and would otherwise pass every threshold while it is down. Other clients connect again and again in the
 * background, so their failures count only if the test has blocked the host.
 */
export function recordUnreached({ origin, offersHttp }: PackageSocket, error: Error & { code?: string }): void {
  const owner = currentOwner();
  const sender = owner.sender();
  const isBlocked = error.cause instanceof RequestError;
  const isWaiting = (caller: Caller): boolean => caller instanceof ObservedRequest && caller.writtenMs === 0;
  // The allow-list gives this code too, and has dropped the iteration.
  const isDropped = error.code === "EACCES" && !isBlocked;
  if (sender === null || owner.connections!.isClosed || isDropped || sender.session.callers().some(isWaiting)) return;
  const url = offersHttp ? URL.parse(origin.replace("tcp:", "https:")) : null;
  if (url !== null) new ObservedRequest("CONNECT", url, []).onError(error);
  else if (isBlocked && !isMeasured()) sender.session.measure(sender.callsOf(origin)).fail(error);
}

export function observeHttpClients(): void {
  observeHttp();
  observeHttp2();
  observeUndici();
}

function on<Message>(channel: string, listener: (message: Message) => void): void {
  subscribe(channel, listener as (message: unknown) => void);
}

/** Returns null for a request of the engine itself, and for one whose URL is not valid. */
function begin(key: object, method: string, origin: string, path: string, headers: unknown): ObservedRequest | null {
  // A request to a proxy has the whole URL as its path.
  const url = URL.parse(path.startsWith("/") ? origin + path : path, origin);
  if (url === null || owners.getStore() === undefined) return null;
  if (tcpOrigins.size < MAX_ORIGINS) tcpOrigins.add(`tcp://${authorityOf(addressOf(url))}`);
  return observed.getOrInsert(key, new ObservedRequest(method, url, listOf(headers)));
}

function listOf(headers: unknown): string[] {
  if (Array.isArray(headers)) return headers.map(String);
  const entries = typeof headers === "object" ? Object.entries(headers ?? {}) : [];
  return entries.flatMap(([name, value]) => (name.startsWith(":") ? [] : [name, String(value)]));
}

function before<Args extends unknown[]>(target: object, name: string, listener: (...args: Args) => void): void {
  const original = Reflect.get(target, name) as (...args: Args) => unknown;
  Reflect.set(target, name, function (this: unknown, ...args: Args) {
    listener(...args);
    return original.apply(this, args);
  });
}

function observeHttp(): void {
  on<{ request: ClientRequest }>("http.client.request.created", ({ request: sent }) => {
    // As in k6, the handshake of a WebSocket is no request.
    if (sent.method === "CONNECT" || sent.hasHeader("upgrade")) return;
    // The Host header would not do, because a client may set it to any name.
    const origin = `${sent.protocol}//${hidden<string>(sent, "kAuthority")}`;
    const request = begin(sent, sent.method, origin, sent.path, sent.getHeaders());
    if (request === null) return;
    sent.prependOnceListener("socket", (socket: Socket) => {
      const link = linkOf(socket);
      if (link !== undefined) link.httpClient = "http";
      request.onSocket(socket);
    });
    sent.once("finish", () => request.onWritten()).once("close", () => request.onClosed());
    before(sent, "destroy", (reason) => request.onCancelled(reason));
  });
  on<{ request: object; error: unknown }>("http.client.request.error", ({ request, error }) =>
    observed.get(request)?.onError(error),
  );
  on<{ request: object; response: IncomingMessage }>("http.client.response.finish", ({ request: sent, response }) => {
    const request = observed.get(sent);
    if (request === undefined) return;
    const { socket } = response;
    request.onHead("HTTP/1.1", response.statusCode!, response.rawHeaders);
    request.watch(response, true);
    before(response, "destroy", (reason) => (socket.destroyed ? request.onClosed() : request.onCancelled(reason)));
  });
}

function observeHttp2(): void {
  type Message = { stream: ClientHttp2Stream; headers: IncomingHttpHeaders };
  on<Message>("http2.client.stream.created", ({ stream, headers }) => {
    const link = linkOf(stream.session?.socket);
    // undici reports its requests itself, and a pushed stream has no headers that were sent.
    if (link === undefined || link.httpClient === "undici" || stream.sentHeaders === undefined) return;
    const { ":method": method = "GET", ":scheme": scheme, ":path": path = "/", "content-type": type } = headers;
    // The outcome of a gRPC call is not its HTTP status, and its stream may carry any number of messages.
    if (method === "CONNECT" || /^application\/grpc(?!-web)/.test(type ?? "")) return noteUncounted(link.origin);
    const request = begin(stream, method, `${scheme}://${authorityOfSession(stream.session!)}`, path, headers);
    if (request === null) return;
    const { socket } = link;
    const onReady = (): void => request.onSocket(socket as Socket);
    if (stream.pending) stream.once("ready", onReady);
    else onReady();
    request.watch(stream, true);
    stream.once("finish", () => request.onWritten());
    // Node ends the body of a stream that the client closes, as if it were complete.
    before(stream, "close", () => request.onCancelled(undefined));
    before(stream, "_destroy", (error: Error | null) => {
      const isOpen = stream.session?.destroyed === false && !(socket as Socket).destroyed;
      const isOfClient = isOpen && (!stream.closed || stream.rstCode === NO_ERROR || stream.rstCode === CANCEL);
      if (isOfClient) request.onCancelled(error);
      else if (error) request.onError(error.cause ?? error);
      else request.onClosed();
    });
  });
  on<Message>("http2.client.stream.finish", ({ stream, headers }) =>
    observed.get(stream)?.onHead("HTTP/2.0", Number(headers[":status"]), listOf(headers)),
  );
}

/** Node leaves out the brackets of an IPv6 address here. */
function authorityOfSession(session: Http2Session): string {
  const authority = hidden<string>(session, "authority");
  const at = authority.lastIndexOf(":");
  return authorityOf({ host: authority.slice(0, at), port: Number(authority.slice(at + 1)) });
}

interface UndiciMessage {
  readonly request: { method: string; origin: unknown; path: string; headers: unknown; upgrade?: unknown };
  readonly socket: Socket & { alpnProtocol?: string };
  readonly response: { statusCode: number; headers: unknown };
  readonly chunk: Buffer;
  readonly error: unknown;
}

function observeUndici(): void {
  const protocols = new WeakMap<ObservedRequest, "HTTP/2.0">();
  const onEach = (event: string, listener: (request: ObservedRequest, message: UndiciMessage) => void): void =>
    on<UndiciMessage>(`undici:${event}`, (message) => {
      const request = observed.get(message.request);
      if (request !== undefined) listener(request, message);
    });
  on<UndiciMessage>("undici:request:create", ({ request: sent }) => {
    const { method, origin, path, headers, upgrade } = sent;
    if (method !== "CONNECT" && !upgrade) begin(sent, method, String(origin).replace(/\/$/, ""), path, headers);
  });
  on<UndiciMessage>("undici:client:connected", ({ socket }) => {
    const link = linkOf(socket);
    if (link !== undefined) link.httpClient = "undici";
  });
  on<UndiciMessage>("undici:client:sendHeaders", ({ request: sent, socket }) => {
    const [request, link] = [observed.get(sent), linkOf(socket)];
    if (link !== undefined) link.httpClient = sent.upgrade ? null : "undici";
    if (request !== undefined && socket.alpnProtocol === "h2") protocols.set(request, "HTTP/2.0");
    request?.onSocket(socket);
  });
  onEach("request:bodySent", (request) => request.onWritten());
  onEach("request:headers", (request, { request: sent, response: { statusCode, headers } }) => {
    if (statusCode < 200) return;
    request.onHead(protocols.get(request) ?? "HTTP/1.1", statusCode, listOf(headers));
    // The handler makes its stream after this message.
    process.nextTick(() => {
      const { res, body } = Object(hidden(sent, "handler"));
      const stream: unknown = res ?? body;
      if (request.endMs === 0 && stream instanceof Readable) request.watch(stream, false);
    });
  });
  onEach("request:bodyChunkReceived", (request, { chunk }) => request.onBody(chunk));
  onEach("request:trailers", (request) => request.onComplete());
  onEach("request:error", (request, { error }) => {
    const { name, code } = Object(error);
    // A signal may have any reason, whereas the errors of a connection or of a parser have a code.
    const isCancelled = /^(?:Abort|Timeout)Error$/.test(name) || (code === undefined && name !== "HTTPParserError");
    return isCancelled ? request.onCancelled(error) : request.onError(error);
  });
}
