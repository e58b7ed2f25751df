// Tests the flags that add thresholds and queries to a test.

import assert from "node:assert/strict";
import { it } from "node:test";
import { load } from "../../node/loader/load.ts";
import { secretNames } from "../../node/plan/secret-names.ts";
import "../../node/tools/table.ts";

const URL = "http://127.0.0.1:9/";

it("--threshold adds to the thresholds of a file, with their options", async () => {
  const file = "examples/model-serving/baseline.yaml";
  const threshold = ["target_cpu=avg<=5", "http_req_duration{status:200}=p(95)<1, abortOnFail,delayAbortEval=5s"];
  const [before, after] = [await load(file, {}), await load(file, { threshold, "abort-window": 30_000 })];
  const known = before.plan.thresholds.map(({ expression }) => expression);
  const added = after.plan.thresholds.filter(({ expression }) => !known.includes(expression));
  assert.equal(after.plan.thresholds.length, known.length + 2);
  assert.deepEqual(added.map(({ expression }) => expression).sort(), ["avg<=5", "p(95)<1"]);
  const { tags, delayAbortEvalMs, windowMs } = added.find(({ abortOnFail }) => abortOnFail);
  assert.deepEqual([tags, delayAbortEvalMs, windowMs], [{ status: "200" }, 5000, 30_000]);
});

it("a query is a gauge with the aggregations of a trend", async () => {
  const options = { prometheus: "http://me:{{ secret.pw }}@127.0.0.1:9/sub/", query: ['a=sum(up{job="b"})'] };
  const { plan } = await load(URL, { ...options, threshold: ["target_a=p(95)>-1"] });
  assert.equal(plan.observe.prometheus.url, "http://127.0.0.1:9/sub");
  assert.deepEqual([secretNames(plan), plan.thresholds[0].isQueried], [["pw"], true]);
});

const QUERY = { prometheus: URL, query: ["a=1"] };

it("queries take an identity, and headers whose secrets the plan then needs", async () => {
  const headers = ["X-Scope-OrgID=007", "X-Key={{ secret.key }}"];
  const { plan } = await load(URL, { ...QUERY, "prometheus-auth": "azure", "prometheus-header": headers });
  const { auth, headers: sent } = plan.observe.prometheus;
  assert.deepEqual([auth, sent], ["azure", { "x-scope-orgid": "007", "x-key": "{{ secret.key }}" }]);
  assert.deepEqual(secretNames(plan), ["key"]);
});

for (const [options, message] of [
  [{ "prometheus-auth": "azure" }, /^--prometheus-auth needs --prometheus/],
  [{ ...QUERY, "prometheus-auth": "google" }, /^--prometheus-auth: .*sigv4.*azure/],
  [{ ...QUERY, "prometheus-header": ["X-Key: hunter2"] }, /^--prometheus-header is not NAME=VALUE(?!.*hunter2)/],
  [{ ...QUERY, "prometheus-header": ["Host=a.test"] }, /^--prometheus-header host: comes from the URL/],
  [{ ...QUERY, "prometheus-header": ["X-Vu={{ vu }}"] }, /^--prometheus-header x-vu: may use only/],
  [{ ...QUERY, "prometheus-header": ["X-A=a\nb"] }, /^--prometheus-header x-a: must be on one line/],
  [{ ...QUERY, "prometheus-auth": "azure", "prometheus-header": ["Authorization=a"] }, /must have only one of auth/],
  [{ ...QUERY, "prometheus-auth": "azure", prometheus: "http://{{ secret.a }}@a.test" }, /must have only one of auth/],
  [{ threshold: ["p(95)<1"] }, /^--threshold p\(95\)<1 is not METRIC=EXPRESSION/],
  [{ threshold: ["http_req_durtion=avg<1"] }, /^--threshold http_req_durtion: must be one of .*http_req_duration/],
  [{ threshold: ["http_reqs=avg<1"] }, /^--threshold http_reqs: http_reqs is a counter/],
  [{ threshold: ["http_reqs=count<1,abort"] }, /^--threshold http_reqs.abort: /],
  [{ threshold: ["http_reqs{name:other}=count<1"] }, /^--threshold .*other/],
  [{ query: ["up=up"] }, /^--query needs --prometheus/],
  [{ prometheus: URL }, /^--prometheus needs --query/],
  [{ prometheus: URL, query: ['up{job="a"}'] }, /is not NAME=PROMQL/],
  [{ prometheus: URL, query: ["a=1", "a=2"] }, /the name a twice/],
  [{ prometheus: URL, query: ["a="] }, /^--query a: must not be empty/],
  [{ prometheus: URL, query: [..."abcdefghijk"].map((name) => `${name}=1`) }, /^--query: must have at most 10/],
  [
    { prometheus: "http://me:hunter2@127.0.0.1:9", query: ["a=1"] },
    /^--prometheus: must take its credential(?!.*hunter2)/,
  ],
  [{ prometheus: URL, query: ["a=1"], threshold: ["target_b=max<1"] }, /target_b needs a query of that name/],
  [{ prometheus: URL, query: ["a=1"], threshold: ["target_a{pod:x}=max<1"] }, /has no tags/],
  [{ prometheus: URL, query: ["a=1"], threshold: ["target_a=avg<1,abortOnFail,window=1s"] }, /at least 2s/],
])
  it(`refuses ${JSON.stringify(options)}`, async () => {
    const { ok, diagnostics } = await load(URL, options);
    assert.equal(ok, false);
    assert.match(diagnostics.at(-1).message, message);
  });

it("--abort-window leaves a count alone, whose bound is meant for the whole run", async () => {
  const threshold = ["http_reqs=count<5000,abortOnFail", "http_req_failed=rate<0.1,abortOnFail"];
  const { plan, diagnostics } = await load(URL, { threshold, "abort-window": 30_000 });
  assert.deepEqual(
    plan.thresholds.map(({ windowMs }) => windowMs),
    [undefined, 30_000],
  );
  assert.match(diagnostics.at(-1).message, /does not apply to http_reqs count<5000/);
});

it("two expressions in one --threshold are refused", async () => {
  const { diagnostics } = await load(URL, { threshold: ["http_req_duration=p(95)<500,p(99)<900"] });
  assert.match(diagnostics.at(-1).message, /more than one expression/);
});
