// Sends messages over TCP or TLS without any framing. A reply is one line.

import type { Socket } from "node:net";
import { CLOSED, type ErrorDetail, TIMED_OUT } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import { type Endpoint, openingTimeoutOf, openSocket } from "../../net/socket.ts";
import { ConnectTimings } from "../contract/connect-timings.ts";
import { piecesOf, sizeOf, writePieces } from "../contract/request-body.ts";
import type { MessageCall } from "./call.ts";
import type { TransportEvents, Transport } from "./channel.ts";

const LINE_FEED = 0x0a;
/** After a graceful close, the target has this long to read the remaining data before the socket is destroyed. */
const LINGER_MS = 1000;

/**
 * Opens a TCP or TLS socket and reports its handshake, errors and close to `events`. `opened` is called when the socket
 * is ready for writing.
 */
export function openStream(endpoint: Endpoint, events: TransportEvents, opened: () => void): Socket {
  const socket = openSocket(endpoint, null, []);
  const timings: ConnectTimings = new ConnectTimings(socket, endpoint.isTls, () => {
    events.onConnected(timings);
    opened();
  });
  socket.on("error", (error) => events.onLost(errorOf(error)));
  socket.once("close", () => events.onLost(CLOSED));
  // Incoming data is still read for a while after the client's FIN. Closing with unread data would send a reset, which
  // discards whatever the target has not read yet.
  socket.once("finish", () => setTimeout(() => socket.destroy(), LINGER_MS).unref());
  return socket;
}

export class TcpTransport implements Transport {
  readonly #socket: Socket;

  constructor(endpoint: Endpoint, events: TransportEvents) {
    this.#socket = openStream(endpoint, events, () => events.onOpen());
    this.#socket.on("data", (bytes: Buffer) => this.#read(bytes, events));
  }

  get openingTimeout(): ErrorDetail {
    return openingTimeoutOf(this.#socket) ?? TIMED_OUT.connecting;
  }

  get address(): string | undefined {
    return this.#socket.remoteAddress;
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const body = call.payload;
    call.bytesSent += sizeOf(body);
    if (typeof body === "string") this.#socket.write(body, done);
    else writePieces(this.#socket, piecesOf(body), done);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer, events: TransportEvents): void {
    events.onBytes(bytes.length);
    const call = events.inFlight;
    if (call?.request.message?.awaitsReply !== true) return;
    const end = bytes.indexOf(LINE_FEED);
    if (!call.receive(bytes, 0, end < 0 ? bytes.length : end)) events.onLost(call.sizeError);
    else if (end >= 0) events.onReply();
  }
}
