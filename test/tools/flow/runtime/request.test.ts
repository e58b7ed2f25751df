// Tests values, defaults, credentials, cookies and bodies of bytes by what a target receives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { createServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { runAlone } from "../../../../node/engine/threads/precompile/run-alone.ts";
import { descriptorIn } from "../../../support/protos.ts";
import { guard, inputsOf, journey, parsed, SCENARIO } from "./support.ts";

const BYTES = Buffer.from(Array.from({ length: 256 }, (_, i) => i));

test("`| json` keeps the type of a value, and without it the value is text", async () => {
  const routes = { "/doc": '{"n":7,"s":"a\\"b","o":{"list":[true,null]},"big":12345678901234567890}' };
  const capture = Object.fromEntries(["n", "s", "o", "big"].map((name) => [name, { json: `$.${name}` }]));
  const json = {
    text: "{{ n }}",
    typed: ["{{ n | json }}", "{{ s | json }}", "{{ o | json }}", "{{ big | json }}", "{{ o.list[1] | json }}"],
    inside: '<{{ s | json }}> {{ o["list"][0] }}',
    cell: ["{{ cell | json }}", "{{ cell | number | json }}"],
  };
  const top = { data: { t: { fields: ["cell"], rows: [["12"]] } } };
  const { requests } = await journey(
    [
      { get: "/doc", capture },
      { post: "/", json },
    ],
    { routes, top },
  );
  assert.equal(
    requests[1].text,
    String.raw`{"text":"7","typed":[7,"a\"b",{"list":[true,null]},12345678901234567890,null],"inside":"<\"a\\\"b\"> true","cell":["12",12]}`,
  );
});

test("an environment variable is escaped like any value, and never becomes a template or a secret", async () => {
  const env = { A: "{{ secret.key }} & {{ vu }}", UNUSED: "x" };
  const flow = [{ post: "/{{ env.A }}", query: { q: "{{ env.A }}", r: "{{ env.B }}" }, json: ["{{ env.A }}"] }];
  const { requests } = await journey(flow, { env, secrets: { key: "hidden" }, top: { env: { A: 1, B: 2 } } });
  const encoded = encodeURIComponent(env.A);
  assert.deepEqual([requests[0].url, requests[0].text], [`/${encoded}?q=${encoded}&r=2`, JSON.stringify([env.A])]);
});

test("a request is not sent if the agent lacks its secret or its file", async () => {
  const { urls, failures } = await journey([{ put: "/", bodyFile: "a.bin" }, { get: "/{{ secret.a-b.c }}" }]);
  const reasons = failures.map(({ reason }) => reason).sort();
  assert.deepEqual(
    [urls, reasons],
    [[], ["not sent: this agent does not have the file a.bin", "not sent: {{ secret.a-b.c }} has no value"]],
  );
});

test("query parameters are encoded and added to those of the URL, and filters are not encoded twice", async () => {
  const flow = [
    { set: { next: "/page?n=1#top", odd: "a/b c" } },
    { get: "/find", query: { q: "R&D", tel: "+49", tag: ["a", "{{ odd }}"] } },
    { get: "{{ next }}", query: { n: 2 } },
    { get: "/{{ odd | urlencode }}/{{ odd }}?{{ 'a=1&b' | raw }}" },
  ];
  const { urls } = await journey(flow);
  assert.deepEqual(urls, ["/find?q=R%26D&tel=%2B49&tag=a&tag=a%2Fb%20c", "/page?n=1&n=2", "/a%2Fb%20c/a/b%20c?a=1&b"]);
});

test("a step gets the defaults that it lacks, once their variables are defined", async () => {
  const defaults = {
    headers: { Accept: "a", "x-b": "plan", "content-type": "c/d" },
    query: { k: 1 },
    auth: { bearer: "{{ token }}" },
  };
  const flow = [
    { post: "/login", form: { a: 1 }, capture: { token: { json: "$.token" } } },
    { get: "/all" },
    {
      get: "/own?k=2",
      headers: { accept: "own" },
      auth: { basic: { username: "ü{{ vu }}", password: '{{ secret.pw }}"}}' } },
    },
    { get: "/none", auth: "none" },
    { get: "/bare", defaults: false },
  ];
  const scenario = { defaults: { headers: { "X-B": "scenario" } } };
  const options = { routes: { "/login": { token: "t" } }, top: { defaults }, scenario, secrets: { pw: "p:w" } };
  const { requests } = await journey(flow, options);
  assert.deepEqual(
    requests.map(({ url, headers: h }) => [url, h.accept, h["x-b"], h["content-type"], h.authorization].join(" ")),
    [
      "/login?k=1 a scenario application/x-www-form-urlencoded ",
      "/all?k=1 a scenario c/d Bearer t",
      `/own?k=2 own scenario c/d Basic ${Buffer.from('ü0:p:w"}}').toString("base64")}`,
      "/none?k=1 a scenario c/d ",
      "/bare    ",
    ],
  );
});

test("a step's cookies go into the jar, where the target can replace them", async () => {
  const routes = {
    "/login": (response) => {
      response.setHeader("set-cookie", "sid=new");
      return "";
    },
  };
  const cookies = { sid: "old", odd: "{{ 'a;b\\n' }}", deep: { value: 1, path: "/api" } };
  const { requests } = await journey([{ get: "/login", cookies }, { get: "/api/me" }], { routes });
  assert.deepEqual(
    requests.map(({ headers }) => headers.cookie),
    ["sid=old; odd=a%3Bb%0A", "deep=1; sid=new; odd=a%3Bb%0A"],
  );
});

test("a step's own redirects replace those of its scenario", async () => {
  const routes = {
    "/old": (response) => {
      response.writeHead(302, { location: "/new" });
      return "";
    },
  };
  const flow = (redirects) => [{ get: "/old", redirects }, { get: "/old" }];
  assert.deepEqual((await journey(flow(1), { routes })).urls, ["/old", "/new", "/old"]);
  const scenario = { http: { redirects: 5 } };
  assert.deepEqual((await journey(flow(0), { routes, scenario })).urls, ["/old", "/old", "/new"]);
});

test("with pool: per-iteration, each iteration has a connection of its own", async () => {
  const { requests } = await journey([{ get: "/" }, { get: "/" }], {
    iterations: 2,
    scenario: { http: { pool: "per-iteration" } },
  });
  const [a, b, c, d] = requests.map(({ port }) => port);
  assert.deepEqual([a === b, b === c, c === d], [true, false, true]);
});

test("files and encoded bytes arrive unchanged", async () => {
  const bodies = [{ file: "a.bin" }, { hex: BYTES.toString("hex") }, { base64: `{{ '${BYTES.toString("base64")}' }}` }];
  const flow = [
    { put: "/", bodyFile: "a.bin" },
    ...bodies.map((body) => ({ put: "/", body })),
    { put: "/", body: { hex: "{{ run }}" } },
  ];
  const { requests, failures } = await journey(flow, { files: { "a.bin": BYTES } });
  assert.deepEqual(
    requests.map(({ body }) => body),
    [BYTES, BYTES, BYTES, BYTES],
  );
  assert.deepEqual(
    failures.map(({ reason }) => reason),
    ["not sent: the bytes are not valid hex"],
  );
});

test("bytes are sent over TCP", async () => {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const received = once(server, "connection").then(([socket]) => buffer(socket));
  const flow = [{ send: { hex: "01 83 ff" } }, { send: { file: "a.bin" } }, { think: "50ms" }];
  const plan = parsed({ target: `tcp://127.0.0.1:${server.address().port}`, scenarios: { a: { ...SCENARIO, flow } } });
  await runAlone(plan, 0, { guard, inputs: inputsOf({ files: { "a.bin": BYTES } }) });
  assert.deepEqual(await received, Buffer.concat([Buffer.from([1, 0x83, 0xff]), BYTES]));
});

test("a gRPC message takes typed values or encoded bytes, and its response takes tests", async () => {
  const received = [];
  await using server = createHttp2Server(async (request, response) => {
    const frame = await buffer(request);
    received.push(frame.subarray(5).toString("hex"));
    response.writeHead(200, { "content-type": "application/grpc" }).addTrailers({ "grpc-status": "0" });
    response.end(frame);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const proto =
    'syntax = "proto3"; service S { rpc M (E) returns (E); } message E { int64 user_id = 1; repeated int32 ids = 2; }';
  const expect = { json: { "$.user_id": { in: [7], gt: 6 }, "$.ids[*]": { lt: 3 } } };
  const flow = [
    { set: { user: { id: 7, ids: [1, 2] } } },
    { grpc: "S/M", message: { userId: '{{ user["id"] }}', ids: "{{ user.ids | json }}" }, expect, failOn: "any" },
    { grpc: "S/M", body: { hex: "0809" } },
  ];
  const target = `http://127.0.0.1:${server.address().port}`;
  const plan = parsed({
    target,
    protos: descriptorIn({ "s.proto": proto }, "S/M"),
    scenarios: { a: { ...SCENARIO, flow } },
  });
  await runAlone(plan, 0, { guard });
  assert.deepEqual(received, ["080712020102", "0809"]);
});

test("another implementation reads a multipart body as the plan wrote it", async () => {
  const multipart = {
    note: "hi\r\n{{ vu }}",
    empty: "",
    f: [
      { file: "in/a.png", type: "image/png" },
      { hex: "00ff", filename: '{{ run }}"\r\n.bin' },
    ],
    meta: { value: "{}", type: "application/json" },
  };
  const { requests } = await journey([{ post: "/", multipart }], { files: { "in/a.png": BYTES } });
  const [{ body, headers }] = requests;
  const parts = [...(await new Response(body, { headers }).formData())].map(async ([name, part]) =>
    typeof part === "string" ? [name, part] : [name, part.name, part.type, Buffer.from(await part.bytes())],
  );
  assert.deepEqual(await Promise.all(parts), [
    ["note", "hi\r\n0"],
    ["empty", ""],
    ["f", "a.png", "image/png", BYTES],
    ["f", 'debug"\r\n.bin', "application/octet-stream", Buffer.from([0, 255])],
    ["meta", "{}"],
  ]);
});

test("all columns of an iteration come from one row, in every order", async () => {
  const rows = Array.from({ length: 5 }, (_, i) => [i, i]);
  const urlsOf = async (order, iterations) => {
    const top = { data: { t: { fields: ["a", "b"], rows, order } } };
    return journey([{ get: "/{{ a }}{{ b }}" }], { top, iterations });
  };
  assert.deepEqual([...new Set((await urlsOf("random", 120)).urls)].sort(), ["/00", "/11", "/22", "/33", "/44"]);
  assert.deepEqual((await urlsOf("per-vu", 3)).urls, ["/00", "/00", "/00"]);
  const { urls, failures } = await urlsOf("unique", 7);
  assert.deepEqual(urls, ["/00", "/11", "/22", "/33", "/44"]);
  assert.deepEqual(
    failures.map(({ kind, name, count }) => [kind, name, count]),
    [["data_exhausted", "t", 2]],
  );
});
