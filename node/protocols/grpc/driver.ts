// Makes the gRPC calls of plans: HTTP/2 POSTs whose responses end with a gRPC status code (grpc.io, PROTOCOL-HTTP2).

import { createRequire } from "node:module";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { type CallSettings, misfitOf } from "../../plan/protocols/grpc-stream.ts";
import type { MessageType } from "../../plan/schema/proto-json.ts";
import type { Rpc } from "../../plan/schema/protos.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { type Body, piecesOf, sizeOf, startOf } from "../contract/request-body.ts";
import { Unsent } from "../contract/unsent-exchange.ts";
import { GrpcExchange } from "./exchange.ts";
import { framed, invalidMessage, jsonOf, onlyMessageOf, PREFIX_BYTES, unaryOf } from "./framing.ts";
import { PlannedStream } from "./planned-stream.ts";
import type { ReflectedService } from "./reflected-call.ts";

const require = createRequire(import.meta.url);

const NO_BODY = Buffer.alloc(0);
const NO_SETTINGS: CallSettings = {};

interface Encoded {
  readonly body: Body | null;
  readonly rpc: Rpc;
  readonly messages: readonly Buffer[];
  /** `unary` caches the HTTP request of a unary call. `source` is the gRPC request that `unary` was built from. */
  unary: PreparedRequest | null;
  source: PreparedRequest | null;
}

export class GrpcDriver implements Driver {
  /** The HTTP/2 driver is shared, so the gRPC driver does not close it. */
  readonly #http2: Driver;
  /** Caches each step's last encoded messages, because a step without variables always sends the same ones. */
  readonly #encoded = new WeakMap<object, Encoded>();
  /** Caches services found by server reflection. The key is the `protos` object of a run, so each run asks again. */
  readonly #reflected = new WeakMap<object, Map<string, ReflectedService>>();

  constructor(http2: Driver) {
    this.#http2 = http2;
  }

  /** Sends a call. A string body is the message as JSON. If the response body is kept, it is JSON too. */
  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    if (request.rpc !== undefined) return this.#call(request, sink, request.rpc, nowMs);
    const owner = request.message?.settings?.["reflectedFor"] as object | undefined;
    if (owner === undefined) return new Unsent(errorDetail("other", "not sent: the call has no gRPC method"), sink);
    return this.#serviceOf(request, owner).send(request, sink);
  }

  close(): void {}

  #call(request: PreparedRequest, sink: Sink, rpc: Rpc, nowMs?: number): Call {
    const isStream = rpc.requestStream || rpc.responseStream;
    const { body, step } = request;
    const settings: CallSettings = request.message?.settings ?? NO_SETTINGS;
    let encoded = step === undefined ? undefined : this.#encoded.get(step);
    if (encoded === undefined || encoded.body !== body || encoded.rpc !== rpc) {
      const misfit = settings === NO_SETTINGS ? null : misfitOf(settings, rpc);
      if (misfit !== null) {
        const reason = `not sent: ${misfit[0].join(".")} does not apply, because the method ${misfit[1]}`;
        return new Unsent(errorDetail("other", reason), sink);
      }
      // A binary body is an already encoded message from a file, so send it without copying.
      if (typeof body === "object" && body !== null && !isStream && settings.compression === undefined)
        return this.#sendUnary(unaryOf(request, withPrefix(body)), request, sink, rpc, nowMs);
      const messages = encode(body, rpc.request, settings);
      if ("reason" in messages) return new Unsent(messages, sink);
      encoded = { body, rpc, messages, unary: null, source: null };
      if (step !== undefined) this.#encoded.set(step, encoded);
    }
    if (isStream) return new PlannedStream(request, sink, rpc, encoded.messages).stream.start(this.#http2, nowMs);
    if (encoded.source !== request) encoded.unary = unaryOf((encoded.source = request), encoded.messages[0]!);
    return this.#sendUnary(encoded.unary!, request, sink, rpc, nowMs);
  }

  #sendUnary(unary: PreparedRequest, request: PreparedRequest, sink: Sink, rpc: Rpc, nowMs?: number): Call {
    return this.#http2.send(unary, new UnarySink(request, sink, rpc.response), nowMs);
  }

  #serviceOf({ origin, path }: PreparedRequest, owner: object): ReflectedService {
    const services = this.#reflected.getOrInsertComputed(owner, () => new Map());
    const name = path.slice(1, path.lastIndexOf("/"));
    return services.getOrInsertComputed(`${origin} ${name}`, () => {
      const { ReflectedService } = require("./reflected-call.ts") as typeof import("./reflected-call.ts");
      return new ReflectedService(name, this.#http2, (request, sink, rpc) => this.#call(request, sink, rpc));
    });
  }
}

/** Returns an error if the body, with its variables filled in, does not hold valid messages of the request type. */
function encode(body: Body | null, type: MessageType, { isList, compression }: CallSettings): Buffer[] | ErrorDetail {
  if (typeof body === "object" && body !== null) return [framed(startOf(body), compression)];
  try {
    const parsed: unknown = JSON.parse(body ?? "{}");
    return (isList === true ? (parsed as unknown[]) : [parsed]).map((each) =>
      framed(type.encodeValue(each), compression),
    );
  } catch (error) {
    return invalidMessage(error);
  }
}

/** Frames a message that is already encoded. */
function withPrefix(message: Body): Body {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(sizeOf(message), 1);
  return [prefix, ...piecesOf(message)];
}

class UnarySink implements Sink {
  readonly vu: number | undefined;
  readonly scenarioKey: string | undefined;
  readonly #request: PreparedRequest;
  readonly #sink: Sink;
  readonly #type: MessageType;

  constructor(request: PreparedRequest, sink: Sink, type: MessageType) {
    this.vu = sink.vu;
    this.scenarioKey = sink.scenarioKey;
    this.#request = request;
    this.#sink = sink;
    this.#type = type;
  }

  onSettled(http: Exchange): void {
    const { keepBody, expectedCodes } = this.#request;
    this.#sink.onSettled(new GrpcExchange(http, expectedCodes, keepBody ? () => this.#jsonOf(http) : withoutBody));
  }

  mayBegin(): boolean {
    return this.#sink.mayBegin();
  }

  onDeferred(): void {
    this.#sink.onDeferred();
  }

  #jsonOf(http: Exchange): Buffer | ErrorDetail {
    const message = onlyMessageOf(http);
    const json = Buffer.isBuffer(message) ? jsonOf(message, this.#type) : message;
    return typeof json === "string" ? Buffer.from(json) : json;
  }
}

function withoutBody(http: Exchange): Buffer | ErrorDetail {
  const message = onlyMessageOf(http);
  return Buffer.isBuffer(message) ? NO_BODY : message;
}
