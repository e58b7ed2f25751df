// Tests maps of tests, full JSONPath, and the options of captures against real responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { journey } from "../support.ts";

const DOC = {
  n: 7,
  s: "hello",
  id: "7",
  none: null,
  items: [
    { id: 1, tags: ["a"] },
    { id: 2, tags: [] },
  ],
  größe: 3,
};
const PAGE =
  '<form><input name=csrf value="a&amp;b"></form><ul><li><a href=/1>One</a><li><a href=/2>Two</a></ul>Token-12 token-34';
const routes = {
  "/doc": (response) => {
    response.writeHead(200, {
      "content-type": "application/problem+json; charset=utf-8",
      "x-n": "10",
      "content-encoding": "gzip",
    });
    response.end(gzipSync(JSON.stringify(DOC)));
  },
  "/page": PAGE,
};

const json = (path, tests) => ({ json: { [path]: tests } });
/** Each row has a check that must pass and a similar one that must fail. */
const CHECKS = [
  [json("$.n", { gt: 6, lte: 7 }), json("$.n", { gt: 6, lt: 7 })],
  [json("$.n", { gte: 7 }), json("$.absent", { gte: 0 })],
  [json("$.n", { eq: 7 }), json("$.id", { eq: 7 })],
  [json("$.n", { ne: 8 }), json("$.absent", { ne: 8 })],
  [json("$.absent", { not: 8 }), json("$.n", { not: { in: [1, 7] } })],
  [json("$.id", "{{ seven }}"), json("$.id", "{{ seven + 1 }}")],
  [json("$.none", { exists: true, type: "null" }), json("$.none", { exists: false })],
  [json("$.s", { prefix: "he", suffix: "lo", length: 5 }), json("$.s", { prefix: "el" })],
  [json("$.s", { regex: "^H.{2}", flags: "i" }), json("$.s", { regex: "^H" })],
  [json("$.items", { length: { gte: 1 }, type: "array" }), json("$.n", { length: { gte: 0 } })],
  [json("$", { contains: "items" }), json("$", { contains: "toString" })],
  [json("$.items[*].id", { gt: 0 }), json("$.items[*].id", { gt: 1 })],
  [json("$..id", { contains: 2, length: 3 }), json("$..id", { contains: 3 })],
  [json("$.items[?length(@.tags) > 0].id", 1), json("$.items[?@.id > 5].id", { lt: 9 })],
  [json("$.items[?@.id > 5]", { exists: false }), json("$.items[0:1]", { exists: false })],
  [json("$.items[-1].id", 2), json("$.größe", 4)],
  [{ headers: { "X-N": { gt: 9, eq: 10 } } }, { headers: { "x-absent": { exists: true } } }],
  [{ body: { not: { contains: "error" } } }, { body: { regex: "error" } }],
  [{ bodySize: Buffer.byteLength(JSON.stringify(DOC)) }, { bodySize: { lt: 10 } }],
  [{ contentType: "json" }, { contentType: "application/json" }],
  [{ status: { lt: 300, not: 204 } }, { status: { not: [200] } }],
  [{ that: "n == seven" }, { that: "n > seven" }],
  [{ css: { "li a": "One" } }, { css: { h1: { exists: true } } }],
];

test("each test passes and fails as it should", async () => {
  const steps = CHECKS.flat().map((expect, i) => ({
    get: expect.css ? "/page" : "/doc",
    name: String(i),
    expect,
    ...(expect.that ? { capture: { n: { json: "$.n" } } } : {}),
  }));
  const { checks } = await journey([{ set: { seven: 7 } }, ...steps], { routes });
  assert.equal(Object.keys(checks).length, steps.length);
  assert.deepEqual(
    Object.keys(checks).filter((name) => checks[name] !== (Number.parseInt(name) % 2 === 0)),
    [],
  );
});

test("a check is named by its tests, and does not show an expected credential", async () => {
  const expect = { json: { "$.items": { length: { gte: 1 } }, "$..token": { in: ["s3cr3t"] } }, status: { lt: 400 } };
  const { checks } = await journey([{ get: "/doc", name: "a", expect }], { routes });
  assert.deepEqual(Object.keys(checks).sort(), [
    'a: json $..token is "***"',
    "a: json $.items length >= 1",
    "a: status < 400",
  ]);
});

test("a capture takes the part of the response that its options name", async () => {
  const rows = [
    [{ json: "$.items[*].id" }, [1, 2]],
    [{ json: "$.items[*].id", pick: "last" }, 2],
    [{ json: "$.items", pick: 0 }, DOC.items[0]],
    [{ json: "$.items[?@.id == 2].id", pick: "random" }, 2],
    [{ json: "$.items[?@.id == 3].id", pick: "random", default: "none" }, "none"],
    [{ header: "X-N" }, "10"],
    [{ from: "status" }, 200],
    [{ from: "body" }, JSON.stringify(DOC)],
    [{ regex: "token-(\\d+)" }, "34"],
    [{ regex: "token-(\\d+)", flags: "i", group: 0 }, "Token-12"],
    [{ regex: "(t)oken-(?<n>\\d+)", flags: "i", group: "n", pick: "all" }, ["12", "34"]],
    [{ css: "input[name=csrf]", attribute: "value" }, "a&b"],
    [{ css: "li > a", pick: 1 }, "Two"],
    [{ css: "a", attribute: "href", pick: "all" }, ["/1", "/2"]],
  ];
  const flow = rows.map(([source], i) => ({
    get: source.css || source.regex ? "/page" : "/doc",
    capture: { [`v${i}`]: source },
  }));
  const { requests } = await journey([...flow, { post: "/", json: rows.map((_, i) => `{{ v${i} | json }}`) }], {
    routes,
  });
  assert.deepEqual(
    JSON.parse(requests.at(-1).text),
    rows.map(([, value]) => value),
  );
});
