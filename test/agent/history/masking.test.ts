import assert from "node:assert/strict";
import { test } from "node:test";
import { masked } from "../../../node/agent/history/masking.ts";
import { concealedOf, withMarkedSecrets } from "../../../node/engine/recording/concealed.ts";
import { maskOf } from "../../../node/engine/recording/secret-mask.ts";
import { checkedSummary } from "../../../node/summary/read.ts";
import { storedRun } from "./runs.ts";

const recordOf = (plan, data = null) => ({
  spec: { document: JSON.stringify(plan) },
  control: { setup: { result: { data: JSON.stringify(data) } } },
});

test("no credential of a plan or a script is stored, and the rest is", () => {
  const { plan } = masked(
    recordOf({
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

test("credentials of __ENV and of setup are masked in the summary, which stays valid", () => {
  const { summary } = JSON.parse(storedRun("a", 1));
  const [step] = Object.values(summary.steps);
  summary.steps = { "/in/from-the-env": step, "/in/from-setup": step };
  summary.failures = [{ name: "x", status: 0, kind: "exception", reason: "bad from-setup", count: 1 }];
  const env = { API_TOKEN: "from-the-env", PASSWORD: summary.state, SECRET: "http_req_duration" };
  const result = masked(recordOf({ script: { env } }, { accessToken: "from-setup" })).mask(summary);
  assert.deepEqual(Object.keys(result.steps), ["/in/***", "/in/*** (2)"]);
  assert.equal(result.failures[0].reason, "bad ***");
  assert.deepEqual(checkedSummary(result, "it").metrics, summary.metrics);
});

test("a stored run masks the same values of a setup as its log does", () => {
  const data = withMarkedSecrets(
    JSON.stringify({ tokens: ["of-a-list"], pin: 12345678, note: "open-sesame", auth: "http://shop/login" }),
    { secrets: { db: "open-sesame" }, setupData: null },
  );
  const reason = "of-a-list 12345678 open-sesame http://shop/login";
  const { mask } = masked({ spec: { document: "{}" }, control: { setup: { result: { data } } } });
  const ofLog = maskOf(Object.values(concealedOf({ secrets: {}, setupData: data })));
  assert.deepEqual(
    [mask({ abort: { reason } }).abort.reason, ofLog(reason)],
    Array(2).fill("*** *** *** http://shop/login"),
  );
});
