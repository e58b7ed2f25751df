// Tests what the parser produces for valid plans.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ParseOptions, parsePlan } from "../../node/plan/parse.ts";
import { formatDiagnostics } from "../../node/plan/syntax/diagnostics.ts";
import type { RequestStep, Plan } from "../../node/plan/types.ts";
import { HEAD, errorsOf, flow, plan } from "./plan-text.ts";

function parsed(text: string, options?: ParseOptions): Plan {
  const result = parsePlan(text, options);
  assert.ok(result.ok, result.ok ? "" : formatDiagnostics("plan", result.faults));
  return result.plan;
}

function stepsOf(text: string): RequestStep[] {
  return parsed(text).scenarios.flatMap((scenario) => scenario.flow.filter((step) => step.kind === "request"));
}

test("a complete plan becomes plain data with every default filled in", () => {
  const text = `${HEAD}scenarios:
  browse:
    executor: ramping-arrival-rate
    timeUnit: 1m
    startTime: 5s
    stages: [{ duration: 30s, target: 300 }, { duration: 0, target: 120 }]
    maxVUs: 50
    preAllocatedVUs: 50
    weight: 1
    flow:
      - post: /a/{{ t }}?q=a b
        name: first
        headers: { X-Run: "{{ run }}" }
        json: { n: 1, s: "{{ vu }}" }
        expect:
          { maxDuration: 500ms, headers: { Content-Type: x }, body: yes, json: { "$[0].id": tt }, status: [200, 201] }
        capture: { id: { json: "$[0].id" }, h: { header: X-Y }, r: { regex: "a(.)" } }
      - think: { min: 1s, max: 3s }
      - get: /b/{{ id }}
data: { d: { fields: [t, n], rows: [[a, 1], [true, x]] } }
thresholds:
  http_req_failed: [{ threshold: "rate<0.1", abortOnFail: true, delayAbortEval: 10s }]
  http_req_duration{name:first}: ["p(95)<50"]
`;
  assert.deepEqual(parsed(text), {
    kind: "flow",
    name: "x",
    targets: ["http://127.0.0.1:8080"],
    start: { minAgents: 1, delayMs: 0 },
    onMinority: "stop",
    scenarios: [
      {
        name: "browse",
        executor: {
          kind: "ramping-arrival-rate",
          curve: {
            startPerSecond: 0,
            stages: [
              { durationMs: 30_000, targetPerSecond: 5 },
              { durationMs: 0, targetPerSecond: 2 },
            ],
          },
          maxVUs: 50,
        },
        startTimeMs: 5000,
        gracefulStopMs: 30_000,
        flow: [
          {
            kind: "request",
            protocol: "http",
            name: "first",
            method: "POST",
            url: "/a/{{ t }}?q=a%20b",
            headers: { "X-Run": "{{ run }}", "content-type": "application/json" },
            body: '{"n":1,"s":"{{ vu }}"}',
            bodyFormat: "json",
            timeoutMs: 30_000,
            checks: [
              { name: "first: status is 200 or 201", kind: "status", anyOf: [200, 201] },
              { name: 'first: json $[0].id is "tt"', kind: "json", path: "$[0].id", equals: "tt" },
              { name: 'first: body contains "yes"', kind: "body", contains: "yes" },
              { name: 'first: header content-type is "x"', kind: "header", header: "content-type", equals: "x" },
              { name: "first: duration < 500ms", kind: "maxDuration", maxMs: 500 },
            ],
            captures: [
              { variable: "id", source: { kind: "json", path: "$[0].id" } },
              { variable: "h", source: { kind: "header", header: "x-y" } },
              { variable: "r", source: { kind: "regex", pattern: "a(.)" } },
            ],
          },
          { kind: "think", minMs: 1000, maxMs: 3000 },
          {
            kind: "request",
            protocol: "http",
            name: "GET /b/{{ id }}",
            method: "GET",
            url: "/b/{{ id }}",
            headers: {},
            body: null,
            timeoutMs: 30_000,
            checks: [],
            captures: [],
          },
        ],
      },
    ],
    data: {
      d: {
        fields: ["t", "n"],
        rows: [
          ["a", "1"],
          ["true", "x"],
        ],
      },
    },
    thresholds: [
      {
        metric: "http_req_failed",
        tags: {},
        expression: "rate<0.1",
        aggregator: "rate",
        comparison: "<",
        bound: 0.1,
        abortOnFail: true,
        delayAbortEvalMs: 10_000,
      },
      {
        metric: "http_req_duration",
        tags: { name: "first" },
        expression: "p(95)<50",
        aggregator: { percentile: 95 },
        comparison: "<",
        bound: 50,
        abortOnFail: false,
        delayAbortEvalMs: 0,
      },
    ],
  });
});

for (const [executor, options, expected] of [
  [
    "constant-arrival-rate",
    { rate: "300/m", duration: "2s" },
    { curve: { startPerSecond: 5, stages: [{ durationMs: 2000, targetPerSecond: 5 }] }, maxVUs: null },
  ],
  ["constant-vus", { vus: 3, duration: "2s" }, { vus: 3, durationMs: 2000 }],
  [
    "ramping-vus",
    { stages: [{ duration: "2s", target: 5 }] },
    { startVUs: 1, stages: [{ durationMs: 2000, target: 5 }], gracefulRampDownMs: 30_000 },
  ],
  ["shared-iterations", { vus: 2, iterations: 10 }, { vus: 2, iterations: 10, maxDurationMs: 600_000 }],
  ["per-vu-iterations", { vus: 2, iterations: 1, maxDuration: "3s" }, { vus: 2, iterations: 1, maxDurationMs: 3000 }],
] as const) {
  test(`${executor} accepts k6's options`, () => {
    const text = JSON.stringify({
      name: "x",
      target: "http://x",
      scenarios: { a: { executor, ...options, flow: [{ get: "/" }] } },
    });
    assert.deepEqual(parsed(text).scenarios[0]!.executor, { kind: executor, ...expected });
  });
}

test("unnamed requests are named by method and URL, with a suffix that avoids duplicates and explicit names", () => {
  const steps = stepsOf(flow({ get: "/a" }, { get: "/a" }, { get: "/b", name: "GET /a #2" }, { post: "/a" }));
  assert.deepEqual(
    steps.map((step) => step.name),
    ["GET /a", "GET /a #3", "GET /a #2", "POST /a"],
  );
});

test("generating names for many identical requests takes linear time", (t) => {
  const has = t.mock.method(Set.prototype, "has");
  const shared = {
    executor: "constant-arrival-rate",
    rate: 1,
    duration: "1s",
    flow: new Array(100).fill({ get: "/a" }),
  };
  const lookups = (scenarios: number) => {
    has.mock.resetCalls();
    const text = plan(
      {},
      { scenarios: Object.fromEntries(Array.from({ length: scenarios }, (_, i) => [`s${i}`, shared])) },
    );
    assert.equal(new Set(stepsOf(text).map((step) => step.name)).size, scenarios * 100);
    return has.mock.callCount();
  };
  const [one, four] = [lookups(1), lookups(4)];
  assert.ok(four < 5 * one, `${one} for 100, ${four} for 400`);
});

test("a threshold may name a step whose name is unambiguous within the threshold's scope", () => {
  const scenario = (...steps: object[]): object => ({ executor: "constant-vus", vus: 1, duration: "1s", flow: steps });
  const scenarios = {
    a: scenario({ get: "/" }, { get: "/b", name: "GET /c" }),
    b: scenario({ get: "/" }, { get: "/c" }, { get: "/c" }),
  };
  const names = ["scenario:a,name:GET /", "name:GET / #2", "name:GET /c", "name:GET /c #2"];
  const thresholds = Object.fromEntries(names.map((name) => [`http_reqs{${name}}`, ["count>1"]]));
  assert.deepEqual(errorsOf(plan({}, { scenarios, thresholds })), []);
});

test("a form is URL-encoded and keeps its variables for later expansion", () => {
  const [step] = stepsOf(flow({ post: "/", form: { "a b": "c&d {{ vu }}", "n[{{ run }}]": 1 } }));
  assert.equal(step!.body, "a%20b=c%26d%20{{ vu }}&n%5B{{ run }}%5D=1");
  assert.deepEqual(step!.headers, { "content-type": "application/x-www-form-urlencoded" });
});

test("headers, form fields and table cells keep their spelling even if YAML reads them as numbers or booleans", () => {
  const text = `${HEAD}scenarios:
  a:
    executor: constant-vus
    vus: 1
    duration: 1.0s
    flow:
      - post: /
        headers: { x-version: &version 1.0, x-long: 12345678901234567890 }
        form: { zip: 01234, sure: True, version: *version }
        expect: { headers: { x-version: 1.10 }, json: { $.price: 1.10 } }
      - post: /
        json: { headers: { x-version: 1.0 } }
data: { d: { fields: [zip, price], rows: [[01234, 1.10]] } }
`;
  const [form, json] = stepsOf(text);
  assert.deepEqual([form!.headers["x-version"], form!.headers["x-long"]], ["1.0", "12345678901234567890"]);
  assert.equal(form!.body, "zip=01234&sure=True&version=1.0");
  assert.deepEqual(
    form!.checks.map((check) => "equals" in check && check.equals),
    [1.1, "1.10"],
  );
  assert.equal(json!.body, '{"headers":{"x-version":1}}');
  assert.deepEqual(parsed(text).data["d"]!.rows, [["01234", "1.10"]]);
});

test("what a step sends keeps its spelling wherever the step or its defaults are written", () => {
  const sent = "headers: { a: N }, query: { a: N, b: [N], N: c }, auth: { basic: { username: N, password: N } }";
  const step = `{ post: /, ${sent}, cookies: { a: N, b: { value: N, path: / } }, form: { a: [N] }, tags: { a: N } }`;
  const text = `name: x
target: [http://127.0.0.1:8080, redis://127.0.0.1]
env: { V: N }
tls: { pfx: a.pfx, passphrase: N }
defaults: { ${sent} }
setup: [${step}]
teardown: [{ post: "/{{ env.V }}", multipart: { a: N, b: [{ value: N }] }, auth: { bearer: N } }]
scenarios:
  a:
    executor: constant-vus
    vus: 1
    duration: 1s
    tags: { b: N }
    defaults: { ${sent} }
    vuSetup: [${step}, { redis: [SET, a, N] }]
    flow:
      - loop: { count: 01 }
        flow: [{ if: vu == 1, flow: [${step}], else: [{ choose: [{ weight: 1.0, flow: [{ parallel: [${step}] }] }] }] }]
`;
  for (const spelling of ["1.0", "007", "1e3", "True"]) {
    const [plain, quoted] = [spelling, `"${spelling}"`].map((each) => parsed(text.replace(/\bN\b/g, each)));
    assert.deepEqual(plain, quoted);
  }
});

test("a variable is a number in a setting that takes one, and keeps its spelling in one that takes text", () => {
  const { scenarios, tls } = parsed(
    `${HEAD}env: { V: 1e1 }
tls: { pfx: a.pfx, passphrase: "0{{ env.V }}" }
scenarios:
  a: { executor: constant-vus, vus: "{{ env.V }}", duration: 1s, redis: { database: 01 }, flow: [{ redis: PING }] }
`.replace("http:", "redis:"),
  );
  assert.equal(scenarios[0].executor.vus, 10);
  assert.equal(tls.passphrase, "01e1");
});

const FORM = "application/x-www-form-urlencoded";

for (const [what, body, format] of [
  ["json", { json: "{{ vu }}" }, "json"],
  ["json and an explicit content type", { json: 1, headers: { "content-type": "text/plain" } }, "json"],
  ["a form", { form: { a: 1 } }, "form"],
  ["a form and an explicit content type", { form: { a: 1 }, headers: { "content-type": "text/plain" } }, "form"],
  ["a body without a content type", { body: "x" }, undefined],
  ["a JSON content type", { body: "x", headers: { "content-type": "application/json" } }, "json"],
  [
    "a JSON content type in mixed case with a charset",
    { body: "x", headers: { "Content-Type": "Application/JSON ; charset=utf-8" } },
    "json",
  ],
  ["the content type text/json", { body: "x", headers: { "content-type": "text/json" } }, "json"],
  ["a +json content type", { body: "x", headers: { "content-type": "application/problem+json" } }, "json"],
  ["newline-delimited JSON", { body: "x", headers: { "content-type": "application/x-ndjson" } }, "json"],
  ["a form content type", { body: "a=1", headers: { "content-type": FORM } }, "form"],
  [
    "a content type that only resembles JSON",
    { body: "x", headers: { "content-type": "application/json5" } },
    undefined,
  ],
  [
    "JSON only in a parameter of the content type",
    { body: "x", headers: { "content-type": "text/plain; a=application/json" } },
    undefined,
  ],
  ["XML", { body: "x", headers: { "content-type": "application/xml" } }, undefined],
  ["a variable as its content type", { body: "x", headers: { "content-type": "{{ run }}" } }, undefined],
  ["no body", { headers: { "content-type": "application/json" } }, undefined],
] as const) {
  test(`values are escaped for ${format ?? "text"} in the body of a request with ${what}`, () => {
    const [step] = stepsOf(flow({ post: "/", ...body }));
    assert.equal(step!.bodyFormat, format);
  });
}

test("an explicit content type is not overridden", () => {
  const [step] = stepsOf(flow({ post: "/", json: null, headers: { "Content-Type": "application/ld+json" } }));
  assert.deepEqual([step!.headers, step!.body], [{ "Content-Type": "application/ld+json" }, "null"]);
});

test("the default target applies only to a plan without a target, and becomes part of the document", () => {
  const text = plan({}).replace('"target": "http://127.0.0.1:8080",', "");
  assert.deepEqual(errorsOf(text), [
    "target: is missing. The origin that the plan sends load to, such as http://127.0.0.1:8080.",
  ]);
  const result = parsePlan(text, { defaultTarget: "http://127.0.0.1:9/" });
  assert.ok(result.ok);
  assert.deepEqual(result.plan.targets, ["http://127.0.0.1:9"]);
  assert.deepEqual(parsePlan(result.document), result);
  assert.deepEqual(parsed(plan({}), { defaultTarget: "http://127.0.0.1:9/" }).targets, ["http://127.0.0.1:8080"]);
});

test("YAML aliases are expanded and count in full towards the limit on values", () => {
  const a = "&a { executor: constant-arrival-rate, rate: 1, duration: 1s, flow: [{ get: / }] }";
  const steps = `${HEAD}scenarios:\n  a: ${a}\n  b: *a\n`;
  assert.deepEqual(
    parsed(steps).scenarios.map(({ name, flow: [step] }) => [name, (step as RequestStep).name]),
    [
      ["a", "GET /"],
      ["b", "GET / #2"],
    ],
  );
  const lines = ["a0: &a0 [1,1,1,1,1,1,1,1,1,1]"];
  for (let i = 1; i < 9; i++) lines.push(`a${i}: &a${i} [${new Array(10).fill(`*a${i - 1}`).join(",")}]`);
  assert.match(errorsOf(lines.join("\n")).join(), /more than 1000000 values/);
});

test("the parsed plan has a precision only if it is high", () => {
  assert.deepEqual(
    [{}, { precision: "normal" }, { precision: "high" }].map((more) => parsed(plan({}, more)).precision),
    [undefined, undefined, "high"],
  );
});
