// Runs the steps of a plan that share one VU's WebSocket connection. It opens the connection when a step needs it, and
// again with backoff after it was lost.

import {
  type ErrorDetail,
  errorDetail,
  TIMED_OUT,
  timedOut,
  withoutValues,
} from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import type { WsSettings } from "../../plan/protocols/ws.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { doubtMs, endResponse, receivedMs } from "../../timing/receive-times.ts";
import type { DriverSeries, PreparedRequest } from "../contract/driver.ts";
import { startOf } from "../contract/request-body.ts";
import { Backoff } from "../socket/backoff.ts";
import { fillerOf } from "../socket/filler.ts";
import { type Carrier, type Destination, Opening, type OpeningOwner, type WsCall } from "./call.ts";
import type { Closure, Connection, ConnectionListener } from "./connection.ts";
import { CODES } from "./frames.ts";
import { SWITCHING_PROTOCOLS } from "./handshake.ts";
import { MAX_UNREAD_BYTES, MAX_UNREAD_MESSAGES, STABLE_MS } from "./limits.ts";

/** A step's own settings, plus those derived from its scenario. */
export type StepSettings = WsSettings & {
  /** True if messages must be buffered, because some step waits for a message without sending one first. */
  readonly keepsUnread: boolean;
  /**
   * If true, a step waits until the reconnect backoff has passed, because a looping VU would otherwise fail at full
   * speed. This is false for arrival-rate executors.
   */
  readonly waitsForBackoff: boolean;
  readonly hasTests: boolean;
};

const BUSY = errorDetail("other", "not sent: a parallel step is using the same WebSocket connection");
const NOT_OPEN = errorDetail("other", "not sent: the WebSocket connection is not open");
const NO_MESSAGE = timedOut("waiting for a message");
const NO_MATCH = timedOut("waiting for a matching message, although others arrived");
const NOT_CLOSED = timedOut("waiting for the server's close frame");

export function settingsOf(request: PreparedRequest): StepSettings {
  return request.message!.settings as StepSettings;
}

export class Channel implements Carrier, ConnectionListener, OpeningOwner {
  lastsForVu: boolean;
  readonly #destinationOf: (request: PreparedRequest) => Destination;
  /** The request from which the WebSocket handshake is built. The connection's metrics get the tags of that request's step. */
  #opener: PreparedRequest;
  #series: DriverSeries;
  readonly #backoff = new Backoff();
  #timer: NodeJS.Timeout | null = null;
  #connection: Connection | null = null;
  #openingMs = 0;
  /** How the connection closed, if that happened between steps. The next step reports it. */
  #closure: Closure | null = null;
  #call: WsCall | null = null;
  /** The call waits for this many more messages. */
  #wanted = 0;
  #hasSkipped = false;
  #isClosing = false;
  readonly #unread: Buffer[] = [];
  #unreadBytes = 0;

  constructor({ request, sink }: WsCall, destinationOf: (request: PreparedRequest) => Destination) {
    this.lastsForVu = settingsOf(request).keep === "vu";
    this.#destinationOf = destinationOf;
    this.#opener = request;
    this.#series = sink.series!;
  }

  /** A step that has sent is owed a first message. After that it may be listening to a subscription. */
  get awaitsAnswer(): boolean {
    if (this.#call === null || this.#connection === null) return false;
    const { sends, messages } = settingsOf(this.#call.request);
    return (sends || messages === 0) && this.#wanted === messages && !this.#hasSkipped;
  }

  carry(call: WsCall): void {
    if (this.#call !== null) return call.fail(BUSY);
    const { request } = call;
    const { sends, messages, closeCode, keep } = settingsOf(request);
    if (keep === "vu") this.lastsForVu = true;
    // Keep the newest request for reconnects, because a token in its headers may have changed.
    if (request.step === this.#opener.step) this.#opener = request;
    this.#call = call;
    this.#wanted = messages;
    this.#hasSkipped = false;
    call.carrier = this;
    if (this.#connection !== null) return this.#act(call);
    const closure = this.#closure;
    if (closure === null)
      return !sends && messages === 0 && closeCode !== null ? this.#fail(NOT_OPEN) : this.#open(call);
    if (!sends && messages > 0 && this.#readUnread(call) && closeCode === null) return this.#succeed();
    this.#closure = null;
    // If the step only has to close the connection, a normal close by the server counts as success.
    if (!sends && this.#wanted === 0 && closeCode !== null && isOrdinary(closure)) this.#succeed();
    else this.#fail(errorOfClosure(closure));
  }

  /** Closes the connection, because its iteration or its VU has ended. */
  end(): void {
    this.#leave(CODES.NORMAL);
  }

  abandon(): ErrorDetail {
    const call = this.#release();
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#connection === null) return TIMED_OUT.connecting;
    const isClosing = this.#isClosing;
    // Close the connection, or a late reply would be mistaken for the reply to the next message.
    if (isClosing || settingsOf(call.request).sends) this.#leave(CODES.GOING_AWAY);
    if (isClosing) return NOT_CLOSED;
    return this.#wanted === 0 ? TIMED_OUT.sending : this.#hasSkipped ? NO_MATCH : NO_MESSAGE;
  }

  onOpened(connection: Connection): void {
    const call = this.#call!;
    connection.listener = this;
    this.#connection = connection;
    this.#series.add("ws_sessions", 1);
    this.#series.observe("ws_connecting", receivedMs() - this.#openingMs);
    call.carrier = this;
    if (!settingsOf(call.request).sends || call.sink.mayBegin()) this.#act(call);
    else this.#release().defer();
  }

  onNotOpened(error: ErrorDetail | null): void {
    this.#call = null;
    if (error?.kind === "timeout") this.#series.observe("ws_connecting", monotonicMs() - this.#openingMs);
    if (error !== null) this.#backoff.fail(error, monotonicMs());
  }

  onMessage(bytes: Buffer, from: number, to: number): void {
    const call = this.#call;
    this.#series.add("ws_msgs_received", 1);
    if (call !== null && this.#wanted > 0) {
      if (this.#take(call, bytes, from, to)) this.#finish(call);
    } else if (settingsOf(this.#opener).keepsUnread) {
      this.#unread.push(Buffer.copyBytesFrom(bytes, from, to - from));
      this.#unreadBytes += to - from;
      while (this.#unread.length > MAX_UNREAD_MESSAGES || (this.#unreadBytes > MAX_UNREAD_BYTES && this.#unread[1]))
        this.#unreadBytes -= this.#unread.shift()!.length;
    }
  }

  onControl(): void {}

  onClosed(closure: Closure): void {
    const call = this.#call;
    const error = errorOfClosure(closure);
    const isAskedFor = this.#isClosing;
    const nowMs = monotonicMs();
    if (nowMs - this.#openingMs > STABLE_MS || isAskedFor) this.#backoff.succeed();
    if (!isAskedFor) this.#backoff.fail(error, nowMs);
    call?.takeTraffic(this.#connection!);
    this.#leave(CODES.NORMAL);
    if (call === null) this.#closure = closure;
    // Many servers answer a close frame by just closing the socket.
    else if (isAskedFor && (closure.error === null || closure.error.kind === "reset")) this.#succeed();
    else this.#fail(error);
  }

  #open(call: WsCall): void {
    const nowMs = monotonicMs();
    const error = this.#backoff.errorAt(nowMs);
    if (error !== null && !settingsOf(call.request).waitsForBackoff) return this.#fail(error);
    if (error !== null) {
      this.#timer = setTimeout(() => this.#open(call), Math.ceil(this.#backoff.untilMs - nowMs));
      return;
    }
    this.#timer = null;
    this.#openingMs = nowMs;
    this.#dropUnread();
    if (settingsOf(call.request).hasHandshake) {
      this.#opener = call.request;
      this.#series = call.sink.series!;
    }
    Opening.start(call, this.#opener, this.#destinationOf(this.#opener), this);
  }

  #act(call: WsCall): void {
    const { request } = call;
    if (!settingsOf(request).sends) {
      if (this.#wanted === 0 || this.#readUnread(call)) this.#finish(call);
      return;
    }
    const { body, message } = request;
    const isText = body === null || typeof body === "string";
    const payload = body === null ? fillerOf(message!.sizeBytes!) : typeof body === "string" ? body : bytesOf(body);
    // Drop unread messages, because they arrived too early to be the reply to the message that is sent now.
    if (this.#wanted > 0 && this.#unread.length > 0) this.#dropUnread();
    if (call.handshake === null) call.beginWrite();
    this.#connection!.send(payload, isText, this.#wanted > 0 ? undefined : (error) => this.#onWritten(call, error));
    call.sink.series!.add("ws_msgs_sent", 1);
  }

  #onWritten(call: WsCall, error: Error | null | undefined): void {
    if (this.#call !== call) return;
    if (error === null || error === undefined) this.#finish(call);
    else this.onClosed({ code: CODES.ABNORMAL, reason: "", error: errorOf(error) });
  }

  /** Passes buffered messages to the call. Returns true once the call has all the messages that it waits for. */
  #readUnread(call: WsCall): boolean {
    for (let bytes = this.#unread.shift(); bytes !== undefined; bytes = this.#unread.shift()) {
      this.#unreadBytes -= bytes.length;
      if (this.#take(call, bytes, 0, bytes.length)) return true;
    }
    return false;
  }

  #dropUnread(): void {
    this.#unread.length = this.#unreadBytes = 0;
  }

  /** Passes one message to the call. Returns true if the call now has all the messages that it waits for. */
  #take(call: WsCall, bytes: Buffer, from: number, to: number): boolean {
    const { hasTests } = settingsOf(call.request);
    if (hasTests || call.request.keepBody) call.received = Buffer.copyBytesFrom(bytes, from, to - from);
    if (hasTests && !call.sink.matches!(call)) {
      this.#hasSkipped = true;
      return false;
    }
    return --this.#wanted === 0;
  }

  /** Ends a call that has sent and received all its messages, or starts the closing handshake if the step asks. */
  #finish(call: WsCall): void {
    const { closeCode } = settingsOf(call.request);
    if (closeCode === null) return this.#succeed();
    this.#isClosing = true;
    this.#connection!.close(closeCode);
  }

  #succeed(): void {
    const call = this.#release();
    const nowMs = receivedMs();
    call.status = SWITCHING_PROTOCOLS;
    if (call.firstByteMs === 0 && call.request.message!.awaitsReply) call.beginResponse(nowMs, doubtMs());
    call.succeed(nowMs, endResponse(true));
  }

  #fail(error: ErrorDetail): void {
    this.#release().fail(error);
  }

  #release(): WsCall {
    const call = this.#call!;
    this.#call = null;
    call.status = 0;
    if (this.#connection !== null) call.takeTraffic(this.#connection);
    return call;
  }

  #leave(code: number): void {
    const connection = this.#connection;
    if (connection === null) return;
    this.#connection = null;
    this.#isClosing = false;
    connection.leave(code);
    this.#series.observe("ws_session_duration", monotonicMs() - this.#openingMs);
    if (connection.bytesSent + connection.bytesReceived > 0)
      this.#series.traffic(connection.bytesSent, connection.bytesReceived);
  }
}

function bytesOf(body: Uint8Array | readonly Uint8Array[]): Uint8Array {
  return body instanceof Uint8Array ? body : startOf(body);
}

function isOrdinary({ code }: Closure): boolean {
  return code === CODES.NORMAL || code === CODES.NO_CODE;
}

function errorOfClosure({ code, reason, error }: Closure): ErrorDetail {
  const why = reason === "" ? "" : `: ${withoutValues(reason)}`;
  return error ?? errorDetail("reset", `the server closed the WebSocket with code ${code}${why}`);
}
