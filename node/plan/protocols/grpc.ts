// Defines the gRPC step: its schema, and how it becomes an HTTP/2 POST whose response ends with a gRPC status code.

import { captures } from "../schema/capture.ts";
import { CHECKS } from "../schema/expect.ts";
import { GRPC_CODES, type GrpcCode, numberOfCode, statusOfCode } from "../schema/grpc-codes.ts";
import { AUTH, USES_DEFAULTS } from "../schema/parameters.ts";
import { BODY_FILE, BYTES } from "../schema/payload.ts";
import type { MessageType } from "../schema/proto-json.ts";
import type { Selection } from "../schema/proto-path.ts";
import { CALLED, methodCalled } from "../schema/protos.ts";
import { COMMON_KEYS, headers, nameOfStep, readHeaderName, readTemplatesWithin } from "../schema/step.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { jsonPathText, parseJsonPath } from "../syntax/json-path.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { type Schema, atMostOne, choice, leaf, list, optional, readMatch, struct } from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { jsonTemplate } from "../syntax/template.ts";
import { HTTP_SCHEMES } from "../syntax/url.ts";
import type { Capture, Check, GrpcStep, Matcher, Scalar } from "../types.ts";
import { type ExpectOptions, capturesOf, checksOf } from "./checks.ts";
import { headersOf, urlOf } from "./http.ts";
import { payloadOf } from "./payload.ts";
import {
  type CommonFields,
  type ProtocolDefinition,
  type StepContext,
  templatesAt,
  templatesOfEntries,
} from "./protocol.ts";

const NAMES = GRPC_CODES.map(([name]) => name) as readonly string[];

function readCode(input: unknown): Read<unknown> {
  if (typeof input === "string" && NAMES.includes(input)) return good(input);
  const hint = typeof input === "string" ? didYouMean(input, NAMES) : "";
  return bad(`must be a gRPC status code, such as OK or NOT_FOUND, but is ${shown(input)}${hint}`);
}

/** Rejects the metadata names that the load generator sets itself. */
function readMetadataName(input: unknown): Read<unknown> {
  const isOwn = typeof input === "string" && /^(grpc-.*|content-type|host|cookie)$/i.test(input);
  return isOwn ? bad(`is set by the generator itself; leave ${input} out`) : readHeaderName(input);
}

const code = leaf(readCode, { enum: NAMES }, "A gRPC status code.");
const codes = list("A list of accepted gRPC status codes.", code, 1, NAMES.length);
const status: Schema = choice(
  "The expected gRPC status code, such as OK, or a list of accepted codes.",
  [code, codes],
  (input) => (Array.isArray(input) ? codes : code),
);

const CALL = struct(
  "A unary gRPC call. It always uses HTTP/2 and the built-in client.",
  {
    grpc: leaf(
      readMatch(CALLED, "package.Service/Method, optionally preceded by the origin of a target"),
      { type: "string", pattern: CALLED.source },
      "The method to call: `package.Service/Method` on the first target, or " +
        "`http://host:port/package.Service/Method` on another one.",
    ),
    name: optional(nameOfStep("the method")),
    message: optional(
      leaf(
        readTemplatesWithin,
        { type: "object" },
        "The request message in ProtoJSON. Its strings are templates. If a variable makes the message invalid, the " +
          "call " +
          "is not sent and fails with an error of kind `other`. Default: an empty message.",
      ),
    ),
    body: optional(choice("The message in the binary format of protobuf, instead of `message`.", [BYTES], () => BYTES)),
    bodyFile: optional(BODY_FILE),
    auth: optional(AUTH),
    defaults: optional(USES_DEFAULTS),
    metadata: optional(headers("The metadata of the call. The values are templates.", readMetadataName)),
    expect: optional(
      struct("Checks on the response. Each entry is counted as a separate check.", {
        status: optional(status),
        json: CHECKS.json,
        headers: CHECKS.headers,
        maxDuration: CHECKS.maxDuration,
        that: CHECKS.that,
      }),
    ),
    capture: optional(captures(["json", "header", "regex"])),
    ...COMMON_KEYS,
  },
  atMostOne(["message", "body", "bodyFile"]),
);

type CallOptions = {
  readonly auth?: unknown;
  readonly grpc: string;
  readonly message?: unknown;
  readonly metadata?: Readonly<Record<string, string | number | boolean>>;
  readonly expect?: Omit<ExpectOptions, "status" | "body"> & { readonly status?: GrpcCode | readonly GrpcCode[] };
  readonly capture?: unknown;
};

/** The value of a `grpc-timeout` header may have at most eight digits. */
const MAX_TIMEOUT = 99_999_999;

export const GRPC: ProtocolDefinition<GrpcStep> = {
  keys: ["grpc"],
  schemes: HTTP_SCHEMES,
  destination: "method",
  scenarioKeys: ["http"],
  metrics: ["grpc_req_duration"],
  noun: "gRPC calls",
  hasStatus: true,
  schema: CALL,
  defaultName: (step) => [methodCalled(step["grpc"] as string)],
  templates: (step) => [...templatesAt(step, ["message", "body", "auth"]), ...templatesOfEntries(step, "metadata")],
  normalise: (step, common, path, context) => call(step as unknown as CallOptions, common, path, context),
};

function call(step: CallOptions, common: CommonFields, path: Path, context: StepContext): GrpcStep {
  const { targets, problems } = context;
  const method = methodCalled(step.grpc);
  const message = step.message ?? {};
  const { request: type, response } = typesOf(method, path, context) ?? {};
  const select: Select = (jsonPath, at) => {
    const segments = parseJsonPath(jsonPath);
    const selection = segments === null ? undefined : response?.select(segments);
    if (selection?.ok === false)
      context.warnings.push({ path: [...path, ...at], atKey: true, message: selection.message });
    return selection?.ok === true ? selection.value : null;
  };
  const bytes = payloadOf(step, "body");
  const error = type?.errorOf(message) ?? null;
  if (error !== null)
    problems.push({ path: [...path, "message"], message: `is not a valid message for ${method}: ${error}` });
  return {
    ...common,
    protocol: "grpc",
    method: "POST",
    url: urlOf(step.grpc === method ? `/${method}` : step.grpc, targets, [...path, "grpc"], problems),
    headers: {
      "content-type": "application/grpc",
      te: "trailers",
      "grpc-timeout": timeoutText(common.timeoutMs),
      ...headersOf({ headers: step.metadata ?? {}, auth: step.auth }, path, problems, "metadata"),
    },
    body: bytes.payload === undefined ? (type?.templateOf(message) ?? jsonTemplate(message)) : null,
    ...bytes,
    bodyFormat: "json",
    grpc: method,
    checks: callChecksOf(common.name, step.expect ?? {}).map((check) => decodedCheck(check, select)),
    captures: capturesOf(step.capture).map((capture) => decodedCapture(capture, select)),
  };
}

/** Finds a JSON path, which the step has at `at`, in the response type. Returns null if it is not known to be there. */
type Select = (jsonPath: string, at: Path) => Selection | null;

/** Returns the check with its path and value spelt as in a decoded response, which may differ from the .proto file. */
function decodedCheck(check: Check, select: Select): Check {
  if (check.kind === "match" && check.source.kind === "json") {
    const found = select(check.source.path, ["expect", "json", check.source.path]);
    if (found === null) return check;
    return {
      ...check,
      source: { kind: "json", path: jsonPathText(found.path) },
      matcher: decodedMatcher(check.matcher, found),
    };
  }
  if (check.kind !== "json") return check;
  const selection = select(check.path, ["expect", "json", check.path]);
  return selection === null
    ? check
    : { ...check, path: jsonPathText(selection.path), equals: selection.decoded(check.equals) };
}

function decodedMatcher(matcher: Matcher, selection: Selection): Matcher {
  const decoded = (value: Scalar | null): Scalar | null =>
    typeof value === "string" && value.includes("{{") ? value : selection.decoded(value);
  const { eq, ne, not, in: anyOf } = matcher;
  return {
    ...matcher,
    ...(eq === undefined ? {} : { eq: decoded(eq) }),
    ...(ne === undefined ? {} : { ne: decoded(ne) }),
    ...(anyOf === undefined ? {} : { in: anyOf.map(decoded) }),
    ...(not === undefined
      ? {}
      : { not: typeof not === "object" && not !== null ? decodedMatcher(not, selection) : decoded(not) }),
  };
}

function decodedCapture(capture: Capture, select: Select): Capture {
  const { variable, source } = capture;
  const selection = source.kind === "json" ? select(source.path, ["capture", variable]) : null;
  return selection === null ? capture : { ...capture, source: { kind: "json", path: jsonPathText(selection.path) } };
}

/** Returns the message types of a gRPC method, or null if they are unknown. */
function typesOf(
  method: string,
  path: Path,
  { protos, problems }: StepContext,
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
