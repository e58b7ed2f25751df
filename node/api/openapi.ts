// What the OpenAPI document says of bodies and answers. Said, not enforced: by such schemas fastify would refuse bodies, which are text
// to it, and leave out of answers what they do not name.

import type { FastifySchema, RouteOptions } from "fastify";
import { HITS_DEFAULTS } from "./hits.ts";

const TEXT = { type: "string" };
const NUMBER = { type: "number" };
const TIME = { type: ["string", "null"], description: "RFC 3339; null while the run waits for agents" };

const shape = (description: string, properties: object) => ({ type: "object", description, properties });
const list = (items: object) => ({ type: "array", items });

const FAULT = shape("Where in the plan, and what", { path: TEXT, line: NUMBER, column: NUMBER, message: TEXT });
const REFUSED = shape("What is wrong, and what to do about it", {
  error: TEXT,
  code: TEXT,
  hint: TEXT,
  faults: list(FAULT),
});
const STOPPED = { 200: shape("Ids of the runs that this stopped", { stopped: list(TEXT) }) };
const READY = { 200: shape("It does", { ok: { type: "boolean" }, member: TEXT }) };
const HITS = Object.fromEntries(
  Object.entries(HITS_DEFAULTS).map(([name, value]) => [name, { ...NUMBER, default: value }]),
);
const RUN = { run: TEXT, plan: TEXT, startsAt: TIME };
const MEMBER = { id: TEXT, name: TEXT, zone: TEXT, state: TEXT, weight: NUMBER, share: NUMBER, api: TEXT };
const SWARM = shape("The swarm", {
  self: TEXT,
  view: shape("As agreed", { members: NUMBER }),
  members: list(shape("An agent", MEMBER)),
});

interface Said {
  readonly consumes?: string[];
  readonly body?: object;
  readonly produces?: string[];
  readonly response: object;
}

const SAID: Readonly<Record<string, Said>> = {
  "POST /api/v1/runs": {
    consumes: ["application/yaml", "application/json"],
    body: { type: "object", description: "A plan; its grammar is docs/plan.schema.json" },
    response: { 201: shape("The run", { ...RUN, members: NUMBER, acceptedBy: TEXT }) },
  },
  "GET /api/v1/runs": {
    response: { 200: shape("The runs", { runs: list(shape("A run", { ...RUN, state: TEXT, factor: NUMBER })) }) },
  },
  "GET /api/v1/runs/:run": {
    response: { 200: shape("What `loadswarm watch --json FILE` writes", { schema: { const: "loadswarm.summary/1" } }) },
  },
  "GET /api/v1/runs/:run/report.html": {
    produces: ["text/html"],
    response: { 200: { ...TEXT, description: "For people" } },
  },
  "PATCH /api/v1/runs/:run": {
    body: shape("1: what the plan says; 0: nothing for now", { factor: NUMBER }),
    response: { 200: shape("From when on", { run: TEXT, factor: NUMBER, from: TIME }) },
  },
  "POST /api/v1/runs/:run/stop": { response: STOPPED },
  "POST /api/v1/stop": { response: STOPPED },
  "GET /api/v1/members": { response: { 200: SWARM } },
  "GET /api/v1/swarm": { response: { 200: shape("The swarm", { swarm: TEXT, asksOperators: { type: "boolean" } }) } },
  "GET /api/v1/events": {
    produces: ["text/event-stream"],
    response: { 200: { ...TEXT, description: "Events, for as long as one listens" } },
  },
  "GET /api/v1/openapi.json": { response: { 200: shape("OpenAPI 3.1", {}) } },
  "POST /tests": {
    body: shape("Each may be left out", HITS),
    response: {
      202: shape("The test, which is a run", { test_id: TEXT, message: TEXT, parameters: shape("As taken", HITS) }),
    },
  },
  "GET /livez": { response: READY },
  "GET /readyz": { response: READY },
  "GET /healthz": { response: READY },
  "GET /metrics": {
    produces: ["application/openmetrics-text"],
    response: { 200: { ...TEXT, description: "OpenMetrics" } },
  },
  "GET /": { produces: ["text/plain", "text/html"], response: { 200: { ...TEXT, description: "For people" } } },
};

/** For @fastify/swagger: a route's schema with what is said of it. */
export function documented({ schema, url, route }: { schema: FastifySchema; url: string; route: RouteOptions }) {
  const { response, ...said } = SAID[`${String(route.method)} ${url}`] ?? { response: {} };
  return { url, schema: { ...schema, ...said, response: { ...response, default: REFUSED } } };
}
