// Tests how templates are compiled and which variables they read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadswarmError } from "../../../../../node/common/errors.ts";
import { verbatim, type EscapeContext } from "../../../../../node/plan/syntax/escape.ts";
import type { Plan } from "../../../../../node/plan/types.ts";
import { compileTemplate } from "../../../../../node/tools/flow/runtime/values/template.ts";
import { Scope, type Variables } from "../../../../../node/tools/flow/runtime/values/variables.ts";
import { planOf, rate, scenario, step } from "../../../../engine/support.ts";

const capture = (variable: string) => ({ variable, source: { kind: "header" as const, header: "x" } });

const flow = [step("/", { captures: [capture("token"), capture("id"), capture("token")] })];
const plan: Plan = {
  ...planOf("http://127.0.0.1", scenario(rate(1, 1, 1_000), flow)),
  data: {
    titles: {
      fields: ["title", "year"],
      rows: [
        ["Alien", "1979"],
        ["Brazil", "1985"],
        ["Cube", "1997"],
      ],
    },
    empty: { fields: ["nobody"], rows: [] },
    ids: { fields: ["id"], rows: [["from data"]] },
  },
};
const scope = new Scope(plan, plan.scenarios[0]!);

function render(text: string, more: Partial<Variables> = {}): string | null {
  return compileTemplate(text, scope, verbatim).render({
    k: 9,
    row: 7,
    useRow() {},
    vu: 3,
    run: "r1",
    slots: ["abc", null],
    ...more,
  });
}

const ROWS: readonly (readonly [string, Partial<Variables>, string | null])[] = [
  ["plain", {}, "plain"],
  ["", {}, ""],
  ["{{iterationInTest}}/{{ vu }}/{{ run }}", {}, "9/3/r1"],
  ["a }} b", {}, "a }} b"],
  ["{{ title }} {{ year }}", { row: 0 }, "Alien 1979"],
  ["{{ title }}", { row: 7 }, "Brazil"],
  ["{{ title }}", { row: 3_000_002 }, "Cube"],
  ["Bearer {{ token }}", {}, "Bearer abc"],
  ["{{ token }}", { slots: ["", null] }, ""],
  // A capture shadows the data field of the same name, even while the capture has no value.
  ["/x/{{ id }}", {}, null],
  ["/x/{{ id }}", { slots: [null, "9"] }, "/x/9"],
];

for (const [text, variables, expected] of ROWS) {
  test(`${JSON.stringify(text)} with ${JSON.stringify(variables)} gives ${JSON.stringify(expected)}`, () => {
    assert.equal(render(text, variables), expected);
  });
}

for (const text of ["{{ nothing }}", "{{ nobody }}", "{{ toString }}", "{{", "{{ a b }}"]) {
  test(`${JSON.stringify(text)} does not compile`, () => {
    assert.throws(
      () => compileTemplate(text, scope, verbatim),
      (error) => error instanceof LoadswarmError && error.code === "PLAN_INVALID",
    );
  });
}

test("random variables have a new value at every use", () => {
  const [first, second] = render("{{ uuid }} {{ uuid }}")!.split(" ");
  assert.match(first!, /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.notEqual(first, second);
  const numbers = Array.from({ length: 50 }, () => Number(render("{{ randomInt }}")));
  assert.ok(numbers.every((n) => Number.isInteger(n) && n >= 0 && n < 2 ** 31));
  assert.ok(new Set(numbers).size > 40);
});

test("a template without variables compiles to a constant", () => {
  assert.equal(compileTemplate("/a", scope, verbatim).constant, "/a");
  assert.equal(compileTemplate("/{{ vu }}", scope, verbatim).constant, null);
});

test("each variable's escape is chosen once from the text before it, and literal text is not escaped", () => {
  const prefixes: string[] = [];
  const context: EscapeContext = (before) => {
    prefixes.push(before);
    return before === "" ? null : (value) => `<${value}>`;
  };
  const template = compileTemplate("{{ token }}a{{ token }}{{ id }}", scope, context);
  const variables = { k: 0, row: 0, vu: 0, run: "r", slots: ["x", "y"] };
  assert.equal(template.render(variables), "xa<x><y>");
  assert.equal(template.render(variables), "xa<x><y>");
  assert.equal(template.render({ ...variables, slots: ["x", null] }), null);
  assert.deepEqual(prefixes, ["", "{{}}a", "{{}}a{{}}"]);
});
