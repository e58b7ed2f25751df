// Presents a gRPC call as an HTTP exchange: the gRPC code becomes an HTTP status, and the message becomes the body.

import { percentDecoded } from "../../common/percent-decoded.ts";
import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { GRPC_CODES, type GrpcCode, numberOfCode, RECEIVED, statusOfCode } from "../../plan/schema/grpc-codes.ts";
import type { Exchange, Setup } from "../contract/driver.ts";
import { codeOfError, codeOfHttpStatus } from "./status.ts";

const OK = numberOfCode("OK");
const NO_BODY = Buffer.alloc(0);
const NO_STATUS = errorDetail("protocol", "malformed response: no grpc-status");

/** Returns the body of a call whose gRPC status is OK, or an error if the body is invalid. */
export type ReadBody = (http: Exchange) => Buffer | ErrorDetail;

export class GrpcExchange implements Exchange {
  status: number;
  error: ErrorKind | null;
  body: Buffer = NO_BODY;
  /** The number of response messages that have arrived. */
  messages = 1;
  readonly http: Exchange;
  /** The gRPC code that the client chose, if the server sent no code or sent OK for a call that failed. */
  #derivedCode: number | null = null;
  /** Caches the server's `grpc-status`, which is read several times per call. */
  #sentCode: string | null = null;
  /** This is set if the HTTP response is complete but is not a valid gRPC response. */
  #errorDetail: ErrorDetail | null = null;

  /** `ownCode` is the code to report if the client ended the call itself. */
  constructor(http: Exchange, expectedCodes: readonly number[] | undefined, read: ReadBody, ownCode?: GrpcCode) {
    this.http = http;
    this.status = http.status;
    this.error = http.error;
    let code: GrpcCode | null;
    if (ownCode !== undefined) code = (ownCode === "OK" ? this.#take(read(http)) : null) ?? ownCode;
    else code = http.error === null ? this.#readResponse(read) : codeOfError(http.error, http.resetCode);
    if (code === null) return;
    this.#derivedCode = numberOfCode(code);
    // Timeouts and resets have gRPC codes too. They are not failures if the step expects that code.
    if (expectedCodes?.includes(this.#derivedCode) === true) this.error = null;
    if (this.error === null) this.status = statusOfCode(this.#derivedCode);
  }

  /** Reads the status and the message of a complete response. Returns the code to use instead of the server's, if any. */
  #readResponse(read: ReadBody): GrpcCode | null {
    const sent = (this.#sentCode = this.header("grpc-status")) ?? "";
    const code = sent === "0" ? OK : /^\d{1,9}$/.test(sent) ? Number(sent) : null;
    if (code !== null && code !== OK) {
      this.status = statusOfCode(code);
      return code < GRPC_CODES.length ? null : "UNKNOWN";
    }
    if (this.http.status !== 200) return codeOfHttpStatus(this.http.status);
    if (code !== null) return this.#take(read(this.http));
    this.#take(NO_STATUS);
    return "UNKNOWN";
  }

  #take(read: Buffer | ErrorDetail): GrpcCode | null {
    if (Buffer.isBuffer(read)) {
      this.body = read;
      return null;
    }
    this.#errorDetail = read;
    this.error = read.kind;
    return codeOfError(read.kind, undefined);
  }

  get startMs(): number {
    return this.http.startMs;
  }

  get setup(): Setup | null | undefined {
    return this.http.setup;
  }

  get peer(): Exchange["peer"] {
    return this.http.peer;
  }

  get writtenMs(): number {
    return this.http.writtenMs;
  }

  get firstByteMs(): number {
    return this.http.firstByteMs;
  }

  get sentByMs(): number | undefined {
    return this.http.sentByMs;
  }

  get firstByteDoubtMs(): number | undefined {
    return this.http.firstByteDoubtMs;
  }

  get endMs(): number {
    return this.http.endMs;
  }

  get endDoubt(): Exchange["endDoubt"] {
    return this.http.endDoubt;
  }

  get bytesSent(): number {
    return this.http.bytesSent;
  }

  get bytesReceived(): number {
    return this.http.bytesReceived;
  }

  get errorCode(): string | undefined {
    return this.http.errorCode;
  }

  reason(): string {
    if (this.#errorDetail !== null) return this.#errorDetail.reason;
    if (this.http.error !== null) return this.http.reason();
    const [name] = GRPC_CODES[Number(this.header("grpc-status"))] ?? ["UNKNOWN"];
    const isFromProxy = this.#derivedCode !== null && this.http.status !== 200 && this.http.status !== 0;
    if (isFromProxy) return `${name}: HTTP status ${this.http.status} instead of a gRPC response`;
    const message = withoutValues(this.header("grpc-message") ?? "");
    return message === "" ? name : `${name}: ${message}`;
  }

  sample(): Buffer {
    if (this.body.length > 0) return this.body;
    const message = this.header("grpc-message") ?? "";
    if (message !== "") return Buffer.from(message);
    // The body of a gRPC response is binary. Any other body is probably the error page of a proxy.
    return this.http.header("content-type")?.startsWith("application/grpc") === true ? NO_BODY : this.http.sample();
  }

  /** Returns the initial metadata, followed by the trailing metadata. */
  headers(): readonly string[] {
    return this.http.headers?.() ?? [];
  }

  /** Returns a value from the initial metadata or, failing that, from the trailing metadata. */
  header(name: string): string | null {
    if (name === RECEIVED) return String(this.messages);
    if (name === "grpc-status" && this.#derivedCode !== null) return String(this.#derivedCode);
    if (name === "grpc-status" && this.#sentCode !== null) return this.#sentCode;
    const value = this.http.header(name) ?? this.http.trailer?.(name) ?? null;
    // `grpc-message` is the only metadata value that gRPC percent-encodes.
    return name === "grpc-message" && value !== null ? percentDecoded(value) : value;
  }
}
