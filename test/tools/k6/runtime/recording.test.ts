// Tests the series that a script's requests, checks and metrics are recorded in.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createTlsServer } from "node:https";
import { connect, createServer } from "node:net";
import { test } from "node:test";
import { INTERNAL_PREFIX, MAX_SERIES, OTHER } from "../../../../node/metrics/series/series.ts";
import { MAX_TAG_SETS } from "../../../../node/tools/k6/runtime/vu/limits.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { startTarget } from "../../../engine/support.ts";
import { load } from "./support.ts";

const total = (rows, field) => rows.reduce((sum, row) => sum + row[field], 0);

test("each of 469 URLs has its own name, and a URL's credentials are masked in it", async () => {
  await using target = await startTarget();
  using script = await load(`export default function () {
    for (let i = 0; i < 550; i++) http.get("${target.url}/movies/" + (i % 469));
    const res = http.get("${target.url.replace("//", "//ada:hunter22@")}/private?api_key=k3y-value&page=2");
    check(res, { ok: true }, { url: res.request.url });
  }`);
  await script.iterate();
  const rows = script.rows("http_reqs");
  assert.deepEqual([rows.length, total(rows, "count"), target.seen.length], [470, 551, 551]);
  const masked = `${target.url.replace("//", "//***@")}/private?api_key=***&page=2`;
  assert.ok(rows.some(({ name }) => name === masked));
  assert.equal(script.rows("checks")[0].url, masked);
});

test("too many tag values are folded, while totals, selected values and other tags stay exact", async () => {
  const values = MAX_TAG_SETS + 100;
  const source = `const hits = new Counter("hits");
    export default function () {
      for (let i = 0; i < ${values}; i++) hits.add(1, { id: "n" + i });
      hits.add(1, { id: "selected" });
      group("late group", () => check(1, { "late check": true, ["made" + " up".toUpperCase()]: true }));
    }`;
  using script = await load(source, { selectors: [{ id: "selected" }] });
  await script.iterate();
  const hits = script.rows("hits");
  assert.deepEqual([hits.length, total(hits, "sum")], [MAX_SERIES + 2, values + 1]);
  assert.equal(hits.find(({ id }) => id === OTHER).sum, values - MAX_SERIES);
  assert.equal(hits.find(({ id }) => id === "selected").sum, 1);
  const checks = script.rows("checks").map(({ group, check }) => `${group} ${check}`);
  assert.deepEqual(checks.toSorted(), ["::late group late check", "::late group made UP"]);
});

test("a secret is masked in every name, tag, reason and sample", async () => {
  const secret = "s3cr3t/välue+0123456789";
  await using target = await startTarget((request, response) => response.writeHead(500).end(`no ${request.url}`));
  const source = `import secrets from "k6/secrets";
    const hits = new Counter("hits");
    export default async function () {
      const value = await secrets.get("db");
      const res = http.get("${target.url}/a/" + encodeURIComponent(value), { tags: { own: value } });
      hits.add(1, { own: value });
      group(value, () => check(res, { [value]: false }));
      throw new Error("x".repeat(130) + value);
    }`;
  using script = await load(source, { secrets: { db: secret } });
  await script.iterate();
  assert.deepEqual(target.seen, [`/a/${encodeURIComponent(secret)}`]);
  const all = ["http_reqs", "hits", "checks", "group_duration", "failures"].map((metric) => script.rows(metric));
  for (const rows of all) assert.match(JSON.stringify(rows), /\*\*\*/);
  assert.doesNotMatch(JSON.stringify(all), /s3cr3t/);
});

test("the duration leaves out the handshake, and the latency does not", async (t) => {
  const handshakeMs = 200;
  const server = createTlsServer({ key: KEY, cert: CERTIFICATE }, (_, response) => response.end()).listen(
    0,
    "127.0.0.1",
  );
  const slow = createServer((socket) => {
    const relay = () => socket.pipe(connect(server.address().port, "127.0.0.1").on("error", () => {})).pipe(socket);
    socket.on("error", () => {});
    setTimeout(relay, handshakeMs);
  }).listen(0, "127.0.0.1");
  await Promise.all([once(server, "listening"), once(slow, "listening")]);
  t.after(() => [server, slow].map((each) => each.close()));
  const source = `export default () => console.log(JSON.stringify(http.get("https://127.0.0.1:${slow.address().port}").timings));`;
  using script = await load(source, {
    planned: { tls: { insecure: true }, thresholds: [{ metric: "http_req_blocked", tags: { method: "GET" } }] },
  });
  await script.iterate();
  const [{ status, duration, latency }] = script.rows("http_reqs");
  const timings = JSON.parse(script.logs[0]);
  assert.equal(status, "200");
  assert.ok(latency.max - duration.max >= handshakeMs - 1, `${latency.max} and ${duration.max}`);
  assert.ok(timings.blocked >= handshakeMs - 1);
  assert.equal(script.rows(`${INTERNAL_PREFIX}http_req_blocked`)[0].sketch.max, timings.blocked);
  assert.equal(timings.duration, duration.max);
  assert.ok(Math.abs(timings.sending + timings.waiting + timings.receiving - timings.duration) < 1e-6);
});

test("requests have k6's other tags only if a threshold selects by them", async () => {
  await using target = await startTarget((_, response) => response.writeHead(404).end());
  const source = `export default () => void http.batch(["${target.url}/a", "http://127.0.0.1:1/"]);`;
  const tagsOf = ({ status, url, error_code, proto, error }) => [status, url, error_code, proto, error].join("|");
  using plain = await load(source);
  using selecting = await load(source, {
    selectors: [
      { url: "x", error_code: "1404" },
      { proto: "x", error: "x" },
    ],
  });
  await Promise.all([plain.iterate(), selecting.iterate()]);
  assert.deepEqual(plain.rows("http_reqs").map(tagsOf).sort(), ["0||||", "404||||"]);
  assert.deepEqual(selecting.rows("http_reqs").map(tagsOf).sort(), [
    "0|http://127.0.0.1:1/|1212||dial: connection refused",
    `404|${target.url}/a|1404|HTTP/1.1|`,
  ]);
});

test("a failed check of a successful response is listed with that response", async () => {
  await using target = await startTarget((_, response) => response.end("sold out"));
  using script = await load(`export default () => check(http.get("${target.url}/cart"), { "has items": false });`);
  await script.iterate();
  const [{ name, kind, reason, sample }] = script.rows("failures");
  assert.deepEqual([name, kind, reason, sample], [`${target.url}/cart`, "check", "has items", "sold out"]);
});

test("a failed check quotes a large body, which the script can still read", async () => {
  await using target = await startTarget((_, response) => response.end(`sold out ${"é".repeat(20_000)}`));
  using script = await load(`export default function () {
    const res = http.get("${target.url}/cart");
    check(res, { "has items": false });
    console.log(res.body.length);
  }`);
  await script.iterate();
  assert.match(script.rows("failures")[0].sample, /^sold out ééé/);
  assert.deepEqual(script.logs, ["20009"]);
});
