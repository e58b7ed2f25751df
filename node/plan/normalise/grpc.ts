// Converts a gRPC step into a request step: an HTTP/2 POST whose response ends with a gRPC status code.

import { DEFAULTS } from "../defaults.ts";
import { type GrpcCode, numberOfCode, statusOfCode } from "../schema/grpc-codes.ts";
import { methodCalled } from "../schema/grpc.ts";
import type { MessageType } from "../schema/proto-json.ts";
import type { Selection } from "../schema/proto-path.ts";
import type { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { jsonPathText, parseJsonPath } from "../syntax/json-path.ts";
import type { Capture, Check, RequestStep } from "../types.ts";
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
  readonly warnings: Problem[];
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
  const { request: type, response } = typesOf(method, path, context) ?? {};
  const select: Select = (jsonPath, at) => {
    const selection = response?.select(parseJsonPath(jsonPath)!);
    if (selection?.ok === false)
      context.warnings.push({ path: [...path, ...at], atKey: true, message: selection.message });
    return selection?.ok === true ? selection.value : null;
  };
  const error = type?.errorOf(message) ?? null;
  if (error !== null)
    problems.push({ path: [...path, "message"], message: `is not a valid message for ${method}: ${error}` });
  return {
    kind: "request",
    protocol: "grpc",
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
    checks: callChecksOf(name, step.expect ?? {}).map((check) => decodedCheck(check, select)),
    captures: capturesOf(step.capture ?? {}).map((capture) => decodedCapture(capture, select)),
  };
}

/** Finds a JSON path, which the step has at `at`, in the response type. Returns null if it is not known to be there. */
type Select = (jsonPath: string, at: Path) => Selection | null;

/** Returns the check with its path and value spelt as in a decoded response, which may differ from the .proto file. */
function decodedCheck(check: Check, select: Select): Check {
  if (check.kind !== "json") return check;
  const selection = select(check.path, ["expect", "json", check.path]);
  return selection === null
    ? check
    : { ...check, path: jsonPathText(selection.path), equals: selection.decoded(check.equals) };
}

function decodedCapture(capture: Capture, select: Select): Capture {
  const { variable, source } = capture;
  const selection = source.kind === "json" ? select(source.path, ["capture", variable]) : null;
  return selection === null ? capture : { variable, source: { kind: "json", path: jsonPathText(selection.path) } };
}

/** Returns the message types of a gRPC method, or null if they are unknown. */
function typesOf(
  method: string,
  path: Path,
  { protos, problems }: CallContext,
): Record<"request" | "response", MessageType> | null {
  const rpc = protos()?.find(method);
  if (rpc === undefined) return null;
  if (rpc.ok) return rpc.value;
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
