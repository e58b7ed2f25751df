// Tests which writes the plan of a description makes, and what it sends in them.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { parse } from "yaml";
import { runCli } from "../../cli/fake-io.ts";
import { started } from "../../protocols/support.ts";
import { write } from "./support.ts";

const json = (schema, example) => ({ content: { "application/json": { schema, example } } });
const THING = { properties: { id: { type: "integer" }, size: {} } };
const LIST = { responses: { 200: json({ items: THING }) } };
const post = (example = { name: "Rex" }, responses = { 201: json(THING) }) => ({
  requestBody: json({ required: Object.keys(example) }, example),
  responses,
});
const postOf = (schema) => ({ ...post(), requestBody: json(schema) });
const pets = (creation = post()) => ({
  "/pets": { get: LIST, post: creation },
  "/pets/{id}": { get: { responses: { 200: json(THING) } }, delete: {} },
});

async function convert(paths, url = "http://a.test") {
  const description = JSON.stringify({ openapi: "3.0.0", servers: [{ url }], paths }).replace(
    '"LONG"',
    "1234567890123456789",
  );
  const { code, out, err } = await runCli(["convert", write("own.json", description), "--writes"]);
  assert.equal(code, 0, err);
  return { out, err, plan: parse(out), steps: parse(out).scenarios.api.flow.flatMap((step) => step.flow ?? step) };
}

for (const [what, name, paths] of [
  ["an action", "POST /logout", { "/logout": { post: post() } }],
  ["an action by GET", "GET /pets/{id}/delete", { "/pets/{id}/delete": { get: {} } }],
  ["an action on an own object", "POST /pets/{id}/restore", { "/pets/{id}/restore": { post: post() } }],
  ["a setting", "PUT /settings", { "/settings": { put: {} } }],
  ["a listed object", "PUT /users/{id}", { "/users": { get: LIST }, "/users/{id}": { put: {} } }],
  ["a part of another's object", "POST /files/{path}/copies", { "/files/{path}/copies": { get: LIST, post: post() } }],
  ["a reference by id", "POST /pets", pets(post({ name: "a", shopId: 1 }))],
  ["a reference by noun", "POST /pets", { ...pets(post({ name: "a", shop: 1 })), "/shops": { get: LIST } }],
  [
    "a number that cannot be 0",
    "POST /pets",
    pets(postOf({ required: ["x"], properties: { x: { type: "integer", minimum: 1 } } })),
  ],
  ["a body of which nothing is known", "POST /pets", pets(postOf({ properties: { shopId: {} } }))],
  [
    "a random name that is not sent",
    "POST /pets",
    pets({
      requestBody: json(
        { properties: { home: { required: ["name", "shopId"] } } },
        { size: 1, home: { name: "Rex", shopId: 1 } },
      ),
      responses: { 200: json(THING) },
    }),
  ],
  [
    "an object that is deleted elsewhere",
    "POST /pets/{id}/toys",
    { "/pets/{id}/toys": { get: LIST, post: post() }, "/toys/{id}": { delete: {} } },
  ],
  ["a chosen id", "POST /pets", pets(post({ name: "a", id: 1 }))],
  ["a fixed key", "POST /pets", pets(post({ day: "2024-01-01" }))],
  ["a list", "POST /pets", pets(post([{ name: "a" }]))],
  ["a job's id", "DELETE /pets/{id}", pets(post(undefined, { 200: json({ properties: { id: {}, progress: {} } }) }))],
  ["another kind of id", "DELETE /pets/{userId}", { "/pets/{userId}": { delete: {} } }],
  ["another server's id", "DELETE /pets/{id}", { "/pets/{id}": { servers: [{ url: "/v2" }], delete: {} } }],
]) {
  it(`a write is left out, with a comment: ${what}`, async () => {
    const { out, steps } = await convert({ ...pets(), ...paths });
    assert.ok(steps.every((step) => step.name !== name) && out.includes(`# Left out ${name}: `), out);
  });
}

it("an object is made after those that it refers to and deleted before them, and all writes are listed", async () => {
  const shops = { "/shops": { post: post() }, "/shops/{id}": { put: post({ id: 1, isDefault: true }), delete: {} } };
  const { err, steps, plan } = await convert({ ...pets(post({ shop: 1 })), ...shops });
  assert.ok(err.includes("POST /shops, POST /pets, PUT /shops/{id}, DELETE /pets/{id}, DELETE /shops/{id}"), err);
  assert.deepEqual(steps.flatMap((step) => step.json ?? []).slice(1), [
    { shop: "{{ shop_id | json }}" },
    { id: "{{ shop_id | json }}", isDefault: false },
  ]);
  assert.deepEqual(Object.keys(plan.thresholds), ["http_req_failed", "checks"]);
});

it("a whole number is sent only if it is shown to be a quantity", async () => {
  const { steps } = await convert(pets(post({ keeper: 7, quantity: 2, ratio: 1.5 })));
  assert.deepEqual(steps[1].json, { keeper: 0, quantity: 2, ratio: 1.5 });
});

it("an object's own id is not sent as the id of one of its members", async () => {
  const put = post({ pet: { id: 1, category: { id: 2 } } });
  const { steps } = await convert({ ...pets(), "/pets/{id}": { put } });
  assert.deepEqual(steps.at(-1).json, { pet: { id: "{{ pet_id | json }}", category: {} } });
});

it("a change keeps the name by which later steps find the object", async () => {
  const creation = post(undefined, { 201: json({ properties: { name: {} } }) });
  const { steps } = await convert({ "/pets": { post: creation }, "/pets/{pet}": { patch: post() } });
  assert.deepEqual([steps[1].patch, steps[1].json], ["/pets/{{ pet }}", { name: "{{ pet }}" }]);
});

it("a read waits for an id that no step gives, unless the plan would then send nothing", async () => {
  const unknown = { "/shops/{owner}": { get: {} } };
  const get = { responses: { 200: json({ items: { properties: { owner: { type: "object" } } } }) } };
  const { plan } = await convert({ "/shops": { get }, ...unknown });
  assert.deepEqual([plan.env, plan.scenarios.api.flow[1].if], [{ owner: "" }, "env.owner != ''"]);
  assert.deepEqual((await convert(unknown)).plan.env, { owner: "string" });
});

it("a creation is skipped with its list, without which an existing object could count as new", async () => {
  const get = { ...LIST, parameters: [{ name: "shopId", in: "query", required: true }] };
  const { plan } = await convert({ ...pets(), "/pets": { get, post: post() }, "/health": { get: {} } });
  const [first] = plan.scenarios.api.flow;
  assert.deepEqual([first.if, first.flow.map(({ name }) => name)], ["env.shop_id != ''", ["GET /pets", "POST /pets"]]);
});

it("an object that a POST returns is deleted only if the status and the list say that it is new", async (t) => {
  const answers = { new: [201, 9], listed: [201, 5], found: [200, 9], refused: [409, 9], empty: [201, ""] };
  const got = [];
  const server = createServer(async (request, response) => {
    const [status, id] = answers[request.url.split("/")[1]];
    got.push(`${request.method} ${request.url} ${await text(request)}`);
    if (request.method === "POST") response.writeHead(status).end(JSON.stringify({ id }));
    else response.end('[{"id":5}]');
  });
  const paths = Object.keys(answers).flatMap((kind) =>
    Object.entries(pets(post({ resource: "12345", name: "Rex", size: "LONG" }))).map(([path, item]) => [
      `/${kind}${path}`,
      item,
    ]),
  );
  const { out } = await convert(Object.fromEntries(paths), `http://127.0.0.1:${(await started(t, server)).port}`);
  await runCli(["debug", write("own.yaml", out)]);
  assert.deepEqual(
    got.filter((line) => line.startsWith("DELETE")),
    ["DELETE /new/pets/9 "],
  );
  assert.match(got[1], /"resource":"t\w{9}","name":"t\w{9}","size":1234567890123456789\}/);
});

it("a GET is left out if its name ends in an action, and kept if it reads stops or sets", async () => {
  const actions = ["/doLogout", "/cache_clear", "/clearcache", "/jobs/{id}/run", "/stop/{id}"];
  const reads = {
    "/stop-times": { get: LIST },
    "/StopPoint": { get: { operationId: "StopPoint_Get" } },
    "/stops": { get: { operationId: "stop_list" } },
    "/set/{id}": { get: { operationId: "getSet" } },
  };
  const { steps } = await convert({
    ...reads,
    ...Object.fromEntries(actions.map((path) => [path, { get: {} }])),
    "/pets/stop": { get: { ...LIST, operationId: "getPetsStop" } },
  });
  assert.deepEqual(
    steps.map(({ name }) => name.slice(4)),
    Object.keys(reads),
  );
});

it("a write sends a date as it is, but no text that may list ids", async () => {
  const lists = { a: "1,2", b: "1, 2", c: "3 4", d: "1-5,9" };
  const codes = { e: "2026-01", f: "2026-01-31", g: "12.50", h: "08:30" };
  const { steps } = await convert(pets(post({ name: "Rex", ...lists, ...codes })));
  const sent = steps.find(({ name }) => name === "POST /pets").json;
  for (const name of Object.keys(lists)) assert.match(sent[name], /randomString/);
  assert.partialDeepStrictEqual(sent, codes);
  const short = { properties: { name: { type: "string" }, a: { example: "1,2", maxLength: 5 } } };
  assert.doesNotMatch((await convert(pets(postOf(short)))).out, /1,2/);
});
