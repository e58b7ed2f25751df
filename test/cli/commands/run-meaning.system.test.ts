// Tests that `run` sends what a plan says, to where the options say, and shows no credentials. A real server records
// what arrives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, test, type TestContext } from "node:test";
import { gunzipSync } from "node:zlib";
import protobuf from "protobufjs";
import { FakeIo, runCli } from "../fake-io.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-meaning-"));
after(() => rmSync(folder, { recursive: true }));

function file(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

function planFile(flow: unknown[], more: object = {}, options: object = {}): string {
  const scenario = { executor: "shared-iterations", vus: 1, iterations: 1, flow, ...options };
  return file("plan.json", JSON.stringify({ name: "p", scenarios: { s: scenario }, ...more }, null, 1));
}

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const REPLY = JSON.stringify({ obj: { a: 'x"y' }, n: 7, text: 'say "hi"\n', items: [1, 2, 3] });

/** Starts a server that records `path body` for each request, and answers with REPLY behind a byte order mark. */
async function recorder(t: TestContext) {
  const received: string[] = [];
  const server = createServer(async (request, response) => {
    received.push(`${request.url} ${await buffer(request)}`.trim());
    response.setHeader("set-cookie", "id=SECRET-COOKIE");
    response.end(Buffer.from(`\ufeff${REPLY}`, request.url!.endsWith("utf-16") ? "utf16le" : "utf8"));
  });
  return { received, url: await listen(t, server) };
}

async function run(source: string, flags: string[] = [], env: Record<string, string> = {}) {
  const json = join(folder, "summary.json");
  const outcome = await runCli(["run", source, "--workers", "1", "--json", json, ...flags], new FakeIo(env));
  assert.equal(outcome.code, 0, outcome.out + outcome.err);
  return { ...outcome, summary: JSON.parse(readFileSync(json, "utf8")) };
}

const ALL_PASS = { checks: ["rate==1"] };

test("JSON from variables arrives as JSON, below the base path of --target-url", async (t) => {
  const { url, received } = await recorder(t);
  const headers = { "content-type": "application/json" };
  const capture = Object.fromEntries(["obj", "n", "text"].map((name) => [name, { json: `$.${name}` }]));
  const plan = planFile(
    [
      { post: "/doc", headers, body: "{{ doc }}" },
      { get: "/utf-8", capture, expect: { json: { "$.items.length": 3 } } },
      { get: `${url}/utf-16`, capture: { count: { json: "$.items.length" } } },
      { post: "/body", headers, body: '{"obj": {{ obj }}, "q\\"": {{ count }}, "text": "{{ text }}"}' },
      { post: "/json", json: { n: "{{ n }}", obj: "{{ obj }}" }, headers: { authorization: "Bearer ${TOKEN}" } },
    ],
    {
      data: { docs: { csv: file("docs.csv", 'doc\n"{""a"":""${x}""}"\n') } },
      thresholds: { ...ALL_PASS, "http_reqs{name:POST /doc}": ["count==1"] },
    },
  );
  const { err } = await run(plan, ["--target-url", `${url}/api/v2/`]);
  assert.deepEqual(received, [
    '/api/v2/doc {"a":"${x}"}',
    "/api/v2/utf-8",
    "/utf-16",
    '/api/v2/body {"obj": {"a":"x\\"y"}, "q\\"": 3, "text": "say \\"hi\\"\\n"}',
    `/api/v2/json ${JSON.stringify({ n: "7", obj: '{"a":"x\\"y"}' })}`,
  ]);
  const warnings = err.split("\n").filter((line) => line.startsWith("warning: "));
  assert.equal(warnings.length, 1, err);
  assert.match(warnings[0]!, /plan\.json:\d+:\d+ scenarios\.s\.flow\[4\]\.headers\.authorization: has \$\{TOKEN\}/);
});

test("--target takes all load away from the plan's target, and --target-url takes none", async (t) => {
  const [old, other] = [await recorder(t), await recorder(t)];
  const plan = planFile([{ get: "/a" }, { get: `${old.url}/v1/b?x=1` }, { get: `${old.url}/health` }], {
    target: `${old.url}/v1`,
    thresholds: { "http_reqs{name:GET /a}": ["count==1"], [`http_reqs{name:GET ${old.url}/health}`]: ["count==1"] },
  });
  const moved = await run(plan, ["--target", `${other.url}/v2`]);
  assert.deepEqual([old.received, other.received], [[], ["/v2/a", "/v2/b?x=1", "/health"]]);
  assert.ok(!JSON.stringify(moved.summary).includes(old.url), "the summary does not name the old target");

  const kept = await run(plan, ["--target-url", other.url]);
  assert.deepEqual([old.received, other.received.length], [["/v1/a", "/v1/b?x=1", "/health"], 3]);
  assert.match(kept.err, /warning: .*plan\.json:\d+:\d+ target: is set, so --target-url .* is ignored; use --target/);
});

test("--target is refused before any load where its meaning is unclear", async (t) => {
  const { url, received } = await recorder(t);
  const plan = planFile([{ get: "/" }], { target: [url, "http://127.0.0.1:9"] });
  for (const [argv, message] of [
    [[plan, "--target", url], /lists 2 targets, but --target can only replace a single one/],
    [[url, "--target", url], /--target can only be used with a plan/],
    [[plan, "--target", ""], /--target must be an origin/],
    [[plan, "--target", `${url}/?token=SECRET`], /--target must not have a query .*token=\*\*\*"/],
  ] as const) {
    const { code, err } = await runCli(["run", ...argv]);
    assert.equal(code, 104);
    assert.match(err, message);
  }
  assert.deepEqual(received, []);
});

test("the target comes from LOADSWARM_TARGET and --config, but not from the variables of a Kubernetes service", async () => {
  const plan = planFile([{ get: "/" }], { target: "http://127.0.0.1:1" });
  const targetsWith = async (env: Record<string, string>) =>
    JSON.parse((await runCli(["validate", plan, "--json"], new FakeIo(env))).out).targets;
  const links = { LOADSWARM_TARGET_PORT: "tcp://127.0.0.1:2", LOADSWARM_TARGET_SERVICE_HOST: "127.0.0.1" };
  assert.deepEqual(await targetsWith({ ...links, LOADSWARM_TARGET: "" }), ["http://127.0.0.1:1"]);
  assert.deepEqual(await targetsWith({ LOADSWARM_TARGET: "http://127.0.0.1:3" }), ["http://127.0.0.1:3"]);
  const config = file("config.yaml", "target: http://127.0.0.1:4\n");
  assert.deepEqual(await targetsWith({ LOADSWARM_CONFIG: config }), ["http://127.0.0.1:4"]);
});

test("credentials reach the target, but no report, log or metric label", async (t) => {
  const { url, received } = await recorder(t);
  let pushed = "";
  const collector = createServer(async (request, response) => {
    const body = await buffer(request);
    pushed += request.headers["content-encoding"] === "gzip" ? gunzipSync(body) : body;
    response.end();
  });
  const expect = { status: 200, headers: { "set-cookie": "id=SECRET-COOKIE" } };
  const plan = planFile([{ get: "/q?api_key=SECRET-1&keyword=a", expect }, { get: "/q?api_key=SECRET-2&keyword=a" }], {
    target: url,
    thresholds: { ...ALL_PASS, "http_reqs{name:GET /q?api_key=SECRET-2&keyword=a}": ["count==1"] },
  });
  const [html, junit] = [join(folder, "report.html"), join(folder, "junit.xml")];
  const flags = ["--html", html, "--junit", junit, "--otlp-url", `${await listen(t, collector)}/v1/metrics`];
  const ofPlan = await run(plan, flags);
  const ofUrl = await run(`${url}/u?access_token=SECRET-3`, ["-n", "1"]);
  assert.deepEqual(received, [
    "/q?api_key=SECRET-1&keyword=a",
    "/q?api_key=SECRET-2&keyword=a",
    "/u?access_token=SECRET-3",
  ]);
  assert.match(ofPlan.out, /http_reqs\{name:GET \/q\?api_key=\*\*\*&keyword=a #2\}/);
  assert.match(pushed, /GET \/q\?api_key=\*\*\*&keyword=a/);
  const shown = [ofPlan, ofUrl, pushed, readFileSync(html, "utf8"), readFileSync(junit, "utf8")];
  assert.doesNotMatch(JSON.stringify(shown), /SECRET/);
});

test("a duration without a unit is refused, and too many VUs are announced before the start", async (t) => {
  const { url, received } = await recorder(t);
  const plan = file(
    "bare.yaml",
    `name: p
target: ${url}
scenarios:
  s: { executor: constant-arrival-rate, rate: 5, duration: 3, lateLimit: 10s, flow: [{ get: /x }] }
`,
  );
  const { code, err } = await runCli(["run", plan]);
  assert.equal(code, 104);
  assert.match(err, /bare\.yaml:4:60 scenarios\.s\.duration: must have a unit: 3s or 3ms/);

  const crowd = planFile([{ get: "/" }], { target: url }, { vus: 100_000, iterations: 100_000 });
  assert.match((await runCli(["validate", crowd])).out, /needs at least 10 load threads/);
  // The output is refused, which ends the command after its warnings and before any load.
  const refused = await runCli(["run", crowd, "--workers", "2", "--agents", "3", "--json", crowd]);
  assert.match(
    refused.err,
    /^warning: the plan runs up to 100,000 VUs at once, but 6 load threads hold at most 60,000/,
  );
  assert.deepEqual([refused.code, received], [104, []]);
});

const PROTO = `syntax = "proto3"; package t; service S { rpc Echo (M) returns (M); }
enum Kind { ANY = 0; SHOE = 1; }
message Part { string text = 1; }
message M { Part main_part = 1; int64 total_cents = 2; Kind kind = 3; repeated Part parts = 4; string note = 5; }`;

test("a gRPC call takes a nested message from a variable, and its checks may use the .proto file's spelling", async (t) => {
  const type = protobuf.parse(PROTO).root.lookupType("t.M");
  const received: unknown[] = [];
  const server = createHttp2Server(async (request, response) => {
    const frame = await buffer(request);
    received.push(type.toObject(type.decode(frame.subarray(5)), { longs: Number }));
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(frame);
  });
  const mainPart = { text: 'a "b"' };
  const json = { "$.total_cents": 5, "$.kind": 1, "$.parts.length": 0 };
  const plan = planFile(
    [
      {
        grpc: "t.S/Echo",
        message: { mainPart, totalCents: 5, kind: "SHOE" },
        expect: { json },
        capture: { part: { json: "$.main_part" } },
      },
      {
        grpc: "t.S/Echo",
        message: { mainPart: "{{ part }}", note: "{{ part }}" },
        capture: { none: { json: "$.nte" } },
      },
    ],
    { target: await listen(t, server), protos: file("t.proto", PROTO), thresholds: ALL_PASS },
  );
  const { err } = await run(plan);
  assert.deepEqual(received, [
    { mainPart, totalCents: 5, kind: 1 },
    { mainPart, note: JSON.stringify(mainPart) },
  ]);
  assert.match(err, /plan\.json:\d\d:\d+ .*capture\.none: can never find a value, because M has no field nte.*note/);
});
