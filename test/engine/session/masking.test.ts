// Tests that credentials are masked in what a target sends, and that the explanation around them stays.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskCredentials } from "../../../node/engine/session/masking.ts";
import { shown } from "../../../node/engine/session/sample.ts";
import { MAX_SAMPLE_BYTES } from "../../../node/metrics/series/series.ts";
import { CookieJar } from "../../../node/protocols/http/cookies.ts";
import { forSeeds } from "../../support/random.ts";

const ORIGIN = "http://127.0.0.1:1";
const requestOf = (more) => ({ origin: ORIGIN, path: "/", headers: [], body: null, ...more });

for (const [text, expected = text] of [
  ['{"password":"a\\"b c","n":1}', '{"password":"***","n":1}'],
  ['{"pin": 1234, "code": 7}', '{"pin": "***", "code": 7}'],
  ['{"X-Api-Key":["abc"],"a":1}', '{"X-Api-Key":"***","a":1}'],
  ['{"data":"{\\"secret\\":\\"abc\\",\\"a\\":1}"}', '{"data":"{\\"secret\\":\\"***\\",\\"a\\":1}"}'],
  ["{'token': 'abc', 'a': 1}", "{'token': '***', 'a': 1}"],
  ['{"access_token":"cut of', '{"access_token":"***"'],
  ["user=a&client_secret=abc&b=1", "user=a&client_secret=***&b=1"],
  ["bad Bearer mF_9.B5f-4.1JqM here", "bad Bearer *** here"],
  ["got eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln, expired", "got ***, expired"],
  ["Host: a\r\nCookie: a=b; c=d\r\nAccept: b", "Host: a\r\nCookie: ***\r\nAccept: b"],
  ["<Code>Denied</Code><s:Token a='1'>abc</s:Token>", "<Code>Denied</Code><s:Token a='1'>***</s:Token>"],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE: unable to verify the first certificate; try running Node.js with --use-system-ca"],
  ["UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY: unable to decode issuer public key"],
  ["ERR_SSL_BAD_SIGNATURE: bad signature\nNoSuchKey: The specified key does not exist (404)."],
  ['{"invalid_token":"The access token expired"} <ExpiredToken>It is too old</ExpiredToken>'],
  ["INVALID_TOKEN: opensesame\nBadPassword: we got hunter2", "INVALID_TOKEN: ***\nBadPassword: ***"],
  ['DB_PASSWORD: correct horse\n{"bad_key":"opensesame"}', 'DB_PASSWORD: ***\n{"bad_key":"***"}'],
  ["Bearer authentication is required."],
  ["Basic authentication failed: invalid password"],
  ['{"password":["This field is required."],"token":null,"sort_key":"a"}'],
]) {
  test(`${JSON.stringify(text)} ${text === expected ? "stays as it is" : "is masked"}`, () =>
    assert.equal(maskCredentials(text, null), expected));
}

const cookies = new CookieJar();
cookies.store(new URL(ORIGIN), ["sid=abcd1234", "lang=english"]);

for (const [where, request, echo] of [
  ["a bearer token", { headers: ["Authorization", "Bearer opensesame"] }, "opensesame"],
  ["basic authentication", { headers: ["authorization", `Basic ${btoa("ann:opensesame")}`] }, "opensesame"],
  ["the cookie jar", { cookies }, "abcd1234"],
  ["the query", { path: "/?lang=english&api_key=a%2Fb+c" }, "a/b c"],
  ["a form", { body: "lang=english&password=a%26bcd" }, "a&amp;bcd"],
  ["JSON", { body: '{"lang":"english","user":{"password":"a\\"b/c"}}' }, 'a\\"b\\/c'],
  ["an MQTT password", { message: { mqtt: { password: "opensesame" } } }, "opensesame"],
  ["a header, cut short", { headers: ["x-token", "0123456789abcdefghij"] }, "0123456789abcd"],
]) {
  test(`the echo of a credential in ${where} is masked`, () =>
    assert.equal(maskCredentials(`english: ${echo}, no`, requestOf(request)), "english: ***, no"));
}

test("a sample of any text is bounded and well formed, and has no part of the request's token", () => {
  const token = "ZQ7".repeat(9);
  const pieces = [token, '"', "\\", ":", "'", "token", "=", "[", "<a", ">", " ", "\n", "€", "\ud800", "x".repeat(40)];
  forSeeds(300, (random) => {
    const text = Array.from({ length: random.integer(0, 200) }, () => random.pick(pieces)).join("");
    const sample = shown(text, requestOf({ headers: ["x-token", token] }));
    assert.ok(Buffer.byteLength(sample) <= MAX_SAMPLE_BYTES && sample.isWellFormed());
    assert.doesNotMatch(sample, /[ZQ7\n]/);
  });
});
