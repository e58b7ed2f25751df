// Tests how the converters read values from JSON and from routes, and how they write parameters.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parse } from "yaml";
import { readDescription } from "../../../node/loader/convert/description.ts";
import { jsonValues } from "../../../node/loader/convert/json-values.ts";
import { parameterText } from "../../../node/loader/convert/parameter-text.ts";
import { wholeValue, wordsIn } from "../../../node/loader/convert/sent-values.ts";
import { forSeeds } from "../../support/random.ts";

const some = (random, make, min = 0) => Array.from({ length: random.integer(min, 4) }, make);
const anyText = (random) => some(random, () => random.pick([...'a1"\\:,{}[]&=+% ü東\n'])).join("");

it("the values of any JSON text are found, with their paths and offsets", () => {
  const leavesOf = (value, path) =>
    typeof value === "string" || typeof value === "number"
      ? [[path, String(value)]]
      : Object.entries(value ?? {}).flatMap(([key, each]) =>
          leavesOf(each, [...path, Array.isArray(value) ? +key : key]),
        );
  forSeeds(200, (random) => {
    const any = (depth) => {
      if (random.next() < depth / 4) return random.pick([anyText(random), -1.5e30, 7, null, true]);
      const members = some(random, () => [anyText(random), any(depth + 1)]);
      return random.pick([members, Object.fromEntries(members)]);
    };
    const json = any(0);
    const text = JSON.stringify(json, null, random.pick([0, 2]));
    const found = [...jsonValues(text)];
    assert.deepEqual(
      found.map(({ path, value }) => [path, value]),
      leavesOf(json, []),
    );
    for (const { from, to, value } of found) assert.equal(JSON.parse(`"${text.slice(from, to)}"`), value);
  });
});

it("an id in a route has its collection, however often the route is encoded", () => {
  forSeeds(100, (random) => {
    const id = String(random.integer(2, 10));
    let text = `/${random.pick(["v2", "a b", "ü"])}/posts/${id}${random.pick(["", "/a", "?b=c"])}`;
    for (let count = random.integer(0, 2); count > 0; count--) text = encodeURIComponent(text);
    const word = wordsIn(text, wholeValue(text, "route", "")).find(({ value }) => value === id);
    assert.deepEqual([text.slice(word.from, word.to), word.name, word.place], [id, "", "posts"], text);
  });
});

it("any list in a query is read back as it was", () => {
  forSeeds(100, (random) => {
    const name = `q${anyText(random)}`;
    const list = some(random, () => anyText(random), 1);
    assert.deepEqual(
      new URLSearchParams(parameterText({ name, in: "query" }, list, encodeURIComponent)).getAll(name),
      list,
    );
  });
});

it("lists and objects are written in each style", () => {
  for (const [parameter, ...expected] of [
    [{ in: "query" }, "c=1&c=2", "R=1&G=2"],
    [{ in: "query", explode: false }, "c=1,2", "c=R,1,G,2"],
    [{ in: "query", style: "pipeDelimited" }, "c=1|2", "c=R|1|G|2"],
    [{ in: "query", style: "deepObject" }, "c=1&c=2", "c[R]=1&c[G]=2"],
    [{ in: "query", content: {} }, "c=[1,2]", 'c={"R":1,"G":2}'],
    [{ in: "query", type: "array" }, "c=1,2", "c=R,1,G,2"],
    [{ in: "header", explode: true }, "1,2", "R=1,G=2"],
    [{ in: "path", style: "label", explode: true }, ".1.2", ".R=1.G=2"],
    [{ in: "path", style: "matrix" }, ";c=1,2", ";c=R,1,G,2"],
  ]) {
    const textOf = (value) => parameterText({ name: "c", ...parameter }, value, String);
    assert.deepEqual([textOf([1, 2]), textOf({ R: 1, G: 2 })], expected);
  }
});

it("a long integer in YAML keeps its digits", async () => {
  const { example } = await readDescription("openapi: 3.0.0\rexample: [1234567890123456789, 7]", "-", "-", []);
  assert.deepEqual(example, [1234567890123456789n, 7]);
});

const readLines = (lines) => readDescription(["openapi: 3.0.0", ...lines].join("\n"), "-", "-", []);

it("merge keys give what the yaml package gives, before references are followed", async () => {
  const maps = ["a: &a {x: 1, y: 1}", "b: &b {y: 2, <<: *a, z: 2}", "c: {<<: [*b, {z: 3, w: 3}], x: {n: 3}}"];
  // A long integer selects the other parser.
  for (const integer of [1n, 10n ** 18n]) {
    const { a, b, c, d } = await readLines([...maps, "d: {$ref: '#/c/w'}", `e: ${integer}`]);
    assert.deepEqual([{ a, b, c }, d], [parse(maps.join("\n"), { merge: true }), 3]);
  }
});

it("nested merge keys are read, and too many copies are refused", async () => {
  const chain = (length) => [
    "m0: &m0 {k: 0}",
    ...Array.from({ length }, (_, i) => `m${i + 1}: &m${i + 1} {<<: [*m${i}, *m${i}], k${i}: 0}`),
  ];
  assert.equal(Object.keys((await readLines(chain(60))).m60).length, 61);
  await assert.rejects(readLines(chain(1100)), /merge keys \(<<\) copy more than 1000000 members/);
});
