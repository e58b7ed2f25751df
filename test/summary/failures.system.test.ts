// Tests that every output explains failures, shows metrics by type, and stays readable however large a summary is.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { compare } from "../../node/summary/comparing/comparison.ts";
import { withoutSamples } from "../../node/summary/failures.ts";
import { hintFor } from "../../node/summary/judging/hints.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { HOSTILE, RAW_CONTROL } from "../support/controls.ts";
import { unwrapped } from "../support/unwrapped.ts";
import { fullSummary } from "./summaries.ts";

const FULL = fullSummary();
const STEP = FULL.steps["movie"];
const BUSY = {
  name: "pay",
  status: 503,
  kind: "status",
  reason: "Service Unavailable",
  count: 4,
  sample: "try\n later",
};
const WRONG = { name: "cart", status: 200, kind: "check", reason: "$.total is 3", count: 1, sample: "2.5" };

const outputsOf = (change) => {
  const summary = readSummary(JSON.stringify(fullSummary(change)), "a.json");
  return [unwrapped(summaryText(summary, { mode: "full" })), summaryPage(summary), junit(summary)];
};
const many = (count, entryOf) => Object.fromEntries(Array.from({ length: count }, (_, i) => entryOf(i)));

test("a successful status that a step did not expect is called unexpected", () => {
  for (const output of outputsOf({ failures: [{ ...BUSY, status: 200, reason: "OK" }] }))
    assert.match(output, /unexpected status 200 OK/);
});

test("the sum of the remaining failures comes last, however large it is", () => {
  const rest = { name: "__other__", status: 0, kind: "check", reason: "__other__", count: 9000 };
  const [text] = outputsOf({ failures: [BUSY, WRONG, rest] });
  assert.match(text, /FAILURES[^]*Service Unavailable[^]*total is 3[^]*other reasons/);
});

test("every output has a failure's step, cause, count, sample and hint, and JUnit does not fail for it", () => {
  const outputs = outputsOf({ failures: [BUSY, WRONG], thresholds: [] });
  for (const output of outputs) {
    assert.match(output, /pay[^]{0,30}status 503 Service Unavailable/);
    assert.match(output, /4 times|<td>4</);
    assert.match(output, /body: try later[^]{0,50}often comes from a proxy/);
    assert.match(output, /cart[^]{0,30}check failed: \$\.total is 3[^]{0,60}actual: 2\.5/);
  }
  assert.doesNotMatch(outputs[2], /<failure/);
  for (const output of outputsOf(withoutSamples(fullSummary({ failures: [BUSY, WRONG] }))))
    assert.doesNotMatch(output, /body: |actual: /);
});

test("a target's text stays text", () => {
  const text = `</code><script>"]]>${HOSTILE}\nrate not met: no`;
  const outputs = outputsOf({ failures: [BUSY, WRONG].map((one) => ({ ...one, reason: text, sample: text })) });
  for (const output of outputs) {
    assert.doesNotMatch(output, RAW_CONTROL);
    assert.doesNotMatch(output, /^rate not met/m);
  }
  for (const markup of outputs.slice(1)) assert.doesNotMatch(markup, /<script|\]\]>/);
});

test("common causes have a hint, and a name or a check never triggers one", () => {
  for (const [kind, status, reason, hint] of [
    ["tls", 0, "DEPTH_ZERO_SELF_SIGNED_CERT: self-signed certificate", /NODE_EXTRA_CA_CERTS/],
    ["tls", 0, "UNABLE_TO_VERIFY_LEAF_SIGNATURE", /NODE_EXTRA_CA_CERTS/],
    ["tls", 0, "ERR_TLS_CERT_ALTNAME_INVALID: the certificate is for another host name", /another host/],
    ["tls", 0, "CERT_HAS_EXPIRED: certificate has expired", /Renew/],
    ["tls", 0, "ERR_SSL_WRONG_VERSION_NUMBER: the target does not speak TLS on this port", /Use http:/],
    ["status", 400, "Bad Request: plain text was sent to a TLS port", /Use https:/],
    ["reset", 0, "new connection closed without a response", /use https:/],
    ["refused", 0, "ECONNREFUSED: connection refused", /Nothing listens/],
    ["refused", 0, "CONNACK 5: not authorized", /credentials/],
    ["dns", 0, "ENOTFOUND: the host name does not resolve", /spelling/],
    ["timeout", 0, "timed out waiting for the response", /`timeout`/],
    ["generator", 0, "EMFILE: too many open files", /ulimit/],
    ["generator", 0, "EADDRNOTAVAIL: no local port or address is available", /local ports/],
    ["other", 0, "not sent: header x-user has a character that HTTP forbids", /line breaks/],
    ["missing_capture", 200, "plain text was sent to a TLS port", /loadswarm failures/],
    ["version", 0, "the target answered HTTP/2 with HTTP/1.1", /version: auto/],
    ...[401, 403, 404, 415, 429, 502, 503, 504].map((code) => ["status", code, "", /\.$/]),
  ])
    assert.match(hintFor({ kind, status, reason }) ?? "", hint, `${kind} ${status} ${reason}`);
  assert.equal(hintFor({ kind: "status", status: 404, reason: "NOT_FOUND: no such user *" }), null);
  for (const kind of ["check", "constructor", "status"])
    assert.equal(hintFor({ kind, status: 500, reason: "EMFILE" }), null);
});

test("custom and tagged metrics are shown by type, and thresholds on them in their unit", () => {
  const trend = { ...STEP.duration, type: "trend", min: -3, avg: 1500 };
  const [text, page] = outputsOf({
    metrics: {
      ...FULL.metrics,
      http_cart_size: trend,
      orders: { type: "counter", count: 30, rate: 0.2 },
      depth: { type: "gauge", value: 4, min: 1, max: 9 },
      hits: { type: "rate", rate: 0.75, passes: 3, fails: 1 },
      "orders{kind:odd}": { type: "counter", count: 15, rate: 0.1 },
      "http_req_duration{area:a}": trend,
      "http_req_failed{area:a}": { type: "rate", rate: 0.5, passes: 1, fails: 1 },
    },
    thresholds: [
      { metric: "hits", expression: "rate>0.5", ok: true, value: 0.75 },
      { metric: "http_cart_size", expression: "avg<2000", ok: true, value: 1500 },
      { metric: "http_reqs{status:418}", expression: "count<1", ok: true, value: 0, noData: true },
    ],
  });
  for (const expected of [
    /CUSTOM\n +http_cart_size\.+: avg=1500 +min=-3 /,
    /orders\.+: 30 {3}0\.2\/s\n +\{ kind:odd \}\.+: 15 {3}0\.1\/s\n/,
    /depth\.+: 4 {3}min=1 {3}max=9\n +hits\.+: 75\.00% {3}3 out of 4\n/,
    /http_req_duration\.+: .*\s+p.90.*\n +\{ area:a \}\.+: avg=1\.5s/,
    /http_req_failed\.+: .*\n +\{ area:a \}\.+: 50\.00% {3}1 out of 2/,
    /rate=75\.00%\n[^]*avg=1500\n[^]*count=no data\n/,
  ])
    assert.match(text, expected);
  assert.match(page, /Custom trends[^]*<td>1500<[^]*<td>gauge<\/td>\n<td>4, min=1, max=9</);
});

test("steps are labelled by protocol, and the metrics keep their names", () => {
  const [only, page] = outputsOf({ steps: { a: { ...STEP, protocol: "mqtt" } } });
  assert.match(only, /\n {4}MQTT\n {4}http_req_duration/);
  assert.doesNotMatch(only, /HTTP/);
  assert.match(page, /<td>MQTT</);
  const [mixed] = outputsOf({ steps: { a: { ...STEP, protocol: "http" }, b: { ...STEP, protocol: "grpc" } } });
  assert.match(mixed, /HTTP, gRPC\n[^]*\n {4}b +gRPC +44886/);
});

test("overflow gives one warning, which names the tag", () => {
  for (const output of outputsOf({ overflow: { tag: "user" } }))
    assert.equal(output.match(/oo many series: the tag ("|&quot;)user/g).length, 1);
});

test("of 5,000 steps, checks and failures the worst and the busiest are shown, and the rest is counted", () => {
  const steps = many(5000, (i) => [`step-${i}`, { ...STEP, failed: 0 }]);
  steps["step-4000"].failed = 9;
  steps["step-4001"].requests = 1e6;
  steps["step-4002"].duration = { ...STEP.duration, "p(95)": 9000 };
  const checks = many(5000, (i) => [`check-${i}`, { passes: 5, fails: Number(i === 4003) }]);
  const failures = Array.from({ length: 5000 }, (_, i) => ({ ...BUSY, name: `failing-${i}` }));
  const summary = fullSummary({ steps, checks, failures: [...failures, WRONG] });
  const [text, page] = [summaryText(summary, { mode: "full" }), summaryPage(summary)];
  for (const [output, shown] of [
    [text, 20],
    [page, 100],
  ]) {
    for (const name of ["step-4000", "step-4001", "step-4002", "check-4003", "$.total"])
      assert.ok(output.includes(name));
    for (const rest of [`${5000 - shown} more steps`, `${5000 - shown} more checks`, `${5001 - shown} more failures`])
      assert.ok(output.includes(rest), rest);
    assert.equal(output.match(/from a proxy/g).length, 1);
  }
  assert.ok(text.split("\n").length < 180 && page.length < 100_000);
  for (const all of [summaryText(summary, { mode: "full", listsAll: true }), summaryPage(summary, null, true)])
    assert.equal(new Set(all.match(/(step|check|failing)-\d+/g)).size, 15_000);
});

test("every line but the verdict fits 100 columns, with or without colours, and wrapping loses nothing", () => {
  const columnsOf = (line) => [...line].reduce((sum, each) => sum + (/[漢😀]/u.test(each) ? 2 : 1), 0);
  const huge = { ...many(9, (i) => [Object.keys(STEP.duration)[i], -1.23456789e300]), count: 1 };
  for (const piece of ["x", "漢", "😀a", "a b ", "\u001b[31m", "漢 ", `${" ".repeat(70)}y`])
    for (const length of [7, 14, 29, 31, 49, 97, 300]) {
      const name = piece.repeat(length);
      const summary = fullSummary({
        run: name,
        plan: name,
        metrics: { [name]: huge, [`checks{a:${name}}`]: { type: "gauge", value: 1e20, min: 1e20, max: 1e20 } },
        steps: { [name]: { ...STEP, protocol: name }, b: { ...STEP, requests: 1e15, duration: huge } },
        checks: { [name]: { passes: 1, fails: 1 } },
        failedCaptures: { [name]: 1 },
        status: many(60, (i) => [400 + i, 1e6]),
        errors: [name, "idle_close"].map((kind) => ({ kind, count: 1 })),
        failures: [{ ...WRONG, name, reason: name, sample: `<${name}>` }],
        overflow: { tag: name },
        refusals: [{ agent: name, target: name }],
        thresholds: [{ metric: name, expression: name, ok: false, value: 1 }],
      });
      for (const [mode, listsAll, columns] of [
        ["compact", false, 80],
        ["full", false, 100],
        ["full", true, 100],
      ]) {
        const text = summaryText(summary, { mode, listsAll });
        const belowVerdict = (all) => all.trimEnd().split("\n").slice(1, -1);
        assert.ok(text.isWellFormed() && columnsOf(text.split("\n")[0]) <= 400, text);
        for (const line of belowVerdict(text)) assert.ok(columnsOf(line) <= columns, line);
        const coloured = summaryText(summary, { mode, listsAll, colour: true }).replace(/\u001b\[\d+m/g, "");
        assert.equal(coloured.replace(/\s/g, ""), text.replace(/\s/g, ""));
        for (const line of belowVerdict(coloured)) assert.ok(columnsOf(line) <= columns, line);
        assert.ok(text.replace(/\s/g, "").includes(`<${name.replaceAll(" ", "").replaceAll("\u001b", "\\u001b")}>`));
      }
    }
});

test("a summary of the first release opens in every output, and compares with one of today", () => {
  const released = readSummary(readFileSync(new URL("fixtures/released.json", import.meta.url), "utf8"), "a.json");
  assert.match(summaryText(released, { mode: "full" }), /HTTP\n +http_req_duration\.+: avg=[\d.]+[mµ]s/);
  for (const output of [summaryPage(released), junit(released)])
    assert.doesNotMatch(output, /undefined|NaN|<h2>Failures/);
  const today = fullSummary({ metrics: { http_req_duration: { ...STEP.duration, type: "trend" } }, failures: [BUSY] });
  const p95 = compare(released, today).find(({ statistic }) => statistic === "p(95)");
  assert.deepEqual([p95.before, p95.after], [released.metrics.http_req_duration["p(95)"], STEP.duration["p(95)"]]);
});
