// Builds the request that follows a redirect (RFC 9110, 15.4, with the browser behaviour of WHATWG Fetch, 4.4).

import { isUtf8 } from "node:buffer";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import type { Exchange, PreparedRequest } from "../contract/driver.ts";
import { siteUrlOf } from "./virtual-host.ts";

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/** These headers describe the body, so they are dropped when a redirect changes the method to GET. */
const BODY_HEADERS: ReadonlySet<string> = new Set([
  "content-type",
  "content-length",
  "content-encoding",
  "content-language",
  "content-location",
]);
/** These headers are meant for one origin, so they are dropped when a redirect leads to another. */
const ORIGIN_HEADERS: ReadonlySet<string> = new Set(["authorization", "cookie", "host", "proxy-authorization"]);

const NO_LOCATION = errorDetail("protocol", "redirect without a location header");
const BAD_LOCATION = errorDetail("blocked", "redirect to a location that is not a URL");
const LEAVES_TARGETS = errorDetail("blocked", "redirect to an origin that is not a target of the plan");

export function isRedirect({ status }: Exchange): boolean {
  return REDIRECTS.has(status);
}

/** Returns the request that follows a redirect, or an error if `location` is missing, invalid or outside `origins`. */
export function redirected(
  request: PreparedRequest,
  response: Exchange,
  origins: Pick<ReadonlySet<string>, "has">,
): PreparedRequest | ErrorDetail {
  const location = response.values?.("location")[0] ?? response.header("location");
  if (location === null) return NO_LOCATION;
  const url = URL.parse(textOf(location), request.origin + request.path);
  if (url === null) return BAD_LOCATION;
  const origin = origins.has(url.origin) ? url.origin : dialledOriginOf(url, request);
  if (origin === null || !origins.has(origin)) return LEAVES_TARGETS;
  const { method, headers, body } = request;
  const becomesGet =
    response.status === 303 ? method !== "GET" && method !== "HEAD" : response.status < 303 && method === "POST";
  const dropped = (name: string): boolean =>
    (becomesGet && BODY_HEADERS.has(name)) || (origin !== request.origin && ORIGIN_HEADERS.has(name));
  const kept: string[] = [];
  for (let i = 0; i + 1 < headers.length; i += 2) {
    if (!dropped(headers[i]!.toLowerCase())) kept.push(headers[i]!, headers[i + 1]!);
  }
  if (origin !== request.origin && origin !== url.origin) kept.push("host", url.host);
  return {
    ...request,
    origin,
    path: url.pathname + url.search,
    method: becomesGet ? "GET" : method,
    headers: kept,
    signer: origin === request.origin ? request.signer : undefined,
    body: becomesGet ? null : body,
  };
}

/**
 * Handles a redirect to the host name in the request's `host` header. Returns the origin of `url` with that name
 * replaced by the address that the request really connected to. Returns null if `url` names any other host.
 */
function dialledOriginOf(url: URL, request: PreparedRequest): string | null {
  const site = siteUrlOf(request);
  if (url.origin === site.origin) return request.origin;
  if (url.hostname !== site.hostname) return null;
  const dialled = new URL(url);
  dialled.hostname = new URL(request.origin).hostname;
  return dialled.origin;
}

/** Decodes a header value, which was read as Latin-1, as UTF-8 if its bytes are valid UTF-8. Browsers do the same. */
function textOf(value: string): string {
  const bytes = Buffer.from(value, "latin1");
  return isUtf8(bytes) ? bytes.toString() : value;
}
