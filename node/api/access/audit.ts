// Writes the audit log: one line for each request that changes something or is refused, with the name of its token.

import type { FastifyInstance, FastifyRequest } from "fastify";
import type { Logger } from "../../agent/log.ts";
import { TokenBucket } from "../../mesh/token-bucket.ts";
import { isChange, tokenNameOf } from "./authentication.ts";
import { statedUserOf } from "./user.ts";

/** Limits the log lines for requests without a valid token, which anyone can send. The excess is only counted. */
const ANONYMOUS_LINES = { perSecond: 5, burst: 200 };
const MAX_TEXT_CHARS = 300;
const REFUSALS = new Set([401, 403, 429]);

const ACTIONS: Readonly<Record<string, string>> = {
  "POST /api/v1/runs": "publish",
  "POST /api/v1/runs/:run/again": "publish",
  "POST /api/v1/start": "publish",
  "POST /api/v1/validate": "validate",
  "POST /tests": "publish",
  "POST /api/v1/blobs/missing": "upload",
  "PUT /api/v1/blobs/:sha256": "upload",
  "PATCH /api/v1/runs/:run": "scale",
  "POST /api/v1/runs/:run/stop": "stop",
  "POST /api/v1/runs/:run/messages": "message",
  "PUT /api/v1/runs/:run/verdict": "verdict",
  "POST /api/v1/runs/:run/accept": "accept",
  "POST /api/v1/stop": "stop",
};

export function addAudit(server: FastifyInstance, log: Logger): void {
  const anonymous = new TokenBucket(ANONYMOUS_LINES.perSecond, ANONYMOUS_LINES.burst, performance.now());
  let unlogged = 0;
  // Use `onSend`, which runs even if the client has disconnected. The request still takes effect in that case.
  server.addHook("onSend", async (request, { statusCode: status }, body) => {
    if (!isChange(request) && !REFUSALS.has(status)) return body;
    const action = ACTIONS[`${request.method} ${request.routeOptions.url}`] ?? (isChange(request) ? "other" : "read");
    // A CLI command sends many messages per second to its run. Log only the first message that it sends to each agent.
    if (action === "message" && status === 200 && (request.query as { first: number }).first > 0) return body;
    const token = tokenNameOf(request);
    if (token === null && !anonymous.takeIfAny(1, performance.now())) {
      unlogged++;
      return body;
    }
    const line = {
      audit: true,
      action,
      token,
      user: statedUserOf(request),
      status,
      ...originOf(request),
      ...outcomeOf(body),
    };
    const counted = unlogged === 0 ? line : { ...line, unloggedRefusals: unlogged };
    unlogged = 0;
    if (status < 400) log.info(counted, `audit: ${action}`);
    else log.warn(counted, `audit: ${action} refused`);
    return body;
  });
}

/** Describes where a request came from. The query string is omitted, because it may contain a token by mistake. */
function originOf({ method, url, ip, headers }: FastifyRequest): object {
  const forwardedFor = headers["x-forwarded-for"]?.toString().slice(-MAX_TEXT_CHARS);
  return { method, path: url.split("?", 1)[0]!.slice(0, MAX_TEXT_CHARS), client: ip, forwardedFor };
}

function outcomeOf(body: unknown): object {
  if (typeof body !== "string" || !body.startsWith("{")) return {};
  const { run, test_id, stopped, factor, sizeBytes, error, faults } = JSON.parse(body);
  const reason = faults?.[0]?.message ?? error;
  return {
    run: run ?? test_id,
    stopped,
    factor,
    sizeBytes,
    error: reason?.split("?", 1)[0].slice(0, MAX_TEXT_CHARS),
  };
}
