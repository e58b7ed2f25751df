// Kind: simulated, because no time plays a part.
// Tests how one request is described: what is masked, what is cut, and what is only described.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import * as v from "valibot";
import { EXCHANGE } from "../../node/common/exchange-schema.ts";
import { chanceOf } from "../../node/core/aggregation/common.ts";
import { Credentials } from "../../node/engine/recording/credentials.ts";
import { exampleOf } from "../../node/engine/session/example.ts";
import { headersOf, occurrenceOf } from "../../node/engine/session/occurrence.ts";
import { readCsv } from "../../node/loader/files/csv.ts";
import { readJsonTable } from "../../node/loader/files/json-table.ts";
import { MAX_EXCHANGE_LENGTH } from "../../node/metrics/series/example.ts";
import { credentialsOfFiles } from "../../node/plan/credentials/sources.ts";
import { lineOf } from "../../node/plan/syntax/row-lines.ts";
import { SAMPLE_BYTES } from "../../node/protocols/http/limits.ts";
import { exampleFromWire, exampleToWire } from "../../node/wire/examples.ts";
import { forSeeds } from "../support/random.ts";

const SECRET = "Zq8xK2mW9vLp4Rt7Yb3N";
const { mask } = new Credentials({ secrets: { key: SECRET }, files: {} });

function described(request = {}, response = undefined) {
  const sent = { method: "POST", origin: "http://a", path: "/", headers: [], body: null, ...request };
  const example = exampleOf({ atMs: 0, status: 500, request: sent, response }, mask, true);
  return { example, ...v.parse(EXCHANGE, JSON.parse(example.exchange)) };
}

const answer = (body, headers = []) => ({
  headers,
  start: Buffer.from(body).subarray(0, SAMPLE_BYTES),
  bytes: Buffer.byteLength(body),
});

test("credentials are masked in the URL, the headers and the bodies, and their names stay", () => {
  const headers = ["Authorization", "Bearer abc123def456", "cookie", "sid=s3ss10n-1d; lang=de", "x-trace", SECRET];
  const { example, request, response } = described(
    { path: "/a?token=t0k3n-in-url&page=2", headers, body: '{"user":"ann","password":"hunter2-hunter2"}' },
    answer("abc123def456 and hunter2-hunter2 are wrong", ["set-cookie", "sid=new-s3ss10n; Path=/"]),
  );
  assert.equal(example.url, "http://a/a?token=***&page=2");
  assert.deepEqual(request.headers.flat(), [
    "Authorization",
    "Bearer ***",
    "cookie",
    "sid=***; lang=***",
    "x-trace",
    "***",
  ]);
  assert.equal(request.body.text, '{"user":"ann","password":"***"}');
  assert.deepEqual(
    [response.headers, response.body.text],
    [[["set-cookie", "sid=***; Path=/"]], "*** and *** are wrong"],
  );
});

test("credentials are masked in a page's scripts and forms, and in a multipart body", () => {
  const page = (value) => `<meta content="${value}" name="csrf-token"><meta name="viewport" content="wide">
    <input type=hidden name=_csrf value='${value}'><p data-api-key="${value}" class="key">
    <script>config = { csrfToken: '${value}', title: "Shop" }; window.app.token = "${value}";</script>`;
  const form = (value) =>
    ["user", "password"]
      .map(
        (name) => `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${name === "user" ? "ann" : value}\r\n`,
      )
      .join("") + "--b--";
  const { request, response } = described({ body: form("two words") }, answer(page("8R75PxwF0mMd")));
  assert.deepEqual([request.body.text, response.body.text], [form("***"), page("***")]);
});

test("credentials are masked in a GraphQL query, in a pair of JSON members, and after a cell of several lines", () => {
  const bodyOf = (value) =>
    JSON.stringify([{ query: `mutation { login(user: "ann", password: "${value}") }` }, { name: "password", value }]);
  assert.equal(described({ body: bodyOf("two words") }).request.body.text, bodyOf("***"));
  const table = 'user,address,api_token\nann,"1 Main St\nSpring""field",first-4f9a7c21\nbob,5" pipe,second-4f9a7c21\n';
  assert.deepEqual(credentialsOfFiles(new Map([["a.csv", Buffer.from(table)]])).get("a.csv"), [
    "first-4f9a7c21",
    "second-4f9a7c21",
  ]);
});

test("a request's body that was not seen is not taken for none", () => {
  assert.deepEqual(described({ headers: ["content-length", "12"] }).request.body, { bytes: 12, omitted: "discarded" });
  assert.deepEqual(described({ isObserved: true }).request.body, { omitted: "discarded" });
  assert.equal(described({ headers: ["content-length", "0"], isObserved: true }).request.body, undefined);
});

test("no part of a credential shows where a body is cut", () => {
  for (const filler of ["x", `${SECRET} `])
    for (const end of [4096, SAMPLE_BYTES])
      for (let at = end - SECRET.length; at < end; at++) {
        const body = `${filler
          .repeat(at)
          .slice(0, at - (at % filler.length))
          .padEnd(at)}${SECRET}${" y".repeat(9000)}`;
        const { request, response } = described({ body }, answer(body));
        for (const { text, isCut } of [request.body, response.body]) assert.ok(isCut && !text.includes("Zq8"), `${at}`);
      }
});

test("a body is decoded, cut to 4 kB, or described", () => {
  const latin1 = answer(Buffer.from("Größe", "latin1"), ["Content-Type", "text/plain; charset=iso-8859-1"]);
  assert.deepEqual(described({}, latin1).response.body, { bytes: 5, text: "Größe" });
  assert.deepEqual(described({}, answer(Buffer.from([0, 1, 2]))).response.body, { bytes: 3, omitted: "binary" });
  assert.deepEqual(described({}, { ...answer(""), bytes: 9 }).response.body, { bytes: 9, omitted: "discarded" });
  assert.deepEqual(described({}, answer("ab".repeat(5000))).response.body, {
    bytes: 10_000,
    text: "ab".repeat(2048),
    isCut: true,
  });
  assert.equal(
    described({ body: gzipSync("plain"), headers: ["content-encoding", "gzip"] }).request.body.text,
    "plain",
  );
});

test("the request id comes from the response, or else from the request", () => {
  const idOf = (sent, received) => described({ headers: sent }, answer("", received)).example.requestId;
  assert.equal(idOf(["x-request-id", "own"], ["cf-ray", "ray", "X-Request-ID", "theirs"]), "theirs");
  assert.equal(idOf(["x-correlation-id", "own"], []), "own");
  assert.equal(idOf([], ["x-amzn-RequestId", "aws"]), "aws");
});

test("whatever a request holds, its example stays within the limits and survives the wire", () => {
  const pieces = ["\x07", "\x1b[2J", "é", "😀", "\ud83d", '"', "\\", "\n", " ", "a=b&", SECRET, "x".repeat(700)];
  forSeeds(100, (random) => {
    const text = (most) => Array.from({ length: random.integer(0, most) }, () => random.pick(pieces)).join("");
    const headers = () => Array.from({ length: 2 * random.integer(0, 20) }, () => text(30));
    const { example } = described(
      { method: `M${text(9)}`, path: `/${text(200)}`, headers: headers(), body: text(200) },
      answer(text(200), headers()),
    );
    assert.ok(example.exchange.length < MAX_EXCHANGE_LENGTH && !JSON.stringify(example).includes(SECRET));
    const whole = { id: "i", atMs: 1, member: "m", ...example };
    const empty = { name: "", address: "", instance: "", requestId: "", traceId: "", screenshot: "", rows: [] };
    const wire = Object.entries(exampleToWire(whole)).filter(([, value]) => value !== undefined);
    assert.deepEqual(exampleFromWire({ ...empty, ...Object.fromEntries(wire) }), whole);
  });
});

test("a row has the line on which it begins, with blank lines, cells of several lines and either line end", () => {
  forSeeds(200, (random) => {
    const [end, isJson] = [random.pick(["\n", "\r\n"]), random.next() < 0.5];
    let text = isJson ? `[${end}` : `id,note${end}`;
    const expected = Array.from({ length: random.integer(2, 30) }, (_, row) => {
      text += `${isJson && row > 0 ? "," : ""}${random.next() < 0.1 ? end : ""}`;
      const [line, inside] = [text.split("\n").length, random.next() < 0.2 ? end : ""];
      text += isJson ? `{"id": "u${row}",${inside} "note": "n"}${end}` : `u${row},"a${inside}b"${end}`;
      return line;
    });
    const { lines } = isJson ? readJsonTable(`${text}]`) : readCsv(text, new Set());
    assert.deepEqual(
      expected.map((_, row) => lineOf(lines, row)),
      expected,
    );
  });
  assert.deepEqual(readJsonTable('[{"a":"1"},{"a":"2"}]').lines, [], "rows that share a line have none");
});

test("the chance that one value gets all trials is that of drawing it each time", () => {
  assert.ok(Math.abs(chanceOf(4, 1, 1 / 50) - 50 ** -3) < 1e-12);
  assert.deepEqual([chanceOf(100, 1, 1), chanceOf(100, 0.9, 0.95), chanceOf(100, 1, 0)], [1, 1, 1]);
  assert.ok(chanceOf(20, 0.9, 0.5) > chanceOf(20, 1, 0.5));
});

test("an example has its request's place and times, the id of its trace, and the rows of four files", () => {
  const rows = [0, 1, 2, 3, 4].map((row) => ({ source: { placeOf: (at) => ({ file: "a.csv", line: at + 2 }) }, row }));
  const request = {
    method: "GET",
    origin: "http://a",
    path: "/",
    body: null,
    headers: ["Traceparent", `00-${"ab".repeat(16)}-01-01`],
  };
  const place = { address: "10.0.0.1:80", instance: "pod-1", status: 500 };
  const actor = { vu: 3, iteration: 0, screenshot: "a.png" };
  assert.deepEqual(exampleOf({ ...place, durationMs: 1.23456, actor: { ...actor, rows }, request }, mask, false), {
    ...place,
    ...actor,
    method: "GET",
    url: "http://a/",
    durationMs: 1.235,
    traceId: "ab".repeat(16),
    rows: [2, 3, 4, 5].map((line) => ({ file: "a.csv", line })),
  });
  assert.deepEqual(exampleOf({ status: 0 }, mask, true), { status: 0 });
  assert.deepEqual(exampleOf({ status: 0, durationMs: -1, actor: { rows: [] } }, mask, true), {
    status: 0,
    durationMs: 0,
  });
});

test("a URL of more than 512 characters is cut, and its exchange has 8,192 of them", () => {
  const lengths = [512, 513, 8193].map((length) => {
    const { example, url } = described({ path: "/".repeat(length - "http://a".length) });
    return [example.url.length, example.url.at(-1), url?.length];
  });
  assert.deepEqual(lengths, [
    [512, "/", undefined],
    [512, "…", 513],
    [512, "…", 8192],
  ]);
});

for (const [name, lengths, kept, areHeadersCut] of [
  ["a header of 1,024 characters stays whole", [1024, 0], [1024, 0], undefined],
  ["a longer header is cut, and leaves room for the next", [1025, 1], [1024, 1], true],
  [
    "headers are kept while they have less than 4,096 characters",
    [1019, 1019, 1019, 1018, 1],
    [1019, 1019, 1019, 1018, 1],
    undefined,
  ],
  ["further headers are left out", [1019, 1019, 1019, 1019, 1], [1019, 1019, 1019, 1019], true],
])
  test(name, () => {
    const { request } = described({ headers: lengths.flatMap((length) => ["a", "/".repeat(length)]) });
    assert.deepEqual([request.headers.map(([, value]) => value.length), request.areHeadersCut], [kept, areHeadersCut]);
  });

test("a credential's header that is empty is shown as empty", () => {
  assert.deepEqual(described({ headers: ["authorization", ""] }).request.headers, [["authorization", ""]]);
});

test("a body counts as unseen only if something shows that one was sent", () => {
  const requests = [{ headers: ["transfer-encoding", "chunked"] }, { isObserved: true, method: "GET" }, {}];
  assert.deepEqual(
    requests.map((one) => described(one).request.body),
    [{ omitted: "discarded" }, undefined, undefined],
  );
  assert.deepEqual(described({ body: "a", headers: ["content-length", "1"] }).request.body, { bytes: 1, text: "a" });
});

test("the last 1,024 characters of a body's start are dropped, however short the start is", () => {
  const bodyOf = (bytes) => described({}, { ...answer("/".repeat(2000)), bytes }).response.body;
  assert.deepEqual(bodyOf(SAMPLE_BYTES + 1), { bytes: SAMPLE_BYTES + 1, text: "/".repeat(976), isCut: true });
  assert.deepEqual(bodyOf(2000), { bytes: 2000, text: "/".repeat(2000) });
});

const GET = {
  method: "GET",
  origin: "https://a:8443",
  path: "/",
  headers: [],
  body: null,
  http: { addsUserAgent: false },
};

for (const [name, protocol, request, expected] of [
  ["a request has its host", "http", {}, "host a:8443"],
  ["a POST has its length, even without a body", "http", { method: "POST" }, "host a:8443 content-length 0"],
  ["a GET has a length if it has a body", "http", { body: "é" }, "host a:8443 content-length 2"],
  [
    "a request's own headers are not added again",
    "http",
    { body: "a", headers: ["Host", "b", "Content-Length", "1"] },
    "Host b Content-Length 1",
  ],
  ["a value is not taken for a name", "http", { headers: ["vary", "host"] }, "host a:8443 vary host"],
  ["a request has the driver's user agent", "http", { http: undefined }, "host a:8443 user-agent loadswarm"],
  ["a call of gRPC has only the user agent", "grpc", {}, "user-agent loadswarm"],
  ["a package's own request gets none", "http", { isObserved: true }, ""],
  [
    "a message has its settings",
    "tcp",
    { message: { settings: { until: "x", tls: {} }, values: { id: 1 } } },
    "until x id 1",
  ],
  [
    "a message of MQTT has its topic",
    "mqtt",
    { message: { mqtt: { qos: 1 }, values: { topic: "t", password: "p" } } },
    "topic t qos 1",
  ],
])
  test(`among the headers of an example, ${name}`, () => {
    assert.equal(
      headersOf(protocol, { ...GET, ...request })
        .join(" ")
        .replace(/(loadswarm)\S*/, "$1"),
      expected,
    );
  });

test("an example has the last request of a redirect, and the response's body only if it has failed", () => {
  const given = { ...GET, cookies: { headerFor: () => "a=1" } };
  const exchange = { startMs: 10, endMs: 35, status: 500, bodyBytes: 4, sample: () => Buffer.from("oops") };
  const factsOf = (...args) => {
    const { atMs, durationMs, protocol, request, response } = occurrenceOf(given, ...args);
    return [atMs, durationMs, protocol, request.path, request.headers.includes("cookie"), response?.start.toString()];
  };
  assert.deepEqual(factsOf(exchange), [10, 25, "http", "/", true, "oops"]);
  assert.deepEqual(factsOf({ ...exchange, request: { ...given, path: "/b" } }, false), [
    10,
    25,
    "http",
    "/b",
    false,
    "",
  ]);
  assert.equal(factsOf({ ...exchange, status: 0, sample: () => "" }).at(-1), undefined);
});
