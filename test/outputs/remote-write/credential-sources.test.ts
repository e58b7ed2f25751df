// Checks EKS Pod Identity, second roles, profiles and Azure's token proxy against token services on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { awsIdentity } from "../../../node/outputs/remote-write/aws-identity.ts";
import { signedHeaders } from "../../../node/outputs/remote-write/aws-signature.ts";
import { azureIdentity } from "../../../node/outputs/remote-write/azure-identity.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { temporaryFolder } from "../../support/cli.ts";

const folder = temporaryFolder();
const write = (name, content) => {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
};
const TOKEN = write("token", "jwt\n");
const EXPIRATION = "2999-01-01T00:00:00Z";

/** The id of the keys that this service gives out records the way to them, as in `pod>first>second`. */
const amazon = createServer(async (request, response) => {
  const [body, { headers, url }] = [await text(request), request];
  if (url === "/v1/credentials") {
    const keys = { AccessKeyId: "pod", SecretAccessKey: "s", Token: "t", Expiration: EXPIRATION };
    return headers.authorization === "jwt" ? response.end(JSON.stringify(keys)) : response.writeHead(401).end();
  }
  const form = new URLSearchParams(body);
  let id = form.get("WebIdentityToken");
  if (form.get("Action") === "AssumeRole") {
    id = idIn(headers);
    const at = new Date(headers["x-amz-date"].replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:"));
    const keys = { id, secret: "s", token: headers["x-amz-security-token"] };
    const { authorization } = signedHeaders(new URL(origin), Buffer.from(body), keys, "eu-west-1/sts", at);
    if (authorization !== headers.authorization) return response.writeHead(403).end();
  }
  const way = [id, form.get("RoleArn"), form.get("ExternalId")].filter(Boolean).join(">");
  return response.end(`<AccessKeyId>${way}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
    <SessionToken>t</SessionToken><Expiration>${EXPIRATION}</Expiration>`);
}).unref();
await once(amazon.listen(0, "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${amazon.address().port}`;
const idIn = ({ authorization }) => /Credential=([^/]*)/.exec(authorization)[1];

const CONFIG = `[default]
region = eu-west-1 # Ireland
s3 =
  region = us-east-1
[profile chained]
role_arn = second
source_profile = first
external_id = word
[profile first]
role_arn = first
source_profile = keys
[profile of-pod]
role_arn = first
credential_source = EcsContainer
[profile web]
role_arn = first
web_identity_token_file = ${TOKEN}
[profile loop]
role_arn = a
source_profile = back
[profile back]
role_arn = b
source_profile = loop
[profile sso]
sso_session = work
[profile machine]
role_arn = a
credential_source = Ec2InstanceMetadata
`;
const FILES = {
  AWS_ENDPOINT_URL_STS: origin,
  AWS_CONFIG_FILE: write("config", CONFIG),
  AWS_SHARED_CREDENTIALS_FILE: write("credentials", "[keys]\r\naws_access_key_id=own\r\naws_secret_access_key = s\r\n"),
};
const POD = {
  AWS_CONTAINER_CREDENTIALS_FULL_URI: `${origin}/v1/credentials`,
  AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: TOKEN,
};
const profile = (name) => ({ AWS_PROFILE: name, AWS_REGION: "eu-west-1" });
const aws = (env, role) => awsIdentity(new URL("/write", origin), { ...FILES, ...env }, role);

for (const [name, [env, role, way]] of Object.entries({
  "EKS Pod Identity": [POD, null, "pod"],
  "EKS Pod Identity and a second role": [POD, "second", "pod>second"],
  "a profile with keys": [profile("keys"), null, "own"],
  "a chain of profiles": [profile("chained"), null, "own>first>second>word"],
  "a profile that begins with the pod's identity": [{ ...POD, ...profile("of-pod") }, null, "pod>first"],
  "a profile with a web identity": [profile("web"), "second", "jwt>first>second"],
})) {
  it(`signs with ${name}`, async () => {
    const headers = await aws(env, role).headers(new Uint8Array());
    assert.equal(idIn(headers), way);
    assert.match(headers.authorization, /eu-west-1\/aps/);
  });
}

it("refuses credentials that it cannot use before anything is sent", () => {
  for (const [env, message] of [
    [{}, /found no credentials/],
    [profile("missing"), /profile missing does not exist/],
    [profile("loop"), /loop is its own source/],
    [profile("sso"), /uses sso_session/],
    [profile("machine"), /no credentials with which to assume its role/],
    [{ AWS_CONTAINER_CREDENTIALS_FULL_URI: "http://elsewhere.invalid/" }, /may get the pod's token/],
  ])
    assert.throws(() => aws(env), { code: "CONFIG_INVALID", message });
});

it("asks Azure's token proxy under its name, and trusts only its CA", async (t) => {
  const seen = [];
  const server = createSecureServer({ key: KEY, cert: CERTIFICATE }, async (request, response) => {
    seen.push([
      request.socket.servername,
      request.url,
      new URLSearchParams(await text(request)).get("client_assertion"),
    ]);
    response.end('{"access_token":"t","expires_in":3600}');
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const env = {
    AZURE_CLIENT_ID: "c",
    AZURE_TENANT_ID: "x",
    AZURE_FEDERATED_TOKEN_FILE: TOKEN,
    AZURE_AUTHORITY_HOST: origin,
    AZURE_KUBERNETES_TOKEN_PROXY: `https://127.0.0.1:${server.address().port}/base`,
    AZURE_KUBERNETES_SNI_NAME: "localhost",
  };
  await assert.rejects(azureIdentity(env).headers(), /cannot be reached for credentials/);
  for (const ca of [
    { AZURE_KUBERNETES_CA_DATA: CERTIFICATE },
    { AZURE_KUBERNETES_CA_FILE: write("ca", CERTIFICATE) },
  ]) {
    assert.deepEqual(await azureIdentity({ ...env, ...ca }).headers(), { authorization: "Bearer t" });
    assert.deepEqual(seen.splice(0), [["localhost", "/base/x/oauth2/v2.0/token", "jwt"]]);
  }
});
