// Tests that everything that reads a plan sees the steps inside other steps, and that errors point at their lines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileReferences } from "../../node/plan/files.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { allRequestsOf } from "../../node/plan/requests.ts";
import { notRunnable } from "../../node/plan/runnable.ts";
import { variableNames } from "../../node/plan/schema/data.ts";
import { secretNames } from "../../node/plan/secret-names.ts";
import { averageRequests } from "../../node/plan/steps.ts";
import { forSeeds } from "../support/random.ts";
import { errorsOf, flow, HEAD, plan } from "./plan-text.ts";

const GET = { get: "/" };

/** Puts the steps on line 18 and below, inside one of each kind of step. */
const nested = (...steps) => `${HEAD}scenarios:
  a:
    executor: constant-vus
    vus: 1
    duration: 1s
    flow:
      - choose:
          - weight: 1
            flow:
              - loop: { count: 2 }
                flow:
                  - if: vu > 1
                    flow: [{ get: /first, name: first }]
                    else:
                      - parallel:
${steps.map((step) => `                          - ${step}\n`).join("")}`;

for (const [step, key, message] of [
  ["{ get: /, timout: 1s }", "timout", /did you mean timeout/],
  ['{ get: "/{{ nobody }}" }', '"/{{', /no earlier step captures/],
  ['{ get: "/{{ env.NOPE }}" }', '"/{{', /env.NOPE, which is not set; pass -e NOPE=VALUE/],
  ['{ think: "{{ env.toString }}" }', '"{{', /env.toString, which is not set/],
  ["{ get: /, name: first }", "first", /already the name of another step/],
  ["{ get: http://127.0.0.1:9/ }", "http", /must be on a target/],
  ["{ if: nobody > 1, flow: [{ get: / }] }", "nobody", /no earlier step captures/],
  ["{ loop: { while: vu }, flow: [{ get: / }] }", "{ while", /must have max/],
  ["{ get: /, capture: { a: { json: '$[?' } } }", "'$[?", /must be a path such as/],
  ['{ get: /, tags: { a: "{{ secret.a }}" } }', '"{{', /a secret may only stand in what a step sends/],
]) {
  test(`${step} is refused at its line and column`, () => {
    const text = nested("get: /ok", step);
    const { faults } = parsePlan(text);
    assert.deepEqual(
      faults.map(({ line, column }) => [line, column]),
      [[19, text.split("\n")[18].indexOf(key) + 1]],
    );
    assert.match(faults[0].message, message);
  });
}

test("warnings point into nested steps", () => {
  const { warnings } = parsePlan(
    nested(
      '{ post: /, body: "@a.png" }',
      "{ head: /, expect: { body: a } }",
      "get: /$TOKEN",
      '{ get: /, tags: { a: "{{ uuid() }}" } }',
    ),
  );
  assert.deepEqual(
    warnings.map(({ line }) => line),
    [18, 19, 20, 21],
  );
});

const captures = { get: "/", capture: { x: { header: "x" } } };
const uses = { get: "/{{ x }}" };
for (const [text, message] of [
  [flow({ parallel: [captures, uses] }), /parallel\[1\].get: uses \{\{ x \}\}/],
  [flow({ if: "vu", flow: [captures], else: [uses] }), /else\[0\].get: uses \{\{ x \}\}/],
  [flow({ loop: { over: [1], as: "x" }, flow: [GET] }, uses), /flow\[1\].get: uses \{\{ x \}\}/],
  [plan({ flow: [captures] }, { teardown: [uses] }), /^teardown\[0\].get: uses \{\{ x \}\}/],
  [flow({ lop: { count: 1 }, flow: [GET] }), /did you mean loop/],
  [flow({ choose: [{ weight: 0, flow: [GET] }] }), /a weight above 0/],
  [flow({ loop: { count: 1 }, flow: [{ think: "1s" }] }), /at least one request/],
  [flow({ group: "a", flow: Array(5000).fill(GET) }), /at most 5000 steps, but has 5001/],
  [flow({ set: { a: "{{ secret.a }}" } }, GET), /a secret may only stand/],
  [flow({ set: { vu: 1 } }, GET), /built-in variable/],
  [flow({ get: "/", auth: { bearer: "a" }, headers: { Authorization: "b" } }), /which the step has already/],
  [flow({ post: "/", body: { hex: "abc" } }), /pairs of hexadecimal digits/],
  [flow({ post: "/", bodyFile: "a", json: 1 }), /at most one of/],
  [flow({ get: "/", capture: { a: { regex: "(a)", group: 2 } } }), /which its regex does not have/],
  [flow({ get: "/", capture: { a: { css: "a[" } } }), /must be a CSS selector/],
  [plan({}, { defaults: { headers: { a: "{{ tokn }}" } } }), /^defaults.headers.a: uses \{\{ tokn \}\}/],
  [plan({ flow: [captures] }, { defaults: { query: { a: "{{ x }}" } } }), /^defaults.query.a: applies to no step/],
  [
    plan({ flow: Array(200).fill(GET) }, { defaults: { headers: { a: "a".repeat(1e5) } } }),
    /^defaults: must add at most/,
  ],
  [plan({ http: { cookies: false }, flow: [{ get: "/", cookies: { a: 1 } }] }), /http.cookies: is false/],
  [plan({ flow: [{ parallel: [{ send: "a" }, { send: "b" }] }] }, { target: "tcp://127.0.0.1:1" }), /one connection/],
  [plan({}, { setup: [uses], data: { t: { fields: ["x"], rows: [[1]], order: "unique" } } }), /only for the scenarios/],
  [plan({}, { onMinority: "hold", data: { t: { csv: "a", order: "unique" } } }), /cannot be unique/],
  [plan({ flow: [{ group: "a", flow: [GET] }] }, { thresholds: { "group_duration{group:b}": ["avg<1"] } }), /no group/],
])
  test(`a plan is refused with ${message}`, () => assert.match(errorsOf(text).join("\n"), message));

test("settings take their values from the environment, and the document keeps only what templates use", () => {
  const env = { URL: "http://127.0.0.1:1/api", RATE: "25", PATH: "p", OTHER: "o", BRACE: "{" };
  const text = plan(
    { rate: "{{ env.RATE }}", duration: "{{env.RATE}}s", flow: [{ get: "/{{ env.PATH }}" }] },
    { target: "{{ env.URL }}" },
  );
  const { target, scenarios, env: kept } = JSON.parse(parsePlan(text, { env }).document);
  assert.deepEqual(
    [target, scenarios.a.rate, scenarios.a.duration, kept],
    ["http://127.0.0.1:1", 25, "25s", { PATH: "p" }],
  );
  const smuggled = plan({}, { tls: { ca: "{{ env.BRACE }}{ secret.key }}" } });
  assert.match(errorsOf(smuggled, { env }).join(), /^tls.ca: uses env.BRACE, whose value must not contain/);
});

const up = { post: "/up", multipart: { f: [{ file: "a.png" }], note: "{{ secret.b }}" } };
const EVERYWHERE = plan(
  {
    vuSetup: [{ get: "/{{ login }}", auth: { bearer: "{{ secret.a }}" } }],
    flow: [
      { choose: [{ weight: 3, flow: [{ loop: { count: 4 }, flow: [GET, { think: "1s" }] }] }, { flow: [up] }] },
      { group: "g", flow: [{ set: { a: "{{ term | upper }}" } }, GET] },
    ],
  },
  {
    setup: [{ if: "flag", flow: [{ put: "http://127.0.0.1:8080/", bodyFile: "b.bin" }] }],
    teardown: [GET],
    tls: { cert: "me.pem", key: "{{ secret.c }}" },
    data: {
      logins: { fields: ["login"], rows: [[1]], order: "unique" },
      terms: { fields: ["term"], rows: [[1]], order: "unique" },
      more: { json: "more.json" },
    },
    thresholds: { "http_reqs{group:g,name:GET / #2}": ["count>0"], "group_duration{group:g}": ["avg<1"] },
  },
);

test("names, files, secrets, variables, estimates and --target reach every step", () => {
  const { plan, document, faults } = parsePlan(EVERYWHERE, { target: "http://127.0.0.1:9/api" });
  assert.equal(faults, undefined);
  assert.deepEqual(
    allRequestsOf(plan).map(({ step }) => `${step.name} = ${step.url}`),
    [
      "GET /{{ login }} = /api/{{ login }}",
      "GET / = /api/",
      "POST /up = /api/up",
      "GET / #2 = /api/",
      "PUT http://127.0.0.1:9/ = http://127.0.0.1:9/api/",
      "GET / #3 = /api/",
    ],
  );
  assert.deepEqual(
    fileReferences(document).map(({ kind, name }) => `${kind} ${name}`),
    ["table more.json", "tls me.pem", "body b.bin", "body a.png"],
  );
  assert.deepEqual(
    notRunnable(plan).map(({ path }) => path),
    ["data.more", "tls.cert", "scenarios.a.flow[0].choose[1].flow[0]", "setup[0].flow[0]"],
  );
  assert.deepEqual(secretNames(plan), ["a", "b", "c"]);
  assert.deepEqual([...variableNames(document).used].sort(), ["flag", "login", "term"]);
  const [{ flow, tables, vuTables }] = plan.scenarios;
  assert.deepEqual([tables, vuTables, averageRequests(flow)], [["terms"], ["logins"], 4.25]);
});

test("a plan with any one value replaced is accepted or refused, and never breaks the parser", () => {
  const values = [
    null,
    0,
    -1,
    "",
    "{{",
    "{{ a.b }}",
    [],
    [null],
    [[GET]],
    {},
    { flow: 1 },
    { loop: 1 },
    { choose: [1] },
    { set: [] },
    up,
  ];
  const placesOf = (value) =>
    Object.entries(value).flatMap(([key, each]) => [[value, key], ...(typeof each === "object" ? placesOf(each) : [])]);
  forSeeds(600, (random) => {
    const document = { ...JSON.parse(EVERYWHERE), defaults: { query: { a: [1] } }, env: { A: 1 } };
    const [parent, key] = random.pick(placesOf(document));
    parent[key] = random.pick(values);
    assert.doesNotMatch(
      errorsOf(JSON.stringify(document)).join(),
      /cannot be read as YAML/,
      `${key}: ${JSON.stringify(parent[key])}`,
    );
  });
});

test("the habits of other tools get a hint", () => {
  const steps = [
    { sleep: 1 },
    { get: "/", params: {} },
    { post: "/", body: { a: 1 } },
    { if: "vu == done", flow: [{ get: "/" }] },
  ];
  const scenarios = { a: { executor: "shared-iterations", vus: 1, iterations: 1, flow: steps } };
  const text = JSON.stringify(parsePlan(JSON.stringify({ name: "x", target: "http://127.0.0.1:1", scenarios })));
  for (const hint of ["think: 1s", "did you mean query?", "with json or form", "needs quotes: 'done'"])
    assert.ok(text.includes(hint), hint);
});
