// Describes request and response bodies for the OpenAPI document. The schemas are not attached to the routes, because
// fastify would then reject bodies (which it receives as text) and strip unlisted fields from responses.

import type { FastifySchema, RouteOptions } from "fastify";
import { HITS_DEFAULTS } from "./hits.ts";

const TEXT = { type: "string" };
const NUMBER = { type: "number" };
const FLAG = { type: "boolean" };
const TIME = {
  type: ["string", "null"],
  description: "An RFC 3339 time, or null while the run waits for agents or its turn",
};

const shape = (description: string, properties: object) => ({ type: "object", description, properties });
const list = (items: object) => ({ type: "array", items });

const DIAGNOSTIC = shape("An error in the plan, with its position", {
  path: TEXT,
  line: NUMBER,
  column: NUMBER,
  message: TEXT,
  topic: TEXT,
});
const ERROR = shape("An error, with a hint on how to fix it", {
  error: TEXT,
  code: TEXT,
  hint: TEXT,
  faults: list(DIAGNOSTIC),
});
const STOP = {
  body: shape("The body is optional", {
    graceful: { ...FLAG, description: "Let running iterations finish within their gracefulStop" },
  }),
  response: {
    200: shape("What the stop has done", {
      stopped: { ...list(TEXT), description: "The ids of the runs that this request stopped" },
      unreached: { ...list(TEXT), description: "The members that did not respond, and may still be sending load" },
    }),
  },
};
const LETTER = shape("A message of one process, which only loadswarm's own commands read", {
  process: NUMBER,
  data: TEXT,
});
const MESSAGES = {
  200: shape("The agent's messages, numbered from `first`", { first: NUMBER, letters: list(LETTER) }),
};
const READY = { 200: shape("The agent is healthy", { ok: FLAG, member: TEXT }) };
const HITS = {
  hits_per_sec: { ...NUMBER, default: HITS_DEFAULTS.hits_per_sec, description: "The rate of the whole swarm" },
  duration_sec: { ...NUMBER, default: HITS_DEFAULTS.duration_sec, description: "The length of the test" },
  workers: {
    ...NUMBER,
    default: HITS_DEFAULTS.workers,
    description: "A number of pods, which is only echoed; all agents share the test, and the rate stays the same",
  },
  queue: { ...FLAG, description: "Wait until the runs that were published earlier are over" },
};
const QUEUED = shape("The summary's `queued`, while the run waits for its turn", {
  runsAhead: NUMBER,
  behind: list(shape("A run whose turn comes earlier", { run: TEXT, owner: TEXT, endless: FLAG })),
});
const WAITING = {
  queued: QUEUED,
  awaitsUpgradeOf: {
    ...list(TEXT),
    description: "The members with an older release, while the run waits for their upgrade",
  },
};
const RUN = { run: TEXT, plan: TEXT, startsAt: TIME, ...WAITING };
const LISTED_RUN = {
  ...RUN,
  state: TEXT,
  label: { ...TEXT, description: "The name that the user has given the run" },
  factor: NUMBER,
  owner: { ...TEXT, description: "Who has published the run, if that is known" },
  target: { ...TEXT, description: "Its first target; that of a script is present once the run has ended" },
  leftOut: { ...list(TEXT), description: "The members that refuse the active run, or are not ready for it" },
  verdict: { ...TEXT, description: "This field and the next five are present once the final summary is known" },
  outcome: shape("How the run went, in words", { text: TEXT, tone: TEXT }),
  durationSeconds: NUMBER,
  requests: NUMBER,
  failed: NUMBER,
  p95: { ...NUMBER, description: "The p95 of the request duration in milliseconds" },
  stored: { type: "boolean", description: "Present if the run is on an agent's disk" },
  archived: { type: "boolean", description: "Present if the run is only on disks, so that it has no logs" },
};
const VERDICT = {
  outcome: shape("The summary's `outcome`", {}),
  baseline: shape("The summary's `baseline`, if the run was compared", {}),
};
const CREATED = { type: "boolean", description: "False if the run already existed" };
const MEMBER = {
  id: TEXT,
  name: TEXT,
  zone: TEXT,
  state: TEXT,
  weight: NUMBER,
  share: NUMBER,
  api: TEXT,
  protocolLevel: NUMBER,
  outdated: { type: "boolean", description: "Whether the member runs an older release than this agent" },
  shortOfCpu: { type: "boolean", description: "Present if the member has been short of CPU in the last 10 s" },
};
const CHECKS = shape("What the members have found out about themselves", {
  problems: list(
    shape("A problem", { agent: TEXT, kind: { ...TEXT, description: "clock, receiver or stateFolder" }, text: TEXT }),
  ),
  ceilings: list(
    shape("The lowest ceiling of one kind, and an agent that has it", {
      kind: { ...TEXT, description: "rate, vus or duration" },
      limit: { ...NUMBER, description: "Iterations per second, VUs or milliseconds" },
      agent: TEXT,
    }),
  ),
  withOtherCeilings: { ...list(TEXT), description: "The members that would allow more" },
  unchecked: { ...list(TEXT), description: "The members that are too old to be asked, or have not responded" },
});
const SWARM = shape("Information about the swarm", {
  self: TEXT,
  quorum: { type: "boolean", description: "Whether this agent reaches a majority of the members" },
  otherSwarmRuns: {
    type: "integer",
    description: "The active runs of another swarm, which is above 0 while the agents form two swarms",
  },
  unreadableRuns: list(shape("A run whose plan this agent cannot read", { run: TEXT, reason: TEXT })),
  slowedBy: {
    type: "number",
    description: "The factor on all timeouts, which is above 1 while a shortage of CPU slows the swarm",
  },
  view: shape("The membership view that the agents have agreed on", { members: NUMBER }),
  members: list(shape("An agent", MEMBER)),
  timeZone: { ...TEXT, description: "The time zone of this agent, which a run with code may override" },
});

const MESSAGE = {
  headers: list({ ...list(TEXT), description: "A name and its value" }),
  areHeadersCut: FLAG,
  body: shape("The start of the body", { bytes: NUMBER, text: TEXT, isCut: FLAG, omitted: TEXT }),
};
const EXCHANGE = shape("The headers and bodies of an example, with credentials masked", {
  protocol: TEXT,
  url: { ...TEXT, description: "Present if the example has only the start of the URL" },
  httpVersion: TEXT,
  request: shape("What was sent", MESSAGE),
  response: shape("Absent if no response arrived", MESSAGE),
});

const PUBLISHED = shape("The published run", {
  ...RUN,
  members: NUMBER,
  acceptedBy: TEXT,
  created: CREATED,
  warnings: list(DIAGNOSTIC),
});
const PROBLEM = shape("A problem, with its position if that is in the main file", {
  message: TEXT,
  line: NUMBER,
  column: NUMBER,
  hint: TEXT,
});
const UPLOAD = {
  consumes: ["multipart/form-data"],
  body: shape("What to run", {
    source: { ...TEXT, description: "A URL, or the name of the uploaded file that is the plan or script" },
    options: { ...TEXT, description: 'Flags of `loadswarm publish` as JSON, such as {"rate": 5, "env": ["A=b"]}' },
    file: list({ type: "string", format: "binary", description: "A file, whose name is its relative path" }),
  }),
};

/** These fields are added to the OpenAPI document if the agent requires tokens. */
export const NEEDS_TOKEN = {
  components: { securitySchemes: { token: { type: "http", scheme: "bearer" } as const } },
  security: [{ token: [] }],
};

interface RouteDocs {
  readonly consumes?: string[];
  readonly body?: object;
  readonly produces?: string[];
  readonly response: object;
}

const ROUTE_DOCS: Readonly<Record<string, RouteDocs>> = {
  "POST /api/v1/runs": {
    consumes: ["application/yaml", "application/json"],
    body: { type: "object", description: "A plan, as specified by docs/plan.schema.json" },
    response: { 201: PUBLISHED },
  },
  "POST /api/v1/start": { ...UPLOAD, response: { 201: PUBLISHED } },
  "POST /api/v1/validate": {
    ...UPLOAD,
    response: {
      200: shape("The result", { ok: FLAG, faults: list(PROBLEM), warnings: list(PROBLEM), description: TEXT }),
    },
  },
  "GET /api/v1/status": {
    response: {
      200: shape("The state of the swarm, and the caller's rights", {
        name: TEXT,
        version: TEXT,
        members: NUMBER,
        unreachable: NUMBER,
        quorum: FLAG,
        others: list(shape("Another agent", { name: TEXT, api: TEXT })),
        readOnly: FLAG,
        asksOperators: FLAG,
        scriptRefusal: { type: ["string", "null"], description: "Why the agent takes no uploaded script" },
      }),
    },
  },
  "GET /api/v1/runs/:run/download": {
    produces: ["application/octet-stream"],
    response: { 200: { ...TEXT, description: "The file" } },
  },
  "GET /api/v1/runs": {
    response: {
      200: shape("The known runs, newest first", {
        runs: list(shape("A run", LISTED_RUN)),
      }),
    },
  },
  "GET /api/v1/runs/:run": {
    response: {
      200: shape("The summary, in the format that `loadswarm watch --json FILE` writes", {
        schema: { const: "loadswarm.summary/1" },
      }),
    },
  },
  "GET /api/v1/runs/:run/report.html": {
    produces: ["text/html"],
    response: { 200: { ...TEXT, description: "A human-readable page" } },
  },
  "GET /api/v1/runs/:run/logs": {
    response: {
      200: shape("The lines, oldest first, and the value of `after` for the next request to any agent", {
        lines: list(shape("A line", { atMs: NUMBER, agent: TEXT, level: TEXT, text: TEXT })),
        next: NUMBER,
      }),
    },
  },
  "GET /api/v1/runs/:run/messages": { response: MESSAGES },
  "POST /api/v1/runs/:run/messages": { body: list(LETTER), response: MESSAGES },
  "GET /api/v1/runs/:run/samples": {
    response: {
      200: shape("A page of samples, in a format that only loadswarm's own commands read", {
        batches: list(TEXT),
        next: NUMBER,
        count: NUMBER,
        total: NUMBER,
        hasMore: FLAG,
        isLast: FLAG,
      }),
    },
  },
  "GET /api/v1/runs/:run/plan": {
    response: { 200: shape("The plan", { plan: { description: "The plan as JSON, with its credentials masked" } }) },
  },
  "GET /api/v1/runs/:run/exchanges": {
    response: {
      200: shape("The exchanges, or with `format` a HAR file", {
        exchanges: { ...shape("The keys are the ids of the summary's examples", {}), additionalProperties: EXCHANGE },
      }),
    },
  },
  "GET /api/v1/runs/:run/setup": {
    response: { 200: shape("The result of setup", { data: { description: "What setup returned, or null" } }) },
  },
  "POST /api/v1/blobs/missing": {
    body: shape("The files of a plan", { files: list(shape("A file", { sha256: TEXT, sizeBytes: NUMBER })) }),
    response: { 200: shape("What must be uploaded", { missing: { ...list(TEXT), description: "Their SHA-256" } }) },
  },
  "GET /api/v1/programs/:program": {
    response: { 200: shape("The program", { installed: shape("A version or a hash for each name", {}) }) },
  },
  "PUT /api/v1/blobs/:sha256": {
    consumes: ["application/octet-stream"],
    body: { type: "string", format: "binary", description: "The bytes of the file; Content-Length is required" },
    response: { 201: shape("The stored file, as a plan lists it under `files`", { sha256: TEXT, sizeBytes: NUMBER }) },
  },
  "PATCH /api/v1/runs/:run": {
    body: shape("Exactly one of `factor`, `vus` and `rate`", {
      factor: { ...NUMBER, description: "The multiple of the planned rate: 1 is the planned rate, 0 pauses the run" },
      vus: { ...NUMBER, description: "The VUs of the whole swarm" },
      spawnRate: { ...NUMBER, description: "With `vus`: ramp at this many VUs per second, and then hold them" },
      rate: { ...NUMBER, description: "The iterations per second of the whole swarm" },
    }),
    response: {
      200: shape("The new factor and the time at which it takes effect", { run: TEXT, factor: NUMBER, from: TIME }),
    },
  },
  "PUT /api/v1/runs/:run/verdict": {
    body: shape("The verdict", VERDICT),
    response: { 200: shape("The verdict that the run now has", { run: TEXT, ...VERDICT }) },
  },
  "POST /api/v1/runs/:run/accept": { response: { 200: shape("The accepted run", { run: TEXT, accepted: FLAG }) } },
  "POST /api/v1/runs/:run/again": { response: { 201: PUBLISHED } },
  "POST /api/v1/runs/:run/stop": STOP,
  "POST /api/v1/stop": STOP,
  "GET /api/v1/checks": { response: { 200: CHECKS } },
  "GET /api/v1/members": { response: { 200: SWARM } },
  "GET /api/v1/swarm": {
    response: { 200: shape("Information about the swarm", { swarm: TEXT, asksOperators: FLAG }) },
  },
  "GET /api/v1/events": {
    produces: ["text/event-stream"],
    response: { 200: { ...TEXT, description: "A stream of events that lasts until the client disconnects" } },
  },
  "GET /api/v1/openapi.json": { response: { 200: shape("OpenAPI 3.1", {}) } },
  "POST /tests": {
    body: shape("The test parameters, all of which are optional", HITS),
    response: {
      202: shape("The accepted test; test_id is the id of its run", {
        test_id: TEXT,
        message: TEXT,
        parameters: shape("The parameters in effect, including defaults", HITS),
        ...WAITING,
      }),
    },
  },
  "GET /stats": {
    response: {
      200: { description: "The JSON that the target serves at /stats, unchanged" },
      502: {
        ...ERROR,
        description: "The target is unreachable, or its response is not a 200 with JSON of up to 1 MiB",
      },
      504: { ...ERROR, description: "The target did not respond in time" },
    },
  },
  "GET /livez": { response: READY },
  "GET /readyz": { response: READY },
  "GET /healthz": { response: READY },
  "GET /metrics": {
    produces: ["application/openmetrics-text"],
    response: { 200: { ...TEXT, description: "OpenMetrics" } },
  },
  "GET /": {
    produces: ["text/plain", "text/html"],
    response: { 200: { ...TEXT, description: "A human-readable page" } },
  },
};

/** Adds the documented bodies to a route's schema. This is the `transform` hook of @fastify/swagger. */
export function documented({ schema, url, route }: { schema: FastifySchema; url: string; route: RouteOptions }) {
  const { response, ...docs } = ROUTE_DOCS[`${String(route.method)} ${url}`] ?? { response: {} };
  return { url, schema: { ...schema, ...docs, response: { ...response, default: ERROR } } };
}
