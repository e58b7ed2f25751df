// Checks pushes with a cloud identity against a token service and a receiver on loopback.
// Process: its own, because it sets the variables that Amazon's SDK reads.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, it } from "node:test";
import { signedHeaders } from "../../../node/outputs/remote-write/aws-signature.ts";
import { azureIdentity } from "../../../node/outputs/remote-write/azure-identity.ts";
import { createHttpPost } from "../../../node/outputs/remote-write/http-post.ts";
import { identityAt, stsReply } from "./amazon.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-identity-"));
after(() => rmSync(folder, { recursive: true }));
const file = join(folder, "token");
writeFileSync(file, "jwt\n");

it("signs as the case post-vanilla of Amazon's test suite does", () => {
  const keys = { id: "AKIDEXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY" };
  const [url, at] = [new URL("https://example.amazonaws.com/"), new Date("2015-08-30T12:36:00Z")];
  const { authorization } = signedHeaders(url, new Uint8Array(), keys, "us-east-1/service", at);
  assert.match(authorization, /Signature=5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b$/);
});

const hasBearer = ({ headers }) => headers.authorization === "Bearer t";
const CLOUDS = {
  "a web identity": {
    identity: (url) =>
      identityAt(url, {
        AWS_REGION: "eu-west-1",
        AWS_ROLE_ARN: "role",
        AWS_WEB_IDENTITY_TOKEN_FILE: file,
        AWS_ENDPOINT_URL_STS: url,
      }),
    isEntitled: (_, form) => form.get("WebIdentityToken").trim() === "jwt" && form.get("RoleArn") === "role",
    reply: stsReply("AssumeRoleWithWebIdentity", "k"),
    isSigned({ url, headers }, body) {
      const at = new Date(headers["x-amz-date"].replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:"));
      const keys = { id: "k", secret: "s", token: "t" };
      const wanted = signedHeaders(new URL(url, `http://${headers.host}`), body, keys, "eu-west-1/aps", at);
      return Object.entries(wanted).every(([name, value]) => headers[name] === value);
    },
  },
  "a workload identity": {
    identity: (url) =>
      azureIdentity({
        AZURE_CLIENT_ID: "c",
        AZURE_TENANT_ID: "x",
        AZURE_FEDERATED_TOKEN_FILE: file,
        AZURE_AUTHORITY_HOST: url,
        AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
      }),
    isEntitled: ({ url }, form) => url === "/x/oauth2/v2.0/token" && form.get("client_assertion") === "jwt",
    reply: '{"access_token":"t","expires_in":3600}',
    isSigned: hasBearer,
  },
  "a managed identity": {
    identity: (url) => azureIdentity({ AZURE_POD_IDENTITY_AUTHORITY_HOST: url }),
    isEntitled: ({ url, headers }) => url.startsWith("/metadata/identity/oauth2/token?") && headers.metadata === "true",
    reply: '{"access_token":"t","expires_in":"3600"}',
    isSigned: hasBearer,
  },
};

for (const [name, cloud] of Object.entries(CLOUDS)) {
  it(`pushes with ${name}, and fails a refused push so that it is sent again`, async (t) => {
    let refusing = "token";
    let issued = 0;
    const server = createServer(async (request, response) => {
      const body = await text(request);
      if (request.url === "/write")
        return response.writeHead(refusing !== "push" && cloud.isSigned(request, body) ? 204 : 403).end();
      if (refusing === "token" || !cloud.isEntitled(request, new URLSearchParams(body)))
        return response.writeHead(400).end("untrusted");
      issued++;
      return response.end(cloud.reply);
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const url = `http://127.0.0.1:${server.address().port}/`;
    const plain = { userAgent: "test", headers: {}, authorization: null, ca: null, cert: null, key: null };
    const http = createHttpPost({ ...plain, url: `${url}write`, identity: cloud.identity(url) });
    t.after(() => http.close().then(() => server.close()));
    const push = () => http.post(Buffer.from("samples"), "1.0", t.signal);

    await assert.rejects(push(), /gave no credentials \(400 untrusted\); \w+/);
    refusing = "push";
    await assert.rejects(push(), /refused the identity \(403\); .*role/);
    refusing = "nothing";
    assert.deepEqual([(await push()).status, (await push()).status, issued], [204, 204, 2]);
  });
}
