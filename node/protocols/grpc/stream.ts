// Carries one streaming gRPC call. Messages are sent one at a time, when flow control allows and the agent may send.

import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Call, Driver, DriverSeries, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { KeptBody, sizeErrorOf } from "../http/body.ts";
import type { Duplex, Http2Request, OpenBody } from "../http/h2/duplex.ts";
import { GrpcExchange } from "./exchange.ts";
import { CUT_SHORT, MessageReader } from "./framing.ts";

/** While the agent may not send load (it has no lease), a stream checks at this interval whether it may continue. */
const LEASE_POLL_MS = 20;
/** Held bytes are passed on in pieces of this size. With larger ones, more messages would follow the next pause. */
const PIECE_BYTES = 16 * 1024;

/** The application side of a stream, which supplies the messages to send and reads the messages that arrive. */
export interface StreamUser {
  /** True if the target owes a message, so that its silence cannot be that of a healthy subscription. */
  readonly awaitsReply?: boolean;
  /** Returns the next framed message, "end" if there is none, or "wait" if `resume` will be called later. */
  next(): Uint8Array | "end" | "wait";
  /** `message` is valid only until this method returns. Returning an error ends the stream. */
  onMessage(message: Buffer): ErrorDetail | null;
  /** Called when the stream has ended with status OK. Returns the response body to report, or an error to fail the call. */
  result(): Buffer | ErrorDetail;
  onOpen?(): void;
  /** The stream has ended, for whatever reason. */
  onClosed?(): void;
}

export class GrpcStream implements Call, Duplex, Sink {
  readonly vu: number | undefined;
  readonly scenarioKey: string | undefined;
  readonly isStream = true;
  sent = 0;
  received = 0;
  /** The `StreamUser` sets this when it falls behind, and calls `readOn` once it has caught up. */
  isPaused = false;
  readonly #user: StreamUser;
  readonly #sink: Sink;
  readonly #series: DriverSeries | undefined;
  readonly #request: PreparedRequest;
  readonly #reader: MessageReader;
  readonly #take = (message: Buffer): ErrorDetail | null => {
    if (this.#isClosed) return null;
    this.received++;
    this.#series?.add("grpc_streams_msgs_received", 1);
    return this.#user.onMessage(message);
  };
  #call: Call | null = null;
  #body: OpenBody | null = null;
  #isWriting = false;
  /** The time at which the stream began, or last wrote a message or its end. */
  #wroteMs = monotonicMs();
  /** The bytes that arrived during a pause, which flow control limits. Those before `#heldFrom` have been passed on. */
  #held: KeptBody | null = null;
  #heldFrom = 0;
  #isClosed = false;
  #cancelsAtAnswer = false;
  #poll: NodeJS.Timeout | undefined;

  constructor(request: PreparedRequest, sink: Sink, user: StreamUser, maxMessageBytes?: number) {
    this.vu = sink.vu;
    this.scenarioKey = sink.scenarioKey;
    this.#user = user;
    this.#sink = sink;
    this.#series = sink.series;
    this.#request = request;
    this.#reader = new MessageReader(maxMessageBytes);
  }

  /** A server may keep its headers back for as long as the client has more to send. */
  get waitingSinceMs(): number | null {
    if (this.isPaused) return null;
    const lacksHeaders = this.#body === null || (this.#body.isEnded && this.#response.status === 0);
    return lacksHeaders || this.#isWriting || this.#user.awaitsReply === true ? this.#wroteMs : null;
  }

  get #response(): Exchange {
    return this.#call as unknown as Exchange;
  }

  start(http2: Driver, nowMs?: number): this {
    const request: Http2Request = { ...this.#request, body: null, keepBody: false, duplex: this };
    this.#call = http2.send(request, this, nowMs);
    return this;
  }

  /** Sends the next message of the `StreamUser`, unless the previous one is still being written. */
  resume(): void {
    const body = this.#body;
    if (body === null || body.isEnded || this.#isWriting || this.#isClosed || this.#poll !== undefined) return;
    if (!this.#sink.mayBegin()) {
      this.#poll = setTimeout(() => {
        this.#poll = undefined;
        this.resume();
      }, LEASE_POLL_MS);
      return;
    }
    const next = this.#user.next();
    if (next === "wait") return;
    this.#wroteMs = monotonicMs();
    if (next === "end") return body.end();
    this.#isWriting = true;
    body.write(next, false);
  }

  readOn(): void {
    this.isPaused = false;
    while (this.#held !== null && !this.isPaused) {
      const error = this.#readHeld(PIECE_BYTES);
      if (error !== null) return this.fail(error);
    }
    if (!this.#isClosed) this.#body!.readOn();
  }

  fail(error: ErrorDetail): void {
    this.#endAs("OK", () => error);
  }

  /** Cancels the stream and reports `code` as its status. If `code` is "OK", `StreamUser.result` may still fail the call. */
  cancel(code: "OK" | "CANCELLED"): void {
    this.#endAs(code, () => this.#user.result());
  }

  #endAs(code: "OK" | "CANCELLED", result: () => Buffer | ErrorDetail): void {
    if (this.#isClosed) return;
    const http = this.abort();
    const exchange = new GrpcExchange(http, this.#request.expectedCodes, result, code);
    exchange.messages = this.received;
    this.#sink.onSettled(exchange);
  }

  /** Ends the stream as OK, as soon as the server has begun its response. */
  cancelOnceAnswered(): void {
    if (this.#response.status === 200) this.cancel("OK");
    else this.#cancelsAtAnswer = true;
  }

  abort(): Exchange {
    this.#close();
    return this.#call!.abort();
  }

  onOpen(body: OpenBody): void {
    this.#body = body;
    this.#series?.add("grpc_streams", 1);
    this.#user.onOpen?.();
    this.resume();
  }

  onDrain(): void {
    if (!this.#isWriting) return;
    this.#isWriting = false;
    this.sent++;
    this.#series?.add("grpc_streams_msgs_sent", 1);
    this.resume();
  }

  onBody(response: Exchange, bytes: Buffer, from: number, to: number): ErrorDetail | null {
    if (!this.isPaused) return this.#read(response, bytes.subarray(from, to));
    return (this.#held ??= new KeptBody()).append(bytes, from, to) ? null : sizeErrorOf(this.#held);
  }

  #readHeld(maxBytes: number): ErrorDetail | null {
    const bytes = this.#held!.bytes();
    const piece = bytes.subarray(this.#heldFrom, this.#heldFrom + maxBytes);
    this.#heldFrom += piece.length;
    if (this.#heldFrom === bytes.length) this.#releaseHeld();
    return this.#read(this.#response, piece);
  }

  #releaseHeld(): void {
    this.#held?.release();
    this.#held = null;
    this.#heldFrom = 0;
  }

  #read(response: Exchange, piece: Buffer): ErrorDetail | null {
    const error = this.#reader.read(response, piece, this.#take);
    if (error === null && this.#cancelsAtAnswer) this.cancel("OK");
    if (!this.#isClosed) return error;
    this.#reader.release();
    return null;
  }

  onSettled(http: Exchange): void {
    // An agent that gives a stream up has no memory for its remaining messages either.
    const ofHeld = this.#held === null || http.error === "generator" ? null : this.#readHeld(Infinity);
    if (this.#isClosed) return;
    const flaw = ofHeld ?? (this.#reader.isWithinMessage ? CUT_SHORT : null);
    this.#close();
    const read = (): Buffer | ErrorDetail => flaw ?? this.#user.result();
    const exchange = new GrpcExchange(http, this.#request.expectedCodes, read);
    exchange.messages = this.received;
    this.#sink.onSettled(exchange);
  }

  mayBegin(): boolean {
    return this.#sink.mayBegin();
  }

  onDeferred(): void {
    this.#close();
    this.#sink.onDeferred();
  }

  #close(): void {
    this.#isClosed = true;
    clearTimeout(this.#poll);
    this.#releaseHeld();
    this.#reader.release();
    this.#user.onClosed?.();
  }
}
