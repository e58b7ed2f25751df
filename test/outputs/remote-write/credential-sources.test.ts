// Checks EKS Pod Identity, second roles, profiles and Azure's token proxy against token services on loopback.
// Process: its own, because it sets the variables that Amazon's SDK reads.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { azureIdentity } from "../../../node/outputs/remote-write/azure-identity.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { HOME, identityAt, stsReply } from "./amazon.ts";

const folder = temporaryFolder();
const write = (name, content) => {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
};
const TOKEN = write("token", "jwt");
const EXPIRATION = "2999-01-01T00:00:00Z";

const asked = [];
/** The id of the keys that this service gives out records the way to them, as in `pod>first>second`. */
const amazon = createServer(async (request, response) => {
  const [body, { headers, url }] = [await text(request), request];
  asked.push(url);
  if (/^\/federation\/credentials\?.*role_name=tester/.test(url)) {
    const keys = { accessKeyId: headers["x-amz-sso_bearer_token"], secretAccessKey: "s", sessionToken: "t" };
    return response.end(JSON.stringify({ roleCredentials: { ...keys, expiration: Date.parse(EXPIRATION) } }));
  }
  if (url === "/v1/credentials") {
    const keys = { AccessKeyId: "pod", SecretAccessKey: "s", Token: "t", Expiration: EXPIRATION };
    return headers.authorization === "jwt" ? response.end(JSON.stringify(keys)) : response.writeHead(401).end();
  }
  const form = new URLSearchParams(body);
  const id = form.get("WebIdentityToken") ?? idIn(headers);
  const way = [id, form.get("RoleArn"), form.get("ExternalId")].filter(Boolean).join(">");
  return response.end(stsReply(form.get("Action"), way));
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
sso_start_url = work
sso_region = us-east-1
sso_account_id = 1
sso_role_name = tester
[profile mfa]
role_arn = a
source_profile = keys
mfa_serial = 1
[profile behind-machine]
role_arn = b
source_profile = machine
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
const WEB = { AWS_ROLE_ARN: "own", AWS_WEB_IDENTITY_TOKEN_FILE: TOKEN };
mkdirSync(join(HOME, ".aws/sso/cache"), { recursive: true });
writeFileSync(
  join(HOME, `.aws/sso/cache/${hash("sha1", "work")}.json`),
  JSON.stringify({ accessToken: "login", expiresAt: EXPIRATION }),
);
const profile = (name) => ({ AWS_PROFILE: name, AWS_REGION: "eu-west-1" });
const aws = (env, role) => identityAt(origin, { ...FILES, ...env }, role);

for (const [name, [env, role, way]] of Object.entries({
  "EKS Pod Identity": [POD, null, "pod"],
  "EKS Pod Identity and a second role": [POD, "second", "pod>second"],
  "a profile with keys": [profile("keys"), null, "own"],
  "a chain of profiles": [profile("chained"), null, "own>first>second>word"],
  "a profile that begins with the pod's identity": [{ ...POD, ...profile("of-pod") }, null, "pod>first"],
  "a profile with a web identity": [profile("web"), "second", "jwt>first>second"],
  "a profile with SSO": [profile("sso"), null, "login"],
  "the web identity before a profile": [{ ...WEB, ...profile("keys") }, null, "jwt>own"],
  "keys in variables before all else": [
    { ...WEB, ...POD, ...profile("keys"), AWS_ACCESS_KEY_ID: "variable", AWS_SECRET_ACCESS_KEY: "s" },
    null,
    "variable",
  ],
})) {
  it(`signs with ${name}`, async () => {
    const headers = await aws(env, role).headers(new Uint8Array());
    assert.equal(idIn(headers), way);
    assert.match(headers.authorization, /eu-west-1\/aps/);
  });
}

it("does not start without any source of credentials", () => {
  const env = { HOME: temporaryFolder(), AWS_REGION: "eu-west-1" };
  assert.throws(() => identityAt(origin, env), { code: "CONFIG_INVALID", message: /found no credentials/ });
});

it("asks nobody, least of all for the machine's role, if it cannot use the credentials", async () => {
  asked.length = 0;
  for (const [env, message] of [
    [{}, /default/],
    [{ ...POD, ...profile("missing") }, /missing/],
    [profile("loop"), /cycle/],
    [profile("mfa"), /multi-factor/],
    [profile("machine"), /profile machine uses the machine's instance role/],
    [profile("behind-machine"), /profile machine uses the machine's instance role/],
    [{ AWS_CONTAINER_CREDENTIALS_FULL_URI: "http://elsewhere.invalid/" }, /URL not accepted/],
  ])
    await assert.rejects(aws(env).headers(new Uint8Array()), { message });
  assert.deepEqual(asked, []);
});

it("asks the token service through the proxy", async (t) => {
  const tunnels = [];
  const proxy = createServer().on("connect", ({ url }, socket) => {
    tunnels.push(url);
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const secure = origin.replace("http", "https");
  const env = { AWS_ENDPOINT_URL_STS: secure, HTTPS_PROXY: `http://127.0.0.1:${proxy.address().port}` };
  for (const [more, role] of [[WEB], [profile("web")], [profile("first")], [profile("keys"), "second"]]) {
    await assert.rejects(aws({ ...env, ...more }, role).headers(new Uint8Array()), /through the proxy/);
    assert.deepEqual(tunnels.splice(0), [new URL(secure).host]);
  }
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
