// Converts recordings, and judges each plan by what a target gets that hands out other values than the recorded ones.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { convertHar } from "../../../node/loader/convert/har.ts";
import { planText } from "../../../node/loader/convert/plan-text.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { runCli } from "../../cli/fake-io.ts";
import { started } from "../../protocols/support.ts";
import { forSeeds } from "../../support/random.ts";
import { folder, write } from "./support.ts";

const pairs = (values) => Object.entries(values).map(([name, value]) => ({ name, value }));
const FORM = "application/x-www-form-urlencoded";

function harOf(origin, exchanges) {
  const entries = exchanges.map(([line, { type = "application/json", body, headers = {} }, answer = {}], i) => ({
    // All requests overlap, so only their captures can put them in order.
    startedDateTime: new Date(i).toISOString(),
    time: 50,
    request: {
      method: line.split(" ")[0],
      url: origin + line.split(" ")[1],
      headers: pairs(headers),
      postData: body && { mimeType: type, text: body },
    },
    response: {
      status: 200,
      headers: pairs(answer.headers ?? {}),
      content: { mimeType: answer.body?.startsWith("<") ? "text/html" : "application/json", text: answer.body ?? "{}" },
    },
  }));
  return JSON.stringify({ log: { entries } });
}

/** `visitWith` gives the exchanges of a visit for the values that the target hands out. */
async function replay(t, visitWith, recorded, fresh) {
  const expected = visitWith(fresh);
  const got = [];
  const server = createServer(async (request, response) => {
    const line = `${request.method} ${request.url}`;
    const [, sent = {}, answer = {}] = expected.find(([each]) => each === line) ?? [];
    const headers = Object.keys(sent.headers ?? {}).map((name) => request.headers[name]);
    got.push([line, await text(request), ...headers].join(" | "));
    response.writeHead(200, answer.headers).end(answer.body ?? "{}");
  });
  const origin = `http://127.0.0.1:${(await started(t, server)).port}`;
  const converted = await runCli(["convert", write("visit.har", harOf(origin, visitWith(recorded)))]);
  assert.equal(converted.code, 0, converted.err);
  write("password", fresh.password ?? "");
  await runCli(["debug", write("visit.yaml", converted.out), "--secrets-dir", folder]);
  const wanted = expected.map(([line, { body = "", headers = {} }]) =>
    [line, body, ...Object.values(headers)].join(" | "),
  );
  assert.deepEqual(got.toSorted(), wanted.toSorted(), converted.out);
  return converted;
}

it("ids and tokens come from the responses of the same iteration, and a password from a secret", async (t) => {
  const visit = ({ csrf, token, order, big, next, script, password }) => [
    ["GET /login", {}, { body: `<input type="hidden" name="csrf" value="${csrf}"><script>key: '${script}'</script>` }],
    [
      "POST /login",
      { type: FORM, body: `csrf=${encodeURIComponent(csrf)}&password=${encodeURIComponent(password)}` },
      { body: `{"data":{"access":"${token}"}}` },
    ],
    [
      "POST /orders",
      { body: '{"quantity":3}', headers: { authorization: `Bearer ${token}`, "x-key": script } },
      { body: `{"id":${order},"quantity":3,"receipt":${big}}`, headers: { location: `/carts/${next}?step=2` } },
    ],
    [`GET /orders/${order}?page=3`, {}],
    [`GET /carts/${next}?step=2`, {}],
    ["GET /users/3", {}],
    ["PUT /pay", { body: `{"orderId":${order},"query":"{ receipt(id: ${big}) }","n":${big}}` }],
  ];
  const recorded = {
    csrf: "a+b/c1d2e3==",
    token: "eyJ1.a2b3c4",
    order: 3,
    big: "12345678901234567891",
    next: 7,
    script: "k1k2k3k4",
    password: "old&1",
  };
  const fresh = {
    csrf: "x/y+z4z5z6=",
    token: "eyJ9.x8y7z6",
    order: 41,
    big: "98765432109876543211",
    next: 8,
    script: "m5m6m7m8",
    password: "new &2",
  };
  const { out, err } = await replay(t, visit, recorded, fresh);
  assert.match(out, /order_id: \{json: \$\.id\} # A later step sends this\. It was 3 /);
  assert.match(err, /needs the secret password/);
  for (const value of ["old&1", "old%261", recorded.token, recorded.script])
    assert.ok(!(out + err).includes(value), value);
});

it("a value that the user sent first is not captured from its echo, and a token without a source is named", async (t) => {
  const visit = ({ echo }) => [
    [
      "POST /notes",
      { body: '{"ref":"my-note-2024"}', headers: { "x-sign": "9f8e7d6c5b4a3f2e1d0c" } },
      { body: `{"ref":"${echo}"}` },
    ],
    ["GET /notes/my-note-2024", {}],
  ];
  const { err } = await replay(t, visit, { echo: "my-note-2024" }, { echo: "other" });
  assert.match(err, /no response has them: .*x-sign in the headers of entry 1/);
});

it("any recording gives a valid plan", () => {
  const parts = [
    "{{",
    "}}",
    "{",
    "3",
    "48151",
    "a1b2c3d4",
    "/",
    "%2F",
    "%",
    "&",
    "=",
    "?",
    "id",
    "password",
    "\\",
    '"',
    "(",
    "é",
  ];
  forSeeds(60, (random) => {
    const any = () => Array.from({ length: random.integer(1, 4) }, () => random.pick(parts)).join("");
    const json = () => JSON.stringify({ [any()]: any(), id: any(), url: `/a/${any()}` });
    const page = () => `<input type=hidden name='${any()}' value='${any()}'><a href='/a/${any()}'>`;
    const exchange = () => [
      `POST /a/${any()}`,
      random.next() < 0.5 ? { body: json() } : { type: FORM, body: `${any()}=${any()}` },
      { body: random.pick([json, page])(), headers: { location: `/${any()}/${any()}` } },
    ];
    const har = harOf("http://a.test", Array.from({ length: 6 }, exchange));
    const plan = planText(convertHar(har, "f", "f", { hosts: [], keepsStatic: false }).plan);
    assert.deepEqual(parsePlan(plan).faults, undefined, plan);
  });
});

it("numbered passwords and those in XML or GraphQL become secrets, and fields that only speak of one do not", async (t) => {
  const visit = ({ password, token }) => [
    ["GET /reset", {}, { body: `<input name="reset_password_token" value="${token}">` }],
    ["POST /reset", { type: FORM, body: `reset_password_token=${token}&show_password=true&password1=${password}` }],
    ["POST /soap", { type: "text/xml", body: `<a:Password>${password}</a:Password><t>${token}</t>` }],
    ["POST /graphql", { body: JSON.stringify({ query: `{ login(t: "${token}", password: "${password}") }` }) }],
  ];
  await replay(t, visit, { password: "old", token: "a1b2c3d4" }, { password: "new", token: "e5f6g7h8" });
});

it("a short id is followed under its object's name, in a query, in an encoded route and in GraphQL", async (t) => {
  const visit = ({ customer, post }) => [
    ["POST /customers/", {}, { body: `{"id":${customer}}` }],
    ["POST /orders/", { body: `{"customer":${customer},"quantity":42,"for":{"customer":{"id":${customer}}}}` }],
    ["POST /graphql", { body: `{"query":"{ customer(id: ${customer}) }"}` }],
    ["GET /post-new.php", {}, { body: `<input type="hidden" name="post_ID" value="${post}">` }],
    [`POST /index.php?rest_route=%2Fwp%2Fv2%2Fposts%2F${post}`, {}, { body: `{"link":"/?p=${post}"}` }],
    [`GET /?p=${post}`, {}],
  ];
  const { err } = await replay(t, visit, { customer: 42, post: 5 }, { customer: 77, post: 6 });
  assert.match(err, /entry 2: POST \/orders\/ .*quantity=42" stays/);
});

const notesOf = (...exchanges) =>
  convertHar(harOf("http://a.test", exchanges), "f", "f", { hosts: [], keepsStatic: false }).notes.join("\n");

it("a write is named unless its object comes from the response that made it", () => {
  const edit = ["PUT /notes/7", {}];
  const made = ["POST /notes", {}, { body: '{"id":7}' }];
  assert.equal(notesOf(made, edit), "");
  assert.match(notesOf(made.with(1, { body: '{"name":"a"}' }), edit), /"7" comes from entry 1, which sends "name=a"/);
  assert.match(notesOf(edit), /PUT \/notes\/7 .*: "7" stays/);
  assert.match(notesOf(["GET /notes/7", {}], made, edit), /PUT \/notes\/7 .*: "7" stays/);
  for (const body of ['[{"id":7}]', '<a href="/notes/7">', '{"id":7,"number":7}'])
    assert.match(
      notesOf(["POST /notes", {}, { body }], edit),
      /PUT \/notes\/7 .*: "7" is taken from the response of entry 1/,
    );
  assert.match(notesOf(["POST /pages", { body: '{"title":"home"}' }], ["PUT /pages/home", {}]), /: "home" stays/);
  assert.match(notesOf(["POST /settings", {}]), /POST \/settings is repeated/);
});

it("an export without credentials is recognised by a token that no request sends", () => {
  const login = ["POST /login", {}, { body: '{"access_token":"a1b2c3d4"}' }];
  assert.match(notesOf(login, ["GET /a", {}]), /sanitized/);
  assert.doesNotMatch(notesOf(login, ["GET /a", { headers: { "x-token": "a1b2c3d4" } }]), /sanitized/);
});

it("a page that is nested too deeply is refused, and deep JSON is passed over", () => {
  assert.throws(() => notesOf(["GET /", {}, { body: "<span>".repeat(50_000) }]), {
    code: "USAGE",
    message: /entry 1 .*nested/,
  });
  assert.equal(notesOf(["GET /", {}, { body: `${"[".repeat(50_000)}1${"]".repeat(50_000)}` }]), "");
});

it("an id from the response to a change, a search or a part's creation is not taken for a new object's", () => {
  for (const [request, body, status] of [
    ["PATCH /user", '{"id":7}'],
    ["PUT /users", '{"id":7}'],
    ["POST /user", '{"id":7}'],
    ["POST /users/update", '{"id":7}', 201],
    ["POST /users/lookup", '{"user":{"id":7}}'],
    ["POST /user/notes", '{"user_id":7}', 201],
  ])
    assert.match(notesOf([request, {}, { body, status }], ["DELETE /users/7", {}]), /DELETE .*: "7" is taken/, request);
  assert.equal(notesOf(["POST /user/create", {}, { body: '{"id":7}' }], ["DELETE /users/7", {}]), "");
});

it("neither the status 201 nor a new id in the query hides a write to something else", () => {
  assert.match(notesOf(["POST /me/password", {}, { status: 201 }]), /password is repeated/);
  const made = ["POST /notes", {}, { body: '{"id":7}' }];
  assert.match(notesOf(made, ["PUT /settings?note_id=7", {}]), /settings is repeated/);
  assert.equal(notesOf(made, ["PUT /notes?id=7", {}]), "");
});

it("only what stays in the plan counts towards the size of the requests", () => {
  const body = JSON.stringify({ state: "a1b2".repeat(25_000) });
  const posts = Array(22).fill(["POST /form", { body }]);
  assert.doesNotThrow(() => notesOf(["GET /form", {}, { body }], ...posts));
  assert.throws(() => notesOf(...posts), /too large for a plan/);
});
