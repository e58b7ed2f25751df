// Runs k6's command lines as a user does, and judges them by what the target received and by the files that they wrote.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:https";
import { dirname, join } from "node:path";
import { after, it } from "node:test";
import { rootCertificates } from "node:tls";
import { CERTIFICATE, EXPIRED_CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { startTarget } from "../../../engine/support.ts";
import { shell } from "../../../support/cli.ts";
import { itNightly } from "../../../support/nightly.ts";
import { MAIN } from "../../../support/program.ts";
import { until } from "../../../support/until.ts";

const received = [];
const target = await startTarget(({ url, socket }, response) => {
  received.push({ url, from: socket.remoteAddress, atMs: Date.now() });
  response.end(url === "/remote.js" ? `${HEAD} export default () => get("from-url");` : "the-body");
});
after(() => target[Symbol.asyncDispose]());

const HEAD = `import http from "k6/http"; import exec from "k6/execution"; import { sleep } from "k6";
  const get = (path) => http.get("${target.url}/" + path);`;

/** Runs a line in a new folder, in which `k6` stands for `loadswarm k6`. */
async function run(line, script, others = {}) {
  const folder = dirname(scriptFile(`${HEAD}\n${script}`, others));
  received.length = 0;
  const ended = await shell(`k6() { "${process.execPath}" "${MAIN}" k6 "$@"; }; cd "${folder}"; ${line}`);
  const file = (name) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), "utf8") : null);
  return { ...ended, file, urls: received.map(({ url }) => url).sort() };
}

it("runs a script from stdin with its configuration file, secrets, local addresses and logs", async () => {
  const script = `import secrets from "k6/secrets"; import { name } from "./lib.js";
    export const handleSummary = () => ({ "summary.txt": "x" });
    export default async function () {
      const keys = [await secrets.get("db/password"), await secrets.source("other").get("db/password")];
      const { executor } = exec.test.options.scenarios.default;
      get([name, ...keys, executor, __ENV[String.fromCharCode(88)], Object.isFrozen(__ENV)].join("-"));
      for (let i = 0; i < 600; i++) console.log("row " + i);
      console.debug("hidden");
      throw new Error("at last");
    }`;
  const flags =
    "-q --no-summary --console-output rows.txt --log-output file=log.json --log-format json --http-debug=full " +
    "--secret-source file=secrets.txt,default --secret-source mock=name=other,db/password=second " +
    "--local-ips 127.0.0.7-127.0.0.8 --features freeze-env --workers 1";
  const { code, stdout, urls, file } = await run(`X=computed K6_CONFIG=c.json k6 run ${flags} - <test.js`, script, {
    "lib.js": 'export const name = "lib";',
    "c.json": '{ "scenarios": { "default": { "executor": "per-vu-iterations", "vus": 2 } } }',
    "secrets.txt": "db/password=first\r\n",
  });
  assert.deepEqual([code, stdout, file("summary.txt")], [0, "", null]);
  assert.deepEqual(urls, Array(2).fill("/lib-first-second-per-vu-iterations-computed-true"));
  assert.deepEqual(received.map(({ from }) => from).sort(), ["127.0.0.7", "127.0.0.8"]);
  const linesOf = (name) => file(name).trimEnd().split("\n").map(JSON.parse);
  assert.equal(linesOf("rows.txt").length, 1200);
  const sources = [...new Set(linesOf("log.json").map(({ source }) => source))];
  assert.deepEqual(sources, ["http-debug", "stacktrace"]);
  assert.match(file("log.json"), /Request:\\nGET \/lib-[^]*Response:\\nHTTP\/1.1 200 OK[^]*the-body/);
  assert.doesNotMatch(file("log.json"), /first|second/);
});

it("packs an archive that runs without its sources, and writes the web dashboard's report", async () => {
  const script = `import { name } from "package"; const data = open("data.txt");
    export default () => get([name, data, __ENV.A].join("-"));`;
  const dashboard = "K6_WEB_DASHBOARD=true K6_WEB_DASHBOARD_PORT=0 K6_WEB_DASHBOARD_EXPORT=report.html";
  const line = `k6 archive -i 2 -e A=kept -O - test.js >a && rm -r test.js data.txt node_modules && cat a | ${dashboard} k6 run -`;
  const { code, stderr, urls, file } = await run(line, script, {
    "data.txt": "data",
    "node_modules/package/package.json": '{ "main": "lib/main.js" }',
    "node_modules/package/lib/main.js": 'export const name = "package";',
  });
  assert.deepEqual([code, urls], [0, ["/package-data-kept", "/package-data-kept"]], stderr);
  assert.match(stderr, /^console: http:\/\/127.0.0.1:\d+\/$/m);
  assert.match(file("report.html"), /^<!doctype html>/i);
});

it("runs a script from a URL, and gives its summary the forms that the flags ask for", async () => {
  const flags = "--summary-trend-stats 'count,p(99.5)' --summary-time-unit s --new-machine-readable-summary";
  const { urls, stdout, file } = await run(`k6 run ${flags} --summary-export s.json ${target.url}/remote.js`, "");
  assert.deepEqual(urls, ["/from-url", "/remote.js"]);
  assert.match(stdout, /http_req_duration\.*: count=1 p\(99\.5\)=\d+\.\d\ds$/m);
  const { version, results, config } = JSON.parse(file("s.json"));
  assert.match(config.script, /export/);
  assert.ok(!results.metrics.some(({ name }) => name === "http_req_waiting"));
  const failed = results.metrics.find(({ name }) => name === "http_req_failed");
  assert.deepEqual([version, failed.values], ["1.0.0", { matches: 0, rate: 0, total: 1 }]);
});

itNightly("keeps the last VU of a ramp to 0 until the ramp ends", async () => {
  const script = "export default () => { get(exec.scenario.progress); sleep(0.05); }";
  const { urls } = await run("k6 run -s 4s:0 test.js", script);
  assert.ok(Math.max(...urls.map((url) => Number(url.slice(1)))) > 0.55, String(urls));
});

itNightly("holds several agents and threads to --rps, and exits with 99 if a threshold aborts the test", async () => {
  const script = `export const options = { thresholds: { http_reqs: [{ threshold: "count<60", abortOnFail: true }] } };
    export default () => get(exec.scenario.startTime);`;
  const { code, stderr } = await run("k6 run --rps 20 -u 3 -d 1m --agents 2 --workers 2 test.js", script);
  assert.equal(code, 99, stderr);
  // The target may read the first request late, so the time counts from the scenario's start.
  const seconds = (received.at(-1).atMs - Number(received[0].url.slice(1))) / 1000;
  // Each of the three VUs may send its first request at once. The half second allows for the agents' clocks.
  assert.ok(received.length >= 60 && received.length <= 3 + 20 * (seconds + 0.5), `${received.length} in ${seconds} s`);
});

it("gives each server the first client certificate of an authority that it names, as k6 does", async () => {
  const asking = { cert: CERTIFICATE, key: KEY, requestCert: true, rejectUnauthorized: false };
  const kinds = [
    { ca: EXPIRED_CERTIFICATE, maxVersion: "TLSv1.2" },
    { ca: EXPIRED_CERTIFICATE, ciphers: "TLS_CHACHA20_POLY1305_SHA256" },
    { ca: [EXPIRED_CERTIFICATE, CERTIFICATE] },
    { ca: rootCertificates[0] },
    {},
  ];
  const servers = kinds.map((kind) =>
    createServer({ ...asking, ...kind }, ({ socket }, response) =>
      response.end(socket.getPeerCertificate().subject?.CN ?? "none"),
    ),
  );
  await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
  after(() => servers.forEach((server) => server.close()));
  const options = {
    tlsAuth: [CERTIFICATE, EXPIRED_CERTIFICATE].map((cert) => ({ cert, key: KEY })),
    iterations: 2,
    noConnectionReuse: true,
  };
  const script = `export const options = ${JSON.stringify(options)};
    export default () => get([${servers.map((server) => server.address().port)}].map((port) => http.get("https://127.0.0.1:" + port).body));`;
  const { urls, stderr } = await run("k6 run --insecure-skip-tls-verify test.js", script);
  assert.deepEqual(urls, Array(2).fill("/expired,expired,localhost,none,localhost"), stderr);
});

it("gives a threshold without expressions its row, and compares a trend without samples with 0", async () => {
  const script = `export const options = { thresholds: { "http_reqs{step:pay}": [], "http_req_duration{step:no}": [], "http_req_duration{a:b}": ["max>0"] } };
    export default () => { get("cart"); http.get("${target.url}/pay", { tags: { step: "pay" } }); };`;
  const { code, file } = await run("k6 run --summary-export s.json test.js", script);
  const { metrics } = JSON.parse(file("s.json"));
  assert.deepEqual([code, metrics["http_reqs{step:pay}"].count, metrics["http_req_duration{step:no}"].max], [99, 1, 0]);
});

it("follows the options for TLS and for blocked hosts", async () => {
  const server = createServer({ cert: CERTIFICATE, key: KEY, requestCert: true, rejectUnauthorized: false });
  server.on("request", ({ socket }, response) =>
    response.end(
      [socket.getProtocol(), socket.getCipher().standardName, socket.getPeerCertificate().subject.CN].join(),
    ),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  after(() => server.close());
  const suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  const options = {
    tlsVersion: "tls1.2",
    tlsCipherSuites: ["TLS_RSA_WITH_RC4_128_SHA", suite],
    tlsAuth: [CERTIFICATE, EXPIRED_CERTIFICATE].map((cert, i) => ({ cert, key: KEY, domains: [`*.${i}.test`] })),
    hosts: { "a.0.test": "127.0.0.1", "a.1.test": "127.0.0.1", "a.2.test": "127.0.0.1" },
  };
  const script = `export const options = ${JSON.stringify(options)};
    export default () => {
      for (const host of ["a.0.test", "a.1.test", "a.2.test", "127.0.0.9"]) {
        const { body, error_code } = http.get("https://" + host + ":${server.address().port}");
        get(body ?? error_code);
      }
    }`;
  const flags = "--insecure-skip-tls-verify --block-hostnames '*.2.test' --blacklist-ip 127.0.0.9/32";
  const { urls } = await run(`k6 run ${flags} test.js`, script);
  assert.deepEqual(urls, ["/1110", "/1111", ...Array(2).fill(`/TLSv1.2,${suite},localhost`)]);
});

it("runs on a swarm with --to, and exits with 105 when it is interrupted", async () => {
  const flags = "--listen 127.0.0.1:0 --api 127.0.0.1:0 --allow-scripts --workers 1 --history-runs 0 --json";
  const agent = spawn(process.execPath, [MAIN, "agent", ...flags.split(" "), "--name", "far"]);
  after(() => agent.kill("SIGKILL"));
  const { api } = JSON.parse(String((await once(agent.stdout, "data"))[0]));
  const script = 'export default () => { get("far"); console.log("sent"); sleep(0.05); }';
  const line = `K6_WEB_DASHBOARD=true k6 run --to ${api} -u 2 --summary-export s.json test.js`;
  const { code, stderr, urls, file } = await run(line, script);
  assert.deepEqual([code, urls, JSON.parse(file("s.json")).metrics.http_reqs.count], [0, ["/far", "/far"], 2], stderr);
  assert.match(stderr, /dashboard is not served here[^]*level=info msg=sent source=console agent=far/);
  received.length = 0;
  const test = scriptFile(`${HEAD}\n${script}`);
  const client = spawn(process.execPath, [MAIN, "k6", "run", "--to", api, "-d", "5m", test], { stdio: "ignore" });
  await until("the run sends", () => received.length > 0);
  client.kill("SIGINT");
  assert.deepEqual(await once(client, "exit"), [105, null]);
});

it("leaves the rest of aborted iterations out of dropped_iterations, and keeps them in the ledger", async () => {
  const scriptOf = (body) => `export const options = {
      iterations: 1000,
      thresholds: { dropped_iterations: ["count==0"], http_reqs: [{ threshold: "count<3", abortOnFail: true }] },
    };
    export default function () { exec.vu.metrics.tags.kind = "own"; get("load"); ${body}; }`;
  for (const [body, expected] of [
    ["sleep(0.2)", 99],
    ["if (__ITER === 1) exec.test.abort()", 108],
  ]) {
    const line = "k6 run -o json=samples.json --summary-export export.json test.js";
    const { code, stdout, urls, file } = await run(line, scriptOf(body));
    assert.equal(code, expected);
    assert.deepEqual(JSON.parse(file("export.json")).metrics.dropped_iterations.thresholds, { "count==0": false });
    assert.ok(stdout.includes(`scheduled 1000 = started ${urls.length} + dropped ${1000 - urls.length} `), stdout);
    assert.doesNotMatch(stdout, /dropped_iterations\.+: [1-9]/);
    assert.doesNotMatch(file("samples.json"), /"metric":"dropped_iterations"/);
    assert.match(file("samples.json"), /"metric":"iterations".*"kind":"own"/);
  }
});

it("prints what handleSummary returns without spelling out its colours", async () => {
  const script = `export default () => {}; export const handleSummary = () => ({ stdout: "\\x1b[32mgreen\\x1b[0m\\x1b[2J" });`;
  const { stdout } = await run("k6 run -q test.js", script);
  assert.ok(stdout.includes("green\\u001b[2J") && !stdout.includes("[32m"), stdout);
});
