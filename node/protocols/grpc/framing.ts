// Frames, compresses and reassembles gRPC messages. Each has a prefix of a one-byte compression flag and a four-byte
// length (grpc.io, PROTOCOL-HTTP2).

import { deflateSync, gunzipSync, gzipSync, inflateSync } from "node:zlib";
import { MAX_KEPT_BODY_BYTES } from "../../budget/limits.ts";
import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import type { CallSettings } from "../../plan/protocols/grpc-stream.ts";
import type { MessageType } from "../../plan/schema/proto-json.ts";
import type { Exchange, PreparedRequest } from "../contract/driver.ts";
import type { Body } from "../contract/request-body.ts";
import { KeptBody, sizeErrorOf } from "../http/body.ts";

export const PREFIX_BYTES = 5;
/**
 * The largest response message that is converted to JSON, which can take a second at this size. The official gRPC
 * clients accept 4 MiB, but they do not convert messages to JSON.
 */
export const MAX_DECODED_BYTES = 1024 * 1024;

export const NOT_ONE_MESSAGE = errorDetail("protocol", "malformed response: not exactly one gRPC message");
export const CUT_SHORT = errorDetail("protocol", "malformed response: the stream ends within a gRPC message");
const TOO_LARGE_TO_DECODE = errorDetail(
  "generator",
  "the gRPC message is too large for checks and captures",
  "OVER_BUDGET",
);
export const WRONG_TYPE = errorDetail(
  "protocol",
  "malformed response: the message does not have the method's response type",
);
const TOO_LARGE = errorDetail("too_large", "the gRPC message is larger than the limit");
const BAD_FLAG = errorDetail("protocol", "malformed response: invalid prefix of a gRPC message");
const BAD_ENCODING = errorDetail("protocol", "malformed response: the grpc-encoding is neither gzip nor deflate");
const DAMAGED = errorDetail("protocol", "malformed response: the gRPC message cannot be decompressed");

export function framed(plain: Uint8Array, compression?: CallSettings["compression"]): Buffer {
  const message = compression === undefined ? plain : (compression === "gzip" ? gzipSync : deflateSync)(plain);
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = compression === undefined ? 0 : 1;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, PREFIX_BYTES);
  return bytes;
}

/** Returns the HTTP request of a unary call. Fields are copied one by one because object spread is slower. */
export function unaryOf(request: PreparedRequest, body: Body): PreparedRequest {
  const { method, origin, path, headers, traceparent, timeoutMs, step, http, network } = request;
  return {
    method,
    origin,
    path,
    headers,
    traceparent,
    body,
    timeoutMs,
    keepBody: true,
    step,
    http,
    network,
  } as PreparedRequest;
}

/** Says why a message, with its variables filled in, could not be encoded. */
export function invalidMessage(error: unknown): ErrorDetail {
  // Hide JSON.parse's message, which quotes the input. Strip the dot that protobufjs puts before type names.
  const flaw = error instanceof SyntaxError ? "not JSON" : withoutValues((error as Error).message.replace(/^\./, ""));
  return errorDetail("other", `not sent: invalid gRPC message: ${flaw}`);
}

/** Returns the message in a complete frame, decompressing it if needed. */
function unframed(frame: Buffer, response: Exchange, maxBytes: number): Buffer | ErrorDetail {
  const message = frame.subarray(PREFIX_BYTES);
  if (message.length > maxBytes) return TOO_LARGE;
  if (frame[0] !== 1) return frame[0] === 0 ? message : BAD_FLAG;
  const encoding = response.header("grpc-encoding");
  if (encoding !== "gzip" && encoding !== "deflate") return BAD_ENCODING;
  try {
    return (encoding === "gzip" ? gunzipSync : inflateSync)(message, { maxOutputLength: maxBytes });
  } catch (error) {
    return error instanceof RangeError ? TOO_LARGE : DAMAGED;
  }
}

/** Returns the single message in the body of a response. */
export function onlyMessageOf(response: Exchange, maxBytes = MAX_KEPT_BODY_BYTES): Buffer | ErrorDetail {
  const { body } = response;
  const isWhole = body.length >= PREFIX_BYTES && body.readUInt32BE(1) === body.length - PREFIX_BYTES;
  return isWhole ? unframed(body, response, maxBytes) : NOT_ONE_MESSAGE;
}

export function jsonOf(message: Buffer, type: MessageType): string | ErrorDetail {
  if (PREFIX_BYTES + message.length > MAX_DECODED_BYTES) return TOO_LARGE_TO_DECODE;
  try {
    return type.decode(message) ?? TOO_LARGE_TO_DECODE;
  } catch {
    return WRONG_TYPE;
  }
}

/** Splits a stream's body into messages. A partial message counts towards the thread's memory limit for bodies. */
export class MessageReader {
  readonly #maxBytes: number;
  #partial: KeptBody | null = null;

  constructor(maxBytes = MAX_KEPT_BODY_BYTES) {
    this.#maxBytes = maxBytes;
  }

  get isWithinMessage(): boolean {
    return this.#partial !== null;
  }

  /**
   * Passes each complete message to `take`, which must not keep the buffer. Stops at the first error and returns it,
   * whether it is a framing error or an error that `take` returned.
   */
  read(response: Exchange, piece: Buffer, take: (message: Buffer) => ErrorDetail | null): ErrorDetail | null {
    for (let at = 0; at < piece.length;) {
      const kept = this.#partial?.bytes();
      const start = kept ?? piece.subarray(at);
      const sizeBytes = PREFIX_BYTES + (start.length < PREFIX_BYTES ? 0 : start.readUInt32BE(1));
      if (start[0]! > 1) return BAD_FLAG;
      if (sizeBytes - PREFIX_BYTES > this.#maxBytes) return TOO_LARGE;
      const end = Math.min(piece.length, at + sizeBytes - (kept?.length ?? 0));
      let frame = piece.subarray(at, end);
      if (frame.length < sizeBytes) {
        if (!(this.#partial ??= new KeptBody()).append(piece, at, end)) return sizeErrorOf(this.#partial, TOO_LARGE);
        frame = this.#partial.bytes();
      }
      at = end;
      if (frame.length < PREFIX_BYTES || frame.length < PREFIX_BYTES + frame.readUInt32BE(1)) continue;
      this.release();
      const message = unframed(frame, response, this.#maxBytes);
      const error = Buffer.isBuffer(message) ? take(message) : message;
      if (error !== null) return error;
    }
    return null;
  }

  release(): void {
    this.#partial?.release();
    this.#partial = null;
  }
}
