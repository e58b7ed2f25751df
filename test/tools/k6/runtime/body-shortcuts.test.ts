// Tests that a script cannot tell the shortcuts for bodies from a plain parse, and counts the work that they save. The
// reference is the same code in `new Function`, which the compiler does not see.
// Process: its own, because its scripts change the standard objects, and it counts calls of them.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { describe, it, mock } from "node:test";
import { gzipSync } from "node:zlib";
import { TextTokenizer } from "../../../../node/bodies/html-tokenizer.ts";
import { LazyDocument } from "../../../../node/bodies/lazy-document.ts";
import { Support } from "../../../../node/tools/k6/runtime/program/support.ts";
import { startTarget } from "../../../engine/support.ts";
import { damaged, documentOf, pathInto } from "../../../support/json-documents.ts";
import { Random } from "../../../support/random.ts";
import { load } from "./support.ts";

/** Smaller bodies take no shortcut. */
const PADDING = " ".repeat(600);
/** A body with this padding is kept as a string until it is known. */
const LONG_PADDING = " ".repeat(5000);
/** A body is known from its third response on, and what is derived from it is used again from the fourth. */
const ROUNDS = 4;

const PRELUDE = `const shown = (value) => value === undefined ? "undefined" : Object.is(value, -0) ? "-0"
  : typeof value === "function" ? "function" : JSON.stringify(value);
function outcomeOf(code, r, url) {
  const seen = [];
  const undo = [];
  try { code(r, (value) => { seen.push(shown(value)); return value; }, undo, http, url); } catch (error) { seen.push(String(error)); }
  for (const each of undo) each();
  return seen.join(" | ");
}`;

/** Runs each case's code on its body, and returns what the compiled code and the reference have seen in each round. */
async function outcomesOf(cases) {
  await using target = await startTarget(({ url }, response) => {
    const { body, isZipped, status = 200 } = cases[url.slice(1)];
    response
      .writeHead(status, isZipped ? { "content-encoding": "gzip" } : {})
      .end(isZipped ? gzipSync(body, { level: 0 }) : body);
  });
  const parameters = "r, see, undo, http, url";
  const compiled = cases.map(({ code }) => `(r, see, undo, _, url) => { ${code} }`);
  using script = await load(`${PRELUDE}
    const compiled = [${compiled.join(",\n")}];
    const plain = ${JSON.stringify(cases.map(({ code }) => code))};
    export default function () {
      for (let i = 0; i < plain.length; i++) {
        const url = "${target.url}/" + i;
        const expected = outcomeOf(new Function("${parameters}", '"use strict";' + plain[i]), http.get(url), url);
        const actual = [];
        for (let round = 0; round < ${ROUNDS}; round++) actual.push(outcomeOf(compiled[i], http.get(url), url));
        console.log(JSON.stringify({ expected: expected.slice(0, 1000), same: actual.every((each) => each === expected),
          actual: actual.map((each) => each.slice(0, 1000)) }));
      }
    }`);
  await script.iterate();
  assert.equal(script.logs.length, cases.length, script.logs.at(-1));
  return script.logs.map((line) => JSON.parse(line));
}

async function assertSame(cases) {
  const outcomes = await outcomesOf(cases);
  for (const [i, { expected, actual, same }] of outcomes.entries())
    assert.ok(
      same,
      `${cases[i].code}\non ${String(cases[i].body).trim().slice(0, 500)}\n${expected}\n${actual.join("\n")}`,
    );
  return outcomes.map(({ expected }) => expected);
}

/** These change what a script has read, or the means by which it reads. */
const CHANGES = [
  'r.json().a = "changed";',
  "r.json().length = 0;",
  "delete r.json().a;",
  "see(r.json());",
  "see(r.json() === r.json());",
  'see(r.json("a") === r.json("a"));',
  'r.body = "[1, 2]";',
  'Object.defineProperty(r, "body", { value: "[3]", writable: true });',
  'Object.assign(r, { json: () => ({ a: "own" }) });',
  "see({ ...r }.status);",
  "{ const { parse } = JSON, J = JSON; undo.unshift(() => (J.parse = parse)); J.parse = () => [7]; }",
  `{ const P = Object.prototype; undo.push(() => delete P.ab);
    Object.defineProperty(P, "ab", { get() { return Object.keys(this).join(); }, configurable: true }); }`,
  "{ const P = Array.prototype; undo.push(() => delete P.a); P.a = 5; }",
];

function caseOf(random) {
  const padding = Buffer.from(random.pick([PADDING, LONG_PADDING]));
  const whole = Buffer.from(documentOf(random, 3));
  const document = JSON.parse(whole.toString());
  const body = Buffer.concat([random.integer(0, 6) > 0 ? whole : damaged(random, whole), padding]);
  const pathText = (from) => {
    const path = pathInto(random, from).concat(random.pick([[], [], [], ["length"], ["ab"], ["toString"]]));
    return path.map((key) => `${random.pick(["", "", "?."])}[${JSON.stringify(key)}]`).join("");
  };
  const use = (value, from) => {
    const [a, b] = [value + pathText(from), value + pathText(from)];
    const forms = [a, a, a, `!${a}`, `typeof ${a}`, `Array.isArray(${a})`, `${a} !== undefined`, `${a} == null`];
    forms.push(`${a} && ${b}`, `(${a} || []).length`, `${a} ? 1 : 2`, `${a} === ${b}`, `${a} == ""`, `${a} + ""`);
    return `try { see(${random.pick(forms)}); } catch (error) { see(String(error)); }`;
  };
  const sourceOf = () => {
    const key = random.pick(["a", "0", "1", "ab"]);
    return random.pick([
      ["r.json()", document],
      ["r.json()", document],
      ["JSON.parse(r.body)", document],
      [`r.json("${key}")`, document?.[key]],
    ]);
  };
  const variables = [];
  const statements = Array.from({ length: random.integer(2, 7) }, (_, i) => {
    const kind = random.integer(0, 9);
    if (kind === 0) return random.pick(CHANGES);
    if (kind <= 3 || (kind > 5 && variables.length === 0)) return use(...sourceOf());
    if (kind > 5) return use(...random.pick(variables));
    const [source, from] = sourceOf();
    variables.push([`d${i}`, from]);
    return random.pick([`const d${i} = ${source};`, `let d${i}; try { d${i} = ${source}; } catch { see(0); }`]);
  });
  return { code: statements.join("\n"), body, isZipped: random.integer(0, 4) === 0 };
}

const LIST = `{"a":[{"id":1},{"id":2}],"ab":null,"name":"Zoë","ok":true}${PADDING}`;
const PAGE = `<form><input name=a value=b></form><p><a href=/1>one</a><a href=/2>two</a></p>${PADDING}`;

describe("a script cannot tell a shortcut from a plain parse", () => {
  it("on random documents, with random reads and changes", async (t) => {
    const outlines = t.mock.method(LazyDocument.prototype, "outline");
    await assertSame(Array.from({ length: 150 }, (_, seed) => caseOf(new Random(seed + 1))));
    const made = outlines.mock.calls.filter(({ result }) => result !== null).length;
    assert.ok(made > 300, `${made} outlines`);
  });

  it("if it changes something between the parse and the read", async () => {
    const reads = "see(d.a.length); see(d.ok); see(d.a[0].ab); see(d.name.length); see(r.json().ok);";
    const codes = ["r.json()", "JSON.parse(r.body)"].flatMap((source) =>
      CHANGES.flatMap((change) => [
        `const d = ${source}; ${change} ${reads}`,
        `${change} const d = ${source}; ${reads}`,
      ]),
    );
    codes.push(
      'see(r.json().ok); r.json("a").push(3); see(r.json().a.length);',
      'r.json("a").push(3); see(r.json().a.length);',
      'const a = r.json("a"); r.json().a.pop(); see(a.length);',
      'see(r.json().ok); const a = r.json("a"); r.json().a.pop(); see(a.length);',
      "const d = r.json(), e = r.json(); r.json().ok = 0; see(d.ok); see(e.name); see(Object.keys(r.json()));",
      "const d = r.json(); d.a.length = 0; see(d.a.length); see(r.json().a.length);",
      "const d = r.json(); delete d?.ok; see(r.json().ok);",
      "const d = r.json(); const keep = () => d; see(d.ok); see(keep());",
      "const d = r.json(); see(d.name.toUpperCase()); see(d.name.nothing());",
      "r = { json: (...all) => all, body: '[1]' }; see(r.json().length); see(JSON.parse(r.body).length);",
      "r = undefined; see(r.json().a);",
      "r = {}; see(r.json().a);",
      "const d = r.json(); see(d.name?.trim?.()); see(d.a?.at?.(0)); see((d.a?.at)(1));",
      "let kept; see((kept = r.json().a) == null ? 0 : kept.length); see(kept);",
    );
    await assertSame(codes.map((code) => ({ code, body: LIST })));
  });

  it("on bad input", async () => {
    const bodies = [
      LIST.slice(0, 30) + PADDING,
      `${LIST},`,
      `\ufeff${LIST}`,
      `<html>${PADDING}`,
      PADDING,
      `{"a":[1],"a":[1,2,3],"ok":{"x":1},"ok":false}${PADDING}`,
      `{"__proto__":{"ok":1,"a":[]},"a":{"length":"own"}}${PADDING}`,
      `{"a":${"[".repeat(5000)}${"]".repeat(5000)},"ok":1}`,
      `{"a":["${"x".repeat(4_200_000)}"],"ok":1}`,
      Buffer.concat([Buffer.from('{"a":"'), Buffer.from([0xff, 0xc3]), Buffer.from(`","ok":"\\ud83d"}${PADDING}`)]),
    ];
    const code = `for (const read of [() => r.json().a.length, () => JSON.parse(r.body).ok, () => r.json().__proto__.ok,
      () => r.json("a").length]) try { see(read()); } catch (error) { see(String(error)); }`;
    const seen = await assertSame([...bodies.map((body) => ({ code, body })), { code, body: "", status: 204 }]);
    assert.deepEqual(seen.slice(5, 7), ["3 | false | undefined | 3", '"own" | undefined | 1 | "own"']);
    assert.match(seen[2], /^"Error: cannot parse json/);
  });

  it("if it keeps responses, and reads them after many others", async () => {
    const bodyOf = (n) => `{"n":${n},"text":"${"aé"[(n >> 2) % 2].repeat([10, 5000, 70_000, 300_000][n % 4])}"}`;
    const bodies = Array.from({ length: 40 }, (_, n) => bodyOf(n));
    await using target = await startTarget(({ url }, response) => {
      const n = Number(url.slice(1));
      const bytes = n % 3 === 0 ? gzipSync(bodies[n]) : Buffer.from(bodies[n]);
      response.writeHead(200, n % 3 === 0 ? { "content-encoding": "gzip" } : {}).write(bytes.subarray(0, 9));
      response.end(bytes.subarray(9));
    });
    using script = await load(`import { sha256 } from "k6/crypto";
      export default function () {
        const get = (n) => http.get("${target.url}/" + n, { responseType: n % 5 === 0 ? "binary" : "text" });
        const all = [];
        for (let n = 0; n < ${bodies.length}; n++) all.push(get(n));
        for (const r of all) console.log(r.json().n + " " + sha256(r.body, "hex"));
      }`);
    for (let round = 0; round < ROUNDS; round++) {
      await script.iterate();
      assert.deepEqual(
        script.logs.splice(0),
        bodies.map((body) => `${JSON.parse(body).n} ${hash("sha256", body)}`),
      );
    }
  });

  it("if it reads the result of a request at once", async () => {
    const code = 'see(http.get(url).json().a[1].id); const d = http.get(url).json("a"); see(d.length);';
    await using target = await startTarget((_, response) => response.end(LIST));
    using script = await load(
      `const url = "${target.url}"; const see = console.log; export default () => { ${code} };`,
    );
    await script.iterate();
    assert.deepEqual(script.logs, ["2", "2"]);
  });

  it("by an error that quotes its code", async () => {
    await using target = await startTarget((_, response) => response.end(LIST));
    using script = await load(`export default function () {
      const r = http.get("${target.url}");
      try { r.json().ok.nothing(); } catch ({ message }) { console.log(message); }
      try { const { id } = r.json().ab; } catch ({ message }) { console.log(message); }
      try { for (const each of JSON.parse(r.body).ok); } catch ({ message }) { console.log(message); }
    }`);
    await script.iterate();
    assert.deepEqual(
      script.logs.map((message) => /(r\.json|JSON\.parse)\(?/.test(message) && !message.includes("intermediate")),
      [true, true, true],
    );
  });

  it("if it compares the nodes of two pages with the same bytes", async () => {
    const code = `const [a, b, c] = [r.html().find("a"), r.html().find("a"), r.html().find("a")];
      see([a.is(b), a.is(a), a.not(b).size(), a.add(b).size(), a.add(b).add(b).size(), a.add(b).filter(b).size()]);
      see([b.filter(a.add(b)).size(), c.add(a).add(b).size(), a.index(b), a.add(b).last().text()]);
      see([a.get(0).isSameNode(b.get(0)), a.get(0).isSameNode(a.get(0)), b.get(0).isSameNode(a.add(b).get(2))]);
      see([a.parent().get(0).contains(b.get(0)), a.parent().get(0).contains(a.get(0))]);`;
    const [seen] = await assertSame([{ code, body: PAGE }]);
    assert.equal(seen, '[false,true,2,4,4,2] | [2,6,-1,"two"] | [false,true,true] | [false,true]');
  });

  it("on an agent that has no outlines", async (t) => {
    const { outline } = Support.prototype;
    t.after(() => (Support.prototype.outline = outline));
    delete Support.prototype.outline;
    const code = 'const d = JSON.parse(r.body); see(d.ok); see(r.json().a.length); see(r.json("a").length);';
    assert.deepEqual(await assertSame([{ code, body: LIST }]), ["true | 2 | 2"]);
  });
});

describe("the work for a body", () => {
  const REQUESTS = 20;

  /** Counts how often a whole body is decoded, scanned and parsed as a page, after the first rounds. */
  async function countsOf(expression, bodyOf, isZipped = false) {
    let served = 0;
    await using target = await startTarget((_, response) => {
      const body = bodyOf(served++);
      response
        .writeHead(200, isZipped ? { "content-encoding": "gzip" } : {})
        .end(isZipped ? gzipSync(body, { level: 0 }) : body);
    });
    using script = await load(`import { parseHTML } from "k6/html";
      export default function () { const r = http.get("${target.url}"); let d; if (!(() => { ${expression} })()) console.log("wrong"); }`);
    for (let i = 0; i < ROUNDS; i++) await script.iterate();
    const [decode, copy, write] = [
      mock.method(Buffer.prototype, "toString"),
      mock.method(Object.getPrototypeOf(Uint8Array.prototype), "set"),
      mock.method(Object.getPrototypeOf(TextTokenizer.prototype), "write"),
    ];
    for (let i = 0; i < REQUESTS; i++) await script.iterate();
    mock.restoreAll();
    assert.deepEqual(script.logs, []);
    const { length } = Buffer.from(bodyOf(0));
    return {
      texts: decode.mock.calls.filter(({ result }) => result.length > PADDING.length).length,
      // The scanner copies a document into its own array of megabytes.
      scans: copy.mock.calls.filter((call) => call.this.length > 1e6 && call.arguments[0].length === length).length,
      pages: write.mock.callCount(),
    };
  }

  const changing = (text) => (n) => text.replace(/Zoë|one/, String(1000 + n));

  for (const expression of [
    "return r.json().a.length === 2;",
    "return JSON.parse(r.body).a?.length > 0;",
    "return JSON.parse(r.body).a !== undefined;",
    'return r.json("a") !== undefined;',
    'return (r.json("a") || []).length > 0;',
    'return Array.isArray(r.json("a"));',
    "const body = JSON.parse(r.body); return body.ok === true && !body.errors && body.a && Array.isArray(body.a);",
    "try { d = r.json(); } catch { return false; } return d.a[1].id === 2 && d.name.trim().length > 0;",
  ])
    it(`is one scan, and none if it repeats, for: ${expression}`, async (t) => {
      const outlines = t.mock.method(LazyDocument.prototype, "outline");
      assert.deepEqual(await countsOf(expression, changing(LIST)), { texts: 0, scans: REQUESTS, pages: 0 });
      assert.equal(outlines.mock.calls.filter(({ result }) => result !== null).length, ROUNDS + REQUESTS);
      // A scan is kept for the inflated bytes, so none means that the body was not inflated again either.
      assert.deepEqual(await countsOf(expression, () => LIST, true), { texts: 0, scans: 0, pages: 0 });
    });

  for (const isZipped of [false, true])
    it(`takes no large buffer of its own if it changes${isZipped ? " and is compressed" : ""}`, async (t) => {
      let served = 0;
      const bodies = Array.from({ length: ROUNDS + REQUESTS }, (_, n) => Buffer.from(LIST + " ".repeat(40_000 + n)));
      const sent = bodies.map((body) => (isZipped ? gzipSync(body) : body));
      await using target = await startTarget((_, response) =>
        response.writeHead(200, isZipped ? { "content-encoding": "gzip" } : {}).end(sent[served++]),
      );
      using script = await load(`export default () => console.log(http.get("${target.url}").json().a.length);`);
      for (let i = 0; i < ROUNDS; i++) await script.iterate();
      const allocators = [t.mock.method(Buffer, "allocUnsafe"), t.mock.method(Buffer, "allocUnsafeSlow")];
      for (let i = 0; i < REQUESTS; i++) await script.iterate();
      const large = allocators.flatMap((each) => each.mock.calls).filter((call) => call.arguments[0] >= 32_768);
      assert.deepEqual([large.length, new Set(script.logs)], [0, new Set(["2"])]);
    });

  it("is one scan and no outline for a selector that is compared with a primitive value", async (t) => {
    const outlines = t.mock.method(LazyDocument.prototype, "outline");
    const counts = await countsOf('return r.json("a.1.id") === 2;', changing(LIST));
    assert.deepEqual([counts, outlines.mock.callCount()], [{ texts: 0, scans: REQUESTS, pages: 0 }, 0]);
  });

  it("is no scan if the document is needed all the same", async () => {
    const expression = "return r.json().a[1].id > 0 && r.json().a.every(({ id }) => id > 0);";
    assert.deepEqual(await countsOf(expression, changing(LIST)), { texts: REQUESTS, scans: 0, pages: 0 });
  });

  it("is a scan, and no second parse, for a selector after the document", async () => {
    const expression = 'r.json().a.pop(); r.json("a").pop(); return r.json("a.1.id") === 2;';
    assert.deepEqual(await countsOf(expression, changing(LIST)), { texts: REQUESTS, scans: 2 * REQUESTS, pages: 0 });
  });

  for (const page of ["r.html()", "parseHTML(r.body)"])
    it(`is no decoding and no parsing for ${page} if it repeats`, async () => {
      const expression = `return ${page}.find("a").size() === 2;`;
      assert.deepEqual(await countsOf(expression, changing(PAGE)), { texts: REQUESTS, scans: 0, pages: REQUESTS });
      assert.deepEqual(await countsOf(expression, () => PAGE, true), { texts: 0, scans: 0, pages: 0 });
    });
});
