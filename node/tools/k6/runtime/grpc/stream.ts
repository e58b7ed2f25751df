// The class `Stream`: it queues the messages that a script writes, and calls its listeners.

import { threadBudget } from "../../../../budget/thread-budget.ts";
import { type ErrorDetail, errorDetail } from "../../../../metrics/errors/error-details.ts";
import { WriteBacklog } from "../../../../net/write-backlog.ts";
import { numberOfCode } from "../../../../plan/schema/grpc-codes.ts";
import type { Call, DriverSeries, Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { Unsent } from "../../../../protocols/contract/unsent-exchange.ts";
import { PREFIX_BYTES, WRONG_TYPE } from "../../../../protocols/grpc/framing.ts";
import { GrpcStream, type StreamUser } from "../../../../protocols/grpc/stream.ts";
import { resume, type Steps } from "../contract.ts";
import { inContext } from "../vu/metric-context.ts";
import type { TagSet } from "../vu/tags.ts";
import { type Channel, ChannelCall } from "./channel.ts";
import type { Method } from "./definitions.ts";
import { OVER_SEND_LIMIT } from "./invocation.ts";
import { codeOf } from "./operation.ts";
import type { CallParams } from "./params.ts";
import { bytesOf, errorOf, type GrpcError, textOf } from "./response.ts";
import { statusOf } from "./statuses.ts";

type Listener = (value: unknown, metadata: { readonly ts: number }) => unknown;

/** The stream stops reading while this much waits for its listeners. Higher values would take more memory. */
const MAX_UNREAD_MESSAGES = 1000;
const MAX_UNREAD_BYTES = 1024 * 1024;
/** A message leaves at once. Those that follow it without a pause leave in one system call, up to this size. */
const MAX_BATCH_BYTES = 16 * 1024;

const NO_BODY = Buffer.alloc(0);
const CLOSED: GrpcError = { code: numberOfCode("UNKNOWN"), message: "canceled by client (k6)", details: [] };

export class ScriptStream extends ChannelCall implements StreamUser {
  readonly #rpc: Method;
  readonly #discards: boolean;
  readonly #listeners = new Map<unknown, Listener[]>(["data", "error", "end", "status"].map((name) => [name, []]));
  #queue: Buffer[] = [];
  #taken = 0;
  #queuedBytes = 0;
  readonly #backlog = new WriteBacklog();
  /** The messages that wait for their listeners, because the VU is in a blocking call. */
  #unread = 0;
  #unreadBytes = 0;
  #isEnded = false;
  #isBatching = false;
  #stream: GrpcStream | null = null;
  /** The error with which the client ended the stream early, or null if it has not done so. */
  #ownError: GrpcError | null = null;

  /** Starts the stream, and keeps the VU's iteration from ending before the stream does. */
  constructor(channel: Channel, path: string, rpc: Method, params: CallParams, tags: TagSet) {
    super(channel);
    const { destination, vu } = channel;
    const step = destination.stepOf(path, params.metadata, params.timeoutMs);
    const operation = destination.operationOf(vu.scope!, step, path, tags.withAll(params.tags));
    this.#rpc = rpc;
    this.#discards = params.discardsResponse;
    vu.loop.hold();
    this.submit(operation, this.requestOf(path, step, null));
  }

  get series(): DriverSeries {
    return this.sink!.series!;
  }

  get awaitsReply(): boolean {
    return this.#isEnded && !this.#rpc.responseStream;
  }

  on(event: unknown, listener: unknown): void {
    if (typeof listener !== "function")
      throw new TypeError(`handler for "${String(event)}" event isn't a callable function`);
    const listeners = this.#listeners.get(event);
    if (listeners !== undefined) listeners.push(inContext(this.channel.vu, listener as Listener));
    else this.#warn(`can't register ${String(event)} event handler: a stream has the events data, error and end`);
  }

  write(message: unknown): void {
    if (this.#isEnded || this.isStale) return;
    if (message === undefined || message === null) return this.#warn("can't send empty message");
    let bytes: Buffer;
    try {
      bytes = bytesOf(textOf(message), this.#rpc.request);
    } catch (error) {
      return this.#fail({ code: numberOfCode("UNKNOWN"), message: (error as Error).message, details: [] });
    }
    if (bytes.length - PREFIX_BYTES > this.channel.params.maxSendBytes)
      return this.#fail({ code: numberOfCode("RESOURCE_EXHAUSTED"), message: OVER_SEND_LIMIT.reason, details: [] });
    const unsent = this.#backlog.errorAt(this.#queuedBytes);
    if (unsent !== null) {
      this.#isEnded = true;
      return this.#stream?.fail(unsent);
    }
    this.#queuedBytes += bytes.length;
    this.#queue.push(bytes);
    this.#isEnded = !this.#rpc.requestStream;
    if (!this.#isBatching || this.#queuedBytes > MAX_BATCH_BYTES) this.#stream?.resume();
    if (this.#isBatching) return;
    this.#isBatching = true;
    queueMicrotask(() => {
      this.#isBatching = false;
      this.#stream?.resume();
    });
  }

  end(): void {
    this.#isEnded = true;
    this.#stream?.resume();
  }

  override cancel(): void {
    // What the script has just written may still be waiting for further messages.
    this.#stream?.resume();
    this.#fail(CLOSED);
  }

  next(): Uint8Array | "end" | "wait" {
    if (this.#taken < this.#queue.length) {
      const bytes = this.#queue[this.#taken]!;
      // Release the message, because the queue is only replaced once it has run empty.
      this.#queue[this.#taken++] = NO_BODY;
      this.#queuedBytes -= bytes.length;
      return bytes;
    }
    this.#queue = [];
    this.#taken = 0;
    return this.#isEnded ? "end" : "wait";
  }

  onMessage(bytes: Buffer): ErrorDetail | null {
    let message: unknown;
    try {
      message = this.#discards ? {} : this.#rpc.response.decodeValue(bytes);
    } catch {
      return WRONG_TYPE;
    }
    const sizeBytes = bytes.length;
    this.#unread++;
    this.#unreadBytes += sizeBytes;
    this.#emit("data", message, () => this.#onRead(sizeBytes));
    if (this.#unread >= MAX_UNREAD_MESSAGES || this.#unreadBytes > threadBudget.unreadBytesWithin(MAX_UNREAD_BYTES))
      this.#stream!.isPaused = true;
    return null;
  }

  #onRead(sizeBytes: number): void {
    const stream = this.#stream!;
    this.#unreadBytes -= sizeBytes;
    if (--this.#unread === 0 && stream.isPaused) this.channel.vu.loop.later(() => stream.readOn());
  }

  result(): Buffer | ErrorDetail {
    return NO_BODY;
  }

  protected override open(request: PreparedRequest, nowMs?: number): Call {
    if (this.#ownError !== null) return new Unsent(errorDetail("other", "not sent: the stream was cancelled"), this);
    const { destination, params } = this.channel;
    this.#stream = new GrpcStream(request, this, this, params.maxReceiveBytes);
    return this.#stream.start(destination.http2, nowMs);
  }

  /** Emit the final events asynchronously: the script may still be running and may not have added its listeners yet. */
  protected override onEnd(exchange: Exchange): void {
    const { loop } = this.channel.vu;
    const error = this.#ownError ?? (codeOf(exchange) === 0 ? null : errorOf(exchange, this.#rpc.status));
    this.#isEnded = true;
    loop.later(() => {
      if (error !== null && this.#listeners.get("error")!.length === 0)
        this.#warn(`no handlers for error registered, but an error happened: ${error.message}`);
      if (error !== null) this.#emit("error", { ...error, code: statusOf(error.code) });
      this.#emit("end", {});
      if (!this.isStale) loop.release();
    });
  }

  #fail(error: GrpcError): void {
    this.#isEnded = true;
    this.#ownError ??= error;
    this.#stream?.cancel("CANCELLED");
  }

  #emit(event: string, value: unknown, onTurn?: () => void): void {
    if (this.isStale) return;
    const ts = Math.floor(Date.now() / 1000);
    this.channel.vu.loop.call(() => {
      onTurn?.();
      return resume(callAll(this.#listeners.get(event)!, value, { ts }));
    });
  }

  #warn(text: string): void {
    this.channel.vu.script.logOnce("warn", text);
  }
}

function* callAll(listeners: readonly Listener[], ...values: Parameters<Listener>): Steps {
  for (const listener of listeners.slice()) yield listener(...values);
  return undefined;
}
