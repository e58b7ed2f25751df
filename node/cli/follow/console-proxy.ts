// Serves a swarm's web console on this machine, and forwards each request to an agent that responds.
//
// The proxy adds the API token, so the browser never sees it. Anyone who reaches the proxy has the token's rights, so
// it listens on loopback only and refuses cross-origin requests, as an agent without tokens does.

import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server } from "node:http";
import { isAllowedRequest } from "../../api/same-origin.ts";
import { type Call, exchange, type RawResponse } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { MAX_UPLOAD_BYTES } from "../../common/console-api.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { transferMs } from "../publish/upload-files.ts";

/**
 * The request headers to forward. Host would name this proxy, and cookies or credentials are meant for other servers on
 * localhost, so those headers are left out.
 */
const PASSED_ON = ["accept", "content-type", "idempotency-key", "if-none-match", "loadswarm-permit"];
/** These response headers are dropped. They include login prompts, because the proxy supplies the token itself. */
const NOT_PASSED_BACK =
  /^(connection|keep-alive|transfer-encoding|content-(length|encoding)|www-authenticate|set-cookie)$/;
/** An upload gets this much extra time, because the agent loads the test and runs its init code before it responds. */
const LOAD_MS = 120_000;
/** POST routes that are safe to retry. Any other POST needs an idempotency key, or a retry might start a second run. */
const REPEATABLE_POST = /\/(stop|validate)$/;

export function consoleProxy(client: FailoverClient): Server {
  return createServer(async (request, response) => {
    const { status, headers, body } = await respond(client, request).catch((error: Error) =>
      refusal(502, error.message, error instanceof LoadswarmError ? error.hint : ""),
    );
    response.statusCode = status;
    for (const [name, value] of headers) if (!NOT_PASSED_BACK.test(name)) response.setHeader(name, value);
    response.end(body);
  });
}

async function respond(client: FailoverClient, request: IncomingMessage): Promise<RawResponse> {
  const { method = "GET", url: path = "", headers } = request;
  // Accept only a path, because an absolute URL could send the token to another host.
  if (!path.startsWith("/") || !isAllowedRequest(method, headers))
    return refusal(
      403,
      "requests from web pages of other origins are not allowed",
      "open the address that was printed",
    );
  const [route] = path.split("?", 1) as [string];
  if (route === "/api/v1/events")
    return refusal(501, "`loadswarm console` does not pass on the stream of events", "read it from an agent");
  const call: Call = { method, path, headers: passedOn(headers) };
  if (method === "GET" || method === "HEAD")
    return client.firstResponse((endpoint) => exchange(endpoint, { ...call, isGathered: true }));
  const body = await bodyOf(request);
  if (body === null)
    return refusal(413, `the upload is larger than ${MAX_UPLOAD_BYTES / 2 ** 20} MiB`, "use `loadswarm run --to`");
  const change = { ...call, body, timeoutMs: transferMs(body.length) + (body.length > 0 ? LOAD_MS : 0) };
  // A write request has a long timeout, so first find a live agent with a quick request.
  const live = await client.firstResponse(async (endpoint) => {
    await exchange(endpoint, { method: "GET", path: "/livez" });
    return endpoint;
  });
  if (method === "POST" && headers["idempotency-key"] === undefined && !REPEATABLE_POST.test(route))
    return exchange(live, change);
  return client.firstResponse((endpoint) => exchange(endpoint, change));
}

function passedOn(headers: IncomingHttpHeaders): Record<string, string> {
  return Object.fromEntries(PASSED_ON.filter((name) => name in headers).map((name) => [name, String(headers[name])]));
}

/** Buffers the body, so that the request can be retried on another agent. Resolves to null if it is too large. */
async function bodyOf(request: IncomingMessage): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of request) if ((sizeBytes += chunk.length) <= MAX_UPLOAD_BYTES) chunks.push(chunk);
  return sizeBytes > MAX_UPLOAD_BYTES ? null : Buffer.concat(chunks);
}

function refusal(status: number, error: string, hint: string): RawResponse {
  const headers = new Headers({ "content-type": "application/json", "x-content-type-options": "nosniff" });
  return { status, headers, body: Buffer.from(JSON.stringify({ error, hint })) };
}
