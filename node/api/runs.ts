// Defines the API routes that publish, summarise, scale and stop runs, and that list the swarm's members.

import type { FastifyInstance, FastifyRequest } from "fastify";
import type { Agent } from "../agent/agent.ts";
import type { Published } from "../agent/commands.ts";
import type { LoadChange } from "../agent/permission.ts";
import type { StopOptions } from "../agent/stop.ts";
import { LoadswarmError, usageError } from "../common/errors.ts";
import { orElse } from "../common/or-else.ts";
import { timeText } from "../common/time-text.ts";
import { timeZoneOf } from "../engine/programs/time-zone.ts";
import { LIMITS } from "../plan/defaults.ts";
import { SPAWN_RATES } from "../plan/schedule/scaling.ts";
import { grafanaLinkOf } from "../summary/grafana-link.ts";
import { MAX_PLAN_BYTES } from "../wire/plan-hash.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { userOf } from "./access/user.ts";
import { hitsPlan } from "./hits.ts";
import { idempotencyKeyOf, KEY_HEADERS } from "./idempotency.ts";

export const RUN_PARAMS = { type: "object", properties: { run: { type: "string", maxLength: 200 } } } as const;
const PUBLISH_HEADERS = {
  type: "object",
  properties: {
    ...KEY_HEADERS.properties,
    "loadswarm-permit": {
      type: "string",
      maxLength: 400,
      description: "A permit signed by an operator; required by agents started with --operators",
    },
    "loadswarm-user": { type: "string", description: "The user who is stated as the owner, percent-encoded" },
    "loadswarm-after": {
      type: "string",
      description:
        "An earlier run; if all runs have been stopped since its publication, the new one is stopped before it begins",
    },
    "loadswarm-origins": {
      type: "string",
      description: "The origins that a script will use, separated by spaces; the agent must allow them",
    },
  },
} as const;

function refusalBody({ faults }: Extract<Published, { ok: false }>, text: string): object {
  // `curl -d @plan.yaml` strips line breaks. Detect that mistake: a valid one-line plan would start with a brace.
  const isJoined = /^[^{\n][^\n]*$/.test(text.trim());
  const error = isJoined ? "the plan is one line: send files with curl --data-binary, not -d" : "the plan has errors";
  return { error, faults };
}

function originsOf(header: string | null): string[] {
  const origins = header?.split(" ") ?? [];
  if (origins.length <= LIMITS.targets && origins.every((origin) => URL.parse(origin)?.hostname)) return origins;
  const message = `Loadswarm-Origins must list at most ${LIMITS.targets} URLs`;
  throw usageError(message, "separate them with spaces");
}

const TABLES_AT = "The second of the run from which the client has tables. While they are recent, the summary has none";
const SERIES_AFTER = "The `seriesCursor` of an earlier summary. While its points are right, `series` leaves them out";
const SUMMARY_SCHEMA = {
  summary: "Get a run's live or final summary, gathered from the whole swarm",
  params: RUN_PARAMS,
  querystring: {
    type: "object",
    properties: {
      tablesAt: { type: "number", minimum: 0, description: TABLES_AT },
      seriesAfter: { type: "string", maxLength: 100, description: SERIES_AFTER },
    },
  },
};

export function runRoutes(server: FastifyInstance, agent: () => Agent, targetUrl: string | null): void {
  server.post(
    "/api/v1/runs",
    {
      schema: {
        summary: "Publish a plan (YAML or JSON) for the swarm to run",
        headers: PUBLISH_HEADERS,
      },
    },
    async (request, reply) => {
      const text = typeof request.body === "string" ? request.body : "";
      if (text.trim() === "") throw usageError("the request has no plan in its body", "send YAML or JSON");
      if (Buffer.byteLength(text) > MAX_PLAN_BYTES) {
        throw new LoadswarmError("PLAN_TOO_LARGE", "the plan is larger than 1 MiB", "reduce its data");
      }
      const header = (name: string) => (typeof request.headers[name] === "string" && request.headers[name]) || null;
      const published = await agent().commands.publish(
        text,
        idempotencyKeyOf(request),
        header("loadswarm-permit"),
        originsOf(header("loadswarm-origins")),
        userOf(request),
        header("loadswarm-after"),
      );
      if (!published.ok) return reply.code(422).send(refusalBody(published, text));
      return reply.code(201).send(publishedBody(agent(), published));
    },
  );

  server.get<{ Params: { run: string }; Querystring: { tablesAt?: number; seriesAfter?: string } }>(
    "/api/v1/runs/:run",
    { schema: SUMMARY_SCHEMA },
    async ({ params, query }) => agent().results.summary(params.run, query.tablesAt, query.seriesAfter),
  );

  againRoute(server, agent);
  outputRoutes(server, agent);
  changeRoutes(server, agent);

  server.get(
    "/api/v1/members",
    { schema: { summary: "List the swarm's members and their shares of the load, and say whether there is a quorum" } },
    async () => {
      const members = agent().members();
      return {
        self: agent().member,
        quorum: agent().hasQuorum(),
        otherSwarmRuns: agent().otherSwarmRuns(),
        unreadableRuns: agent().results.unreadableRuns(),
        slowedBy: agent().slowdown(),
        view: { members: members.length },
        members,
        timeZone: timeZoneOf(process.env),
      };
    },
  );

  const checks =
    "Ask every member for its ceilings, and for problems with its clock, its receivers and its state folder";
  server.get("/api/v1/checks", { schema: { summary: checks } }, () => agent().checks.ofSwarm());

  const swarm = "Get the swarm's name for permits, and whether this agent requires permits";
  server.get("/api/v1/swarm", { schema: { summary: swarm } }, async () => ({
    swarm: agent().swarm,
    asksOperators: agent().asksOperators,
  }));

  testsRoute(server, agent, targetUrl);
}

function againRoute(server: FastifyInstance, agent: () => Agent): void {
  server.post<{ Params: { run: string } }>(
    "/api/v1/runs/:run/again",
    { schema: { summary: "Publish the plan of an earlier run again", params: RUN_PARAMS, headers: KEY_HEADERS } },
    async (request, reply) => {
      const { run } = request.params;
      const document = agent().results.documentOf(run);
      if (document === null) {
        // The result is unused. The call throws RUN_UNKNOWN if the run is not in the stored history either.
        await agent().results.plan(run);
        const message = `"${run}" is only in the history, which keeps neither its credentials nor its files`;
        throw new LoadswarmError("RUN_FIXED", message, "start it from its source again");
      }
      const published = await agent().commands.publish(document, idempotencyKeyOf(request), null, [], userOf(request));
      if (!published.ok) return reply.code(422).send({ error: "the plan cannot run again", faults: published.faults });
      return reply.code(201).send(publishedBody(agent(), published));
    },
  );
}

function testsRoute(server: FastifyInstance, agent: () => Agent, targetUrl: string | null): void {
  server.post(
    "/tests",
    { schema: { summary: "Start a constant-rate test against the agent's --target-url", headers: KEY_HEADERS } },
    async (request, reply) => {
      const key = idempotencyKeyOf(request);
      const { plan, parameters } = hitsPlan(String(request.body ?? ""), targetUrl, key);
      const published = await agent().commands.publish(plan, key, null, [], userOf(request));
      if (!published.ok) return reply.code(422).send({ error: "the parameters have errors", faults: published.faults });
      const message = `${parameters.hits_per_sec} hits per second for ${parameters.duration_sec} s`;
      const { id } = published.run.spec;
      return reply.code(202).send({ test_id: id, message, parameters, ...agent().results.waitingOf(id) });
    },
  );
}

/** Registers the routes that return a run's log lines and the result of its setup. */
function outputRoutes(server: FastifyInstance, agent: () => Agent): void {
  const after = { type: "number", minimum: 0, default: 0, description: "The `next` of the previous response" };
  const summary = "Get the lines that a run's script has logged in the whole swarm";
  server.get<{ Params: { run: string }; Querystring: { after: number } }>(
    "/api/v1/runs/:run/logs",
    { schema: { summary, params: RUN_PARAMS, querystring: { type: "object", properties: { after } } } },
    async ({ params, query }) => agent().results.logs(params.run, query.after),
  );
  const setup = "Get what a run's setup returned; it often holds credentials, so a read-only token is refused";
  server.get<{ Params: { run: string } }>(
    "/api/v1/runs/:run/setup",
    { schema: { summary: setup, params: RUN_PARAMS }, config: NOT_FOR_READ_ONLY },
    // Insert the JSON text unparsed, because parsing a large result would stall the agent.
    async ({ params }, reply) =>
      reply.type("application/json").send(`{"data":${await agent().results.setupData(params.run)}}`),
  );
}

/** Registers the routes that stop or scale an active run. */
function changeRoutes(server: FastifyInstance, agent: () => Agent): void {
  server.post<{ Params: { run: string } }>(
    "/api/v1/runs/:run/stop",
    {
      schema: {
        summary: 'Stop a run, and interrupt its iterations unless the body is `{"graceful": true}`',
        params: RUN_PARAMS,
      },
    },
    async (request) => agent().commands.stop(request.params.run, stopIn(request)),
  );

  server.patch<{ Params: { run: string } }>(
    "/api/v1/runs/:run",
    {
      schema: {
        summary: "Scale a run to a multiple of its planned rate, to a number of VUs or to a rate",
        params: RUN_PARAMS,
      },
    },
    async (request) => {
      const { run } = request.params;
      const change = changeIn(String(request.body ?? ""));
      const { factor, fromMs } = await agent().commands.scale(run, change, userOf(request));
      return { run, factor, from: timeText(fromMs) };
    },
  );

  server.post("/api/v1/stop", { schema: { summary: "Stop all runs in the same way" } }, async (request) =>
    agent().commands.stop("all", stopIn(request)),
  );
}

/** Reads an optional body such as `{"graceful": true}`. Any other body is ignored, because refusing a stop would leave the load running. */
function stopIn(request: FastifyRequest): StopOptions {
  // The body may be empty or no JSON object.
  const graceful: unknown = orElse(() => JSON.parse(String(request.body)).graceful ?? false, false);
  if (typeof graceful === "boolean") return { by: userOf(request), isGraceful: graceful };
  throw usageError('"graceful" must be true or false', 'nothing was stopped; send {"graceful": true} or no body');
}

/** Reads a body such as `{"factor": 2}`, `{"vus": 50}` or `{"rate": 200}`. Throws USAGE for any other body. */
function changeIn(body: string): LoadChange {
  try {
    const { factor, vus, rate, spawnRate, ...others } = JSON.parse(body);
    const isAlone = [factor, vus, rate].filter((one) => one !== undefined).length + Object.keys(others).length === 1;
    const isVus = isAlone && Number.isInteger(vus) && vus >= 0;
    if (spawnRate === undefined) {
      if (isAlone && typeof factor === "number") return { factor };
      if (isVus) return { vus };
      if (isAlone && Number.isFinite(rate) && rate >= 0) return { rate };
    } else if (isVus && typeof spawnRate === "number" && spawnRate >= SPAWN_RATES.min)
      return { vus, spawnRate: Math.min(spawnRate, SPAWN_RATES.max) };
  } catch {
    // Invalid JSON gets the same error as any other invalid body, which is thrown below.
  }
  throw usageError(
    'the body must be a JSON object whose only field is the number "factor", "vus" or "rate"; "vus" may have a positive "spawnRate"',
    'send {"factor": 2}; 1 is the planned rate, 0 pauses the run. {"vus": 50} and {"rate": 200} set the swarm\'s total, and {"vus": 50, "spawnRate": 5} ramps to it',
  );
}

export function publishedBody(agent: Agent, { run, created, warnings }: Extract<Published, { ok: true }>): object {
  const { id, grafana } = run.spec;
  return {
    run: id,
    plan: run.spec.plan.name,
    startsAt: timeText(run.control.startAtMs),
    ...agent.results.waitingOf(id),
    ...(grafana && { grafanaLink: grafanaLinkOf(grafana.url, id, null) }),
    members: agent.members().length,
    acceptedBy: agent.member,
    created,
    warnings,
  };
}
