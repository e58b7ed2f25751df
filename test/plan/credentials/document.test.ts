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
