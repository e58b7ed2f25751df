// The base class of transports that send through a broker's client library. It counts bytes. It also drops or defers a
// message if, while the library was getting ready, the call ended or the agent lost its lease to send load.

import type { Socket } from "node:net";
import { REASON } from "../../common/reasons.ts";
import { type ErrorDetail, errorDetail, timedOut } from "../../metrics/errors/error-details.ts";
import { openingTimeoutOf } from "../../net/socket.ts";
import type { MessageCall } from "../socket/call.ts";
import type { Transport, TransportEvents } from "../socket/channel.ts";

export type Done = (error?: Error | null) => void;

const LOGGING_IN = timedOut("waiting for the broker to accept the connection");
const NO_BYTES = Buffer.alloc(0);
/** After a graceful close, the broker has this long to read the remaining data before the sockets are destroyed. */
const LINGER_MS = 1000;

/** Calls `done` when the operating system has taken all that has been written to the socket. */
export function whenWritten(socket: Socket, done: Done): void {
  if (socket.writableLength === 0) done(socket.errored);
  else socket.write(NO_BYTES, done);
}

export abstract class LibraryTransport implements Transport {
  protected readonly events: TransportEvents;
  /** The transport's sockets. Only Kafka has more than one. */
  protected readonly sockets: Socket[] = [];
  protected isClosed = false;
  #call: MessageCall | null = null;
  #writtenBytes = 0;
  #readBytes = 0;
  /** An error that the broker sent after the message's step had ended. The next message fails with this error. */
  #lateRefusal: ErrorDetail | null = null;

  constructor(events: TransportEvents) {
    this.events = events;
  }

  get address(): string | undefined {
    return this.sockets[0]?.remoteAddress;
  }

  get openingTimeout(): ErrorDetail {
    return (this.sockets[0] === undefined ? null : openingTimeoutOf(this.sockets[0])) ?? LOGGING_IN;
  }

  write(call: MessageCall, done: Done): void {
    const refusal = this.#lateRefusal;
    this.#lateRefusal = null;
    this.#call = call;
    if (refusal !== null) return this.reject(call, refusal);
    const counted: Done = (error) => {
      this.countBytes();
      done(error);
    };
    this.attempt(call, () => this.send(call, call.request.message!.awaitsReply ? done : counted));
  }

  end(): void {
    this.isClosed = true;
    this.logOut();
    setTimeout(() => this.destroy(), LINGER_MS).unref();
  }

  destroy(): void {
    this.isClosed = true;
    this.countBytes();
    for (const socket of this.sockets) socket.destroy();
  }

  protected abstract send(call: MessageCall, done: Done): void;

  /** Returns the kind and the reason of an error from the library. */
  protected abstract detailOf(error: unknown): ErrorDetail;

  protected logOut(): void {
    for (const socket of this.sockets) socket.end();
  }

  protected readonly lose = (error: unknown): void => {
    if (!this.isClosed) this.events.onLost(this.detailOf(error));
  };

  /** Fails the call as "not sent" if `send` throws. The libraries throw for an invalid message before they write. */
  protected attempt(call: MessageCall, send: () => void): void {
    try {
      send();
    } catch (error) {
      this.reject(call, errorDetail("other", `not sent: ${this.detailOf(error).reason}`));
    }
  }

  /** Returns false if the call ended, or the agent may no longer send load, by the time the library is ready to send. */
  protected mayContinue(call: MessageCall): boolean {
    if (this.isClosed || this.events.inFlight !== call) return false;
    if (call.mayBegin()) return true;
    // `mayBegin` has deferred the call, so it will be sent again later. `onReply` only marks the connection as free.
    this.events.onReply();
    return false;
  }

  /** Ends the call successfully. Pass `reply` only if the step checks it or captures values from it. */
  protected acknowledge(call: MessageCall, reply?: Buffer): void {
    if (this.events.inFlight !== call) return;
    this.#call = call;
    this.countBytes();
    if (reply === undefined || call.receive(reply)) this.events.onReply();
    else this.events.onRejected(call.sizeError);
  }

  protected reject(call: MessageCall, detail: ErrorDetail): void {
    if (this.events.inFlight !== call) return;
    this.#call = call;
    this.countBytes();
    this.events.onRejected(detail);
  }

  /** Reports a broker error that is not tied to a message. It fails the call in flight, or else the next message. */
  protected refuse(detail: ErrorDetail): void {
    const call = this.events.inFlight;
    if (call !== null) this.reject(call, detail);
    else this.#lateRefusal = errorDetail(detail.kind, `${REASON.previousFailed}: ${detail.reason}`);
  }

  protected countBytes(): void {
    let [writtenBytes, readBytes] = [0, 0];
    for (const socket of this.sockets) {
      writtenBytes += socket.bytesWritten;
      readBytes += socket.bytesRead;
    }
    if (this.#call !== null) {
      this.#call.bytesSent += Math.max(0, writtenBytes - this.#writtenBytes);
      this.#writtenBytes = writtenBytes;
    }
    if (readBytes > this.#readBytes) this.events.onBytes(readBytes - this.#readBytes);
    this.#readBytes = readBytes;
  }

  /** Stops counting the bytes of a socket that has closed. */
  protected forgetSocket(socket: Socket): void {
    const index = this.sockets.indexOf(socket);
    if (index < 0) return;
    this.sockets.splice(index, 1);
    this.#writtenBytes -= socket.bytesWritten;
    this.#readBytes -= socket.bytesRead;
  }
}
