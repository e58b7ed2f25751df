// Checks what a real server receives from plans with character sets, form lists, and captures of all kinds.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, it } from "node:test";
import { pathToFileURL } from "node:url";
import { loadswarm, temporaryFolder } from "../../../support/cli.ts";

const folder = temporaryFolder();
const STATE = "ab+/".repeat(500_000);
const FORM = "application/x-www-form-urlencoded";
const SOAP = `<?xml version="1.0"?><s:Envelope xmlns:s="urn:s"><s:Body xmlns="urn:o">
  <Order state="done"><Id>A1</Id></Order><Order state="open"><Id><![CDATA[B&2]]></Id></Order></s:Body></s:Envelope>`;
const latin1 = (text) => Buffer.from(text, "latin1");
const typed = (type) => ({ "content-type": type });
const entities = (declarations) => [{}, `<!DOCTYPE a [${declarations}]><a>&e9;</a>`];
const nested = Array.from({ length: 9 }, (_, i) => `<!ENTITY e${i + 1} "${`&e${i};`.repeat(10)}">`).join("");
const PAGES = {
  "/latin1": [typed("text/html; charset=ISO-8859-1"), latin1("<h1>Zürich</h1>")],
  "/sjis": [typed('application/json;charset="Shift_JIS"'), latin1('{"a":"\x95\x5c","b":"\x93\x8c\x8b\x9e"}')],
  "/declared": [typed("text/xml"), latin1('<?xml version="1.0" encoding="ISO-8859-1"?><a>Genève</a>')],
  "/unknown": [typed("text/plain; charset=klingon"), "Zürich"],
  "/ids": [{}, '{"ids":[3,5],"none":[]}'],
  "/state": [{}, `<input value="${STATE}">`],
  "/huge": [{}, `[${"1e20,".repeat(800_000)}1]`],
  "/login": [{ "set-cookie": ["a=1; Expires=Fri, 01 Jan 2100 00:00:00 GMT", "XSRF=x=42; Path=/", "b=; Max-Age=0"] }],
  "/moved": [{ "set-cookie": "sid=s1; Secure", location: "/ids" }, "", 302],
  "/orders": [{ location: "/orders/4711?new" }, "/orders/1", 201],
  "/soap": [{}, SOAP],
  "/laughs": entities(`<!ENTITY e0 "ha">${nested}`),
  "/file": entities(`<!ENTITY e9 SYSTEM "${pathToFileURL(join(folder, "private.txt"))}">`),
};
const received = new Map();
const server = createServer(async (request, response) => {
  received.set(request.url, { body: (await buffer(request)).toString("latin1"), cookie: request.headers.cookie });
  const [headers = {}, body, status = 200] = PAGES[request.url] ?? [];
  response.writeHead(status, headers).end(body);
});
let target, output;

function file(name, content) {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(folder, name);
}
const post = (path, type, body) => ({ post: path, headers: typed(type), ...body });
const planOf = (...flows) => ({
  name: "everyday",
  target,
  scenarios: Object.fromEntries(
    flows.map((flow, i) => [
      `s${i}`,
      { executor: "shared-iterations", vus: 1, iterations: 1, http: { cookies: true, redirects: 1 }, flow },
    ]),
  ),
});
const bodyOf = (url) => received.get(url)?.body;

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  target = `http://127.0.0.1:${server.address().port}`;
  file("private.txt", "private words");
  PAGES["/remote"] = entities(`<!ENTITY e9 SYSTEM "${target}/fetched">`);
  PAGES["/dtd"] = [{}, `<!DOCTYPE a SYSTEM "${target}/fetched"><a>plain</a>`];
  const xpath = { "count(//Order)": 2, "//s:Body/Order/@state": "done", "//Missing": { exists: false } };
  const plan = planOf(
    [
      { get: "/latin1", failOn: "any", expect: { body: "Zürich" }, capture: { city: { css: "h1" } } },
      { get: "/sjis", capture: { east: { json: "$.b" } } },
      { get: "/declared", capture: { west: { xpath: "/a" } } },
      { get: "/unknown", capture: { same: { from: "body" }, lost: { regex: "Bern" } } },
      { post: "/read", body: "{{ city }} {{ east }} {{ west }} {{ same }}" },
      post("/text", "text/plain; charset=ISO-8859-1", { body: "Zürich" }),
      post("/wide", "text/plain; charset=utf-16be", { body: "a" }),
      post("/form", `${FORM}; charset=Shift_JIS`, { form: { q: "{{ east }} &" } }),
      post("/raw", `${FORM}; charset=latin1`, { body: "a=%C3%BC&b={{ city }}" }),
      post("/odd", "text/plain; charset=elvish", { body: "ü" }),
      post("/lacking", "text/plain; charset=latin1", { body: "{{ east }}" }),
    ],
    [
      { get: "/ids", capture: { ids: { json: "$.ids" }, none: { json: "$.none" } } },
      { post: "/lists", form: { id: "{{ ids }}", no: "{{ none }}", n: [1, "a b"], j: "{{ ids | json }}" } },
      { get: "/state", capture: { state: { css: "input", attribute: "value" } } },
      { post: "/long", form: { s: "{{ state }}" } },
      { get: "/huge", capture: { all: { json: "$" } } },
    ],
    [
      { get: "/login", capture: { xsrf: { cookie: "XSRF" }, b: { cookie: "b", default: "gone" } } },
      { get: "/moved", capture: { sid: { cookie: "sid" } } },
      { post: "/orders", capture: { id: { header: "Location", regex: "/orders/(\\d+)" } } },
      { post: "/parts", body: "{{ xsrf }} {{ b }} {{ sid }} {{ id }}" },
    ],
    [
      {
        get: "/soap",
        failOn: "any",
        expect: { xpath },
        capture: {
          id: { xpath: "//*[local-name()='Order'][@state='open']/*[local-name()='Id']" },
          ids: { xpath: "//Order[2]/Id | //Order[1]/Id", pick: "all" },
          last: { xpath: "(//Id)[last()]/text()" },
        },
      },
      ...["laughs", "file", "remote", "dtd"].map((name) => ({
        get: `/${name}`,
        capture: { [name]: { xpath: "/a" } },
      })),
      { post: "/xml", body: "{{ id }} {{ ids }} {{ last }} {{ dtd }} {{ file | default('refused') }}" },
    ],
  );
  const { stdout, stderr } = await loadswarm("run", file("plan.json", plan));
  output = (stdout + stderr).replace(/\s+/g, " ");
});

after(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

it("reads responses in their character set", () => {
  assert.equal(latin1(bodyOf("/read") ?? output).toString(), "Zürich 東京 Genève Zürich");
  assert.match(output, /lost, because the character set klingon is unknown/);
});

it("writes requests in their character set", () => {
  const urls = ["/text", "/wide", "/form", "/raw", "/odd", "/lacking"];
  const bodies = ["Z\xfcrich", "\0a", "q=%93%8C%8B%9E%20%26", "a=%C3%BC&b=Z%FCrich", "\xc3\xbc", undefined];
  assert.deepEqual(urls.map(bodyOf), bodies);
  assert.match(output, /the unknown character set elvish/);
  assert.match(output, /a character that latin1 lacks/);
});

it("repeats the name of a form field for a list", () => {
  assert.equal(bodyOf("/lists"), "id=3&id=5&n=1&n=a%20b&j=%5B3%2C5%5D");
});

it("captures long values, and names the limit", () => {
  assert.ok(bodyOf("/long") === `s=${encodeURIComponent(STATE)}`);
  assert.match(output, /all, because the value has more than 16777216 characters/);
});

it("captures cookies and parts of headers", () => {
  assert.equal(bodyOf("/parts"), "x=42 gone s1 4711");
  assert.match(received.get("/parts").cookie, /sid=s1/);
});

it("captures and checks by XPath, and follows no entity", () => {
  assert.equal(bodyOf("/xml"), 'B&2 ["A1","B&2"] B&2 plain refused');
  assert.ok(!received.has("/fetched"));
  assert.match(output, /because the XML declares entities/);
});

it("refuses an invalid XPath", async () => {
  const plan = planOf([{ get: "/", capture: { a: { xpath: "//[" }, b: { xpath: "//a[matches(., 'x')]" } } }]);
  const { stdout, stderr } = await loadswarm("validate", file("invalid.json", plan));
  assert.match(stdout + stderr, /must be an XPath 1.0 expression, such as.*no function matches/s);
});

for (const kind of ["plain", "processor"])
  it(`captures by XPath in an Artillery file: ${kind}`, async () => {
    file("hooks.cjs", "exports.hook = async () => {};");
    const [config, hook] = kind === "plain" ? [{}, []] : [{ processor: "./hooks.cjs" }, [{ function: "hook" }]];
    const flow = [
      ...hook,
      { get: { url: "/soap", capture: { xpath: "//Order[@state='open']/Id", as: "id" } } },
      { post: { url: `/${kind}`, body: "{{ id }}" } },
    ];
    const phases = [{ duration: 1, arrivalCount: 1 }];
    const test = { config: { target, phases, ...config }, scenarios: [{ flow }] };
    const { stderr } = await loadswarm("run", file(`${kind}.yml`, test));
    assert.equal(bodyOf(`/${kind}`), "B&2", stderr);
  });

it("sends a Secure cookie from a k6 script to loopback, as k6 does", async () => {
  const script = `import http from "k6/http";
    export default () => { http.get("${target}/moved"); http.get("${target}/k6"); };`;
  await loadswarm("run", file("script.js", script));
  assert.deepEqual(received.get("/k6"), { body: "", cookie: "sid=s1" });
});
