// Tests that `loadswarm run` says why requests failed and what to do, judged by what real targets saw and sent.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { Receiver } from "../../outputs/remote-write/receiver.ts";
import { loadswarm, shell, temporaryFolder } from "../../support/cli.ts";
import { COMMAND } from "../../support/program.ts";
import { unwrapped } from "../../support/unwrapped.ts";

const folder = temporaryFolder();
const BODY = "<h1>pool exhausted</h1>\u001b[2J";

const seen = new Map();
function respond(request, response) {
  seen.set(request.url, (seen.get(request.url) ?? 0) + 1);
  const isBusy = request.url === "/pay" || request.url === "/item/4321";
  response.writeHead(isBusy ? 503 : 200).end(isBusy ? BODY : '{"total":41.5}');
}
const [plain, secure] = [createServer(respond), createTlsServer({ key: KEY, cert: CERTIFICATE }, respond)];
const urlOf = (server) => `http${server === secure ? "s" : ""}://127.0.0.1:${server.address().port}`;

before(() => Promise.all([plain, secure].map((server) => once(server.listen(0, "127.0.0.1"), "listening"))));
after(() => [plain, secure].forEach((server) => server.close()));

function planFile(name, target, iterations, flow, more = {}) {
  const file = join(folder, `${name}.plan.json`);
  const scenarios = { main: { executor: "shared-iterations", vus: 1, iterations, flow } };
  writeFileSync(file, JSON.stringify({ name, target: urlOf(target), scenarios, ...more }));
  return file;
}

/** Runs a command with all outputs, and checks the width of the text summary. */
async function outputsOf(name, ...args) {
  const files = ["json", "html", "junit"].map((format) => [`--${format}`, join(folder, `${name}.${format}`)]);
  const { code, stdout, stderr } = await loadswarm(...args, ...files.flat(), "--summary-mode", "full");
  assert.ok(code === 0 || code === 99, stderr);
  const text = stdout.slice(stdout.indexOf("\n  run "));
  // The last line repeats the verdict, which is never wrapped.
  for (const line of text.trimEnd().split("\n").slice(0, -1)) assert.ok(line.length <= 100, line);
  const [json, page, xml] = files.map(([, file]) => readFileSync(file, "utf8"));
  return { code, text, json, summary: JSON.parse(json), readable: [unwrapped(text), page, xml], file: files[0][1] };
}

it("an untrusted certificate is named, and following the hint makes the request arrive", async () => {
  const plan = planFile("tls", secure, 1, [{ get: "/secure" }]);
  const { readable } = await outputsOf("tls", "run", plan, "--workers", "1");
  for (const output of readable) assert.match(output, /self-signed certificate[^]*NODE_EXTRA_CA_CERTS=FILE/);
  assert.equal(seen.get("/secure"), undefined);
  writeFileSync(join(folder, "ca.pem"), CERTIFICATE);
  const trusted = await shell(`NODE_EXTRA_CA_CERTS=${folder}/ca.pem ${COMMAND} run ${plan}`);
  assert.doesNotMatch(trusted.stdout, /FAILURES/);
  assert.equal(seen.get("/secure"), 1);
});

it("a status, a check and a header are explained, and thresholds and exports select by tag and status", async () => {
  await using receiver = await Receiver.start();
  const flow = [
    { get: "/pay", name: "pay", tags: { area: "checkout" } },
    { get: "/cart", name: "cart", tags: { area: "browse" }, expect: { json: { "$.total": 42 } } },
    { get: "/greet", name: "greet", headers: { "x-user": "{{ user }}" } },
  ];
  const thresholds = {
    "http_req_failed{area:browse}": ["rate==0"],
    "http_req_failed{area:checkout}": ["rate<0.5"],
    "http_reqs{status:503}": ["count<100"],
  };
  const data = { users: { fields: ["user"], rows: [["José"], ["Łukasz"]] } };
  const plan = planFile("shop", plain, 4, flow, { thresholds, data });
  const run = await outputsOf("shop", "run", plan, "--workers", "1", "--remote-write-url", receiver.url);
  assert.deepEqual(
    ["/pay", "/cart", "/greet"].map((path) => seen.get(path)),
    [4, 4, 2],
  );
  const failures = run.summary.failures.map(({ name, status, kind, count }) => [name, status, kind, count]);
  assert.deepEqual(failures.sort(), [
    ["cart", 200, "check", 4],
    ["greet", 0, "other", 2],
    ["pay", 503, "status", 4],
  ]);
  assert.equal(run.summary.failures.find(({ name }) => name === "pay").sample, BODY);
  for (const output of run.readable) {
    assert.match(output, /503 Service Unavailable[^]*pool exhausted[^]*from a proxy/);
    assert.match(output, /actual: 41\.5/);
    assert.match(output, /header x-user has a character[^]*beyond Latin-1/);
    assert.ok(!output.includes("\u001b"));
  }
  assert.match(run.readable[1], /&lt;h1&gt;pool exhausted/);

  const results = run.summary.thresholds.map(({ metric, ok, value }) => [metric, [ok, value]]);
  assert.deepEqual(Object.fromEntries(results), {
    "http_req_failed{area:browse}": [true, 0],
    "http_req_failed{area:checkout}": [false, 1],
    "http_reqs{status:503}": [true, 4],
    checks: [false, 0],
    http_req_failed: [false, 0.5],
  });
  assert.equal(run.code, 99);
  assert.match(run.text, /http_reqs\.+: 12 .*\n +\{ status:503 \}\.+: 4 /);

  const exported = new Map();
  for (const { labels, samples } of receiver.received.flatMap(({ written }) => written.series)) {
    const { __name__: metric, request, status_class, kind, tag_area = "-" } = Object.fromEntries(labels);
    const { value } = samples.at(-1) ?? {};
    if (/^loadswarm_(requests|errors)_total/.test(metric) && value > 0)
      exported.set(`${request} ${status_class ?? kind} ${tag_area}`, value);
  }
  const expected = {
    "pay 5xx checkout": 4,
    "cart 2xx browse": 4,
    "greet 2xx -": 2,
    "greet none -": 2,
    "greet other -": 2,
  };
  assert.deepEqual(Object.fromEntries(exported), expected);

  const bare = await outputsOf("bare", "report", run.file, "--no-samples");
  for (const output of [...bare.readable, bare.json]) {
    assert.doesNotMatch(output, /pool exhausted|actual: |"sample"/);
    assert.match(output, /Service Unavailable/);
  }
});

it("a plan of 5,000 steps sends each once, and its summary is short and shows the one that failed", async () => {
  // Steps without a name would be shown as one endpoint.
  const flow = Array.from({ length: 5000 }, (_, i) => ({
    get: `/item/${i}`,
    name: `/item/${i}`,
    expect: { status: 200 },
  }));
  const run = await outputsOf("large", "run", planFile("large", plain, 1, flow), "--workers", "1");
  assert.ok(flow.every(({ get }) => seen.get(get) === 1));
  assert.deepEqual([run.summary.requests.total, Object.keys(run.summary.steps).length], [5000, 5000]);
  assert.ok(run.text.split("\n").length < 120, run.text);
  assert.match(
    run.text,
    /4980 more checks[^]*\/item\/4321 +1 +100\.00%[^]*4980 more steps[^]*\/item\/4321\n +✗ status 503/,
  );
  const { stdout } = await loadswarm("report", run.file, "--all-steps");
  assert.equal(new Set(stdout.match(/\/item\/\d+(?= +1 )/g)).size, 5000);
  run.summary.steps["/item/2345"].duration["p(95)"] *= 10;
  writeFileSync(join(folder, "slower.json"), JSON.stringify(run.summary));
  const compared = await loadswarm("compare", run.file, join(folder, "slower.json"));
  assert.match(
    compared.stdout,
    /^Not clearly different[^]*http_req_failed[^]*\n10000 figures had too few samples to be judged\.\n$/,
  );
});
