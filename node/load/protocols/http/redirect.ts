// Builds the request that follows a redirect (RFC 9110, 15.4, with the browser behaviour of WHATWG Fetch, 4.4).

import { isUtf8 } from "node:buffer";
import type { Exchange, PreparedRequest } from "../../base/driver.ts";

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/** These headers describe the body, so they are dropped when a redirect changes the method to GET. */
const BODY_HEADERS: ReadonlySet<string> = new Set([
  "content-type",
  "content-length",
  "content-encoding",
  "content-language",
]);
/** These headers are meant for one origin, so they are dropped when a redirect leads to another. */
const ORIGIN_HEADERS: ReadonlySet<string> = new Set(["authorization", "cookie", "host", "proxy-authorization"]);

/** Returns the next request, null if the response is not a redirect, or "blocked" if it leads outside `origins`. */
export function redirected(
  request: PreparedRequest,
  response: Exchange,
  origins: ReadonlySet<string>,
): PreparedRequest | "blocked" | null {
  const location = REDIRECTS.has(response.status) ? response.header("location") : null;
  if (location === null) return null;
  const url = URL.parse(textOf(location), request.origin + request.path);
  if (url === null || !origins.has(url.origin)) return "blocked";
  const { method, headers, body } = request;
  const becomesGet =
    response.status === 303 ? method !== "GET" && method !== "HEAD" : response.status < 303 && method === "POST";
  const dropped = (name: string): boolean =>
    (becomesGet && BODY_HEADERS.has(name)) || (url.origin !== request.origin && ORIGIN_HEADERS.has(name));
  const kept: string[] = [];
  for (let i = 0; i + 1 < headers.length; i += 2) {
    if (!dropped(headers[i]!.toLowerCase())) kept.push(headers[i]!, headers[i + 1]!);
  }
  return {
    ...request,
    origin: url.origin,
    path: url.pathname + url.search,
    method: becomesGet ? "GET" : method,
    headers: kept,
    body: becomesGet ? null : body,
  };
}

/**
 * Header values are read as Latin-1. Like browsers, this treats unescaped non-ASCII bytes as UTF-8 if they are valid.
 */
function textOf(value: string): string {
  const bytes = Buffer.from(value, "latin1");
  return isUtf8(bytes) ? bytes.toString() : value;
}
