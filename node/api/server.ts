// Serves an agent's HTTP API: /api/v1, health probes and metrics. Every agent serves the same API.

import type { AddressInfo } from "node:net";
import type { Server as TlsServer } from "node:tls";
import swagger from "@fastify/swagger";
import fastify, { type FastifyError, type FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import type { CheckedConfig } from "../agent/config/config.ts";
import { createLog, type Logger } from "../agent/log.ts";
import { LoadswarmError, usageError } from "../common/errors.ts";
import type { LocustFormHandler } from "../common/locust-form.ts";
import { printableLines } from "../common/printable.ts";
import { decodeText, EncodingError } from "../common/text-encoding.ts";
import type { HostPort } from "../mesh/discovery.ts";
import { MAX_PLAN_BYTES } from "../wire/plan-hash.ts";
import { addAudit } from "./access/audit.ts";
import { Authentication } from "./access/authentication.ts";
import { type Certificate, keepRenewing, readCertificate } from "./access/certificate.ts";
import { TokenFile } from "./access/tokens.ts";
import { blobRoutes, holdingRoutes } from "./blobs.ts";
import { assetRoutes } from "./console/assets.ts";
import { locustfileRoutes } from "./console/locustfile.ts";
import { statusRoute } from "./console/status.ts";
import { uploadRoutes } from "./console/uploads.ts";
import { downloadRoute } from "./downloads.ts";
import { eventRoutes } from "./events.ts";
import { exchangesRoute } from "./exchanges.ts";
import { healthRoutes } from "./health.ts";
import { historyRoutes } from "./history.ts";
import { messagesRoutes } from "./messages.ts";
import { documented, NEEDS_TOKEN } from "./openapi.ts";
import { pageRoutes } from "./pages.ts";
import { runRoutes } from "./runs.ts";
import { isAllowedRequest } from "./same-origin.ts";
import { samplesRoute } from "./samples.ts";
import { targetStatsRoute } from "./target-stats.ts";

/** Returns the agent, or null while it is starting. Requests that arrive during startup get a 503. */
export type AgentSource = () => Agent | null;

type ApiConfig = Pick<CheckedConfig, "targetUrl" | "guard" | "apiAccess" | "logLevel" | "name" | "node">;

/** The body limit leaves room for a maximum-size JSON plan in which every character is escaped. */
const BODY_LIMIT_BYTES = 2 * MAX_PLAN_BYTES;

/**
 * Fastify options that cut a tenth of an agent's start-up time: do not validate our schemas against the meta-schema, do
 * not optimise their validators, and do not load a serialiser that no route uses.
 */
const QUICK_START = {
  ajv: { customOptions: { meta: false, validateSchema: false, code: { optimize: false } } },
  schemaController: { compilersFactory: { buildSerializer: () => () => JSON.stringify } },
};

const STATUS_OF: Readonly<Record<string, number>> = {
  RUN_UNKNOWN: 404,
  RUN_FIXED: 409,
  PLAN_INVALID: 422,
  PLAN_TOO_LARGE: 413,
  USAGE: 400,
  KEY_MISSING: 403,
  TARGET_REFUSED: 403,
  UNREACHABLE: 503,
};

/** Starts the API server and returns it with the URL at which it listens. Throws ADDRESS_IN_USE. */
export async function serveApi(
  at: HostPort,
  agent: AgentSource,
  config: ApiConfig,
  locustForm?: LocustFormHandler,
): Promise<{ server: FastifyInstance; url: string }> {
  const { targetUrl, guard, apiAccess, logLevel, name, node } = config;
  // The audit log uses level `info` whatever the agent's log level is, unless logging is silenced entirely.
  const log = createLog(logLevel === "silent" ? "silent" : "info", name, node);
  const certificate = apiAccess.tls === null ? null : await readCertificate(apiAccess.tls);
  const server = newServer(certificate);
  // Clients send YAML and JSON under many content types, so every body is passed on as plain text.
  server.removeAllContentTypeParsers();
  server.addContentTypeParser("*", { parseAs: "buffer" }, async (_request: unknown, body: Buffer) => textOf(body));
  const authentication = await restrictAccess(server, config, log);
  await server.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "loadswarm agent",
        version: "1",
        description: "Every agent serves this API and responds for the whole swarm.",
      },
      ...(apiAccess.tokenFile === null ? {} : NEEDS_TOKEN),
    },
    transform: documented,
  });
  const up = () => requireAgent(agent);
  await server.register(async (scope) => {
    scope.addHook("preHandler", async ({ params }) => {
      const { run } = params as { run?: string };
      if (run !== undefined) await up().results.untilKnown(run);
    });
    runRoutes(scope, up, targetUrl);
    historyRoutes(scope, up);
    samplesRoute(scope, up);
    messagesRoutes(scope, up);
    await scope.register(async (uploads) => blobRoutes(uploads, up));
    holdingRoutes(scope, up);
    targetStatsRoute(scope, targetUrl, guard);
    eventRoutes(scope, up);
    pageRoutes(scope, up);
    downloadRoute(scope, up);
    exchangesRoute(scope, up);
    assetRoutes(scope);
    statusRoute(scope, up, (request) => authentication?.isReadOnly(request) ?? false, locustForm !== undefined);
    if (locustForm !== undefined) locustfileRoutes(scope, locustForm);
    await scope.register(async (uploads) => uploadRoutes(uploads, up));
    healthRoutes(scope, up);
    scope.get("/api/v1/openapi.json", { schema: { summary: "Get this OpenAPI document" } }, async () =>
      server.swagger(),
    );
  });
  await listen(server, at, "the API", "--api");
  if (apiAccess.tls !== null) keepRenewing(server.server as unknown as TlsServer, apiAccess.tls, certificate!, log);
  return { server, url: originOf(server, certificate === null ? "http" : "https") };
}

/** Adds a hook that checks each request's token, if the agent has tokens, and then its origin. */
async function restrictAccess(
  server: FastifyInstance,
  { apiAccess }: ApiConfig,
  log: Logger,
): Promise<Authentication | null> {
  const { tokenFile, tls, hosts } = apiAccess;
  const authentication = tokenFile === null ? null : new Authentication(await TokenFile.open(tokenFile, log));
  if (authentication !== null) addAudit(server, log);
  // With both TLS and tokens, any host name is safe to accept. Otherwise accept only the configured host names, because
  // a request for any other name has bypassed the ingress.
  const isOwnName = (name: string) => hosts.includes(name) || (tls !== null && authentication !== null);
  const others = hosts.length === 0 ? "by a loopback address" : "by a name that --api-host lists";
  server.addHook("onRequest", async (request, reply) => {
    if (authentication !== null && !(await authentication.admits(request, reply))) return reply;
    if (isAllowedRequest(request.method, request.headers, isOwnName)) return undefined;
    return reply.code(403).send({
      error: `requests from web pages of other origins${hosts.length === 0 ? "" : ", and for other host names,"} are not allowed`,
      hint: `use the command line or curl, and address the agent as localhost or ${others}`,
    });
  });
  return authentication;
}

/** Serves only probes and metrics, on a port that is safe to open to other machines. Throws ADDRESS_IN_USE. */
export async function serveHealth(at: HostPort, agent: AgentSource): Promise<{ server: FastifyInstance; url: string }> {
  const server = newServer();
  await server.register(async (scope) => healthRoutes(scope, () => requireAgent(agent)));
  await listen(server, at, "probes", "--health");
  return { server, url: originOf(server, "http") };
}

function newServer(certificate: Certificate | null = null): FastifyInstance {
  // Cast the option, because it would change Fastify's server type. The routes are the same for HTTP and HTTPS.
  const https = certificate === null ? {} : ({ https: certificate } as object);
  const server = fastify({ bodyLimit: BODY_LIMIT_BYTES, forceCloseConnections: true, ...QUICK_START, ...https });
  server.setErrorHandler((error: FastifyError | LoadswarmError, _request, reply) => {
    const { status, body } = errorResponse(error);
    void reply.code(status).send(body);
  });
  // Escape C1 and bidirectional control characters, which JSON.stringify keeps and curl would print to a terminal.
  server.addHook("onSend", async (_request, reply, body) => {
    const isJson = typeof body === "string" && String(reply.getHeader("content-type")).startsWith("application/json");
    return isJson ? printableLines(body) : body;
  });
  server.setNotFoundHandler((request, reply) => {
    void reply
      .code(404)
      .send({ error: `there is no route ${request.method} ${request.url}; see /api/v1/openapi.json` });
  });
  return server;
}

/** Decodes a request body. A plan that is posted from Windows may be in UTF-16 or Windows-1252. Throws USAGE. */
function textOf(body: Buffer): string {
  try {
    return decodeText(body);
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    throw usageError(`the body cannot be read: ${error.message}`, "send text in UTF-8", error);
  }
}

function requireAgent(agent: AgentSource): Agent {
  const running = agent();
  if (running === null) throw new LoadswarmError("UNREACHABLE", "the agent is still starting", "try again in a moment");
  return running;
}

async function listen(server: FastifyInstance, at: HostPort, what: string, flag: string): Promise<void> {
  try {
    await server.listen({ host: at.host, port: at.port });
  } catch (cause) {
    // Fall back to IPv4: the Kubernetes manifests listen on `::`, even on nodes whose kernel has no IPv6.
    if (at.host === "::" && (cause as { code?: string }).code === "EAFNOSUPPORT")
      return listen(server, { ...at, host: "0.0.0.0" }, what, flag);
    const hint = `choose another address with ${flag} HOST:PORT; port 0 picks a free port`;
    throw new LoadswarmError(
      "ADDRESS_IN_USE",
      `cannot serve ${what} on ${at.host}:${at.port}: ${reasonOf(cause)}`,
      hint,
      cause,
    );
  }
}

function originOf(server: FastifyInstance, scheme: "http" | "https"): string {
  const address = server.server.address() as AddressInfo;
  const host = address.family === "IPv6" ? `[${address.address}]` : address.address;
  return `${scheme}://${host}:${address.port}`;
}

function reasonOf(cause: unknown): string {
  const code = (cause as { code?: string }).code;
  if (code === "EADDRINUSE") return "the address is in use";
  if (code === "EADDRNOTAVAIL") return "no such local address";
  return cause instanceof Error ? cause.message : String(cause);
}

function errorResponse(error: FastifyError | LoadswarmError): { status: number; body: object } {
  if (error instanceof LoadswarmError)
    return { status: STATUS_OF[error.code] ?? 500, body: { error: error.message, code: error.code, hint: error.hint } };
  const status = error.statusCode ?? 500;
  if (status === 413) return { status, body: { error: "the plan is larger than 1 MiB", code: "PLAN_TOO_LARGE" } };
  return { status, body: { error: error.message } };
}
