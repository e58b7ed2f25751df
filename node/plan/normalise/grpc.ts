// Converts a gRPC step into a request step: an HTTP/2 POST whose response ends with a gRPC status code.

import { DEFAULTS } from "../defaults.ts";
import { type GrpcCode, numberOfCode, statusOfCode } from "../schema/grpc-codes.ts";
import { methodCalled } from "../schema/grpc.ts";
import type { MessageType } from "../schema/proto-json.ts";
import type { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import type { Check, RequestStep } from "../types.ts";
import { type CaptureOptions, type ExpectOptions, capturesOf, checksOf } from "./checks.ts";
import { ms } from "./executor.ts";
import { headersOf, urlOf } from "./request.ts";

export interface CallOptions {
  readonly grpc: string;
  readonly message?: unknown;
  readonly metadata?: Readonly<Record<string, string | number | boolean>>;
  readonly expect?: Omit<ExpectOptions, "status" | "body"> & { readonly status?: GrpcCode | readonly GrpcCode[] };
  readonly capture?: CaptureOptions;
  readonly timeout?: unknown;
}

interface CallContext {
  readonly targets: readonly string[] | null;
  readonly problems: Problem[];
  /** Returns null if the .proto files are not loaded yet or are invalid, in which case calls cannot be validated. */
  readonly protos: () => Protos | null;
}

/** The value of a `grpc-timeout` header may have at most eight digits. */
const MAX_TIMEOUT = 99_999_999;

export function call(step: CallOptions, name: string, path: Path, context: CallContext): RequestStep {
  const { targets, problems } = context;
  const method = methodCalled(step.grpc);
  const timeoutMs = ms(step.timeout, DEFAULTS.timeoutMs);
  const message = step.message ?? {};
  const type = typeOf(method, path, context);
  const error = type?.errorOf(message) ?? null;
  if (error !== null)
    problems.push({ path: [...path, "message"], message: `is not a valid message for ${method}: ${error}` });
  return {
    kind: "http",
    name,
    method: "POST",
    url: urlOf(step.grpc === method ? `/${method}` : step.grpc, targets, [...path, "grpc"], problems),
    headers: {
      "content-type": "application/grpc",
      te: "trailers",
      "grpc-timeout": timeoutText(timeoutMs),
      ...headersOf({ headers: step.metadata ?? {} }, path, problems, "metadata"),
    },
    body: type?.templateOf(message) ?? JSON.stringify(message),
    bodyFormat: "json",
    grpc: method,
    timeoutMs,
    checks: callChecksOf(name, step.expect ?? {}),
    captures: capturesOf(step.capture ?? {}),
  };
}

/** Returns the request type of a gRPC method, or null if the type is unknown. */
function typeOf(method: string, path: Path, { protos, problems }: CallContext): MessageType | null {
  const rpc = protos()?.find(method);
  if (rpc === undefined) return null;
  if (rpc.ok) return rpc.value.request;
  problems.push({ path: [...path, "grpc"], message: rpc.message });
  return null;
}

function timeoutText(timeoutMs: number): string {
  return timeoutMs <= MAX_TIMEOUT ? `${Math.ceil(timeoutMs)}m` : `${Math.ceil(timeoutMs / 1000)}S`;
}

function callChecksOf(step: string, { status, ...others }: NonNullable<CallOptions["expect"]>): Check[] {
  const checks = checksOf(step, others);
  if (status === undefined) return checks;
  const codes = [...new Set([status].flat())];
  const anyOf = [...new Set(codes.map((code) => statusOfCode(numberOfCode(code))))];
  return [
    { name: `${step}: status is ${codes.join(" or ")}`, kind: "status", anyOf, grpc: codes.map(numberOfCode) },
    ...checks,
  ];
}
