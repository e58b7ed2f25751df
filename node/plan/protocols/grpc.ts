// Defines the gRPC step: its schema, and how it becomes an HTTP/2 POST whose response ends with a gRPC status code.

import { captures } from "../schema/capture.ts";
import { CHECKS } from "../schema/expect.ts";
import { GRPC_CODES, type GrpcCode, numberOfCode, RECEIVED, statusOfCode, timeoutText } from "../schema/grpc-codes.ts";
import { AUTH, USES_DEFAULTS } from "../schema/parameters.ts";
import { BODY_FILE, BYTES } from "../schema/payload.ts";
import type { Selection } from "../schema/proto-path.ts";
import { CALLED, methodCalled, type Rpc } from "../schema/protos.ts";
import { COMMON_KEYS, headers, nameOfStep, readHeaderName, readTemplatesWithin, template } from "../schema/step.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { jsonPathText, parseJsonPath } from "../syntax/json-path.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  atMostOne,
  choice,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  readMatch,
  struct,
} from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { jsonTemplate } from "../syntax/template.ts";
import { GRPC_METRICS } from "../syntax/thresholds.ts";
import type { Capture, Check, GrpcStep, Matcher, Scalar } from "../types.ts";
import { type ExpectOptions, capturesOf, checksOf } from "./checks.ts";
import {
  type CallSettings,
  MESSAGE_COUNT,
  STREAM,
  type StreamOptions,
  streamProblems,
  streamSettingsOf,
} from "./grpc-stream.ts";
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
const status: Schema = orList("The expected gRPC status code, such as OK, or a list of accepted codes.", code, codes);

const MESSAGE = leaf(readTemplatesWithin, { type: "object" }, "A message in ProtoJSON. Its strings are templates.");
const COMPRESSION = oneOf(
  ["gzip", "deflate"],
  "Compresses the request messages with `gzip` or `deflate`. Compressed responses are read in any case.",
);
/** The limit on `messages`. Many more would not fit in a plan, and `stream.repeat` can send the list repeatedly. */
const MAX_MESSAGES = 10_000;

const CALL = struct(
  "A gRPC call. It always uses HTTP/2 and the built-in client.",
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
          "call is not sent and fails with an error of kind `other`. Default: an empty message.",
      ),
    ),
    messages: optional(list("The messages of a method that takes a stream, in order.", MESSAGE, 0, MAX_MESSAGES)),
    stream: optional(STREAM),
    compression: optional(COMPRESSION),
    authority: optional(
      template("The `:authority` of the call, which is also the name in the TLS handshake. Default: the target.", 300),
    ),
    body: optional(choice("The message in the binary format of protobuf, instead of `message`.", [BYTES], () => BYTES)),
    bodyFile: optional(BODY_FILE),
    auth: optional(AUTH),
    defaults: optional(USES_DEFAULTS),
    metadata: optional(headers("The metadata of the call. The values are templates.", readMetadataName)),
    expect: optional(
      struct("Checks on the response. Each entry is counted as a separate check.", {
        status: optional(status),
        messages: optional(MESSAGE_COUNT),
        json: CHECKS.json,
        headers: CHECKS.headers,
        maxDuration: CHECKS.maxDuration,
        that: CHECKS.that,
      }),
    ),
    capture: optional(captures(["json", "header", "regex"])),
    ...COMMON_KEYS,
  },
  atMostOne(["message", "messages", "body", "bodyFile"]),
);

type CallOptions = StreamOptions & {
  readonly authority?: string;
  readonly compression?: CallSettings["compression"];
  readonly auth?: unknown;
  readonly grpc: string;
  readonly message?: unknown;
  readonly metadata?: Readonly<Record<string, string | number | boolean>>;
  readonly expect?: Omit<ExpectOptions, "status" | "body"> & {
    readonly status?: GrpcCode | readonly GrpcCode[];
    readonly messages?: unknown;
  };
  readonly capture?: unknown;
};

export const GRPC: ProtocolDefinition<GrpcStep> = {
  keys: ["grpc"],
  destination: "method",
  scenarioKeys: ["http"],
  metrics: ["grpc_req_duration"],
  noun: "gRPC calls",
  hasStatus: true,
  schema: CALL,
  defaultName: (step) => [methodCalled(step["grpc"] as string)],
  templates: (step) => [
    ...templatesAt(step, ["message", "messages", "body", "auth", "authority"]),
    ...templatesOfEntries(step, "metadata"),
  ],
  records: () => GRPC_METRICS,
  normalise: (step, common, path, context) => call(step as unknown as CallOptions, common, path, context),
};

function call(step: CallOptions, common: CommonFields, path: Path, context: StepContext): GrpcStep {
  const { targets, problems } = context;
  const method = methodCalled(step.grpc);
  const rpc = rpcFor(method, path, context);
  const select = selectorOf(rpc, path, context);
  const bytes = payloadOf(step, "body");
  const written = step.messages ?? [step.message ?? {}];
  for (const [i, message] of written.entries()) {
    const error = rpc?.request.errorOf(message) ?? null;
    const at = step.messages === undefined ? ["message"] : ["messages", i];
    if (error !== null)
      problems.push({ path: [...path, ...at], message: `is not a valid message for ${method}: ${error}` });
  }
  problems.push(...streamProblems(step, rpc, common.timeoutMs, path));
  const templates = written.map((message) => rpc?.request.templateOf(message) ?? jsonTemplate(message));
  const body = step.messages === undefined ? templates[0]! : `[${templates.join(",")}]`;
  const { compression, authority } = step;
  const isStream = rpc === null ? context.protos()?.isReflected(method) : rpc.requestStream || rpc.responseStream;
  const settings: CallSettings = { ...streamSettingsOf(step), ...(compression === undefined ? {} : { compression }) };
  return {
    ...common,
    protocol: "grpc",
    method: "POST",
    url: urlOf(step.grpc === method ? `/${method}` : step.grpc, targets, [...path, "grpc"], problems),
    headers: {
      "content-type": "application/grpc",
      te: "trailers",
      "grpc-timeout": timeoutText(common.timeoutMs),
      ...(compression === undefined ? {} : { "grpc-encoding": compression, "grpc-accept-encoding": "gzip,deflate" }),
      ...headersOf({ headers: step.metadata ?? {}, auth: step.auth }, path, problems, "metadata"),
      ...(authority === undefined ? {} : { host: authority }),
    },
    body: bytes.payload === undefined ? body : null,
    ...bytes,
    bodyFormat: "json",
    grpc: method,
    checks: callChecksOf(common.name, step.expect ?? {}).map((check) => decodedCheck(check, select)),
    captures: capturesOf(step.capture).map((capture) => decodedCapture(capture, select)),
    ...(Object.keys(settings).length === 0 ? {} : { message: { awaitsReply: true, settings } }),
    ...(isStream === true ? { records: GRPC_METRICS } : {}),
  };
}

/** Returns a JSON path lookup for `rpc`. A streamed response is a list of messages, so its paths begin with an index. */
function selectorOf(rpc: Rpc | null, path: Path, { warnings }: StepContext): Select {
  return (jsonPath, at) => {
    const segments = parseJsonPath(jsonPath);
    if (segments === null || rpc === null) return null;
    const index = rpc.responseStream ? segments.slice(0, 1) : [];
    if (rpc.responseStream && (index.length === 0 || index[0] === "length")) return null;
    const selection =
      typeof index[0] === "string"
        ? bad(`can never find a value, because the response is a list of messages; select one, as in $[0].${index[0]}`)
        : rpc.response.select(segments.slice(index.length));
    if (selection.ok) return { ...selection.value, path: [...index, ...selection.value.path] };
    warnings.push({ path: [...path, ...at], atKey: true, message: selection.message });
    return null;
  };
}

/** Looks up a JSON path in the response type, or returns null. `at` is the path's place in the step, for warnings. */
type Select = (jsonPath: string, at: Path) => Selection | null;

/** Rewrites a check's path and value to match a decoded response, whose spelling may differ from the .proto file. */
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

/** Returns a gRPC method, or null if its types are unknown or will come from server reflection. */
function rpcFor(method: string, path: Path, { protos, problems }: StepContext): Rpc | null {
  const rpc = protos()?.isReflected(method) === true ? undefined : protos()?.find(method);
  if (rpc === undefined) return null;
  if (rpc.ok) return rpc.value;
  problems.push({ path: [...path, "grpc"], message: rpc.message });
  return null;
}

function callChecksOf(step: string, { status, messages, ...others }: NonNullable<CallOptions["expect"]>): Check[] {
  const counted = messages === undefined ? [] : checksOf(step, { headers: { [RECEIVED]: messages as number } });
  const checks = [
    ...counted.map((check) => ({
      ...check,
      name: check.name.replace(`header ${RECEIVED}`, "message count").replace(/"(\d+)"$/, "$1"),
    })),
    ...checksOf(step, others),
  ];
  if (status === undefined) return checks;
  const codes = [...new Set([status].flat())];
  const anyOf = [...new Set(codes.map((code) => statusOfCode(numberOfCode(code))))];
  return [
    { name: `${step}: status is ${codes.join(" or ")}`, kind: "status", anyOf, grpc: codes.map(numberOfCode) },
    ...checks,
  ];
}
