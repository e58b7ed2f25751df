// Holds one WebSocket connection of `k6/ws` or `k6/websockets`. It connects through the VU's session, delays writes
// while the agent may not send load, queues what arrives, and records k6's metrics.

import { threadBudget } from "../../../../budget/thread-budget.ts";
import type { Caller } from "../../../../engine/session/call.ts";
import type { Waiter } from "../../../../engine/session/gate.ts";
import { errorDetail } from "../../../../metrics/errors/error-details.ts";
import type { Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import type { Closure, Connection } from "../../../../protocols/ws/connection.ts";
import type { Adopter } from "../../../../protocols/ws/driver.ts";
import { CODES } from "../../../../protocols/ws/frames.ts";
import { MAX_UNREAD_BYTES, MAX_UNREAD_MESSAGES } from "../../../../protocols/ws/limits.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { receivedMs } from "../../../../timing/receive-times.ts";
import { failureOf, InvalidRequest } from "../http/errors.ts";
import { type ParsedUrl, parseUrl } from "../http/url.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import { HandshakeOperation } from "./operation.ts";
import type { SocketParams } from "./params.ts";

export type LinkEvent =
  | { readonly type: "message"; readonly data: string | ArrayBuffer }
  | { readonly type: "open" | "ping" | "pong" }
  | { readonly type: "refused"; readonly error: string }
  | { readonly type: "closed"; readonly closure: Closure }
  | { readonly type: "task"; readonly run: () => unknown };

/** This is k6's timeout for the handshake. */
const HANDSHAKE_TIMEOUT_MS = 60_000;
/** Limits the pings that await a pong. Otherwise the map would grow for ever if the target never answers. */
const MAX_OPEN_PINGS = 1000;
const MALFORMED = "malformed ws or wss URL";

export class Link implements Caller, Adopter, Waiter {
  /** The response to the handshake. The caller may set this to null after reading it, to free the memory. */
  exchange: Exchange | null = null;
  /** Once this is true, the link sends and reports nothing. */
  isEnded = false;
  readonly #vu: Vu;
  readonly #onEvent: () => void;
  readonly #startMs = monotonicMs();
  readonly #events: LinkEvent[] = [];
  /** Writes that are postponed until the agent's lease, its permission to send load, is valid again. */
  readonly #held: (() => void)[] = [];
  readonly #operation: HandshakeOperation;
  readonly #url: ParsedUrl | null;
  #tags: TagSet;
  #handshake: PreparedRequest | null = null;
  #connection: Connection | null = null;
  #release: (() => void) | null = null;
  #pings: Map<string, number> | null = null;
  #pingCount = 0;
  #isPaused = false;
  #isHandshakeRecorded = false;
  #unreadBytes = 0;

  /** `onEvent` is called when an event is queued for `next`, when postponed writes are sent, and when the link ends. */
  constructor(vu: Vu, url: string, tags: TagSet, onEvent: () => void) {
    this.#vu = vu;
    this.#onEvent = onEvent;
    this.#url = urlOf(url);
    const name = tags.get("name") ?? this.#url?.name.replace(/^http/, "ws") ?? MALFORMED;
    const named = tags.with("name", name);
    this.#operation = HandshakeOperation.of(vu.scope!, named);
    this.#tags = tags.table.isSelectedBy("url") ? named.with("url", name) : named;
  }

  get hasEvents(): boolean {
    return this.#events.length > 0;
  }

  get isHolding(): boolean {
    return this.#held.length > 0;
  }

  get backlogBytes(): number {
    return this.#connection?.backlogBytes ?? 0;
  }

  open({ headers, cookies, compresses }: SocketParams, subprotocols: readonly string[]): void {
    const operation = this.#operation;
    if (this.#url === null) {
      operation.recordLoss(errorDetail("other", `not sent: ${MALFORMED}`), null, this.#vu.session!);
      return this.#settle({ type: "refused", error: MALFORMED });
    }
    const { origin, path } = this.#url;
    const request = {
      method: "GET",
      origin: origin.replace(/^http/, "ws"),
      path,
      headers,
      body: null,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      keepBody: true,
      cookies,
      network: operation.network,
      message: { awaitsReply: false, settings: { subprotocols, compresses, adopter: this } },
    };
    this.#handshake = request;
    this.#vu.session!.send(operation, request, this, monotonicMs());
  }

  /** Gives up a handshake that is under way, which then counts as refused. Returns false if it has ended already. */
  cancelHandshake(): boolean {
    if (!this.#vu.session!.abortCallOf(this)) return false;
    this.#settle({ type: "refused", error: "the socket was closed before it had connected" });
    return true;
  }

  next(): LinkEvent | undefined {
    if (this.#isPaused && this.#events.length <= 1) this.#connection!.setPaused((this.#isPaused = false));
    const event = this.#events.shift();
    this.#unreadBytes -= sizeOf(event);
    return event;
  }

  push(event: LinkEvent): void {
    if (this.isEnded) return;
    this.#unreadBytes += sizeOf(event);
    if (
      this.#events.push(event) >= MAX_UNREAD_MESSAGES ||
      this.#unreadBytes > threadBudget.unreadBytesWithin(MAX_UNREAD_BYTES)
    )
      this.#connection?.setPaused((this.#isPaused = true));
    this.#onEvent();
  }

  count(metric: "ws_msgs_sent" | "ws_msgs_received"): void {
    this.#tags.table.recorder.add(this.#tags.slotOf(metric, "counter"), 1);
  }

  /** Sends a message, or queues a copy if sending is paused. The caller may reuse `payload` afterwards. */
  send(payload: string | Uint8Array): void {
    if (this.#mayWrite()) return this.#send(payload);
    const copy = payload.slice();
    this.#hold(() => this.#send(copy));
  }

  ping(): void {
    if (!this.#mayWrite()) return this.#hold(() => this.#ping());
    this.#ping();
  }

  /** Begins the closing handshake, after any postponed writes have been sent. */
  close(code: number, reason: string): void {
    if (this.isHolding) this.#hold(() => this.#connection!.close(code, reason));
    else this.#connection!.close(code, reason);
  }

  resume(): void {
    for (const write of this.#held.splice(0)) if (this.#connection!.state === "open") write();
    this.#onEvent();
  }

  /** Ends the link and records `ws_session_duration`. A connection that is still open is closed with `code`. */
  end(code: number = CODES.GOING_AWAY): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.#events.length = this.#held.length = 0;
    this.#vu.session!.context.gate.leave(this);
    this.#connection?.leave(code);
    this.#release?.();
    this.#recordTraffic();
    this.#observe("ws_session_duration", monotonicMs() - this.#startMs);
    this.#onEvent();
  }

  adopt(connection: Connection, release: () => void): void {
    this.#connection = connection;
    this.#release = release;
  }

  onOverdue(): void {
    this.#recordHandshake(monotonicMs());
  }

  onCapture(): void {}

  onDone(_endMs: number, exchange?: Exchange): void {
    const { status, error } = (this.exchange = exchange!);
    if (status > 0) this.#tags = this.#tags.with("status", String(status));
    if (this.#tags.table.isSelectedBy("subproto"))
      this.#tags = this.#tags.with("subproto", exchange!.header("sec-websocket-protocol") ?? "");
    if (this.#connection !== null) return this.#settle({ type: "open" });
    const isAnswered = error === null || status > 0;
    this.#settle({ type: "refused", error: isAnswered ? "websocket: bad handshake" : failureOf(exchange!).message });
  }

  /** For scripts, the session only calls this when the allow-list refused the request, so `refusal` is always set. */
  onCutShort(_endMs: number, _isRefused: boolean, refusal?: Exchange): void {
    this.isEnded = true;
    this.#vu.halt({ kind: "refused", text: this.#vu.scope!.recordRefusal(this.#url!.origin, refusal!) });
  }

  onMessage(bytes: Buffer, from: number, to: number, isBinary: boolean): void {
    const data = isBinary ? new Uint8Array(bytes.subarray(from, to)).buffer : bytes.toString("utf8", from, to);
    this.#recordTraffic();
    this.push({ type: "message", data });
  }

  onControl(isPing: boolean, payload: string): void {
    const sentMs = isPing ? undefined : this.#pings?.get(payload);
    if (sentMs !== undefined && this.#pings!.delete(payload)) this.#observe("ws_ping", receivedMs() - sentMs);
    this.push({ type: isPing ? "ping" : "pong" });
  }

  onClosed(closure: Closure): void {
    if (closure.error !== null) this.#operation.recordLoss(closure.error, this.#handshake, this.#vu.session!);
    this.push({ type: "closed", closure });
  }

  /** Reports the handshake's result asynchronously, or a loop that retries instant failures would block the thread. */
  #settle(event: LinkEvent): void {
    this.#recordHandshake(receivedMs());
    this.#events.push(event);
    this.#vu.loop.later(this.#onEvent);
  }

  #recordHandshake(endMs: number): void {
    if (this.#isHandshakeRecorded) return;
    this.#isHandshakeRecorded = true;
    this.#tags.table.recorder.add(this.#tags.slotOf("ws_sessions", "counter"), 1);
    // An attempt that the agent gave up at once would make the target look fast.
    if (this.exchange?.error !== "generator") this.#observe("ws_connecting", Math.max(0, endMs - this.#startMs));
  }

  #mayWrite(): boolean {
    return this.#held.length === 0 && this.#vu.session!.context.gate.isOpen();
  }

  #hold(write: () => void): void {
    this.#held.push(write);
    this.#vu.session!.context.gate.wait(this);
  }

  /** A message sent after the server has closed is dropped, but still counted, as in k6. */
  #send(payload: string | Uint8Array): void {
    this.count("ws_msgs_sent");
    if (this.#connection!.state !== "open") return;
    this.#connection!.send(payload, typeof payload === "string");
    this.#recordTraffic();
  }

  #ping(): void {
    if (this.#connection!.state !== "open") return;
    const id = this.#pingCount++;
    (this.#pings ??= new Map()).set(String(id), monotonicMs()).delete(String(id - MAX_OPEN_PINGS));
    this.#connection!.ping(String(id));
  }

  #observe(metric: string, durationMs: number): void {
    this.#tags.table.recorder.observe(this.#tags.slotOf(metric, "trend"), durationMs);
  }

  #recordTraffic(): void {
    const connection = this.#connection;
    if (connection === null) return;
    this.#operation.series.traffic(connection.bytesSent, connection.bytesReceived);
    connection.bytesSent = connection.bytesReceived = 0;
  }
}

function sizeOf(event: LinkEvent | undefined): number {
  if (event?.type !== "message") return 0;
  return typeof event.data === "string" ? event.data.length : event.data.byteLength;
}

/** Parses a ws: or wss: URL as its http: or https: equivalent. Returns null if k6 would reject it. */
function urlOf(text: string): ParsedUrl | null {
  if (!/^wss?:\/\//i.test(text)) return null;
  try {
    const url = parseUrl(`http${text.slice(2)}`);
    return url.flaw === null && url.credentials === null ? url : null;
  } catch (error) {
    if (error instanceof InvalidRequest) return null;
    throw error;
  }
}

const CODE_NAMES: Readonly<Record<number, string>> = {
  1002: "protocol error",
  1003: "unsupported data",
  1005: "no status",
  1006: "abnormal closure",
  1007: "invalid payload data",
  1008: "policy violation",
  1009: "message too big",
  1010: "mandatory extension missing",
  1011: "internal server error",
};

/** Returns k6's error text for a closed connection, or null if it was closed normally. */
export function errorTextOf({ code, reason, error }: Closure): string | null {
  if (code === CODES.NORMAL || code === CODES.GOING_AWAY) return null;
  const detail = error === null ? reason : error.kind === "reset" ? "unexpected EOF" : error.reason;
  return `websocket: close ${code}${code in CODE_NAMES ? ` (${CODE_NAMES[code]})` : ""}${detail && `: ${detail}`}`;
}
