// Tests that all errors in a plan are reported together, each with its position in the text.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { formatDiagnostics, pathText } from "../../../node/plan/syntax/diagnostics.ts";
import "../../../node/tools/table.ts";

function lines(text: string): string[] {
  const result = parsePlan(text);
  return result.ok ? [] : formatDiagnostics("p.yaml", result.faults).split("\n");
}

test("all errors are reported together, at their key or value and in source order", () => {
  const text = `name: x
targt: http://127.0.0.1:8080
scenarios:
  a:
    executor: constant-arrival-rate
    rate: -1
    flow:
      - get: /
        expect: { status: 20 }
      - get: /{{ x }}
  b:
    executor: nonsense
    flow: [{ think: 1s }]
thresholds:
  nonsense: ["rate<1"]
  checks: ["rate<2"]
`;
  const places = lines(text).map((line) => line.split(" ").slice(0, 2).join(" "));
  assert.deepEqual(places, [
    "p.yaml:1:1 target:",
    "p.yaml:2:1 targt:",
    "p.yaml:4:3 scenarios.a.duration:",
    "p.yaml:6:11 scenarios.a.rate:",
    "p.yaml:9:27 scenarios.a.flow[0].expect.status:",
    "p.yaml:10:14 scenarios.a.flow[1].get:",
    "p.yaml:12:15 scenarios.b.executor:",
    "p.yaml:13:11 scenarios.b.flow:",
    "p.yaml:15:3 thresholds.nonsense:",
    "p.yaml:16:12 thresholds.checks[0]:",
  ]);
});

test("errors in single-line JSON have positions too", () => {
  assert.deepEqual(lines('{"name":"x","target":"http://x","scenarios":{"a":3}}'), [
    "p.yaml:1:50 scenarios.a: must be a map, but is 3",
  ]);
});

test("a YAML syntax error is reported where parsing failed", () => {
  assert.match(lines('name: x\ntarget: "http').join(), /^p\.yaml:2:\d+ is not valid YAML: /);
});

test("a syntax error does not suggest quotes for a template that already has them", () => {
  const found = lines('{\n"name": "x"\n"target": "{{ vu }}"\n}');
  assert.match(found.join(), /^p\.yaml:3:1 is not valid YAML: /);
  assert.doesNotMatch(found.join(), /quotes/);
});

for (const [step, place] of [
  ["get: {{ vu }}", "5:14 scenarios.a.flow[0].get"],
  ["get: {{ vu }}/x", "5:22"],
  ["{ post: /, json: { id: {{ vu }} } }", "5:32 scenarios.a.flow[0].json.id"],
  ["{ get: /, headers: { authorization: Bearer {{ uuid }}, x: 1 } }", "5:52"],
] as const) {
  test(`an unquoted template gives one error, which suggests quotes: ${step}`, () => {
    const found = lines(`name: x\nscenarios:\n  a:\n    flow:\n      - ${step}\n      - get: /a/{{ vu }}\n`);
    assert.equal(found.length, 1, found.join("\n"));
    assert.ok(found[0]!.startsWith(`p.yaml:${place}`), found.join());
    assert.match(found[0]!, /; put text with \{\{ \}\} in quotes$/);
  });
}

test("errors beyond the first 100 are counted but not listed", () => {
  const keys = Array.from({ length: 150 }, (_, i) => `key${i}: 1`).join("\n");
  const listed = lines(keys);
  assert.equal(listed.length, 101);
  // There are 153 errors: 150 unknown keys, and the missing name, target and scenarios.
  assert.match(listed.at(-1)!, /and 53 more errors, not listed$/);
});

for (const [path, text] of [
  [[], ""],
  [["a"], "a"],
  [["a", 0, "b-c", "d"], "a[0].b-c.d"],
  [["a", "x y", "$.z"], 'a["x y"]["$.z"]'],
] as const) {
  test(`the path ${JSON.stringify(path)} is formatted as ${text}`, () => assert.equal(pathText(path), text));
}
