// Runs a step's gRPC stream: paces the messages, collects the responses, and stops at `maxMessages` or `durationMs`.

import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import type { CallSettings } from "../../plan/protocols/grpc-stream.ts";
import type { Rpc } from "../../plan/schema/protos.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { PreparedRequest, Sink } from "../contract/driver.ts";
import { KeptBody, sizeErrorOf } from "../http/body.ts";
import { jsonOf, NOT_ONE_MESSAGE } from "./framing.ts";
import { GrpcStream, type StreamUser } from "./stream.ts";

const NO_BODY = Buffer.alloc(0);
const TOO_MANY = errorDetail(
  "generator",
  "the messages of the gRPC stream are too large for checks and captures",
  "OVER_BUDGET",
);

export class PlannedStream implements StreamUser {
  readonly stream: GrpcStream;
  readonly #rpc: Rpc;
  readonly #settings: CallSettings;
  readonly #messages: readonly Uint8Array[];
  /** The responses as JSON, or null if no check or capture reads them. */
  readonly #json: KeptBody | null;
  #total: number;
  #dueMs = 0;
  #pause: NodeJS.Timeout | undefined;
  #bound: NodeJS.Timeout | undefined;

  /** Each of `messages` must already have its gRPC length prefix. */
  constructor(request: PreparedRequest, sink: Sink, rpc: Rpc, messages: readonly Uint8Array[]) {
    this.#rpc = rpc;
    this.#settings = request.message?.settings ?? {};
    this.#messages = messages;
    this.#total = messages.length * (this.#settings.repeat ?? 1);
    this.#json = request.keepBody ? new KeptBody() : null;
    this.stream = new GrpcStream(request, sink, this);
  }

  get awaitsReply(): boolean {
    const { sent, received } = this.stream;
    return this.#rpc.responseStream ? this.#settings.awaitReply === true && received < sent : sent >= this.#total;
  }

  onOpen(): void {
    const { durationMs } = this.#settings;
    if (durationMs !== undefined) this.#bound = setTimeout(() => this.#onTimeUp(), durationMs);
  }

  next(): Uint8Array | "end" | "wait" {
    const { sent, received } = this.stream;
    const { awaitReply, intervalMs } = this.#settings;
    if (sent >= this.#total) return "end";
    if (this.#pause !== undefined || (awaitReply === true && received < sent)) return "wait";
    if (intervalMs !== undefined) {
      const nowMs = monotonicMs();
      if (nowMs < this.#dueMs) return this.#pauseFor(this.#dueMs - nowMs);
      // Keep to the schedule if this message is less than half an interval late. Otherwise restart the schedule from
      // now, to avoid a burst of messages.
      this.#dueMs = (nowMs - this.#dueMs < intervalMs / 2 ? this.#dueMs : nowMs) + intervalMs;
    }
    return this.#messages[sent % this.#messages.length]!;
  }

  onMessage(message: Buffer): ErrorDetail | null {
    const { received } = this.stream;
    const { responseStream, response } = this.#rpc;
    if (!responseStream && received > 1) return NOT_ONE_MESSAGE;
    if (this.#json !== null) {
      const json = jsonOf(message, response);
      if (typeof json !== "string") return json;
      const bytes = Buffer.from(responseStream && received > 1 ? `,${json}` : json);
      if (!this.#json.append(bytes, 0, bytes.length)) return sizeErrorOf(this.#json, TOO_MANY);
    }
    if (received === this.#settings.maxMessages) this.stream.cancel("OK");
    else if (this.#settings.awaitReply === true) this.stream.resume();
    return null;
  }

  result(): Buffer | ErrorDetail {
    const json = this.#json?.bytes();
    if (!this.#rpc.responseStream) return this.stream.received === 1 ? (json ?? NO_BODY) : NOT_ONE_MESSAGE;
    return json === undefined ? NO_BODY : Buffer.concat([Buffer.from("["), json, Buffer.from("]")]);
  }

  onClosed(): void {
    clearTimeout(this.#pause);
    clearTimeout(this.#bound);
    this.#json?.release();
  }

  #pauseFor(delayMs: number): "wait" {
    this.#pause = setTimeout(() => {
      this.#pause = undefined;
      this.stream.resume();
    }, Math.ceil(delayMs));
    return "wait";
  }

  /** Ends the stream when `durationMs` is up. If the server has sent no headers yet, the call may still time out. */
  #onTimeUp(): void {
    this.#total = 0;
    if (this.#rpc.responseStream) this.stream.cancelOnceAnswered();
    else this.stream.resume();
  }
}
