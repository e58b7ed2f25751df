// Converts messages, metadata and errors between the forms of gRPC and those that k6 shows to a script.

import { orElse } from "../../../../common/or-else.ts";
import type { MessageType } from "../../../../plan/schema/proto-json.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import type { GrpcExchange } from "../../../../protocols/grpc/exchange.ts";
import { framed } from "../../../../protocols/grpc/framing.ts";
import { Checkable } from "../checkable.ts";
import { codeOf } from "./operation.ts";
import { type Status, statusOf } from "./statuses.ts";

export interface GrpcError {
  readonly code: number;
  readonly message: string;
  readonly details: unknown[];
}

type Metadata = Record<string, string[]>;
type Fields = Exchange & { trailers?(): readonly string[] };

const NO_BYTES = new Uint8Array(0);
const NOT_METADATA = /^(?::|grpc-(?:status|message|encoding)$)/;

/** Serialises a request message as JSON. NaN and the infinities become strings, as in ProtoJSON. */
export function textOf(message: unknown): string {
  // A well-known type, such as StringValue or Timestamp, is written as a string, a number or a boolean.
  if (message === undefined || message === null || typeof message === "function")
    throw new TypeError("request cannot be nil; pass an object");
  const text = JSON.stringify(message);
  if (!text.includes("null")) return text;
  return JSON.stringify(message, (_, value) => (typeof value === "number" && !isFinite(value) ? String(value) : value));
}

export function bytesOf(text: string, type: MessageType): Buffer {
  try {
    return framed(type.encode(text));
  } catch (cause) {
    const flaw = (cause as Error).message.replace(/^\./, "");
    throw new TypeError(`unable to serialise request object to protocol buffer: ${flaw}`, { cause });
  }
}

/** `status` returns the type google.rpc.Status, which knows the types that the details may have. */
export function errorOf(exchange: Exchange, status: () => MessageType): GrpcError {
  const sent = exchange.error === null ? exchange.header("grpc-message") : null;
  return { code: codeOf(exchange), message: sent ?? exchange.reason(), details: detailsOf(exchange, status) };
}

function detailsOf(exchange: Exchange, status: () => MessageType): unknown[] {
  const encoded = exchange.header("grpc-status-details-bin");
  if (encoded === null) return [];
  return orElse(() => (status().decodeValue(Buffer.from(encoded, "base64")) as GrpcError).details, []);
}

/** The result of a unary call. `headers` and `trailers` are built on first use, because few scripts read them. */
export class Response extends Checkable {
  readonly status: Status;
  readonly message: unknown;
  readonly error: GrpcError | null;
  readonly #http: Fields;
  #metadata: readonly [headers: Metadata, trailers: Metadata] | null = null;

  /** As in k6, a call that failed has a message with default values. `type` is null if the message is discarded. */
  constructor(
    call: ConstructorParameters<typeof Checkable>,
    message: unknown,
    type: MessageType | null,
    status: () => MessageType,
  ) {
    super(...call);
    const [, , exchange] = call;
    const code = codeOf(exchange);
    this.status = statusOf(code);
    this.message = code === 0 ? message : (type?.decodeValue(NO_BYTES) ?? null);
    this.error = code === 0 ? null : errorOf(exchange, status);
    this.#http = (exchange as GrpcExchange).http ?? exchange;
  }

  get headers(): Metadata {
    return (this.#metadata ??= metadataOf(this.#http))[0];
  }

  get trailers(): Metadata {
    return (this.#metadata ??= metadataOf(this.#http))[1];
  }

  toJSON(): object {
    const { message, error, headers, trailers, status } = this;
    return { message, error, headers, trailers, status };
  }
}

/** Splits metadata into headers and trailers. In a Trailers-Only response, everything counts as a trailer. */
function metadataOf(http: Fields): [Metadata, Metadata] {
  const all = http.headers?.() ?? [];
  const trailersAt = http.header("grpc-status") === null ? all.length - (http.trailers?.().length ?? 0) : 0;
  const [headers, trailers]: [Metadata, Metadata] = [{}, {}];
  for (let i = 0; i < all.length; i += 2) {
    const [name, value] = [all[i]!, all[i + 1]!];
    if (NOT_METADATA.test(name) || name === "__proto__") continue;
    const metadata = i < trailersAt ? headers : trailers;
    const text = name.endsWith("-bin") ? Buffer.from(value, "base64").toString() : value;
    metadata[name] = Object.hasOwn(metadata, name) ? [...metadata[name]!, text] : [text];
  }
  return [headers, trailers];
}
