// Pushes with k6's variables for SigV4, or with a web identity, to a receiver that computes each signature itself.

import assert from "node:assert/strict";
import { createHmac, hash } from "node:crypto";
import { it } from "node:test";
import { scriptFile } from "../../engine/sandbox/support.ts";
import { startTarget } from "../../engine/support.ts";
import { loadswarmWith, shell } from "../../support/cli.ts";
import { COMMAND } from "../../support/program.ts";
import { stsReply } from "../remote-write/amazon.ts";

function isSigned({ url, headers }, body, token, secret = "the-secret") {
  const pattern =
    /^AWS4-HMAC-SHA256 Credential=the-id\/(\d{8}\/eu-north-1\/aps\/aws4_request), SignedHeaders=(.+), Signature=(.+)$/;
  const [, scope, names, signature] = pattern.exec(headers.authorization) ?? [];
  if (scope === undefined || headers["x-amz-security-token"] !== token) return false;
  const lines = names.split(";").map((name) => `${name}:${headers[name]}`);
  const request = ["POST", url, "", ...lines, "", names, hash("sha256", body)].join("\n");
  const text = ["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, hash("sha256", request)].join("\n");
  const sign = (key, part) => createHmac("sha256", key).update(part).digest();
  return [...scope.split("/"), text].reduce(sign, `AWS4${secret}`).toString("hex") === signature;
}

for (const [command, token] of [["k6 run", "the-token"], ["run --agents 2"]]) {
  it(`loadswarm ${command} signs every push with k6's keys, and not with those of Amazon's variables`, async () => {
    const pushes = [];
    await using receiver = await startTarget(async (request, response) => {
      const body = Buffer.concat(await request.toArray());
      pushes.push(isSigned(request, body, token) && (token === undefined || body.includes("the-shop")));
      response.writeHead(204).end();
    });
    const ofK6 = [
      `SERVER_URL=${receiver.url}/write`,
      "SIGV4_REGION=eu-north-1",
      "SIGV4_ACCESS_KEY=the-id",
      "SIGV4_SECRET_KEY=the-secret",
      ...(token ? [`SIGV4_TOKEN=${token}`, "LABELS=team=the-shop"] : []),
    ];
    const env = `AWS_REGION=us-east-1 AWS_SESSION_TOKEN=other ${ofK6.map((each) => `K6_PROMETHEUS_RW_${each}`).join(" ")}`;
    const script = scriptFile("export default function () {}");
    const { code, stderr } = await shell(`${env} ${COMMAND} ${command} -o experimental-prometheus-rw ${script}`);
    // The script sends no request, which only k6 lets pass.
    assert.deepEqual([code, [...new Set(pushes)]], [command === "k6 run" ? 0 : 111, [true]], stderr);
    assert.doesNotMatch(stderr, /has no effect/);
  });
}

it("loadswarm run signs with the keys that Amazon's SDK gets for a web identity and a second role", async () => {
  const [actions, pushes] = [[], []];
  await using amazon = await startTarget(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    if (request.url === "/write") {
      pushes.push(isSigned(request, body, "t", "s"));
      return response.writeHead(204).end();
    }
    const action = new URLSearchParams(body.toString()).get("Action");
    actions.push(action);
    return response.end(stsReply(action, action === "AssumeRole" ? "the-id" : "first"));
  });
  const script = scriptFile("export default function () {}");
  const env = {
    AWS_REGION: "eu-north-1",
    AWS_ROLE_ARN: "first",
    AWS_WEB_IDENTITY_TOKEN_FILE: script,
    AWS_ENDPOINT_URL: amazon.url,
    LOADSWARM_REMOTE_WRITE_URL: `${amazon.url}/write`,
    LOADSWARM_REMOTE_WRITE_AUTH: "sigv4",
    LOADSWARM_REMOTE_WRITE_ROLE: "arn:aws:iam::1:role/second",
  };
  const { code, stderr } = await loadswarmWith(env, "run", script);
  // The script sends no request, so the run is incomplete.
  assert.deepEqual(
    [code, [...new Set(pushes)], actions],
    [111, [true], ["AssumeRoleWithWebIdentity", "AssumeRole"]],
    stderr,
  );
});
