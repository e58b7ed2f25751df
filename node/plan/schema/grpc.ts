// Schema of a gRPC call.

import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { type Schema, choice, leaf, list, optional, readMatch, struct } from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { CAPTURE, CHECKS } from "./expect.ts";
import { GRPC_CODES } from "./grpc-codes.ts";
import { TIMEOUT, headers, nameOfStep, readHeaderName, readTemplatesWithin } from "./request.ts";

/** The origin of another target than the first, and the method. */
const CALLED = /^(https?:\/\/[^/?#]+\/)?((?:[A-Za-z_]\w*\.)*[A-Za-z_]\w*\/[A-Za-z_]\w*)$/;

const NAMES = GRPC_CODES.map(([name]) => name) as readonly string[];

function readCode(input: unknown): Read<unknown> {
  if (typeof input === "string" && NAMES.includes(input)) return good(input);
  const hint = typeof input === "string" ? didYouMean(input, NAMES) : "";
  return bad(`must be a code of gRPC, such as OK or NOT_FOUND, is ${shown(input)}${hint}`);
}

/** gRPC's own: what the generator says of the call. */
function readMetadataName(input: unknown): Read<unknown> {
  const isOwn = typeof input === "string" && /^(grpc-.*|content-type|host|cookie)$/i.test(input);
  return isOwn ? bad(`is up to the generator itself; leave ${input} out`) : readHeaderName(input);
}

const code = leaf(readCode, { enum: NAMES }, "a code of gRPC");
const codes = list("codes", code, 1, NAMES.length);
const status: Schema = choice(
  "code of gRPC, such as OK, or a list of codes of which it must be one",
  [code, codes],
  (input) => (Array.isArray(input) ? codes : code),
);

export const CALL = struct("a gRPC call with one message each way, always over HTTP/2 and with our own client", {
  grpc: leaf(
    readMatch(CALLED, "package.Service/Method, with the origin of a target before it unless it is the first"),
    { type: "string", pattern: CALLED.source },
    "the method, package.Service/Method, on the first target; http://host:port/package.Service/Method on another one",
  ),
  name: optional(nameOfStep("the method")),
  message: optional(
    leaf(
      readTemplatesWithin,
      { type: "object" },
      "the message, as JSON writes it (ProtoJSON); its texts are templates. Where variables make no such message of it, it is " +
        "not sent and counts as failed, with an error of kind other; default: an empty one",
    ),
  ),
  metadata: optional(headers("metadata of the call", readMetadataName)),
  expect: optional(
    struct("what the answer must be; each entry is a check", {
      status: optional(status),
      json: CHECKS.json,
      headers: CHECKS.headers,
      maxDuration: CHECKS.maxDuration,
    }),
  ),
  capture: optional(CAPTURE),
  timeout: optional(TIMEOUT),
});

/** `package.Service/Method` of a call as written. */
export function methodCalled(written: string): string {
  return CALLED.exec(written)![2]!;
}
