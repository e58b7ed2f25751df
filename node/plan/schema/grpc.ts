// Defines the schema of a gRPC step.

import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { type Schema, choice, leaf, list, optional, readMatch, struct } from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { CAPTURE, CHECKS } from "./expect.ts";
import { GRPC_CODES } from "./grpc-codes.ts";
import { TIMEOUT, headers, nameOfStep, readHeaderName, readTemplatesWithin } from "./request.ts";
import { STEP_TAGS } from "./tags.ts";

/** Matches `package.Service/Method`, optionally preceded by the origin of a target. */
const CALLED = /^(https?:\/\/[^/?#]+\/)?((?:[A-Za-z_]\w*\.)*[A-Za-z_]\w*\/[A-Za-z_]\w*)$/;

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

export const CALL = struct("A unary gRPC call. It always uses HTTP/2 and the built-in client.", {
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
  metadata: optional(headers("The metadata of the call. The values are templates.", readMetadataName)),
  expect: optional(
    struct("Checks on the response. Each entry is counted as a separate check.", {
      status: optional(status),
      json: CHECKS.json,
      headers: CHECKS.headers,
      maxDuration: CHECKS.maxDuration,
    }),
  ),
  capture: optional(CAPTURE),
  timeout: optional(TIMEOUT),
  tags: optional(STEP_TAGS),
});

/** Returns the `package.Service/Method` part of a step's `grpc` value. */
export function methodCalled(written: string): string {
  return CALLED.exec(written)![2]!;
}
