// Runs the NATS library over our own socket, so that the library never resolves or connects to an address.

import type { Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Transport } from "@nats-io/transport-node";
import { CLOSED, errorDetail } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import { type Endpoint, tlsOptionsOf } from "../../net/socket.ts";
import { WriteBacklog } from "../../net/write-backlog.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Done } from "../broker/transport.ts";
import { ConnectTimings } from "../contract/connect-timings.ts";
import type { TransportEvents } from "../socket/channel.ts";
import { openStream } from "../socket/tcp-transport.ts";

/** Limits the length of the server's INFO line. Real lines are far shorter, even if they list a whole cluster. */
const MAX_INFO_CHARS = 256 * 1024;

const NOT_NATS = errorDetail("protocol", "the target did not greet as a NATS server does");
const MALFORMED = errorDetail("protocol", "malformed NATS message");
const NEEDS_TLS = errorDetail("tls", "the server requires TLS, so the target must begin with nats+tls://");
const NO_TLS = errorDetail("tls", "the target does not speak TLS on this port");

/** Opens a socket and reads the server's INFO line. For a TLS target it then starts TLS, as NATS prescribes. */
export function greet(
  endpoint: Endpoint,
  events: TransportEvents,
  onSocket: (socket: Socket) => void,
  onGreeted: (info: Buffer) => void,
): void {
  const plain = openStream({ ...endpoint, isTls: false }, events, () => {});
  onSocket(plain);
  let text = "";
  const onData = (bytes: Buffer): void => {
    text += bytes.toString("latin1");
    if (!"INFO ".startsWith(text.slice(0, 5)) || text.length > MAX_INFO_CHARS) return events.onLost(NOT_NATS);
    if (!text.includes("\r\n")) return;
    plain.off("data", onData).pause();
    const needsTls = /"tls_required":\s*true/.test(text);
    const info = Buffer.from(text, "latin1");
    if (!endpoint.isTls) return needsTls ? events.onLost(NEEDS_TLS) : onGreeted(info);
    if (!needsTls && !/"tls_available":\s*true/.test(text)) return events.onLost(NO_TLS);
    const beganMs = monotonicMs();
    const secure = connectTls({ ...tlsOptionsOf(endpoint, endpoint.serverName), socket: plain });
    const onSecure = (): void => {
      events.onConnected(timings);
      // Pass on only the INFO line. Any bytes after it were not protected by TLS.
      onGreeted(info.subarray(0, text.indexOf("\r\n") + 2));
    };
    const timings = new ConnectTimings(secure, true, onSecure, beganMs);
    secure.on("error", (error) => events.onLost(errorOf(error)));
    secure.once("close", () => events.onLost(CLOSED));
    onSocket(secure);
  };
  plain.on("data", onData);
}

export class Wire implements Transport {
  readonly lang = "nats.js";
  readonly version = "3";
  isClosed = false;
  /** Called once, when the library's next write has been handed to the operating system. */
  onWritten: Done | undefined;
  readonly #socket: Socket;
  readonly #events: TransportEvents;
  readonly #closed = Promise.withResolvers<void>();
  readonly #chunks: Uint8Array[];
  readonly #backlog = new WriteBacklog();
  #wake = (): void => {};

  constructor(socket: Socket, info: Buffer, events: TransportEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#chunks = [info];
    socket.on("data", (bytes: Buffer) => {
      this.#chunks.push(bytes);
      this.#wake();
    });
    // Tell the library when the socket closes, so that it stops its timers.
    socket.once("close", () => this.discard()).resume();
  }

  async connect(): Promise<void> {}

  async *[Symbol.asyncIterator](): AsyncIterableIterator<Uint8Array> {
    try {
      while (!this.isClosed) {
        const chunk = this.#chunks.shift();
        if (chunk !== undefined) yield chunk;
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      // The library stops reading an open connection only if it cannot parse what arrives.
      if (!this.isClosed) this.#events.onLost(MALFORMED);
    }
  }

  isEncrypted(): boolean {
    return "encrypted" in this.#socket;
  }

  send(frame: Uint8Array): void {
    const done = this.onWritten;
    this.onWritten = undefined;
    const unread = this.#backlog.errorAt(this.#socket.writableLength);
    if (unread !== null) this.#events.onLost(unread);
    else if (this.#socket.writable) this.#socket.write(frame, done);
  }

  async close(): Promise<void> {
    this.discard();
  }

  disconnect(): void {
    this.discard();
  }

  closed(): Promise<void> {
    return this.#closed.promise;
  }

  discard(): void {
    this.isClosed = true;
    this.#socket.destroy();
    this.#wake();
    this.#closed.resolve();
  }
}
