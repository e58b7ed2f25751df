// Draws scripts that pass values of every JavaScript type through setup(), a SharedArray and handleSummary(), and that
// change what json() returns. Each script reports what has arrived.

import { Random } from "../../../support/random.ts";

const TYPED_ARRAYS = "Int8 Uint8 Uint8Clamped Int16 Uint16 Int32 Uint32 Float32 Float64".split(" ");

const LEAVES = [
  ..."undefined null true false 0 -0 -7 0.1 1e21 1e-7 5e-324 2**53+2 12n 2n**64n+1n".split(" "),
  '""',
  '"text"',
  '"<é & 😀>\\u2028\\0"',
  '"half \\ud83d"',
  'Symbol("tag")',
  "Symbol()",
  "Symbol.iterator",
  "new Number(1.5)",
  "new Boolean(false)",
  'new String("ab")',
  "Object(5n)",
  ...[0, 1700000000120, 1720000000007, -1e12, Number.NaN].map((ms) => `new Date(${ms})`),
  "/a+/g",
  'new TypeError("wrong")',
  "new WeakMap()",
  "new WeakSet()",
  "Promise.resolve(1)",
  "Math",
  "new ArrayBuffer(3)",
  "new DataView(new ArrayBuffer(2))",
  "[1].values()",
  "(function* () {})()",
  ...TYPED_ARRAYS.map((type) => `new ${type}Array([1, 0.1, -3, 200])`),
  "new Uint8Array([1, 2, 3, 4]).subarray(1, 3)",
  "new Uint8Array(0)",
  "new Int32Array(0)",
  "new Uint8Array(2).subarray(1, 1)",
  "new BigInt64Array([-1n, 2n])",
];

/** k6 ends the test if the result of its setup has one of these. */
const REFUSED = [
  ..."NaN -Infinity Account".split(" "),
  "() => 1",
  "{ toJSON() { return 1; } }",
  "new Date(3e14)",
  "new Float64Array([NaN])",
  "((list) => (list.push({ list }), list))([])",
];

/** None has a getter, because k6 panics if the result of its setup has one. */
const CONTAINERS = [
  (a, b) => `[${a}, ${b}]`,
  (a, b) => `[${a}, , ${b}, ,]`,
  (a, b) => `Object.assign([${a}], { more: ${b} })`,
  (a, b) => `{ z: ${a}, 1: ${b} }`,
  (a, b) => `{ ["__proto__"]: ${a}, [Symbol("key")]: 1, "half \\udc00": ${b} }`,
  (a, b) => `{ __proto__: { inherited: ${a} }, own: ${b} }`,
  (a, b) => `Object.defineProperty({ __proto__: null, shown: ${a} }, "hidden", { value: ${b} })`,
  (a, b) => `new Set([${a}, ${b}])`,
  (a, b) => `new Map([[${a}, 1], ["key", ${b}]])`,
  (a, b) => `new Tags([${a}, ${b}])`,
  (a, b) => `new Account(${a}, ${b})`,
  (a, b) => `Object.assign(new Error("failed"), { code: ${a}, data: ${b} })`,
  (a, b) => `(function () { return arguments; })(${a}, ${b})`,
  (a, b) => `((twice) => [twice, { twice }, ${b}])(${a})`,
];

function valueOf(random: Random, depth: number): string {
  if (depth === 0 || random.next() < 0.3) return random.pick(LEAVES);
  return random.pick(CONTAINERS)(valueOf(random, depth - 1), valueOf(random, depth - 1));
}

const DOCUMENT = { items: [{ id: 1, tags: ["a", "b"] }, { id: 2, tags: [] }, { id: 3 }], owner: { id: 4 } };
const PLACES = [
  ...["items", "items.0", "items.0.tags", "owner", "@this", "items.#(id>1)", "items.#.tags"].map(
    (path) => `("${path}")`,
  ),
  "()",
  "().items",
  "().items[0]",
  "().owner",
];

/** The changes keep the length of a list, because k6 loses a new one. The padding makes the body worth a scan. */
function readsOf(random: Random): string {
  const steps = Array.from({ length: 14 }, () => {
    const call = `r.json${random.pick(PLACES)}`;
    return random.pick([`change(${call});`, `seen.push(describe(${call}));`, `seen.push(${call}.id);`]);
  });
  const body = JSON.stringify({ ...DOCUMENT, padding: "x".repeat(random.pick([0, 600])) });
  return `{ const r = http.post(__ENV.TARGET + "/echo", '${body}'); ${steps.join(" ")} }`;
}

const HELPERS = `
class Tags extends Set {}
class Account {
  #secret;
  constructor(name, secret) { this.name = name; this.#secret = secret; }
  toJSON() { return { secret: this.#secret }; }
}
// The keys are sorted, because k6 has them in a random order.
function describe(value) {
  if (Array.isArray(value)) return "[" + Array.from(value, describe).join() + "]";
  if (typeof value === "string") return "'" + escape(value) + "'";
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  return "{" + Object.keys(value).sort().map((key) => escape(key) + ":" + describe(value[key])).join() + "}";
}
function change(value) {
  if (Array.isArray(value)) value.reverse();
  else if (value) value.id += 10;
}
const report = (kind, values) => http.post(__ENV.TARGET + "/" + kind, JSON.stringify(values));
function rowOf(name, make) {
  try { return describe(new SharedArray(name, () => [{ value: make() }])[0]); } catch { return "throws"; }
}`;

/** One seed in four has a value that k6 refuses, and one returns a single value. The summary writes the file OUT. */
export function scriptWithValues(seed: number): string {
  const random = new Random(seed);
  const values = Array.from({ length: 60 }, () => valueOf(random, 2));
  const refused = `[${values[1]}, { deep: ${random.pick(REFUSED)} }]`;
  const result = [refused, "makers.map((make) => make())", values[0], "makers.map((make) => make())"][seed % 4];
  const content = random.pick(['"é \\ud83d"', "new Uint8Array([0, 255]).buffer", ...LEAVES.slice(-12), ...LEAVES]);
  return `import http from "k6/http";
import { SharedArray } from "k6/data";
${HELPERS}
const makers = [\n${values.map((value) => `  () => (${value}),\n`).join("")}];
const rows = makers.map((make, i) => rowOf("rows " + i, make));
const listed = (data) => (Array.isArray(data) ? Array.from(data, describe) : describe(data));
export function setup() { return ${result}; }
export default function (data) {
  const seen = [];
  ${Array.from({ length: 12 }, () => readsOf(random)).join("\n  ")}
  report("iteration", { data: listed(data), rows, seen });
}
export function teardown(data) { report("teardown", { data: listed(data) }); }
export function handleSummary(data) {
  report("summary", { data: listed(data.setup_data) });
  return { [__ENV.OUT]: ${content} };
}`;
}
