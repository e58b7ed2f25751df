// gRPC calls with one message each way: a POST over HTTP/2 whose answer ends with a code (grpc.io, PROTOCOL-HTTP2).

import type { ErrorKind } from "../../../metrics/results.ts";
import { statusOfCode } from "../../../plan/schema/grpc-codes.ts";
import type { MessageType } from "../../../plan/schema/proto-json.ts";
import type { Rpc } from "../../../plan/schema/protos.ts";
import type { Call, Driver, Exchange, PreparedRequest, Setup, Sink } from "../../base/driver.ts";
import { Unsent } from "../../base/unsent-exchange.ts";

/** Before each message: whether it is compressed, and its length. */
const PREFIX_BYTES = 5;
/** Of a message that somebody looks at: so much of the worst kind takes a second. gRPC's own clients take 4 MiB, and do not make JSON of it. */
const DECODED_BYTES = 1024 * 1024;
const NO_BODY = Buffer.alloc(0);

export class GrpcDriver implements Driver {
  /** Not ours to close. */
  readonly #http2: Driver;
  /** By step, what was sent last: without variables it is always the same. */
  readonly #sent = new WeakMap<object, { readonly body: string | null; readonly octets: Buffer }>();

  constructor(http2: Driver) {
    this.#http2 = http2;
  }

  /** The body is a message as JSON, and so is that of the answer if it is to be kept. */
  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const { keepBody, rpc } = request;
    const octets = rpc === undefined ? null : this.#octetsOf(request, rpc);
    // Its variables make no such message of it.
    if (octets === null || rpc === undefined) return new Unsent("other", sink);
    const answered: Sink = {
      onSettled: (exchange) => sink.onSettled(new Answered(exchange, keepBody ? rpc.answer : null)),
      mayBegin: () => sink.mayBegin(),
      onDeferred: () => sink.onDeferred(),
    };
    return this.#http2.send({ ...request, octets, keepBody: true }, answered, nowMs);
  }

  close(): void {}

  #octetsOf({ body, step }: PreparedRequest, rpc: Rpc): Buffer | null {
    const known = step === undefined ? undefined : this.#sent.get(step);
    if (known !== undefined && known.body === body) return known.octets;
    try {
      const message = rpc.request.encode(body ?? "{}");
      const octets = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
      octets[0] = 0;
      octets.writeUInt32BE(message.length, 1);
      octets.set(message, PREFIX_BYTES);
      if (step !== undefined) this.#sent.set(step, { body, octets });
      return octets;
    } catch {
      return null;
    }
  }
}

/** The exchange as whoever knows HTTP expects it: a code is a status, and the message is JSON. */
class Answered implements Exchange {
  readonly status: number;
  readonly error: ErrorKind | null;
  readonly body: Buffer = NO_BODY;
  readonly #http: Exchange;

  /** `type`: of the message; null if nobody looks at it. */
  constructor(http: Exchange, type: MessageType | null) {
    this.#http = http;
    this.status = http.status;
    this.error = http.error;
    // A proxy that answers in the place of the target knows no codes.
    if (http.error !== null || http.status !== 200) return;
    const code = this.header("grpc-status") ?? "";
    if (!/^\d{1,9}$/.test(code)) this.error = "protocol";
    else this.status = statusOfCode(Number(code));
    if (this.error !== null || Number(code) !== 0) return;
    const read = decoded(http.body, type);
    if (typeof read === "string") this.error = read;
    else this.body = read;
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

  /** Of the metadata before the message, else of that after it. */
  header(name: string): string | null {
    const value = this.#http.header(name) ?? this.#http.trailer?.(name) ?? null;
    return name === "grpc-message" && value !== null ? unescaped(value) : value;
  }
}

/** The message that the body must be, as JSON, or why it is none. */
function decoded(body: Buffer, type: MessageType | null): Buffer | ErrorKind {
  const isWhole = body.length >= PREFIX_BYTES && body[0] === 0 && body.readUInt32BE(1) === body.length - PREFIX_BYTES;
  if (!isWhole) return "protocol";
  if (type === null) return NO_BODY;
  if (body.length > DECODED_BYTES) return "too_large";
  try {
    const json = type.decode(body.subarray(PREFIX_BYTES));
    return json === null ? "too_large" : Buffer.from(json);
  } catch {
    return "protocol";
  }
}

/** The one value that gRPC escapes. */
function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
