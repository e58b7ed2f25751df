// Tests the parsers of expressions and templates with random trees, random text and typical mistakes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseExpression } from "../../../node/plan/syntax/expression.ts";
import { jsonTemplate, mapLiterals, parseTemplate } from "../../../node/plan/syntax/template.ts";
import { forSeeds } from "../../support/random.ts";

const LEVELS = {
  or: 1,
  and: 2,
  "==": 4,
  "!=": 4,
  "<": 4,
  "<=": 4,
  ">": 4,
  ">=": 4,
  in: 4,
  "+": 5,
  "-": 5,
  "*": 6,
  "/": 6,
  "%": 6,
};
const ODD = ["a", " ", "'", '"', "\\", "}}", "{{", "|", "\n", "é", "😀", "\0", "env.A"];
const some = (random, items, max) => Array.from({ length: random.integer(0, max) }, () => random.pick(items));

function treeOf(random, depth) {
  const args = (count) => Array.from({ length: count }, () => treeOf(random, depth - 1));
  return [
    () => ({ kind: "literal", value: random.pick([0, 12, 1.5, true, false, null, some(random, ODD, 4).join("")]) }),
    () => ({ kind: "variable", name: random.pick(["a", "_1", "json", "index", "order", "notes", "environment"]) }),
    () =>
      random.pick([
        { kind: "env", name: "A_1" },
        { kind: "secret", name: "tls.key-2" },
      ]),
    () => ({ kind: "list", args: args(random.integer(0, 3)) }),
    () => ({ kind: "member", args: args(2) }),
    () => ({ kind: "not", args: args(1) }),
    () => ({ kind: "call", name: "default", args: args(2) }),
    () => ({ kind: "operator", operator: random.pick(Object.keys(LEVELS)), args: args(2) }),
  ][Math.min(7, random.integer(0, depth === 0 ? 2 : 10))]();
}

/** Writes a tree in one of its spellings, with only the parentheses that the documented precedence needs. */
function textOf(random, tree, least = 0) {
  const [a, b] = tree.args ?? [];
  const of = (each, level) => textOf(random, each, level);
  const [text, level] = {
    literal: () => [JSON.stringify(tree.value), 9],
    variable: () => [tree.name, 9],
    env: () => [`env.${tree.name}`, 9],
    secret: () => [`secret.${tree.name}`, 9],
    list: () => [`[${tree.args.map((each) => of(each, 0)).join(random.pick([",", " ,\n"]))}]`, 9],
    member: () => [`${of(a, 8)}[${of(b, 0)}]`, 8],
    not: () => (random.next() < 0.5 ? [`!${of(a, 7)}`, 7] : [`not ${of(a, 3)}`, 3]),
    call: () =>
      random.next() < 0.5 ? [`default(${of(a, 0)}, ${of(b, 0)})`, 9] : [`${of(a, 0)} | default(${of(b, 0)})`, 0],
    operator() {
      const own = LEVELS[tree.operator];
      const sign = random.pick([tree.operator, { or: "||", and: "&&" }[tree.operator] ?? tree.operator]);
      return [`${of(a, own === 4 ? 5 : own)} ${sign} ${of(b, own + 1)}`, own];
    },
  }[tree.kind]();
  return level < least ? `(${text})` : text;
}

test("a random expression is read back as the tree that it was written from", () => {
  forSeeds(1500, (random) => {
    const tree = treeOf(random, 3);
    const text = textOf(random, tree);
    assert.deepEqual(parseExpression(text), { ok: true, value: tree }, text);
  });
});

test("a random template is split into its parts, also after it has been put into a JSON string", () => {
  forSeeds(800, (random) => {
    const parts = some(random, [0], 3).flatMap(() => {
      const expression = { kind: "list", args: [treeOf(random, 2)] };
      return [
        `<${some(
          random,
          ODD.filter((each) => each !== "{{"),
          3,
        ).join("")}`,
        { expression, text: textOf(random, expression) },
      ];
    });
    const text = parts
      .map((part) => (typeof part === "string" ? part : `{{${random.pick(["", " "])}${part.text}}}`))
      .join("");
    assert.deepEqual(parseTemplate(text), { ok: true, value: parts }, text);
    assert.deepEqual(parseTemplate(mapLiterals(parts, String)).value, parts);
    const inJson = parseTemplate(jsonTemplate({ a: [text] })).value;
    const filled = (all) => all.map((part) => (typeof part === "string" ? part : "@")).join("");
    assert.deepEqual(
      inJson.filter((part) => typeof part !== "string"),
      parts.filter((part) => typeof part !== "string"),
    );
    assert.deepEqual(JSON.parse(filled(inJson)), { a: [filled(parts)] });
  });
});

test("random text is either parsed or refused with a message", () => {
  const tokens = [
    ...ODD,
    ..."()[].,!-+=<",
    "==",
    "1",
    "1e999",
    "not ",
    " in ",
    "json",
    "secret.",
    "randomInt(",
    "null",
  ];
  const seen = { true: 0, false: 0 };
  forSeeds(4000, (random) => {
    const text = some(random, tokens, 5).join("");
    for (const read of [parseExpression(text), parseTemplate(`{{${text}}}`)]) {
      seen[read.ok]++;
      assert.ok(read.ok || read.message.length > 10);
    }
  });
  assert.ok(seen.true > 200 && seen.false > 200, JSON.stringify(seen));
});

for (const [text, message] of [
  ["a = 1", /compare with == or !=/],
  ["a === 1", /compare with == or !=/],
  ["{{ a }} != 2", /without braces/],
  ["1 < a < 3", /cannot be chained/],
  ["a == 'b", /quote ' is not closed/],
  ["a | bas64", /did you mean base64/],
  ["constructor('a')", /not a function or filter/],
  ["a.b()", /an operator or the end is expected/],
  ["randomInt(5, 1)", /the smaller one first/],
  ["randomString(1e9)", /a length from 0 to/],
  ["timestamp('us')", /'ms', 's' or 'iso'/],
  ["a == 12345678901234567890", /put it in quotes/],
  ["(".repeat(100), /nested too deeply/],
  ["!".repeat(100_000), /at most 2000 characters/],
])
  test(`${text.slice(0, 30)} is refused`, () => assert.match(parseExpression(text).message, message));
