// Checks signatures, digest authentication and unusual methods by what a real server receives from each HTTP client.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { maskedDocument } from "../../../../node/plan/credentials/document.ts";
import { parsePlan } from "../../../../node/plan/parse.ts";
import "../../../../node/tools/table.ts";
import { MAIN } from "../../../support/program.ts";

const loadswarm = (...args) => promisify(execFile)(process.execPath, [MAIN, ...args]);
const hash = (algorithm, data) => createHash(algorithm).update(data).digest("hex");

// These are the credentials and the signature of "post-x-www-form-urlencoded" in Amazon's published test suite.
const aws = {
  region: "us-east-1",
  service: "service",
  accessKey: "AKIDEXAMPLE",
  secretKey: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY",
};
const VECTOR_HEADERS = { host: "example.amazonaws.com", "x-amz-date": "20150830T123600Z" };
const VECTOR_SIGNATURE = "ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a";
const hmac = { key: "the-hook-key", header: "x-signature" };
const digest = { username: "tester", password: "the-password" };

function isAnswered({ method, url, headers }) {
  const cnonce = /cnonce="(\w+)"/.exec(headers.authorization)?.[1];
  const parts = [
    hash("md5", "tester:r:the-password"),
    "n",
    "00000001",
    cnonce,
    "auth",
    hash("md5", `${method}:${url}`),
  ];
  return headers.authorization?.includes(`response="${hash("md5", parts.join(":"))}"`);
}

async function serve({ createServer }, seen) {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const body = Buffer.concat(await request.toArray());
    const location = new URLSearchParams(url.split("?")[1]).get("to");
    if (url.startsWith("/digest") && !isAnswered(request))
      response.writeHead(401, { "www-authenticate": 'Basic realm="b", Digest realm="r", nonce="n", qop="auth"' });
    else if (location !== null) response.writeHead(307, { location });
    (seen[url.split("?")[0]] ??= []).push({ method, headers, body, status: response.statusCode });
    response.end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return Object.assign(server, { url: `http://127.0.0.1:${server.address().port}` });
}

for (const [module, settings] of [
  [http, {}],
  [http2, { version: 2 }],
  [http, { client: "undici" }],
]) {
  test(`requests are signed for their own origin only, with the settings ${JSON.stringify(settings)}`, async () => {
    const seen = {};
    await using server = await serve(module, seen);
    await using other = await serve(module, seen);
    const away = (name) => ({ query: { to: `${other.url}/${name}` }, redirects: 1 });
    const flow = [
      { post: "/", headers: VECTOR_HEADERS, form: { Param1: "value1" }, sign: { aws } },
      { put: "/s3%zz", body: "a", sign: { aws: { ...aws, service: "s3", sessionToken: "t" } } },
      { get: "/aws?to=/aws-here", redirects: 1, sign: { aws } },
      { get: "/aws", ...away("aws-away"), sign: { aws: { ...aws, sessionToken: "t" } } },
      { post: "/hmac?to=/hmac-here", redirects: 1, body: "a", sign: { hmac } },
      { post: "/hmac", ...away("hmac-away"), body: "a", sign: { hmac } },
      { post: "/digest?a=1", body: "a", auth: { digest }, failOn: "any" },
      { get: "/digest-from", ...away("digest-away"), auth: { digest } },
      { get: "/digest-wrong", auth: { digest: { ...digest, password: "wrong" } } },
      { method: "PROPFIND", url: "/dav", body: "<a/>" },
    ];
    const scenario = { executor: "shared-iterations", vus: 1, iterations: 1, http: settings, flow };
    const document = JSON.stringify({ name: "signed", target: [server.url, other.url], scenarios: { scenario } });
    using folder = mkdtempDisposableSync(join(tmpdir(), "signed-"));
    writeFileSync(join(folder.path, "plan.json"), document);
    // The other origin gets no credentials, and answers with 401.
    const flags = ["--json", "-", "--threshold", "http_req_failed=rate<=0.2"];
    const { stdout, stderr } = await loadswarm("run", join(folder.path, "plan.json"), ...flags);

    const stored = JSON.stringify(maskedDocument(document));
    assert.doesNotMatch(stdout + stderr + stored, /the-hook-key|the-password|EXAMPLEKEY/);
    const headersAt = (path) => seen[path][0].headers;
    const statusesAt = (path) => seen[path].map(({ status }) => status);
    assert.equal(headersAt("/").authorization.split("Signature=")[1], VECTOR_SIGNATURE);
    assert.equal(headersAt("/s3%25zz")["x-amz-content-sha256"], hash("sha256", "a"));
    assert.match(headersAt("/s3%25zz").authorization, /=host;x-amz-content-sha256;x-amz-date;x-amz-security-token,/);
    assert.match(headersAt("/aws-here").authorization, /^AWS4/);
    assert.notEqual(headersAt("/aws-here").authorization, headersAt("/aws").authorization);
    assert.equal(headersAt("/hmac-here")["x-signature"], createHmac("sha256", hmac.key).update("a").digest("hex"));
    for (const path of ["/aws-away", "/hmac-away", "/digest-away"])
      assert.doesNotMatch(Object.keys(headersAt(path)).join(), /authorization|x-amz|x-signature/);
    assert.deepEqual(["/digest", "/digest-wrong", "/digest-away"].map(statusesAt), [[401, 200], [401, 401], [401]]);
    assert.equal(String(seen["/digest"][1].body), "a");
    assert.deepEqual([seen["/dav"][0].method, String(seen["/dav"][0].body)], ["PROPFIND", "<a/>"]);
  });
}

test("any method arrives with its body from a URL, a curl command and a HAR file", async () => {
  const seen = {};
  await using server = await serve(http, seen);
  using folder = mkdtempDisposableSync(join(tmpdir(), "methods-"));
  const write = (name, text) => {
    writeFileSync(join(folder.path, name), text);
    return join(folder.path, name);
  };
  const request = {
    method: "QUERY",
    url: `${server.url}/har`,
    headers: [],
    postData: { mimeType: "text/plain", text: "abc" },
  };
  const entries = [
    { startedDateTime: "2025-01-01T00:00:00Z", time: 1, request, response: { status: 200, headers: [], content: {} } },
  ];
  await loadswarm("run", `${server.url}/url`, "-X", "PURGE", "-n", "1", "--payload-size", "5000");
  for (const args of [
    ["curl", "-X", "PROPFIND", "-d", "ab", `${server.url}/curl`],
    [write("a.har", JSON.stringify({ log: { entries } }))],
  ])
    await loadswarm("run", write("plan.yaml", (await loadswarm("convert", ...args)).stdout));
  assert.deepEqual(
    Object.values(seen).map(([{ method, body }]) => `${method} ${body.length}`),
    ["PURGE 5000", "PROPFIND 2", "QUERY 3"],
  );
});

test("steps that contradict themselves are refused", () => {
  for (const [step, message] of [
    [{ url: "/" }, /both method and url/],
    [{ get: "/", method: "PURGE" }, /both method and url/],
    [{ url: "/", method: "CONNECT" }, /other than CONNECT/],
    [{ url: "/", method: "A B" }, /name of a method/],
    [{ get: "/", auth: { digest }, sign: { aws } }, /header authorization from sign/],
    [{ get: "/", auth: { bearer: "t" }, sign: { aws } }, /header authorization from sign/],
    [{ get: "/", headers: { "X-Signature": "a" }, sign: { hmac } }, /header x-signature from sign/],
    [{ sse: "/", auth: { digest } }, /cannot use auth.digest/],
  ]) {
    const scenarios = { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow: [step] } };
    assert.match(JSON.stringify(parsePlan(JSON.stringify({ name: "a", target: "http://a", scenarios }))), message);
  }
});
