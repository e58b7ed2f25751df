// Tests what is masked in the document of a plan before it is stored or shown.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maskedDocument } from "../../../node/plan/credentials/document.ts";

test("no credential of a plan or a script is stored, and the rest is", () => {
  const plan = maskedDocument(
    JSON.stringify({
      name: "shop",
      proxy: "http://me:LEAK@127.0.0.1:3128",
      env: { REGION: "LEAK" },
      script: { env: { X: "LEAK" }, options: { tlsAuth: [{ key: "LEAK" }], cloud: { token: "LEAK" } } },
      data: { users: { fields: ["a"], rows: [["LEAK"]] } },
      tls: { cert: "-----BEGIN PRIVATE KEY-----\nLEAK" },
      flow: [
        { get: "/a?page=2&api_key=LEAK", headers: { authorization: "LEAK", "x-token": "{{ secret.t }}" } },
        { post: "/b", json: { user: { password: "LEAK" } }, cookies: { a: "LEAK" } },
        { post: "/c", body: '{"client_secret": "LEAK"} <password>LEAK</password>' },
      ],
    }),
  );
  assert.doesNotMatch(JSON.stringify(plan), /LEAK/);
  assert.deepEqual(plan.flow[0], {
    get: "/a?page=2&api_key=***",
    headers: { authorization: "***", "x-token": "{{ secret.t }}" },
  });
});

for (const [name, document, expected = document] of [
  ["numbers, switches and nulls stay", { rate: 5, use_auth: true, token: null }],
  ["a number is masked under a credential's name", { pin: 1234 }, { pin: "***" }],
  ["all that is below a variable is masked", { env: { A: { b: [1, "c"] } } }, { env: { A: { b: ["***", "***"] } } }],
  [
    "the hashes of selected values are masked",
    { maskedSelections: { sha256: "a" } },
    { maskedSelections: { sha256: "***" } },
  ],
  ["a credential in a key is masked", { "GET /?token=a": 1 }, { "GET /?token=***": 1 }],
  [
    "a credential is masked wherever else it stands",
    { token: "hunter2", hunter2: "/hunter2" },
    { token: "***", "***": "/***" },
  ],
  ["a text of 16,384 characters stays whole", { body: "a ".repeat(8192) }],
  ["a longer text is cut", { body: `${"a ".repeat(8192)}b` }, { body: `${"a ".repeat(8192)}…` }],
])
  test(name, () => assert.deepEqual(maskedDocument(JSON.stringify(document)), expected));
