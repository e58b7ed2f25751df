// Converts descriptions of APIs, and judges each plan by what a target gets.

import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { stringify } from "yaml";
import { runCli } from "../../cli/fake-io.ts";
import { started } from "../../protocols/support.ts";
import { folder, write } from "./support.ts";

const PET = { type: "object", required: ["name"], properties: { id: { type: "integer" }, name: { example: "Rex" } } };
const ID = { name: "petId", in: "path", required: true, schema: { type: "integer" } };
const json = (schema) => ({ content: { "application/json": { schema } } });
const pet = { $ref: "#/components/schemas/Pet" };
const PETS = {
  openapi: "3.1.0",
  servers: [{ url: "/v1" }],
  security: [{ bearer: [] }],
  components: { schemas: { Pet: PET }, securitySchemes: { bearer: { type: "http", scheme: "bearer" } } },
  paths: {
    "/pets/{petId}": { parameters: [ID], delete: { responses: { 200: {} } }, get: { responses: { 200: json(pet) } } },
    "/pets": {
      get: { responses: { 200: json({ properties: { data: { type: "array", items: pet } } }) } },
      post: { requestBody: json(pet), responses: { 201: json(pet) } },
    },
    "/owners/{name}": { delete: { tags: ["owners"] }, get: { tags: ["owners"], security: [] } },
  },
};

/** Serves the description, converts it from its URL, and returns what the plan sends. */
async function sentFor(t, description, flags = [], creationStatus = 201) {
  const got = [];
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    if (url === "/api") return response.end(description);
    got.push([method, url, headers.authorization ?? headers["x-key"], await text(request)].filter(Boolean).join(" "));
    response.statusCode = method === "POST" ? creationStatus : 200;
    response.end(method !== "POST" ? '{"data":[{"id":5}]}' : creationStatus === 201 ? '{"id":9}' : "{}");
  });
  const converted = await runCli(["convert", `http://127.0.0.1:${(await started(t, server)).port}/api`, ...flags]);
  assert.equal(converted.code, 0, converted.err);
  for (const name of ["token", "key"]) write(name, "T");
  await runCli(["debug", write("api.yaml", converted.out), "--secrets-dir", folder]);
  return { got, ...converted };
}

it("only safe methods are sent, with an id from the list, and a step without a value is marked and skipped", async (t) => {
  const { got, out, err } = await sentFor(t, JSON.stringify(PETS));
  assert.deepEqual(got, ["GET /v1/pets Bearer T", "GET /v1/pets/5 Bearer T"]);
  assert.match(out, /# Needs a value: env\.owner_name\n +- name: GET \/owners\/\{name\}/);
  assert.match(err, /--writes adds those[^]*1 of 3 steps need a value[^]*the secret token/);
});

it("a plan deletes only what it has made", async (t) => {
  const writes = ({ got }) => got.filter((line) => !line.startsWith("GET"));
  const made = await sentFor(t, stringify(PETS), ["--writes"]);
  assert.match(writes(made).join(), /^POST \/v1\/pets Bearer T \{"name":"t\w{9}"\},DELETE \/v1\/pets\/9 Bearer T$/);
  assert.match(made.err, /left out DELETE \/owners\/\{name\}: its path needs an id that no step/);
  assert.equal(writes(await sentFor(t, stringify(PETS), ["--writes"], 409)).length, 1);
});

it("a thing is deleted under the parent that it was made under, and each parameter gets its own field", async (t) => {
  const list = { 200: json({ properties: { data: { type: "array", items: PET } } }) };
  const paths = {
    "/pets": { get: { responses: list }, post: { responses: { 201: json(PET) } } },
    "/pets/{id}/toys": { post: { responses: { 201: json(PET) } } },
    "/pets/{id}/toys/{toyId}": { delete: {} },
    "/pets/{name}/photo": { get: {} },
  };
  const { got, out } = await sentFor(t, JSON.stringify({ openapi: "3.0.0", paths }), ["--writes"]);
  assert.deepEqual(got, ["GET /pets", "POST /pets", "POST /pets/9/toys", "DELETE /pets/9/toys/9"]);
  assert.match(out, /pet_name: \{json: \$\.name\}/);
});

it("operations are chosen by tag or path, and an unknown one is refused", async () => {
  const file = write("pets.json", JSON.stringify(PETS));
  const namesFor = async (only) => (await runCli(["convert", file, "--only", only])).out.match(/GET .*/g);
  assert.deepEqual(
    [await namesFor("owners"), await namesFor("/pets")],
    [["GET /owners/{name}"], ["GET /pets", "GET /pets/{petId}"]],
  );
  assert.match((await runCli(["convert", file, "--only", "/pet"])).err, /no operation .* \/pet\n.*tags are owners/);
});

it("the text of a description never becomes a template, in Swagger 2 either", async (t) => {
  const evil = "{{ secret.key }}";
  const parameters = [
    { name: evil, in: "query", required: true, type: "string", enum: [evil] },
    { name: "b", in: "body", schema: { required: [evil], properties: { [evil]: { enum: [evil] } } } },
  ];
  const description = {
    swagger: "2.0",
    info: { title: evil },
    security: [{ key: [] }],
    securityDefinitions: { key: { type: "apiKey", in: "header", name: "X-Key" } },
    paths: {
      "/a": { post: { parameters, responses: { 201: { schema: PET } } } },
      "/a/{id}": { get: {} },
      [`/b/${evil}\n`]: { get: {} },
    },
  };
  const { got } = await sentFor(t, JSON.stringify(description), ["--writes"]);
  const [, url, key, ...body] = got[0].split(" ");
  assert.ok(
    decodeURIComponent(url).endsWith(`?${evil}=${evil}`) && got.every((line) => !line.split(" ")[1].includes("T")),
    url,
  );
  assert.deepEqual([key, JSON.parse(body.join(" "))], ["T", { [evil]: evil }]);
});

it("references stay within the folder, and circular or huge schemas end", async (t) => {
  let requests = 0;
  const server = createServer((_, response) => response.end(String(requests++)));
  const host = `http://127.0.0.1:${(await started(t, server)).port}`;
  mkdirSync(join(folder, "api"));
  write("api/near.yaml", "const: near-value");
  symlinkSync(write("far.yaml", "const: far-value"), join(folder, "api/link.yaml"));
  const refs = ["near.yaml", "../far.yaml", "link.yaml", `${host}/x.yaml`, "#/nowhere", "#/components/schemas/Node"];
  const properties = Object.fromEntries(refs.map((ref, i) => [`p${i}`, { $ref: ref }]));
  properties.many = { type: "array", minItems: 1e9, items: { type: "string", minLength: 1e9 } };
  const Node = { required: Object.keys(properties), properties };
  const paths = {
    "/a/{id}": { get: {} },
    "/a": { post: { responses: { 201: json(PET) }, requestBody: json({ $ref: "#/components/schemas/Node" }) } },
  };
  const file = write("api/api.json", JSON.stringify({ openapi: "3.0.3", components: { schemas: { Node } }, paths }));
  const { code, out, err } = await runCli(["convert", file, "--writes"]);
  assert.deepEqual([code, out.includes("near-value"), out.includes("far-value"), requests], [0, true, false, 0], err);
  assert.match(err, /could not follow \d+ of the \$ref links/);
});

it("a description that is cut off, or of another version, is refused", async () => {
  const errorOf = async (content) => (await runCli(["convert", write("bad.json", content)])).err;
  assert.match(await errorOf('{"openapi":"3.0.0","paths":{'), /bad\.json cannot be read/);
  assert.match(await errorOf('{"swagger":"1.2"}'), /not in a version/);
});

it("a capture that finds nothing shows the nearest paths, and the verdict blames its step", async (t) => {
  const server = createServer((_, response) =>
    response.end('{"user":{"name":"a"},"data":{"accessToken":"t"},"n":1,"m":2}'),
  );
  const target = `http://127.0.0.1:${(await started(t, server)).port}`;
  const flow = [
    { name: "home", get: "/", capture: { unused: { json: "$.unused" } } },
    { name: "login", get: "/", capture: { token: { json: "$.token" } } },
    { get: "/{{ token }}" },
  ];
  const scenario = { executor: "shared-iterations", vus: "1", iterations: "1", flow };
  const plan = { name: "p", target, scenarios: { s: scenario }, thresholds: { http_req_failed: ["rate==0"] } };
  const { out } = await runCli(["run", write("capture.json", JSON.stringify(plan)), "--workers", "1"]);
  assert.match(out, /login did not capture token, so 1 of 3 requests failed/);
  assert.match(out, /nearest paths: \$\.data\.accessToken, /);
});
