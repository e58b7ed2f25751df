// Tests that the OpenAPI document lists every route and matches the real requests and responses.

import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { type ServedAgent, startAgent } from "../../node/api/start.ts";
import "../../node/tools/table.ts";
import { configOf } from "../agent/support.ts";

interface Operation {
  readonly requestBody: { readonly content: Content };
  readonly responses: Readonly<Record<number, { readonly description: string; readonly content: Content }>>;
}
type Content = Readonly<Record<string, { readonly schema: { readonly properties: object } }>>;

const PLAN = `name: waits
target: http://127.0.0.1:9
start: { minAgents: 2, queue: true }
scenarios: { s: { executor: constant-vus, vus: 1, duration: 1s, flow: [{ get: / }] } }
`;

let served: ServedAgent;
let paths: Record<string, Record<string, Operation>>;

before(async () => {
  served = await startAgent(configOf({ targetUrl: "http://127.0.0.1:9/hit" }));
  const document = (await send("GET", "/api/v1/openapi.json")) as { openapi: string; paths: typeof paths };
  assert.match(document.openapi, /^3\.1/);
  paths = document.paths;
});

after(() => served.leave());

async function send(method: string, path: string, body?: string): Promise<object> {
  const response = await fetch(served.apiUrl + path, { method, ...(body === undefined ? {} : { body }) });
  assert.ok(response.ok, path);
  return (await response.json()) as object;
}

const namesIn = (content: Content) => Object.keys(content["application/json"]!.schema.properties);

it("the document lists every route", () => {
  const routes = Object.entries(paths).flatMap(([path, item]) =>
    Object.keys(item).map((method) => `${method.toUpperCase()} ${path}`),
  );
  assert.deepEqual(routes.sort(), [
    "GET /",
    "GET /api/v1/checks",
    "GET /api/v1/events",
    "GET /api/v1/members",
    "GET /api/v1/openapi.json",
    "GET /api/v1/programs/{program}",
    "GET /api/v1/runs",
    "GET /api/v1/runs/{run}",
    "GET /api/v1/runs/{run}/download",
    "GET /api/v1/runs/{run}/exchanges",
    "GET /api/v1/runs/{run}/logs",
    "GET /api/v1/runs/{run}/messages",
    "GET /api/v1/runs/{run}/plan",
    "GET /api/v1/runs/{run}/report.html",
    "GET /api/v1/runs/{run}/samples",
    "GET /api/v1/runs/{run}/setup",
    "GET /api/v1/status",
    "GET /api/v1/swarm",
    "GET /healthz",
    "GET /livez",
    "GET /metrics",
    "GET /readyz",
    "GET /stats",
    "PATCH /api/v1/runs/{run}",
    "POST /api/v1/blobs/missing",
    "POST /api/v1/runs",
    "POST /api/v1/runs/{run}/accept",
    "POST /api/v1/runs/{run}/again",
    "POST /api/v1/runs/{run}/messages",
    "POST /api/v1/runs/{run}/stop",
    "POST /api/v1/start",
    "POST /api/v1/stop",
    "POST /api/v1/validate",
    "POST /tests",
    "PUT /api/v1/blobs/{sha256}",
    "PUT /api/v1/runs/{run}/verdict",
  ]);
});

it("the document describes every response", () => {
  const operations = Object.values(paths).flatMap((item) => Object.values(item));
  const descriptions = operations.flatMap(({ responses }) =>
    Object.values(responses).map(({ description }) => description),
  );
  assert.ok(!descriptions.includes("Default Response"));
});

for (const [method, path, status, body] of [
  ["POST", "/api/v1/runs", 201, PLAN],
  ["GET", "/api/v1/runs", 200],
  ["GET", "/api/v1/members", 200],
  ["GET", "/api/v1/swarm", 200],
  ["POST", "/tests", 202, '{"queue": true}'],
  ["POST", "/api/v1/stop", 200],
] as const) {
  it(`the document lists the response fields of ${method} ${path}`, async () => {
    const operation = paths[path]![method.toLowerCase()]!;
    // Only a swarm that is being upgraded sends this field.
    const listed = namesIn(operation.responses[status]!.content).filter((name) => name !== "awaitsUpgradeOf");
    assert.deepEqual(listed, Object.keys(await send(method, path, body)));
  });
}

it("the document describes the request bodies", async () => {
  assert.deepEqual(Object.keys(paths["/api/v1/runs"]!["post"]!.requestBody.content), [
    "application/yaml",
    "application/json",
  ]);
  const { parameters } = (await send("POST", "/tests", '{"queue": false}')) as { parameters: object };
  assert.deepEqual(namesIn(paths["/tests"]!["post"]!.requestBody.content), Object.keys(parameters));
});
