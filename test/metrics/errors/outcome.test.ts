// Tests how errors are classified into error kinds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { classify, RequestError } from "../../../node/metrics/errors/outcome.ts";

const withCode = (code: string) => Object.assign(new Error(code), { code });
const named = (name: string) => Object.assign(new Error(name), { name });

const ROWS: readonly (readonly [string, unknown, string])[] = [
  ...["ECONNREFUSED", "EHOSTUNREACH"].map((code) => [code, withCode(code), "refused"] as const),
  ...["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"].map((code) => [code, withCode(code), "reset"] as const),
  ...["ETIMEDOUT", "UND_ERR_CONNECT_TIMEOUT"].map((code) => [code, withCode(code), "timeout"] as const),
  ...["ENOTFOUND", "EAI_AGAIN", "EAI_FAIL"].map((code) => [code, withCode(code), "dns"] as const),
  ...["CERT_HAS_EXPIRED", "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "ERR_SSL_WRONG_VERSION_NUMBER", "EPROTO"].map(
    (code) => [code, withCode(code), "tls"] as const,
  ),
  ...["HPE_INVALID_CONSTANT", "UND_ERR_HEADERS_OVERFLOW"].map((code) => [code, withCode(code), "protocol"] as const),
  // Resource exhaustion in the generator is never blamed on the target.
  ...["EADDRNOTAVAIL", "EMFILE", "ENFILE", "ENOBUFS"].map((code) => [code, withCode(code), "generator"] as const),
  ["a parser error without a code", named("HTTPParserError"), "protocol"],
  ["a RequestError with a known kind", new RequestError("blocked", "no"), "blocked"],
  [
    "an aggregate error for several addresses",
    new AggregateError([withCode("ECONNREFUSED"), withCode("ETIMEDOUT")]),
    "refused",
  ],
  ["a wrapped error", new Error("outer", { cause: withCode("EMFILE") }), "generator"],
  ["a wrapped refusal by the guard", new Error("outer", { cause: new RequestError("blocked", "no") }), "blocked"],
  ["an unknown code", withCode("E_NEW"), "other"],
  ["a code that is a property name of Object.prototype", withCode("toString"), "other"],
  ["a value that is not an Error", "text", "other"],
  ["nothing", undefined, "other"],
];

for (const [what, error, kind] of ROWS) {
  test(`${what} is classified as ${kind}`, () => assert.equal(classify(error), kind));
}

test("classifying an error that is its own cause terminates", () => {
  const error = new Error("loop");
  error.cause = error;
  assert.equal(classify(error), "other");
});
