// Tests merge keys and line ends in YAML, and the positions of their errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { parsePlan } from "../../../node/plan/parse.ts";
import { readYaml } from "../../../node/plan/syntax/source.ts";
import "../../../node/tools/table.ts";
import { forSeeds } from "../../support/random.ts";

const PLAN = `name: x
target: http://x
scenarios:
  a: &a
    executor: constant-vus
    vus: 1
    duration: 1s
    flow:
      # The body has two lines.
      - post: /
        headers: &h { x-version: 1.0 }
        body: |
          one
          two
`;

const faultsOf = (text: string) =>
  parsePlan(text).faults.map(({ line, column, path, message }) => `${line}:${column} ${path} ${message}`);

test("a plan with merge keys has the document of the plan that is written out", () => {
  const flow = (headers: string) => `flow: [{ get: /, headers: { ${headers}, y: z } }]`;
  const merged = parsePlan(`${PLAN}  b: { vus: 2, <<: *a, ${flow("<<: *h")} }\n`);
  const plain = parsePlan(
    `${PLAN}  b: { executor: constant-vus, vus: 2, duration: 1s, ${flow('x-version: "1.0"')} }\n`,
  );
  assert.ok(merged.ok);
  assert.equal(merged.document, plain.document);
  assert.deepEqual(readYaml('"<<": { a: 1 }').value, { "<<": { a: 1 } });
});

test("merges give the values that the YAML library gives, and each key is located where its value is", () => {
  forSeeds(200, (random) => {
    let value = 100;
    const lines = Array.from({ length: 5 }, (_, i) => {
      const entries = ["a", "b", "c"].filter(() => random.next() < 0.4).map((key) => `${key}: ${value++}`);
      const alias = () => `*m${random.integer(0, i - 1)} `;
      const source = () => random.pick([alias(), `[${alias()}, ${alias()}]`, `{ b: ${value++} }`]);
      if (i > 0) entries.splice(random.integer(0, entries.length), 0, `<<: ${source()}`);
      return `m${i}: &m${i} { ${entries.join(", ")} }`;
    });
    const read = readYaml(lines.join("\n"));
    assert.deepEqual(read.value, parse(lines.join("\n"), { merge: true, maxAliasCount: -1 }));
    for (const [key, expected] of Object.entries(read.value.m4)) {
      const { line, column } = read.locate({ path: ["m4", key], message: "" });
      assert.equal(lines[line - 1].slice(column - 1, column + 2), String(expected));
    }
  });
});

test("errors in and around a merge have their positions", () => {
  const merged = faultsOf(`${PLAN.replace("vus: 1", "vus: -1")}  b: { <<: *a }\n  c: { <<: *a, vus: 0 }\n`);
  assert.deepEqual(
    merged.map((fault) => fault.split(" ", 2).join(" ")),
    ["6:10 scenarios.a.vus", "6:10 scenarios.b.vus", "16:21 scenarios.c.vus"],
  );
  assert.match(faultsOf(`${PLAN}  b: { <<: [*a, 7] }`).join(), /^15:17 .* must be a map or a list of maps/);
  assert.match(faultsOf(`${PLAN}  b: { <<: *z }`).join(), /^15:12 .* refers to \*z, which is not defined/);
  assert.match(faultsOf(`${PLAN}  b: { <<: *a, <<: *a }`).join(), /^15:16 .* appears twice/);
  assert.match(faultsOf(`${PLAN}  b: { <<: { __proto__: {} } }`).join(), /must not have the key __proto__/);
});

test("merges count towards the limits on depth and values", () => {
  assert.match(faultsOf("a: &a { <<: *a }").join(), /nested more than 32 levels/);
  const levels = Array.from({ length: 9 }, (_, i) => `m${i + 1}: &m${i + 1} { <<: [${`*m${i}, `.repeat(10)}] }`);
  assert.match(faultsOf(["m0: &m0 {}", ...levels].join("\n")).join(), /more than 1000000 values/);
});

test("line ends change neither the document nor the positions of errors", () => {
  const invalid = `${PLAN}extra: 1\n`;
  for (const ends of [["\r\n"], ["\r"], ["\r", "\n", "\r\n"]]) {
    let line = 0;
    const saved = (text: string) => text.replaceAll("\n", () => ends[line++ % ends.length]);
    assert.equal(parsePlan(saved(PLAN)).document, parsePlan(PLAN).document);
    assert.deepEqual(faultsOf(saved(invalid)), faultsOf(invalid));
  }
});

test("a CR inside a value stays in a text with line feeds", () => {
  assert.deepEqual(readYaml('a: "1\r2"\nb: |\n  3\r4\n').value, { a: "1\r2", b: "3\r4\n" });
});

test("the faults of pasted text are named", () => {
  assert.match(faultsOf(PLAN.replace(": ", ":\u00a0")).join("\n"), /^1:1 .*no-break space.*$/);
  assert.match(faultsOf(`\`\`\`yaml\n${PLAN}\`\`\`\n`).join("\n"), /^1:1 .*remove the ``` lines.*$/);
  assert.match(faultsOf('// A plan.\n{\n"name": "x"\n}').join("\n"), /^1:1 .*a comment starts with #$/);
});
