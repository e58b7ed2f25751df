// Implements one WebSocket connection of a plan or a script: the handshake, messages, pings and the closing handshake.

import type { Socket } from "node:net";
import type { OpenCount } from "../../budget/open-count.ts";
import { CLOSED, type ErrorDetail, errorDetail, timedOut } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import { type Endpoint, openingTimeoutOf, openSocket } from "../../net/socket.ts";
import { WriteBacklog } from "../../net/write-backlog.ts";
import { ConnectTimings } from "../contract/connect-timings.ts";
import { READ_BYTES } from "../http/limits.ts";
import {
  BINARY,
  CLOSE,
  closePayloadOf,
  CODES,
  frameOf,
  FrameReader,
  type FrameSink,
  PING,
  PONG,
  TEXT,
} from "./frames.ts";
import type { Handshake } from "./handshake.ts";
import { CLOSING_MS, MAX_BACKLOG_BYTES } from "./limits.ts";

export interface Closure {
  /** This is the code of the server's close frame, or 1006 if there was none. */
  readonly code: number;
  readonly reason: string;
  /** The error is null if the server sent a close frame. */
  readonly error: ErrorDetail | null;
}

export interface Opener {
  /** Called when the socket is ready. It must either call `requestUpgrade` or destroy the connection. */
  onConnected(timings: ConnectTimings): void;
  /** Called when the server has accepted the upgrade. It must set the connection's `listener`. */
  onOpen(): void;
  /** Called if the connection did not open. `error` is null if a valid HTTP response refused the upgrade. */
  onNotOpened(error: ErrorDetail | null): void;
}

export interface ConnectionListener {
  /** `bytes` is reused after this method returns, so copy what you keep. */
  onMessage(bytes: Buffer, from: number, to: number, isBinary: boolean): void;
  /** Called for a ping or a pong. The connection answers pings itself. */
  onControl(isPing: boolean, payload: string): void;
  /** This is the last event. It is not reported after `leave` or `destroy`. */
  onClosed(closure: Closure): void;
}

/** All connections of the thread share this read buffer, so that idle connections need no buffer. */
const readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);
/** The protocols to offer by ALPN. When it is given such a list, `openSocket` also tunnels through any proxy. */
const PROTOCOLS = ["http/1.1"];

const AWAITING_UPGRADE = timedOut("waiting for the response to the WebSocket handshake");
const CLOSED_EARLY = errorDetail("reset", "connection closed during the WebSocket handshake", "UNEXPECTED_EOF");
export const CLOSED_ABRUPTLY = errorDetail("reset", "connection closed without a close frame", "EOF");
const NOT_CLOSED = timedOut("waiting for the server's close frame");

export class Connection implements FrameSink {
  /** Byte counts. The connection's owner reads them and resets them to zero. */
  bytesSent = 0;
  bytesReceived = 0;
  state: "connecting" | "open" | "closing" | "closed" = "connecting";
  listener: ConnectionListener | null = null;
  readonly #socket: Socket;
  readonly #backlog = new WriteBacklog();
  /** This is null before the connection is open and after it has closed. */
  #reader: FrameReader | null = null;
  #isCompressed = false;
  /** Set to null once the connection is open, so that an idle connection holds little memory. */
  #opening: { readonly handshake: Handshake; readonly opener: Opener } | null;
  #timer: NodeJS.Timeout | null = null;

  constructor(endpoint: Endpoint, handshake: Handshake, count: OpenCount, opener: Opener) {
    this.#opening = { handshake, opener };
    const callback = (length: number, bytes: Uint8Array): boolean => this.#read(bytes as Buffer, length);
    const socket = (this.#socket = openSocket(endpoint, { buffer: readBuffer, callback }, PROTOCOLS));
    const timings: ConnectTimings = new ConnectTimings(socket, endpoint.isTls, () => {
      if (this.state === "connecting") this.#opening!.opener.onConnected(timings);
    });
    count.begin();
    socket.on("error", (error) => this.#lose(errorOf(error)));
    socket.on("close", () => {
      count.end();
      if (this.#timer !== null) clearTimeout(this.#timer);
      // Let the reader first deliver the compressed messages that it has queued, one per tick.
      if (this.#reader?.isBusy) setImmediate(() => this.#lose(CLOSED));
      else this.#lose(CLOSED);
    });
  }

  /** This is the error of a step that times out before the connection is open. */
  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? AWAITING_UPGRADE;
  }

  /** The number of written bytes that the operating system has not accepted yet. */
  get backlogBytes(): number {
    return this.#socket.writableLength;
  }

  requestUpgrade(head: string): void {
    this.bytesSent += head.length;
    this.#socket.write(head, "latin1");
  }

  /** Sends a message. `done` is called when the operating system has accepted it. */
  send(payload: string | Uint8Array, isText: boolean, done?: (error?: Error | null) => void): void {
    this.#write(frameOf(isText ? TEXT : BINARY, payload, this.#isCompressed), done);
  }

  ping(payload: string): void {
    this.#write(frameOf(PING, payload));
  }

  /** Begins the closing handshake. Messages are still reported until the server's close frame arrives. */
  close(code: number, reason = ""): void {
    if (this.state !== "open") return;
    this.state = "closing";
    this.#write(frameOf(CLOSE, closePayloadOf(code, reason)));
    this.#limitClosing();
  }

  /** Sends a close frame if none was sent yet, and ends the socket without waiting. No more events are reported. */
  leave(code: number): void {
    if (this.state === "connecting") return this.destroy();
    if (this.state === "closed") return;
    this.close(code);
    this.state = "closed";
    this.#reader = null;
    this.#socket.end().unref();
  }

  /** Pauses or resumes reading. This applies backpressure to the server when the listener falls behind. */
  setPaused(isPaused: boolean): void {
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
  }

  destroy(): void {
    this.state = "closed";
    this.#reader = null;
    this.#socket.destroy();
  }

  onMessage(bytes: Buffer, from: number, to: number, isBinary: boolean): void {
    if (this.state !== "closed") this.listener!.onMessage(bytes, from, to, isBinary);
  }

  onControl(isPing: boolean, payload: Buffer): void {
    if (this.state === "closed") return;
    if (isPing && this.state === "open" && this.backlogBytes < MAX_BACKLOG_BYTES) this.#write(frameOf(PONG, payload));
    this.listener!.onControl(isPing, payload.toString("latin1"));
  }

  onCloseFrame(code: number, reason: string): void {
    this.#finish(code, { code, reason, error: null });
  }

  onViolation(code: number, flaw: string): void {
    const error = errorDetail(code === CODES.TOO_BIG ? "too_large" : "protocol", `invalid WebSocket data: ${flaw}`);
    this.#finish(code, { code: CODES.ABNORMAL, reason: "", error });
  }

  #write(frame: Buffer, done?: (error?: Error | null) => void): void {
    if (this.#socket.destroyed) return;
    const error = this.#backlog.errorAt(this.backlogBytes);
    if (error !== null) {
      // The listener is the one that writes, and does not expect an event during its own call.
      process.nextTick(() => this.#lose(error));
      return void this.#socket.destroy();
    }
    this.bytesSent += frame.length;
    this.#socket.write(frame, done);
  }

  #read(bytes: Buffer, length: number): boolean {
    this.bytesReceived += length;
    if (this.#opening === null) this.#reader?.read(bytes, 0, length);
    else if (this.state === "connecting") {
      const { handshake, opener } = this.#opening;
      const end = handshake.read(bytes, length);
      if (handshake.isAccepted) {
        this.state = "open";
        this.#opening = null;
        this.#isCompressed = handshake.isCompressed;
        this.#reader = new FrameReader(this, this.#isCompressed);
        opener.onOpen();
        this.#reader?.read(bytes, end, length);
      } else if (handshake.isDone) this.#lose(handshake.flaw);
    }
    return true;
  }

  #finish(code: number, closure: Closure): void {
    if (this.state === "closed") return;
    this.leave(code);
    this.listener!.onClosed(closure);
  }

  #limitClosing(): void {
    this.#timer = setTimeout(() => {
      this.#lose(NOT_CLOSED);
      this.#socket.destroy();
    }, CLOSING_MS).unref();
  }

  #lose(cause: ErrorDetail | null): void {
    if (this.state === "closed") return;
    this.destroy();
    if (this.#opening === null) {
      const error = cause === CLOSED ? CLOSED_ABRUPTLY : cause;
      return this.listener!.onClosed({ code: CODES.ABNORMAL, reason: "", error });
    }
    const { handshake, opener } = this.#opening;
    // A close after the status line is not an error: it may just end the body of a refused upgrade.
    opener.onNotOpened(cause !== CLOSED ? cause : handshake.status === 0 ? CLOSED_EARLY : null);
  }
}
