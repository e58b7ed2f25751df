// Tests the warnings about plans that are valid but probably do not say what was meant.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { peakVus } from "../../node/engine/threads/vu-limit.ts";
import { type ParseOptions, parsePlan } from "../../node/plan/parse.ts";
import { DURATION_PATTERN } from "../../node/plan/syntax/units.ts";
import { DURATION_PATHS, STEP_DURATION_PATHS } from "../../node/plan/warnings/bare-durations.ts";
import { TOOLS } from "../../node/tools/table.ts";
import { flow, plan } from "./plan-text.ts";

function warningsOf(text: string, options?: ParseOptions): string[] {
  const parsed = parsePlan(text, options);
  assert.ok(parsed.ok, JSON.stringify(parsed));
  return parsed.warnings.map(({ path, message }) => `${path}: ${message}`);
}

const thresholds = (metric: string, threshold: unknown) => plan({}, { thresholds: { [metric]: [threshold] } });
const TWO = { target: ["http://127.0.0.1:1", "http://127.0.0.1:2"] };
const BASE = { target: "http://127.0.0.1:1/api" };

const WARNED: readonly (readonly [string, RegExp, ParseOptions?])[] = [
  [flow({ post: "/", json: { a: ["${PASSWORD:-hidden}"] } }), /json\.a\[0\]: has \$\{PASSWORD\}, which/],
  [flow({ post: "/", form: { "${FIELD}": 1 } }), /has \$\{FIELD\}/],
  [flow({ get: "/${__ENV.ID}" }), /has \$\{__ENV\.ID\}/],
  [flow({ get: "/", headers: { authorization: "Bearer $TOKEN" } }), /has \$TOKEN,/],
  [plan({}, { target: "http://${HOST}:8080" }), /^target: has \$\{HOST\}/],
  [flow({ post: "/", json: '{"a": 1}' }), /json: is text, so it is sent as one JSON string/],
  [flow({ post: "/", multipart: { f: "@a.png" } }), /multipart\.f: .*write \{ file: a\.png \}/],
  [flow({ head: "/", expect: { body: "x" } }), /expect\.body: can never pass, .* HEAD/],
  [flow({ head: "/", capture: { a: { json: "$.a" } } }), /capture\.a: can never find a value/],
  [flow({ get: "/", expect: { status: 204, json: { "$.a": 1 } } }), /status 204 has no body/],
  [flow({ get: "/", expect: { status: 100 } }), /never the final one/],
  [flow({ get: "/", expect: { headers: { a: "b " } } }), /surrounding blanks/],
  [thresholds("checks", "rate>0.99"), /always passes/],
  [thresholds("http_req_failed", "rate<0"), /can never pass/],
  [thresholds("http_req_failed", "rate>1"), /can never pass/],
  [thresholds("http_reqs", { threshold: "count>0", delayAbortEval: "1s" }), /abortOnFail is not true/],
  [thresholds("http_reqs", { threshold: "count>0", abortOnFail: true, delayAbortEval: "1m" }), /scenarios end before/],
  [plan({}, TWO), /^target\[1\]: gets no load/],
  [plan({ flow: [{ ws: "/a", send: "x" }] }, { target: ["ws://a.test", "ws://b.test"] }), /^target\[1\]: gets no/],
  [plan({}, { data: { d: { fields: ["id"], rows: [[1]] } } }), /^data\.d: has no effect/],
  [plan({}, { protos: "a.proto" }), /^protos: has no effect/],
  [plan({ flow: [{ send: "x" }], http: { cookies: true } }, { target: "tcp://127.0.0.1:1" }), /http: has no effect/],
  [plan({ flow: [{ grpc: "a.B/C" }], http: { redirects: 1 } }, { protos: "a.proto" }), /redirects: has no effect/],
  [plan({ flow: [{ get: "{{ run }}" }] }, BASE), /does not get the target's base path \/api/],
  [plan({ flow: [{ grpc: "a.B/C" }] }, { ...BASE, protos: "a.proto" }), /does not get the target's base path/],
  [plan({}, BASE), /has the base path \/api, which --target replaces too/, { target: "http://127.0.0.1:2" }],
  [plan({}, { target: undefined }), /without its query/, { defaultTarget: "http://127.0.0.1:2/hit?a=1" }],
];

for (const [text, expected, options] of WARNED) {
  test(`a plan gets exactly the warning ${expected}`, () => {
    const warnings = warningsOf(text, options);
    assert.equal(warnings.length, 1, warnings.join("\n"));
    assert.match(warnings[0]!, expected);
  });
}

test("plans that mean what they say get no warning", () => {
  for (const text of [
    plan({ startTime: 0 }),
    flow({ post: "/?$filter=a", json: { timeout: 5, price: "${{ vu }}", query: "query($USER_ID: ID)" } }),
    flow({ head: "/", capture: { a: { header: "etag" } } }, { get: "/", expect: { status: [200, 204], body: "x" } }),
    plan({ flow: [{ get: "/" }, { get: "http://127.0.0.1:2/{{ vu }}" }] }, TWO),
    plan({ http: { redirects: 1 } }, TWO),
    ...[
      ["ws://127.0.0.1:2", "/chat?a=1"],
      ["ws://a.test", "/chat"],
      ["wss://a.test:443", "wss://a.test/{{ vu }}"],
      ["ws://a.test", "ws://{{ vu }}.test/chat"],
    ].map(([origin, ws]) => plan({ flow: [{ get: "/" }, { ws, send: "x" }] }, { target: ["http://b.test", origin] })),
    plan({ flow: [{ get: "/{{id}}" }] }, { data: { d: { fields: ["id", "other"], rows: [[1, 2]] } } }),
  ])
    assert.deepEqual(warningsOf(text), [], text);
  assert.deepEqual(warningsOf(plan({}), { defaultTarget: "http://127.0.0.1:8080/" }), []);
  assert.deepEqual(warningsOf(plan({}, { target: "http://${HOST}" }), { target: "http://127.0.0.1:1" }), []);
});

test("a duration without a unit is refused, except in the plan of a run that the swarm already has", () => {
  for (const [text, path] of [
    [plan({}, { start: { delay: 5 } }), "start.delay"],
    [plan({ gracefulStop: "5" }), "scenarios.a.gracefulStop"],
    [
      flow({ if: "true", flow: [{ get: "/", expect: { maxDuration: 5 } }] }),
      "scenarios.a.flow[0].flow[0].expect.maxDuration",
    ],
    [
      thresholds("http_reqs", { threshold: "count>0", abortOnFail: true, delayAbortEval: 5 }),
      "thresholds.http_reqs[0].delayAbortEval",
    ],
  ]) {
    assert.deepEqual(
      parsePlan(text).faults.map((one) => [one.path, one.message]),
      [[path, "must have a unit: 5s or 5ms"]],
    );
    const { document } = parsePlan(text, { isPublished: true });
    assert.deepEqual([parsePlan(document).ok, parsePlan(document, { isPublished: true }).ok], [false, true]);
  }
});

test("every key of the schema that accepts a bare duration is searched for one", () => {
  const schema = JSON.parse(readFileSync(new URL("../../docs/plan.schema.json", import.meta.url), "utf8"));
  const found = new Set<string>();
  const visit = (node: any, path: string[]): void => {
    if (typeof node !== "object") return;
    // Steps contain steps and tests contain tests, so each is followed only where it is outermost.
    const lists = path.filter((key) =>
      ["setup", "renew", "teardown", "vuSetup", "flow", "else", "parallel"].includes(key),
    );
    if (lists.length > 1 || path.includes("not") || path.includes("length")) return;
    const options = node.anyOf ?? [];
    if (options[0]?.pattern === DURATION_PATTERN && options[1]?.type === "number") found.add(path.join("."));
    if (node.$ref)
      visit(
        node.$ref
          .split("/")
          .slice(1)
          .reduce((at: any, key: string) => at[key], schema),
        path,
      );
    for (const option of options) visit(option, path);
    for (const [key, child] of Object.entries(node.properties ?? {})) visit(child, [...path, key]);
    for (const child of [node.items, node.additionalProperties]) visit(child, [...path, "*"]);
  };
  visit(schema, []);
  assert.ok(found.has("scenarios.*.flow.*.timeout"));
  const flows = ["setup", "renew", "teardown", "scenarios.*.vuSetup", "scenarios.*.flow"];
  const ofSteps = flows.flatMap((flow) => STEP_DURATION_PATHS.map((path) => `${flow}.*.${path}`));
  const ofTools = TOOLS.map((tool) => tool.format().own).flatMap(
    (own) => own?.durations?.map((key) => `${own.key}.${key}`) ?? [],
  );
  assert.deepEqual([...found.difference(new Set([...DURATION_PATHS, ...ofSteps, ...ofTools]))], []);
});

test("the VUs of scenarios add up only while they overlap", () => {
  const peakOf = (b: object) => {
    const a = { executor: "constant-vus", vus: 600, duration: "10s", flow: [{ get: "/" }] };
    const parsed = parsePlan(plan({}, { scenarios: { a, b: { flow: a.flow, ...b } } }));
    assert.ok(parsed.ok);
    return peakVus(parsed.plan);
  };
  assert.equal(peakOf({ executor: "constant-vus", vus: 500, duration: "1s", startTime: "10s" }), 600);
  assert.equal(peakOf({ executor: "per-vu-iterations", vus: 500, iterations: 1, startTime: "9s" }), 1100);
  assert.equal(peakOf({ executor: "ramping-vus", startVUs: 0, stages: [{ duration: "20s", target: 1000 }] }), 1100);
  assert.equal(peakOf({ executor: "constant-arrival-rate", rate: 1, duration: "1s", maxVUs: 50_000 }), 600);
});
