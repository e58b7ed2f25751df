// Serves `GET /stats`, which relays the target's own hit count to clients that use `POST /tests`.

import { once } from "node:events";
import { get as httpGet, type IncomingMessage } from "node:http";
import type { FastifyInstance } from "fastify";
import { boundedBody } from "../common/bounded-body.ts";
import { LoadswarmError, usageError } from "../common/errors.ts";
import { RequestError } from "../metrics/errors/outcome.ts";
import { type GuardPolicy, TargetGuard } from "../net/guard.ts";
import { requireTargetUrl } from "./hits.ts";

/** The timeout for the whole request. A higher value would keep clients waiting for an overloaded target. */
const TIMEOUT_MS = 3000;
/** The response is held in memory and parsed on the main thread, so a higher limit could delay the agent's heartbeats. */
const MAX_BODY_BYTES = 1024 * 1024;

const HINT = "check that the server at --target-url is running and responds to GET /stats with JSON";

export function targetStatsRoute(server: FastifyInstance, targetUrl: string | null, policy: GuardPolicy): void {
  const guard = new TargetGuard(policy);
  const summary = "Get the /stats of the server at the agent's --target-url";
  server.get("/stats", { schema: { summary } }, async (_request, reply) => {
    const url = statsUrl(requireTargetUrl(targetUrl, "/stats"));
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    try {
      const json = await fetchJson(url, guard, signal);
      return reply.type("application/json").send(json);
    } catch (cause) {
      if (cause instanceof RequestError && cause.kind === "blocked")
        throw new LoadswarmError("TARGET_REFUSED", cause.message, "start the agent with --allow-target", cause);
      const reason = signal.aborted ? `there was no complete response within ${TIMEOUT_MS} ms` : reasonOf(cause);
      const error = `cannot get ${url.href}: ${reason}`;
      return reply.code(signal.aborted ? 504 : 502).send({ error, code: "UNREACHABLE", hint: HINT });
    }
  });
}

function statsUrl(target: URL): URL {
  if (target.username === "" && target.password === "") return new URL("/stats", target.origin);
  throw usageError("the target URL must not contain credentials", "remove them from --target-url");
}

/**
 * Returns the body of a 200 response. Only JSON is relayed, because an HTML page from the target would run with the
 * agent's origin and could call the agent's API.
 */
async function fetchJson(url: URL, guard: TargetGuard, signal: AbortSignal): Promise<string> {
  const refusal = guard.refusalOfHost(url.hostname);
  if (refusal !== null) throw refusal;
  const get = url.protocol === "https:" ? (await import("node:https")).get : httpGet;
  const request = get(url, { agent: false, lookup: guard.lookup, signal, headers: { accept: "application/json" } });
  // Ignore late errors here. An error after the response has begun also ends the body stream, and is handled there.
  request.on("error", () => {});
  try {
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    const status = response.statusCode!;
    const isRedirect = status >= 300 && status < 400;
    if (status !== 200) throw new Error(`the status is ${status}${isRedirect ? "; redirects are not followed" : ""}`);
    return checkedJson(
      new TextDecoder().decode(await boundedBody(response, MAX_BODY_BYTES, "the body is larger than 1 MiB")),
    );
  } finally {
    request.destroy();
  }
}

/** Checks that the text is JSON. Returns the original text, because serialising it again would round large integers. */
function checkedJson(text: string): string {
  try {
    JSON.parse(text);
    // In valid JSON, CR and tab occur only as white space. Replace them with spaces, because the API escapes control
    // characters in its responses, which would break the JSON.
    return text.replace(/[\r\t]/g, " ");
  } catch (cause) {
    throw new Error("the body is not JSON", { cause });
  }
}

/** Describes an error. If all addresses of a host refuse the connection, the `AggregateError` has no message itself. */
function reasonOf(cause: unknown): string {
  if (cause instanceof AggregateError) return cause.errors.map(reasonOf).join("; ");
  return cause instanceof Error ? cause.message : String(cause);
}
