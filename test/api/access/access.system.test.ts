// Tests the API of an agent process that has tokens: who is let in, over what, and what the audit log says.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { checkConfig } from "../../../node/agent/config/config.ts";
import { keepRenewing, readCertificate } from "../../../node/api/access/certificate.ts";
import { startAgent } from "../../../node/api/start.ts";
import { configOf } from "../../agent/support.ts";
import "../../../node/tools/table.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";
import { until } from "../../support/until.ts";

const FULL = "f".repeat(32);
const VIEWER = "v".repeat(32);
const TOKENS = `ci ${FULL}\nviewer ${VIEWER} read-only\nweak short\n`;
const INGRESS = "loadswarm.test";
const PLAN = `name: waits
target: http://127.0.0.1:9
start: { minAgents: 2 }
scenarios: { s: { executor: constant-vus, vus: 1, duration: 10s, flow: [{ get: / }] } }
`;

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
function fileOf(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

async function send(url: string, method: string, headers = {}, body = "") {
  const options = { method, headers, ca: CERTIFICATE, servername: "localhost", agent: false };
  const sent = (url.startsWith("https") ? httpsRequest : httpRequest)(url, options).end(body);
  const [response] = await once(sent, "response");
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

describe("an agent with tokens behind an ingress", () => {
  let child: ChildProcess;
  let api: string;
  let log = "";
  let routes: [method: string, url: string][];
  const audited = () =>
    log
      .split("\n")
      .filter((line) => line.includes('"audit":true'))
      .map((line) => JSON.parse(line));

  before(async () => {
    const flags = ["--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--workers", "1", "--log-level", "error"];
    const access = ["--api-token-file", fileOf("tokens", TOKENS), "--api-host", INGRESS];
    child = spawn(process.execPath, [MAIN, "agent", "--json", "--history-runs", "0", ...flags, ...access]);
    child.stderr!.on("data", (chunk) => (log += chunk));
    api = JSON.parse(String((await once(child.stdout!, "data"))[0])).api;
    const document = JSON.parse((await send(`${api}/api/v1/openapi.json`, "GET", bearer(VIEWER))).body);
    assert.deepEqual(document.security, [{ token: [] }]);
    routes = Object.entries(document.paths).flatMap(([path, item]) =>
      Object.keys(item).map((method) => [method.toUpperCase(), api + path.replace(/\{\w+\}/, "a".repeat(64))]),
    );
    assert.ok(routes.length > 20);
  });
  after(() => child.kill("SIGKILL"));

  it("refuses a missing token on every route of its OpenAPI document, and on unknown ones", async () => {
    for (const [method, url] of [...routes, ["GET", `${api}/nothing`], ["HEAD", `${api}/`]]) {
      const { status, headers } = await send(url, method);
      assert.equal(status, 401, `${method} ${url}`);
      assert.match(headers["www-authenticate"], /Bearer .*Basic /);
    }
  });

  it("refuses a read-only token on every changing route and for plans, samples, messages, exchanges and the result of setup, and on no other", async () => {
    for (const [method, url] of routes.filter(([, url]) => !url.endsWith("/events"))) {
      const { status } = await send(url, method, bearer(VIEWER));
      assert.notEqual(status, 401);
      assert.equal(
        status === 403,
        method !== "GET" || /\/(setup|plan|samples|messages|exchanges)$/.test(url),
        `${method} ${url}`,
      );
    }
  });

  it("logs publish, scale, stop and refusals with the token's name, whatever the log level", async () => {
    const headers = { ...bearer(FULL), host: INGRESS, "x-forwarded-for": "192.0.2.1" };
    const { run } = JSON.parse((await send(`${api}/api/v1/runs`, "POST", headers, PLAN)).body);
    await send(`${api}/api/v1/runs/${run}`, "PATCH", headers, '{"vus": 2}');
    await send(`${api}/api/v1/runs?token=${FULL}`, "POST", headers, "name: broken\n");
    await send(`${api}/api/v1/runs/${run}/stop`, "POST", headers);
    const own = () => audited().filter(({ token }) => token === "ci");
    await until("the lines are logged", () => own().length === 4);
    assert.deepEqual(
      own().map(({ action, status, run, stopped, factor, forwardedFor }) => [
        action,
        status,
        run ?? stopped,
        factor,
        forwardedFor,
      ]),
      [
        ["publish", 201, run, undefined, "192.0.2.1"],
        ["scale", 200, run, 2, "192.0.2.1"],
        ["publish", 422, undefined, undefined, "192.0.2.1"],
        ["stop", 200, [run], undefined, "192.0.2.1"],
      ],
    );
    assert.ok(audited().some(({ token, action, status }) => token === "viewer" && action === "stop" && status === 403));
    assert.ok(audited().some(({ token, status }) => token === null && status === 401));
    assert.ok(!log.includes(FULL) && !log.includes(VIEWER));
  });

  it("shows its pages to a browser that has the token as its password, and obeys no other site's page", async () => {
    const browser = { authorization: `Basic ${btoa(`anyone:${FULL}`)}`, host: INGRESS, accept: "text/html" };
    const page = await send(`${api}/`, "GET", { ...browser, "sec-fetch-site": "none" });
    assert.match(page.body, /<h1>loadswarm/);
    const stop = (origin: string) => send(`${api}/api/v1/stop`, "POST", { ...browser, origin });
    assert.equal((await stop(`https://${INGRESS}`)).status, 200);
    assert.equal((await stop("https://other.test")).status, 403);
  });

  it("refuses a name that is not the ingress's", async () => {
    assert.equal((await send(`${api}/`, "GET", { ...bearer(FULL), host: "other.test" })).status, 403);
  });

  it("limits wrong tokens, and then still admits a token that cannot be guessed", async () => {
    const statusOf = async (token: string) => (await send(`${api}/livez`, "GET", bearer(token))).status;
    for (let i = 0; i < 60; i++) assert.equal(await statusOf("short"), 200);
    const ofGuesses = new Set();
    // The limit recovers within moments, so the short token comes among the guesses.
    await until("the short token is refused", async () => {
      const guess = async (_, i) => {
        ofGuesses.add(await statusOf(`guess${i}`));
        return statusOf("short");
      };
      return (await Promise.all(Array.from({ length: 120 }, guess))).includes(429) && ofGuesses.size > 1;
    });
    assert.deepEqual(ofGuesses, new Set([401, 429]));
    assert.equal(await statusOf(FULL), 200);
  });

  it("takes a new token and refuses a removed one as soon as the file changes", async () => {
    fileOf("tokens", `new ${"n".repeat(32)}\n`);
    assert.equal((await send(`${api}/livez`, "GET", bearer("n".repeat(32)))).status, 200);
    assert.notEqual((await send(`${api}/livez`, "GET", bearer(FULL))).status, 200);
  });
});

describe("an agent with a certificate", () => {
  const tls = () => ({ apiCert: fileOf("cert.pem", CERTIFICATE), apiKey: fileOf("key.pem", KEY) });

  it("serves TLS under any name, and leaves its probes open on their own port", async (t) => {
    const served = await startAgent(configOf({ ...tls(), apiTokenFile: fileOf("t", TOKENS), health: "127.0.0.1:0" }));
    t.after(() => served.leave());
    assert.match(served.apiUrl, /^https:/);
    assert.equal((await send(`${served.apiUrl}/`, "GET", { ...bearer(FULL), host: "any.test" })).status, 200);
    assert.equal((await send(`${served.apiUrl}/`, "GET")).status, 401);
    assert.equal((await send(`${served.healthUrl}/readyz`, "GET")).status, 200);
  });

  it("takes a renewed certificate, and keeps the old one while the files are unusable", async () => {
    const { apiCert: certFile, apiKey: keyFile } = tls();
    const [taken, warnings] = [[], []];
    const server = Object.assign(new EventEmitter(), { setSecureContext: ({ cert }) => taken.push(cert) });
    const log = { info() {}, warn: (line) => warnings.push(line) };
    keepRenewing(server, { certFile, keyFile }, await readCertificate({ certFile, keyFile }), log, 10);
    fileOf("cert.pem", "half written");
    await until("the files are read", () => warnings.length > 0);
    fileOf("cert.pem", `${CERTIFICATE}\n${CERTIFICATE}`);
    await until("the certificate is taken", () => taken.length > 0);
    server.emit("close");
    assert.deepEqual(taken, [`${CERTIFICATE}\n${CERTIFICATE}`]);
  });

  it("does not start with files that are no certificate and key", async () => {
    const { apiCert, apiKey } = tls();
    await assert.rejects(startAgent(configOf({ apiCert: apiKey, apiKey: apiCert })), /cannot be used/);
    await assert.rejects(startAgent(configOf({ apiCert, apiKey: `${apiKey}.gone` })), /--api-key .* no such file/);
  });
});

it("the API goes beyond loopback only with tokens, and with TLS or a named ingress", () => {
  const check = (more: object) => () => checkConfig(configOf({ api: "0.0.0.0:7480", ...more }));
  assert.throws(check({ apiCert: "c", apiKey: "k" }), /loopback only/);
  assert.throws(check({ apiHosts: [INGRESS] }), /needs tokens/);
  assert.throws(check({ apiTokenFile: "t" }), /unencrypted/);
  assert.throws(check({ apiTokenFile: "t", apiCert: "c" }), /go together/);
  assert.throws(check({ apiTokenFile: "t", apiHosts: [`https://${INGRESS}`] }), /not a host name/);
  assert.doesNotThrow(check({ apiTokenFile: "t", apiHosts: [INGRESS] }));
  assert.doesNotThrow(check({ apiTokenFile: "t", apiCert: "c", apiKey: "k" }));
});
