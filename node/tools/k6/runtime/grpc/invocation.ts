// Sends one unary gRPC call of a script through the VU's session.

import { type ErrorDetail, errorDetail } from "../../../../metrics/errors/error-details.ts";
import type { Call, Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { Unsent } from "../../../../protocols/contract/unsent-exchange.ts";
import { GrpcExchange } from "../../../../protocols/grpc/exchange.ts";
import { onlyMessageOf, PREFIX_BYTES, unaryOf, WRONG_TYPE } from "../../../../protocols/grpc/framing.ts";
import { resumeInStage, type Staged } from "../vu/stages.ts";
import type { TagSet } from "../vu/tags.ts";
import { type Channel, ChannelCall } from "./channel.ts";
import type { Method } from "./definitions.ts";
import type { CallOperation, ScriptRequest } from "./operation.ts";
import type { CallParams } from "./params.ts";
import { bytesOf, Response, textOf } from "./response.ts";

/** k6's default timeout for a unary call. */
const TIMEOUT_MS = 120_000;
const NO_BODY = Buffer.alloc(0);
export const OVER_SEND_LIMIT = errorDetail("too_large", "not sent: the gRPC message is larger than maxSendSize");

export class Invocation extends ChannelCall implements Staged {
  /** This promise never settles if the iteration ends before the call does. */
  readonly response: Promise<Response>;
  readonly #rpc: Method;
  readonly #discards: boolean;
  readonly #operation: CallOperation;
  readonly #request: ScriptRequest;
  readonly #bytes: Buffer;
  #resolve!: (response: Response) => void;
  #call: Call | null = null;
  #exchange: Exchange | null = null;
  #message: unknown = null;
  #showsJson = false;
  #isCancelled = false;

  /** Throws if the message does not have the method's request type. */
  constructor(channel: Channel, path: string, rpc: Method, message: unknown, params: CallParams, tags: TagSet) {
    super(channel);
    const { destination } = channel;
    const step = destination.stepOf(path, params.metadata, params.timeoutMs ?? TIMEOUT_MS);
    const text = textOf(message);
    if (step.text !== text) {
      step.bytes = bytesOf(text, rpc.request);
      step.text = text;
    }
    this.#bytes = step.bytes!;
    this.#rpc = rpc;
    this.#discards = params.discardsResponse;
    this.#operation = destination.operationOf(channel.vu.scope!, step, path, tags.withAll(params.tags));
    this.#request = this.requestOf(path, step, text);
    this.response = new Promise((resolve) => (this.#resolve = resolve));
  }

  start(): void {
    this.submit(this.#operation, this.#request);
  }

  resume(): void {
    this.channel.vu.loop.markActive();
    this.#resolve(
      new Response(
        [this.#operation, this.#request, this.#exchange!],
        this.#message,
        this.#discards ? null : this.#rpc.response,
        this.#rpc.status,
      ),
    );
  }

  override cancel(): void {
    this.#isCancelled = true;
    if (this.sink !== null) this.onSettled(this.#call!.abort());
  }

  override onSettled(http: Exchange): void {
    super.onSettled(
      new GrpcExchange(http, undefined, () => this.#read(http), this.#isCancelled ? "CANCELLED" : undefined),
    );
  }

  protected override open(request: PreparedRequest, nowMs?: number): Call {
    const { destination, params } = this.channel;
    if (this.#isCancelled) return new Unsent(errorDetail("other", "not sent: the client was closed"), this);
    if (this.#bytes.length - PREFIX_BYTES > params.maxSendBytes) return new Unsent(OVER_SEND_LIMIT, this);
    this.#showsJson = request.keepBody;
    return (this.#call = destination.http2.send(unaryOf(request, this.#bytes), this, nowMs));
  }

  /** Resumes the script asynchronously, or a retry loop around a call that fails at once would block the thread. */
  protected override onEnd(exchange: Exchange): void {
    this.#exchange = exchange;
    resumeInStage(this);
  }

  #read(http: Exchange): Buffer | ErrorDetail {
    const message = onlyMessageOf(http, this.channel.params.maxReceiveBytes);
    if (!Buffer.isBuffer(message)) return message;
    try {
      if (!this.#discards) this.#message = this.#rpc.response.decodeValue(message);
    } catch {
      return WRONG_TYPE;
    }
    return this.#showsJson ? Buffer.from(JSON.stringify(this.#message)) : NO_BODY;
  }
}
