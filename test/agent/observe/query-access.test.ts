// Tests the credentials of queries against a store and token services on loopback.
// Process: its own, because it sets the variables that Amazon's SDK reads.

import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, it } from "node:test";
import { checkRemoteWrite, REMOTE_WRITE_DEFAULTS } from "../../../node/agent/config/remote-write-config.ts";
import { PrometheusClient } from "../../../node/agent/observe/queries.ts";
import { routeOf } from "../../../node/agent/observe/query-access.ts";
import { SecretsDirectory } from "../../../node/agent/runs/secrets.ts";
import { networkOf } from "../../../node/net/network.ts";
import { HOME, identityAt, stsReply } from "../../outputs/remote-write/amazon.ts";

after(() => rmSync(HOME, { recursive: true }));
const write = (name: string, content: string) => writeFileSync(join(HOME, name), content);
write("federated", "eyJhbGciOiJSUzI1NiJ9.service.account");

const ONE = JSON.stringify({ status: "success", data: { resultType: "scalar", result: [1, "1"] } });
const ARN = "arn:aws:iam::1:role/reader";

/** `respond` returns the body of a success, or a status, whose body then repeats the request. */
async function serve(t, respond) {
  const requests = [];
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const seen = { method, url, headers, form: Object.fromEntries(new URLSearchParams(await text(request))) };
    requests.push(seen);
    const reply = respond(seen, response);
    if (typeof reply === "string") return response.end(reply);
    return response.writeHead(reply).end(`${Object.values(headers)} ${Object.values(seen.form)}`);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${server.address().port}`, requests };
}

/** Returns a function that gives the values of the queries. */
function asker(t, prometheus, access = {}) {
  const secrets = new SecretsDirectory(HOME, [join(HOME, "own")]);
  const usual = { guard: { loopbackOnly: true }, remoteWrite: null, env: {} };
  const client = new PrometheusClient(prometheus, { ...usual, readSecrets: (names) => secrets.read(names), ...access });
  t.after(() => client.close());
  return async (queries = { a: "1" }) => (await client.ask(queries, 0, t.signal)).map(([, value]) => value);
}

function pushingTo(url: string, auth: string, env, role = null) {
  const unset = { user: null, passwordFile: null, tokenFile: null, caFile: null, certFile: null, keyFile: null };
  const config = { ...REMOTE_WRITE_DEFAULTS, ...unset, headers: [], insecure: false, url: `${url}/write`, auth, role };
  return { env, remoteWrite: checkRemoteWrite(config, env) };
}

const azureAt = (url: string) => ({
  AZURE_CLIENT_ID: "c",
  AZURE_TENANT_ID: "x",
  AZURE_FEDERATED_TOKEN_FILE: join(HOME, "federated"),
  AZURE_AUTHORITY_HOST: url,
});

async function entra(t) {
  const service = await serve(t, () =>
    JSON.stringify({ access_token: `token-number-${service.requests.length}`, expires_in: 3600 }),
  );
  return { ...service, env: azureAt(service.url) };
}

it("each query has the headers and the secrets as their files have them now, and no error shows them", async (t) => {
  const store = await serve(t, ({ headers }) => (headers.authorization === "Bearer second-token" ? ONE : 401));
  const headers = { "x-scope-orgid": "shop", "x-more": "a {{ secret.more }}", "x-api-key": "written-4711-key" };
  const ask = asker(t, { url: store.url, login: "{{ secret.token }}", headers });
  write("token", "first-token\n");
  write("more", "other-secret");
  assert.match((await ask())[0], /status 401: .*,shop,a \*\*\*,\*\*\*,Bearer \*\*\*/);
  write("token", "second-token\n");
  assert.deepEqual(await ask(), [1]);
  assert.equal(store.requests[1].headers["x-more"], "a other-secret");
});

it("nothing is sent with a secret that is missing, has two lines, or is the agent's own", async (t) => {
  const store = await serve(t, () => ONE);
  write("lines", "hunter2\r\nhost: a.test");
  write("own", "hunter2");
  for (const [name, reason] of [
    ["missing", /cannot read the secret "missing"/],
    ["lines", /the header x-key cannot hold/],
    ["own", /the agent's own credentials/],
  ]) {
    const [answer] = await asker(t, { url: store.url, headers: { "x-key": `{{ secret.${name} }}` } })();
    assert.match(answer, reason);
    assert.doesNotMatch(answer, /hunter2/);
  }
  assert.equal(store.requests.length, 0);
});

it("Azure's queries share one token for their own scope, which is replaced once it is refused", async (t) => {
  const tokens = await entra(t);
  let valid = "Bearer token-number-1";
  const store = await serve(t, ({ headers }) => (headers.authorization === valid ? ONE : 401));
  const ask = asker(t, { url: store.url, auth: "azure" }, pushingTo(store.url, "azure", tokens.env));
  assert.deepEqual([await ask({ a: "1", b: "1" }), await ask()], [[1, 1], [1]]);
  assert.deepEqual(
    tokens.requests.map(({ form }) => form.scope),
    ["https://prometheus.monitor.azure.com/.default"],
  );
  valid = "Bearer token-number-2";
  assert.match((await ask())[0], /Bearer \*\*\*.*Monitoring Data Reader/);
  assert.deepEqual(await ask(), [1]);
});

it("the error of a token service does not show the service account's token", async (t) => {
  const { url } = await serve(t, () => 400);
  const [answer] = await asker(t, { url, auth: "azure" }, pushingTo(url, "azure", azureAt(url)))();
  assert.match(answer, /gave no credentials \(400 .*\*\*\*.*federated credential/);
  assert.doesNotMatch(answer, /eyJ/);
});

/** Computes the signature of a received GET by Amazon's manual, without the library that the agent uses. */
function signatureOf({ url, headers }, secret: string): string {
  const [, scope, signed] = /Credential=\w+\/(\S+), SignedHeaders=(\S+),/.exec(headers.authorization);
  const sha = (content: string) => createHash("sha256").update(content).digest("hex");
  const hmac = (key, content) => createHmac("sha256", key).update(content).digest();
  const [path, search] = url.split("?");
  const escaped = (part: string) =>
    encodeURIComponent(decodeURIComponent(part)).replace(
      /[!'()*]/g,
      (one) => `%${Buffer.from(one).toHex().toUpperCase()}`,
    );
  const fields = search.split("&").map((field) => field.split("=").map(escaped).join("="));
  const lines = signed.split(";").map((name) => `${name}:${headers[name]}`);
  const request = ["GET", path, fields.sort().join("&"), ...lines, "", signed, sha("")].join("\n");
  const key = scope.split("/").reduce(hmac, `AWS4${secret}`);
  return hmac(key, ["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, sha(request)].join("\n")).toHex();
}

it("Amazon's queries are signed as the role of the pushes, and no error shows the session's token", async (t) => {
  const sts = await serve(t, () => stsReply("AssumeRole", "assumed").replace(">t<", ">session-of-the-role<"));
  let isRefused = false;
  const store = await serve(t, (request) =>
    !isRefused && request.headers.authorization.endsWith(`Signature=${signatureOf(request, "s")}`) ? ONE : 403,
  );
  identityAt(sts.url, { AWS_REGION: "eu-west-1", AWS_ACCESS_KEY_ID: "first", AWS_SECRET_ACCESS_KEY: "key" });
  const prometheus = { url: `${store.url}/workspaces/ws-1`, auth: "sigv4", headers: { "x-amz-date": "0" } };
  const ask = asker(t, prometheus, pushingTo(store.url, "sigv4", process.env, ARN));
  assert.deepEqual(await ask({ a: `sum(rate(a{b=~"ü|c.*", d!='e&f'}[1m])) * 2 + 1 % 3` }), [1]);
  assert.equal(sts.requests[0].form.RoleArn, ARN);
  assert.match(store.requests[0].headers.authorization, /Credential=assumed\/\d+\/eu-west-1\/aps\//);
  isRefused = true;
  const [answer] = await ask();
  assert.match(answer, /status 403.*aps:QueryMetrics/);
  assert.doesNotMatch(answer, /session-of/);
});

it("a target that the allow-list has does not get the identity, nor a server that gets pushes without it", async (t) => {
  const [tokens, store, target] = [await entra(t), await serve(t, () => ONE), await serve(t, () => ONE)];
  for (const access of [
    { env: tokens.env },
    pushingTo(store.url, "azure", tokens.env),
    pushingTo(target.url, null, tokens.env),
  ])
    assert.match((await asker(t, { url: target.url, auth: "azure" }, access)())[0], /identity may not go to/);
  assert.deepEqual([tokens.requests, target.requests], [[], []]);
});

it("neither the plan's proxy and hosts nor a redirect lead the identity elsewhere", async (t) => {
  const [tokens, other] = [await entra(t), await serve(t, () => ONE)];
  const store = await serve(t, ({ url }, response) => {
    response.setHeader("location", other.url + url);
    return url.includes("away") ? 307 : ONE;
  });
  for (const settings of [{ proxy: other.url }, { hosts: { [new URL(store.url).host]: new URL(other.url).host } }]) {
    const network = networkOf(settings, { files: {}, secrets: {} });
    const access = { ...pushingTo(store.url, "azure", tokens.env), network };
    const [value, redirected] = await asker(t, { url: store.url, auth: "azure" }, access)({ a: "1", b: "away" });
    assert.deepEqual([value, typeof redirected, other.requests.length], [1, "string", 0]);
    // Without the identity, the same settings do lead there.
    assert.deepEqual(await asker(t, { url: store.url }, access)(), [1]);
    assert.equal(other.requests.splice(0).length, 1);
  }
});

it("the allow-list applies to a query with the identity", async (t) => {
  const [tokens, store] = [await entra(t), await serve(t, () => ONE)];
  const access = { ...pushingTo(store.url, "azure", tokens.env), guard: { allow: ["127.0.0.2"] } };
  assert.match((await asker(t, { url: store.url, auth: "azure" }, access)())[0], /--allow-target/);
  assert.equal(store.requests.length, 0);
});

// Choosing a route opens no connection.
it("only the clouds' own query endpoints get an identity without pushes, through the agent's proxy", () => {
  const env = { ...azureAt("http://127.0.0.1:9"), AWS_SECRET_ACCESS_KEY: "s", HTTPS_PROXY: "http://proxy.test:3128" };
  const route = (auth, url) => routeOf({ url, auth }, { guard: { allow: ["a.test"] }, remoteWrite: null, env });
  for (const [auth, url] of [
    ["azure", "https://shop-a1b2.westeurope.prometheus.monitor.azure.com"],
    ["sigv4", "https://aps-workspaces.eu-west-1.amazonaws.com/workspaces/ws-1"],
    ["sigv4", "https://aps-workspaces-fips.us-gov-west-1.api.aws"],
    ["sigv4", "https://vpce-0a1-b2.aps-workspaces.eu-west-1.vpce.amazonaws.com"],
  ]) {
    const { guard, network } = route(auth, url);
    assert.deepEqual([guard.allow, network.proxy.host], [["a.test", "proxy.test"], "proxy.test"]);
  }
  for (const [auth, url] of [
    ["azure", "http://a.westeurope.prometheus.monitor.azure.com"],
    ["azure", "https://a.prometheus.monitor.azure.com.a.test"],
    ["azure", "https://a.test/a.prometheus.monitor.azure.com"],
    ["azure", "https://aps-workspaces.eu-west-1.amazonaws.com"],
    ["sigv4", "https://aps-workspaces.s3.amazonaws.com"],
    ["sigv4", "https://aps-workspaces.s3-eu-west-1.amazonaws.com"],
    ["sigv4", "https://aps-workspaces.eu-west-1.elb.amazonaws.com"],
  ])
    assert.throws(() => route(auth, url), /identity may not go to/, url);
});
