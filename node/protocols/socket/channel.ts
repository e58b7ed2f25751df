// Manages one VU's connection to a socket target. The connection opens with the first message and carries one message
// at a time.

import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import type { Renewable } from "../../net/address-book.ts";
import type { Endpoint } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { doubtMs, endResponse, receivedMs } from "../../timing/receive-times.ts";
import { stalledBetween } from "../../timing/stalls.ts";
import type { ConnectTimings } from "../contract/connect-timings.ts";
import type { PreparedRequest, Setup } from "../contract/driver.ts";
import type { Carrier, MessageCall } from "./call.ts";
import type { Device } from "./device.ts";
import { fillerOf } from "./filler.ts";
import type { Subscriber } from "./ledger.ts";

/** The backoff is reset once a connection has lasted this long, even if the target never replied. */
const STABLE_MS = 1000;

/** Opens the connections of one protocol. */
export interface Transports {
  readonly tlsSchemes: readonly string[];
  /** True if one client's messages to one topic often arrive out of order, as in Kafka. */
  readonly reorders?: boolean;
  /** Returns why a request cannot be sent, now that its variables have been filled in, or null if it can. */
  unsendable?(request: PreparedRequest): ErrorDetail | null;
  /** `request` is the connection's first request and holds the credentials. Must not call `events` synchronously. */
  open(endpoint: Endpoint, events: TransportEvents, request: PreparedRequest): Transport;
}

/** The protocol-specific part of a VU's connection. `Channel` is the part that all protocols share. */
export interface Transport {
  /** The address that the transport is connected to, or undefined if it is not connected. */
  readonly address: string | undefined;
  /** The error of a message that times out before the transport is ready. */
  readonly openingTimeout: ErrorDetail;
  /** Sends the call's message. `done` is called when the operating system has taken it or the write has failed. */
  write(call: MessageCall, done: (error?: Error | null) => void): void;
  /**
   * Subscribes to the call's topic, and then reports `onReply` or `onRejected`. From then on it passes the payload of
   * each message to `receive`.
   */
  subscribe?(call: MessageCall, receive: (payload: Uint8Array) => void): void;
  /** Closes the connection gracefully, so that data already sent still arrives. */
  end(): void;
  /** Closes the connection immediately. */
  destroy(): void;
}

/** The events that a `Transport` reports to the `Channel` that owns it. */
export interface TransportEvents {
  /** This generated client id is unique, and the same for all of a VU's connections to the target. */
  readonly clientId: string;
  /** This object stays the same when a VU reconnects to the target. Use it as the key for state that must persist. */
  readonly client: object;
  /** Called when a socket of the transport is open, and again if it then makes a TLS handshake. */
  onConnected(timings: ConnectTimings): void;
  /** Called when the transport is ready for messages. */
  onOpen(): void;
  /** Called whenever bytes arrive, whether or not a message awaits a reply. */
  onBytes(sizeBytes: number): void;
  /** The message in flight, or null if there is none. */
  readonly inFlight: MessageCall | null;
  /** Called when the reply to the message in flight is complete. */
  onReply(): void;
  /** Called when the target has refused the message in flight, but the connection can still be used. */
  onRejected(errorDetail: ErrorDetail): void;
  /** Called when the transport has failed or closed and cannot be used any more. */
  onLost(errorDetail: ErrorDetail): void;
}

export class Channel implements Carrier, TransportEvents, Renewable {
  isClosed = false;
  /** The value of the counter `Pool.turns` (driver.ts) at the last use of this channel, for finding idle channels. */
  lastUsedTurn = 0;
  readonly #transport: Transport;
  readonly #device: Device;
  readonly #beganMs = monotonicMs();
  readonly #onClosed: () => void;
  /** The timings of the transport's latest socket, and what the generator may have added before that began. */
  #timings: ConnectTimings | null = null;
  #addedBeforeMs = 0;
  #isOpen = false;
  #hasSent = false;
  /** True if the connection is to be closed after the message in flight. */
  #isRetired = false;
  #call: MessageCall | null = null;
  /** The bytes received while no message was in flight. They are attributed to the next message. */
  #unsolicitedBytes = 0;
  /** The latest subscriber. Bytes that arrive between steps are counted there, as there may be no next message. */
  #subscriber: Subscriber | null = null;

  constructor(device: Device, open: (events: TransportEvents) => Transport, onClosed: () => void) {
    this.#device = device;
    this.#onClosed = onClosed;
    this.#transport = open(this);
  }

  get clientId(): string {
    return this.#device.id;
  }

  get client(): object {
    return this.#device;
  }

  get inFlight(): MessageCall | null {
    return this.#call;
  }

  get openingTimeout(): ErrorDetail | null {
    return this.#isOpen ? null : this.#transport.openingTimeout;
  }

  get address(): string | undefined {
    return this.#transport.address;
  }

  renew(): void {
    this.#isRetired = true;
    if (this.#call === null) this.end();
  }

  send(call: MessageCall): void {
    if (this.#call !== null) throw new Error("a virtual user sends one message at a time");
    this.#call = call;
    call.carrier = this;
    if (this.#isOpen) this.#write(call);
  }

  onConnected(timings: ConnectTimings): void {
    const { openedMs } = timings;
    this.#addedBeforeMs += this.#timings?.addedUntil(openedMs) ?? stalledBetween(this.#beganMs, openedMs);
    this.#timings = timings;
  }

  onOpen(): void {
    if (this.isClosed) return;
    this.#isOpen = true;
    const call = this.#call;
    if (call === null) return;
    call.setup = this.#setupOf(call.startMs, monotonicMs());
    if (call.mayBegin()) this.#write(call);
    else this.#call = null;
  }

  #setupOf(startMs: number, readyMs: number): Setup {
    const timings = this.#timings;
    const elapsedMs = readyMs - this.#beganMs;
    const tlsMs = timings?.tlsMs ?? 0;
    return {
      blockedMs: Math.max(0, this.#beganMs - startMs),
      connectingMs: Math.max(0, elapsedMs - tlsMs),
      tlsMs,
      addedMs: timings === null ? undefined : Math.min(elapsedMs, this.#addedBeforeMs + timings.addedUntil(readyMs)),
    };
  }

  onBytes(sizeBytes: number): void {
    if (this.#call === null && this.#subscriber !== null) this.#subscriber.countBytes(sizeBytes);
    else if (this.#call === null) this.#unsolicitedBytes += sizeBytes;
    else {
      this.#call.bytesReceived += sizeBytes;
      // Bytes that arrive before the message is written do not count as the start of its reply.
      if (this.#call.writtenMs > 0 && this.#call.firstByteMs === 0) this.#call.beginResponse(receivedMs(), doubtMs());
    }
  }

  onReply(): void {
    const call = this.#call;
    this.#call = null;
    // The call may have ended already, if the agent lost its lease to send while the transport prepared the message.
    if (call?.isSettled === false) {
      call.stream?.confirm();
      call.subscription?.subscriber.confirm();
    }
    if (call?.request.message?.awaitsReply === true) this.#device.backoff.succeed();
    if (this.#isRetired) this.end();
    call?.succeed(receivedMs(), endResponse(true));
  }

  onRejected(errorDetail: ErrorDetail): void {
    const call = this.#call;
    this.#call = null;
    call?.subscription?.subscriber.backoff.fail(errorDetail, monotonicMs());
    if (this.#isRetired) this.end();
    call?.fail(errorDetail);
  }

  onLost(errorDetail: ErrorDetail): void {
    const call = this.#call;
    if (this.#isOpen && !this.isClosed && monotonicMs() - this.#beganMs > STABLE_MS) this.#device.backoff.succeed();
    // Some targets close the connection after each message. That is not a failure, so do not back off.
    const isOrderly = call === null && errorDetail.kind === "reset" && this.#hasSent;
    if (isOrderly) this.#device.backoff.succeed();
    this.#close((transport) => transport.destroy(), errorDetail);
    call?.fail(errorDetail);
  }

  /** Closes the connection after a timeout or abort, because a late reply would be mistaken for the next message's. */
  abandon(): void {
    this.#close((transport) => transport.destroy());
  }

  /** Closes the connection because its VU is gone, gracefully if no message is in flight. */
  end(): void {
    const isIdle = this.#call === null && this.#isOpen;
    this.#close((transport) => (isIdle ? transport.end() : transport.destroy()));
  }

  #close(how: (transport: Transport) => void, error: ErrorDetail | null = null): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#device.onClosed(error, this.#call !== null);
    this.#call = null;
    how(this.#transport);
    this.#onClosed();
  }

  #write(call: MessageCall): void {
    call.bytesReceived += this.#unsolicitedBytes;
    this.#unsolicitedBytes = 0;
    this.#hasSent = true;
    if (call.subscription !== null) {
      this.#subscriber = call.subscription.subscriber;
      call.beginWrite();
      return this.#transport.subscribe!(call, call.subscription.receive);
    }
    const sizeBytes = call.request.message?.sizeBytes;
    if (call.stream !== null) call.payload = call.stream.stamped(call.request);
    else if (sizeBytes !== undefined) call.payload = fillerOf(sizeBytes);
    const beganMs = monotonicMs();
    this.#transport.write(call, (error) => {
      if (call.isSettled || this.#call !== call) return;
      if (error !== undefined && error !== null) return this.onLost(errorOf(error));
      call.writtenMs = beganMs;
      call.endLongWrite();
      if (call.request.message?.awaitsReply !== true) this.onReply();
    });
  }
}
