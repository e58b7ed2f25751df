// Makes unary gRPC calls. Each call is a POST over HTTP/2 whose response ends with a gRPC status code (grpc.io,
// PROTOCOL-HTTP2).

import type { ErrorKind } from "../../../metrics/results.ts";
import { GRPC_CODES, type GrpcCode, numberOfCode, statusOfCode } from "../../../plan/schema/grpc-codes.ts";
import type { MessageType } from "../../../plan/schema/proto-json.ts";
import type { Rpc } from "../../../plan/schema/protos.ts";
import type { Call, Driver, Exchange, PreparedRequest, Setup, Sink } from "../../base/driver.ts";
import { type ErrorDetail, errorDetail, withoutValues } from "../../base/error-details.ts";
import { type Body, piecesOf, sizeOf } from "../../base/request-body.ts";
import { Unsent } from "../../base/unsent-exchange.ts";
import { codeOfError, codeOfHttpStatus } from "./status.ts";

/** Each gRPC message is prefixed with a one-byte compression flag and a four-byte length. */
const PREFIX_BYTES = 5;
/**
 * A response message is decoded only up to this size, which takes a second in the worst case. The official gRPC clients
 * accept 4 MiB, but they do not convert messages to JSON.
 */
const MAX_DECODED_BYTES = 1024 * 1024;
const OK = numberOfCode("OK");
const NO_BODY = Buffer.alloc(0);

const NO_STATUS = errorDetail("protocol", "malformed response: no grpc-status");
const NOT_ONE_MESSAGE = errorDetail("protocol", "malformed response: not exactly one uncompressed gRPC message");
const WRONG_TYPE = errorDetail("protocol", "malformed response: the message does not have the method's response type");
const TOO_LARGE = errorDetail("too_large", "the gRPC message is too large for checks and captures");

export class GrpcDriver implements Driver {
  /** The HTTP/2 driver is shared, so the gRPC driver does not close it. */
  readonly #http2: Driver;
  /** Caches the last encoded message of each step, because a step without variables always sends the same one. */
  readonly #encoded = new WeakMap<object, { readonly body: string | null; readonly bytes: Buffer }>();

  constructor(http2: Driver) {
    this.#http2 = http2;
  }

  /** Sends a call. A request body that is text is the message as JSON, and so is a response body that is kept. */
  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const { keepBody, rpc, expectedCodes } = request;
    if (rpc === undefined) return new Unsent(errorDetail("other", "not sent: the call has no gRPC method"), sink);
    const { body, step } = request;
    const bytes = body === null || typeof body === "string" ? this.#encode(body, step, rpc) : withPrefix(body);
    if ("reason" in bytes) return new Unsent(bytes, sink);
    const hasOwnPool = request.http?.pool !== undefined;
    const grpcSink: Sink = {
      vu: sink.vu,
      scenarioKey: hasOwnPool ? sink.scenarioKey : undefined,
      onSettled: (exchange) =>
        sink.onSettled(new GrpcExchange(exchange, keepBody ? rpc.response : null, expectedCodes)),
      mayBegin: () => sink.mayBegin(),
      onDeferred: () => sink.onDeferred(),
    };
    return this.#http2.send({ ...request, body: bytes, keepBody: true }, grpcSink, nowMs);
  }

  close(): void {}

  /** Returns an error if the body, with its variables filled in, is not a valid message of the request type. */
  #encode(body: string | null, step: object | undefined, rpc: Rpc): Buffer | ErrorDetail {
    const known = step === undefined ? undefined : this.#encoded.get(step);
    if (known !== undefined && known.body === body) return known.bytes;
    try {
      const message = rpc.request.encode(body ?? "{}");
      const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
      bytes[0] = 0;
      bytes.writeUInt32BE(message.length, 1);
      bytes.set(message, PREFIX_BYTES);
      if (step !== undefined) this.#encoded.set(step, { body, bytes });
      return bytes;
    } catch (error) {
      // The JSON parser quotes its input, and protobufjs puts a dot in front of type names.
      const flaw =
        error instanceof SyntaxError ? "not JSON" : withoutValues((error as Error).message.replace(/^\./, ""));
      return errorDetail("other", `not sent: invalid gRPC message: ${flaw}`);
    }
  }
}

/** Frames a message that is already encoded. */
function withPrefix(message: Body): Body & object {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(sizeOf(message), 1);
  return [prefix, ...piecesOf(message)];
}

/** Presents a gRPC call as an HTTP exchange: the gRPC code becomes an HTTP status, and the message becomes JSON. */
class GrpcExchange implements Exchange {
  status: number;
  error: ErrorKind | null;
  body: Buffer = NO_BODY;
  readonly #http: Exchange;
  /** This is the code that the client derived, if the server sent none or the call failed in spite of an OK. */
  #derivedCode: number | null = null;
  /** This is set if the HTTP response is complete but is not a valid gRPC response. */
  #errorDetail: ErrorDetail | null = null;

  /** `type` is the type of the response message, or null if the message does not need to be decoded. */
  constructor(http: Exchange, type: MessageType | null, expectedCodes: readonly number[] | undefined) {
    this.#http = http;
    this.status = http.status;
    this.error = http.error;
    const code = http.error === null ? this.#readResponse(type) : codeOfError(http.error, http.resetCode);
    if (code === null) return;
    this.#derivedCode = numberOfCode(code);
    // A gRPC client sees only the code, so a timeout or a reset is no failure if the step expects its code.
    if (expectedCodes?.includes(this.#derivedCode) === true) this.error = null;
    if (this.error === null) this.status = statusOfCode(this.#derivedCode);
  }

  /** Reads the status and the message of a complete response. Returns the code to use instead of the server's, if any. */
  #readResponse(type: MessageType | null): GrpcCode | null {
    const sent = this.header("grpc-status") ?? "";
    const code = /^\d{1,9}$/.test(sent) ? Number(sent) : null;
    if (code !== null && code !== OK) {
      this.status = statusOfCode(code);
      return code < GRPC_CODES.length ? null : "UNKNOWN";
    }
    if (this.#http.status !== 200) return codeOfHttpStatus(this.#http.status);
    const read = code === null ? NO_STATUS : decodeMessage(this.#http.body, type);
    if (Buffer.isBuffer(read)) {
      this.body = read;
      return null;
    }
    this.#errorDetail = read;
    this.error = read.kind;
    return code === null ? "UNKNOWN" : codeOfError(read.kind, undefined);
  }

  get startMs(): number {
    return this.#http.startMs;
  }

  get setup(): Setup | null | undefined {
    return this.#http.setup;
  }

  get writtenMs(): number {
    return this.#http.writtenMs;
  }

  get firstByteMs(): number {
    return this.#http.firstByteMs;
  }

  get endMs(): number {
    return this.#http.endMs;
  }

  get bytesSent(): number {
    return this.#http.bytesSent;
  }

  get bytesReceived(): number {
    return this.#http.bytesReceived;
  }

  reason(): string {
    if (this.#errorDetail !== null) return this.#errorDetail.reason;
    if (this.#http.error !== null) return this.#http.reason();
    const [name] = GRPC_CODES[Number(this.header("grpc-status"))] ?? ["UNKNOWN"];
    const isFromProxy = this.#derivedCode !== null && this.#http.status !== 200;
    if (isFromProxy) return `${name}: HTTP status ${this.#http.status} instead of a gRPC response`;
    const message = withoutValues(this.header("grpc-message") ?? "");
    return message === "" ? name : `${name}: ${message}`;
  }

  sample(): Buffer {
    if (this.body.length > 0) return this.body;
    const message = this.header("grpc-message") ?? "";
    if (message !== "") return Buffer.from(message);
    // The body of a gRPC response is binary. Any other body is probably the error page of a proxy.
    return this.#http.header("content-type")?.startsWith("application/grpc") === true ? NO_BODY : this.#http.sample();
  }

  /** Returns the initial metadata, followed by the trailing metadata. */
  headers(): readonly string[] {
    return this.#http.headers?.() ?? [];
  }

  /** Returns a value from the initial metadata or, failing that, from the trailing metadata. */
  header(name: string): string | null {
    if (name === "grpc-status" && this.#derivedCode !== null) return String(this.#derivedCode);
    const value = this.#http.header(name) ?? this.#http.trailer?.(name) ?? null;
    return name === "grpc-message" && value !== null ? percentDecoded(value) : value;
  }
}

/** Decodes the single message in a response body to JSON, or returns the error that prevents it. */
function decodeMessage(body: Buffer, type: MessageType | null): Buffer | ErrorDetail {
  const isWhole = body.length >= PREFIX_BYTES && body[0] === 0 && body.readUInt32BE(1) === body.length - PREFIX_BYTES;
  if (!isWhole) return NOT_ONE_MESSAGE;
  if (type === null) return NO_BODY;
  if (body.length > MAX_DECODED_BYTES) return TOO_LARGE;
  try {
    const json = type.decode(body.subarray(PREFIX_BYTES));
    return json === null ? TOO_LARGE : Buffer.from(json);
  } catch {
    return WRONG_TYPE;
  }
}

/** Decodes `grpc-message`, the only metadata value that gRPC percent-encodes. */
function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
